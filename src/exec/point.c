// SPDX-License-Identifier: Apache-2.0
//
// Point queries: which plans are of that form, and their run. One thread a query at a time, with a
// snapshot of its caller. See point.h.
#include "exec/point.h"

#include "catalog/fill_time.h"
#include "exec/key_int.h"
#include "exec/scan.h"
#include "exec/share/session_value.h"
#include "txn/hidden.h"

/* A key column's value. */
typedef struct PointPart {
    KeyColumn column;
    bool converts; /* from another integer type */
    uint32_t param;
    const Datum *constant; /* NULL: the parameter */
    SessionValue *session; /* keeps `constant` current; may be NULL */
} PointPart;

/* The one filter that a point query may have, as in a tenant's policy: column = session value. */
typedef struct PointFilter {
    uint32_t at; /* among the decoded columns */
    SessionValue *value;
} PointFilter;

/* All that a run needs, close together: a client with many statements finds each of them cold. */
struct PointQuery {
    const Relation *relation;
    const Table *rewritten; /* the table, if some snapshots are too old for it */
    RelationId index;       /* by which the row's key is found */
    Oid index_oid;
    bool uses_index;
    uint32_t parts_count;
    RowCodec *codec;
    const SessionInfo *session;
    PointFilter filter;
    uint32_t columns_count; /* of the result; the filter's column may follow */
    StrBuf key;             /* of the last run: its memory is used again */
    PointPart parts[];
};

/* Follows projections of plain columns down to the scan; positions become those in its output. */
static const Plan *find_scan(const Plan *plan, uint32_t *positions, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        positions[i] = i;
    while (plan->kind == PLAN_PROJECT) {
        for (uint32_t i = 0; i < count; i++) {
            const Expr *expr = plan->project.exprs.data[positions[i]];
            if (expr->kind != EXPR_COLUMN || expr->column.slot < 0)
                return NULL;
            positions[i] = (uint32_t)expr->column.slot;
        }
        plan = plan->children[0];
    }
    return plan->kind == PLAN_SCAN ? plan : NULL;
}

/* A parameter or a constant that a key column can be compared with; NULL: another expression. */
static const Expr *plain_value(const Expr *expr, Oid column)
{
    if (expr->kind == EXPR_CAST && key_int_widens(expr->args[0]->type.oid, expr->type.oid))
        expr = expr->args[0];
    if (expr->kind != EXPR_PARAM && !session_value_suits(expr))
        return NULL;
    return expr->type.oid == column || key_int_fits(expr->type.oid, column) ? expr : NULL;
}

/* The whole key is given by parameters and constants. */
static bool has_plain_key(const ScanPlan *scan, const BoundsSpec *spec)
{
    const KeyBounds *bounds = &scan->bounds;

    if (!scan->unique_match || scan->filters.count > 1 || scan->method == SCAN_FULL ||
        bounds->in_count || bounds->low || bounds->high ||
        bounds->equal_count != spec->columns_count)
        return false;
    for (uint32_t i = 0; i < bounds->equal_count; i++) {
        if (plain_value(bounds->equal[i], spec->columns[i].type.oid) == NULL)
            return false;
    }
    return true;
}

static PointQuery *query_new_for(Scope *scope, const ScanPlan *scan, const BoundsSpec *spec)
{
    uint32_t count = scan->bounds.equal_count;
    PointQuery *query = scope_alloc(scope, sizeof *query + count * sizeof *query->parts);

    query->relation = &scan->table->relation;
    query->uses_index = scan_uses_index(scan);
    query->index = query->uses_index ? scan->index->relation_id : 0;
    query->parts_count = count;
    for (uint32_t i = 0; i < count; i++) {
        const Expr *expr = plain_value(scan->bounds.equal[i], spec->columns[i].type.oid);
        bool is_param = expr->kind == EXPR_PARAM;
        query->parts[i] = (PointPart){.column = spec->columns[i],
                                      .converts = expr->type.oid != spec->columns[i].type.oid,
                                      .param = is_param ? expr->param.at : 0,
                                      .constant = is_param ? NULL : &expr->constant};
        if (!is_param && expr->kind != EXPR_CONST) {
            query->parts[i].session = session_value_new(scope, expr);
            query->parts[i].constant = &query->parts[i].session->value;
        }
    }
    return query;
}

/* Whether values of these types are equal exactly when their bytes are. */
static bool compares_by_bytes(Oid a, Oid b)
{
    if (a == OID_TEXT || a == OID_VARCHAR || a == OID_NAME)
        return b == OID_TEXT || b == OID_VARCHAR || b == OID_NAME;
    return a == b && (a == OID_INT2 || a == OID_INT4 || a == OID_INT8 || a == OID_UUID);
}

/* The column that the filter compares with a session value; NULL for other filters. */
static const Expr *filtered_column(const Expr *filter, const Expr **value)
{
    if (filter->kind != EXPR_FUNC || filter->func.op == NULL || filter->func.info->is_routine ||
        filter->func.op->means.compare != COMPARE_EQ)
        return NULL;
    for (int i = 0; i < 2; i++) {
        const Expr *column = expr_without_text_cast(filter->args[i]);
        *value = filter->args[1 - i];
        if (column->kind == EXPR_COLUMN && column->column.slot >= 0 &&
            session_value_suits(*value) && compares_by_bytes(column->type.oid, (*value)->type.oid))
            return column;
    }
    return NULL;
}

/* Adds the filter's column to `positions`, unless it is there. False if the filter does not suit.
 */
static bool add_filter(Scope *scope, PointQuery *query, const Plan *plan, uint32_t *positions,
                       uint32_t *count)
{
    const Expr *value, *column = filtered_column(plan->scan.filters.data[0], &value);
    uint32_t at = 0;

    if (column == NULL)
        return false;
    positions[*count] = plan->scan.column_at[column->column.slot];
    while (positions[at] != positions[*count])
        at++;
    *count += at == *count;
    query->filter = (PointFilter){at, session_value_new(scope, value)};
    return true;
}

PointQuery *point_query_new(Scope *scope, const PlannedStatement *statement,
                            const SessionInfo *session)
{
    uint32_t count = statement->result_columns_count;
    uint32_t *positions;

    if (!plan_allows_fast_path(statement) || !statement->reads_only ||
        statement->cursor_keys.count || statement->tables_count != 1)
        return NULL;
    positions = scope_new_array(scope, uint32_t, count + 1);
    const Plan *plan = find_scan(statement->plan, positions, count);
    if (plan == NULL)
        return NULL;
    BoundsSpec spec = scan_bounds_spec(scope, &plan->scan, NULL);
    if (!has_plain_key(&plan->scan, &spec))
        return NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (positions[i] >= plan->columns_count - plan->scan.with_key)
            return NULL;
        positions[i] = plan->scan.column_at[positions[i]];
    }
    PointQuery *query = query_new_for(scope, &plan->scan, &spec);
    query->rewritten = statement->last_filled;
    query->session = session;
    query->columns_count = count;
    if (plan->scan.filters.count && !add_filter(scope, query, plan, positions, &count))
        return NULL;
    query->codec = row_codec_new(scope, query->relation, positions, count);
    query->index_oid = scan_index_oid(&plan->scan);
    strbuf_init_in(&query->key, scope);
    return query;
}

/* False if a value is NULL, which equals nothing. */
static bool encode_key(PointQuery *query, const Datum *params)
{
    strbuf_clear(&query->key);
    for (uint32_t i = 0; i < query->parts_count; i++) {
        const PointPart *part = &query->parts[i];
        const Datum *value = part->constant ? part->constant : &params[part->param];
        Datum converted;
        if (part->converts) {
            converted = key_int_datum(value, part->column.type);
            value = &converted;
        }
        if (value->is_null)
            return false;
        key_append_datum(&query->key, &part->column, value);
    }
    return true;
}

/* The key of the row that may be there; no bytes: there is none. */
static Status find_key(Ctx *ctx, Scope *scope, PointQuery *query, const Snapshot *snapshot,
                       const Datum *params, Str *key)
{
    Status st = OK;

    for (uint32_t i = 0; i < query->parts_count; i++) {
        if (query->parts[i].session)
            TRY(session_value_update(ctx, query->parts[i].session, query->session));
    }
    bool found = encode_key(query, params);
    *key = strbuf_str(&query->key);
    if (found && query->uses_index)
        st = table_get(ctx, scope, snapshot, query->index, *key, key, &found);
    if (!found)
        *key = (Str){0};
done:
    return st;
}

static Status apply_filter(Ctx *ctx, const PointQuery *query, Batch *row)
{
    Status st = OK;
    const Datum *wanted = &query->filter.value->value;

    TRY(session_value_update(ctx, query->filter.value, query->session));
    if (row->rows_count == 0)
        return OK;
    Datum found = datum_from_vector(&row->columns[query->filter.at], 0);
    row->rows_count = !found.is_null && !wanted->is_null &&
                      str_equal(datum_flat_bytes(&found), datum_flat_bytes(wanted));
    row->columns_count = query->columns_count;
done:
    return st;
}

Status point_query_look(Ctx *ctx, Scope *scope, PointQuery *query, const Snapshot *snapshot,
                        const Datum *params, Batch *out)
{
    Status st = OK;
    bool found;
    Str key;

    out->rows_count = 0;
    if (query->rewritten)
        TRY(table_open_at(ctx, query->rewritten, snapshot));
    if (query->uses_index)
        TRY(hidden_check(ctx, snapshot,
                         relation_bit(query->relation->id) | relation_bit(query->index)));
    TRY(find_key(ctx, scope, query, snapshot, params, &key));
    if (key.ptr)
        TRY(table_get_many(ctx, scope, snapshot, query->relation, query->codec, &key, 1, &found,
                           out));
    if (query->filter.value)
        TRY(apply_filter(ctx, query, out));
done:
    return st;
}

Status point_query_run(Ctx *ctx, Scope *scope, PointQuery *query, const Snapshot *snapshot,
                       const Datum *params, Batch *out)
{
    Status st = OK;

    TRY(point_query_look(ctx, scope, query, snapshot, params, out));
    for (uint32_t i = 0; out->rows_count && i < out->columns_count; i++) {
        Vector found = out->columns[i];
        if (found.form != VECTOR_FLAT || phys_has_payload(found.phys))
            TRY(vector_copy_flat(ctx, scope, &found, 1, true, &out->columns[i]));
    }
done:
    return st;
}

Oid point_query_index(const PointQuery *query)
{
    return query->index_oid;
}
