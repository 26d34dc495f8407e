// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot import`: pipes pg_dump into psql, then compares both sides. The dump and the
// comparison read the same exported snapshot, so the source may go on changing.
#include "cli/admin/import.h"

#include "base/hash.h"
#include "cli/admin/follow.h"
#include "cli/admin/source_collation.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { EXIT_DIFFERENT = 3 };

static const char usage[] =
    "Usage: dbaspot import SOURCE_URL [--to URL] [OPTION...]\n\n"
    "Copies a PostgreSQL database into an empty one, with its roles, owners, privileges and\n"
    "settings, and compares the schema, rows and large objects. Needs psql, and a pg_dump as\n"
    "new as the source.\n\n"
    "  --to URL        " ADMIN_URL_HELP
    "  --keep-owners   copy roles, owners and privileges [the default]\n"
    "  --drop-privileges   do not: the target's role owns everything, runs SECURITY DEFINER\n"
    "                  routines, and nothing is revoked from PUBLIC\n"
    "  --drop-settings do not copy the settings of the database and of its roles\n"
    "  --ignore-schema compare only the tables' columns and rows\n"
    "  --change-collation  accept a target whose default collation is not the source's\n"
    "  --verify-only   only compare\n"
    "  --follow        afterwards keep applying the source's changes\n"
    "  --finish        catch up, copy sequences and large objects, refresh materialized\n"
    "                  views, compare, and if all is equal stop following\n"
    "  --json          print the result as JSON\n\n"
    "Exit codes: 0 equal, 1 failed, 2 wrong usage, 3 something differs.\n";

/* So that equal values have equal text, and no row is hidden. */
static const char settings[] =
    "SET client_encoding = UTF8; SET search_path = ''; SET DateStyle = ISO; SET TimeZone = UTC; "
    "SET IntervalStyle = postgres; SET extra_float_digits = 3; SET bytea_output = hex; SET "
    "row_security = off; SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0; "
    "SET default_transaction_read_only = off";

static const char list_tables[] =
    "SELECT format('%I.%I', nspname, relname) FROM pg_class c JOIN pg_namespace n ON n.oid = "
    "relnamespace WHERE relkind = 'r' AND nspname !~ '^(pg_|information_schema$)' ORDER BY 1";

static const char describe_table[] =
    "SELECT concat_ws(';', (SELECT string_agg(concat_ws(' ', attname, format_type(atttypid, "
    "atttypmod), attnotnull), ',' ORDER BY attnum) FROM pg_attribute WHERE attrelid = c.oid AND "
    "attnum > 0 AND NOT attisdropped), (SELECT count(*) FROM pg_index WHERE indrelid = c.oid AND "
    "indisvalid), (SELECT count(*) FROM pg_constraint WHERE conrelid = c.oid AND contype IN ('c', "
    "'f') AND conparentid = 0 AND NOT c.relispartition)) FROM pg_class c WHERE c.oid = "
    "to_regclass($1)";

// --- copying ------------------------------------------------------------------------------------

/* `input` and `output` replace the standard ones, unless they are negative. */
static Status start(Ctx *ctx, const char *const *argv, int input, int output, pid_t *out)
{
    posix_spawn_file_actions_t actions;

    posix_spawn_file_actions_init(&actions);
    if (input >= 0)
        posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
    if (output >= 0)
        posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    int failed = posix_spawnp(out, argv[0], &actions, NULL, (char *const *)argv, environ);
    posix_spawn_file_actions_destroy(&actions);
    return failed ? error_raise(ctx, E_IO, "could not run %s: %s", argv[0], strerror(failed)) : OK;
}

static bool succeeds(pid_t child)
{
    int status;

    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

typedef struct Dump {
    const char *url;
    const char *snapshot; /* may be NULL */
    bool has_rows;
} Dump;

static Status start_dump(const Import *self, const Dump *dump, int output, pid_t *out)
{
    const char *argv[16] = {
        "pg_dump",           "--no-password",      "--encoding=UTF8", "--no-tablespaces",
        "--no-publications", "--no-subscriptions", "--dbname",        dump->url};
    size_t count = 8;

    argv[count++] = "--no-blobs"; /* the dump would commit our transaction after them */
    if (dump->snapshot)
        argv[count++] = scope_printf(self->admin->scope, "--snapshot=%s", dump->snapshot);
    if (!dump->has_rows)
        argv[count++] = "--schema-only";
    if (self->drops_privileges) {
        argv[count++] = "--no-owner";
        argv[count++] = "--no-privileges";
    }
    return start(self->admin->ctx, argv, -1, output, out);
}

Status import_dump_schema(const Import *self, const char *url, const char *snapshot, Str *out)
{
    Status st = OK;
    Ctx *ctx = self->admin->ctx;
    int output = memfd_create("pg_dump", MFD_CLOEXEC);
    pid_t writer = 0;

    if (output < 0)
        return error_raise(ctx, E_IO, "could not create a file: %s", strerror(errno));
    TRY(start_dump(self, &(Dump){.url = url, .snapshot = snapshot}, output, &writer));
    if (!succeeds(writer))
        FAIL(ctx, E_IO, "the schemas could not be compared; see the message above");
    size_t bytes = (size_t)MAX(lseek(output, 0, SEEK_END), 0);
    char *text = scope_alloc(self->admin->scope, bytes + 1);
    if (pread(output, text, bytes, 0) != (ssize_t)bytes)
        FAIL(ctx, E_IO, "could not read the output of pg_dump");
    *out = str_make(text, bytes);
done:
    close(output);
    return st;
}

typedef struct Restore {
    const char *url;
    bool has_rows;
    const char *opening, *closing; /* psql's input before and after the dump */
    int output;                    /* for what psql echoes; negative: ours */
} Restore;

/* The closing is sent only if pg_dump has succeeded; psql's own -1 would commit a truncated dump.
 */
static Status run_restore(const Import *self, const Restore *job)
{
    Admin *admin = self->admin;
    const char *restore[] = {"psql", "-Xqw", "--output=/dev/null", "--dbname", job->url, NULL};
    Dump dump = {admin->words[0], self->snapshot, job->has_rows};
    pid_t reader = 0, writer = 0;
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0)
        return error_raise(admin->ctx, E_IO, "could not create a pipe: %s", strerror(errno));
    Status st = start(admin->ctx, restore, ends[0], job->output, &reader);
    close(ends[0]);
    signal(SIGPIPE, SIG_IGN);
    if (st == OK && dprintf(ends[1], "%s;\n%s", settings, job->opening) > 0)
        st = start_dump(self, &dump, ends[1], &writer);
    bool is_sent = succeeds(writer) && dprintf(ends[1], "%s", job->closing) > 0;
    close(ends[1]);
    if ((succeeds(reader) && is_sent) || st != OK)
        return st;
    return error_raise(admin->ctx, E_IO, "the import has failed; see the message above");
}

Status import_restore_schema(const Import *self, const char *url)
{
    return run_restore(
        self, &(Restore){url, false, "\\set ON_ERROR_ROLLBACK on\nBEGIN;\n", "COMMIT;\n", -1});
}

/* Creates all objects without their rows and rolls back, so that psql reports every one that fails
   before any time is spent on copying. */
static Status rehearse(Import *self)
{
    Status st = OK;
    Admin *admin = self->admin;
    char state[sizeof "00000"] = "";
    int output = memfd_create("psql", MFD_CLOEXEC);
    ImportScripts scripts;

    if (output < 0)
        return error_raise(admin->ctx, E_IO, "could not create a file: %s", strerror(errno));
    TRY(import_make_scripts(self, &scripts));
    const char *opening = scope_printf(
        admin->scope, "\\set ON_ERROR_ROLLBACK on\n\\set ECHO errors\nBEGIN;\n%s", scripts.roles);
    const char *closing =
        scope_printf(admin->scope, "%sROLLBACK;\n\\echo :LAST_ERROR_SQLSTATE\n", scripts.database);
    TRY(run_restore(self, &(Restore){admin->url, false, opening, closing, output}));
    if (pread(output, state, sizeof state - 1, 0) < 0 || strcmp(state, "00000") != 0) {
        st = error_raise(admin->ctx, E_FEATURE_NOT_SUPPORTED,
                         "nothing was imported, because the target refuses the statements above");
        error_hint(admin->ctx, "--drop-privileges leaves out roles, owners and privileges, and "
                               "--drop-settings leaves out settings.");
    }
done:
    close(output);
    return st;
}

static Status copy(Import *self)
{
    Status st = OK;
    Admin *admin = self->admin;
    ImportScripts scripts;

    TRY(import_make_scripts(self, &scripts));
    const char *opening = scope_printf(admin->scope, "\\set ON_ERROR_STOP on\nBEGIN;\n%s%s",
                                       scripts.roles, scripts.passwords);
    const char *closing = scope_printf(admin->scope, "%sCOMMIT;\n", scripts.database);
    TRY(run_restore(self, &(Restore){admin->url, true, opening, closing, -1}));
    fputs(scripts.report, stderr);
    TRY(pg_client_execute(admin->ctx, self->target, "ANALYZE"));
done:
    return st;
}

static Status check_target(Import *self, bool changes_collation)
{
    Status st = OK;
    Admin *admin = self->admin;

    TRY(pg_client_execute(admin->ctx, self->target, list_tables));
    if (pg_client_rows_count(self->target))
        FAIL(admin->ctx, E_NOT_IN_PREREQUISITE_STATE, "the target database is not empty: it has %s",
             pg_client_value(self->target, 0, 0));
    TRY(pg_client_execute(admin->ctx, self->target, "SELECT FROM pg_largeobject_metadata LIMIT 1"));
    if (pg_client_rows_count(self->target))
        FAIL(admin->ctx, E_NOT_IN_PREREQUISITE_STATE,
             "the target database is not empty: it has large objects");
    if (!changes_collation)
        TRY(source_collation_check(admin, self->source, self->target));
    TRY(rehearse(self));
done:
    return st;
}

// --- comparing ----------------------------------------------------------------------------------

typedef struct Fingerprint {
    const char *definition; /* NULL: there is no such table */
    uint64_t rows;
    uint128_t sum; /* of the rows' hashes, so their order does not matter */
} Fingerprint;

static void add_row(void *arg, Str row)
{
    Fingerprint *print = arg;

    print->rows++;
    print->sum += hash_xxh128(row.ptr, row.len, 0);
}

static Status take_fingerprint(Admin *admin, PgClient *client, const char *table, Fingerprint *out)
{
    Status st = pg_client_run(admin->ctx, client, "describe", &table, 1);

    *out = (Fingerprint){0};
    if (st != OK || pg_client_rows_count(client) == 0)
        return st;
    out->definition = scope_strdup(admin->scope, pg_client_value(client, 0, 0));
    return pg_client_copy_out(
        admin->ctx, client,
        scope_printf(admin->scope, "COPY (SELECT * FROM ONLY %s) TO STDOUT", table), add_row, out);
}

/* NULL if there is none. */
static const char *difference(const Fingerprint *source, const Fingerprint *target)
{
    if (source->definition == NULL || target->definition == NULL)
        return "missing";
    if (strcmp(source->definition, target->definition) != 0)
        return "definition differs";
    return source->rows == target->rows && source->sum == target->sum ? NULL : "rows differ";
}

static void report_objects(const Import *self, StrBuf *json)
{
    Admin *admin = self->admin;

    for (uint32_t i = 0; i < self->differences.count; i++) {
        const Difference *found = &self->differences.data[i];

        if (json)
            strbuf_printf(json, "%s{\"object\": %s, \"result\": \"%s\"}", json->len ? ", " : "",
                          admin_json(admin, found->object), found->result);
        else
            printf("%-58s  %s\n", admin_printable(admin->scope, found->object), found->result);
    }
    if (!json && self->differences.count)
        printf("the schema differs in %u of %u objects\n", self->differences.count,
               self->objects_count);
    else if (!json && self->objects_count)
        puts("the schema and the large objects are equal");
}

static Status compare(Import *self, bool ignores_schema, bool json)
{
    Status st = OK;
    Admin *admin = self->admin;
    PgClient *source = self->source, *target = self->target;
    ARRAY(const char *) tables = {0};
    uint32_t different = 0;
    StrBuf report = {0};

    if (!ignores_schema) {
        TRY(import_compare_schema(self));
        TRY(import_compare_globals(self));
    }
    TRY(pg_client_execute(admin->ctx, source, list_tables));
    for (int row = 0; row < pg_client_rows_count(source); row++)
        array_push(admin->scope, &tables,
                   scope_strdup(admin->scope, pg_client_value(source, row, 0)));
    for (uint32_t i = 0; i < tables.count; i++) {
        Fingerprint original, copied;

        TRY(take_fingerprint(admin, source, tables.data[i], &original));
        TRY(take_fingerprint(admin, target, tables.data[i], &copied));
        const char *problem = difference(&original, &copied), *result = problem ? problem : "equal";
        unsigned long long rows = original.rows;
        different += problem != NULL;
        if (json)
            strbuf_printf(&report, "%s{\"table\": %s, \"rows\": %llu, \"result\": \"%s\"}",
                          i ? ", " : "", admin_json(admin, tables.data[i]), rows, result);
        else
            printf("%-40s %12llu rows  %s\n", tables.data[i], rows, result);
    }
    if (!json)
        printf("%u of %u tables are equal\n", tables.count - different, tables.count);
    report_objects(self, json ? &report : NULL);
    if (json)
        printf("[%s]\n", strbuf_c(&report));
    admin->exit_code = different || self->differences.count ? EXIT_DIFFERENT : 0;
done:
    strbuf_free(&report);
    return st;
}

static Status open_side(Admin *admin, const char *url, PgClient **out)
{
    Status st = OK;

    TRY(pg_client_open(admin->ctx, admin->scope, url, out));
    TRY(pg_client_execute(admin->ctx, *out, settings));
    TRY(pg_client_prepare(admin->ctx, *out, "describe", describe_table));
done:
    return st;
}

static Status run(Admin *admin)
{
    Status st = OK;
    Ctx *ctx = admin->ctx;
    bool keeps_owners = false, only_verifies = false, follows = false, finishes = false,
         changes_collation = false, ignores_schema = false, json = false;
    Import import = {.admin = admin};
    const Flag flags[] = {{"--to", .text = &admin->url},
                          {"--url", .text = &admin->url},
                          {"--keep-owners", .is_given = &keeps_owners},
                          {"--drop-privileges", .is_given = &import.drops_privileges},
                          {"--drop-settings", .is_given = &import.drops_settings},
                          {"--ignore-schema", .is_given = &ignores_schema},
                          {"--change-collation", .is_given = &changes_collation},
                          {"--verify-only", .is_given = &only_verifies},
                          {"--follow", .is_given = &follows},
                          {"--finish", .is_given = &finishes},
                          {"--json", .is_given = &json}};
    PgClient *source, *target;
    Following following = {0};

    TRY(admin_parse(admin, flags, ARRAY_COUNT(flags), 1));
    if (admin->words[0] == NULL)
        return admin_misuse(admin, "SOURCE_URL is missing");
    if (only_verifies + follows + finishes > 1)
        return admin_misuse(admin, "give only one of --verify-only, --follow and --finish");
    if (keeps_owners && import.drops_privileges)
        return admin_misuse(admin, "give only one of --keep-owners and --drop-privileges");
    TRY(open_side(admin, admin->words[0], &source));
    TRY(open_side(admin, admin->url, &target));
    import.source = source;
    import.target = target;
    /* The default URL is also where a local PostgreSQL listens. */
    TRY(pg_client_execute(ctx, target, "SHOW server_version"));
    if (strstr(pg_client_value(target, 0, 0), "dbaspot") == NULL)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "the target is not a dbaspot server; name one with --to");
    if (!only_verifies && !finishes)
        TRY(check_target(&import, changes_collation));
    following = (Following){.admin = admin, .source = source, .target = target};
    TRY(follows ? follow_begin(&following) : finishes ? follow_catch_up(&following) : OK);
    TRY(pg_client_execute(
        ctx, source,
        "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT pg_export_snapshot()"));
    import.snapshot = scope_strdup(admin->scope, pg_client_value(source, 0, 0));
    if (!only_verifies && !finishes)
        TRY(copy(&import));
    if (!only_verifies)
        TRY(import_copy_large_objects(&import));
    TRY(compare(&import, ignores_schema, json));
    if (admin->exit_code == 0)
        TRY(follows ? follow_subscribe(&following) : finishes ? follow_end(&following) : OK);
done:
    follow_undo(&following);
    return st;
}

int import_main(int argc UNUSED, char **argv)
{
    return admin_run(argv, usage, run);
}
