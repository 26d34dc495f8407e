// SPDX-License-Identifier: Apache-2.0
//
// The logical replication slots of a node that accepts writes. They are rows of RELATION_SLOTS, so
// they replicate, and are cached here with their consumers' latest positions. Thread-safe.
#ifndef DBASPOT_STREAM_SLOTS_H
#define DBASPOT_STREAM_SLOTS_H

#include "session/session.h"

typedef struct Slots Slots;

typedef struct Slot {
    char name[NAME_BYTES_MAX + 1];
    Oid database;
    Oid publication; /* of a wal2json slot, see all_tables.h; 0: the plugin is pgoutput */
    uint64_t timeline;
    Timestamp confirmed_ts, stored_ts; /* the journal is kept after the second */
    bool is_lost;
    int32_t owner; /* the session of a temporary slot; else 0 */
    int32_t user;  /* the session that reads it; 0: none */
    /* Of a sender. Once it has been silent past the deadline, another session can take the slot. */
    int64_t deadline_ns, replied_us;
    Timestamp sent_ts;
} Slot;

typedef ARRAY(Slot) SlotList;

Slots *slots_new(Scope *scope);
/* When the node begins to accept writes. */
Status slots_load(Ctx *ctx, Node *node);
/* Deletes them all. REQUIRES: they have not been loaded. */
Status slots_drop_stored(Ctx *ctx, Node *node);
/* On a replica, as they are stored. */
Status slots_list(Ctx *ctx, Scope *scope, Node *node, SlotList *out);

/* These check the session's privilege. *pin is a transaction at the slot's first position. */
Status slot_create(Ctx *ctx, Session *session, Str name, Str plugin, bool is_temporary, Txn **pin);
Status slot_drop(Ctx *ctx, Session *session, Str name);
/* Returns a copy. The consumer has the commits up to `start_ts`. */
Status slot_acquire(Ctx *ctx, Session *session, Str name, Timestamp start_ts, Slot *out);
/* Takes over the copy's positions and times; fails if the slot was lost or taken meanwhile. */
Status slot_update(Ctx *ctx, Node *node, const Slot *copy, bool stores);
/* With `ends`, also drops the session's temporary slots. */
void slots_release(Session *session, bool ends);

/* For the journal's upkeep. Stores the positions that have moved if `stores`, and drops the slots
   of dropped databases. No slot needs the commits up to *floor_ts. */
Status slots_settle(Ctx *ctx, Node *node, bool stores, Timestamp *floor_ts);
/* Gives up the slot that is furthest behind; `out` has no name if there is none. */
Status slots_lose_oldest(Ctx *ctx, Node *node, Slot *out);

#endif
