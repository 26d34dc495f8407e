// SPDX-License-Identifier: Apache-2.0
//
// The open storage, for the files storage_*.c. Locks, taken in this order and never the other way:
//   drops.mutex      the notes on dropped relations, across their write to tier 3's meta
//   manifest_mutex   changes of tier 5's manifest, across their write to tier 3's meta
//   commit_mutex     the commit's critical section: next commit_ts, the active generation
//   structure_mutex  the layers, the current view, what background threads do; held briefly, never
//                    across I/O
//   horizon_mutex    what may be collected
// A layer is a generation and what is known of it. Layers lie newest first: the active one, frozen
// ones that wait to be flushed, flushed ones that stay as a cache of tier 3.
#ifndef DBASPOT_STORAGE_STORAGE_CORE_H
#define DBASPOT_STORAGE_STORAGE_CORE_H

#include "os/paged.h"
#include "os/thread.h"
#include "storage/compaction/mover.h"
#include "storage/compaction/storage_drop.h"
#include "storage/compaction/storage_files.h"
#include "storage/compaction/storage_reclaim.h"
#include "storage/outside.h"
#include "storage/replica/replica_int.h"
#include "storage/sharded/shard_storage.h"
#include "storage/wal/wal.h"
#include "storage/write/change_times.h"

#define LAYERS_MAX               128u
#define FORMAT_VERSION           6u
#define FORMAT_OF_LAST_RELEASE   5u
#define VIEWS_MAX                4096u
#define VIEW_PINS_BITS           52
#define META_FLUSHED             STR("flushed")
#define META_FORMAT              STR("format")
#define META_DROPPED             STR("dropped/")
#define META_DROPPING            STR("dropping/")
#define META_FILES               STR("ros/")
#define META_GARBAGE             STR("garbage")
#define META_HISTORY             STR("history")
#define FLUSH_LAYERS_MAX         8u
#define GENERATION_BYTES_DEFAULT ((size_t)64 << 20)
#define SEGMENT_BYTES_DEFAULT    ((size_t)64 << 20)
#define BACKING_SHARE            64u
#define GROUP_ROWS_DEFAULT       61440u

typedef struct Layer {
    DeltaGeneration *generation; /* one reference */
    Timestamp last_ts;           /* of a frozen one: no commit in it is newer */
    LogPosition replay_from;     /* of a frozen one: once it is flushed, replay begins here */
    size_t frozen_bytes;         /* counted in unflushed_bytes */
    bool frozen;
    bool flushed; /* tier 3 holds everything that is in it */
    bool busy;    /* a background thread works on it */
} Layer;

typedef struct ViewState {
    StorageView view;
    uint32_t slot;
    DeltaGeneration *generations[LAYERS_MAX]; /* one reference each */
    /* VIEW_CURRENT - unpins while current; then pins - unpins. Far from what all readers look at.
     */
    _Atomic int64_t references;
} ViewState;

/* A transaction whose pieces are in the log already. */
typedef struct OpenBatch {
    struct OpenBatch *next;
    LogPosition position; /* of its first piece */
} OpenBatch;

struct Storage {
    StorageOptions options;
    bool had_older_format;
    bool is_format_marked; /* as the current one, when it was opened */
    _Atomic bool has_current_format;
    char *dir;               /* NULL: memory only */
    Files *raw_files;        /* where everything lies; the log seals its records itself */
    Files *files;            /* the same, or sealed ones over them */
    struct Keyring *keyring; /* NULL: not encrypted */
    File *lock_file;
    struct IncidentWatch *incidents; /* NULL: memory only */
    Wal *wal;
    Replication replication;
    Wos *wos; /* NULL: memory only */
    RosStore ros;
    struct Spot *spot;
    struct AnnIndexer *indexer;
    struct Appenders *appenders;
    ChangeTimes change_times;
    OutsideFiles *outside;
    struct Retention *retention; /* NULL: memory only, or read-only */
    MemoryPool pool;
    Paged *paged;                     /* the pool's backing; NULL: memory only, or encrypted */
    struct CipherPaged *cipher_paged; /* instead, if encrypted */
    int32_t kept_blocks;              /* of memory_keep_blocks */
    StorageBudget *budget;
    Storage *next_in_budget;
    _Atomic uint64_t data_bytes; /* its claim on the budget's caches */
    _Atomic size_t generation_bytes_max, unflushed_bytes_max;
    ShardedSize sharded_size;
    void *sharded_size_arg;

    Mutex commit_mutex;
    _Atomic(CommitClock) commit_clock; /* changes under the mutex; NULL: none */
    void *_Atomic commit_clock_arg;
    Timestamp clock_ts; /* commits are above it */
    Timestamp last_ts;
    DeltaGeneration *active; /* that of layers[0] */
    bool active_used;        /* a commit was given to it */
    OpenBatch *batches;
    _Atomic uint64_t commits_count;

    alignas(64) _Atomic uint64_t current_view; /* slot << VIEW_PINS_BITS | pins so far */
    ViewState *views[VIEWS_MAX];
    Mutex slots_mutex;
    uint32_t slots_free[VIEWS_MAX];
    uint32_t slots_free_count;

    alignas(64) Mutex structure_mutex;
    Condition changed;
    Layer layers[LAYERS_MAX];
    uint32_t layers_count;
    bool published;      /* there is a current view */
    bool writing;        /* commits go into layers[0] */
    bool complete;       /* the layers hold every row that tier 5 does not */
    Timestamp stored_ts; /* see StorageView */
    Manifest *manifest;  /* a reference; replaced with manifest_mutex held too */
    bool loading;        /* a thread reads tier 3 into a layer */
    _Atomic bool load_abandoned;
    Timestamp load_ts; /* tier 3 is loaded as of this */
    bool stopping;
    bool nudged;         /* the flusher shall look again */
    _Atomic bool open;   /* recovered, the threads run */
    _Atomic bool halted; /* background work is to be given up, half done */
    bool compact_wanted;
    _Atomic bool sweep_wanted; /* a drop took effect: layers may hold much that is gone */
    int64_t retry_at_ns;       /* after a failed flush */
    Status flush_status;       /* of the last attempt */
    char *flush_message;
    uint64_t flushes_count;
    uint64_t uncached_bytes[2];   /* read past tier 2, by the last flush and the one before */
    LogPosition flushed_position; /* as in tier 3's meta */
    Timestamp flushed_ts;
    uint64_t tombstones_flushed; /* since the last full compaction */
    uint64_t versions_flushed;
    _Atomic uint64_t unflushed_bytes; /* of frozen layers */
    _Atomic uint32_t debt_permille;   /* of the compactions that tier 3 may leave undone */
    Thread flusher;
    Thread merger;

    Mutex manifest_mutex;
    Mutex horizon_mutex;
    Timestamp horizon_ts; /* the greatest that was ever given */
    Timestamp moving_ts;  /* a move reads at it; 0: none does */
    Mover mover;

    Drops drops;
    Reclaimer reclaimer;
};

/* --- storage.c ----------------------------------------------------------------------------- */
/* As storage_open, with all files but the lock on another file system (a simulated disk). */
Status storage_open_on(Ctx *ctx, const StorageOptions *options, Files *files, Storage **out);
/* As the end of the process: stops the threads, writes nothing more. For tests. */
void storage_crash(Storage *storage);
/* At or below it, of several versions of a key only the newest can be read. It only grows. */
Timestamp storage_horizon(Storage *storage);
/* The same, and nothing newer is collected until storage_let_horizon: a move reads at it. One at a
   time. 0: unknown, nothing is held. */
Timestamp storage_hold_horizon(Storage *storage);
void storage_let_horizon(Storage *storage);

/* --- storage_dir.c ------------------------------------------------------------------------- */
/* E_DATA_CORRUPTED if the directory lacks a file without which it would pass for a new one. */
Status storage_survey_dir(Ctx *ctx, const Storage *storage);

/* --- storage_key.c ------------------------------------------------------------------------- */
/* Finds or makes the directory's key, if it has one; from then on storage->files are sealed.
   E_CONFIG_FILE: a wrong key, none, or one too many; nothing was changed. */
Status storage_open_key(Ctx *ctx, Storage *storage);
/* Registers the keyring of a storage that is open (storage/keys/rotation.h). */
void storage_allow_rotation(Storage *storage);

/* --- storage_memory.c ---------------------------------------------------------------------- */
/* Takes a part of the limit, and gives it back. */
void storage_share_memory(Storage *storage);
void storage_unshare_memory(Storage *storage);
/* From now on the budget's other storages leave it alone. It may be called again. */
void storage_leave_budget(Storage *storage);
/* After its data has grown or shrunk. REQUIRES: no lock. */
void storage_weigh(Storage *storage);
/* What tier 3's block cache and the log's buffer may take now. */
size_t storage_store_room(const Storage *storage);
size_t storage_log_room(const Storage *storage);
/* The disk space that the row files of all storages of the budget take. */
_Atomic uint64_t *storage_node_row_file_bytes(const Storage *storage);
/* What flushed generations and tier 2 may take now. */
size_t storage_cache_room(const Storage *storage);
/* What a generation counts while it waits to be flushed: memory, and a little for what lies outside
   the heap, as the log is kept for it. */
static inline size_t storage_weight(size_t bytes, size_t heap_bytes)
{
    return heap_bytes + (bytes - heap_bytes) / BACKING_SHARE;
}

/* --- storage_history.c --------------------------------------------------------------------- */
/* How far back an opened database can be read. Before any thread runs. */
Status storage_open_history(Ctx *ctx, Storage *storage);

/* --- storage_view.c ------------------------------------------------------------------------ */
void storage_views_init(Storage *storage);
/* Makes the layers the current view. NULL, or the old view to be freed by storage_view_free once no
   lock is held. False if there is no slot: nothing happened. REQUIRES(structure_mutex). */
bool storage_publish_locked(Storage *storage, ViewState **dead);
/* The same where it must not fail: there is a slot for whoever holds manifest_mutex and was told so
   by storage_has_spare_view. REQUIRES(structure_mutex). */
void storage_publish_surely_locked(Storage *storage, ViewState **dead);
bool storage_has_spare_view(Storage *storage);
void storage_view_free(ViewState *state);
/* A reference on the oldest manifest that a reader may still use. */
Manifest *storage_oldest_manifest(Storage *storage);
/* The last view goes; nobody may hold a pin. */
void storage_views_close(Storage *storage);

/* --- storage_commit.c ---------------------------------------------------------------------- */
/* The active generation becomes a frozen layer, if a commit is in it. REQUIRES(commit_mutex). */
void storage_freeze_locked(Storage *storage);

/* --- storage_flush.c ----------------------------------------------------------------------- */
void storage_flusher_main(void *arg);
/* For a move, on the flusher's thread: one flush, if commits are being delayed for it. */
void storage_flush_if_urgent(Storage *storage);
/* Waits until every frozen layer is flushed. */
Status storage_await_flushed(Ctx *ctx, Storage *storage);
/* Writes down that the log is not needed before `position`, and trims it. */
Status storage_set_flushed(Ctx *ctx, Storage *storage, LogPosition position, Timestamp ts);
/* Drops the oldest flushed layers while memory is short. REQUIRES(structure_mutex). */
void storage_evict_locked(Storage *storage, ViewState **dead);
size_t storage_layers_bytes_locked(const Storage *storage);

/* --- storage_merge.c ----------------------------------------------------------------------- */
void storage_merger_main(void *arg);
/* Reads tier 3 into a layer. */
Status storage_load(Ctx *ctx, Storage *storage);
/* Calls `put` for every version that a reader may still need, of generations given newest first, in
   the order relation, key, newest first. */
typedef Status (*MergePut)(Ctx *ctx, void *arg, RelationId relation, const DeltaVersion *version);
typedef struct MergeSpec {
    DeltaGeneration *const *generations;
    uint32_t count;
    Timestamp horizon;
    Manifest *manifest;   /* asked for after the horizon */
    bool drop_tombstones; /* nothing older lies below, but for tier 5 */
    MergePut put;
    void *arg;
} MergeSpec;
Status storage_merge(Ctx *ctx, Storage *storage, const MergeSpec *spec);

/* --- storage_move.c ------------------------------------------------------------------------ */
/* Before frozen generations are flushed: moves the tables that have much in them. */
void storage_move_before_flush(Storage *storage, DeltaGeneration *const *generations,
                               uint32_t count, Timestamp last_ts);
/* Counts versions that tier 5 does not have. The flusher's thread. */
void storage_note_unmoved(Storage *storage, RelationId relation, uint64_t versions, Timestamp ts);
/* Moves a table that is due, answers requests; false: there was nothing to do. */
bool storage_move_due(Storage *storage);
/* As storage_settle, for a table that has files; leaves no trace of deleted rows in them. */
Status storage_settle_erasing(Ctx *ctx, Storage *storage, RelationId relation);
/* True if something is due that an open snapshot holds up. */
bool storage_moves_wait(const Storage *storage);
/* Freezes what is being written if a table of tier 5 has so much above it that readers suffer. */
void storage_freeze_for_readers(Storage *storage);
/* When to ask that again; INT64_MAX: not before something changes. REQUIRES(structure_mutex). */
int64_t storage_next_look_locked(Storage *storage);

/* --- storage_recover.c --------------------------------------------------------------------- */
Status storage_recover(Ctx *ctx, Storage *storage);

#endif
