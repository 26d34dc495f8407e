// SPDX-License-Identifier: Apache-2.0
//
// The messages of calls.def. A request is the version, the CallKind, a SetHeader if it goes to a
// set, and its body. A reply is the CallResult, whether the connection now holds state, and its
// body or the error. Pure functions.
#ifndef DBASPOT_SHARD_RPC_PROTOCOL_H
#define DBASPOT_SHARD_RPC_PROTOCOL_H

#include "shard/balance/set_table.h"
#include "shard/set/order.h"
#include "txn/lock.h"
#include "txn/remote.h"

#define CALL_VERSION      7u
/* Replies and queued operations are cut at about this size. */
#define CALL_BYTES_TARGET ((size_t)1 << 20)
#define BLOCKERS_MAX      64u

typedef enum CallKind {
#define CALL_DEF(name, number, handler, target, lane) name = (number),
#include "shard/rpc/calls.def"
#undef CALL_DEF
} CallKind;

typedef enum CallResult {
    CALL_OK = 0,
    CALL_FAILED = 1,
    CALL_REFUSED = 2, /* the node does not lead; nothing was committed */
    CALL_LOST = 3,    /* no reply came */
} CallResult;

typedef enum HeaderFlag {
    HEADER_DELEGATED = 1,   /* the caller is not the home leader */
    HEADER_LATEST = 2,      /* read at or above all acknowledged commits of the set */
    HEADER_ANY_REPLICA = 4, /* a follower of the set may serve the read */
    /* With HEADER_LATEST: the timestamp covered the caller's local_ts when it was chosen. */
    HEADER_HAS_LOCAL = 8,
    HEADER_NOTES_MOVES = 128, /* the caller sends ROW_OP_NOTE_MOVE */
} HeaderFlag;

typedef struct SetHeader {
    SetId set;
    uint32_t incarnation; /* replicas of an earlier one refuse the call */
    uint64_t home_term;
    int32_t pid;
    uint64_t owner; /* the number of a delegated transaction */
    uint8_t flags;
    bool keeps_snapshot; /* above READ COMMITTED */
    uint64_t late_max;
    Timestamp read_ts;
    Timestamp
        synced_ts; /* from CALL_SYNC: a replica that has applied it can serve read_ts; 0: none */
    Str ops;       /* applied before the call; only CALL_ROWS has some that can be refused */
} SetHeader;

/* Operations beside those of RowOpKind; both end a lock wait. */
#define BRANCH_OP_UNDO     32
#define BRANCH_OP_ROLLBACK 33

/* A set answers ROWS_WAIT after the first of these. A request that goes on with that wait may allow
   it up to the second. */
#define LOCK_WAIT_NS_MIN INT64_C(20000000)
#define LOCK_WAIT_NS_MAX INT64_C(500000000)

typedef enum RowsStop { ROWS_DONE, ROWS_WAIT, ROWS_RETRY, ROWS_FLAGGED } RowsStop;

typedef struct RowsResult {
    RowsStop stop;
    uint64_t applied_bytes; /* of the operations, without the one that stopped */
    Timestamp met_ts;
    TxnName name; /* of the branch, for its use as an anchor */
    Str row;      /* of a fetch that was not flagged as missing */
    uint32_t blockers_count;
    int32_t blockers[BLOCKERS_MAX];
} RowsResult;

/* A delegated transaction, and its locks in the home group. */
typedef struct Claim {
    uint64_t term;
    NodeId node;
    uint64_t number;
    int32_t pid;
    uint64_t lease; /* that protects the locks; 0: only its proxy does */
    Str locks;      /* a list of lock items */
} Claim;

void claim_encode(StrBuf *out, const Claim *claim);
bool claim_decode(ByteReader *reader, Claim *out);
void lock_item_encode(StrBuf *out, const LockTag *tag, uint8_t mode);
/* False at the end of the list, or if the reader is bad. */
bool lock_item_decode(ByteReader *reader, LockTag *tag, uint8_t *mode);
void set_header_encode(StrBuf *out, const SetHeader *header);
void set_header_decode(ByteReader *reader, SetHeader *out);
void row_op_encode(StrBuf *out, const RowOp *op, WriteMark mark);
void row_op_decode(ByteReader *reader, RowOp *out, WriteMark *mark);
void rows_result_encode(StrBuf *out, const RowsResult *result);
void rows_result_decode(ByteReader *reader, RowsResult *out);
void key_range_encode(StrBuf *out, KeyRange range);
KeyRange key_range_decode(ByteReader *reader);
TxnName txn_name_decode(ByteReader *reader);
void call_error_encode(StrBuf *out, const Error *error);
Status call_error_decode(Ctx *ctx, ByteReader *reader);
/* E_PROTOCOL_VIOLATION if the reader is bad. */
Status call_check(Ctx *ctx, const ByteReader *reader);

#endif
