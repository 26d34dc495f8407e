// SPDX-License-Identifier: Apache-2.0
//
// Functions, operators and aggregates of ranges and multiranges. Both are lists of spans, so one
// kernel serves each operator for all combinations. See types/range/range.h.
#include "func/agg_values.h"
#include "func/datum_kernel.h"
#include "types/range/range.h"

/* The spans of a range or multirange; an element is a span of one point. */
typedef struct Cursor {
    RangeReader reader;
    RangeSpan span;
    bool valid;
} Cursor;

static void advance(Cursor *cursor)
{
    cursor->valid = range_next(&cursor->reader, &cursor->span);
}

/* Moves on to the next span that does not end below the bound. */
static void advance_to(Cursor *cursor, const RangeBound *bound)
{
    range_skip_below(&cursor->reader, bound);
    advance(cursor);
}

static Cursor first_span(const Datum *value)
{
    if (type_info(value->type.oid)->subtype == 0)
        return (Cursor){.span = {{*value, true, true}, {*value, true, false}}, .valid = true};
    Cursor cursor = {.reader = range_read(datum_str(value))};
    advance(&cursor);
    return cursor;
}

static bool below(const RangeBound *a, const RangeBound *b)
{
    return range_compare_bounds(a, b) < 0;
}

/* With a variant of 1, a first argument only gives the result's type. */
DATUM_KERNEL(func_range_construct)
{
    Status st = OK;
    RangeSpans spans = {0};
    bool has_flags = call->args_count - call->func->variant > 2;

    arg += call->func->variant;
    if (has_flags && arg[2].is_null)
        FAIL(call->ctx, E_DATA_EXCEPTION, "range constructor flags argument must not be null");
    Str flags = has_flags ? datum_str(&arg[2]) : STR("[)");
    if (flags.len != 2 || !strchr("[(", flags.ptr[0]) || !strchr("])", flags.ptr[1]))
        FAIL(call->ctx, E_SYNTAX, "invalid range bound flags");
    TRY(range_add(
        call->ctx, call->scope, out->type.oid,
        (RangeSpan){{arg[0], flags.ptr[0] == '[', true}, {arg[1], flags.ptr[1] == ']', false}},
        &spans));
    TRY(range_make(call->ctx, call->scope, &spans, out));
done:
    return st;
}

static Status make_result(FuncCall *call, RangeSpans *spans, const char *operation, Datum *out)
{
    Status st = range_make(call->ctx, call->scope, spans, out);

    if (st == OK && spans->count > 1 && !type_is_multirange(out->type.oid))
        return error_raise(call->ctx, E_DATA_EXCEPTION,
                           "result of range %s would not be contiguous", operation);
    return st;
}

/* Also the constructors of multiranges, whose argument may be a VARIADIC array. */
DATUM_KERNEL(func_range_union)
{
    Status st = OK;
    DatumList parts = {(Datum *)arg, call->args_count, 0};
    RangeSpans spans = {0};

    if (parts.count == 1 && !arg->is_null && type_info(arg->type.oid)->element)
        TRY(kernel_elements(call, arg, &parts));
    for (uint32_t i = 0; i < parts.count; i++) {
        if (parts.data[i].is_null)
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED,
                 "multirange values cannot contain null members");
        range_spans(call->scope, datum_str(&parts.data[i]), &spans);
    }
    TRY(make_result(call, &spans, "union", out));
done:
    return st;
}

/* (a value of the result's type, an array of its ranges) */
DATUM_KERNEL(func_multirange_of)
{
    Status st = OK;
    DatumList parts = {0};
    RangeSpans spans = {0};

    if (type_info(arg[1].type.oid)->element != type_info(out->type.oid)->subtype)
        FAIL(call->ctx, E_DATATYPE_MISMATCH, "a multirange is made of an array of its ranges");
    if (arg[1].is_null)
        return kernel_return_null(out);
    TRY(kernel_elements(call, &arg[1], &parts));
    for (uint32_t i = 0; i < parts.count; i++) {
        if (parts.data[i].is_null)
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED,
                 "multirange values cannot contain null members");
        range_spans(call->scope, datum_str(&parts.data[i]), &spans);
    }
    TRY(range_make(call->ctx, call->scope, &spans, out));
done:
    return st;
}

/* The next span that both have. */
static bool next_common(Cursor *a, Cursor *b, RangeSpan *out)
{
    while (a->valid && b->valid) {
        Cursor *ends_first = below(&b->span.upper, &a->span.upper) ? b : a;
        *out = (RangeSpan){below(&a->span.lower, &b->span.lower) ? b->span.lower : a->span.lower,
                           ends_first->span.upper};
        if (!below(&out->upper, &out->lower)) {
            advance(ends_first);
            return true;
        }
        advance_to(ends_first, &out->lower);
    }
    return false;
}

static Status intersect(Ctx *ctx, Scope *scope, Cursor a, Cursor b, Datum *out)
{
    RangeSpans spans = {0};
    RangeSpan span;

    while (next_common(&a, &b, &span))
        array_push(scope, &spans, span);
    return range_make(ctx, scope, &spans, out);
}

DATUM_KERNEL(func_range_intersect)
{
    return intersect(call->ctx, call->scope, first_span(&arg[0]), first_span(&arg[1]), out);
}

static Status overlaps_row(FuncCall *call UNUSED, const Datum *arg, Datum *out)
{
    Cursor a = first_span(&arg[0]), b = first_span(&arg[1]);
    RangeSpan span;

    out->boolean = next_common(&a, &b, &span);
    return OK;
}

Status func_range_overlaps(KERNEL_PARAMS)
{
    for (uint32_t row = 0; row < rows; row++) {
        bool overlaps = false;
        if (kernel_row_valid(out, row) &&
            !range_overlaps_quickly(strview_str(&vector_at(args[0], StrView, row)),
                                    strview_str(&vector_at(args[1], StrView, row)), &overlaps))
            return kernel_each_row(call, args, rows, overlaps_row, out);
        vector_flat(out, uint8_t)[row] = overlaps;
    }
    return OK;
}

DATUM_KERNEL(func_range_minus)
{
    Cursor a = first_span(&arg[0]), b = first_span(&arg[1]);
    RangeSpans spans = {0};

    while (a.valid) {
        if (b.valid && below(&b.span.upper, &a.span.lower)) {
            advance_to(&b, &a.span.lower);
        } else if (!b.valid || below(&a.span.upper, &b.span.lower)) {
            array_push(call->scope, &spans, a.span);
            advance(&a);
        } else {
            if (below(&a.span.lower, &b.span.lower))
                array_push(call->scope, &spans,
                           (RangeSpan){a.span.lower, range_flip(b.span.lower)});
            if (below(&b.span.upper, &a.span.upper))
                a.span.lower = range_flip(b.span.upper);
            else
                advance(&a);
        }
    }
    return make_result(call, &spans, "difference", out);
}

/* The variant is the position of the container. */
DATUM_KERNEL(func_range_contains)
{
    Cursor whole = first_span(&arg[call->func->variant]),
           part = first_span(&arg[!call->func->variant]);

    while (part.valid && whole.valid && !below(&part.span.lower, &whole.span.lower)) {
        if (below(&whole.span.upper, &part.span.upper))
            advance_to(&whole, &part.span.upper);
        else
            advance(&part);
    }
    out->boolean = !part.valid;
    return OK;
}

DATUM_KERNEL(func_range_position)
{
    RangeSpan a, b;

    if (!range_extent(datum_str(&arg[0]), &a) || !range_extent(datum_str(&arg[1]), &b))
        return OK;
    switch (call->func->variant) {
    case RANGE_BEFORE: out->boolean = below(&a.upper, &b.lower); break;
    case RANGE_AFTER: out->boolean = below(&b.upper, &a.lower); break;
    case RANGE_OVERLEFT: out->boolean = !below(&b.upper, &a.upper); break;
    case RANGE_OVERRIGHT: out->boolean = !below(&a.lower, &b.lower); break;
    default:
        out->boolean =
            range_bounds_touch(&a.upper, &b.lower) || range_bounds_touch(&b.upper, &a.lower);
    }
    return OK;
}

DATUM_KERNEL(func_range_merge)
{
    RangeSpan all = {0}, next;
    RangeSpans spans = {.data = &all};

    for (uint32_t i = 0; i < call->args_count; i++) {
        if (!range_extent(datum_str(&arg[i]), &next))
            continue;
        if (spans.count == 0 || !below(&all.lower, &next.lower))
            all.lower = next.lower;
        if (spans.count == 0 || !below(&next.upper, &all.upper))
            all.upper = next.upper;
        spans.count = 1;
    }
    return range_make(call->ctx, call->scope, &spans, out);
}

static bool chosen_bound(const FuncCall *call, const Datum *range, RangeBound *out)
{
    RangeSpan span;

    if (!range_extent(datum_str(range), &span))
        return false;
    *out = call->func->variant == RANGE_LOWER ? span.lower : span.upper;
    return true;
}

DATUM_KERNEL(func_range_bound)
{
    RangeBound bound;

    *out = chosen_bound(call, arg, &bound) ? bound.value : datum_null(out->type);
    return OK;
}

DATUM_KERNEL(func_range_bound_inc)
{
    RangeBound bound;

    out->boolean = chosen_bound(call, arg, &bound) && bound.inclusive;
    return OK;
}

DATUM_KERNEL(func_range_bound_inf)
{
    RangeBound bound;

    out->boolean = chosen_bound(call, arg, &bound) && bound.value.is_null;
    return OK;
}

KERNEL_ROWS(func_range_isempty, KERNEL_RESULT(uint8_t) = range_read(KERNEL_STR(0)).rest.len == 0;)

DATUM_SET(set_range_unnest)
{
    Status st = OK;
    Datum range = {.type = sql_type(type_info(arg->type.oid)->subtype)};

    for (Cursor cursor = first_span(arg); cursor.valid; advance(&cursor)) {
        TRY(range_make(call->ctx, call->scope, &(RangeSpans){&cursor.span, 1, 1}, &range));
        TRY(kernel_push(call, out, range));
    }
done:
    return st;
}

// --- range_agg and range_intersect_agg ---

static Status collect(AggCall *call, void *state, const Vector *const *in, uint32_t row)
{
    return vector_is_null(in[0], row) ? OK
                                      : agg_values_push(call, state, datum_from_vector(in[0], row));
}

AGG_BYTES(ranges, AggValues)
AGG_UPDATE_BY_ROW(ranges, collect)

Status agg_ranges_combine(AggCall *call, void *into, const void *from)
{
    Status st = OK;
    const AggValues *values = from;

    TRY(ctx_check_cancel(call->ctx)); /* a window combines once for each row of its frame */
    for (uint32_t i = 0; i < values->count; i++)
        TRY(agg_values_push(call, into, values->elements[i]));
done:
    return st;
}

static Status reduce(AggCall *call, const AggValues *values, StrView *out)
{
    Status st = OK;
    Scope *scope = scope_open(call->scope, "ranges");
    Datum result = {.type = call->result_type, .string = values->elements[0].string};
    bool unite = call->agg->known == AGG_RANGE_UNION;
    RangeSpans spans = {0};
    void *room;

    if (unite) { /* all at once, because copying the list as it grows could not be cancelled */
        TRY(scope_alloc_data(call->ctx, scope, values->count * sizeof(RangeSpan), &room));
        spans = (RangeSpans){.data = room, .cap = values->count};
    }
    for (uint32_t i = 0; i < values->count; i++) {
        TRY(ctx_check_cancel(call->ctx));
        TRY(scope_charge(call->ctx, scope, (unite ? 1 : 2) * sizeof(RangeSpan)));
        if (unite)
            range_spans(scope, datum_str(&values->elements[i]), &spans);
        else
            TRY(intersect(call->ctx, scope, first_span(&result), first_span(&values->elements[i]),
                          &result));
    }
    if (unite)
        TRY(range_make(call->ctx, scope, &spans, &result));
    *out = result.string;
    TRY(value_own(call->ctx, call->scope, PHYS_STRING, out));
done:
    scope_close(scope);
    return st;
}

AGG_FINISH(ranges, AggValues, s->count == 0, {
    Status st = reduce(call, s, &vector_flat(out, StrView)[i]);
    if (st != OK)
        return st;
})
