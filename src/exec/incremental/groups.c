// SPDX-License-Identifier: Apache-2.0
//
// Views with aggregation. The state of each changed group is loaded, updated, and passed through
// the rest of the query (HAVING and the select list) to give the group's row. A stored state is the
// row id (0 if HAVING hides the group), the number of input rows, the spans and the accumulators.
#include "exec/incremental/groups.h"

#include "base/scratch.h"
#include "exec/agg/agg_table.h"
#include "exec/incremental/state/summary.h"
#include "sql/plan/effects.h"
#include "types/compare.h"

#define MAP_SLOT_BYTES 96

Status group_encode_key(Maintenance *m, const Batch *batch, uint32_t row)
{
    strbuf_clear(&m->key);
    strbuf_append_char(&m->key, STATE_GROUP);
    for (uint32_t i = 0; i < m->groups->keys_count; i++)
        key_append(&m->key, &(KeyColumn){.type = batch->columns[i].type}, &batch->columns[i], row);
    return view_store_shorten_key(m);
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
    for (uint32_t i = 0; i < m->groups->spanned.count; i++) {
        group->spans[i].low = (int64_t)bytes_take_u64(&in);
        group->spans[i].high = (int64_t)bytes_take_u64(&in);
    }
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

    TRY(group_encode_key(m, batch, row));
    *out = strmap_get(m->changes, strbuf_str(&m->key));
    if (*out)
        return OK;
    TRY(scope_charge(m->ctx, m->scope,
                     bytes + groups->keys_count * sizeof(Datum) + 2 * m->key.len + MAP_SLOT_BYTES));
    Group *group = *out = scope_alloc(m->scope, bytes);
    group->key = str_copy(m->scope, strbuf_str(&m->key));
    group->spans = spans_new(m->scope, groups);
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

/* Adds a column to the rows that the terms compute. It is NULL where `agg` skips the row. */
static uint32_t add_output(Maintenance *m, Expr *value, const Expr *agg)
{
    if (agg && agg->agg.filter)
        value = expr_guarded(m->scope, agg->agg.filter, value);
    array_push(m->scope, &m->outputs, value);
    return m->outputs.count - 1;
}

static void open_key(Maintenance *m, AccumulatorSpec *spec, Expr *key)
{
    spec->input = key->type;
    spec->input_at = add_output(m, key, NULL);
    /* A group shows the least form that its rows have. */
    spec->kind = type_has_one_form(key->type) ? ACCUMULATE_NONE : ACCUMULATE_MIN;
}

static Status open_aggregate(Maintenance *m, AccumulatorSpec *spec, const Expr *agg)
{
    Status st = OK;

    spec->agg = agg;
    accumulator_choose(spec);
    spec->input_at = add_output(m, accumulator_input(spec), agg);
    if (spec->kind == ACCUMULATE_PICK)
        spec->value_at = add_output(m, agg->args[0], agg);
    if (spec->kind != ACCUMULATE_MERGED)
        return OK;
    TRY(summaries_open(m->ctx, m->scope, &m->env, agg, &spec->summaries));
    if (m->rebuilds) /* nothing will be removed */
        TRY(summaries_settle(spec->summaries));
done:
    return st;
}

Status groups_open(Maintenance *m)
{
    Status st = OK;
    const AggregatePlan *plan = &m->shape.aggregate->aggregate;
    Groups *groups = m->groups = scope_new(m->scope, Groups);
    Group *total;

    m->input = m->shape.aggregate->children[0];
    m->outputs = (ExprList){0};
    groups->keys_count = plan->groups.count;
    groups->width = plan->groups.count + plan->aggs.count;
    groups->specs = scope_new_array(m->scope, AccumulatorSpec, groups->width);
    for (uint32_t i = 0; i < groups->width; i++) {
        AccumulatorSpec *spec = &groups->specs[i];
        *spec = (AccumulatorSpec){.ctx = m->ctx, .scope = m->scope, .buffer = &m->value};
        if (i < groups->keys_count)
            open_key(m, spec, plan->groups.data[i]);
        else
            TRY(open_aggregate(m, spec, plan->aggs.data[i - groups->keys_count]));
    }
    groups->spanned = spans_choose(m->scope, &plan->groups);
    for (uint32_t i = 0; i < groups->spanned.count; i++)
        add_output(m, groups->spanned.data[i], NULL);
    /* Without GROUP BY there is one group, even if it has no rows. */
    if (groups->keys_count == 0)
        TRY(find_group(m, &(Batch){0}, 0, &total));
done:
    return st;
}

/* Leaves *sign only if the row is the group's first or last with its value, and else makes it 0. */
static Status count_distinct(Maintenance *m, const Group *group, uint32_t column,
                             const Vector *values, uint32_t row, int *sign)
{
    if (vector_is_null(values, row))
        return OK;
    strbuf_clear(&m->key);
    bytes_put_u8(&m->key, STATE_DISTINCT);
    strbuf_append_str(&m->key, group->key);
    bytes_put_u32(&m->key, column);
    key_append(&m->key, &(KeyColumn){.type = values->type}, values, row);
    return tally_add(m, *sign, sign);
}

static Status accumulate(Maintenance *m, Group *group, const Batch *batch, uint32_t row, int sign)
{
    Status st = OK;
    const Groups *groups = m->groups;

    group->rows += sign;
    spans_widen(m, group, batch, row, sign);
    for (uint32_t i = 0; i < groups->width; i++) {
        const AccumulatorSpec *spec = &groups->specs[i];
        int change = sign;

        if (spec->is_distinct)
            TRY(count_distinct(m, group, i, &batch->columns[spec->input_at], row, &change));
        if (spec->kind != ACCUMULATE_NONE && change)
            TRY(accumulator_add(spec, &group->states[i], batch, row, change));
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
        TRY(accumulate(m, *group, batch, row, signs[row]));
    }
done:
    return st;
}

// --- writing ------------------------------------------------------------------------------------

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
        if (!group_exists(groups, group))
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
    return variant_run(m, m->shape.statement.plan,
                       &(Term){.node = m->shape.aggregate, .rows = results},
                       view_query_columns(m->scratch, &m->shape), &(ExecSink){write_rows, m});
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
    if (!group_exists(groups, group))
        return group->is_stored ? view_store_write(m, m->state, group->key, (Str){0}) : OK;
    strbuf_clear(&m->value);
    bytes_put_u64(&m->value, group->row_id);
    bytes_put_u64(&m->value, (uint64_t)group->rows);
    for (uint32_t i = 0; i < groups->spanned.count; i++) {
        bytes_put_u64(&m->value, (uint64_t)group->spans[i].low);
        bytes_put_u64(&m->value, (uint64_t)group->spans[i].high);
    }
    for (uint32_t i = 0; i < groups->width; i++) {
        if (groups->specs[i].kind != ACCUMULATE_NONE)
            TRY(accumulator_encode(&groups->specs[i], &group->states[i], m->scratch, &m->value));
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

    for (uint32_t i = 0; i < groups->width; i++) {
        if (groups->specs[i].summaries)
            TRY(summaries_settle(groups->specs[i].summaries));
    }
    TRY(reread_groups(m));
    for (uint32_t first = 0; first < groups->all.count; first += BATCH_ROWS_MAX) {
        uint32_t count = MIN(groups->all.count - first, BATCH_ROWS_MAX);
        scope_reset(m->scratch);
        groups->writing = groups->all.data + first;
        TRY(ctx_check_cancel(m->ctx));
        TRY(make_results(m, m->scratch, count, &results));
        if (results.rows_count)
            TRY(write_results(m, &results));
        for (uint32_t g = 0; g < count; g++) {
            scope_reset(m->scratch);
            TRY(write_state(m, groups->writing[g]));
        }
    }
done:
    return st;
}
