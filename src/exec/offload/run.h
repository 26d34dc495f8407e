// SPDX-License-Identifier: Apache-2.0
//
// One execution of a fused pipeline on the device. inputs.c feeds it, launch.c runs the kernel and
// output.c turns its entries into rows. The thread that runs the query.
#ifndef DBASPOT_EXEC_OFFLOAD_RUN_H
#define DBASPOT_EXEC_OFFLOAD_RUN_H

#include "exec/eval/eval.h"
#include "exec/offload/chunk.h"
#include "exec/row_store.h"

typedef struct DeviceRun {
    Query *query;
    Scope *scope;
    const Fused *fused;
    GpuDevice *device;
    GpuKernel *kernel;
    uint64_t *params;
    GpuBuffer params_buffer, output;
    GpuBuffer tables[FUSED_JOINS_MAX + 1];        /* by input */
    DeviceChunk own[FUSED_COLUMNS_MAX];           /* chunks that are not cached */
    const DeviceChunk *chunks[FUSED_COLUMNS_MAX]; /* what the next launch reads */
    CachedColumn *cached[FUSED_COLUMNS_MAX];      /* NULL: the column is not kept */
    Dictionary **dictionaries;
    uint64_t capacity; /* entries of the output */
    uint32_t span;     /* rows a launch */
    RowStore *rows;    /* the result, or partial groups */
} DeviceRun;

/* inputs.c: the rows of a table that one chunk holds. */
uint32_t inputs_chunk_rows(const GpuDevice *device);
/* Looks the columns of input 0 up in the cache. False if the snapshot cannot use it. */
bool inputs_find_cached(Scope *scope, const Fused *fused, const ExecEnv *env, CachedColumn **out);
/* Computes the pipeline's rows into `scope`. Nothing has been passed on if it fails. */
Status inputs_run(Query *query, Scope *scope, const Fused *fused, GpuDevice *device,
                  RowStore **out);

/* launch.c: builds the hash table of an input whose chunks are set. */
Status launch_build(DeviceRun *run, uint32_t input, uint32_t rows);
/* Runs the pipeline over the current chunks of input 0. */
Status launch_chunk(DeviceRun *run, uint32_t rows);

/* output.c: an empty store of the right types. */
RowStore *output_store_new(Scope *scope, const Fused *fused);
Status output_add(DeviceRun *run, const uint64_t *entries, uint32_t count);
/* Adds the steps that push the stored rows, merged if they are groups, into `to`. */
Status output_build(Query *query, const Fused *fused, RowStore *rows, Stage *to);

#endif
