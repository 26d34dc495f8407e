// SPDX-License-Identifier: Apache-2.0
//
// Sends each row of a partitioned table to a leaf's writer: a new row by its key values, an old one
// by the prefix of its row key. An UPDATE that changes the leaf is a DELETE and an INSERT.
#include "catalog/acl.h"
#include "catalog/constraint/violation.h"
#include "exec/eval/scalar.h"
#include "exec/modify/modify_int.h"
#include "exec/trigger/trigger.h"
#include "sql/bind/partition/late.h"
#include "txn/rows/row_lock.h"

typedef struct LeafWriters {
    RowWriter *writers[MODIFY_MERGE];
    Conflict *conflict;
    Returning returning;
} LeafWriters;

typedef struct Router {
    /* The plan's leaves, then those that were bound late. Each is opened at its first row. */
    ARRAY(LeafWriters *) leaves;
    ARRAY(const PartitionLeaf *) late_leaves;
    U64Map *late_nodes; /* RoutingNode by the oid of its table */
    U64Map *compiled;   /* key expression -> Scalar */
    StrBuf key;
    Datum *values;
    const Datum **params;
} Router;

static Router *router_of(RowWriter *root)
{
    Scope *scope = root->worker->scope;
    uint32_t count = root->table->columns_count;

    if (root->router)
        return root->router;
    Router *router = root->router = scope_new(scope, Router);
    uint32_t leaves_count = root->plan->routing->leaves.count;
    *router = (Router){.leaves = {.data = scope_new_array(scope, LeafWriters *, leaves_count + 1),
                                  .count = leaves_count,
                                  .cap = leaves_count + 1},
                       .late_nodes = u64map_new(scope),
                       .compiled = u64map_new(scope),
                       .values = scope_new_array(scope, Datum, count),
                       .params = scope_new_array(scope, const Datum *, count)};
    strbuf_init_in(&router->key, scope);
    for (uint32_t i = 0; i < count; i++)
        router->params[i] = &router->values[i];
    return router;
}

static Status key_value(RowWriter *root, const Expr *key, const Batch *rows, uint32_t row,
                        Datum *out)
{
    Worker *worker = root->worker;
    Router *router = root->router;

    if (key->kind == EXPR_PARAM) {
        *out = datum_from_vector(&rows->columns[key->param.at], row);
        return OK;
    }
    ScalarEnv env = {worker->ctx,
                     worker->batch,
                     worker->query->env->io,
                     worker->query->env->session,
                     router->params,
                     root->table->columns_count,
                     NULL};
    if (u64map_get(router->compiled, (uintptr_t)key) == NULL)
        u64map_put(router->compiled, (uintptr_t)key, scalar_compile(worker->scope, key));
    for (uint32_t i = 0; i < env.params_count; i++)
        router->values[i] = datum_from_vector(&rows->columns[i], row);
    return scalar_run(&env, u64map_get(router->compiled, (uintptr_t)key), out);
}

static const PartitionLeaf *leaf_at(const RowWriter *root, uint32_t at)
{
    const PartitionRouting *routing = root->plan->routing;

    return at < routing->leaves.count ? &routing->leaves.data[at]
                                      : root->router->late_leaves.data[at - routing->leaves.count];
}

static Status lock_partition(Worker *worker, Oid table)
{
    const ExecEnv *env = worker->query->env;
    TxnVerdict verdict;
    Status st = txn_lock_table(worker->ctx, env->txn, table, TABLE_ROW_EXCLUSIVE, false, &verdict);

    if (st != OK)
        return st;
    if (verdict != TXN_GRANTED)
        return STATUS_LOCK_WAIT;
    env->planner->refresh(env->planner->arg, worker->scope);
    return OK;
}

static Status bind_partition(RowWriter *root, const Partition *partition, const RoutingNode **out)
{
    Status st = OK;
    const ExecEnv *env = root->worker->query->env;
    Router *router = root->router;
    RoutingNode *node;

    TRY(env->planner->bind_partition(env->planner->arg, env->snapshot,
                                     &(LatePartition){root->plan, partition}, &node));
    *out = node;
    if (node == NULL)
        return OK;
    u64map_put(router->late_nodes, node->table->object.oid, node);
    if (node->late_leaf) {
        node->leaf = router->leaves.count;
        array_push(root->worker->scope, &router->leaves, NULL);
        array_push(root->worker->scope, &router->late_leaves, node->late_leaf);
    }
done:
    return st;
}

/* Until a partition is locked, it may lose the key to another, so the key is then looked up again.
 *out is NULL if no partition takes the row. */
static Status find_late_child(RowWriter *root, const RoutingNode *node, const Datum *values,
                              const RoutingNode **out)
{
    Status st = OK;
    Worker *worker = root->worker;

    for (Oid locked = OID_INVALID;;) {
        const PartitionMap *map = catalog_partition_map(worker->query->env->catalog, worker->batch,
                                                        node->table->object.oid);
        const PartitionSpan *span = partition_bounds_find(&map->bounds, &root->router->key, values);
        const Partition *partition = span ? span->partition : map->otherwise;

        *out = span ? NULL : node->otherwise;
        if (partition && *out == NULL)
            *out = u64map_get(root->router->late_nodes, partition->table);
        if (partition == NULL || *out)
            return OK;
        if (partition->table == locked)
            return bind_partition(root, partition, out);
        locked = partition->table;
        TRY(lock_partition(worker, locked));
    }
done:
    return st;
}

static Status no_partition(RowWriter *root, const RoutingNode *node, const Datum *values)
{
    const ExecEnv *env = root->worker->query->env;
    StrBuf *text = &root->router->key;

    error_raise(root->worker->ctx, E_CHECK_VIOLATION,
                "no partition of relation \"%s\" found for row", node->table->object.name.ptr);
    violation_in_table(root->worker->ctx, env->catalog, &node->table->object, NULL, NULL);
    strbuf_clear(text);
    for (uint32_t i = 0; i < node->bounds.key->columns_count; i++)
        strbuf_printf(text, "%s%s", i ? ", " : "(", node->bounds.key->columns[i].sql.ptr);
    for (uint32_t i = 0; i < node->bounds.key->columns_count; i++) {
        strbuf_append_c(text, i ? ", " : ") = (");
        if (values[i].is_null)
            strbuf_append_c(text, "null");
        else
            type_output_datum(text, &values[i], env->io);
    }
    if (acl_session_may_read(env->catalog, &root->table->object))
        error_detail(root->worker->ctx, "Partition key of the failing row contains %s).",
                     strbuf_c(text));
    return E_CHECK_VIOLATION;
}

static Status find_leaf(RowWriter *root, const Batch *rows, uint32_t row, uint32_t *out)
{
    Status st = OK;
    const RoutingNode *node = root->plan->routing->root;
    Datum values[PARTITION_KEYS_MAX];

    while (node->bounds.key) {
        for (uint32_t i = 0; i < node->bounds.key->columns_count; i++)
            TRY(key_value(root, node->keys[i], rows, row, &values[i]));
        const PartitionSpan *span =
            partition_bounds_find(&node->bounds, &root->router->key, values);
        const RoutingNode *child = span ? span->target : node->otherwise;

        if (span == NULL && node->is_late)
            TRY(find_late_child(root, node, values, &child));
        if (child == NULL) {
            Batch unrouted;

            /* No leaf will check this row's domains, whose errors come first. */
            batch_range(&unrouted, root->worker->batch, rows, row, 1);
            TRY(row_writer_check_bound(root, &unrouted));
            return no_partition(root, node, values);
        }
        node = child;
    }
    *out = node->leaf;
done:
    return st;
}

Batch rows_narrow(Scope *scope, const Batch *rows, const uint32_t *positions, uint32_t count,
                  uint32_t width, uint32_t copies)
{
    uint32_t removed = (width - count) * copies;
    Batch out = {rows->rows_count, rows->columns_count - removed,
                 scope_new_array(scope, Vector, rows->columns_count + 1)};

    for (uint32_t i = 0; i < out.columns_count; i++)
        out.columns[i] = rows->columns[i < count * copies ? i / count * width + positions[i % count]
                                                          : i + removed];
    return out;
}

Batch rows_reorder(Scope *scope, const Batch *rows, const uint32_t *positions, uint32_t count,
                   uint32_t copies)
{
    return rows_narrow(scope, rows, positions, count, count, copies);
}

void rows_set_system_column(Scope *scope, Batch *rows, uint32_t first, Oid type, int64_t value)
{
    for (uint32_t i = first; i < rows->columns_count; i++) {
        if (rows->columns[i].type.oid == type)
            datum_to_vector(&(Datum){.type = sql_type(type), .int64 = value}, scope,
                            &rows->columns[i]);
    }
}

static Status open_leaf(RowWriter *root, uint32_t at, ModifyKind kind, const Returning *returning)
{
    Status st = OK;
    const PartitionLeaf *leaf = leaf_at(root, at);

    if (root->router->leaves.data[at] == NULL)
        root->router->leaves.data[at] = scope_new(root->worker->scope, LeafWriters);
    LeafWriters *open = root->router->leaves.data[at];
    if (returning) {
        open->returning = *returning;
        open->returning.positions = leaf->to_root;
        open->returning.positions_count = root->table->columns_count;
    }
    if (open->writers[kind])
        return OK;
    TRY(row_writer_new(root->worker, leaf->plans[kind], &open->writers[kind]));
    open->writers[kind]->root = kind == root->plan->kind ? root : NULL;
    open->writers[kind]->to_root = leaf->to_root;
    open->writers[kind]->routed_by = root;
    if (kind != root->plan->kind && root->referential && open->writers[kind]->referential)
        referential_leave_to(open->writers[kind]->referential, root->referential);
    if (root->plan->conflict)
        TRY(conflict_new(open->writers[kind], returning ? &open->returning : NULL,
                         &open->conflict));
done:
    return st;
}

static Status write_to_leaf(RowWriter *root, uint32_t at, ModifyKind kind, const Batch *rows,
                            Applied *applied)
{
    Status st = OK;
    const PartitionLeaf *leaf = leaf_at(root, at);
    Worker *worker = root->worker;
    uint32_t count = root->table->columns_count;

    TRY(open_leaf(root, at, kind, applied->returning));
    LeafWriters *open = root->router->leaves.data[at];
    Applied own = {.returning = applied->returning ? &open->returning : NULL,
                   .holder = applied->holder};
    Batch mapped;

    if (root->plan->routing->root == NULL) {
        TRY(rows_for_child(root, leaf, rows, &mapped));
        TRY(rows_drop_rewritten(worker, leaf->plans[kind], &mapped));
        st = row_writer_apply(open->writers[kind], &mapped, &own);
        applied->count += own.count;
        return st;
    }
    mapped =
        rows_reorder(worker->batch, rows, leaf->from_root, count, kind == MODIFY_UPDATE ? 2 : 1);
    if (root->plan->kind == MODIFY_INSERT) {
        rows_set_system_column(worker->batch, &mapped, count, OID_OID, leaf->table->object.oid);
        TRY(rows_generate(worker, leaf, &mapped));
    }
    TRY(rows_drop_rewritten(worker, leaf->plans[kind], &mapped));
    TRY(open->conflict ? conflict_insert(open->conflict, &mapped, &own.count)
                       : (kind == MODIFY_UPDATE ? row_writer_write : row_writer_apply)(
                             open->writers[kind], &mapped, &own));
    applied->count += own.count;
    applied->last = own.last;
done:
    return st;
}

typedef struct Route {
    uint32_t from, to, row;
} Route;

/* A foreign key to a table between the leaf and the root would take the move for a deletion. */
static Status check_movable(RowWriter *root, const Table *leaf)
{
    const Catalog *catalog = root->worker->query->env->catalog;
    Scope *scope = root->worker->batch;

    for (const Table *above = catalog_partition_parent(catalog, scope, leaf->object.oid);
         above && above->object.oid != root->table->object.oid;
         above = catalog_partition_parent(catalog, scope, above->object.oid)) {
        if (above->referrers_count == 0)
            continue;
        error_raise(root->worker->ctx, E_FEATURE_NOT_SUPPORTED,
                    "cannot move tuple across partitions when a non-root ancestor of the source "
                    "partition is directly referenced in a foreign key");
        error_hint(root->worker->ctx, "Consider defining the foreign key on table \"%s\".",
                   root->table->object.name.ptr);
        return E_FEATURE_NOT_SUPPORTED;
    }
    return OK;
}

static Status move_row(RowWriter *root, Route route, const Batch *row, Applied *applied)
{
    Status st = OK;
    uint32_t count = root->table->columns_count;
    Applied deleted = {0}, inserted = {.returning = applied->returning};

    TRY(write_to_leaf(root, route.from, MODIFY_DELETE,
                      &(Batch){1, row->columns_count - count, row->columns + count}, &deleted));
    if (deleted.count == 0)
        return OK;
    TRY(write_to_leaf(root, route.to, MODIFY_INSERT, row, &inserted));
    applied->count += inserted.count;
    if (inserted.count &&
        root->router->leaves.data[route.from]->writers[MODIFY_DELETE]->referential)
        TRY(check_movable(root, leaf_at(root, route.from)->table));
    /* The BEFORE INSERT triggers of the new leaf may have changed the row, or skipped it. */
    Batch moved = rows_reorder(root->worker->batch, row, NULL, 0, 0);
    for (uint32_t i = 0; inserted.count && i < count; i++)
        moved.columns[i] = inserted.last.columns[leaf_at(root, route.to)->to_root[i]];
    TRY(txn_note_move(root->worker->ctx, root->txn,
                      &(KeyPlace){leaf_at(root, route.from)->table->relation_id,
                                  strview_str(&vector_at(&row->columns[2 * count], StrView, 0))},
                      NULL));
    if (root->referential)
        TRY(referential_removed(root->referential, &(Batch){1, count, row->columns + count},
                                &moved));
    if (inserted.count)
        TRY(row_writer_after(root, MODIFY_UPDATE, &moved));
    else if (root->triggers)
        TRY(triggers_after_lost_rows(root->triggers, row));
done:
    return st;
}

/* The root's own bound; the leaves have all other checks. */
static Status check_root(RowWriter *root, const Batch *rows)
{
    for (uint32_t i = 0; i < root->plan->checks_count; i++) {
        if (root->plan->checks[i].of_partition)
            return row_writer_check_bound(root, rows);
    }
    return OK;
}

/* Also removes the prefixes of the row keys. */
static Status find_routes(RowWriter *root, Batch *rows, Route *routes)
{
    Status st = OK;
    const ModifyPlan *plan = root->plan;
    Scope *scope = root->worker->batch;
    uint32_t key_at = root->table->columns_count * (plan->kind == MODIFY_UPDATE ? 2 : 1);
    Vector keys;

    vector_init_flat(&keys, scope, sql_type(OID_BYTEA), rows->rows_count);
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        Route *route = &routes[row];
        route->row = row;
        if (plan->kind == MODIFY_INSERT) {
            st = find_leaf(root, rows, row, &route->to);
            root->failed_row = st == OK ? 0 : row + 1;
            TRY(st);
            route->from = route->to;
            continue;
        }
        Str key = strview_str(&vector_at(&rows->columns[key_at], StrView, row));
        route->from = route->to =
            ((const RoutingNode *)u64map_get(plan->routing->by_relation, partition_split_key(&key)))
                ->leaf;
        vector_flat(&keys, StrView)[row] = strview_make(key.ptr, key.len);
        if (plan->routing->moves_rows && !plan->routing->has_before_row)
            TRY(find_leaf(root, rows, row, &route->to));
    }
    if (plan->kind != MODIFY_INSERT) {
        *rows = rows_reorder(scope, rows, NULL, 0, 0);
        rows->columns[key_at] = keys;
    }
done:
    return st;
}

/* The BEFORE triggers of the row's present leaf run first, because they may change its key. */
static Status update_with_triggers(RowWriter *root, Route route, const Batch *rows,
                                   Applied *applied)
{
    Status st = OK;
    const PartitionLeaf *leaf = leaf_at(root, route.from);
    Scope *scope = root->worker->batch;
    uint32_t count = root->table->columns_count;
    Batch row;

    batch_range(&row, scope, rows, route.row, 1);
    row = rows_reorder(scope, &row, leaf->from_root, count, 2);
    TRY(rows_generate(root->worker, leaf, &row));
    TRY(open_leaf(root, route.from, MODIFY_UPDATE, NULL));
    TRY(row_writer_before(root->router->leaves.data[route.from]->writers[MODIFY_UPDATE],
                          MODIFY_UPDATE, &row));
    if (row.rows_count == 0)
        return OK;
    row = rows_reorder(scope, &row, leaf->to_root, count, 2);
    TRY(check_root(root, &row));
    TRY(find_leaf(root, &row, 0, &route.to));
    TRY(route.from == route.to ? write_to_leaf(root, route.to, MODIFY_UPDATE, &row, applied)
                               : move_row(root, route, &row, applied));
done:
    return st;
}

/* After an INSERT into a leaf has failed. `order`: the root's numbers of the leaf's rows. */
static void note_failed_row(RowWriter *root, uint32_t leaf, const uint32_t *order, uint32_t count)
{
    const LeafWriters *open = root->router->leaves.data[leaf];
    const RowWriter *writer = open ? open->writers[MODIFY_INSERT] : NULL;
    uint32_t row = count == 1 ? 1 : writer ? writer->failed_row : 0;

    root->failed_row = row > 0 && row <= count ? order[row - 1] + 1 : 0;
}

/* A stable radix sort by the destination. Rows that come in that order need none. */
static Route *sort_routes(Scope *scope, Route *routes, uint32_t count)
{
    uint32_t differing = 0;
    bool is_sorted = true;

    for (uint32_t i = 1; i < count; i++) {
        differing |= routes[i - 1].to ^ routes[i].to;
        is_sorted &= routes[i - 1].to <= routes[i].to;
    }
    for (uint32_t shift = 0; !is_sorted && differing; shift += 8, differing >>= 8) {
        Route *sorted = scope_new_array(scope, Route, count);
        uint32_t starts[257] = {0};

        for (uint32_t i = 0; i < count; i++)
            starts[(routes[i].to >> shift & 0xff) + 1]++;
        for (uint32_t digit = 1; digit < 256; digit++)
            starts[digit] += starts[digit - 1];
        for (uint32_t i = 0; i < count; i++)
            sorted[starts[routes[i].to >> shift & 0xff]++] = routes[i];
        routes = sorted;
    }
    return routes;
}

/* REQUIRES: the routes are sorted, and their rows are inserted. */
static Status end_loaded_batch(RowWriter *root, const Route *routes, uint32_t count)
{
    Status st = OK;

    root->inserted += count;
    for (uint32_t i = 0; i < count; i++) {
        if (i == 0 || routes[i].to != routes[i - 1].to)
            TRY(row_load_end_batch(
                root->router->leaves.data[routes[i].to]->writers[MODIFY_INSERT]));
    }
done:
    return st;
}

Status row_route_apply(RowWriter *root, const Batch *rows, Applied *applied)
{
    Status st = OK;
    Scope *scope = root->worker->batch;
    const ModifyPlan *plan = root->plan;
    uint32_t count = rows->rows_count, *order = scope_new_array(scope, uint32_t, count + 1);
    Route *routes = scope_new_array(scope, Route, count + 1);
    Batch all = *rows, run;

    router_of(root);
    if (plan->kind == MODIFY_UPDATE && plan->routing->root && plan->routing->has_before_row) {
        TRY(find_routes(root, &all, routes));
        for (uint32_t i = 0; i < count; i++)
            TRY(update_with_triggers(root, routes[i], &all, applied));
        return OK;
    }
    TRY(check_root(root, rows));
    TRY(find_routes(root, &all, routes));
    /* Longer runs, where nothing can observe the order. */
    bool is_sorted =
        plan->kind == MODIFY_INSERT && !applied->returning && !plan->routing->has_triggers;
    if (is_sorted)
        routes = sort_routes(scope, routes, count);
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        Route route = routes[first];
        do
            order[end] = routes[end].row;
        while (++end < count && route.from == route.to && routes[end].from == route.to &&
               routes[end].to == route.to);
        batch_slice(&run, scope, &all, order + first, end - first);
        st = route.from == route.to ? write_to_leaf(root, route.to, plan->kind, &run, applied)
                                    : move_row(root, route, &run, applied);
        if (st != OK && plan->kind == MODIFY_INSERT)
            note_failed_row(root, route.to, order + first, end - first);
        TRY(st);
    }
    if (is_sorted && !plan->conflict)
        TRY(end_loaded_batch(root, routes, count));
done:
    return st;
}

Status row_route_finish(RowWriter *root)
{
    Status st = OK;

    /* First, since one partition's foreign keys may refer to the rows of another. */
    for (uint32_t i = 0; i < PARTITION_LOADS_MAX; i++) {
        if (root->load.loading[i])
            TRY(row_load_finish(root->load.loading[i]));
        root->load.loading[i] = NULL;
    }
    for (uint32_t i = 0; root->router && i < root->router->leaves.count; i++) {
        for (int kind = 0; root->router->leaves.data[i] && kind < MODIFY_MERGE; kind++) {
            if (root->router->leaves.data[i]->writers[kind])
                TRY(row_writer_finish(root->router->leaves.data[i]->writers[kind]));
        }
    }
done:
    return st;
}
