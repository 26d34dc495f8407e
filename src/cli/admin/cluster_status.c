// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot cluster status` and `can-stop`. They read only views that the contacted node answers
// from its own memory, so they work without a quorum. cluster_command.c calls them.
#include "cli/admin/admin.h"
#include "cli/admin/cluster_command.h"
#include "os/clock.h"
#include "os/host.h"

#include <stdio.h>

#define COLUMNS_MAX 10
#define POLL_NS     INT64_C(100000000)

void cluster_print_table(Scope *scope, const PgClient *client, const char *const *headings)
{
    int widths[COLUMNS_MAX] = {0};
    int rows = pg_client_rows_count(client);

    for (int pass = 0; pass < 2; pass++) {
        for (int row = -1; row < rows; row++) {
            for (int i = 0; headings[i]; i++) {
                const char *text =
                    row < 0 ? headings[i] : admin_printable(scope, pg_client_value(client, row, i));

                if (pass == 0)
                    widths[i] = headings[i + 1] ? MAX(widths[i], (int)strlen(text)) : 0;
                else
                    printf("%-*s%s", widths[i], text, headings[i + 1] ? "  " : "\n");
            }
        }
    }
}

/* For views that an older server lacks, or a tenant may not read. */
static bool try_query(PgClient *client, const char *sql)
{
    Ctx ctx = {0};
    bool has_rows = pg_client_execute(&ctx, client, sql) == OK && pg_client_rows_count(client) > 0;

    ctx_free(&ctx);
    return has_rows;
}

bool cluster_describe_problems(Scope *scope, PgClient *client, StrBuf *out)
{
    if (!try_query(client, "SELECT /* top */ severity, message || coalesce(' (' || detail || ')', "
                           "''), advice FROM dbaspot.problems"))
        return false;
    for (int row = 0, rows = pg_client_rows_count(client); row < rows; row++) {
        const char *advice = pg_client_value(client, row, 2);

        strbuf_printf(out, "%s: %s\n", pg_client_value(client, row, 0),
                      admin_printable(scope, pg_client_value(client, row, 1)));
        if (row + 1 == rows || strcmp(advice, pg_client_value(client, row + 1, 2)) != 0)
            strbuf_printf(out, "  %s\n", advice);
    }
    return true;
}

Status cluster_print_status(Ctx *ctx, Scope *scope, PgClient *client, bool json)
{
    static const char *const nodes[] = {"id",   "address", "role",    "live", "region",
                                        "zone", "lag",     "version", "note", NULL};
    static const char *const sets[] = {"set",     "state", "leader", "replicas",
                                       "healthy", "lag",   "holds",  NULL};
    Status st = OK;
    StrBuf *problems = scope_new(scope, StrBuf);

    TRY(pg_client_execute(
        ctx, client,
        json ? "SELECT json_agg(n ORDER BY id) FROM dbaspot.nodes n"
             : "SELECT id, address, role, CASE WHEN live THEN 'yes' ELSE 'no' END, region, zone, "
               "lag, version, "
               "concat_ws(', ', CASE WHEN read_only THEN 'read-only' END, CASE WHEN draining THEN "
               "'draining' END) FROM dbaspot.nodes ORDER BY id"));
    if (pg_client_rows_count(client) == 0 || pg_client_value(client, 0, 0)[0] == '\0')
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "this server is not part of a cluster");
    if (json) {
        puts(pg_client_value(client, 0, 0));
        goto done;
    }
    cluster_print_table(scope, client, nodes);
    if (try_query(client, "SELECT id, state, leader, array_to_string(replicas, ','), "
                          "array_to_string(healthy_replicas, ','), lag, "
                          "CASE WHEN has_shards THEN 'shards' WHEN is_commit_log THEN 'commit log' "
                          "ELSE 'nothing' END FROM dbaspot.sets ORDER BY id")) {
        putchar('\n');
        cluster_print_table(scope, client, sets);
    }
    if (try_query(client, "SELECT bool_and(newest_protocol > protocol IS TRUE) FROM dbaspot.nodes "
                          "HAVING bool_or(newest_protocol > protocol)"))
        puts(pg_client_value(client, 0, 0)[0] == 't'
                 ? "\nAll nodes are upgraded. They can go back until \"dbaspot cluster finalize\"."
                 : "\nAn upgrade is under way: some nodes offer a newer protocol than the others.");
    strbuf_init_in(problems, scope);
    if (cluster_describe_problems(scope, client, problems))
        printf("\n%s", strbuf_c(problems));
    else if (try_query(
                 client,
                 "SELECT FROM dbaspot.tenant_objects WHERE kind = 'role' AND name = current_user"))
        puts("\nA tenant does not see the cluster's sets and problems.");
done:
    return st;
}

Status cluster_check_stop(Ctx *ctx, Scope *scope, PgClient *client,
                          const ClusterArguments *arguments)
{
    Status st = OK;
    const char *sql =
        scope_printf(scope,
                     "SELECT id, stop_risk, json_build_object('id', id, 'can_stop', can_stop, "
                     "'stop_risk', stop_risk) FROM dbaspot.nodes WHERE %s%s",
                     arguments->id ? "id = " : "is_local", arguments->id ? arguments->id : "");

    for (;;) {
        TRY(pg_client_execute(ctx, client, sql));
        if (pg_client_rows_count(client) == 0 && arguments->id)
            FAIL(ctx, E_UNDEFINED_OBJECT, "node %s does not exist", arguments->id);
        if (pg_client_rows_count(client) == 0)
            FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "this server is not part of a cluster");
        if (pg_client_value(client, 0, 1)[0] == '\0' || clock_mono_ns() >= arguments->deadline_ns)
            break;
        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
    }
    const char *id = pg_client_value(client, 0, 0), *risk = pg_client_value(client, 0, 1);
    if (arguments->json)
        puts(pg_client_value(client, 0, 2));
    else if (!risk[0])
        printf("Node %s can be stopped.\n", id);
    if (risk[0])
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "stopping node %s is not safe: %s", id, risk);
done:
    return st;
}
