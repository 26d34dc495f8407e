// SPDX-License-Identifier: Apache-2.0
//
// Reads the blocks of an audit directory in order and checks their chain, also while a server
// appends to it. The log is a series of segment files, each named after its first block.
// One thread at a time.
#ifndef DBASPOT_AUDIT_READER_H
#define DBASPOT_AUDIT_READER_H

#include "audit/block.h"

typedef struct AuditSegments {
    uint64_t *firsts; /* ascending */
    uint32_t count;
} AuditSegments;

Status audit_segments_list(Ctx *ctx, Scope *scope, const AuditDir *dir, AuditSegments *out);
char *audit_segment_path(Scope *scope, const AuditDir *dir, uint64_t first);

typedef struct AuditReader AuditReader;

/* Begins with the last segment that starts at or before `block`, or else with the first. Signatures
   are checked unless `key` is NULL. The reader lives in `scope`. */
Status audit_reader_open(Ctx *ctx, Scope *scope, const AuditDir *dir, uint64_t block,
                         const SignatureKey *key, AuditReader **out);
/* *out is valid until the next call, and NULL at the end, where a later call may find more.
   E_DATA_CORRUPTED names the file and the offset. */
Status audit_reader_next(Ctx *ctx, AuditReader *reader, const AuditBlock **out);

/* Where the reader stands. */
typedef struct AuditPlace {
    const char *path; /* NULL: there is no segment */
    uint64_t offset;
    uint64_t tail_bytes; /* at the end: of a last block that is not whole */
} AuditPlace;
AuditPlace audit_reader_place(const AuditReader *reader);

typedef struct AuditProof {
    const SignatureKey *key;
    uint64_t first_block;               /* the log must reach back this far */
    const AuditCheckpoint *checkpoints; /* ascending; it must contain those from first_block on */
    uint32_t checkpoints_count;
    int64_t patience_ns; /* for a last block that is being written */
} AuditProof;

/* Checks every byte of the log. *out is its last checkpoint. */
Status audit_verify(Ctx *ctx, const AuditDir *dir, const AuditProof *proof, AuditCheckpoint *out);

#endif
