// SPDX-License-Identifier: Apache-2.0
//
// A block of the log: records of the commit stream, compressed and sealed. A segment, like a head's
// tail, is a sequence of blocks. A large transaction spans blocks and segments. Any thread.
#ifndef DBASPOT_BUCKET_FORMAT_BLOCK_H
#define DBASPOT_BUCKET_FORMAT_BLOCK_H

#include "bucket/format/envelope.h"
#include "bucket/format/seal.h"
#include "storage/relation.h"

#define LOG_BLOCK_BYTES_MAX ((size_t)256 << 20)

typedef struct LogBlock {
    Timestamp after_ts;   /* earlier blocks have all commits up to here */
    Timestamp through_ts; /* the same with this block */
    Timestamp last_ts;    /* the later of that and the commit of its last record's transaction */
    uint32_t part;        /* how many blocks before it have records of its first transaction */
    /* Set by log_block_take. */
    const char *start;
    ByteReader rest;
} LogBlock;

Status log_block_put(Ctx *ctx, const Sealer *sealer, const LogBlock *block, Str records,
                     StrBuf *out);
/* Takes one off the front of *rest. It needs no key, and its fields are not proved yet. */
Status log_block_take(Ctx *ctx, const char *name, Str *rest, LogBlock *out);
/* Proves its fields, and replaces the contents of `records`. */
Status log_block_open(Ctx *ctx, Sealer *sealer, const char *name, const LogBlock *block,
                      StrBuf *records);

#endif
