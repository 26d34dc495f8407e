// SPDX-License-Identifier: Apache-2.0
//
// A cache of look-ups and short scans of sharded relations, for work that makes many of them in
// turn. The work is first rehearsed: whatever the cache lacks is noted and appears to be empty. One
// fetch then gets all of it, in a few rounds of calls. One thread at a time.
#ifndef DBASPOT_STORAGE_SHARDED_READ_AHEAD_H
#define DBASPOT_STORAGE_SHARDED_READ_AHEAD_H

#include "storage/sharded/remote_table.h"

typedef struct ReadAhead ReadAhead;

#define READ_AHEAD_WINDOW_MIN 4u
#define READ_AHEAD_WINDOW_MAX 256u

/* How many reads to fetch after a window of `previous`, at first 0. A LIMIT then wastes little. */
static inline uint32_t read_ahead_next_window(uint32_t previous)
{
    return MIN(MAX(2 * previous, READ_AHEAD_WINDOW_MIN), READ_AHEAD_WINDOW_MAX);
}

/* It fetches no more once it has about `work_mem`, or half of what the scope's budgets have left.
   What it has is charged to the scope. REQUIRES: the snapshot has a `remote`. */
ReadAhead *read_ahead_new(Scope *scope, const Snapshot *snapshot, size_t work_mem);
bool read_ahead_serves(const Snapshot *snapshot);
/* A snapshot that reads through the cache. It serves look-ups and scans, but no fragments. Unless
   it is for a rehearsal, it asks the shards for what is missing. */
const Snapshot *read_ahead_snapshot(ReadAhead *self, bool rehearses);
/* These note a read without a rehearsal. */
void read_ahead_want_key(ReadAhead *self, RelationId relation, Str key);
void read_ahead_want_scan(ReadAhead *self, RelationId relation, KeyRange range, bool descending);
/* How many reads the cache could not serve since the last fetch. */
uint64_t read_ahead_misses(const ReadAhead *self);
Status read_ahead_fetch(Ctx *ctx, ReadAhead *self);

#endif
