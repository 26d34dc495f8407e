// SPDX-License-Identifier: Apache-2.0
//
// A column chunk as tier 2 keeps it: one column of one row group, lightly encoded. Integers are
// differences from the least one in 0, 1, 2, 4 or 8 bytes, strings are numbers in a dictionary or
// bytes one after the other; they become vectors a batch at a time and are never stored wide.
// Immutable once made; any thread.
#ifndef DBASPOT_STORAGE_CACHE_CHUNK_H
#define DBASPOT_STORAGE_CACHE_CHUNK_H

#include "types/vector.h"

typedef enum ChunkForm {
    CHUNK_PLAIN,    /* values as they lie in a vector */
    CHUNK_INTEGERS, /* unsigned differences from `base` */
    CHUNK_CODES,    /* strings: indexes into the dictionary */
    CHUNK_STRINGS   /* bytes one after the other */
} ChunkForm;

/* How evenly the keys of a chunk are spread, as those of integers mostly are: a first guess of
   where one is. */
typedef struct KeySpread {
    size_t shared; /* bytes that all keys begin with */
    uint64_t first;
    double rows_per_step;
    /* They are numbers without a gap: a row's is (what follows the shared bytes - first) >> shift,
       and nothing needs to be looked at. */
    bool is_dense;
    uint8_t shift;
} KeySpread;

typedef struct Chunk {
    SqlType type;
    uint8_t phys;
    uint8_t form;   /* ChunkForm */
    uint8_t width;  /* INTEGERS, CODES: bytes a row; 0: all rows have the same */
    bool is_costly; /* it takes far longer to make than a decoded column, so the cache prefers it */
    uint32_t rows_count;
    int64_t base;
    const void *values;       /* PLAIN, INTEGERS, CODES */
    const uint64_t *validity; /* by row, NULL: no NULLs; CODES: of the dictionary */
    const StrView *dictionary;
    uint32_t dictionary_count;
    /* STRINGS: the bytes, with 16 readable ones after them; ends by row, or NULL: each string
       has `length` bytes. */
    const char *bytes;
    const uint32_t *ends;
    uint32_t length;
    KeySpread spread; /* of a file's keys */
} Chunk;

/* Encodes rows [0, rows) of a vector; all memory lies in `scope`, charged to its budget. */
Status chunk_make(Ctx *ctx, Scope *scope, const Vector *v, uint32_t rows, Chunk *out);

/* What a vector made of a chunk may need. */
typedef struct ChunkBuffer {
    void *values;
    uint32_t *indexes;
    uint64_t *validity;
} ChunkBuffer;

/* For up to `rows` rows. */
void chunk_buffer_init(ChunkBuffer *out, Scope *scope, SqlType type, uint32_t rows);

/* Copies the rows of `from` that are named (NULL: the first `count`) into the buffer, as a flat
   vector. Strings still point to their bytes. */
void chunk_buffer_gather(const ChunkBuffer *buffer, const Vector *from, const uint32_t *rows,
                         uint32_t count, Vector *out);

/* Rows [first, first + count) as a vector. It lives as long as the chunk and until the buffer is
   used again. */
void chunk_read(const Chunk *chunk, uint32_t first, uint32_t count, const ChunkBuffer *buffer,
                Vector *out);
/* The same for the rows that are named. */
void chunk_gather(const Chunk *chunk, const uint32_t *rows, uint32_t count,
                  const ChunkBuffer *buffer, Vector *out);
/* Starts to fetch what chunk_gather will read, so that the misses of several columns overlap. */
void chunk_prefetch(const Chunk *chunk, const uint32_t *rows, uint32_t count);
/* A while after that, the same for the bytes of strings. */
void chunk_prefetch_strings(const Chunk *chunk, const uint32_t *rows, uint32_t count);

/* The number of v[row] in the dictionary of a chunk of codes; its length: it is not there. */
uint32_t chunk_find_code(const Chunk *chunk, const Vector *v, uint32_t row);

/* One string; REQUIRES: a string chunk, not NULL. */
static inline Str chunk_string(const Chunk *chunk, uint32_t row)
{
    if (chunk->form == CHUNK_STRINGS) {
        if (!chunk->ends)
            return str_make(chunk->bytes + (size_t)row * chunk->length, chunk->length);
        uint32_t start = row ? chunk->ends[row - 1] : 0;
        return str_make(chunk->bytes + start, chunk->ends[row] - start);
    }
    uint32_t code = chunk->width == 0   ? 0
                    : chunk->width == 1 ? ((const uint8_t *)chunk->values)[row]
                    : chunk->width == 2 ? ((const uint16_t *)chunk->values)[row]
                                        : ((const uint32_t *)chunk->values)[row];
    return strview_str(&chunk->dictionary[code]);
}

#endif
