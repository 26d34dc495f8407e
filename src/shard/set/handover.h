// SPDX-License-Identifier: Apache-2.0
//
// The bodies of CALL_TAKE, CALL_OFFER and CALL_GIVE, by which a move copies a piece part by part.
// Pure functions.
#ifndef DBASPOT_SHARD_SET_HANDOVER_H
#define DBASPOT_SHARD_SET_HANDOVER_H

#include "shard/coord/shard_map.h"

/* A commit of this size does not delay the set's others. */
#define PART_BYTES_MIN ((size_t)200 << 10)

typedef struct PartRequest {
    Shard source;
    RelationId target;
    Str map;  /* the encoded map that says which rows are the target's; empty: all are */
    Str from; /* the first key */
    /* The target has nothing from that key on, and can make a file of so many bytes of rows; 0: it
       can take only rows. */
    uint64_t bulk_bytes;
} PartRequest;

typedef struct PartResult {
    bool has_more;
    Str next;             /* the first key of the next part */
    uint64_t rows, bytes; /* without bytes, the branch has not been opened */
} PartResult;

void part_request_encode(StrBuf *out, const PartRequest *request);
PartResult part_result_decode(ByteReader *reader);

#endif
