// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot import`: its options, and the order of the work for each of its modes. The copy and the
// comparison read the same exported snapshot, so the source may go on changing.
#include "cli/import/import.h"

#include "cli/import/follow.h"
#include "cli/import/load.h"
#include "cli/import/source_collation.h"
#include "os/clock.h"

static const char usage[] =
    "Usage: dbaspot import SOURCE_URL [--to URL] [OPTION...]\n\n"
    "Copies a PostgreSQL database into an empty one, with its roles, owners, privileges,\n"
    "settings and pg_cron jobs, and compares the schema, rows and large objects. Needs a\n"
    "pg_dump as new as the source.\n\n"
    "  --to URL        " ADMIN_URL_HELP
    "  --dry-run       try everything, with all rows, roll back, and list what fails\n"
    "  --resume        continue an interrupted import\n"
    "  --verify-only   only compare\n"
    "  --follow        afterwards keep applying the source's changes\n"
    "  --finish        catch up, copy what is not followed, compare, and if all is equal\n"
    "                  copy the jobs and stop following\n"
    "  --reverse       the same, and from then on the source follows the target\n"
    "  --reverse-url URL   at which the source's server reaches the target [as --to]\n"
    "  --switch-back   catch the source up, compare, and if all is equal end --reverse\n\n"
    "Each of these takes a pattern with * and ?, and may be repeated:\n"
    "  --schema NAME, --table [SCHEMA.]NAME   copy only these\n"
    "  --exclude-schema NAME, --exclude-table [SCHEMA.]NAME, --exclude-extension NAME\n"
    "  --exclude-object NAME   any other object, named as --dry-run prints it\n\n"
    "  --roles         copy all roles of the server, not only those that the database needs\n"
    "  --keep-owners   copy roles, owners and privileges [the default]\n"
    "  --drop-privileges   do not: the target's role owns everything, runs SECURITY DEFINER\n"
    "                  routines and jobs, and nothing is revoked from PUBLIC\n"
    "  --drop-settings do not copy the settings of the database and of its roles\n"
    "  --allow-missing-functions   accept routines and jobs that would fail when they run\n"
    "  --ignore-schema compare only the tables' columns and rows\n"
    "  --change-collation  accept a target whose default collation is not the source's\n"
    "  --json          print the result as JSON\n\n"
    "Exit codes: 0 equal, 1 failed, 2 wrong usage, 3 something differs or would fail.\n";

typedef struct Options {
    bool is_dry, resumes, only_verifies, follows, finishes, reverses, switches_back;
    bool keeps_owners, changes_collation, ignores_schema, json;
    const char *reverse_url;
} Options;

/* The same import from the target to the source. */
static Import swapped(const Import *self)
{
    Import back = *self;

    back.source = self->target;
    back.target = self->source;
    return back;
}

static Status compare(Import *self, const Options *options)
{
    return import_compare(self, options->ignores_schema, options->json);
}

/* In the target's open transaction. */
static Status copy_jobs(const Import *self)
{
    Status st = import_apply(self, &self->jobs);

    for (uint32_t i = 1; st == OK && i < self->jobs.count; i++) /* the first is the extension */
        fprintf(stderr, "%s is copied\n", admin_printable(self->scope, self->jobs.data[i].name));
    return st;
}

// --- before the copy ----------------------------------------------------------------------------

static Status check_empty(const Import *self)
{
    Status st = OK;
    PgClient *target = self->target.client;

    TRY(RUN(self, target,
            "SELECT oid::regclass::text FROM pg_class WHERE relkind = 'r' AND "
            "relnamespace::regnamespace::text !~ '^(pg_|information_schema$)' AND "
            "oid NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'e') "
            "UNION ALL SELECT 'large objects' FROM pg_largeobject_metadata LIMIT 1"));
    if (pg_client_rows_count(target))
        FAIL(self->ctx, E_NOT_IN_PREREQUISITE_STATE, "the target database is not empty: it has %s",
             pg_client_value(target, 0, 0));
done:
    return st;
}

static Status check_collation(const Import *self, const Options *options)
{
    if (options->changes_collation)
        return OK;
    return source_collation_check(self->admin, self->source.client, self->target.client);
}

static Status dry_run(Import *self, const Options *options)
{
    Status st = OK;
    StrBuf *json = options->json ? import_new_text(self) : NULL;

    TRY(check_empty(self));
    TRY(import_note_failure(self, "COLLATION of the database", check_collation(self, options)));
    if (options->follows)
        TRY(import_note_failure(self, "REPLICATION", follow_check(self)));
    TRY(import_note_failure(self, "JOBS", import_plan_jobs(self)));
    TRY(load_take_snapshot(self));
    TRY(import_rehearse(self, true));
    import_print_findings(self, stdout, json);
    if (json)
        printf("[%s]\n", strbuf_c(json));
    else
        printf("%u %s; nothing was changed\n", self->findings.count,
               self->findings.count == 1 ? "problem" : "problems");
    self->admin->exit_code = self->findings.count ? EXIT_DIFFERENT : 0;
done:
    return st;
}

/* Tries all objects without their rows, before any time is spent on copying. */
static Status check_target(Import *self, const Options *options)
{
    Status st = OK;

    TRY(check_empty(self));
    TRY(check_collation(self, options));
    TRY(import_rehearse(self, false));
    if (self->findings.count == 0)
        return OK;
    import_print_findings(self, stderr, NULL);
    st = error_raise(self->ctx, E_FEATURE_NOT_SUPPORTED,
                     "nothing was imported, because of the objects above");
    error_hint(self->ctx, "The --exclude and --drop options leave objects out, and "
                          "--allow-missing-functions accepts routines that would fail.");
done:
    return st;
}

static Status check_resumption(const Import *self, const Options *options, const Progress *progress)
{
    if (!options->resumes) {
        error_raise(self->ctx, E_NOT_IN_PREREQUISITE_STATE,
                    "the target database is not empty: an import into it was interrupted");
        error_hint(self->ctx, "Repeat its command with --resume.");
        return E_NOT_IN_PREREQUISITE_STATE;
    }
    if (options->follows == (*progress->subscription != '\0'))
        return OK;
    return error_raise(self->ctx, E_NOT_IN_PREREQUISITE_STATE,
                       "the interrupted import ran %s --follow",
                       options->follows ? "without" : "with");
}

// --- the copy -----------------------------------------------------------------------------------

static Status load(Import *self, const Options *options, Progress *progress)
{
    Status st = OK;

    if (options->follows) {
        TRY(follow_check(self));
        if (progress->exists)
            TRY(follow_clean(self, progress->subscription));
        /* A new name, since the killed run's temporary slot may not be gone yet. */
        progress->subscription =
            scope_printf(self->scope, FOLLOW_PREFIX "%lld", (long long)clock_wall_us());
    }
    TRY(progress_save(self, progress));
    if (options->follows)
        st = follow_begin(self, progress->subscription);
    if (st == OK)
        st = load_take_snapshot(self);
    if (st == OK)
        st = load_database(self, progress);
    if (st != OK && options->follows && !progress->is_built &&
        follow_clean(self, progress->subscription) != OK)
        fprintf(stderr,
                "the source may still have the publication and the slot %s; --resume "
                "removes them\n",
                progress->subscription);
done:
    return st;
}

/* While the target follows, the source's jobs do the work, so the target gets them at --finish. */
static Status complete(Import *self, const Options *options, const Progress *progress)
{
    Status st = OK;
    bool goes_on = options->follows && self->admin->exit_code == 0;

    if (options->follows && !goes_on)
        TRY(follow_end(self, progress->subscription));
    TRY(import_begin_quietly(self));
    TRY(progress_remove(self));
    if (goes_on)
        TRY(RUN(self, target, "ALTER SUBSCRIPTION %s ENABLE", progress->subscription));
    if (!options->follows)
        TRY(copy_jobs(self));
    TRY(RUN(self, target, "COMMIT"));
    if (goes_on)
        fprintf(stderr, "subscription %s follows the source until `dbaspot import --finish`\n",
                progress->subscription);
done:
    return st;
}

static Status copy(Import *self, const Options *options)
{
    Status st = OK;
    Progress progress;

    TRY(progress_open(self, &progress));
    TRY(import_survey(self, &self->source));
    TRY(progress.exists ? check_resumption(self, options, &progress) : check_target(self, options));
    if (progress.is_built && options->follows) {
        fputs("the copy is complete, and --finish will compare it\n", stderr);
        return complete(self, options, &progress);
    }
    TRY(progress.is_built ? load_take_snapshot(self) : load(self, options, &progress));
    TRY(compare(self, options));
    TRY(complete(self, options, &progress));
done:
    return st;
}

// --- switching ----------------------------------------------------------------------------------

/* What the subscription does not carry. */
static Status copy_rest(Import *self, const char *name)
{
    Status st = OK;

    TRY(import_add_partitions(self));
    TRY(follow_sync_others(self, name));
    TRY(import_copy_sequences(self));
    TRY(import_refresh_views(self));
    TRY(import_copy_large_objects(self));
done:
    return st;
}

/* The two subscriptions are never enabled at once, since each would send the other's changes back.
   `forward` is NULL if the target does not follow. */
static Status switch_over(Import *self, const Options *options, const char *forward)
{
    Status st = OK;
    const char *reverse = NULL;
    Import back = swapped(self);

    if (options->reverses)
        TRY(reverse_prepare(&back, options->reverse_url, &reverse));
    if (forward) {
        TRY(import_begin_quietly(self));
        TRY(copy_jobs(self));
        TRY(RUN(self, target, "COMMIT"));
        TRY(follow_end(self, forward));
    }
    if (reverse) {
        TRY(RUN(self, source, "ALTER SUBSCRIPTION %s ENABLE", reverse));
        fprintf(stderr,
                "subscription %s keeps the source current; no job or client may write there\n",
                reverse);
    }
done:
    return st;
}

/* Removes what an interrupted --reverse has left. */
static Status clear_reverse(const Import *self)
{
    Status st = OK;
    Import back = swapped(self);
    const char *published, *enabled;

    TRY(reverse_find(&back, &published));
    if (published == NULL)
        return OK;
    TRY(follow_find(&back, REVERSE_PREFIX, &enabled));
    if (enabled)
        FAIL(self->ctx, E_NOT_IN_PREREQUISITE_STATE, "the source already follows the target");
    TRY(follow_end(&back, published));
done:
    return st;
}

static Status finish(Import *self, const Options *options)
{
    Status st = OK;
    const char *forward;

    TRY(follow_find(self, FOLLOW_PREFIX, &forward));
    if (forward == NULL && !options->reverses)
        FAIL(self->ctx, E_NOT_IN_PREREQUISITE_STATE, "the target is not following a source");
    TRY(clear_reverse(self));
    if (forward)
        TRY(follow_catch_up(self, forward, false));
    TRY(load_take_snapshot(self));
    if (forward)
        TRY(copy_rest(self, forward));
    TRY(compare(self, options));
    if (self->admin->exit_code == 0)
        TRY(switch_over(self, options, forward));
done:
    return st;
}

static Status switch_back(Import *self, const Options *options)
{
    Status st = OK;
    Import back = swapped(self);
    const char *name;

    TRY(follow_find(&back, REVERSE_PREFIX, &name));
    if (name == NULL)
        FAIL(self->ctx, E_NOT_IN_PREREQUISITE_STATE, "the source is not following the target");
    TRY(follow_catch_up(&back, name, true));
    TRY(import_survey(&back, &back.source));
    TRY(copy_rest(&back, name));
    TRY(load_take_snapshot(self));
    TRY(compare(self, options));
    if (self->admin->exit_code == 0)
        TRY(follow_end(&back, name));
done:
    return st;
}

// --- the command --------------------------------------------------------------------------------

static Status parse(Import *self, Options *out)
{
    Admin *admin = self->admin;
    Filters *filters = &self->filters;
    const Flag flags[] = {
        {"--to", .text = &admin->url},
        {"--url", .text = &admin->url},
        {"--dry-run", .is_given = &out->is_dry},
        {"--resume", .is_given = &out->resumes},
        {"--verify-only", .is_given = &out->only_verifies},
        {"--follow", .is_given = &out->follows},
        {"--finish", .is_given = &out->finishes},
        {"--reverse", .is_given = &out->reverses},
        {"--reverse-url", .text = &out->reverse_url},
        {"--switch-back", .is_given = &out->switches_back},
        {"--schema", .list = &filters->schemas},
        {"--table", .list = &filters->tables},
        {"--exclude-schema", .list = &filters->excluded_schemas},
        {"--exclude-table", .list = &filters->excluded_tables},
        {"--exclude-extension", .list = &filters->excluded_extensions},
        {"--exclude-object", .list = &filters->excluded_objects},
        {"--roles", .is_given = &self->copies_all_roles},
        {"--keep-owners", .is_given = &out->keeps_owners},
        {"--drop-privileges", .is_given = &self->drops_privileges},
        {"--drop-settings", .is_given = &self->drops_settings},
        {"--allow-missing-functions", .is_given = &self->allows_missing_functions},
        {"--ignore-schema", .is_given = &out->ignores_schema},
        {"--change-collation", .is_given = &out->changes_collation},
        {"--json", .is_given = &out->json}};
    Status st = admin_parse(admin, flags, ARRAY_COUNT(flags), 1);
    bool copies = out->follows || out->is_dry || out->resumes;

    if (st != OK)
        return st;
    if (admin->words[0] == NULL)
        return admin_misuse(admin, "SOURCE_URL is missing");
    if (out->only_verifies + copies + (out->finishes || out->reverses) + out->switches_back > 1)
        return admin_misuse(admin, "--verify-only, --finish or --reverse, and --switch-back go "
                                   "neither together nor with --follow, --dry-run or --resume");
    if (out->is_dry && out->resumes)
        return admin_misuse(admin, "give only one of --dry-run and --resume");
    if (out->reverse_url && !out->reverses)
        return admin_misuse(admin, "--reverse-url needs --reverse");
    if ((out->keeps_owners || self->copies_all_roles) && self->drops_privileges)
        return admin_misuse(admin, "--drop-privileges goes with neither --keep-owners nor --roles");
    out->reverse_url = out->reverse_url ? out->reverse_url : admin->url;
    return OK;
}

static Status run(Admin *admin)
{
    Status st = OK;
    Import import = {.admin = admin, .ctx = admin->ctx, .scope = admin->scope}, *self = &import;
    Options options = {0};

    TRY(parse(self, &options));
    self->source.url = admin->words[0];
    self->target.url = admin->url;
    TRY(import_connect(self, self->scope, self->source.url, &self->source.client));
    TRY(import_connect(self, self->scope, self->target.url, &self->target.client));
    /* The default URL is also where a local PostgreSQL listens. */
    TRY(RUN(self, target, "SHOW server_version"));
    if (strstr(pg_client_value(self->target.client, 0, 0), "dbaspot") == NULL)
        FAIL(self->ctx, E_INVALID_PARAMETER_VALUE,
             "the target is not a dbaspot server; name one with --to");
    TRY(import_check_filters(self));
    if (options.is_dry)
        return dry_run(self, &options);
    TRY(import_plan_jobs(self));
    if (options.switches_back)
        return switch_back(self, &options);
    if (options.finishes || options.reverses)
        return finish(self, &options);
    if (!options.only_verifies)
        return copy(self, &options);
    TRY(load_take_snapshot(self));
    TRY(compare(self, &options));
done:
    return st;
}

int import_main(int argc UNUSED, char **argv)
{
    return admin_run(argv, usage, run);
}
