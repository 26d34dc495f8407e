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
    /* The records with hints from `position` on, except those with `tag`. An edge gives whole
       transactions, each with the records as it left them. */
    SYNC_CHANGES,
    SYNC_DIGEST, /* ranges of `table` from the key `position` on, as their ends and hashes */
    SYNC_DIFFER, /* the records of those ranges that differ, and where to go on */
    SYNC_MERGE,  /* takes the first transactions, at least one; a verdict on each item */
    SYNC_SETTLE, /* of an edge: acts on the verdicts, likewise */
    SYNC_SAVE,   /* of an edge: stores `position` */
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
    bool joins;     /* it is of the same transaction as the item before it */
    bool is_undone; /* the edge has since taken a replacement of this write */
    /* A verdict: the edge must take `replacement`, as the record is rejected or is not for it. */
    bool is_replaced;
    bool is_omitted; /* the replacement is left to a repair, as the reply is too large */
    Str replacement;
    Str rejection; /* in SYNC_MERGE: the transaction must be rejected for this reason */
} SyncItem;

typedef ARRAY(SyncItem) SyncItems;

typedef struct SyncMessage {
    SyncCall call;
    bool is_compressed, has_more, is_expired;
    /* Of an edge's changes: the last transaction goes on. In a request: only its rest is wanted. */
    bool is_cut;
    bool has_hidden; /* of the centre's changes: a row that the caller had is now hidden from it */
    uint64_t site;   /* the other site of a request, and the sender of a reply */
    uint64_t schema; /* of a reply: it changes with the catalog */
    uint64_t tag;
    SyncTables tables;
    uint32_t table;
    Str position;
    SyncItems items;
} SyncMessage;

Status sync_message_encode(Ctx *ctx, Scope *scope, const SyncMessage *message, Str *out);
/* Its table and key in one string. */
Str sync_item_name(Scope *scope, const SyncItem *item);
/* Where the transaction ends that begins at `at`. */
uint32_t sync_transaction_end(const SyncItems *items, uint32_t at);
/* Copies the bytes. */
Status sync_message_decode(Ctx *ctx, Scope *scope, Str bytes, SyncMessage *out);

#endif
