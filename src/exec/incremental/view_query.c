// SPDX-License-Identifier: Apache-2.0
//
// Binds a view's query as its owner, with ordinary views and partitioned tables expanded, and finds
// the parts of the plan that maintenance replaces.
#include "catalog/fill_time.h"
#include "exec/incremental/incremental_int.h"
#include "sql/plan/partition.h"
#include "sql/stored/stored.h"

Status view_query_bind(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                       ViewQuery *out)
{
    Status st = OK;
    Oid *path = scope_new_array(scope, Oid, 2);
    AstNode *tree;

    path[0] = OID_SCHEMA_PG_CATALOG;
    path[1] = view->object.schema;
    *out = (ViewQuery){.bind = {.catalog = env->catalog,
                                .database = view->object.database,
                                .role = view->object.owner,
                                .search_path = path,
                                .search_path_count = 2,
                                .io = env->io,
                                .session = env->session,
                                .view = view->definition,
                                .snapshot_ts = env->snapshot ? snapshot_time(env->snapshot) : 0,
                                .stored = true,
                                .defines = true,
                                .reads_rows = true}};
    TRY(stored_parse_query(ctx, scope, view->definition->query_sql, &tree));
    TRY(sql_bind(ctx, scope, &out->bind, tree, &out->statement));
    /* The owner's privileges are checked when a statement that reads the view is bound. */
    out->statement.authorized = true;
    out->statement.reads_incremental = false; /* the snapshot has the overlays that are wanted */
    Plan *plan = out->statement.plan;
    while (plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER ||
           (plan->kind == PLAN_LIMIT && plan->limit.is_barrier))
        plan = plan->children[0];
    out->aggregate = plan->kind == PLAN_AGGREGATE ? plan : NULL;
    TRY(incremental_refuse_policies(ctx, env->catalog, view));
done:
    return st;
}

/* A partitioned table itself is scanned for ONLY, or if no partition can have a wanted row. */
Oid view_query_table_of(const Catalog *catalog, Scope *scope, const Plan *node)
{
    if (node->kind == PLAN_SCAN) {
        Oid table = node->scan.table->object.oid;
        return catalog_partition_key(catalog, scope, table) ? OID_INVALID : table;
    }
    while (node->kind == PLAN_SETOP && node->setop.of_partitions)
        node = node->children[0];
    const Plan *scan = node->kind == PLAN_PROJECT ? node->children[0] : NULL;
    if (scan && scan->kind == PLAN_SCAN && scan->scan.partition)
        return scan->scan.partition->key->head.parent;
    return OID_INVALID;
}

ExprList view_query_columns(Scope *scope, const ViewQuery *query)
{
    ExprList columns = {0};

    for (uint32_t i = 0; i < query->statement.result_columns_count; i++)
        array_push(scope, &columns, column_reference(scope, &query->statement.plan->columns[i]));
    return columns;
}
