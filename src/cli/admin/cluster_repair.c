// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot cluster repair`: says what data is at stake in the sets that have no quorum, and with
// --force founds them anew and waits for that. See cluster_command.h.
#include "base/array.h"
#include "cli/admin/cluster_command.h"
#include "os/clock.h"
#include "os/host.h"

#include <stdio.h>

#define POLL_NS           INT64_C(200000000)
/* The cluster keeps trying, but a problem that has lasted this long needs the operator. */
#define PROBLEM_POLLS_MAX 50

typedef struct LostSet {
    const char *id, *replicas, *survivor, *survivor_commit;
    const char *source; /* NULL: the operator must choose */
} LostSet;

typedef ARRAY(LostSet) LostSets;

static Status find_lost_sets(Ctx *ctx, Scope *scope, PgClient *client,
                             const ClusterArguments *arguments, LostSets *out)
{
    Status st = OK;

    TRY(pg_client_execute(ctx, client, "SELECT FROM dbaspot.problems WHERE kind = 'no_quorum'"));
    if (pg_client_rows_count(client))
        FAIL(ctx, E_CANNOT_CONNECT_NOW,
             "the cluster itself has no quorum; see \"dbaspot cluster status\"");
    TRY(pg_client_execute(
        ctx, client,
        scope_printf(
            scope,
            "SELECT id, array_to_string(replicas, ', '), survivor, survivor_last_commit FROM "
            "dbaspot.sets WHERE id = coalesce(%s, id) "
            "AND (state = 'unavailable' OR state = 'repairing' AND leader IS NULL) ORDER BY id",
            arguments->id ? arguments->id : "NULL")));
    for (int row = 0; row < pg_client_rows_count(client); row++) {
        LostSet set = {scope_strdup(scope, pg_client_value(client, row, 0)),
                       scope_strdup(scope, pg_client_value(client, row, 1)),
                       scope_strdup(scope, pg_client_value(client, row, 2)),
                       scope_strdup(scope, pg_client_value(client, row, 3)), arguments->from};

        if (!set.source && (arguments->backup || set.survivor[0]))
            set.source = arguments->backup ? "backup" : "replica";
        array_push(scope, out, set);
    }
    if (arguments->id && out->count == 0)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "set %s has a quorum, or does not exist",
             arguments->id);
done:
    return st;
}

static void print_stake(const LostSet *set)
{
    if (set->survivor[0])
        printf("Node %s has a replica whose log reaches %s. A repair --from replica loses any "
               "later commits.\n",
               set->survivor, set->survivor_commit);
    else
        puts("No live node has a replica.");
    puts("A repair --from backup loses the commits that are in no backup or log archive.\n"
         "A repair --from nothing loses all rows of these shards.\n");
}

static Status describe(Ctx *ctx, Scope *scope, PgClient *client, const LostSet *set, bool json)
{
    static const char *const headings[] = {"table", "index", "shards", "rows", "size", NULL};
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
           pg_client_rows_count(client) ? ":" : " no shards.");
    if (pg_client_rows_count(client))
        cluster_print_table(scope, client, headings);
    print_stake(set);
done:
    return st;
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

Status cluster_run_repair(Ctx *ctx, Scope *scope, PgClient *client,
                          const ClusterArguments *arguments)
{
    Status st = OK;
    LostSets sets = {0};

    TRY(find_lost_sets(ctx, scope, client, arguments, &sets));
    for (uint32_t i = 0; i < sets.count; i++)
        TRY(describe(ctx, scope, client, &sets.data[i], arguments->json));
    if (!arguments->json && sets.count == 0)
        puts("Every set has a quorum.");
    else if (!arguments->json && !arguments->force)
        puts("Nothing was changed. If those nodes cannot return, repeat the command with --force.\n"
             "A transaction that also wrote to other sets may then survive in part.");
    if (!arguments->force || sets.count == 0)
        goto done;
    for (uint32_t i = 0; i < sets.count; i++) {
        if (!sets.data[i].source)
            FAIL(
                ctx, E_NOT_IN_PREREQUISITE_STATE,
                "set %s has no surviving replica: give its id, and --from backup or --from nothing",
                sets.data[i].id);
    }
    TRY(pg_client_prepare(ctx, client, "repair", "SELECT dbaspot_cluster_repair($1, $2, $3)"));
    for (uint32_t i = 0; i < sets.count; i++) {
        const char *values[] = {sets.data[i].id, sets.data[i].source,
                                arguments->backup ? arguments->backup : ""};

        TRY(pg_client_run(ctx, client, "repair", values, ARRAY_COUNT(values)));
    }
    TRY(await_repairs(ctx, scope, client, &sets));
    if (!arguments->json)
        puts("Repaired. Remove the lost nodes, check the foreign keys of these tables, and take a "
             "backup.");
done:
    return st;
}
