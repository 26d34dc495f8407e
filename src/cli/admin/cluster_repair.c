// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot cluster repair`: says what data is at stake in the sets that have no quorum, and with
// --force founds them anew and waits for that. See cluster_command.h.
#include "base/array.h"
#include "cli/admin/admin.h"
#include "cli/admin/cluster_command.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/host.h"

#include <stdio.h>

#define POLL_NS           INT64_C(200000000)
/* The cluster keeps trying, but a problem that has lasted this long needs the operator. */
#define PROBLEM_POLLS_MAX 50
#define EVENT_POLLS_MAX   10

typedef struct LostSet {
    const char *id, *replicas, *survivor, *survivor_commit;
    const char *archive_reach, *backup_reach; /* empty: it has no backup; NULL: not known */
    const char *source;                       /* NULL: the operator must choose */
    bool has_shards, is_log;
    bool has_store; /* the cluster lies in an object store */
} LostSet;

typedef ARRAY(LostSet) LostSets;

static Status find_reach(Ctx *ctx, Scope *scope, PgClient *client, const char *set,
                         const char *location, const char **out)
{
    Status st = pg_client_run(ctx, client, "reach", (const char *[]){set, location}, 2);

    if (st == OK)
        *out = scope_strdup(scope, pg_client_value(client, 0, 0));
    return st;
}

/* Only superusers may have the server read backups. An archive that cannot be read is no obstacle
   to a repair from elsewhere. */
static Status find_reaches(Ctx *ctx, Scope *scope, PgClient *client,
                           const ClusterArguments *arguments, LostSets *sets)
{
    Status st = OK;

    TRY(pg_client_execute(ctx, client, "SELECT WHERE current_setting('is_superuser')::bool"));
    if (pg_client_rows_count(client) == 0)
        return OK;
    TRY(pg_client_prepare(ctx, client, "reach", "SELECT dbaspot_cluster_backup_reach($1, $2)"));
    for (LostSet *set = sets->data; set < sets->data + sets->count; set++) {
        if (find_reach(ctx, scope, client, set->id, "", &set->archive_reach) != OK) {
            fprintf(stderr, "The log archive cannot be read: %s\n", ctx->error.message);
            error_clear(ctx);
        }
        if (arguments->backup)
            TRY(find_reach(ctx, scope, client, set->id, arguments->backup, &set->backup_reach));
    }
done:
    return st;
}

static Status find_lost_sets(Ctx *ctx, Scope *scope, PgClient *client,
                             const ClusterArguments *arguments, LostSets *out)
{
    Status st = OK;

    TRY(pg_client_execute(ctx, client, "SELECT WHERE pg_has_role('pg_monitor', 'USAGE')"));
    if (pg_client_rows_count(client) == 0)
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE,
             "only superusers and members of pg_monitor can see what is at stake");
    TRY(pg_client_execute(ctx, client, "SELECT FROM dbaspot.problems WHERE kind = 'no_quorum'"));
    if (pg_client_rows_count(client))
        FAIL(ctx, E_CANNOT_CONNECT_NOW,
             "the cluster itself has no quorum; see \"dbaspot cluster status\"");
    TRY(pg_client_execute(
        ctx, client,
        scope_printf(
            scope,
            "SELECT id, array_to_string(replicas, ', '), survivor, survivor_last_commit, "
            "has_shards, is_commit_log FROM dbaspot.sets WHERE id = coalesce(%s, id) "
            "AND (state = 'unavailable' OR state = 'repairing' AND leader IS NULL) "
            "ORDER BY is_commit_log DESC, id", /* a set waits only for logs that are in repair */
            arguments->id ? arguments->id : "NULL")));
    for (int row = 0; row < pg_client_rows_count(client); row++) {
        LostSet set = {scope_strdup(scope, pg_client_value(client, row, 0)),
                       scope_strdup(scope, pg_client_value(client, row, 1)),
                       scope_strdup(scope, pg_client_value(client, row, 2)),
                       scope_strdup(scope, pg_client_value(client, row, 3)),
                       NULL,
                       NULL,
                       arguments->from,
                       pg_client_value(client, row, 4)[0] == 't',
                       pg_client_value(client, row, 5)[0] == 't',
                       false};

        array_push(scope, out, set);
    }
    TRY(find_reaches(ctx, scope, client, arguments, out));
    TRY(pg_client_execute(ctx, client, "SELECT FROM dbaspot.object_store"));
    for (LostSet *set = out->data; set < out->data + out->count; set++) {
        bool has_archive = set->archive_reach && set->archive_reach[0];

        set->has_store = pg_client_rows_count(client) > 0;
        if (!set->source &&
            (arguments->backup || set->survivor[0] || has_archive || set->has_store))
            set->source = "newest";
    }
    if (arguments->id && out->count == 0)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "set %s has a quorum, or does not exist",
             arguments->id);
done:
    return st;
}

static void print_reach(const char *source, const char *reach)
{
    if (reach && reach[0])
        printf("%s restores these shards to %s.\n", source, reach);
    else if (reach)
        printf("%s has no copy of these shards.\n", source);
}

static void print_stake(const LostSet *set)
{
    if (set->survivor[0])
        printf("Node %s has a replica whose log reaches %s. A repair --from replica loses any "
               "later commits.\n",
               set->survivor, set->survivor_commit);
    else
        puts("No live node has a replica.");
    if (set->has_store)
        puts("A repair --from store loses the commits that had not been uploaded, ordinarily those "
             "of the last second.");
    print_reach("The log archive", set->archive_reach);
    print_reach("The backup", set->backup_reach);
    puts("A repair --from backup loses the commits that are in no backup or log archive, and "
         "brings back rows that they deleted or erased. If they rewrote a table, its older rows "
         "must be copied from the backup by hand.\n"
         "Without --from, the source that has the latest commits is used.\n"
         "A repair --from nothing loses all rows of these shards.\n");
}

static Status describe(Ctx *ctx, Scope *scope, PgClient *client, const LostSet *set, bool json)
{
    static const char *const headings[] = {"table",          "index", "shards",
                                           "last seen rows", "size",  NULL};
    Status st = OK;

    if (json) {
        TRY(pg_client_execute(
            ctx, client,
            scope_printf(
                scope,
                "SELECT coalesce(json_agg(c), '[]') FROM dbaspot.set_contents c WHERE set_id = %s",
                set->id)));
        printf("{\"set\": %s, \"survivor\": %s, \"contents\": %s}\n", set->id,
               set->survivor[0] ? set->survivor : "null", pg_client_value(client, 0, 0));
        return OK;
    }
    TRY(pg_client_execute(
        ctx, client,
        scope_printf(scope,
                     "SELECT concat_ws('.', database_name, schema_name, table_name), index_name, "
                     "shards || ' of ' || all_shards, coalesce(rows::text, 'unknown'), "
                     "pg_size_pretty(bytes) FROM dbaspot.set_contents WHERE set_id = %s ORDER BY "
                     "1, 2 NULLS FIRST",
                     set->id)));
    printf("Set %s has no quorum. Its replicas were on the nodes %s. It holds%s\n", set->id,
           set->replicas[0] ? set->replicas : "that were removed",
           pg_client_rows_count(client) ? ":"
           : set->is_log ? " no shards, but as a commit log the last commits of other sets."
                         : " no shards.");
    if (pg_client_rows_count(client))
        cluster_print_table(scope, client, headings);
    print_stake(set);
done:
    return st;
}

static bool is_known_empty(const char *reach)
{
    return reach && !reach[0];
}

/* Why the set's source cannot be used, to be followed by "set N"; NULL: it can, as far as is known.
 */
static const char *find_obstacle(const LostSet *set)
{
    if (!set->source)
        return "there is no surviving replica and no log archive of";
    if (strcmp(set->source, "replica") == 0 && !set->survivor[0])
        return "no live node has a replica of";
    if (strcmp(set->source, "backup") == 0 &&
        is_known_empty(set->backup_reach ? set->backup_reach : set->archive_reach))
        return "that location has no backup of";
    return NULL;
}

/* Before any set is changed. One without shards is left out if it has no source, unless it was
   named: it is retired by itself. */
static Status check_sources(Ctx *ctx, const ClusterArguments *arguments, LostSets *sets)
{
    uint32_t kept = 0;

    for (const LostSet *set = sets->data; set < sets->data + sets->count; set++) {
        const char *obstacle = find_obstacle(set);

        if (!obstacle)
            sets->data[kept++] = *set;
        else if (set->has_shards || arguments->id)
            return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                               "%s set %s: give its id, and another source with --from or --backup",
                               obstacle, set->id);
        else if (!arguments->json)
            printf("Set %s holds no shards and is left as it is.%s\n", set->id,
                   set->is_log ? " If other sets wait for it, repair it --from nothing." : "");
    }
    sets->count = kept;
    return OK;
}

static Status await_repairs(Ctx *ctx, Scope *scope, PgClient *client, const LostSets *sets)
{
    Status st = OK;
    const char *ids = "NULL";

    for (uint32_t i = 0; i < sets->count; i++)
        ids = scope_printf(scope, "%s, %s", ids, sets->data[i].id);
    const char *sql = scope_printf(
        scope,
        "SELECT (SELECT count(*) FROM dbaspot.sets WHERE id IN (%s) AND state NOT IN ('healthy', "
        "'degraded', 'retiring')), "
        "(SELECT min(concat_ws(': ', message, detail) || '. ' || advice) FROM dbaspot.problems "
        "WHERE set_id IN (%s) AND kind IN ('repair_failing', 'repair_unfinished'))",
        ids, ids);
    for (int problem_polls = 0;;) {
        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
        TRY(pg_client_execute(ctx, client, sql));
        if (strcmp(pg_client_value(client, 0, 0), "0") == 0)
            break;
        problem_polls = pg_client_value(client, 0, 1)[0] ? problem_polls + 1 : 0;
        if (problem_polls > PROBLEM_POLLS_MAX)
            FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "%s", pg_client_value(client, 0, 1));
    }
done:
    return st;
}

/* Which source each set came from, and what it lacks; also if the repair has not finished. Events
   are logged with a delay, so it waits a while for those of the `repaired` sets. */
static void print_events(Scope *scope, PgClient *client, const char *since, uint32_t repaired)
{
    Ctx ctx = {0};
    Status st = OK;
    const char *sql = scope_printf(
        scope,
        "SELECT message, count(*) FILTER (WHERE message LIKE 'repaired %%') OVER () >= %u "
        "FROM dbaspot.events WHERE kind = 'repair' AND time > '%s' ORDER BY time",
        repaired, since);

    for (int polls = 1;; polls++) {
        TRY(pg_client_execute(&ctx, client, sql));
        if (polls == EVENT_POLLS_MAX ||
            (pg_client_rows_count(client) && pg_client_value(client, 0, 1)[0] == 't'))
            break;
        TRY(host_sleep_until(&ctx, clock_mono_ns() + POLL_NS));
    }
    for (int row = 0; row < pg_client_rows_count(client); row++)
        printf("- %s\n", admin_printable(scope, pg_client_value(client, row, 0)));
done:
    if (st != OK)
        puts("See dbaspot.events for the tables that lack rows.");
    (void)fflush(stdout);
    ctx_free(&ctx);
}

Status cluster_run_repair(Ctx *ctx, Scope *scope, PgClient *client,
                          const ClusterArguments *arguments)
{
    Status st = OK;
    ClusterArguments resolved = *arguments;
    LostSets sets = {0};

    if (resolved.backup && resolved.backup[0] &&
        !strstr(resolved.backup, "://")) /* nodes read it */
        resolved.backup = files_absolute(scope, resolved.backup);
    arguments = &resolved;

    TRY(find_lost_sets(ctx, scope, client, arguments, &sets));
    for (uint32_t i = 0; i < sets.count; i++)
        TRY(describe(ctx, scope, client, &sets.data[i], arguments->json));
    if (!arguments->json && sets.count == 0)
        puts("Every set has a quorum.");
    else if (!arguments->json && !arguments->force)
        puts("Nothing was changed. If those nodes cannot return, repeat the command with --force.\n"
             "A transaction that also wrote to other sets may then survive in part.");
    if (arguments->force)
        TRY(check_sources(ctx, arguments, &sets));
    if (!arguments->force || sets.count == 0)
        goto done;

    TRY(pg_client_execute(
        ctx, client,
        "SELECT coalesce(max(time), '-infinity') FROM dbaspot.events WHERE kind = 'repair'"));
    const char *since = scope_strdup(scope, pg_client_value(client, 0, 0));
    TRY(pg_client_prepare(ctx, client, "repair", "SELECT dbaspot_cluster_repair($1, $2, $3)"));
    for (uint32_t i = 0; i < sets.count; i++) {
        const char *values[] = {sets.data[i].id, sets.data[i].source,
                                arguments->backup ? arguments->backup : ""};

        TRY(pg_client_run(ctx, client, "repair", values, ARRAY_COUNT(values)));
    }
    st = await_repairs(ctx, scope, client, &sets);
    if (arguments->json)
        goto done;
    print_events(scope, client, since, st == OK ? sets.count : 0);
    TRY(st);
    puts("Repaired. Remove the lost nodes, check the constraints of these tables, and take a "
         "backup.");
done:
    return st;
}
