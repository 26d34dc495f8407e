// SPDX-License-Identifier: Apache-2.0
//
// Columns on the device, in chunks: encoding vectors into them, and the cache that keeps a table's
// columns between statements. A builder belongs to one thread; finished chunks are immutable.
#ifndef DBASPOT_EXEC_OFFLOAD_CHUNK_H
#define DBASPOT_EXEC_OFFLOAD_CHUNK_H

#include "exec/offload/fused.h"
#include "gpu/gpu.h"
#include "storage/table/table_changes.h"

/* The values behind codes and handles. Code 0 is NULL. */
typedef struct Dictionary {
    Scope *scope;
    void *values;
    uint32_t count, capacity;
    size_t bytes;
    struct StrMap *codes;
} Dictionary;

typedef struct DeviceChunk {
    GpuDevice *device;
    GpuBuffer buffer;
    uint32_t rows;
    uint64_t nulls_at;      /* the offset of its bitmap; 0: none */
    Dictionary *dictionary; /* its own, or NULL */
    size_t host_bytes;      /* of that; they count against the device's budget too */
} DeviceChunk;

typedef struct ChunkBuilder {
    Scope *scope;
    GpuDevice *device;
    const FusedColumn *column;
    Dictionary *shared, *own;
    char *values;
    uint64_t *nulls;
    uint32_t rows, capacity;
    bool has_nulls;
} ChunkBuilder;

/* Raises the error that makes the CPU take over because of a value. */
Status chunk_refuse_value(Ctx *ctx);
/* A number as a word, at that scale. False if it has none. */
bool chunk_number_word(const Vector *v, uint32_t row, int scale, uint64_t *out);
Dictionary *dictionary_new(void);
void dictionary_free(void *dictionary);

/* The builder's memory belongs to `scope`. `shared` may be NULL. */
ChunkBuilder *chunk_builder_new(Scope *scope, GpuDevice *device, const FusedColumn *column,
                                Dictionary *shared);
Status chunk_append(Ctx *ctx, ChunkBuilder *builder, const Vector *v, uint32_t rows);
/* Sends the rows to the device and empties the builder. The caller frees *out, also on failure. */
Status chunk_finish(Ctx *ctx, ChunkBuilder *builder, DeviceChunk *out);
void chunk_free(DeviceChunk *chunk);

// --- cache.c ------------------------------------------------------------------------------------

/* All chunks of an expression over one version of a table. */
typedef struct CachedColumn {
    struct CachedColumn *next;
    Scope *scope;
    uint32_t holders;
    bool is_listed;
    TableVersion version;
    WordForm form;
    Expr *expr; /* its columns' ids are those of the table */
    ARRAY(DeviceChunk) chunks;
} CachedColumn;

/* Evicts columns until the bytes fit the device's budget; E_OUT_OF_MEMORY if they do not. */
Status cache_reserve(Ctx *ctx, GpuDevice *device, size_t bytes);
Status cache_buffer_new(Ctx *ctx, GpuDevice *device, size_t bytes, GpuBuffer *out);
/* The column of a scan at this version: from the cache if `is_listed`, else new and empty. NULL if
   its values depend on more than the table. It is held until `scope` ends. `params` may be NULL. */
CachedColumn *cache_column(Scope *scope, const Plan *scan, TableVersion version,
                           const FusedColumn *column, const Datum *params);
/* Makes a complete new column available to other statements. */
void cache_publish(CachedColumn *column);
void cache_drop_chunks(CachedColumn *column);

#endif
