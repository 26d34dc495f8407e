// SPDX-License-Identifier: Apache-2.0
//
// Sends each row of a partitioned table to a leaf's writer: a new row by its key values, an old one
// by the prefix of its row key. An UPDATE that changes the leaf is a DELETE and an INSERT.
#include "catalog/acl.h"
#include "catalog/constraint/violation.h"
#include "exec/eval/scalar.h"
#include "exec/modify/modify_int.h"
#include "exec/trigger/trigger.h"
#include "func/hash/partition_hash.h"
#include "sql/plan/partition.h"
#include "txn/rows/row_lock.h"

#include <stdlib.h>

typedef struct LeafWriters {
    RowWriter *writers[MODIFY_MERGE];
    Conflict *conflict;
    Returning returning;
} LeafWriters;

typedef struct Router {
    LeafWriters **leaves; /* opened at their first row */
    U64Map *compiled;     /* key expression -> Scalar */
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
    *router = (Router){
        .leaves = scope_new_array(scope, LeafWriters *, root->plan->routing->leaves.count + 1),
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

static uint64_t add_to_hash(uint64_t hash, Datum value, Str locale)
{
    if (locale.len)
        value = partition_hash_collated(&value, locale);
    return partition_hash_add(hash, &value);
}

static const RoutingNode *child_for(StrBuf *key, const RoutingNode *node, const Datum *values)
{
    const PartitionSpan *spans = node->spans.data;
    uint32_t low = 0, high = node->spans.count;
    uint64_t hash = 0;

    strbuf_clear(key);
    for (uint32_t i = 0; i < node->key->columns_count; i++) {
        if (node->key->strategy == PARTITION_HASH)
            hash = add_to_hash(hash, values[i], partition_key_locale(node->key, i));
        else if (node->key->strategy == PARTITION_RANGE && values[i].is_null)
            return node->otherwise;
        else
            partition_append_key(key, node->key, i, values[i].is_null ? BOUND_NULL : BOUND_VALUE,
                                 &values[i]);
    }
    for (; node->key->strategy == PARTITION_HASH && high > 0; high--) {
        if (hash % spans[high - 1].partition->modulus == spans[high - 1].partition->remainder)
            return spans[high - 1].target;
    }
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (str_compare(spans[middle].low, strbuf_str(key)) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low > 0 && str_compare(strbuf_str(key), spans[low - 1].high) < 0 ? spans[low - 1].target
                                                                            : node->otherwise;
}

static Status no_partition(RowWriter *root, const RoutingNode *node, const Datum *values)
{
    const ExecEnv *env = root->worker->query->env;
    StrBuf *text = &root->router->key;

    error_raise(root->worker->ctx, E_CHECK_VIOLATION,
                "no partition of relation \"%s\" found for row", node->table->object.name.ptr);
    violation_in_table(root->worker->ctx, env->catalog, &node->table->object, NULL, NULL);
    strbuf_clear(text);
    for (uint32_t i = 0; i < node->key->columns_count; i++)
        strbuf_printf(text, "%s%s", i ? ", " : "(", node->key->columns[i].sql.ptr);
    for (uint32_t i = 0; i < node->key->columns_count; i++) {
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

    while (node->key) {
        for (uint32_t i = 0; i < node->key->columns_count; i++)
            TRY(key_value(root, node->keys[i], rows, row, &values[i]));
        const RoutingNode *child = child_for(&root->router->key, node, values);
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
    const PartitionLeaf *leaf = &root->plan->routing->leaves.data[at];

    if (root->router->leaves[at] == NULL)
        root->router->leaves[at] = scope_new(root->worker->scope, LeafWriters);
    LeafWriters *open = root->router->leaves[at];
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
    const PartitionLeaf *leaf = &root->plan->routing->leaves.data[at];
    Worker *worker = root->worker;
    uint32_t count = root->table->columns_count;

    TRY(open_leaf(root, at, kind, applied->returning));
    LeafWriters *open = root->router->leaves[at];
    Applied own = {.returning = applied->returning ? &open->returning : NULL};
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
    if (inserted.count && root->router->leaves[route.from]->writers[MODIFY_DELETE]->referential)
        TRY(check_movable(root, root->plan->routing->leaves.data[route.from].table));
    /* The BEFORE INSERT triggers of the new leaf may have changed the row, or skipped it. */
    Batch moved = rows_reorder(root->worker->batch, row, NULL, 0, 0);
    for (uint32_t i = 0; inserted.count && i < count; i++)
        moved.columns[i] =
            inserted.last.columns[root->plan->routing->leaves.data[route.to].to_root[i]];
    txn_note_move(root->txn,
                  &(KeyPlace){root->plan->routing->leaves.data[route.from].table->relation_id,
                              strview_str(&vector_at(&row->columns[2 * count], StrView, 0))},
                  NULL);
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
    const PartitionLeaf *leaf = &root->plan->routing->leaves.data[route.from];
    Scope *scope = root->worker->batch;
    uint32_t count = root->table->columns_count;
    Batch row;

    batch_range(&row, scope, rows, route.row, 1);
    row = rows_reorder(scope, &row, leaf->from_root, count, 2);
    TRY(rows_generate(root->worker, leaf, &row));
    TRY(open_leaf(root, route.from, MODIFY_UPDATE, NULL));
    TRY(row_writer_before(root->router->leaves[route.from]->writers[MODIFY_UPDATE], MODIFY_UPDATE,
                          &row));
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

static int by_leaf(const void *a, const void *b)
{
    const Route *x = a, *y = b;

    return x->to != y->to ? (int)x->to - (int)y->to : (int)x->row - (int)y->row;
}

/* After an INSERT into a leaf has failed. `order`: the root's numbers of the leaf's rows. */
static void note_failed_row(RowWriter *root, uint32_t leaf, const uint32_t *order, uint32_t count)
{
    const LeafWriters *open = root->router->leaves[leaf];
    const RowWriter *writer = open ? open->writers[MODIFY_INSERT] : NULL;
    uint32_t row = count == 1 ? 1 : writer ? writer->failed_row : 0;

    root->failed_row = row > 0 && row <= count ? order[row - 1] + 1 : 0;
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
    if (plan->kind == MODIFY_INSERT && !applied->returning && !plan->routing->has_triggers)
        qsort(routes, count, sizeof *routes, by_leaf);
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
done:
    return st;
}

Status row_route_finish(RowWriter *root)
{
    Status st = OK;

    for (uint32_t i = 0; root->router && i < root->plan->routing->leaves.count; i++) {
        for (int kind = 0; root->router->leaves[i] && kind < MODIFY_MERGE; kind++) {
            if (root->router->leaves[i]->writers[kind])
                TRY(row_writer_finish(root->router->leaves[i]->writers[kind]));
        }
    }
done:
    return st;
}
