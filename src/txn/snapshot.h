// SPDX-License-Identifier: Apache-2.0
//
// The registry of open snapshots: one slot a transaction holds the oldest timestamp it may read at.
// Background work asks for the horizon: no version that has a successor at or below it is needed.
// Protocol (both sides sequentially consistent): a reader publishes its slot, then looks at gc_ts
// and takes a newer timestamp if it finds itself below; the collector publishes gc_ts, then reads
// the slots. Thread-safe, no lock on the reader's path once a slot is owned.
// The registry also knows which transactions a timestamp does not see, for pg_current_snapshot().
#ifndef DBASPOT_TXN_SNAPSHOT_H
#define DBASPOT_TXN_SNAPSHOT_H

#include "storage/storage.h"
#include "txn/writer_id.h"

typedef struct SnapshotRegistry SnapshotRegistry;
typedef struct SnapshotSlot SnapshotSlot;

SnapshotRegistry *snapshot_registry_new(void);
/* Every slot must have been given back. */
void snapshot_registry_free(SnapshotRegistry *registry);

/* Also draws the transaction's id. `is_listed`: snapshot_list_unseen reports it. */
SnapshotSlot *snapshot_slot_take(SnapshotRegistry *registry, bool is_listed, uint64_t *id);
/* The end of a listed transaction is remembered if it is known, or if a commit has been noted. */
void snapshot_slot_give(SnapshotRegistry *registry, SnapshotSlot *slot, WriterStatus end);
/* A slot passes an empty write set on to its next owner. Giving frees the set otherwise; it may be
   NULL. The owner's thread. */
WriteSet *snapshot_slot_take_writes(SnapshotSlot *slot);
void snapshot_slot_give_writes(SnapshotSlot *slot, WriteSet *set);

/* The node begins to commit: ids go on from at least `first_id`, and the commits up to
   `installed_ts` are another process's. */
void snapshot_start_ids(SnapshotRegistry *registry, uint64_t first_id, Timestamp installed_ts);
/* Whether the id was drawn since the last snapshot_start_ids. */
bool snapshot_has_drawn(SnapshotRegistry *registry, uint64_t id);
/* The id under which the slot's transaction is listed from now on; 0: it is not. */
void snapshot_list_as(SnapshotSlot *slot, uint64_t id);
/* Before the commit is installed. */
void snapshot_note_commit(SnapshotSlot *slot, Timestamp commit_ts);
/* The listed transactions that are open or have committed after `read_ts`, in no order. False if
   some of those commits are forgotten. */
bool snapshot_list_unseen(SnapshotRegistry *registry, Scope *scope, Timestamp read_ts,
                          UnseenWriters *out);

WriterStatus snapshot_writer_status(SnapshotRegistry *registry, uint64_t id, Timestamp durable_ts);

/* Publishes and returns a read timestamp: durable_ts or installed_ts as of now. */
Timestamp snapshot_publish(SnapshotRegistry *registry, SnapshotSlot *slot, const Storage *storage,
                           bool durable);
/* The same for a time that is past; false: what could be read then may be gone. */
bool snapshot_publish_past(SnapshotSlot *slot, Storage *storage, Timestamp ts);
/* To a newer timestamp: what the slot has kept so far covers it. */
void snapshot_advance(SnapshotSlot *slot, Timestamp ts);
void snapshot_withdraw(SnapshotSlot *slot);
/* Whether the slot keeps the versions that a reader at `ts` sees. Its owner's thread. */
bool snapshot_protects(const SnapshotSlot *slot, Timestamp ts);

/* Moves gc_ts up to durable_ts and returns the oldest timestamp anyone reads at. */
Timestamp snapshot_horizon(SnapshotRegistry *registry, Timestamp durable_ts);

/* Moves a published snapshot into the past; false, and no change, if that is no longer kept. */
bool snapshot_lower(SnapshotSlot *slot, Storage *storage, Timestamp ts);

#endif
