// SPDX-License-Identifier: Apache-2.0
//
// An edge's link to its centre: it reads pages from each site and merges them into the other.
// It reaches both only through `call`. One thread at a time.
#ifndef DBASPOT_SYNC_LINK_H
#define DBASPOT_SYNC_LINK_H

#include "sync/message.h"

typedef enum SyncSide { SIDE_EDGE, SIDE_CENTRE } SyncSide;

/* How far one site has been read. */
typedef struct SyncCursor {
    StrBuf position; /* in its hints; empty: not yet */
    StrBuf needs;    /* a byte for each table: whether it needs a repair */
    uint32_t table;  /* of the running repair; past the tables: there is none */
    StrBuf key;
} SyncCursor;

typedef enum SyncBracket { SYNC_BEGIN, SYNC_COMMIT, SYNC_ROLLBACK } SyncBracket;

typedef ARRAY(uint64_t) SiteIds;

typedef struct SyncLink SyncLink;

struct SyncLink {
    /* Given. */
    Ctx *ctx;
    Scope *scope; /* reset by each step */
    Status (*call)(SyncLink *link, SyncSide side, const SyncMessage *request, SyncMessage *reply);
    /* Makes several calls to the centre one transaction. */
    Status (*bracket)(SyncLink *link, SyncBracket what);
    /* The edge could not take a record of the table; an empty `error`: it has caught up. */
    void (*note_table)(SyncLink *link, uint32_t table, Str error);
    SyncTables tables;
    uint64_t tag; /* random, and new for each connection */

    uint64_t sites[2], schemas[2]; /* by side; the schemas as of the last replies */
    uint64_t signature, saved_hash;
    SyncCursor cursors[2];
    /* Of the last step. */
    bool has_more, has_hidden;
    uint32_t records[2], rejections;
};

/* Resumes where the last link was if the sites and `selection` are the same; else it repairs. */
Status sync_link_start(SyncLink *self, uint64_t selection);
/* One page each way. After an error the link must be started again. */
Status sync_link_step(SyncLink *self);
/* Removes from the edge the rows of a table that is not linked, except those with a write of one of
   the `own` sites, which the centre may lack. REQUIRES: the link is started. */
Status sync_link_evict(SyncLink *self, SyncTable table, SiteIds own);
bool sync_link_is_repairing(const SyncLink *self);
/* Whether the edge lacks a record of the table because it could not take it. */
bool sync_link_is_stuck(const SyncLink *self, uint32_t table);
/* Schedules a repair of the table in both directions. */
void sync_link_repair(SyncLink *self, uint32_t table);
void sync_link_free(SyncLink *self);

#endif
