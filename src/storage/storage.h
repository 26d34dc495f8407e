// SPDX-License-Identifier: Apache-2.0
//
// One node's storage: the log, the delta generations and the write-optimised store behind one door.
// Commits enter by storage_commit, reads go through a pinned view (storage/table/table.h).
// Background threads flush and merge. Thread-safe unless said otherwise.
//
//   installed_ts  the newest commit such that it and all before it are in the delta store
//   durable_ts    min(log durable through, installed_ts); both only grow
#ifndef DBASPOT_STORAGE_STORAGE_H
#define DBASPOT_STORAGE_STORAGE_H

#include "base/compress.h"
#include "os/file_ops.h"
#include "os/keys.h"
#include "storage/report.h"
#include "storage/write/writeset.h"

/* In the data directory; locked while a storage has it open. */
#define STORAGE_LOCK_NAME "dbaspot.lock"

typedef struct Storage Storage;
/* A key of a relation. */
typedef struct KeyPlace {
    RelationId relation;
    Str key;
} KeyPlace;
typedef struct StorageView StorageView;

/* A table as its rows are laid out in columns. */
typedef struct StorageTable {
    const Relation *relation;
    const Str *names;    /* of the current schema's columns */
    Timestamp since;     /* commit of the DDL that made it what it is */
    bool rows_only;      /* it stays in the tiers for rows */
    bool always;         /* storage_settle moves it however small it is */
    uint32_t group_rows; /* rows a row group, 0: the usual number */
    Compression compression;
    const uint32_t *bloom; /* ids of the columns that have Bloom filters in files */
    uint32_t bloom_count;
} StorageTable;

/* Lets several storages share one memory limit. It must outlive them. */
typedef struct StorageBudget StorageBudget;

StorageBudget *storage_budget_new(void);
void storage_budget_free(StorageBudget *budget);

typedef struct StorageOptions {
    const char *dir;         /* data directory; NULL or ":memory:" = no files, nothing durable */
    size_t memory_limit;     /* bytes for everything: the pool, delta generations, caches */
    StorageBudget *budget;   /* whose other storages have the same limit; NULL: it has its own */
    size_t cache_limit;      /* of these, for caches at most; 0: what is left */
    size_t generation_bytes; /* a delta generation is frozen at this size (64 MiB) */
    size_t segment_bytes;    /* log segment size (64 MiB) */
    /* Disk space for the row files of the budget's storages. Below 0: a quarter of the volume, but
       no more than row_file_share_max unless that is 0. */
    int64_t row_file_limit;
    uint64_t row_file_share_max;
    /* The oldest timestamp any open snapshot can read at; called by background threads. */
    Timestamp (*horizon)(void *arg);
    void *horizon_arg;
    /* Tells what a relation looks like, all of it in `scope`; false: it is no table, or not known
       now. Called by background threads. NULL: nothing goes to tier 5. */
    bool (*describe)(void *arg, Scope *scope, RelationId relation, StorageTable *out);
    void *describe_arg;
    /* What was superseded so long ago must still be readable; 0: only what snapshots see. */
    int64_t retention_us;
    uint32_t group_rows; /* rows a row group of tier 5 has; a smaller table stays as rows (61440) */
    bool read_only;      /* the directory stays as it is, what is committed lives in memory */
    bool replica;        /* it applies a commit stream until it is promoted (replica/replica.h) */
    KeyProvider keys;    /* encrypts the directory, which must be new or encrypted; zeros: none */
    /* Set if its files may be in an object store; it must outlive the storage. */
    const struct RemoteFiles *remote;
} StorageOptions;

/* Opens or creates; recovers: replays the log from the flushed position, cuts a torn tail. A second
   process on the directory gets E_LOCK_FILE_EXISTS. Corruption is E_DATA_CORRUPTED with file and
   offset. */
Status storage_open(Ctx *ctx, const StorageOptions *options, Storage **out);
/* Stops the threads, flushes, closes. NULL allowed. */
void storage_close(Storage *storage);
/* The same without flushing: the next start replays the log. */
void storage_close_fast(Storage *storage);
/* Raises E_LEADER_CHANGED. */
Status storage_leader_changed(Ctx *ctx);

/* Where temporary files are made, so that they are encrypted if the directory is. */
Files *storage_files(Storage *storage);
/* Columns of files that are not its own (storage/outside.h). */
struct OutsideFiles *storage_outside_files(Storage *storage);
/* StorageOptions.group_rows. */
uint32_t storage_group_rows(const Storage *storage);
/* The memory that transactions and queries may take. */
MemoryPool *storage_pool(Storage *storage);

/* When it was opened. Unless that was read-only, earlier releases refuse the directory now. */
bool storage_had_older_format(const Storage *storage);

Timestamp storage_installed_ts(const Storage *storage);
/* For a commit of which storage_newest has shown a version: returns when all of it can be seen. */
void storage_await_installed(Storage *storage, Timestamp commit_ts);
Timestamp storage_durable_ts(const Storage *storage);

/* Called inside the commit's critical section, before the commit can be seen, in commit order;
   an error stops the commit without a trace. */
typedef Status (*StorageCommitHook)(Ctx *ctx, void *arg, Timestamp commit_ts);

/* Takes commit_ts and the place in the log, writes the record, installs the versions, advances
   installed_ts (waits, briefly, for those before it). Locks, validation and uniqueness are the
   caller's (txn). The set's memory passes to the delta store; the set is empty afterwards. Does not
   wait for the disk. A log write error is fatal for the node: every later commit fails with E_IO.
 */
Status storage_commit(Ctx *ctx, Storage *storage, WriteSet *set, uint64_t txn_id,
                      StorageCommitHook hook, void *hook_arg, Timestamp *commit_ts);

/* A registered wish to hear when durable_ts >= ts. */
typedef struct DurableWaiter {
    Timestamp ts;
    void (*wake)(struct DurableWaiter *waiter,
                 Status status); /* on the log's thread; must be quick */
    struct DurableWaiter *next;  /* storage's */
    uint64_t round;              /* storage's: 0 at first, kept from one wait to the next */
} DurableWaiter;

/* True: durable already, wake will not be called. False: wake will be called once. */
bool storage_on_durable(Storage *storage, DurableWaiter *waiter);
/* False: what could be read at `ts` may be gone. True: it stays, if options.horizon took account of
   `ts` before the call, for as long as it does. */
bool storage_keeps(Storage *storage, Timestamp ts);
/* Blocks. E_IO if the log failed. */
Status storage_wait_durable(Ctx *ctx, Storage *storage, Timestamp ts);
/* Runs one group flush on this thread if none is running (a loop with nothing else to do). */
void storage_lead_flush(Storage *storage);
/* How long that takes, as of late. */
int64_t storage_flush_ns(const Storage *storage);

/* The current view, pinned: an unchanging set of generations and tier-3 state; cheap. Take read_ts
   from installed_ts/durable_ts first, then the view. */
StorageView *storage_view_pin(Storage *storage);
/* One more pin. REQUIRES: the caller has one. */
StorageView *storage_view_pin_again(StorageView *view);
void storage_view_unpin(StorageView *view);

/* The newest commit_ts of a key in any tier, 0 if it never existed; *live says if that version is a
   row (not a tombstone). Looks at the newest state, not at a view. Of what is at or below every
   open snapshot only that much is exact: a row's time may be given as a later one that they all see
   too, a tombstone's as 0. */
Status storage_newest(Ctx *ctx, Storage *storage, RelationId relation, Str key, Timestamp *newest,
                      bool *live);

/* The same for who has seen all up to `above`: if there is nothing newer, which most tiers tell
   without a look at the key, *newest is 0 or not above it. */
Status storage_newer(Ctx *ctx, Storage *storage, const KeyPlace *at, Timestamp above,
                     Timestamp *newest, bool *live);

/* Freezes the active generation and flushes everything to tier 3, then trims the log. */
Status storage_checkpoint(Ctx *ctx, Storage *storage);
/* Moves what is new in a table to tier 5, as far as no open snapshot is older; a small table stays
   as it is. */
Status storage_settle(Ctx *ctx, Storage *storage, RelationId relation);
/* Says that a relation's rows will never be read again (dropped, truncated, rolled back). */
void storage_relation_drop(Storage *storage, RelationId relation);
/* The same from inside a commit's hook: nobody will read it once the commit at commit_ts is durable
   and no older snapshot is open. */
void storage_relation_drop_at(Storage *storage, RelationId relation, Timestamp commit_ts);

typedef struct StorageStats {
    uint64_t generations_count;
    uint64_t delta_bytes;
    uint64_t wos_bytes;
    uint64_t files_bytes; /* of tier 5 */
    uint64_t files_count;
    uint64_t cache_bytes; /* of tier 2 */
    uint64_t cache_hits, cache_misses, cache_loads, cache_evictions;
    uint64_t page_reads; /* of single Parquet pages, for few rows */
    uint64_t row_file_bytes, row_file_reads, row_file_read_bytes;
    uint64_t moves_count;
    uint64_t log_bytes;
    uint64_t flushes_count;
    uint64_t commits_count;
    uint64_t fsyncs_count;
} StorageStats;
void storage_stats(const Storage *storage, StorageStats *out);

/* A file of tier 5. */
typedef struct StorageFile {
    Str name;      /* in the data directory */
    Str low, high; /* its rows' keys are from the one to below the other; empty: no bound */
    uint64_t rows_count;
    uint64_t bytes;
    uint32_t groups_count;
    uint64_t blooms_asked, blooms_denied; /* since the start */
    uint64_t row_file_bytes;              /* 0: it has no row file */
} StorageFile;
/* Calls `each` for every file of a relation, in key order. */
void storage_each_file(Storage *storage, RelationId relation,
                       void (*each)(void *arg, const StorageFile *file), void *arg);
/* Versions of a relation's rows that were written lately and lie in memory: how much it changes. */
uint64_t storage_relation_recent(Storage *storage, RelationId relation);
/* No commit after this one has written the relation. */
Timestamp storage_relation_changed(const Storage *storage, RelationId relation);
/* What a relation has in a tier: estimates. What was flushed lately may be in two. */
typedef struct StorageTier {
    uint64_t rows, bytes;
    uint64_t generations, files; /* of tier 1, of tier 5; 0: the tier has none of its own */
} StorageTier;
typedef struct StorageTiers {
    StorageTier memory, store, files; /* tiers 1, 3 and 5 */
} StorageTiers;
void storage_relation_tiers(Storage *storage, RelationId relation, StorageTiers *out);
/* True if its rows are being moved to files now, and how many of them are written. */
bool storage_relation_moving(const Storage *storage, RelationId relation, uint64_t *rows);
/* Rows (estimate: entries in all tiers) and bytes of a relation, for the optimiser. */
void storage_relation_size(Storage *storage, RelationId relation, uint64_t *rows, uint64_t *bytes);
/* How many of its rows lie in columns. */
uint64_t storage_relation_columnar_rows(Storage *storage, RelationId relation);
/* The share of those for which a lookup is likely to decode pages of Parquet, because they do not
   fit the cache. Rows that a row file has count by a fraction. */
double storage_relation_paged_share(Storage *storage, RelationId relation);

#endif
