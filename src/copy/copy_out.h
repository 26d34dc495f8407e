// SPDX-License-Identifier: Apache-2.0
//
// The rows of COPY TO on their way to a file or a client. The statement sets the options, the
// columns and the destination, and frees the buffer. One thread at a time.
#ifndef DBASPOT_COPY_COPY_OUT_H
#define DBASPOT_COPY_COPY_OUT_H

#include "base/compress_stream.h"
#include "copy/copy_parquet.h"
#include "os/file.h"

typedef struct CopyOut {
    const TypeIoContext *io;
    Status (*send)(void *arg, Ctx *ctx, Str data); /* to the client */
    void *send_arg;
    CopyOptions options;
    const PlannedStatement *plan; /* only the binary format needs it */
    CopyRowWriter writer;
    const RowField *columns;
    uint32_t columns_count;
    StrBuf buffer;
    File *file;                /* NULL: to the client */
    Str path;                  /* of that file */
    Compressor *compressor;    /* NULL: the path asks for none */
    Str *json_keys;            /* by column: what precedes its value */
    ParquetWriter *parquet;    /* NULL: text */
    struct ClientFile *client; /* what `parquet` writes to, unless there is a file */
    uint64_t offset;
    uint64_t rows;
} CopyOut;

/* Sets the plan, and its result as the columns. */
void copy_out_describe(Scope *scope, CopyOut *out, const PlannedStatement *plan);
/* Writes what comes before the rows. */
Status copy_out_begin(Ctx *ctx, Scope *scope, CopyOut *out);
/* An ExecSink's function, whose argument is the CopyOut. */
Status copy_out_batch(void *arg, Ctx *ctx, const Batch *batch);
Status copy_out_end(Ctx *ctx, CopyOut *out);

#endif
