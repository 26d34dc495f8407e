// SPDX-License-Identifier: Apache-2.0
//
// Functions and operators on arrays. Element equality is IS NOT DISTINCT FROM where PostgreSQL
// searches, = where it tests containment. See types/array.h.
#include "base/array.h"
#include "func/elements.h"
#include "func/rows.h"
#include "types/array_splice.h"
#include "types/blanks.h"
#include "types/cast.h"
#include "types/compare.h"

SqlType func_derive_second(const SqlType *args, uint32_t args_count)
{
    return args_count > 1 ? args[1] : sql_type(OID_ANYARRAY);
}

/* --- shape --- */

static void view_argument(const Vector *const *args, uint32_t at, uint32_t i, ArrayView *out)
{
    array_view(KERNEL_STR(at), out);
}

#define DIMENSION_KERNEL(name, expr)                             \
    KERNEL_ROWS(name, {                                          \
        ArrayView view;                                          \
        int64_t dimension = (int64_t)KERNEL_ARG(int32_t, 1) - 1; \
        view_argument(args, 0, i, &view);                        \
        if (dimension < 0 || dimension >= view.dimensions)       \
            KERNEL_NULL(i);                                      \
        else                                                     \
            KERNEL_RESULT(int32_t) = (expr);                     \
    })

DIMENSION_KERNEL(func_array_length, view.lengths[dimension])
DIMENSION_KERNEL(func_array_lower, view.lower[dimension])
DIMENSION_KERNEL(func_array_upper, view.lower[dimension] + (view.lengths[dimension] - 1))

KERNEL_ROWS(func_array_ndims, {
    ArrayView view;
    view_argument(args, 0, i, &view);
    if (view.dimensions == 0)
        KERNEL_NULL(i);
    else
        KERNEL_RESULT(int32_t) = view.dimensions;
})

KERNEL_ROWS(func_cardinality, {
    ArrayView view;
    view_argument(args, 0, i, &view);
    KERNEL_RESULT(int32_t) = (int32_t)view.count;
})

KERNEL_TEXT_ROWS(func_array_dims, {
    ArrayView view;
    view_argument(args, 0, i, &view);
    if (view.dimensions == 0) {
        KERNEL_NULL(i);
        continue;
    }
    for (int k = 0; k < view.dimensions; k++)
        strbuf_printf(&buf, "[%d:%d]", view.lower[k], view.lower[k] + view.lengths[k] - 1);
})

/* --- growing --- */

/* Elements being put together for a result. */
typedef struct Builder {
    Scope *scope;
    ARRAY(Datum) elements;
    ArrayShape shape;
} Builder;

static Status reserve(Ctx *ctx, Builder *builder, uint32_t more)
{
    Status st = OK;
    uint32_t count = builder->elements.count, wanted = count + more;
    void *room;

    if (wanted <= builder->elements.cap)
        return OK;
    TRY(scope_alloc_data(ctx, builder->scope, wanted * sizeof(Datum), &room));
    if (count)
        memcpy(room, builder->elements.data, count * sizeof(Datum));
    builder->elements.data = room;
    builder->elements.cap = wanted;
done:
    return st;
}

/* At most `left` elements remain, with this one. A long result gets room for them all at once,
   because copying it as it grows could not be cancelled. */
static Status add_one(Ctx *ctx, Builder *builder, Datum element, uint32_t left)
{
    Status st = OK;

    if (builder->elements.count % 65536 == 65535) {
        TRY(ctx_check_cancel(ctx));
        TRY(reserve(ctx, builder, left));
    }
    array_push(builder->scope, &builder->elements, element);
done:
    return st;
}

static Status finish(FuncCall *call, const Builder *builder, StrView *out)
{
    return array_make(call->ctx, call->scope, array_element_type(call->result_type),
                      &builder->shape, builder->elements.data, out);
}

static Status splice(FuncCall *call, const ArrayShape *shape, ArrayRuns runs, StrView *out)
{
    return array_splice(call->ctx, call->scope, array_element_type(call->result_type), shape, runs,
                        out);
}

/* One element put before or behind a one-dimensional array (NULL: an empty one). */
static Status add_element(FuncCall *call, const Vector *array, const Vector *element, uint32_t row,
                          bool before, StrView *out)
{
    Status st = OK;
    ArrayView view = {0}, added;
    Datum value = element_from_vector(element, row);
    StrView packed;
    ArrayRun runs[2];

    if (!vector_is_null(array, row))
        array_view(strview_str(&vector_at(array, StrView, row)), &view);
    if (view.dimensions > 1)
        FAIL(call->ctx, E_DATA_EXCEPTION, "argument must be empty or one-dimensional array");
    TRY(array_make_1d(call->ctx, call->scope, array_element_type(call->result_type), &value, 1,
                      &packed));
    array_view(strview_str(&packed), &added);
    runs[before] = (ArrayRun){&view, 0, view.count};
    runs[!before] = (ArrayRun){&added, 0, 1};
    ArrayShape shape = {.dimensions = 1,
                        .lengths = {(int32_t)view.count + 1},
                        .lower = {view.dimensions ? view.lower[0] : 1}};
    TRY(splice(call, &shape, (ArrayRuns){runs, 2}, out));
done:
    return st;
}

/* The result of combining arrays or elements has no length, so char(n) arguments get their padding
   before `kernel` sees them. */
static Status run_padded(Status (*kernel)(KERNEL_PARAMS), KERNEL_PARAMS)
{
    Status st = OK;
    Vector padded[3];
    const Vector *given[ARRAY_COUNT(padded)];

    ASSERT(call->args_count <= ARRAY_COUNT(padded));
    for (uint32_t k = 0; k < call->args_count; k++) {
        SqlType type = sql_type(args[k]->type.oid);

        given[k] = args[k];
        if (!cast_adds_blanks(args[k]->type, type))
            continue;
        TRY(cast_vector(call->ctx, call->scope, args[k], rows, type, false, kernel_io(call),
                        &padded[k]));
        given[k] = &padded[k];
    }
    TRY(kernel(call, given, rows, out));
done:
    return st;
}

#define COMBINING_KERNEL(name, ...)                                             \
    static KERNEL_TRY_ROWS(name##_rows, __VA_ARGS__) Status name(KERNEL_PARAMS) \
    {                                                                           \
        return run_padded(name##_rows, call, args, rows, out);                  \
    }

COMBINING_KERNEL(func_array_append,
                 TRY(add_element(call, args[0], args[1], i, false, &KERNEL_RESULT(StrView)));)
COMBINING_KERNEL(func_array_prepend,
                 TRY(add_element(call, args[1], args[0], i, true, &KERNEL_RESULT(StrView)));)

static Status incompatible(Ctx *ctx, const char *detail)
{
    Status st = error_raise(ctx, E_ARRAY_SUBSCRIPT, "cannot concatenate incompatible arrays");
    error_detail(ctx, "%s", detail);
    return st;
}

static void copy_shape(ArrayShape *shape, const ArrayView *view)
{
    shape->dimensions = view->dimensions;
    memcpy(shape->lengths, view->lengths, sizeof shape->lengths);
    memcpy(shape->lower, view->lower, sizeof shape->lower);
}

/* The shape of a || b: as many dimensions each, or one is an element of the other. */
static Status joined_shape(Ctx *ctx, const ArrayView *a, const ArrayView *b, ArrayShape *out)
{
    const ArrayView *outer = a->dimensions >= b->dimensions ? a : b;
    const ArrayView *inner = outer == a ? b : a;
    int skip = outer->dimensions - inner->dimensions;

    copy_shape(out, outer);
    if (skip > 1)
        return incompatible(ctx, "Arrays of different dimensions are not compatible for "
                                 "concatenation.");
    for (int k = 1; k < outer->dimensions; k++) {
        if (outer->lengths[k] != inner->lengths[k - skip] ||
            outer->lower[k] != inner->lower[k - skip])
            return incompatible(ctx, skip ? "Arrays with differing dimensions are not compatible "
                                            "for concatenation."
                                          : "Arrays with differing element dimensions are not "
                                            "compatible for concatenation.");
    }
    out->lengths[0] += skip ? 1 : inner->lengths[0];
    return OK;
}

COMBINING_KERNEL(func_array_cat, {
    ArrayView a, b;
    ArrayShape shape;
    bool no_a = vector_is_null(args[0], i);
    bool no_b = vector_is_null(args[1], i);
    if (no_a && no_b) {
        KERNEL_NULL(i);
        continue;
    }
    if (!no_a)
        view_argument(args, 0, i, &a);
    if (!no_b)
        view_argument(args, 1, i, &b);
    if (no_b || (!no_a && b.dimensions == 0)) {
        KERNEL_RESULT(StrView) = KERNEL_ARG(StrView, 0);
        continue;
    }
    if (no_a || a.dimensions == 0) {
        KERNEL_RESULT(StrView) = KERNEL_ARG(StrView, 1);
        continue;
    }
    ArrayRun runs[] = {{&a, 0, a.count}, {&b, 0, b.count}};
    TRY(joined_shape(call->ctx, &a, &b, &shape));
    TRY(splice(call, &shape, (ArrayRuns){runs, 2}, &KERNEL_RESULT(StrView)));
})

/* --- searching --- */

/* Subscripts of the elements not distinct from the value, from subscript `from` on. */
static Status search(FuncCall *call, const Vector *const *args, uint32_t i, int32_t from,
                     Builder *found, bool only_first)
{
    Status st = OK;
    ArrayView view;

    view_argument(args, 0, i, &view);
    if (view.dimensions > 1)
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED,
             "searching for elements in multidimensional arrays is not supported");
    Datum wanted = element_from_vector(args[1], i);
    for (uint32_t k = 0; k < view.count; k++) {
        if (k % 65536 == 65535)
            TRY(ctx_charge(call->ctx, 65536));
        Datum element = array_get(&view, k);
        int32_t subscript = view.lower[0] + (int32_t)k;
        if (subscript < from || !datum_equal(&element, &wanted))
            continue;
        Datum position = {.type = sql_type(OID_INT4), .int32 = subscript};
        TRY(add_one(call->ctx, found, position, view.count - k));
        if (only_first)
            break;
    }
done:
    return st;
}

KERNEL_TRY_ROWS(func_array_position, {
    Builder found = {.scope = call->scope};
    int32_t from = INT32_MIN;
    if (vector_is_null(args[0], i)) {
        KERNEL_NULL(i);
        continue;
    }
    if (call->args_count > 2) {
        if (vector_is_null(args[2], i))
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "initial position must not be null");
        from = KERNEL_ARG(int32_t, 2);
    }
    TRY(search(call, args, i, from, &found, true));
    if (found.elements.count == 0)
        KERNEL_NULL(i);
    else
        KERNEL_RESULT(int32_t) = found.elements.data[0].int32;
})

KERNEL_TRY_ROWS(func_array_positions, {
    Builder found = {.scope = call->scope};
    if (vector_is_null(args[0], i)) {
        KERNEL_NULL(i);
        continue;
    }
    TRY(search(call, args, i, INT32_MIN, &found, false));
    TRY(array_make_1d(call->ctx, call->scope, sql_type(OID_INT4), found.elements.data,
                      found.elements.count, &KERNEL_RESULT(StrView)));
})

KERNEL_TRY_ROWS(func_array_remove, {
    ArrayView view;
    Builder kept = {.scope = call->scope};
    if (vector_is_null(args[0], i)) {
        KERNEL_NULL(i);
        continue;
    }
    view_argument(args, 0, i, &view);
    if (view.dimensions > 1)
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED,
             "removing elements from multidimensional arrays is not supported");
    Datum unwanted = element_from_vector(args[1], i);
    for (uint32_t k = 0; k < view.count; k++) {
        Datum element = array_get(&view, k);
        if (!datum_equal(&element, &unwanted))
            TRY(add_one(call->ctx, &kept, element, view.count - k));
    }
    copy_shape(&kept.shape, &view);
    kept.shape.lengths[0] = (int32_t)kept.elements.count;
    if (kept.elements.count == 0)
        kept.shape = (ArrayShape){0};
    TRY(finish(call, &kept, &KERNEL_RESULT(StrView)));
})

COMBINING_KERNEL(func_array_replace, {
    ArrayView view;
    Builder builder = {.scope = call->scope};
    if (vector_is_null(args[0], i)) {
        KERNEL_NULL(i);
        continue;
    }
    view_argument(args, 0, i, &view);
    Datum from = element_from_vector(args[1], i);
    Datum to = element_from_vector(args[2], i);
    for (uint32_t k = 0; k < view.count; k++) {
        Datum element = array_get(&view, k);
        TRY(add_one(call->ctx, &builder, datum_equal(&element, &from) ? to : element,
                    view.count - k));
    }
    copy_shape(&builder.shape, &view);
    TRY(finish(call, &builder, &KERNEL_RESULT(StrView)));
})

/* --- array_fill, trim_array --- */

/* Reads lengths or lower bounds from an int4[] argument. */
static Status read_dimensions(FuncCall *call, const Vector *v, uint32_t row, int32_t *out,
                              int32_t *count)
{
    Status st = OK;
    ArrayView view;

    if (vector_is_null(v, row))
        FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED,
             "dimension array or low bound array cannot be null");
    array_view(strview_str(&vector_at(v, StrView, row)), &view);
    if (view.dimensions > 1)
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "wrong number of array subscripts");
    if (view.count > ARRAY_DIMENSIONS_MAX)
        FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED,
             "number of array dimensions (%u) exceeds the maximum allowed (%d)", view.count,
             ARRAY_DIMENSIONS_MAX);
    *count = (int32_t)view.count;
    for (uint32_t k = 0; k < view.count; k++) {
        Datum element = array_get(&view, k);
        if (element.is_null)
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "dimension values cannot be null");
        out[k] = element.int32;
    }
done:
    return st;
}

static Status fill_shape(FuncCall *call, const Vector *const *args, uint32_t row, ArrayShape *shape,
                         int64_t *elements)
{
    Status st = OK;
    int32_t bounds = 0;

    TRY(read_dimensions(call, args[1], row, shape->lengths, &shape->dimensions));
    for (int k = 0; k < ARRAY_DIMENSIONS_MAX; k++)
        shape->lower[k] = 1;
    if (call->args_count > 2) {
        TRY(read_dimensions(call, args[2], row, shape->lower, &bounds));
        if (bounds != shape->dimensions)
            FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "wrong number of array subscripts");
    }
    *elements = shape->dimensions ? 1 : 0;
    for (int k = 0; k < shape->dimensions; k++) {
        if (shape->lengths[k] < 0 || shape->lengths[k] > ARRAY_ELEMENTS_MAX ||
            *elements * shape->lengths[k] > ARRAY_ELEMENTS_MAX)
            FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED, "array size exceeds the maximum allowed (%d)",
                 ARRAY_ELEMENTS_MAX);
        *elements *= shape->lengths[k];
    }
    if (*elements == 0)
        *shape = (ArrayShape){0};
    TRY(ctx_charge(call->ctx, (uint64_t)*elements * sizeof(Datum)));
done:
    return st;
}

KERNEL_TRY_ROWS(func_array_fill, {
    Builder builder = {.scope = call->scope};
    int64_t count = 0;
    void *elements = NULL;
    TRY(fill_shape(call, args, i, &builder.shape, &count));
    TRY(scope_alloc_data(call->ctx, call->scope, (size_t)MAX(count, 1) * sizeof(Datum), &elements));
    builder.elements.data = elements;
    Datum value = element_from_vector(args[0], i);
    for (int64_t k = 0; k < count; k++) {
        if (k % 65536 == 65535)
            TRY(ctx_charge(call->ctx, 65536));
        builder.elements.data[k] = value;
    }
    TRY(finish(call, &builder, &KERNEL_RESULT(StrView)));
})

KERNEL_TRY_ROWS(func_trim_array, {
    ArrayView view;
    int32_t fewer = KERNEL_ARG(int32_t, 1);
    view_argument(args, 0, i, &view);
    int32_t length = view.dimensions ? view.lengths[0] : 0;
    if (fewer < 0 || fewer > length)
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "number of elements to trim must be between 0 and %d",
             length);
    ArrayShape shape = array_shape(&view);
    uint32_t kept = length ? view.count / (uint32_t)length * (uint32_t)(length - fewer) : 0;
    ArrayRun run = {&view, 0, kept};
    shape.lengths[0] = length - fewer;
    for (int d = 0; d < view.dimensions; d++)
        shape.lower[d] = 1;
    if (kept == 0)
        shape = (ArrayShape){0};
    TRY(splice(call, &shape, (ArrayRuns){&run, 1}, &KERNEL_RESULT(StrView)));
})

/* --- parts: array[from:to] --- */

/* A pair of bounds for each of the first dimensions; all of the others. Each line of the slice
   along the last dimension is one run. */
KERNEL_TRY_ROWS(func_array_slice, {
    ArrayView view;
    ArrayShape shape = {0};
    int64_t first[ARRAY_DIMENSIONS_MAX];
    int sliced = (int)(call->args_count - 1) / 2;
    void *memory;
    view_argument(args, 0, i, &view);
    int64_t count = view.dimensions > 0 && sliced <= view.dimensions;
    for (int d = 0; d < view.dimensions; d++) {
        int64_t from = d < sliced ? KERNEL_ARG(int32_t, 1 + 2 * d) : INT32_MIN;
        int64_t to = d < sliced ? KERNEL_ARG(int32_t, 2 + 2 * d) : INT32_MAX;
        int64_t end = MIN(to - view.lower[d] + 1, view.lengths[d]);
        first[d] = MAX(from - view.lower[d], 0);
        shape.lengths[d] = (int32_t)MAX(end - first[d], 0);
        shape.lower[d] = 1;
        count *= shape.lengths[d];
    }
    shape.dimensions = count ? view.dimensions : 0;
    uint32_t line = count ? (uint32_t)shape.lengths[view.dimensions - 1] : 1;
    TRY(scope_alloc_data(call->ctx, call->scope, (size_t)MAX(count / line, 1) * sizeof(ArrayRun),
                         &memory));
    ArrayRuns runs = {.data = memory};
    for (int64_t k = 0; k < count; k += line) {
        int64_t at = 0, stride = count;
        for (int d = 0; d < view.dimensions; d++) {
            stride /= shape.lengths[d];
            at = at * view.lengths[d] + first[d] + k / stride % shape.lengths[d];
        }
        runs.data[runs.count++] = (ArrayRun){&view, (uint32_t)at, line};
    }
    TRY(splice(call, &shape, runs, &KERNEL_RESULT(StrView)));
})

/* --- containment --- */

static bool has_element(const ArrayView *view, const Datum *wanted)
{
    for (uint32_t k = 0; k < view->count; k++) {
        Datum element = array_get(view, k);
        if (!element.is_null && datum_equal(&element, wanted))
            return true;
    }
    return false;
}

static bool has_integer(const ArrayView *view, const uint8_t *wanted)
{
    for (size_t k = 0; k < view->count; k++) {
        if (view->width == 4 ? memcmp(view->values + 4 * k, wanted, 4) == 0
                             : memcmp(view->values + 8 * k, wanted, 8) == 0)
            return true;
    }
    return false;
}

/* All (or any) of `part`'s elements are in `whole`; a NULL is in nothing. */
static Status covers(Ctx *ctx, const ArrayView *whole, const ArrayView *part, bool all,
                     uint8_t *out)
{
    Status st = OK;
    Oid type = whole->element.oid;
    bool are_integers = (type == OID_INT4 || type == OID_INT8) && part->element.oid == type &&
                        !whole->validity && !part->validity;

    *out = all;
    for (uint32_t k = 0; k < part->count && *out == all; k++) {
        TRY(ctx_charge(ctx, (uint64_t)whole->count * sizeof(Datum)));
        if (are_integers) {
            *out = has_integer(whole, part->values + (size_t)k * part->width);
            continue;
        }
        Datum element = array_get(part, k);
        *out = !element.is_null && has_element(whole, &element);
    }
done:
    return st;
}

#define CONTAINMENT(name, whole, part, all)                                                \
    KERNEL_TRY_ROWS(name, {                                                                \
        ArrayView views[2];                                                                \
        view_argument(args, 0, i, &views[0]);                                              \
        view_argument(args, 1, i, &views[1]);                                              \
        TRY(covers(call->ctx, &views[whole], &views[part], all, &KERNEL_RESULT(uint8_t))); \
    })

CONTAINMENT(func_arraycontains, 0, 1, true)
CONTAINMENT(func_arraycontained, 1, 0, true)
CONTAINMENT(func_arrayoverlap, 0, 1, false)
