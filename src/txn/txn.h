// SPDX-License-Identifier: Apache-2.0
//
// Transactions: snapshots, write sets, savepoints, row and table locks, commit.
// A call that meets a lock waits in place if the statement has asked for that (rows/row_lock.h).
// Otherwise it holds no thread and answers TXN_WAIT: txn_statement_abort undoes the statement, the
// session parks until `wake`, then runs it again. TXN_RETRY says that a READ COMMITTED statement
// has read an old version of a row that is now locked. A Txn is used by one thread at a time, but
// parallel readers of one statement may share its Snapshot while nobody writes.
#ifndef DBASPOT_TXN_TXN_H
#define DBASPOT_TXN_TXN_H

#include "storage/table/table.h"

typedef struct TxnManager TxnManager;
typedef struct Txn Txn;
struct LockTable; /* txn/lock.h */
struct LockTag;

typedef enum Isolation {
    ISOLATION_READ_COMMITTED, /* READ UNCOMMITTED is the same, as in PostgreSQL */
    ISOLATION_REPEATABLE_READ,
    ISOLATION_SERIALIZABLE,
} Isolation;

typedef enum RowLock { ROW_KEY_SHARE, ROW_SHARE, ROW_NO_KEY_UPDATE, ROW_UPDATE } RowLock;

/* PostgreSQL's table lock modes, weakest first; the conflict table is the documentation's. */
typedef enum TableLock {
    TABLE_ACCESS_SHARE = 1,
    TABLE_ROW_SHARE,
    TABLE_ROW_EXCLUSIVE,
    TABLE_SHARE_UPDATE_EXCLUSIVE,
    TABLE_SHARE,
    TABLE_SHARE_ROW_EXCLUSIVE,
    TABLE_EXCLUSIVE,
    TABLE_ACCESS_EXCLUSIVE,
} TableLock;

typedef enum TxnVerdict {
    TXN_GRANTED,
    TXN_WAIT,  /* queued: undo the statement, park, run it again when woken */
    TXN_RETRY, /* newer version seen: undo the statement, run it again now */
} TxnVerdict;

/* How a lock wait ends. Called from any thread, must be quick (post to a loop, signal a condition).
 */
typedef void (*TxnWake)(void *arg);

/* While in_place is not 0, a lock conflict calls `wait` instead of answering TXN_WAIT. */
typedef struct TxnWaiter {
    uint32_t in_place;
    Status (*wait)(void *arg, Ctx *ctx);
    void *arg;
} TxnWaiter;

typedef struct TxnOptions {
    Isolation isolation;
    bool read_only;
    bool deferrable;
    bool autocommit; /* one statement: reads may use durable_ts */
    TxnWake wake;    /* NULL: lock conflicts block the calling thread (background work, tests) */
    void *wake_arg;
    int32_t pid;             /* the session's backend_pid; 0: none */
    const TxnWaiter *waiter; /* may be NULL */
} TxnOptions;

Status txn_manager_open(Ctx *ctx, Storage *storage, TxnManager **out);
/* Every transaction must have ended. */
void txn_manager_close(TxnManager *manager);
struct LockTable *txn_manager_locks(TxnManager *manager);
/* For StorageOptions.horizon: manager may be NULL before it is made. */
Timestamp txn_manager_horizon(void *manager);

Status txn_begin(Ctx *ctx, TxnManager *manager, const TxnOptions *options, Txn **out);
uint64_t txn_id(const Txn *txn);
Isolation txn_isolation(const Txn *txn);
bool txn_read_only(const Txn *txn);
/* Changes what SET TRANSACTION may change; only before the first snapshot. */
Status txn_set(Ctx *ctx, Txn *txn, Isolation isolation, bool read_only, bool deferrable);
/* The transaction reads the database as it was then, and writes nothing. 25001 after its first
   statement, 72000 if that is no longer kept. */
Status txn_read_past(Ctx *ctx, Txn *txn, Timestamp ts);
/* That time, 0: it reads the present. */
Timestamp txn_past(const Txn *txn);
/* The read timestamp of the snapshot that it holds; 0: none. */
Timestamp txn_snapshot_ts(const Txn *txn);
/* The same, but 0 if each statement takes its own snapshot. */
Timestamp txn_fixed_ts(const Txn *txn);
bool txn_has_written(const Txn *txn);

/* Optimism, from the next write on: so many rows are written without a lock, and locked when the
   transaction commits, if nobody else has changed them since they were read (40001). 0: each is
   locked as it is written. The system's own rows, and keys that others may refer to, always are;
   for some time also rows of tables where somebody has lost by this, but for TXN_ALWAYS_LATE. */
#define TXN_ALWAYS_LATE UINT64_MAX
void txn_lock_late(Txn *txn, uint64_t rows_max);
/* True if it has written rows by these terms: so it may lose where a pessimist would have waited.
 */
bool txn_is_optimist(const Txn *txn);
/* Before reporting a violated constraint: 40001 if such a write has already lost, in any shard. The
   violation may only follow from that, as when a counter gave the key. */
Status txn_check_late_writes(Ctx *ctx, Txn *txn);

/* Takes the statement's snapshot (READ COMMITTED: a new one; else the first call's) and a mark.
   `reads_only`: the whole transaction is this read (autocommit SELECT), so durable_ts serves. */
Status txn_statement_begin(Ctx *ctx, Txn *txn, bool reads_only, const Snapshot **snapshot);
/* The same for a statement that only inserts rows of values: it reads nothing, and needs no
   snapshot where each statement takes its own. */
Status txn_insert_begin(Ctx *ctx, Txn *txn);
/* Work that follows from the statement's own (what foreign keys ask for) sees all that it wrote
   and, under READ COMMITTED or with `newest`, all commits so far; with `newest` it only reads.
   *outer keeps the statement's snapshot for the end. */
const Snapshot *txn_consequence_begin(Txn *txn, bool newest, Snapshot *outer);
void txn_consequence_end(Txn *txn, const Snapshot *outer);
/* After a statement: 40001 if a SERIALIZABLE writer can already tell that it cannot commit. */
Status txn_check_reads(Ctx *ctx, Txn *txn);
/* Keeps the statement's work. */
void txn_statement_end(Txn *txn);
/* Undoes the statement's writes; locks stay until the transaction (or savepoint) ends. */
void txn_statement_abort(Txn *txn);
/* Writes. Uniqueness: TXN_INSERT fails to see a live key as *verdict GRANTED and *exists true (the
   caller raises 23505 or follows ON CONFLICT); it waits for an undecided writer of the key first.
 */
Status txn_insert(Ctx *ctx, Txn *txn, RelationId relation, Str key, Str row, bool *exists,
                  TxnVerdict *verdict);
/* Overwrites the row that this statement read at its snapshot. */
Status txn_update(Ctx *ctx, Txn *txn, RelationId relation, Str key, Str row, RowLock mode,
                  TxnVerdict *verdict);
Status txn_delete(Ctx *ctx, Txn *txn, RelationId relation, Str key, TxnVerdict *verdict);
/* Entries of non-unique indexes, and keys nobody else can write (a fresh hidden row id): no lock.
 */
Status txn_put_unlocked(Ctx *ctx, Txn *txn, RelationId relation, Str key, Str row);
Status txn_delete_unlocked(Ctx *ctx, Txn *txn, RelationId relation, Str key);

/* `count` fresh hidden row ids of a table without a primary key, in a row from *first. */
Status txn_take_row_ids(Ctx *ctx, Txn *txn, RelationId relation, uint64_t count, uint64_t *first);

/* A bulk load (storage/write/load.h) of the table's rows, which lasts until the statement ends;
   *out NULL: they must be written as rows. `keyed`: others may write the same keys, so it needs
   the relation to itself, and txn_lock_loaded before each batch. */
struct TableLoad;
Status txn_load(Ctx *ctx, Txn *txn, const StorageTable *table, bool keyed, struct TableLoad **out);
/* Locks the keys from `low` to `high` for a keyed load. False: another writer has come, and the
   load must end. */
bool txn_lock_loaded(Txn *txn, RelationId relation, Str low, Str high);

/* For a row that refers to this key: whether it exists now, and in the transaction's one snapshot.
   It can then neither go nor change its key before the transaction ends. */
Status txn_reference(Ctx *ctx, Txn *txn, RelationId relation, Str key, bool *exists,
                     TxnVerdict *verdict);

/* SELECT FOR …; `nowait` answers E_LOCK_NOT_AVAILABLE, `skip` sets *skipped instead of waiting. */
Status txn_lock_row(Ctx *ctx, Txn *txn, RelationId relation, Str key, RowLock mode, bool nowait,
                    bool skip, bool *skipped, TxnVerdict *verdict);
/* `object` is a table's oid. */
Status txn_lock_table(Ctx *ctx, Txn *txn, uint32_t object, TableLock mode, bool nowait,
                      TxnVerdict *verdict);

/* Any lock, waited for in place until the deadline; 0: not at all, *granted false then. */
Status txn_lock_here(Ctx *ctx, Txn *txn, const struct LockTag *tag, uint8_t mode,
                     int64_t deadline_ns, bool *granted);
/* Waits in place until those who now hold any lock on the table have given it back. Later requests
   are neither delayed nor waited for. */
Status txn_await_lockers(Ctx *ctx, Txn *txn, uint32_t object, int64_t deadline_ns);
/* Gives back the lock that txn_lock_here has just taken. */
void txn_unlock_last(Txn *txn, const struct LockTag *tag, uint8_t mode);

/* Table locks that the transaction held are still there while this number is the same. */
uint64_t txn_releases(const Txn *txn);

/* Savepoints: marks; nested. Rolling back releases locks taken since, but not those of
   txn_lock_sequence: the values stay drawn. */
typedef struct TxnSavepoint {
    WriteMark writes;
    uint64_t locks;
    uint64_t hooks;
    bool releases_sequences;
} TxnSavepoint;
/* The transaction's beginning. */
#define TXN_BEGINNING ((TxnSavepoint){.writes = 1, .releases_sequences = true})
TxnSavepoint txn_savepoint(Txn *txn);
void txn_rollback_to(Txn *txn, TxnSavepoint savepoint);
/* Undoes the writes since the savepoint but keeps the locks: part of a statement is done again. */
void txn_undo_writes(Txn *txn, TxnSavepoint savepoint);

/* Forgets all that was written into a relation that no commit has ever written to. No undo. */
void txn_forget_relation(Txn *txn, RelationId relation);

/* The relation's rows are reclaimed once the transaction has committed. */
Status txn_drop_relation(Ctx *ctx, Txn *txn, RelationId relation);
/* It uses an identifier whose reservation could not be logged: its commit fails with `status`. */
void txn_doom(Txn *txn, Status status);

/* Hooks run inside the commit's critical section in commit order (publishing a catalog version), or
   at abort (commit_ts 0), also when a savepoint before them is rolled back. */
typedef void (*TxnHook)(void *arg, Timestamp commit_ts);
void txn_on_end(Txn *txn, TxnHook hook, void *arg);

/* The row is about to be changed by this statement, which may have to be run again first. */
Status txn_claim_row(Ctx *ctx, Txn *txn, RelationId relation, Str key, RowLock mode,
                     TxnVerdict *verdict);

/* Validates, logs, installs, releases the locks, ends the transaction (also on failure: then it is
   aborted, e.g. 40001). *durable_ts is what the reply must wait for (0: nothing). */
Status txn_commit(Ctx *ctx, Txn *txn, Timestamp *durable_ts);
/* The commit was told to a client before it is durable: whoever reads from now on sees it. */
void txn_acknowledge_early(TxnManager *manager, Timestamp commit_ts);
/* The same, but after E_SERIALIZATION_FAILURE the transaction is still there: to be restarted, or
   aborted. */
Status txn_try_commit(Ctx *ctx, Txn *txn, Timestamp *durable_ts);
/* Forgets all that it has read and written, but keeps its locks: whoever made it fail cannot do so
   by the same row again. */
void txn_restart(Txn *txn);
void txn_abort(Txn *txn);

/* Who waits for whom was searched at each wait: a deadlock is E_DEADLOCK (40P01) with a detail. */

/* True while the lock that the last TXN_WAIT was about has not been granted. */
bool txn_is_waiting(Txn *txn);
/* Blocks the thread until the lock that the last TXN_WAIT was about is granted, or the statement is
   cancelled, or E_LOCK_NOT_AVAILABLE at the deadline (INT64_MAX: none). For a thread that may
   block; `wake` is called as well. */
Status txn_wait_here(Ctx *ctx, Txn *txn, int64_t deadline_ns);
/* A wait given up (cancel, timeout, client gone): leaves the queue. */
void txn_cancel_wait(Txn *txn);

#endif
