// SPDX-License-Identifier: Apache-2.0
//
// A block: the entries of one write to the log, encrypted, chained to the block before and signed.
//
//   header | ciphertext | GCM tag | signature | CRC-32C
//
// A block's hash is the SHA-256 of the first three parts, and the next header repeats it. What is
// signed is a checkpoint, which has that hash. The CRC only tells a torn write. Any thread.
#ifndef DBASPOT_AUDIT_BLOCK_H
#define DBASPOT_AUDIT_BLOCK_H

#include "audit/keys.h"
#include "base/bytes.h"
#include "os/crypto.h"

#define AUDIT_MAGIC             "dbaspotA"
#define AUDIT_PAYLOAD_BYTES_MAX ((size_t)64 << 20)
#define AUDIT_TRAILER_BYTES     (CIPHER_TAG_BYTES + SIGNATURE_BYTES + sizeof(uint32_t))

/* A commit's place in the order of all commits; `set` is 0 for the home group. Zeros: none. */
typedef struct AuditCommit {
    uint64_t ts, number, set;
} AuditCommit;

bool audit_commit_is_after(AuditCommit a, AuditCommit b);

typedef struct AuditHeader {
    char magic[8];
    uint32_t version;
    uint32_t payload_bytes;
    uint64_t block;      /* from 1 */
    uint64_t last_entry; /* entries are numbered from 1, through all blocks */
    int64_t time_us;
    AuditCommit last_commit; /* the newest in this or an earlier block */
    uint8_t previous[SHA256_BYTES];
    uint8_t salt[CIPHER_SALT_BYTES]; /* of this block's key */
} AuditHeader;
static_assert(sizeof(AuditHeader) == 112, "on disk");

/* Vouches for the log through a block. Zeros: the empty log. */
typedef struct AuditCheckpoint {
    uint64_t block, last_entry;
    int64_t time_us;
    uint8_t hash[SHA256_BYTES];
    uint8_t signature[SIGNATURE_BYTES];
} AuditCheckpoint;

bool audit_checkpoint_is_signed(const AuditCheckpoint *checkpoint, const SignatureKey *key);
#define AUDIT_CHECKPOINT_BYTES_MAX ((size_t)288)
/* As one word of text. */
void audit_checkpoint_print(StrBuf *out, const AuditCheckpoint *checkpoint);
/* Finds the next such word in *text, and moves past it. */
bool audit_checkpoint_find(Str *text, AuditCheckpoint *out);

/* An entry as a block holds it. */
typedef struct AuditRecord {
    uint64_t sequence; /* not stored */
    AuditCommit commit;
    Str entry;
} AuditRecord;

void audit_record_encode(StrBuf *out, const AuditRecord *record);
/* Leaves `sequence` as it is. False at the end, or if the reader has become bad. */
bool audit_record_next(ByteReader *payload, AuditRecord *out);

/* Records that wait for their block. */
typedef struct AuditBatch {
    StrBuf payload;
    uint64_t count;
    AuditCommit last_commit;
} AuditBatch;

/* Appends to `out` the block that follows *chain, and advances *chain to it. */
Status audit_block_seal(Ctx *ctx, const AuditKeys *keys, const AuditBatch *batch,
                        AuditCheckpoint *chain, StrBuf *out);

typedef struct AuditBlock {
    AuditHeader header;
    AuditCheckpoint checkpoint;
    Str bytes;
} AuditBlock;

/* The size of the block that has this header; 0 if it is not a header of this format. */
size_t audit_block_bytes(const AuditHeader *header);
/* *is_whole false: the checksum differs. Does not check the signature. REQUIRES: `bytes` has the
   size that its header gives. */
Status audit_block_parse(Ctx *ctx, Str bytes, AuditBlock *out, bool *is_whole);
/* Replaces the contents of `payload`. */
Status audit_block_decrypt(Ctx *ctx, const AuditKeys *keys, const AuditBlock *block,
                           StrBuf *payload);

#endif
