// SPDX-License-Identifier: Apache-2.0
//
// A statement that probes a shard again and again, as a correlated subquery or a function does,
// would take a round trip each time. Once the probes have cost about as much as reading the shard's
// piece, the coordinator fetches it whole and answers the rest from that copy. All copies together
// take at most the session's work_mem, and end with the outermost statement.
//
// A copy answers only a read for which its set would give the same rows (SHARD-23). Call these
// between remote_enter and remote_leave, unless they say otherwise.
#ifndef DBASPOT_SHARD_COORD_PIECE_COPIES_H
#define DBASPOT_SHARD_COORD_PIECE_COPIES_H

#include "shard/coord/remote_txn.h"

typedef struct PieceCopy PieceCopy;

/* A look-up in one shard, or the start of a scan of it. */
typedef struct PieceRead {
    const Shard *shard;
    Timestamp read_ts; /* the snapshot's cluster_ts */
    WriteMark own_mark;
    RelationId relation;
    uint32_t shards_count; /* of the relation */
} PieceRead;

/* Begins a round of probes. If it returns false, they need not be noted. */
bool copies_begin_round(RemoteTxn *self);
/* Notes one of the round's `probes_count` probes, and fetches the piece if that is due.
   REQUIRES: no request has been begun. */
Status copies_note_probe(Ctx *ctx, RemoteTxn *self, const PieceRead *read, uint32_t probes_count);
/* NULL: the set must be asked. The copy is valid until the next call that notes a probe. */
const PieceCopy *copies_find(RemoteTxn *self, const PieceRead *read);

bool piece_copy_get(const PieceCopy *copy, Str key, Str *row);
/* Appends pairs of a key and a row as CALL_SCAN does, until it has reached either limit. True if
   there are more. */
bool piece_copy_scan(const PieceCopy *copy, KeyRange range, bool descending, uint32_t rows_max,
                     size_t bytes_max, StrBuf *out);

void copies_note_write(RemoteTxn *self, SetId set, RelationId piece, WriteMark mark);
void copies_note_undo(RemoteTxn *self, WriteMark mark);

/* RemoteReadOps.has_copies and RemoteOps.drop_copies, which enter by themselves. */
Status remote_has_copies(Ctx *ctx, const CopyQuestion *question, bool *out);
void remote_drop_copies(RemoteTxn *self);

#endif
