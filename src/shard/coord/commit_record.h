// SPDX-License-Identifier: Apache-2.0
//
// The row of a commit record. It names the participants, and in a commit log also holds the writes
// of those that have only promised. Pure functions.
#ifndef DBASPOT_SHARD_COORD_COMMIT_RECORD_H
#define DBASPOT_SHARD_COORD_COMMIT_RECORD_H

#include "shard/balance/set_table.h"

/* What a participant has promised. */
typedef struct Promise {
    SetId set;
    uint64_t term; /* of the leader that has promised */
    Str image;     /* its writes, from writeset_encode */
} Promise;

typedef struct CommitRecord {
    Str participants;    /* a byte for each set */
    ByteReader promises; /* for commit_record_next_promise */
} CommitRecord;

/* `promises` is a series of commit_record_put_promise, and may be empty. */
void commit_record_encode(StrBuf *out, Str participants, Str promises);
void commit_record_put_promise(StrBuf *out, const Promise *promise);
/* The result points into the row. */
CommitRecord commit_record_parse(Str row);
/* False at the end, or if the record is malformed; `promises.bad` is then set. */
bool commit_record_next_promise(CommitRecord *record, Promise *out);

#endif
