// SPDX-License-Identifier: Apache-2.0
//
// A database's identity and timelines, stored as one replicated row. A copy (a restored backup, a
// standby) starts a new timeline when it first accepts writes, so a timeline id and a commit
// timestamp name one state of the database. Cluster failover keeps the timeline. Any thread.
#ifndef DBASPOT_STORAGE_EXPORT_TIMELINE_H
#define DBASPOT_STORAGE_EXPORT_TIMELINE_H

#include "base/bytes.h"
#include "storage/storage.h"

typedef struct Timeline {
    uint64_t id;          /* random */
    Timestamp fork_ts;    /* the last commit shared with its parent */
    Timestamp created_ts; /* increases along a history */
} Timeline;

/* Oldest first, at least one. */
typedef struct TimelineHistory {
    Timeline *timelines;
    uint32_t count;
} TimelineHistory;

static inline uint64_t timeline_database_id(const TimelineHistory *history)
{
    return history->timelines[0].id;
}

static inline const Timeline *timeline_current(const TimelineHistory *history)
{
    return &history->timelines[history->count - 1];
}

/* Commits of that timeline belong to this history up to the result: TIMESTAMP_MAX for the current
   timeline, 0 for one that is not an ancestor. */
Timestamp timeline_limit(const TimelineHistory *history, uint64_t id);
void timeline_encode(StrBuf *out, const TimelineHistory *history);
/* Sets reader->bad if it is malformed. */
TimelineHistory timeline_decode(Scope *scope, ByteReader *reader);

/* Whether a row of RELATION_TIMELINE is the history. */
bool timeline_is_history_key(Str key);
/* As of the last commit in the local log. E_CANNOT_CONNECT_NOW if there is none yet. */
Status timeline_read(Ctx *ctx, Scope *scope, Storage *storage, TimelineHistory *out);
/* To be called before a storage's first own commit: gives a new database its identity, and a marked
   copy its new timeline, durably. */
Status timeline_claim(Ctx *ctx, Storage *storage);

/* Marks a data directory as a copy that has no commits of its own. */
typedef struct CopyMark {
    uint64_t id;       /* random, not 0; names a standby's slot */
    Timestamp base_ts; /* the end of the checkpoint that it was made from */
} CopyMark;
Status copy_mark_new(Ctx *ctx, CopyMark *out);
Status copy_mark_write(Ctx *ctx, const char *dir, const CopyMark *mark);
/* Zeros if the directory is not marked. */
Status copy_mark_read(Ctx *ctx, const char *dir, CopyMark *out);

#endif
