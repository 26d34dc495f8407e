// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot migrate`: chooses the migrations to run and reports on them. A session advisory lock
// serializes concurrent runs; it ends with the connection, so a crash leaves none behind.
#include "cli/admin/migration.h"
#include "monitor/activity.h"
#include "os/clock.h"
#include "os/file.h"
#include "types/datetime.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#define LOCK_KEY "7233451108169053261"

enum { EXIT_PENDING = 3, EXIT_DIVERGED = 4, EXIT_LOCKED = 5 };

static const char usage[] =
    "Usage: dbaspot migrate new NAME      create an up and a down file\n"
    "       dbaspot migrate up [URL]      apply the pending migrations\n"
    "       dbaspot migrate down [URL]    revert the last one\n"
    "       dbaspot migrate status [URL]\n\n"
    "  URL, --url URL           " ADMIN_URL_HELP
    "  --dir DIR                where the files are [migrations]\n"
    "  --to VERSION             go up or down to this version; 0 reverts all\n"
    "  --out-of-order           also apply migrations that are older than an applied one\n"
    "  --lock-timeout SECONDS   how long to wait for another run [60]\n"
    "  --dry-run                check the syntax and print the SQL, but change nothing\n"
    "  --json                   print the result as JSON\n\n"
    "Exit codes: 0 done, 1 failed, 2 wrong usage, 3 status found pending migrations,\n"
    "4 the files and the database disagree, 5 another run holds the lock.\n";

/* In the order of MigrationState. */
static const struct {
    const char *name, *remedy;
} states[] = {
    {"pending", NULL},
    {"applied", NULL},
    {"changed", "Restore the file, and put the change in a new migration."},
    {"missing", "It was applied, but the directory has no such file."},
    {"incomplete",
     "Finish or undo it by hand, then update or delete its row in " MIGRATIONS_TABLE "."},
    {"skipped", "It is older than an applied one: renumber it, or use --out-of-order."},
};

typedef struct Job {
    const char *dir;
    int64_t to, lock_timeout_s; /* to: -1 if not given */
    bool out_of_order, dry_run, json;
    Migrations all;
    ARRAY(Migration *) plan;
} Job;

static Status create_file(Admin *admin, const Job *job, const char *name, const char *direction)
{
    const char *path = scope_printf(admin->scope, "%s/%s.%s.sql", job->dir, name, direction);
    FILE *file = job->dry_run ? NULL : fopen(path, "wx");

    if (!job->dry_run && (file == NULL || fclose(file) != 0))
        return error_raise(admin->ctx, E_IO, "could not create %s: %s", path, strerror(errno));
    if (!job->json)
        puts(path);
    return OK;
}

static Status create(Admin *admin, Job *job, const char *title)
{
    Status st = OK;
    bool exists;
    DateTime now;

    if (!migration_name_is_valid(str_from(title)))
        return admin_misuse(admin, "NAME must consist of letters, digits, \"_\" and \"-\"");
    TRY(files_exists(admin->ctx, files_os(), job->dir, &exists));
    if (exists)
        TRY(migrations_read_files(admin, job->dir, &job->all));
    else if (!job->dry_run && mkdir(job->dir, 0777) != 0)
        FAIL(admin->ctx, E_IO, "could not create %s: %s", job->dir, strerror(errno));
    timestamp_split(clock_wall_us() - EPOCH_2000_US, &now);
    int64_t version = ((int64_t)now.year * 10000 + now.month * 100 + now.day) * 1000000 +
                      now.hour * 10000 + now.minute * 100 + now.second;
    if (job->all.count)
        version = MAX(version, array_last(&job->all).version + 1);
    const char *name = scope_printf(admin->scope, "%lld_%s", (long long)version, title);
    TRY(create_file(admin, job, name, "up"));
    TRY(create_file(admin, job, name, "down"));
    job->all.count = 0;
    array_push(admin->scope, &job->all, (Migration){.version = version, .name = name});
done:
    return st;
}

static Status load(Admin *admin, Job *job, bool locks, PgClient **client)
{
    Status st = OK;

    TRY(migrations_read_files(admin, job->dir, &job->all));
    TRY(pg_client_open(admin->ctx, admin->scope, admin->url, client));
    if (locks)
        TRY(pg_client_execute(
            admin->ctx, *client,
            scope_printf(admin->scope,
                         "SET LOCAL lock_timeout = %lld; SELECT pg_advisory_lock(" LOCK_KEY ")",
                         (long long)job->lock_timeout_s * 1000 + 1)));
    TRY(migrations_read_history(admin, *client, &job->all));
done:
    if (st == E_LOCK_NOT_AVAILABLE) {
        admin->exit_code = EXIT_LOCKED;
        error_hint(admin->ctx, "Another \"dbaspot migrate\" is running on this database.");
    }
    if (st != OK) /* their states are unknown */
        job->all.count = 0;
    return st;
}

static Status check_agreement(Admin *admin, Job *job, bool allows_skipped)
{
    for (uint32_t i = 0; i < job->all.count; i++) {
        Migration *migration = &job->all.data[i];

        if (migration->state == MIGRATION_SKIPPED && allows_skipped)
            migration->state = MIGRATION_PENDING;
        if (migration->state < MIGRATION_CHANGED)
            continue;
        admin->exit_code = EXIT_DIVERGED;
        error_raise(admin->ctx, E_NOT_IN_PREREQUISITE_STATE, "migration %s is %s", migration->name,
                    states[migration->state].name);
        error_hint(admin->ctx, "%s", states[migration->state].remedy);
        return E_NOT_IN_PREREQUISITE_STATE;
    }
    return OK;
}

static Status show_status(Admin *admin, Job *job)
{
    PgClient *client;
    Status st = load(admin, job, false, &client);

    for (uint32_t i = 0; i < job->all.count; i++) {
        if (!job->json)
            printf("%-11s %s\n", states[job->all.data[i].state].name, job->all.data[i].name);
        if (job->all.data[i].state != MIGRATION_APPLIED)
            admin->exit_code = EXIT_PENDING;
    }
    return st == OK ? check_agreement(admin, job, job->out_of_order) : st;
}

static Status make_plan(Admin *admin, Job *job, bool up)
{
    Status st = OK;
    bool has_target = job->to <= 0;

    for (uint32_t i = 0; i < job->all.count; i++) {
        Migration *migration = &job->all.data[up ? i : job->all.count - 1 - i];
        bool is_wanted =
            job->to >= 0 ? up == (migration->version <= job->to) : up || job->plan.count == 0;

        has_target |= migration->version == job->to;
        if (is_wanted && migration->state == (up ? MIGRATION_PENDING : MIGRATION_APPLIED))
            array_push(admin->scope, &job->plan, migration);
    }
    if (!has_target)
        FAIL(admin->ctx, E_INVALID_PARAMETER_VALUE, "no migration has version %lld",
             (long long)job->to);
    for (uint32_t i = 0; i < job->plan.count; i++)
        TRY(migration_prepare(admin, job->dir, up, job->plan.data[i]));
done:
    return st;
}

static Status migrate(Admin *admin, Job *job, bool up)
{
    Status st = OK;
    PgClient *client;

    TRY(load(admin, job, !job->dry_run, &client));
    TRY(check_agreement(admin, job, job->out_of_order || !up));
    TRY(make_plan(admin, job, up));
    for (uint32_t i = 0; i < job->plan.count; i++) {
        Migration *migration = job->plan.data[i];

        if (!job->dry_run)
            TRY(migration_run(admin, client, up, migration));
        if (job->dry_run && !job->json)
            printf("-- %s\n%s\n", migration->path, migration->script.ptr);
        else if (!job->json)
            printf("%s %s\n", up ? "applied" : "reverted", migration->name);
    }
    if (job->plan.count == 0 && !job->json)
        puts("nothing to do");
done:
    return st;
}

static void print_json(Admin *admin, const Job *job)
{
    printf("{\"migrations\": [");
    for (uint32_t i = 0; i < job->all.count; i++)
        printf("%s{\"version\": %lld, \"name\": %s, \"state\": \"%s\"}", i ? ", " : "",
               (long long)job->all.data[i].version, admin_json(admin, job->all.data[i].name),
               states[job->all.data[i].state].name);
    printf("], \"plan\": [");
    for (uint32_t i = 0; i < job->plan.count; i++)
        printf("%s{\"version\": %lld, \"done\": %s}", i ? ", " : "",
               (long long)job->plan.data[i]->version,
               job->plan.data[i]->has_run ? "true" : "false");
    printf("], \"error\": %s}\n", admin_json(admin, admin->ctx->error.message));
}

static Status run(Admin *admin)
{
    Job job = {.dir = "migrations", .to = -1, .lock_timeout_s = 60};
    const Flag flags[] = {{"--url", .text = &admin->url},
                          {"--dir", .text = &job.dir},
                          {"--to", .number = &job.to, .high = INT64_MAX},
                          {"--lock-timeout", .number = &job.lock_timeout_s, .high = 86400},
                          {"--out-of-order", .is_given = &job.out_of_order},
                          {"--dry-run", .is_given = &job.dry_run},
                          {"--json", .is_given = &job.json}};
    Status st = admin_parse(admin, flags, ARRAY_COUNT(flags), 2);
    Str action = str_from(admin->words[0]);

    if (st != OK)
        return st;
    admin->url = admin->words[1] ? admin->words[1] : admin->url;
    if (str_is(action, "new"))
        st = create(admin, &job, admin->words[1]);
    else if (str_is(action, "status"))
        st = show_status(admin, &job);
    else if (str_is(action, "up") || str_is(action, "down"))
        st = migrate(admin, &job, str_is(action, "up"));
    else
        st = admin_misuse(admin, "expected new, up, down or status");
    if (job.json)
        print_json(admin, &job);
    return st;
}

int migrate_main(int argc UNUSED, char **argv)
{
    return admin_run(argv, usage, run);
}
