// SPDX-License-Identifier: Apache-2.0
//
// The plan of a fragment as bytes. One function serves both directions for each kind of node; when
// it encodes, it works on a copy, since the plan may be shared. Functions go by their oids, and
// tables with their definitions, because a set has no catalog.
#include "catalog/codec.h"
#include "catalog/table_shards.h"
#include "exec/eval/eval.h"
#include "exec/fragment/fragment_int.h"
#include "exec/index/nearest.h"
#include "exec/scan.h"
#include "types/contrib/embedding.h"

#define DEPTH_MAX 4000u

typedef struct Coder {
    Ctx *ctx;
    Scope *scope;
    Status status;
    uint32_t depth;
    Worker *worker; /* these two to encode */
    StrBuf *out;
    ByteReader *in; /* or this to decode */
} Coder;

Status fragment_check(Ctx *ctx, const ByteReader *reader)
{
    if (!reader->bad)
        return OK;
    error_raise(ctx, E_PROTOCOL_VIOLATION, "malformed query fragment from another node");
    return E_PROTOCOL_VIOLATION;
}

static bool has_failed(const Coder *c)
{
    return c->status != OK || (c->in && c->in->bad);
}

static void require(Coder *c, bool condition)
{
    ASSERT(condition || c->in);
    if (!condition)
        c->in->bad = true;
}

static void code_bytes(Coder *c, void *value, size_t count)
{
    Str bytes = c->in ? bytes_take(c->in, count) : STR("");

    if (c->out && count)
        strbuf_append(c->out, value, count);
    else if (bytes.len)
        memcpy(value, bytes.ptr, bytes.len);
}
#define CODE(c, field) code_bytes((c), &(field), sizeof(field))

static bool code_flag(Coder *c, bool value)
{
    uint8_t byte = value;

    CODE(c, byte);
    return byte;
}

/* The count; returns the array, which is new when decoding. */
static void *code_array(Coder *c, const void *items, uint32_t *count, size_t item_bytes)
{
    if (c->out) {
        bytes_put_u32(c->out, *count);
        return (void *)items;
    }
    *count = bytes_take_count(c->in, 1);
    return scope_alloc(c->scope, (*count + 1) * item_bytes);
}

static void code_type(Coder *c, SqlType *type)
{
    CODE(c, *type);
    require(c, c->out || type_info(type->oid));
}

// --- expressions --------------------------------------------------------------------------------

static void code_expr(Coder *c, Expr **slot);

static void code_exprs(Coder *c, Expr ***items, uint32_t *count)
{
    *items = code_array(c, *items, count, sizeof(Expr *));
    for (uint32_t i = 0; i < *count; i++)
        code_expr(c, &(*items)[i]);
}

static void code_list(Coder *c, ExprList *list)
{
    code_exprs(c, &list->data, &list->count);
    list->cap = list->count;
}

static void code_optional(Coder *c, Expr **slot)
{
    if (code_flag(c, *slot != NULL))
        code_expr(c, slot);
}

static void code_datum(Coder *c, Datum *datum)
{
    code_type(c, &datum->type);
    datum->is_null = code_flag(c, datum->is_null);
    if (datum->is_null || has_failed(c))
        return;
    if (c->out)
        bytes_put_str(c->out, datum_flat_bytes(datum));
    else
        require(c, datum_from_flat_bytes(str_copy(c->scope, bytes_take_str(c->in)), datum));
}

static Oid code_oid(Coder *c, Oid oid)
{
    CODE(c, oid);
    return oid;
}

static void code_window_function(Coder *c, Expr *expr)
{
    uint32_t count;
    const WindowInfo *all = window_rows(&count);
    Oid oid = code_oid(c, expr->window ? expr->window->oid : 0);

    for (uint32_t i = 0; i < count; i++)
        expr->window = all[i].oid == oid ? &all[i] : expr->window;
    require(c, expr->window != NULL);
    expr->ignores_nulls = code_flag(c, expr->ignores_nulls);
}

static void code_details(Coder *c, Expr *expr)
{
    switch (expr->kind) {
    case EXPR_CONST: code_datum(c, &expr->constant); break;
    case EXPR_COLUMN:
        CODE(c, expr->column.id);
        CODE(c, expr->column.slot);
        require(c, expr->column.slot >= 0);
        break;
    case EXPR_FUNC:
    case EXPR_NULLIF:
    case EXPR_ANY:
        expr->func.info = func_by_oid(code_oid(c, expr->func.info ? expr->func.info->oid : 0));
        if (code_flag(c, expr->func.op != NULL))
            expr->func.op = operator_by_oid(code_oid(c, expr->func.op ? expr->func.op->oid : 0));
        expr->func.all = code_flag(c, expr->func.all);
        require(c, expr->func.info != NULL);
        break;
    case EXPR_CAST: expr->cast.explicit_cast = code_flag(c, expr->cast.explicit_cast); break;
    case EXPR_IS_NULL:
    case EXPR_IS_BOOL:
    case EXPR_DISTINCT:
    case EXPR_IN:
        expr->test.negated = code_flag(c, expr->test.negated);
        CODE(c, expr->test.test);
        break;
    case EXPR_AGG:
        expr->agg.info = agg_by_oid(code_oid(c, expr->agg.info ? expr->agg.info->oid : 0));
        expr->agg.distinct = code_flag(c, expr->agg.distinct);
        code_optional(c, &expr->agg.filter);
        require(c, expr->agg.info != NULL);
        break;
    case EXPR_WINDOW: code_window_function(c, expr); break;
    default: require(c, expr->kind != EXPR_PARAM && expr->kind < EXPR_SUBQUERY);
    }
}

static Status make_constant(Worker *worker, const Expr *expr, Expr *out)
{
    Status st = OK;
    Eval *eval;

    *out = (Expr){.kind = EXPR_CONST, .type = expr->type};
    TRY(eval_compile(worker, expr, NULL, &eval));
    TRY(eval_datum(worker, eval, &out->constant));
done:
    return st;
}

static void code_expr(Coder *c, Expr **slot)
{
    Expr *expr = scope_new(c->scope, Expr);

    if (c->in)
        *slot = expr;
    else
        *expr = **slot;
    require(c, c->out || c->depth < DEPTH_MAX);
    if (!has_failed(c) && c->out && expr->kind != EXPR_CONST && expr_is_invariant(expr))
        c->status = make_constant(c->worker, *slot, expr);
    if (has_failed(c))
        return;
    c->depth++;
    expr->location = -1;
    CODE(c, expr->kind);
    code_type(c, &expr->type);
    code_exprs(c, &expr->args, &expr->args_count);
    code_details(c, expr);
    c->depth--;
}

// --- nodes --------------------------------------------------------------------------------------

static const void *code_object(Coder *c, const void *object, ObjectKind kind)
{
    Object *decoded = NULL;
    StrBuf bytes = {0};

    if (c->in) {
        if (!has_failed(c))
            c->status = catalog_decode(c->ctx, c->scope, bytes_take_str(c->in), &decoded);
        require(c, !has_failed(c) && decoded && decoded->kind == kind);
        return decoded;
    }
    if (kind == OBJECT_TABLE)
        table_encode_storage(&bytes, object);
    else
        catalog_encode(&bytes, object);
    bytes_put_str(c->out, strbuf_str(&bytes));
    strbuf_free(&bytes);
    return object;
}

static void code_bounds(Coder *c, KeyBounds *bounds)
{
    code_exprs(c, &bounds->equal, &bounds->equal_count);
    code_exprs(c, &bounds->in, &bounds->in_count);
    code_optional(c, &bounds->low);
    code_optional(c, &bounds->high);
    bounds->low_inclusive = code_flag(c, bounds->low_inclusive);
    bounds->high_inclusive = code_flag(c, bounds->high_inclusive);
    CODE(c, bounds->null_safe);
    code_optional(c, &bounds->array);
    code_optional(c, &bounds->prefix);
    CODE(c, bounds->prefix_kind);
    bounds->is_rounded = code_flag(c, bounds->is_rounded);
    bounds->not_null = code_flag(c, bounds->not_null);
    bounds->is_point = code_flag(c, bounds->is_point);
}

/* A data node has no session, so the settings travel with the plan. */
static void code_nearest(Coder *c, ScanPlan *scan)
{
    TermPlan *terms = scope_new(c->scope, TermPlan);
    NearestPlan *plan = scope_new(c->scope, NearestPlan);

    if (c->out) {
        *terms = *scan->terms;
        *plan = *terms->nearest;
        if (!has_failed(c))
            c->status = nearest_breadth(c->worker, terms->nearest, &plan->breadth);
    }
    CODE(c, plan->spec);
    CODE(c, plan->breadth);
    plan->is_forced = code_flag(c, plan->is_forced);
    plan->wants_ties = code_flag(c, plan->wants_ties);
    code_expr(c, &terms->operand);
    code_expr(c, &plan->count);
    require(c, has_failed(c) || (ann_spec_is_valid(&plan->spec) && plan->breadth > 0 &&
                                 type_is_embedding(terms->operand->type.oid) &&
                                 plan->count->type.oid == OID_INT8));
    terms->nearest = plan;
    scan->terms = terms;
}

static void code_scan(Coder *c, ScanPlan *scan, uint32_t columns_count)
{
    scan->table = code_object(c, scan->table, OBJECT_TABLE);
    CODE(c, scan->method);
    if (scan->method == SCAN_INDEX)
        scan->index = code_object(c, scan->index, OBJECT_INDEX);
    scan->with_key = code_flag(c, scan->with_key);
    scan->unique_match = code_flag(c, scan->unique_match);
    scan->is_ordered = code_flag(c, scan->is_ordered);
    scan->descending = code_flag(c, scan->descending);
    scan->stops_early = code_flag(c, scan->stops_early);
    CODE(c, scan->rows_read);
    uint32_t count = columns_count - scan->with_key;
    uint32_t *column_at = code_array(c, scan->column_at, &count, sizeof *column_at);
    code_bytes(c, column_at, count * sizeof *column_at);
    scan->column_at = column_at;
    code_list(c, &scan->filters);
    scan->index_only = code_flag(c, scan->index_only);
    code_bounds(c, &scan->bounds);
    code_optional(c, &scan->guard);
    if (code_flag(c, scan_nearest(scan) != NULL))
        code_nearest(c, scan);
    /* A search for candidates is left out: the filters alone give the same rows. */
    ScanBranches *branches = &scan->branches;
    if (scan->method == SCAN_FULL)
        return;
    branches->data = code_array(c, branches->data, &branches->count, sizeof *branches->data);
    for (uint32_t i = 0; i < branches->count; i++)
        code_bounds(c, &branches->data[i].bounds);
}

static void code_join(Coder *c, JoinPlan *join)
{
    CODE(c, join->type);
    CODE(c, join->method);
    CODE(c, join->mark);
    join->build_left = code_flag(c, join->build_left);
    join->keeps_order = code_flag(c, join->keeps_order);
    code_list(c, &join->conditions);
    code_list(c, &join->left_keys);
    code_list(c, &join->right_keys);
    code_list(c, &join->residual);
    uint32_t count = join->left_keys.count;
    if (!code_flag(c, join->null_safe != NULL))
        return;
    join->null_safe = code_array(c, join->null_safe, &count, sizeof(bool));
    code_bytes(c, join->null_safe, count * sizeof(bool));
}

static void code_keys(Coder *c, SortKey **keys, uint32_t *count)
{
    *keys = code_array(c, *keys, count, sizeof(SortKey));
    for (SortKey *key = *keys; key < *keys + *count; key++) {
        code_expr(c, &key->expr);
        CODE(c, key->descending);
        CODE(c, key->nulls_first);
    }
}

static void code_sort(Coder *c, Plan *plan)
{
    code_keys(c, &plan->sort.keys, &plan->sort.keys_count);
    code_optional(c, &plan->sort.limit);
    code_optional(c, &plan->sort.offset);
}

static void code_limit(Coder *c, Plan *plan)
{
    code_optional(c, &plan->limit.limit);
    code_optional(c, &plan->limit.offset);
    plan->limit.with_ties = code_flag(c, plan->limit.with_ties);
    plan->limit.counts_groups = code_flag(c, plan->limit.counts_groups);
    if (plan->limit.with_ties)
        code_keys(c, &plan->limit.keys, &plan->limit.keys_count);
}

static void code_window(Coder *c, WindowPlan *window)
{
    code_keys(c, &window->keys, &window->keys_count);
    CODE(c, window->partition_count);
    window->frames = code_array(c, window->frames, &window->frames_count, sizeof(WindowFrame));
    for (WindowFrame *frame = window->frames; frame < window->frames + window->frames_count;
         frame++) {
        CODE(c, frame->order_count);
        CODE(c, frame->mode);
        CODE(c, frame->start);
        CODE(c, frame->end);
        CODE(c, frame->exclude);
        code_optional(c, &frame->start_offset);
        code_optional(c, &frame->end_offset);
    }
    code_list(c, &window->calls);
    uint32_t count = window->calls.count;
    window->frame_at = code_array(c, window->frame_at, &count, sizeof *window->frame_at);
    code_bytes(c, window->frame_at, count * sizeof *window->frame_at);
}

/* Returns the number of its children in the fragment. */
static int code_node(Coder *c, Plan *plan)
{
    switch (plan->kind) {
    case PLAN_SCAN: code_scan(c, &plan->scan, plan->columns_count); return 0;
    case PLAN_EXCHANGE: CODE(c, plan->exchange.kind); return 0;
    case PLAN_JOIN: code_join(c, &plan->join); return 2;
    case PLAN_SETOP: plan->setop.op = SETOP_UNION_ALL; return 2; /* of partitions */
    case PLAN_FILTER: code_list(c, &plan->filter.conditions); break;
    case PLAN_PROJECT: code_list(c, &plan->project.exprs); break;
    case PLAN_SORT: code_sort(c, plan); break;
    case PLAN_WINDOW: code_window(c, &plan->window); break;
    case PLAN_LIMIT: code_limit(c, plan); break;
    case PLAN_AGGREGATE:
        code_list(c, &plan->aggregate.groups);
        code_list(c, &plan->aggregate.aggs);
        CODE(c, plan->aggregate.method);
        CODE(c, plan->aggregate.groups_estimate);
        plan->aggregate.is_partial = code_flag(c, plan->aggregate.is_partial);
        break;
    default: require(c, plan->kind == PLAN_DISTINCT);
    }
    return 1;
}

static Plan *code_plan(Coder *c, const Plan *source)
{
    Plan *plan = scope_new(c->scope, Plan);

    if (source)
        *plan = *source;
    require(c, c->out || c->depth < DEPTH_MAX);
    if (has_failed(c))
        return plan;
    c->depth++;
    CODE(c, plan->kind);
    CODE(c, plan->node_id);
    CODE(c, plan->rows_estimate);
    plan->columns = code_array(c, plan->columns, &plan->columns_count, sizeof(PlanColumn));
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        CODE(c, plan->columns[i].id);
        code_type(c, &plan->columns[i].type);
    }
    for (int i = 0, count = code_node(c, plan); i < count; i++)
        plan->children[i] = code_plan(c, plan->children[i]);
    c->depth--;
    return plan;
}

Status fragment_encode_plan(Worker *worker, const Plan *plan, StrBuf *out)
{
    Coder coder = {.ctx = worker->ctx, .scope = worker->scope, .worker = worker, .out = out};

    code_plan(&coder, plan);
    return coder.status;
}

Status fragment_decode_plan(Ctx *ctx, Scope *scope, ByteReader *reader, Plan **out)
{
    Coder coder = {.ctx = ctx, .scope = scope, .in = reader};

    *out = code_plan(&coder, NULL);
    return coder.status == OK ? fragment_check(ctx, reader) : coder.status;
}

Status fragment_encode_exprs(Worker *worker, ExprList exprs, StrBuf *out)
{
    Coder coder = {.ctx = worker->ctx, .scope = worker->scope, .worker = worker, .out = out};

    code_list(&coder, &exprs);
    return coder.status;
}

Status fragment_decode_exprs(Ctx *ctx, Scope *scope, ByteReader *reader, ExprList *out)
{
    Coder coder = {.ctx = ctx, .scope = scope, .in = reader};

    code_list(&coder, out);
    return coder.status == OK ? fragment_check(ctx, reader) : coder.status;
}

// --- parts --------------------------------------------------------------------------------------

uint32_t fragment_relation_at(const FragmentParts *parts, RelationId relation)
{
    uint32_t at = 0;

    while (at < parts->relations.count && parts->relations.data[at] != relation)
        at++;
    return at;
}

static void add_relation(Scope *scope, FragmentParts *parts, RelationId relation)
{
    if (fragment_relation_at(parts, relation) == parts->relations.count)
        array_push(scope, &parts->relations, relation);
}

void fragment_find_parts(Scope *scope, Plan *plan, FragmentParts *out)
{
    if (plan->kind == PLAN_EXCHANGE) {
        array_push(scope, &out->inputs, plan);
        return;
    }
    if (plan->kind == PLAN_SCAN) {
        array_push(scope, &out->scans, plan);
        add_relation(scope, out, plan->scan.table->relation_id);
        if (scan_uses_index(&plan->scan))
            add_relation(scope, out, plan->scan.index->relation_id);
    }
    for (int i = 0; i < 2 && plan->children[i]; i++)
        fragment_find_parts(scope, plan->children[i], out);
}
