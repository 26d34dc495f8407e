// SPDX-License-Identifier: Apache-2.0
//
// A range is a prefix of equal columns and, on the next column, a start and an end. For a
// descending column the low bound is the end of the byte range. A range open on one side stops at
// the NULLs, wherever the column's order puts them: an inequality is never true of NULL.
#include "exec/scan_bounds.h"

#include "exec/key_int.h"
#include "sql/plan/ctid.h"
#include "types/array.h"
#include "types/cast.h"

#define TEXT_END_BYTES 2 /* of a key (types/key.h) */
/* More than any change of a time zone's offset. */
#define ZONE_SHIFT_US  (INT64_C(26) * 3600 * 1000000)

struct Bounds {
    BoundsSpec spec;
    Eval **equal, **in;
    Worker *worker;
    Eval *low, *high, *array, *prefix;
    const Vector **equal_values, **in_values;
    const Vector *low_value, *high_value, *array_value, *prefix_value;
    bool low_inclusive, high_inclusive; /* of these values */
};

static Status compile_some(Worker *worker, Expr *const *exprs, uint32_t count,
                           const Visible *visible, Eval ***out)
{
    Status st = OK;
    Eval **evals = scope_new_array(worker->scope, Eval *, count + 1);

    for (uint32_t i = 0; i < count; i++)
        TRY(eval_compile(worker, exprs[i], visible, &evals[i]));
    *out = evals;
done:
    return st;
}

Status bounds_new(Worker *worker, const BoundsSpec *spec, Bounds **out)
{
    Status st = OK;
    const KeyBounds *plan = spec->bounds;
    Bounds *bounds = scope_new(worker->scope, Bounds);
    uint32_t used = plan->equal_count + key_bounds_has_list(plan) + (plan->low || plan->high);

    ASSERT(used <= spec->columns_count);
    bounds->spec = *spec;
    TRY(compile_some(worker, plan->equal, plan->equal_count, spec->visible, &bounds->equal));
    TRY(compile_some(worker, plan->in, plan->in_count, spec->visible, &bounds->in));
    bounds->equal_values = scope_new_array(worker->scope, const Vector *, plan->equal_count + 1);
    bounds->in_values = scope_new_array(worker->scope, const Vector *, plan->in_count + 1);
    if (plan->low)
        TRY(eval_compile(worker, plan->low, spec->visible, &bounds->low));
    if (plan->high)
        TRY(eval_compile(worker, plan->high, spec->visible, &bounds->high));
    if (plan->array)
        TRY(eval_compile(worker, plan->array, spec->visible, &bounds->array));
    if (plan->prefix)
        TRY(eval_compile(worker, plan->prefix, spec->visible, &bounds->prefix));
    bounds->worker = worker;
    *out = bounds;
done:
    return st;
}

/* The bound's values in the form of the key column. Clears end.open if they are inside now. */
static Status eval_bound(Worker *worker, Eval *eval, const KeyColumn *column, const Batch *in,
                         KeyEnd *end, const Vector **out)
{
    Status st = OK;

    TRY(eval_run(worker, eval, in, out));
    if (column == NULL || (*out)->type.oid == column->type.oid)
        goto done;
    Vector *cast = scope_new(worker->batch, Vector);
    uint32_t rows = (*out)->form == VECTOR_CONST ? 1 : in->rows_count;
    if (key_int_fits((*out)->type.oid, column->type.oid)) {
        key_int_vector(worker->batch, *out, rows, column->type, *end, cast);
        cast->form = (*out)->form == VECTOR_CONST ? VECTOR_CONST : VECTOR_FLAT;
        end->open = false;
        *out = cast;
        goto done;
    }
    TRY(cast_vector(worker->ctx, worker->batch, *out, rows, column->type, false,
                    worker->query->env->io, cast));
    *out = cast;
done:
    return st;
}

Status bounds_eval(Worker *worker, Bounds *bounds, const Batch *in)
{
    Status st = OK;
    const KeyBounds *plan = bounds->spec.bounds;
    const KeyColumn *columns = bounds->spec.columns;
    uint32_t at = plan->equal_count;
    KeyEnd equal = {KEY_EQUAL, false};
    KeyEnd low = {KEY_LOW, !plan->low_inclusive}, high = {KEY_HIGH, !plan->high_inclusive};

    for (uint32_t i = 0; i < plan->equal_count; i++)
        TRY(eval_bound(worker, bounds->equal[i], &columns[i], in, &equal,
                       &bounds->equal_values[i]));
    for (uint32_t i = 0; i < plan->in_count; i++)
        TRY(eval_bound(worker, bounds->in[i], &columns[at], in, &equal, &bounds->in_values[i]));
    if (bounds->array)
        TRY(eval_run(worker, bounds->array, in, &bounds->array_value));
    if (bounds->prefix)
        TRY(eval_run(worker, bounds->prefix, in, &bounds->prefix_value));
    const KeyColumn *ranged = plan->is_rounded ? NULL : &columns[at + key_bounds_has_list(plan)];
    if (bounds->low)
        TRY(eval_bound(worker, bounds->low, ranged, in, &low, &bounds->low_value));
    if (bounds->high)
        TRY(eval_bound(worker, bounds->high, ranged, in, &high, &bounds->high_value));
    bounds->low_inclusive = !low.open;
    bounds->high_inclusive = !high.open;
done:
    return st;
}

void bounds_range_init(BoundsRange *range, Scope *scope)
{
    *range = (BoundsRange){0};
    strbuf_init_in(&range->low, scope);
    strbuf_init_in(&range->high, scope);
}

void bounds_range_free(BoundsRange *range)
{
    strbuf_free(&range->low);
    strbuf_free(&range->high);
}

typedef struct RangeEnd {
    bool is_set, inclusive;
    Datum value;
} RangeEnd;

/* Rounds to the type. False if the value is beyond it. */
static bool round_value(Worker *worker, const Datum *value, SqlType type, Datum *out)
{
    if (cast_datum(worker->ctx, worker->batch, value, type, false, worker->query->env->io, out) ==
        OK)
        return true;
    error_clear(worker->ctx);
    return false;
}

/* Local time is not monotonic, so near a change of the offset the wider bound counts. */
static void widen_local_time(Worker *worker, const Datum *instant, KeySide side, RangeEnd *end)
{
    for (int64_t shift = -ZONE_SHIFT_US; shift <= ZONE_SHIFT_US; shift += 2 * ZONE_SHIFT_US) {
        Datum near = *instant, local;
        end->is_set =
            end->is_set && instant->int64 > INT64_MIN / 2 && instant->int64 < INT64_MAX / 2;
        if (!end->is_set)
            return;
        near.int64 += shift;
        end->is_set = round_value(worker, &near, end->value.type, &local);
        if (end->is_set && (local.int64 - shift < end->value.int64) == (side == KEY_LOW))
            end->value.int64 = local.int64 - shift;
    }
}

static RangeEnd range_end(const Bounds *bounds, SqlType type, KeySide side, uint32_t row)
{
    const Vector *values = side == KEY_LOW ? bounds->low_value : bounds->high_value;

    if (values == NULL)
        return (RangeEnd){0};
    Datum value = datum_from_vector(values, row);
    RangeEnd end = {true, side == KEY_LOW ? bounds->low_inclusive : bounds->high_inclusive, value};
    if (!bounds->spec.bounds->is_rounded || value.is_null || type_equal(value.type, type))
        return end;
    end.is_set = round_value(bounds->worker, &value, type, &end.value);
    if (value.type.oid == OID_TIMESTAMPTZ && type.oid == OID_TIMESTAMP)
        widen_local_time(bounds->worker, &value, side, &end);
    return end;
}

/* `first` and `last` as the byte order meets them. REQUIRES: out->low holds the prefix, out->high a
   copy of it. */
static void range_column(const KeyColumn *column, const RangeEnd *first, const RangeEnd *last,
                         BoundsRange *out)
{
    Datum null = datum_null(column->type);

    if (first->is_set || column->nulls_first) {
        key_append_datum(&out->low, column, first->is_set ? &first->value : &null);
        if (!first->is_set || !first->inclusive)
            out->empty |= !key_successor(&out->low);
    }
    if (last->is_set || !column->nulls_first)
        key_append_datum(&out->high, column, last->is_set ? &last->value : &null);
    if (last->is_set ? last->inclusive : column->nulls_first)
        out->has_high = out->high.len > 0 && key_successor(&out->high);
}

static bool append_equal(StrBuf *key, const KeyColumn *column, const Vector *v, uint32_t row)
{
    key_append(key, column, v, row);
    return !vector_is_null(v, row);
}

/* `column` NULL: the element is an encoded key. */
static bool append_element(StrBuf *key, const KeyColumn *column, const Vector *arrays, uint32_t row,
                           uint32_t at)
{
    ArrayView view;

    array_view(strview_str(&vector_at(arrays, StrView, row)), &view);
    Datum value = array_get(&view, at);
    if (column == NULL) {
        strbuf_append_str(key, value.is_null ? STR("") : datum_str(&value));
        return !value.is_null;
    }
    if (!value.is_null && key_int_fits(value.type.oid, column->type.oid))
        value = key_int_datum(&value, column->type);
    value.type = column->type;
    key_append_datum(key, column, &value);
    return !value.is_null;
}

static bool append_prefix(StrBuf *key, const KeyColumn *column, const Bounds *bounds, uint32_t row)
{
    Datum pattern = datum_from_vector(bounds->prefix_value, row);

    if (pattern.is_null)
        return false;
    Str start = key_pattern_prefix(bounds->worker->batch, bounds->spec.bounds->prefix_kind,
                                   datum_str(&pattern));
    Datum prefix = datum_string(column->type.oid, start);
    key_append_datum(key, column, &prefix);
    key->len -= TEXT_END_BYTES;
    return true;
}

uint32_t bounds_count(const Bounds *bounds, uint32_t row)
{
    ArrayView view;

    if (bounds->array == NULL)
        return MAX(bounds->spec.bounds->in_count, 1);
    if (vector_is_null(bounds->array_value, row))
        return 0;
    array_view(strview_str(&vector_at(bounds->array_value, StrView, row)), &view);
    return view.count;
}

void bounds_range(const Bounds *bounds, uint32_t row, uint32_t in_at, BoundsRange *out)
{
    const KeyBounds *plan = bounds->spec.bounds;
    const KeyColumn *column = bounds->spec.columns;

    strbuf_clear(&out->low);
    strbuf_clear(&out->high);
    out->empty = false;
    for (uint32_t i = 0; i < plan->equal_count; i++)
        out->empty |= !append_equal(&out->low, column++, bounds->equal_values[i], row) &&
                      !(plan->null_safe >> i & 1);
    if (plan->in_count)
        out->empty |= !append_equal(&out->low, column++, bounds->in_values[in_at], row);
    if (plan->array)
        out->empty |=
            !append_element(&out->low, ctid_gives_whole_keys(plan->array) ? NULL : column++,
                            bounds->array_value, row, in_at);
    if (plan->prefix)
        out->empty |= !append_prefix(&out->low, column, bounds, row);
    out->empty |= (bounds->low && vector_is_null(bounds->low_value, row)) ||
                  (bounds->high && vector_is_null(bounds->high_value, row));
    if (out->empty)
        return;
    strbuf_append_str(&out->high, strbuf_str(&out->low));
    out->has_high = true;
    if (bounds->low == NULL && bounds->high == NULL && !plan->not_null) {
        out->has_high = out->high.len > 0 && key_successor(&out->high);
        return;
    }
    RangeEnd low = range_end(bounds, column->type, KEY_LOW, row);
    RangeEnd high = range_end(bounds, column->type, KEY_HIGH, row);
    range_column(column, column->descending ? &high : &low, column->descending ? &low : &high, out);
    out->empty |= out->has_high && str_compare(strbuf_str(&out->low), strbuf_str(&out->high)) >= 0;
}
