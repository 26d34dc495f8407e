// SPDX-License-Identifier: Apache-2.0
//
// Temporary files of queries. They have no name, so a crash leaves nothing behind. Together they
// take at most half of the descriptors that the process may open, since the log fails for good if
// it cannot open its next segment. One thread appends to a file at a time; any may read it.
#ifndef DBASPOT_EXEC_TEMP_FILE_H
#define DBASPOT_EXEC_TEMP_FILE_H

#include "exec/usage.h"
#include "os/file.h"
#include "txn/quota.h"

#define TEMP_SPACE_UNLIMITED (-1)

/* The temporary files of a session, or of a fragment. It outlives them. */
typedef struct TempSpace {
    _Atomic int64_t bytes_max;                  /* temp_file_limit; negative: none */
    _Atomic int64_t bytes;                      /* of the open files */
    _Atomic uint64_t written_bytes, read_bytes; /* since the owner last cleared them */
    const UsageHandle *usage;                   /* NULL: not counted */
} TempSpace;

/* Where a file is made, and what it counts against. */
typedef struct TempPlace {
    Files *files;
    const char *dir;
    TempSpace *space; /* may be NULL */
    QuotaSpill quota;
} TempPlace;

typedef struct TempFile TempFile;

/* Makes the directory if it is missing. *out is NULL after an error. */
Status temp_file_open(Ctx *ctx, const TempPlace *place, TempFile **out);
/* *at is where the bytes lie. 53400 beyond temp_file_limit, 53100 beyond a tenant's allowance. */
Status temp_file_append(Ctx *ctx, TempFile *file, Str bytes, uint64_t *at);
Status temp_file_read(Ctx *ctx, const TempFile *file, uint64_t at, void *to, size_t bytes);
/* NULL allowed. */
void temp_file_close(TempFile *file);

#endif
