// SPDX-License-Identifier: Apache-2.0
//
// Answers one request from a site's store, which makes the call atomic and durable.
// One thread at a time.
#ifndef DBASPOT_SYNC_SITE_H
#define DBASPOT_SYNC_SITE_H

#include "sync/message.h"

/* The arguments live until it returns. STATUS_ENOUGH ends the scan, which returns that too. A hint
   has no record, and its item is NULL if it is of no interest to the caller. */
typedef Status (*SyncVisitor)(void *arg, Str position, const SyncItem *item);

typedef struct SyncChange {
    SyncItem item; /* with the new record, which is empty to forget the key */
    SyncRecord before, after;
    uint64_t tag; /* of its hint; 0: it is news to all */
} SyncChange;

typedef struct SyncStore SyncStore;

typedef struct SyncStoreOps {
    Status (*keep_hints)(SyncStore *store, Str position);
    Status (*scan_hints)(SyncStore *store, Str position, SyncVisitor visit, void *arg);
    Status (*scan)(SyncStore *store, uint32_t table, Str key, SyncVisitor visit, void *arg);
    Status (*get)(SyncStore *store, const SyncItem *item, Str *record);
    Status (*passes_filter)(SyncStore *store, const SyncItem *item, bool *out);
    Status (*lock)(SyncStore *store, const SyncItem *item, bool waits, bool *is_granted);
    /* The record, its hint and the visible row; after an error, none of them. */
    Status (*change)(SyncStore *store, const SyncChange *change);
    Status (*log_conflict)(SyncStore *store, const SyncItem *item);
    Status (*save)(SyncStore *store, Str state);
} SyncStoreOps;

struct SyncStore {
    const SyncStoreOps *ops;
    Ctx *ctx;
    Scope *scope, *scratch; /* the second is reset for each item */
    const SyncMessage *request;
    uint64_t site, schema;
    bool is_edge;
    uint32_t page_items, range_items;
    Str saved;
    Str end_position, trimmed_position; /* after all hints; of the last that was deleted */
};

Status sync_answer(SyncStore *store, SyncMessage *reply);

#endif
