// SPDX-License-Identifier: Apache-2.0
//
// See key_changes.h. A transaction's changes are records in the order of its writes. The log is a
// list of such transactions in commit order, from which the oldest are dropped.
#include "txn/rows/key_changes.h"

#include "base/memory.h"
#include "os/thread.h"
#include "storage/table/table.h"

#define CHANGES_MAX   4096u
#define LOG_BYTES_MAX ((size_t)4 << 20)

typedef struct Record {
    KeyChangeKind kind;
    RelationId relation;
    uint32_t key_at, key_bytes, new_key_bytes; /* the new key follows the old one */
    WriteMark mark;
} Record;

struct KeyChanges {
    KeyChanges *older, *newer;
    Timestamp commit_ts;
    Record *records;
    uint32_t count, cap;
    StrBuf keys;
    uint64_t incomplete; /* the relation_bit of each relation of which records are missing */
    WriteMark lost_end;  /* one more than the last write whose move or reuse of a key is missing */
};

struct KeyChangeLog {
    Mutex mutex;
    KeyChanges *oldest, *newest;
    size_t bytes;
    Timestamp floor_ts; /* of the newest commit that was dropped */
};

void key_changes_add(KeyChanges **changes, const KeyChange *change, WriteMark mark)
{
    if (*changes == NULL)
        *changes = mem_alloc_zero(sizeof **changes);
    KeyChanges *self = *changes;

    if (self->count == CHANGES_MAX || self->keys.len > LOG_BYTES_MAX / 4) {
        self->incomplete |= relation_bit(change->place.relation);
        if (change->kind >= KEY_MOVED)
            self->lost_end = mark + 1;
        return;
    }
    if (self->count == self->cap) {
        self->cap = MAX(2 * self->cap, 2);
        self->records = mem_realloc(self->records, self->cap * sizeof(Record));
    }
    self->records[self->count++] = (Record){.kind = change->kind,
                                            .relation = change->place.relation,
                                            .key_at = (uint32_t)self->keys.len,
                                            .key_bytes = (uint32_t)change->place.key.len,
                                            .new_key_bytes = (uint32_t)change->new_key.len,
                                            .mark = mark};
    strbuf_append_str(&self->keys, change->place.key);
    strbuf_append_str(&self->keys, change->new_key);
}

KeyChanges *key_changes_unknown(void)
{
    KeyChanges *self = NULL;

    key_changes_note_gap(&self);
    return self;
}

void key_changes_note_gap(KeyChanges **changes)
{
    if (*changes == NULL)
        *changes = mem_alloc_zero(sizeof **changes);
    (*changes)->incomplete = UINT64_MAX;
}

void key_changes_undo(KeyChanges *changes, WriteMark mark)
{
    while (changes && changes->count && changes->records[changes->count - 1].mark >= mark)
        changes->keys.len = changes->records[--changes->count].key_at;
}

void key_changes_free(KeyChanges *changes)
{
    if (changes == NULL)
        return;
    strbuf_free(&changes->keys);
    mem_free(changes->records);
    mem_free(changes);
}

static size_t bytes_of(const KeyChanges *changes)
{
    return sizeof *changes + changes->cap * sizeof(Record) + changes->keys.cap;
}

KeyChangeLog *key_change_log_new(void)
{
    KeyChangeLog *log = mem_alloc_zero(sizeof *log);

    mutex_init(&log->mutex);
    return log;
}

static void drop_oldest_locked(KeyChangeLog *log)
{
    KeyChanges *oldest = log->oldest;

    log->oldest = oldest->newer;
    if (log->oldest)
        log->oldest->older = NULL;
    else
        log->newest = NULL;
    log->bytes -= bytes_of(oldest);
    log->floor_ts = oldest->commit_ts;
    key_changes_free(oldest);
}

void key_change_log_free(KeyChangeLog *log)
{
    while (log->oldest)
        drop_oldest_locked(log);
    mutex_free(&log->mutex);
    mem_free(log);
}

void key_change_log_restart(KeyChangeLog *log, Timestamp ts)
{
    mutex_lock(&log->mutex);
    while (log->oldest)
        drop_oldest_locked(log);
    log->floor_ts = ts;
    mutex_unlock(&log->mutex);
}

void key_changes_publish(KeyChangeLog *log, KeyChanges **changes, Timestamp commit_ts)
{
    KeyChanges *self = *changes;

    *changes = NULL;
    self->commit_ts = commit_ts;
    mutex_lock(&log->mutex);
    self->older = log->newest;
    if (log->newest)
        log->newest->newer = self;
    else
        log->oldest = self;
    log->newest = self;
    log->bytes += bytes_of(self);
    while (log->oldest && log->bytes > LOG_BYTES_MAX)
        drop_oldest_locked(log);
    mutex_unlock(&log->mutex);
}

/* One transaction may move a row several times. */
static void follow(const KeyChanges *changes, RelationId relation, WriteMark from, WriteMark to,
                   KeyFate *fate)
{
    for (uint32_t i = 0; i < changes->count && fate->kind <= KEY_MOVED; i++) {
        const Record *record = &changes->records[i];
        Str key = {changes->keys.ptr + record->key_at, record->key_bytes};
        if (record->mark < from || record->mark >= to || record->relation != relation ||
            !str_equal(key, fate->key))
            continue;
        fate->kind = MAX(fate->kind, record->kind);
        if (record->kind == KEY_MOVED) {
            fate->key = (Str){key.ptr + key.len, record->new_key_bytes};
            fate->mark = record->mark;
        }
    }
    fate->commit_ts = changes->commit_ts;
}

KeyFate key_changes_follow(const KeyChanges *changes, const KeyPlace *at, WriteMark from,
                           WriteMark to)
{
    KeyFate fate = {.kind = KEY_UNCHANGED, .key = at->key};

    if (changes)
        follow(changes, at->relation, from, to, &fate);
    return fate;
}

bool key_changes_lacks_moves(const KeyChanges *changes, RelationId relation, WriteMark from)
{
    return changes && changes->lost_end > from && (changes->incomplete & relation_bit(relation));
}

KeyFate key_change_log_follow(KeyChangeLog *log, const KeyPlace *at, KeySince since, Scope *scope)
{
    KeyFate fate = {.kind = KEY_UNCHANGED, .key = at->key};
    const KeyChanges *first = NULL;
    Timestamp ts = since.mark ? since.ts - 1 : since.ts;

    mutex_lock(&log->mutex);
    bool is_complete = ts >= log->floor_ts;
    for (const KeyChanges *one = log->newest; one && one->commit_ts > ts; one = one->older)
        first = one;
    for (; first && is_complete && fate.kind < KEY_MOVED; first = first->newer) {
        is_complete = !(first->incomplete & relation_bit(at->relation));
        follow(first, at->relation, first->commit_ts == since.ts ? since.mark + 1 : 0, UINT64_MAX,
               &fate);
    }
    fate.key = scope && fate.kind == KEY_MOVED ? str_copy(scope, fate.key) : (Str){0};
    mutex_unlock(&log->mutex);
    if (!is_complete)
        fate.kind = KEY_UNKNOWN;
    return fate;
}
