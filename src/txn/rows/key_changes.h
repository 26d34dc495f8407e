// SPDX-License-Identifier: Apache-2.0
//
// What recent commits did to the keys of rows. Storage keeps versions by key, so it cannot tell
// that a row moved to another key, or that another row took its key. A statement that waited for a
// row needs both to follow it, and FOR KEY SHARE needs to know whether an update changed a key. The
// log lives in memory and is bounded; beyond its bounds it answers KEY_UNKNOWN.
#ifndef DBASPOT_TXN_ROWS_KEY_CHANGES_H
#define DBASPOT_TXN_ROWS_KEY_CHANGES_H

#include "storage/storage.h"
#include "storage/write/writeset.h"

/* From the least to the most that is known to have happened. */
typedef enum KeyChangeKind {
    KEY_UNCHANGED, /* the row may have been deleted, or updated in other columns */
    KEY_UNKNOWN,
    KEY_UPDATED, /* in place, under FOR UPDATE */
    KEY_MOVED,
    KEY_LEFT_RELATION, /* for another partition */
    KEY_REUSED,        /* by another row */
} KeyChangeKind;

typedef struct KeyChange {
    KeyChangeKind kind;
    KeyPlace place;
    Str new_key; /* of KEY_MOVED */
} KeyChange;

typedef struct KeyFate {
    KeyChangeKind kind;
    Timestamp commit_ts; /* of KEY_MOVED */
    WriteMark mark;      /* of that commit's last move of the row */
    Str key;             /* the row's after that */
} KeyFate;

/* The commits after `ts`. With a mark, also the later writes of the commit at `ts`: a transaction
   may move a row on from another shard. */
typedef struct KeySince {
    Timestamp ts;
    WriteMark mark;
} KeySince;

/* The changes of one transaction; NULL: none. Its thread. */
typedef struct KeyChanges KeyChanges;
/* `mark` is the number of the write that made the change. */
void key_changes_add(KeyChanges **changes, const KeyChange *change, WriteMark mark);
/* Of a transaction whose changes were not kept. */
KeyChanges *key_changes_unknown(void);
/* Some of its changes may be missing. */
void key_changes_note_gap(KeyChanges **changes);
void key_changes_undo(KeyChanges *changes, WriteMark mark);
/* What the writes with numbers in [from, to) did to the row that had this key. A new key is valid
   until the next change. */
KeyFate key_changes_follow(const KeyChanges *changes, const KeyPlace *at, WriteMark from,
                           WriteMark to);
/* Whether that answer may miss a move or a reuse of a key, because there were too many. */
bool key_changes_lacks_moves(const KeyChanges *changes, RelationId relation, WriteMark from);
void key_changes_free(KeyChanges *changes);

/* Thread-safe. */
typedef struct KeyChangeLog KeyChangeLog;
KeyChangeLog *key_change_log_new(void);
void key_change_log_free(KeyChangeLog *log);
/* The commits up to `ts` were not published here. */
void key_change_log_restart(KeyChangeLog *log, Timestamp ts);
/* Inside the commit's critical section. Takes *changes over. */
void key_changes_publish(KeyChangeLog *log, KeyChanges **changes, Timestamp commit_ts);
/* What became of the row that had this key then, up to the first commit that took it from there.
   A new key is copied into `scope`, unless that is NULL. */
KeyFate key_change_log_follow(KeyChangeLog *log, const KeyPlace *at, KeySince since, Scope *scope);

#endif
