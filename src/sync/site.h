// SPDX-License-Identifier: Apache-2.0
//
// Answers one request from a site's store, which makes the call atomic and durable.
// One thread at a time.
#ifndef DBASPOT_SYNC_SITE_H
#define DBASPOT_SYNC_SITE_H

#include "sync/message.h"

#define SYNC_PAGE_BYTES   ((size_t)256 << 10)
/* The positions of one transaction's hints begin with the same bytes. */
#define SYNC_COMMIT_BYTES 8u

/* The arguments live until it returns. STATUS_ENOUGH ends the scan, which returns that too. A hint
   has a record only if an edge has written it, and its item is NULL if it is of no interest. */
typedef Status (*SyncVisitor)(void *arg, Str position, const SyncItem *item);

typedef struct SyncChange {
    SyncItem item; /* with the new record, which is empty to forget the key */
    SyncRecord before, after;
    uint64_t tag; /* of its hint; 0: it is news to all. An edge writes no such hints. */
} SyncChange;

typedef struct SyncStore SyncStore;

typedef struct SyncStoreOps {
    Status (*keep_hints)(SyncStore *store, Str position);
    Status (*scan_hints)(SyncStore *store, Str position, SyncVisitor visit, void *arg);
    Status (*scan)(SyncStore *store, uint32_t table, Str key, SyncVisitor visit, void *arg);
    Status (*get)(SyncStore *store, const SyncItem *item, Str *record);
    /* Of the centre: whether the caller wants and may see the record. */
    Status (*passes_filter)(SyncStore *store, const SyncItem *item, bool *out);
    Status (*lock)(SyncStore *store, const SyncItem *item, bool waits, bool *is_granted);
    /* A subtransaction, which also covers locks. They do not nest. */
    void (*begin)(SyncStore *store);
    void (*end)(SyncStore *store, bool rolls_back);
    /* The record, its hint and the visible row. */
    Status (*change)(SyncStore *store, const SyncChange *change);
    /* Of an edge: the key's hints so far are `is_undone` from now on. */
    Status (*undo_hints)(SyncStore *store, const SyncItem *item);
    /* Keeps the first rejection of a record. */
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
    bool has_hidden; /* set by passes_filter; see SyncMessage */
    uint32_t page_items, range_items;
    Str saved;
    Str end_position, trimmed_position; /* after all hints; of the last that was deleted */
};

Status sync_answer(SyncStore *store, SyncMessage *reply);
/* Its part for SYNC_MERGE and SYNC_SETTLE (verdicts.c). */
Status sync_write_items(SyncStore *store, SyncMessage *reply);

#endif
