// SPDX-License-Identifier: Apache-2.0
//
// SERIALIZABLE, by optimistic validation: a transaction remembers which keys and ranges it has
// read; its commit fails if a SERIALIZABLE transaction that committed since its snapshot has
// written into them. So each one is as if it had run in an instant, at its commit; and who writes
// nothing, at its snapshot, which is a state between two commits: it needs no check, and DEFERRABLE
// has nothing to wait for. As in PostgreSQL, the promise holds among SERIALIZABLE transactions;
// others pay nothing. In a cluster, each group validates the reads of its own rows.
#ifndef DBASPOT_TXN_SERIAL_H
#define DBASPOT_TXN_SERIAL_H

#include "storage/table/table.h"
#include "txn/key_ranges.h"
#include "txn/snapshot.h"

/* The writes of recent commits. Thread-safe. */
typedef struct SerialRing SerialRing;
/* What an open transaction has read. */
typedef struct SerialReads SerialReads;

SerialRing *serial_ring_new(Storage *storage);
/* No transaction may be open. */
void serial_ring_free(SerialRing *ring);
/* It also keeps the commits above *ts, for snapshots that were taken on other nodes. */
void serial_ring_keep(SerialRing *ring, const _Atomic Timestamp *ts);
/* The commits up to `ts` are not known, so older reads cannot be validated. */
void serial_ring_raise_floor(SerialRing *ring, Timestamp ts);

/* Takes the transaction's snapshot, as snapshot_publish, and keeps later commits until the end. */
SerialReads *serial_begin(SerialRing *ring, SnapshotRegistry *registry, SnapshotSlot *slot,
                          bool durable, Timestamp *read_ts);
/* For a snapshot that was taken elsewhere. */
SerialReads *serial_join(SerialRing *ring, Timestamp read_ts);
void serial_end(SerialReads *reads);
/* For the transaction's snapshots; called from all threads that read for it. */
ReadObserver *serial_observer(SerialReads *reads);

/* A statement begins to read; it is undone, and what it has read does not matter. */
void serial_mark(SerialReads *reads);
void serial_forget(SerialReads *reads);
/* The statement has met a row that is newer than the snapshot, and will run again: if all that
   those before it have read is as it was, the transaction may as well have begun now, and its
   snapshot becomes the newest. False: it stays. */
bool serial_refresh(SerialReads *reads, SnapshotSlot *slot, Timestamp *read_ts);
/* Fails now if one of the latest commits shows that the commit would fail. It bounds its work, so
   success promises nothing. */
Status serial_check_early(Ctx *ctx, SerialReads *reads);
bool serial_has_read(SerialReads *reads, RelationId relation, Str key);
/* Whether it has read any sharded relation, or with false any other. */
bool serial_has_read_any(const SerialReads *reads, bool sharded);
/* Between statements. */
const KeyRanges *serial_ranges(const SerialReads *reads);
/* Somebody else commits, not SERIALIZABLE: inside the commit's critical section. */
void serial_note_other(SerialRing *ring, Timestamp commit_ts);

/* Before the commit's critical section: takes the writes down and checks what can be checked. */
Status serial_prepare(Ctx *ctx, SerialReads *reads, const WriteSet *writes);
/* PREPARE TRANSACTION, after serial_prepare: from now on nobody commits who has written what was
   read, and the commit, whenever it comes, does not fail. */
Status serial_promise(Ctx *ctx, SerialReads *reads);
/* What it has read, for the row that outlives the node, and back: to be prepared and promised anew.
   NULL if the bytes, which are taken off `from`, make no sense. */
void serial_write(const SerialReads *reads, StrBuf *to);
SerialReads *serial_restore(SerialRing *ring, Timestamp read_ts, Str *from);
/* Inside it: checks what came since; after OK the writes are known to all others. */
Status serial_commit(Ctx *ctx, SerialReads *reads, Timestamp commit_ts);

#endif
