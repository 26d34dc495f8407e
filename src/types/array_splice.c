// SPDX-License-Identifier: Apache-2.0
//
// One pass measures the runs, and a second copies their values, offsets and validity bits. The
// compact form is described in array.c. See array_splice.h.
#include "types/array_splice.h"

#include "types/array_editor.h"

/* Cancellation is checked after so many elements. */
#define PIECE_ELEMENTS 65536u

/* The parts of the new array, and how much of them is filled. */
typedef struct Writer {
    uint32_t width;
    uint8_t *validity; /* NULL if no element is NULL */
    uint8_t *offsets;  /* NULL if the elements have a fixed width */
    uint8_t *values;
    uint32_t count;
    size_t values_bytes;
} Writer;

static bool is_valid(const ArrayView *array, uint32_t at)
{
    return array->validity == NULL || (array->validity[at / 8] >> (at % 8) & 1);
}

static size_t value_offset(const ArrayView *array, uint32_t at)
{
    uint32_t offset;

    if (array->width)
        return (size_t)at * array->width;
    memcpy(&offset, array->offsets + (size_t)at * sizeof offset, sizeof offset);
    return offset;
}

static size_t run_bytes(ArrayRun run, uint32_t width)
{
    if (run.array == NULL || run.count == 0)
        return (size_t)run.count * width;
    return value_offset(run.array, run.first + run.count) - value_offset(run.array, run.first);
}

static bool run_has_nulls(ArrayRun run)
{
    if (run.array == NULL)
        return run.count > 0;
    for (uint32_t i = 0; run.array->validity && i < run.count; i++) {
        if (!is_valid(run.array, run.first + i))
            return true;
    }
    return false;
}

static void put_offset(Writer *writer, uint32_t at, size_t bytes)
{
    uint32_t offset = (uint32_t)bytes;

    memcpy(writer->offsets + (size_t)at * sizeof offset, &offset, sizeof offset);
}

static void copy_run(Writer *writer, ArrayRun run)
{
    size_t bytes = run_bytes(run, writer->width);
    size_t start = run.array ? value_offset(run.array, run.first) : 0;

    if (run.array)
        memcpy(writer->values + writer->values_bytes, run.array->values + start, bytes);
    else
        memset(writer->values + writer->values_bytes, 0, bytes);
    for (uint32_t i = 0; writer->offsets && i < run.count; i++) {
        size_t within = run.array ? value_offset(run.array, run.first + i) - start : 0;
        put_offset(writer, writer->count + i, writer->values_bytes + within);
    }
    for (uint32_t i = 0; writer->validity && run.array && i < run.count; i++) {
        uint32_t at = writer->count + i;
        writer->validity[at / 8] |= (uint8_t)(is_valid(run.array, run.first + i) << (at % 8));
    }
    writer->count += run.count;
    writer->values_bytes += bytes;
}

static Status copy_runs(Ctx *ctx, Writer *writer, ArrayRuns runs)
{
    Status st = OK;

    for (uint32_t i = 0; i < runs.count; i++) {
        for (uint32_t copied = 0; copied < runs.data[i].count;) {
            ArrayRun piece = runs.data[i];

            piece.first += copied;
            piece.count = MIN(piece.count - copied, PIECE_ELEMENTS);
            if ((writer->count + piece.count) / PIECE_ELEMENTS > writer->count / PIECE_ELEMENTS)
                TRY(ctx_check_cancel(ctx));
            copy_run(writer, piece);
            copied += piece.count;
        }
    }
    if (writer->offsets)
        put_offset(writer, writer->count, writer->values_bytes);
done:
    return st;
}

/* Long numerics change the form of the whole array, so their elements are packed anew. */
static Status repack(Ctx *ctx, Scope *scope, const ArrayView *result, ArrayRuns runs, StrView *out)
{
    Status st = OK;
    ArrayShape shape = array_shape(result);
    uint32_t count = 0;
    void *memory;

    TRY(scope_alloc_data(ctx, scope, result->count * sizeof(Datum), &memory));
    Datum *elements = memory;
    for (uint32_t i = 0; i < runs.count; i++) {
        ArrayRun run = runs.data[i];
        for (uint32_t k = 0; k < run.count; k++) {
            elements[count++] =
                run.array ? array_get(run.array, run.first + k) : datum_null(result->element);
            if (count % PIECE_ELEMENTS == 0)
                TRY(ctx_check_cancel(ctx));
        }
    }
    TRY(array_make(ctx, scope, result->element, &shape, elements, out));
done:
    return st;
}

static Status too_large(Ctx *ctx, size_t limit)
{
    return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                       "array size exceeds the maximum allowed (%zu)", limit);
}

Status array_splice(Ctx *ctx, Scope *scope, SqlType element, const ArrayShape *shape,
                    ArrayRuns runs, StrView *out)
{
    Status st = OK;
    ArrayView view = {.element = sql_type(element.oid), .dimensions = shape->dimensions};
    PhysType phys = type_phys(view.element);
    size_t count = 0, values_bytes = 0;
    bool has_nulls = false, has_other_form = false;
    void *start;

    view.width = phys == PHYS_STRING ? 0 : phys_size[phys];
    for (uint32_t i = 0; i < runs.count; i++) {
        ArrayRun run = runs.data[i];

        ASSERT(run.array == NULL || (size_t)run.first + run.count <= run.array->count);
        count += run.count;
        values_bytes += run_bytes(run, view.width);
        has_nulls = has_nulls || run_has_nulls(run);
        has_other_form |= run.array && run.count > 0 && run.array->width != view.width;
    }
    if (count > ARRAY_ELEMENTS_MAX)
        return too_large(ctx, ARRAY_ELEMENTS_MAX);
    view.count = (uint32_t)count;
    memcpy(view.lengths, shape->lengths, sizeof view.lengths);
    memcpy(view.lower, shape->lower, sizeof view.lower);
    if (has_other_form)
        return repack(ctx, scope, &view, runs, out);
    size_t validity_bytes = has_nulls ? (count + 7) / 8 : 0;
    size_t offsets_bytes = view.width ? 0 : (count + 1) * sizeof(uint32_t);
    size_t bytes =
        array_header_bytes(view.dimensions) + validity_bytes + offsets_bytes + values_bytes;

    if (bytes > ARRAY_BYTES_MAX)
        return too_large(ctx, ARRAY_BYTES_MAX);
    if (count > BATCH_ROWS_MAX)
        TRY(ctx_check_cancel(ctx));
    TRY(scope_alloc_data(ctx, scope, bytes, &start));
    uint8_t *body = memset(array_put_header(start, &view, has_nulls), 0, validity_bytes);
    Writer writer = {.width = view.width,
                     .validity = has_nulls ? body : NULL,
                     .offsets = view.width ? NULL : body + validity_bytes,
                     .values = body + validity_bytes + offsets_bytes};

    TRY(copy_runs(ctx, &writer, runs));
    *out = strview_make(start, bytes);
done:
    return st;
}
