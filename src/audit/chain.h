// SPDX-License-Identifier: Apache-2.0
//
// The writing end of an audit directory: locks it, recovers it and appends blocks.
// One thread at a time.
#ifndef DBASPOT_AUDIT_CHAIN_H
#define DBASPOT_AUDIT_CHAIN_H

#include "audit/block.h"

typedef struct AuditChain {
    AuditDir dir;
    AuditKeys *keys;
    uint64_t segment_bytes;
    AuditCheckpoint last;     /* of the last durable block */
    AuditCommit found_commit; /* the newest that it had when it was opened */
    uint64_t torn_bytes;      /* that were set aside then */
    File *lock;
    uint64_t segment, offset; /* of the next block; offset 0: a new segment */
    StrBuf sealed;            /* a block that is not durable yet */
    AuditCheckpoint next;     /* that block's */
} AuditChain;

/* Creates the directory if it is missing. The chain is closed with `scope`. */
Status audit_chain_open(Ctx *ctx, Scope *scope, const AuditDir *dir, uint64_t segment_bytes,
                        AuditChain **out);
/* Returns when the batch is durable. After a failure it must be called with the same batch. */
Status audit_chain_append(Ctx *ctx, AuditChain *chain, const AuditBatch *batch);

#endif
