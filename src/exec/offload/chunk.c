// SPDX-License-Identifier: Apache-2.0
//
// Encodes vectors as device words. Numbers are sent as they are. Other values stay on the host in a
// dictionary, and the device gets their positions. See chunk.h.
#include "exec/offload/chunk.h"

#include "base/map.h"
#include "base/memory.h"
#include "types/decimal/scaled.h"

#include <math.h>

Status chunk_refuse_value(Ctx *ctx)
{
    return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "a value is outside the device's range");
}

bool chunk_number_word(const Vector *v, uint32_t row, int scale, uint64_t *out)
{
    int128_t number = 0;
    double real = 0;

    if (type_is_scaled(v->type) && scaled_load(v, vector_index(v, row)) == SCALED_NAN)
        return false;
    switch (v->phys) {
    case PHYS_BOOL: number = vector_at(v, uint8_t, row); break;
    case PHYS_INT16: number = vector_at(v, int16_t, row); break;
    case PHYS_INT32: number = vector_at(v, int32_t, row); break;
    case PHYS_INT64: number = vector_at(v, int64_t, row); break;
    case PHYS_INT128: number = vector_at(v, int128_t, row); break;
    case PHYS_NUMERIC:
        if (vector_at(v, Numeric, row).kind != NUMERIC_FINITE ||
            vector_at(v, Numeric, row).scale != scale)
            return false;
        number = vector_at(v, Numeric, row).coefficient;
        break;
    default:
        real = v->phys == PHYS_FLOAT32 ? vector_at(v, float, row) : vector_at(v, double, row);
        memcpy(out, &real, sizeof real);
        return isfinite(real);
    }
    *out = (uint64_t)number;
    return number == (int64_t)number;
}

// --- dictionaries -------------------------------------------------------------------------------

Dictionary *dictionary_new(void)
{
    Scope *scope = scope_open(NULL, "device dictionary");
    Dictionary *self = scope_new(scope, Dictionary);

    self->scope = scope;
    self->count = 1;
    self->capacity = 16;
    self->values = memset(mem_alloc(self->capacity * sizeof(Numeric)), 0, sizeof(Numeric));
    self->codes = strmap_new(scope);
    return self;
}

void dictionary_free(void *dictionary)
{
    Dictionary *self = dictionary;

    if (self == NULL)
        return;
    mem_free(self->values);
    scope_close(self->scope);
}

static Status dictionary_code(Ctx *ctx, Dictionary *self, bool is_unique, const Vector *v,
                              uint32_t row, uint32_t *out)
{
    enum { MAP_ENTRY_BYTES = 64 };
    size_t size = phys_size[v->phys];
    const char *value = (const char *)v->values + vector_index(v, row) * size;
    Str text = is_unique ? strview_str((const StrView *)value) : (Str){0};

    *out = is_unique ? (uint32_t)(uintptr_t)strmap_get(self->codes, text) : 0;
    if (*out)
        return OK;
    if (self->count == self->capacity) {
        self->capacity *= 2;
        self->values = mem_realloc(self->values, self->capacity * size);
    }
    *out = self->count++;
    void *kept = memcpy((char *)self->values + *out * size, value, size);
    const StrView *payload = value_payload(v->phys, kept);
    self->bytes += size + (payload ? payload->len : 0) + (is_unique ? MAP_ENTRY_BYTES : 0);
    if (!is_unique)
        return value_own(ctx, self->scope, v->phys, kept);
    text = str_copy(self->scope, text);
    *(StrView *)kept = strview_make(text.ptr, text.len);
    strmap_put(self->codes, text, (void *)(uintptr_t)*out); /* NOLINT: a number */
    return OK;
}

// --- building -----------------------------------------------------------------------------------

static void free_own(void *builder)
{
    dictionary_free(((ChunkBuilder *)builder)->own);
}

ChunkBuilder *chunk_builder_new(Scope *scope, GpuDevice *device, const FusedColumn *column,
                                Dictionary *shared)
{
    ChunkBuilder *self = scope_new(scope, ChunkBuilder);

    *self = (ChunkBuilder){.scope = scope, .device = device, .column = column, .shared = shared};
    scope_defer(scope, free_own, self);
    return self;
}

static Status too_large(Ctx *ctx)
{
    return error_raise(ctx, E_OUT_OF_MEMORY, "a column does not fit into the device's memory");
}

static Status grow(Ctx *ctx, ChunkBuilder *self, uint32_t rows)
{
    Status st = OK;
    size_t capacity = MAX((size_t)self->capacity * 2, BATCH_ROWS_MAX), width = self->column->width;
    void *values, *nulls;

    if (self->rows + rows <= self->capacity)
        return OK;
    if (self->capacity * width > self->device->budget_bytes || capacity > INT32_MAX)
        return too_large(ctx);
    TRY(scope_alloc_data(ctx, self->scope, capacity * width, &values));
    TRY(scope_alloc_data(ctx, self->scope, capacity / 8, &nulls));
    memset(nulls, 0, capacity / 8);
    if (self->rows) {
        memcpy(values, self->values, self->rows * width);
        memcpy(nulls, self->nulls, self->capacity / 8);
    }
    self->values = values;
    self->nulls = nulls;
    self->capacity = (uint32_t)capacity;
done:
    return st;
}

Status chunk_append(Ctx *ctx, ChunkBuilder *builder, const Vector *v, uint32_t rows)
{
    Status st = OK;
    WordForm form = builder->column->form;
    size_t width = builder->column->width;

    TRY(grow(ctx, builder, rows));
    if (form > FORM_DOUBLE && !builder->shared && !builder->own)
        builder->own = dictionary_new();
    Dictionary *dictionary = builder->shared ? builder->shared : builder->own;
    char *to = builder->values + builder->rows * width;
    if (form == FORM_INT && v->form == VECTOR_FLAT && !v->validity && phys_size[v->phys] == width &&
        !(type_is_scaled(v->type) && scaled_has_nan(v, rows))) {
        memcpy(to, v->values, rows * width);
        builder->rows += rows;
        return OK;
    }
    for (uint32_t row = 0; row < rows; row++, builder->rows++) {
        uint64_t word = 0;
        uint32_t code = 0;

        if (vector_is_null(v, row)) {
            bitmap_set(builder->nulls, builder->rows);
            builder->has_nulls = true;
        } else if (form > FORM_DOUBLE) {
            TRY(dictionary_code(ctx, dictionary, form == FORM_CODE, v, row, &code));
        } else if (!chunk_number_word(v, row, 0, &word)) {
            return chunk_refuse_value(ctx);
        }
        if (width == sizeof word)
            ((uint64_t *)to)[row] = word;
        else
            ((uint32_t *)to)[row] = code | (uint32_t)word;
    }
    if (dictionary &&
        (dictionary->bytes > builder->device->budget_bytes / 4 || dictionary->count > INT32_MAX))
        return too_large(ctx);
done:
    return st;
}

Status chunk_finish(Ctx *ctx, ChunkBuilder *builder, DeviceChunk *out)
{
    Status st = OK;
    GpuDevice *device = builder->device;
    Str values = {builder->values, (size_t)builder->rows * builder->column->width};
    Str nulls = {(const char *)builder->nulls, builder->has_nulls ? (builder->rows + 7) / 8 : 0};

    *out = (DeviceChunk){.device = device,
                         .rows = builder->rows,
                         .nulls_at = nulls.len ? values.len : 0,
                         .dictionary = builder->own};
    builder->own = NULL;
    if (out->dictionary) {
        TRY(cache_reserve(ctx, device, out->dictionary->bytes));
        out->host_bytes = out->dictionary->bytes;
    }
    TRY(cache_buffer_new(ctx, device, values.len + nulls.len, &out->buffer));
    TRY(gpu_write(ctx, device, out->buffer, 0, values));
    TRY(gpu_write(ctx, device, out->buffer, values.len, nulls));
    if (nulls.len)
        memset(builder->nulls, 0, nulls.len);
    builder->rows = 0;
    builder->has_nulls = false;
done:
    return st;
}

void chunk_free(DeviceChunk *chunk)
{
    if (chunk->device == NULL)
        return;
    gpu_buffer_free(chunk->device, &chunk->buffer);
    gpu_release(chunk->device, chunk->host_bytes);
    dictionary_free(chunk->dictionary);
    *chunk = (DeviceChunk){0};
}
