// SPDX-License-Identifier: Apache-2.0
//
// The requests to a site and its replies, which have one form. A site keeps nothing between calls,
// and each call may be repeated. Pure functions.
#ifndef DBASPOT_SYNC_MESSAGE_H
#define DBASPOT_SYNC_MESSAGE_H

#include "sync/record.h"

#define SYNC_ITEMS_MAX  512u
#define SYNC_TABLES_MAX 4096u

typedef enum SyncCall {
    SYNC_HELLO,    /* an edge replies with what was saved */
    SYNC_POSITION, /* the end of the hints, which are then kept for the caller */
    SYNC_CHANGES,  /* the records with hints from `position` on, except those with `tag` */
    SYNC_DIGEST,   /* ranges of `table` from the key `position` on, as their ends and hashes */
    SYNC_DIFFER,   /* the records of those ranges that differ, and where to go on */
    SYNC_MERGE,    /* takes the first items, at least one, and replies with a verdict on each */
    SYNC_SETTLE,   /* of an edge: acts on the verdicts, likewise */
    SYNC_SAVE,     /* of an edge: stores `position` */
    SYNC_CALLS_COUNT
} SyncCall;

typedef struct SyncTable {
    Str schema, name;
    Str filter; /* only the centre applies it */
} SyncTable;

typedef ARRAY(SyncTable) SyncTables;

typedef struct SyncItem {
    uint32_t table;
    Str key, record;
    /* A verdict: the edge must take `replacement`, as the record is rejected or outside its filter.
     */
    bool is_replaced;
    Str replacement, rejection;
} SyncItem;

typedef ARRAY(SyncItem) SyncItems;

typedef struct SyncMessage {
    SyncCall call;
    bool is_compressed, has_more, is_expired;
    uint64_t site;   /* the other site of a request, and the sender of a reply */
    uint64_t schema; /* of a reply: it changes with the catalog */
    uint64_t tag;
    SyncTables tables;
    uint32_t table;
    Str position;
    SyncItems items;
} SyncMessage;

Status sync_message_encode(Ctx *ctx, Scope *scope, const SyncMessage *message, Str *out);
/* Copies the bytes. */
Status sync_message_decode(Ctx *ctx, Scope *scope, Str bytes, SyncMessage *out);

#endif
