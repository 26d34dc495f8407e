// SPDX-License-Identifier: Apache-2.0
//
// Batches as Arrow arrays. Columns whose vectors lie as Arrow wants them leave without a copy; the
// others are converted into the same scope, which the last released array closes. Any thread.
#include "capi/arrow/arrow.h"

#include "capi/capi_int.h"
#include "types/array.h"
#include "types/decimal/scaled.h"

/* What an array and its children share: a consumer may release the parent and keep a child. */
struct ArrowOwner {
    _Atomic uint32_t refs;
    Scope *scope;
};

ArrowOwner *arrow_owner_new(Scope *scope)
{
    ArrowOwner *owner = scope_new(scope, ArrowOwner);

    owner->scope = scope;
    return owner;
}

static void release_array(struct ArrowArray *array)
{
    ArrowOwner *owner = array->private_data;

    for (int64_t i = 0; i < array->n_children; i++) {
        if (array->children[i]->release)
            array->children[i]->release(array->children[i]);
    }
    array->release = NULL;
    if (atomic_fetch_sub(&owner->refs, 1) == 1)
        scope_close(owner->scope);
}

void arrow_make_array(ArrowOwner *owner, int64_t rows, uint32_t buffers, uint32_t children,
                      struct ArrowArray *out)
{
    struct ArrowArray *structs = scope_new_array(owner->scope, struct ArrowArray, children + 1);

    *out = (struct ArrowArray){
        .length = rows,
        .n_buffers = buffers,
        .n_children = children,
        .buffers = scope_new_array(owner->scope, const void *, buffers + 1),
        .children = scope_new_array(owner->scope, struct ArrowArray *, children + 1),
        .release = release_array,
        .private_data = owner,
    };
    for (uint32_t i = 0; i < children; i++)
        out->children[i] = &structs[i];
    atomic_fetch_add(&owner->refs, 1);
}

// --- values -------------------------------------------------------------------------------------

typedef struct Export {
    Ctx *ctx;
    ArrowOwner *owner;
    const TypeIoContext *io;
    bool passes_nan;
} Export;

static Status new_buffer(Export *e, size_t bytes, void **out)
{
    return scope_alloc_data(e->ctx, e->owner->scope, MAX(bytes, 8), out);
}

static Status export_bits(Export *e, const Vector *v, uint32_t rows, const void **out)
{
    Status st = OK;
    const uint8_t *values = v->values;
    void *bits;

    TRY(new_buffer(e, bitmap_words(rows) * sizeof(uint64_t), &bits));
    memset(bits, 0, bitmap_words(rows) * sizeof(uint64_t));
    for (uint32_t row = 0; row < rows; row++) {
        if (values[row])
            bitmap_set(bits, row);
    }
    *out = bits;
done:
    return st;
}

/* In place: the vectors are nobody else's any more. */
static void export_times(ArrowForm form, const Vector *v, uint32_t rows)
{
    for (uint32_t row = 0; row < rows; row++) {
        if (form == ARROW_DATE)
            vector_flat(v, int32_t)[row] = date_to_1970(vector_flat(v, int32_t)[row]);
        else
            vector_flat(v, int64_t)[row] = timestamp_to_1970(vector_flat(v, int64_t)[row]);
    }
}

/* Arrow's order is months, days, nanoseconds in 16 bytes, as many as ours have. */
static Status export_intervals(Export *e, const Vector *v, uint32_t rows)
{
    Status st = OK;
    Interval *values = v->values;

    for (uint32_t row = 0; row < rows; row++) {
        Interval value = values[row];
        int64_t ns = 0;
        if (!vector_is_null(v, row) && __builtin_mul_overflow(value.us, 1000, &ns))
            FAIL(e->ctx, E_INTERVAL_OVERFLOW, "interval out of range for Arrow's nanoseconds");
        memcpy((char *)&values[row], &value.months, 4);
        memcpy((char *)&values[row] + 4, &value.days, 4);
        memcpy((char *)&values[row] + 8, &ns, 8);
    }
done:
    return st;
}

static Status export_decimals(Export *e, const Vector *v, uint32_t rows, const void **out)
{
    Status st = OK;
    void *wide;

    *out = v->values;
    if (!e->passes_nan && scaled_has_nan(v, rows))
        FAIL(e->ctx, E_FEATURE_NOT_SUPPORTED,
             "Arrow's decimals have no NaN; cast the column to float8 or text");
    if (v->phys == PHYS_INT128)
        goto done;
    TRY(new_buffer(e, (size_t)rows * sizeof(int128_t), &wide));
    for (uint32_t row = 0; row < rows; row++)
        ((int128_t *)wide)[row] = scaled_load(v, row);
    *out = wide;
done:
    return st;
}

/* Offsets and bytes; `text`: the text form is wanted, not the bytes themselves. */
static Status export_strings(Export *e, const Vector *v, uint32_t rows, bool text, const void **out)
{
    Status st = OK;
    void *offsets, *bytes;
    StrBuf all;

    strbuf_init(&all);
    TRY(new_buffer(e, ((size_t)rows + 1) * sizeof(int32_t), &offsets));
    ((int32_t *)offsets)[0] = 0;
    for (uint32_t row = 0; row < rows; row++) {
        if (vector_is_null(v, row))
            ;
        else if (text)
            type_output(&all, v->type, v, row, e->io);
        else
            strbuf_append_str(&all, strview_str(&vector_flat(v, StrView)[row]));
        if (all.len > INT32_MAX)
            FAIL(e->ctx, E_PROGRAM_LIMIT_EXCEEDED, "a batch's strings take more than 2 GB");
        ((int32_t *)offsets)[row + 1] = (int32_t)all.len;
    }
    TRY(new_buffer(e, all.len, &bytes));
    if (all.len)
        memcpy(bytes, all.ptr, all.len);
    out[0] = offsets;
    out[1] = bytes;
done:
    strbuf_free(&all);
    return st;
}

// --- lists --------------------------------------------------------------------------------------

static Status export_column(Export *e, const Vector *v, uint32_t rows, struct ArrowArray *out);

static Status count_elements(Export *e, const Vector *v, uint32_t rows, int32_t *offsets)
{
    Status st = OK;
    uint64_t count = 0;

    for (uint32_t row = 0; row < rows; row++) {
        offsets[row] = (int32_t)count;
        if (vector_is_null(v, row))
            continue;
        ArrayView array;
        array_view(strview_str(&vector_flat(v, StrView)[row]), &array);
        if (array.dimensions > 1) {
            st = error_raise(e->ctx, E_FEATURE_NOT_SUPPORTED,
                             "an array of %d dimensions is not a list", array.dimensions);
            error_hint(e->ctx, "Cast the column to text, or unnest it.");
            goto done;
        }
        count += array.count;
        if (count > INT32_MAX)
            FAIL(e->ctx, E_PROGRAM_LIMIT_EXCEEDED, "a batch's arrays have more than 2^31 elements");
    }
    offsets[rows] = (int32_t)count;
done:
    return st;
}

static Status export_list(Export *e, const Vector *v, uint32_t rows, struct ArrowArray *out)
{
    Status st = OK;
    Scope *scope = e->owner->scope;
    void *offsets, *values;
    Vector items;
    uint32_t at = 0;

    TRY(new_buffer(e, ((size_t)rows + 1) * sizeof(int32_t), &offsets));
    TRY(count_elements(e, v, rows, offsets));
    uint32_t count = (uint32_t)((int32_t *)offsets)[rows];
    vector_init_flat(&items, scope, arrow_item_type(v->type), 0);
    TRY(new_buffer(e, (size_t)count * phys_size[items.phys], &values));
    items.values = values;
    for (uint32_t row = 0; row < rows; row++) {
        ArrayView array;
        if (vector_is_null(v, row))
            continue;
        array_view(strview_str(&vector_flat(v, StrView)[row]), &array);
        for (uint32_t i = 0; i < array.count; i++, at++) {
            Datum item = array_get(&array, i);
            memcpy((char *)values + (size_t)at * phys_size[items.phys], item.bytes,
                   phys_size[items.phys]);
            if (item.is_null)
                bitmap_clear(vector_make_validity(&items, scope, count), at);
        }
    }
    out->buffers[1] = offsets;
    TRY(export_column(e, &items, count, out->children[0]));
done:
    return st;
}

// --- columns ------------------------------------------------------------------------------------

static Status export_column(Export *e, const Vector *v, uint32_t rows, struct ArrowArray *out)
{
    Status st = OK;
    char format[ARROW_FORMAT_MAX];
    ArrowForm form = arrow_form(v->type, format);
    bool is_string = form == ARROW_BYTES || form == ARROW_TEXT;

    arrow_make_array(e->owner, rows, is_string ? 3 : 2, form == ARROW_LIST, out);
    out->null_count = v->validity ? -1 : 0;
    out->buffers[0] = v->validity;
    out->buffers[1] = v->values;
    switch (form) {
    case ARROW_AS_IS: break;
    case ARROW_BITS: TRY(export_bits(e, v, rows, &out->buffers[1])); break;
    case ARROW_DATE:
    case ARROW_TIMESTAMP: export_times(form, v, rows); break;
    case ARROW_INTERVAL: TRY(export_intervals(e, v, rows)); break;
    case ARROW_DECIMAL: TRY(export_decimals(e, v, rows, &out->buffers[1])); break;
    case ARROW_BYTES:
    case ARROW_TEXT: TRY(export_strings(e, v, rows, form == ARROW_TEXT, &out->buffers[1])); break;
    case ARROW_LIST: TRY(export_list(e, v, rows, out)); break;
    }
done:
    return st;
}

Status arrow_export_batch(Ctx *ctx, Scope *scope, const Batch *batch, const TypeIoContext *io,
                          bool passes_nan, struct ArrowArray *out)
{
    Status st = OK;
    ArrowOwner *owner = arrow_owner_new(scope);
    Export e = {ctx, owner, io, passes_nan};

    arrow_make_array(owner, batch->rows_count, 1, batch->columns_count, out);
    for (uint32_t i = 0; i < batch->columns_count; i++)
        TRY(export_column(&e, &batch->columns[i], batch->rows_count, out->children[i]));
done:
    if (st != OK)
        out->release(out);
    return st;
}
