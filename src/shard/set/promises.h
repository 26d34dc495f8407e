// SPDX-License-Identifier: Apache-2.0
//
// A promise is a prepare that stays in memory; the commit log stores its writes with the record. So
// a set's new leader must fetch what its own log lacks from the commit logs that it has listed
// (SHARD-25 to SHARD-28). tests/shard/promise.pml is the model. Any thread.
#ifndef DBASPOT_SHARD_SET_PROMISES_H
#define DBASPOT_SHARD_SET_PROMISES_H

#include "shard/coord/commit_record.h"
#include "shard/set/participant.h"

/* The first byte of a key in a set's RELATION_SHARD_STATE. The second is a set's id, or 0. */
enum { STATE_FENCE = 'f', STATE_LISTING = 'l', STATE_INSTALLED = 'p' };

/* The writes of a committed promise. */
typedef struct PromisedWrites {
    Timestamp ts;
    Str image;
} PromisedWrites;
typedef ARRAY(PromisedWrites) PromisedList;

/* promises.c */
/* Reads the listings, when the participant starts. */
Status promises_load(Ctx *ctx, Participant *self);
/* Whether such writes may be promised instead of prepared. */
bool promise_fits(Scope *scope, const WriteSet *writes);
/* False: the branch can promise without waiting, for the next few seconds. */
bool promise_would_block(const Served *call, TxnName name);
/* Takes the validated transaction over, also on failure. Its commit timestamp will be at least
   `least_ts`. Appends the bound and the promise to the reply. */
Status promises_add(Ctx *ctx, Served *call, TxnName name, Txn *txn, Timestamp least_ts);
/* Adds the note that the promises up to `ts` are installed. */
Status promises_note_installed(Ctx *ctx, WriteSet *writes, Timestamp ts);
/* What the last such note says; 0: there is none. */
Status promises_read_installed(Ctx *ctx, Storage *storage, Timestamp *out);
/* Deletes the listing if there is one. REQUIRES: the set is recovering. */
Status promises_drop_listing(Ctx *ctx, Participant *self, SetId log);
/* Deletes the listings that have been idle for a while. */
Status promises_unlist_idle(Ctx *ctx, Participant *self);

/* promise_recovery.c */
/* Returns when the set has all its committed promises, or the participant stops. */
void promises_recover(Participant *self);
/* By timestamp. */
void promised_list_sort(PromisedList *list);
/* Adds the writes and the note that they are installed. */
Status promised_writes_decode(Ctx *ctx, const PromisedWrites *promised, WriteSet *out);

/* commit_log.c */
/* Reads the fences, when the participant starts. */
Status commit_log_load(Ctx *ctx, Participant *self);
/* False if the writes have a record with a promise from behind a fence. */
bool commit_log_admits_locked(const Participant *self, const WriteSet *writes);

#endif
