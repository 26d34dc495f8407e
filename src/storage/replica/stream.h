// SPDX-License-Identifier: Apache-2.0
//
// The commit stream: transactions in commit order, independent of any node's log layout. Raft
// entries, standbys and the log archive all carry it, and a position in it is a commit timestamp.
//
// A small transaction is one STREAM_COMMIT. A large one, or one with bulk loads, is STREAM_BEGIN,
// any number of STREAM_FILE and STREAM_ROWS, then STREAM_END or STREAM_ABORT. At most one is open
// at a time; STREAM_COMMIT records may come between its records. Containers add the checksum.
#ifndef DBASPOT_STORAGE_REPLICA_STREAM_H
#define DBASPOT_STORAGE_REPLICA_STREAM_H

#include "base/bytes.h"
#include "os/file.h"
#include "storage/relation.h"

#define STREAM_VERSION      1u
#define STREAM_HEADER_BYTES 14u
/* What a primary puts into one record; readers accept any size. */
#define STREAM_PIECE_BYTES  ((size_t)240 << 10)

typedef enum StreamKind {
    STREAM_COMMIT = 1, /* an encoded write set, possibly empty */
    STREAM_BEGIN = 2,  /* discards a transaction that is still open */
    STREAM_FILE = 3,   /* u64 file id at the source, then the next bytes of that loaded file */
    STREAM_ROWS = 4,   /* the next bytes of the encoded write set */
    STREAM_END = 5,    /* its last bytes, possibly none */
    STREAM_ABORT = 6,
    STREAM_OBJECT = 7, /* only with an object store: u64 file id, then where that file lies */
} StreamKind;

typedef struct StreamRecord {
    StreamKind kind;
    Timestamp commit_ts; /* of STREAM_COMMIT and STREAM_END; otherwise 0 */
    Str payload;
} StreamRecord;

typedef Status (*StreamEmit)(Ctx *ctx, void *arg, const StreamRecord *record);

void stream_record_encode(StrBuf *out, const StreamRecord *record);
/* Takes one record off the front; the payload stays in place. E_DATA_CORRUPTED if there is none. */
Status stream_record_decode(Ctx *ctx, Str *rest, StreamRecord *out);
/* Emits the plaintext of a loaded file as STREAM_FILE records. */
Status stream_emit_file(Ctx *ctx, File *file, uint64_t id, StreamEmit emit, void *arg);
Status stream_emit_object(Ctx *ctx, Str description, uint64_t id, StreamEmit emit, void *arg);

#endif
