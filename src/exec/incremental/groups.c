// SPDX-License-Identifier: Apache-2.0
//
// Views with aggregation. The state of each changed group is loaded, updated, and passed through
// the rest of the query (HAVING and the select list) to give the group's row. A stored state is the
// row id (0 if HAVING hides the group), the number of input rows, and the accumulators.
#include "base/scratch.h"
#include "exec/agg/agg_table.h"
#include "exec/incremental/accumulator.h"
#include "exec/incremental/incremental_int.h"
#include "os/crypto.h"
#include "sql/plan/effects.h"
#include "types/compare.h"

/* Longer group keys are stored as their SHA-256. */
#define PLAIN_KEY_BYTES_MAX 512
/* With more groups to read again, a scan is cheaper than a list of their keys. */
#define LISTED_GROUPS_MAX   4096
#define MAP_SLOT_BYTES      96

typedef struct Group {
    Str key;
    uint64_t row_id;
    int64_t rows;
    bool is_stored, is_stale, has_row;
    Datum *values;        /* of the GROUP BY expressions */
    Accumulator states[]; /* by column of the aggregate */
} Group;

typedef ARRAY(Group *) GroupList;

typedef struct Groups {
    uint32_t keys_count, width;
    AccumulatorSpec *specs; /* by column of the aggregate */
    GroupList all;
    Group **writing; /* the groups that tags count from */
} Groups;

static Status encode_key(Maintenance *m, const Batch *batch, uint32_t row)
{
    Status st = OK;
    uint8_t digest[DIGEST_BYTES_MAX];
    size_t length;

    strbuf_clear(&m->key);
    strbuf_append_char(&m->key, STATE_GROUP);
    for (uint32_t i = 0; i < m->groups->keys_count; i++)
        key_append(&m->key, &(KeyColumn){.type = batch->columns[i].type}, &batch->columns[i], row);
    if (m->key.len > PLAIN_KEY_BYTES_MAX) {
        TRY(crypto_digest(m->ctx, DIGEST_SHA256, strbuf_str(&m->key), digest, &length));
        m->key.len = 1;
        strbuf_append(&m->key, digest, length);
    }
done:
    return st;
}

static Status load_group(Maintenance *m, Group *group)
{
    Status st = OK;
    Str bytes;

    TRY(table_get(m->ctx, m->scratch, m->env.snapshot, m->state, group->key, &bytes,
                  &group->is_stored));
    if (!group->is_stored)
        return OK;
    TRY(scope_charge(m->ctx, m->scope, 2 * bytes.len));
    ByteReader in = {.rest = str_copy(m->scope, bytes)};
    group->row_id = bytes_take_u64(&in);
    group->rows = (int64_t)bytes_take_u64(&in);
    for (uint32_t i = 0; i < m->groups->width; i++) {
        if (m->groups->specs[i].kind != ACCUMULATE_NONE)
            accumulator_decode(&m->groups->specs[i], &in, &group->states[i]);
    }
    if (in.bad || in.rest.len)
        TRY(incremental_corrupt(m->ctx));
done:
    return st;
}

static Status find_group(Maintenance *m, const Batch *batch, uint32_t row, Group **out)
{
    Status st = OK;
    Groups *groups = m->groups;
    size_t bytes = sizeof(Group) + groups->width * sizeof(Accumulator);

    TRY(encode_key(m, batch, row));
    *out = strmap_get(m->changes, strbuf_str(&m->key));
    if (*out)
        return OK;
    TRY(scope_charge(m->ctx, m->scope,
                     bytes + groups->keys_count * sizeof(Datum) + 2 * m->key.len + MAP_SLOT_BYTES));
    Group *group = *out = scope_alloc(m->scope, bytes);
    group->key = str_copy(m->scope, strbuf_str(&m->key));
    group->values = scope_new_array(m->scope, Datum, groups->keys_count);
    for (uint32_t i = 0; i < groups->keys_count; i++) {
        Datum value = datum_from_vector(&batch->columns[i], row);
        group->values[i] = value.is_null ? datum_null(value.type) : datum_copy(m->scope, &value);
    }
    strmap_put(m->changes, group->key, group);
    array_push(m->scope, &groups->all, group);
    if (!m->rebuilds)
        TRY(load_group(m, group));
done:
    return st;
}

Status groups_open(Maintenance *m)
{
    const AggregatePlan *plan = &m->shape.aggregate->aggregate;
    Groups *groups = m->groups = scope_new(m->scope, Groups);
    Group *total;

    groups->keys_count = plan->groups.count;
    groups->width = plan->groups.count + plan->aggs.count;
    groups->specs = scope_new_array(m->scope, AccumulatorSpec, groups->width);
    for (uint32_t i = 0; i < groups->width; i++) {
        AccumulatorSpec *spec = &groups->specs[i];
        *spec = (AccumulatorSpec){.ctx = m->ctx, .scope = m->scope, .buffer = &m->value};
        if (i < groups->keys_count) {
            spec->input = plan->groups.data[i]->type;
            /* A group shows the least form that its rows have. */
            spec->kind = type_has_one_form(spec->input) ? ACCUMULATE_NONE : ACCUMULATE_MIN;
        } else {
            const Expr *agg = plan->aggs.data[i - groups->keys_count];
            spec->input = agg->args_count ? agg->args[0]->type : sql_type(OID_BOOL);
            spec->kind = accumulator_kind(agg);
        }
    }
    /* Without GROUP BY there is one group, even if it has no rows. */
    return groups->keys_count ? OK : find_group(m, &(Batch){0}, 0, &total);
}

static Status accumulate(const Groups *groups, Group *group, const Batch *batch, uint32_t row,
                         int sign)
{
    Status st = OK;

    group->rows += sign;
    for (uint32_t i = 0; i < groups->width; i++) {
        if (groups->specs[i].kind != ACCUMULATE_NONE)
            TRY(accumulator_add(&groups->specs[i], &group->states[i], &batch->columns[i], row,
                                sign));
    }
done:
    return st;
}

/* The batch is grouped first, so that each key is encoded and looked up once. */
Status groups_add(Maintenance *m, const Batch *batch, const int8_t *signs)
{
    Status st = OK;
    Batch keys = {batch->rows_count, m->groups->keys_count, batch->columns};
    SqlType *types = scope_new_array(m->scratch, SqlType, keys.columns_count + 1);
    Tuple *tuples = scope_new_scratch(m->scratch, Tuple, keys.rows_count);
    AggTable *table = NULL;
    Group *total = NULL;

    for (uint32_t i = 0; i < keys.columns_count; i++)
        types[i] = keys.columns[i].type;
    if (keys.columns_count) {
        table = agg_table_new(m->scratch, types, keys.columns_count, sizeof(Group *));
        TRY(agg_table_find(m->ctx, table, &keys, NULL, tuples));
    }
    for (uint32_t row = 0; row < batch->rows_count; row++) {
        Group **group = table ? (void *)(tuples[row] + table->layout.extra_at) : &total;
        if (signs[row] == 0)
            continue;
        if (*group == NULL)
            TRY(find_group(m, batch, row, group));
        TRY(accumulate(m->groups, *group, batch, row, signs[row]));
    }
done:
    return st;
}

// --- groups that have lost their minimum or maximum ---------------------------------------------

static Status refill(void *arg, Ctx *ctx UNUSED, const Batch *batch)
{
    Status st = OK;
    Maintenance *m = arg;

    for (uint32_t row = 0; row < batch->rows_count; row++) {
        TRY(encode_key(m, batch, row));
        Group *group = strmap_get(m->changes, strbuf_str(&m->key));
        if (group && group->is_stale)
            TRY(accumulate(m->groups, group, batch, row, 1));
    }
done:
    return st;
}

/* "key IN (the groups' values)"; NULL if that would not be safe or would miss a group. */
static Expr *key_condition(Scope *scope, Expr *key, uint32_t column, const GroupList *stale)
{
    if (stale->count > LISTED_GROUPS_MAX || expr_is_partial(key) || !type_has_one_form(key->type))
        return NULL;
    Expr *in = expr_new(scope, EXPR_IN, sql_type(OID_BOOL), stale->count + 1);
    in->args[0] = key;
    for (uint32_t i = 0; i < stale->count; i++) {
        if (stale->data[i]->values[column].is_null)
            return NULL;
        in->args[i + 1] = expr_const(scope, &stale->data[i]->values[column]);
    }
    return in;
}

static Status reread_stale(Maintenance *m)
{
    Status st = OK;
    Groups *groups = m->groups;
    GroupList stale = {0};
    ExprList conditions = {0};
    ViewQuery query;

    for (uint32_t g = 0; g < groups->all.count; g++) {
        Group *group = groups->all.data[g];
        if (group->rows < 0)
            return incremental_corrupt(m->ctx);
        for (uint32_t i = 0; i < groups->width; i++)
            group->is_stale |= !accumulator_is_known(&group->states[i]);
        if (!group->is_stale)
            continue;
        group->rows = 0;
        memset(group->states, 0, groups->width * sizeof(Accumulator));
        array_push(m->scope, &stale, group);
    }
    if (stale.count == 0)
        return OK;
    TRY(view_query_bind_again(m, m->scope, &query));
    for (uint32_t i = 0; i < groups->keys_count; i++) {
        Expr *condition =
            key_condition(m->scope, query.aggregate->aggregate.groups.data[i], i, &stale);
        if (condition)
            array_push(m->scope, &conditions, condition);
    }
    TRY(view_query_run_input(m, &query, conditions, &(ExecSink){refill, m}));
done:
    return st;
}

// --- writing ------------------------------------------------------------------------------------

static bool exists(const Groups *groups, const Group *group)
{
    return group->rows > 0 || groups->keys_count == 0;
}

/* The aggregate's output for the groups being written, tagged with their numbers. */
static Status make_results(Maintenance *m, Scope *scope, uint32_t count, Batch *out)
{
    Status st = OK;
    const Groups *groups = m->groups;
    uint32_t width = groups->width;

    *out = (Batch){0, width + 1, scope_new_array(scope, Vector, width + 1)};
    for (uint32_t i = 0; i <= width; i++)
        vector_init_flat(&out->columns[i], scope,
                         i < width ? m->shape.aggregate->columns[i].type : sql_type(OID_INT4),
                         count);
    for (uint32_t g = 0; g < count; g++) {
        const Group *group = groups->writing[g];
        if (!exists(groups, group))
            continue;
        for (uint32_t i = 0; i < width; i++) {
            Datum value;
            if (groups->specs[i].kind == ACCUMULATE_NONE)
                value = group->values[i];
            else
                TRY(accumulator_result(&groups->specs[i], &group->states[i], scope,
                                       out->columns[i].type, &value));
            incremental_set_value(scope, &out->columns[i], count, out->rows_count, &value);
        }
        vector_flat(&out->columns[width], uint32_t)[out->rows_count++] = g;
    }
done:
    return st;
}

static Status write_rows(void *arg, Ctx *ctx UNUSED, const Batch *batch)
{
    Status st = OK;
    Maintenance *m = arg;
    Str *rows;

    TRY(view_store_encode(m, batch, &rows));
    for (uint32_t i = 0; i < batch->rows_count; i++) {
        Group *group =
            m->groups->writing[vector_at(&batch->columns[m->view->columns_count], uint32_t, i)];
        Str old = {0};
        group->has_row = true;
        if (group->row_id)
            TRY(view_store_get(m, group->row_id, &old));
        else
            group->row_id = ++m->last_row_id;
        if (!str_equal(old, rows[i]))
            TRY(view_store_replace(m, group->row_id, old, rows[i]));
    }
done:
    return st;
}

/* Passes the aggregate's output through HAVING and the select list. */
static Status write_results(Maintenance *m, const Batch *results)
{
    Status st = OK;
    ViewQuery query;
    Batch picked;

    if (view_query_pick(m, m->scratch, m->shape.aggregate, results, &picked))
        return write_rows(m, m->ctx, &picked);
    TRY(view_query_bind_again(m, m->scratch, &query));
    view_query_replace(&query, query.aggregate, results);
    TRY(view_query_run(m, &query, &(ExecSink){write_rows, m}));
done:
    return st;
}

static Status write_state(Maintenance *m, Group *group)
{
    Status st = OK;
    const Groups *groups = m->groups;
    Str old;

    if (group->row_id && !group->has_row) {
        TRY(view_store_get(m, group->row_id, &old));
        TRY(view_store_replace(m, group->row_id, old, (Str){0}));
        group->row_id = 0;
    }
    if (!m->keeps_state)
        return OK;
    if (!exists(groups, group))
        return group->is_stored ? view_store_write(m, m->state, group->key, (Str){0}) : OK;
    strbuf_clear(&m->value);
    bytes_put_u64(&m->value, group->row_id);
    bytes_put_u64(&m->value, (uint64_t)group->rows);
    for (uint32_t i = 0; i < groups->width; i++) {
        if (groups->specs[i].kind != ACCUMULATE_NONE)
            accumulator_encode(&groups->specs[i], &group->states[i], &m->value);
    }
    TRY(view_store_write(m, m->state, group->key, strbuf_str(&m->value)));
done:
    return st;
}

Status groups_finish(Maintenance *m)
{
    Status st = OK;
    Groups *groups = m->groups;
    Batch results;

    TRY(reread_stale(m));
    for (uint32_t first = 0; first < groups->all.count; first += BATCH_ROWS_MAX) {
        uint32_t count = MIN(groups->all.count - first, BATCH_ROWS_MAX);
        scope_reset(m->scratch);
        groups->writing = groups->all.data + first;
        TRY(ctx_check_cancel(m->ctx));
        TRY(make_results(m, m->scratch, count, &results));
        if (results.rows_count)
            TRY(write_results(m, &results));
        for (uint32_t g = 0; g < count; g++)
            TRY(write_state(m, groups->writing[g]));
    }
done:
    return st;
}
