// SPDX-License-Identifier: Apache-2.0
//
// The lock table: row locks (by relation and key), table locks (by object id), advisory locks and
// the locks of bulk writers, in one sharded hash table. Modes are bits of a mask; tables say which
// conflict (PostgreSQL 15, chapter 13.3). No thread is held: a request that conflicts is queued and
// its owner's wake function is called when it has been granted. Queues are ordered as PostgreSQL's.
// Deadlocks are searched for when a request is queued. Thread-safe.
#ifndef DBASPOT_TXN_LOCK_H
#define DBASPOT_TXN_LOCK_H

#include "base/scope.h"
#include "storage/relation.h"

typedef struct LockTable LockTable;
typedef struct LockEntry LockEntry;

/* The numbers of kinds and modes are stored with prepared transactions. */
typedef enum LockKind { LOCK_ROW, LOCK_TABLE, LOCK_BULK, LOCK_ADVISORY, LOCK_CLAIM } LockKind;

/* Modes of LOCK_ROW beyond the four of RowLock. The WRITTEN modes conflict as the strengths that
   they name. Only they and ROW_INSERTED make an INSERT of the key wait. ROW_FROZEN keeps out
   these three and itself, but no SELECT … FOR UPDATE. */
enum { ROW_WRITTEN_NO_KEY = 4, ROW_WRITTEN = 5, ROW_INSERTED = 6, ROW_FROZEN = 7 };
/* Modes of LOCK_CLAIM, whose key begins with 8 bytes that name its group: see claim.h. */
enum { CLAIM_AWAITED = 0, CLAIM_HELD = 1 };
#define CLAIM_GROUP_BYTES 8

/* Modes of LOCK_BULK: every row writer of a relation holds INTENT; ESCALATED stands for all rows.
 */
enum { BULK_INTENT = 0, BULK_ESCALATED = 1 };
enum { ADVISORY_SHARED = 0, ADVISORY_EXCLUSIVE = 1 };

typedef struct LockTag {
    LockKind kind;
    uint32_t object; /* relation id, or the table's or the database's oid */
    Str key;         /* of a row, or of an advisory lock */
} LockTag;

typedef enum LockAnswer {
    LOCK_GRANTED,
    LOCK_QUEUED,   /* wake will be called once */
    LOCK_BUSY,     /* not asked to wait */
    LOCK_DEADLOCK, /* not queued: waiting would close a cycle */
} LockAnswer;

/* Who locks. Embedded in a transaction; the fields are the lock table's. */
typedef struct LockOwner {
    uint64_t id; /* for messages */
    /* The session's backend_pid, 0: none. Advisory locks of one session never collide. PREPARE
       TRANSACTION clears it while others may be reading it. */
    _Atomic int32_t pid;
    bool lasting;       /* what a session keeps beside its local transactions */
    bool is_recallable; /* `wake` is called when somebody starts to wait for it */
    bool skips_queues;  /* it takes over locks that another owner has held on its behalf */
    /* Its request takes no lock and delays nobody. It ends when the present holders have gone. */
    bool only_awaits;
    bool asks_to_keep; /* lock_roll_back does not release the lock that it asks for */
    void (*wake)(void *arg);
    void *wake_arg;
    struct LockHeld *held; /* newest last, held_count of them */
    uint32_t held_count;
    uint32_t held_cap;
    LockEntry *waits_for; /* NULL when not waiting; guarded by the table's wait mutex */
    uint8_t wait_mode;
    bool waits_to_keep;
    bool granted; /* the wait ended well; collected by lock_collect */
    struct LockOwner *queue_next;
    struct LockOwner *waiting_next, *waiting_before; /* all who wait */
    int64_t wait_start_us;
    uint64_t visited;              /* mark of the deadlock search */
    struct LockOwner *search_from; /* who was found to wait for this one */
    char *deadlock;                /* after LOCK_DEADLOCK: who waits for whom, a line each */
} LockOwner;

LockTable *lock_table_new(void);
/* Nothing may be held. */
void lock_table_free(LockTable *table);

void lock_owner_init(LockOwner *owner, uint64_t id, void (*wake)(void *), void *wake_arg);
/* REQUIRES: nothing held, not waiting. */
void lock_owner_free(LockOwner *owner);

/* Asks for a mode; O(1) when nothing collides. Already held (or stronger): granted at once. */
LockAnswer lock_acquire(LockTable *table, LockOwner *owner, const LockTag *tag, uint8_t mode,
                        bool wait);
/* True if the owner holds this mode or one that is at least as strong. */
bool lock_is_held(LockTable *table, const LockOwner *owner, const LockTag *tag, uint8_t mode);
/* Takes note of a granted wait: the lock is in the held list then. False: still queued. */
bool lock_collect(LockTable *table, LockOwner *owner);
/* Leaves the queue, if in one; a lock granted meanwhile is kept (collected). */
void lock_cancel(LockTable *table, LockOwner *owner);
/* Releases what was acquired after the first `keep` grants (0: everything), waking who may go on.
 */
void lock_release(LockTable *table, LockOwner *owner, uint32_t keep);
/* The same, but the locks that were taken with asks_to_keep stay, and follow the first `keep`. */
void lock_roll_back(LockTable *table, LockOwner *owner, uint32_t keep);
/* Releases one mode of one lock; false if it is not held. */
bool lock_release_one(LockTable *table, LockOwner *owner, const LockTag *tag, uint8_t mode);

/* Releases the owner's newest lock, if it is a lock with this tag and one of these modes (bits). */
void lock_release_last(LockTable *table, LockOwner *owner, const LockTag *tag, uint8_t modes);
/* Whether another owner holds the lock in any mode. */
bool lock_has_others(LockTable *table, const LockOwner *owner, const LockTag *tag);
typedef struct LockOwnerName {
    uint64_t id;
    int32_t pid;
} LockOwnerName;

/* Up to `max` holders that conflict with the mode and cannot be recalled; returns how many. */
uint32_t lock_conflicting(LockTable *table, const LockTag *tag, uint8_t mode, LockOwnerName *out,
                          uint32_t max);
/* Takes a LOCK_CLAIM, and in the same instant lists the keys of those that others hold in its
 * group.
 */
void lock_join_group(LockTable *table, LockOwner *owner, const LockTag *tag, Scope *scope,
                     Str **out, uint32_t *count);

/* --- lock_view.c: what others may know ------------------------------------------------------- */

/* Up to `max` sessions that stand in the way of one that waits; returns how many. */
uint32_t lock_blockers(LockTable *table, int32_t pid, int32_t *out, uint32_t max);

/* Whether the session stands in the way of another that waits. */
bool lock_is_blocking(LockTable *table, int32_t pid);

/* The owner's lock number `at`, from the oldest on; the key lives as long as it is held. */
void lock_held_at(const LockOwner *owner, uint32_t at, LockTag *tag, uint8_t *mode);

/* What a session waits for: "relation", "tuple", "advisory", as pg_stat_activity has it; NULL:
   nothing. */
const char *lock_wait_event(LockTable *table, int32_t pid);

/* A lock held, or waited for. */
typedef struct LockRow {
    LockTag tag;
    uint8_t mode;
    bool granted;
    int32_t pid;
    uint64_t owner;        /* its id */
    int64_t wait_start_us; /* 0: granted */
} LockRow;
/* Row locks only where somebody waits: there may be millions. */
void lock_list(LockTable *table, Scope *scope, LockRow **out, uint32_t *count);
/* As PostgreSQL calls it: "AccessExclusiveLock" … */
const char *lock_mode_name(LockKind kind, uint8_t mode);
const char *lock_kind_name(LockKind kind);

#endif
