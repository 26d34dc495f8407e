// SPDX-License-Identifier: Apache-2.0
//
// The messages of calls.def. A request is the version, the CallKind, a SetHeader if it goes to a
// set, and its body. A reply is the CallResult, whether the connection now holds state, and its
// body or the error. Pure functions.
#ifndef DBASPOT_SHARD_RPC_PROTOCOL_H
#define DBASPOT_SHARD_RPC_PROTOCOL_H

#include "shard/balance/set_table.h"
#include "shard/set/order.h"
#include "txn/remote.h"

#define CALL_VERSION      1u
/* Replies and queued operations are cut at about this size. */
#define CALL_BYTES_TARGET ((size_t)1 << 20)
#define BLOCKERS_MAX      64u

typedef enum CallKind {
#define CALL_DEF(name, number, handler, to_set) name = (number),
#include "shard/rpc/calls.def"
#undef CALL_DEF
} CallKind;

typedef enum CallResult {
    CALL_OK = 0,
    CALL_FAILED = 1,
    CALL_REFUSED = 2, /* the node does not lead; nothing was committed */
    CALL_LOST = 3,    /* no reply came */
} CallResult;

typedef struct SetHeader {
    SetId set;
    uint64_t home_term;
    int32_t pid;
    bool keeps_snapshot; /* above READ COMMITTED */
    uint64_t late_max;
    Timestamp read_ts;
    Str ops; /* applied before the call; only CALL_ROWS has some that can be refused */
} SetHeader;

/* Operations beside those of RowOpKind; both end a lock wait. */
#define BRANCH_OP_UNDO     32
#define BRANCH_OP_ROLLBACK 33

typedef enum RowsStop { ROWS_DONE, ROWS_WAIT, ROWS_RETRY, ROWS_FLAGGED } RowsStop;

typedef struct RowsResult {
    RowsStop stop;
    uint64_t applied_bytes; /* of the operations, without the one that stopped */
    Timestamp met_ts;
    uint32_t blockers_count;
    int32_t blockers[BLOCKERS_MAX];
} RowsResult;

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
