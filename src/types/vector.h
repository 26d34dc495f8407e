// SPDX-License-Identifier: Apache-2.0
//
// Vectors and batches: the unit of execution, in Arrow's layout (validity bitmap with 1 = valid,
// contiguous little-endian values; booleans are bytes). A vector is flat, constant (one value for
// all rows) or a dictionary (indexes into a flat vector: what a filter leaves). Vectors are cheap
// descriptors: their buffers belong to the batch's scope, to a pinned storage view, or to whoever
// the producer says, and live until the producer's next batch; a pipeline breaker copies.
// A NULL row's value bytes are initialised but meaningless. One thread at a time.
#ifndef DBASPOT_TYPES_VECTOR_H
#define DBASPOT_TYPES_VECTOR_H

#include "base/scope.h"
#include "types/type.h"
#include "types/value.h"

#define BATCH_ROWS_MAX 2048

typedef enum VectorForm { VECTOR_FLAT, VECTOR_CONST, VECTOR_DICT } VectorForm;

typedef struct Vector {
    SqlType type;
    uint8_t phys; /* PhysType, = type_phys(type) */
    uint8_t form; /* VectorForm */
    /* FLAT: one bit a row; CONST: bit 0; DICT: of the base, by index. NULL = no NULLs. */
    uint64_t *validity;
    /* FLAT: values by row; CONST: one value; DICT: the base's values. */
    void *values;
    /* DICT: row -> index into values and validity. */
    const uint32_t *indexes;
} Vector;

typedef struct Batch {
    uint32_t rows_count;
    uint32_t columns_count;
    Vector *columns;
} Batch;

static inline bool bitmap_get(const uint64_t *bits, uint32_t at)
{
    return (bits[at >> 6] >> (at & 63)) & 1;
}

static inline void bitmap_set(uint64_t *bits, uint32_t at)
{
    bits[at >> 6] |= 1ULL << (at & 63);
}

static inline void bitmap_clear(uint64_t *bits, uint32_t at)
{
    bits[at >> 6] &= ~(1ULL << (at & 63));
}

static inline size_t bitmap_words(uint32_t rows)
{
    return (rows + 63) / 64;
}

/* Where row `row` lies in values and validity. */
static inline uint32_t vector_index(const Vector *v, uint32_t row)
{
    return v->form == VECTOR_FLAT ? row : v->form == VECTOR_CONST ? 0 : v->indexes[row];
}

static inline bool vector_is_null(const Vector *v, uint32_t row)
{
    return v->validity && !bitmap_get(v->validity, vector_index(v, row));
}

/* The value of type T at `row`; NULL rows give meaningless bytes. */
#define vector_at(v, T, row) (((const T *)(v)->values)[vector_index((v), (row))])

/* The values array of a flat vector, to be written. */
#define vector_flat(v, T) ((T *)(v)->values)

/* True if values of this form can point to bytes outside their vector. */
static inline bool phys_has_payload(PhysType phys)
{
    return phys == PHYS_STRING || phys == PHYS_NUMERIC;
}

/* The view of a value's out-of-line bytes, NULL if it has none. Whoever keeps a value copies these
   bytes and sets the view's `ptr` (TYPES-5). REQUIRES: the value is not NULL. */
static inline StrView *value_payload(PhysType phys, const void *value)
{
    bool has = phys == PHYS_STRING
                   ? ((const StrView *)value)->len > STRVIEW_INLINE_MAX
                   : phys == PHYS_NUMERIC && ((const Numeric *)value)->kind == NUMERIC_LONG;

    return has ? (StrView *)value : NULL;
}

/* The same for any row of a vector. */
static inline StrView *vector_payload(const Vector *v, uint32_t row)
{
    if (!phys_has_payload(v->phys) || vector_is_null(v, row))
        return NULL;
    return value_payload(v->phys, (const char *)v->values +
                                      (size_t)vector_index(v, row) * phys_size[v->phys]);
}

/* Copies the out-of-line bytes of a value, if any, into `scope`. REQUIRES: it is not NULL. */
Status value_own(Ctx *ctx, Scope *scope, PhysType phys, void *value);
/* The same for rows [first, first + rows) of a flat vector; NULL rows lose their pointers. */
Status vector_own(Ctx *ctx, Scope *scope, Vector *v, uint32_t first, uint32_t rows);

/* A flat vector with room for `rows` values, no NULLs yet (validity NULL). */
void vector_init_flat(Vector *out, Scope *scope, SqlType type, uint32_t rows);
/* Gives a flat vector a validity bitmap of all-valid bits if it has none; returns it. */
uint64_t *vector_make_validity(Vector *v, Scope *scope, uint32_t rows);
/* A constant; `value` is copied (string bytes are not), NULL = SQL NULL. */
void vector_init_const(Vector *out, Scope *scope, SqlType type, const void *value);
/* `out` shows rows indexes[0..] of `v`: shares buffers; dictionaries over dictionaries are
   composed. */
void vector_slice(Vector *out, Scope *scope, const Vector *v, const uint32_t *indexes,
                  uint32_t rows);
/* A flat copy of rows [0, rows), strings' bytes copied too if `deep`. */
Status vector_copy_flat(Ctx *ctx, Scope *scope, const Vector *v, uint32_t rows, bool deep,
                        Vector *out);
/* Slices every column; `out->columns` is allocated in `scope`. */
void batch_slice(Batch *out, Scope *scope, const Batch *batch, const uint32_t *indexes,
                 uint32_t rows);
/* Rows [first, first + rows) of a batch, sharing buffers. */
void batch_range(Batch *out, Scope *scope, const Batch *batch, uint32_t first, uint32_t rows);

#endif
