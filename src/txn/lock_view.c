// SPDX-License-Identifier: Apache-2.0
//
// What the lock table tells: who waits for whom, in a deadlock or at any moment, and all locks, for
// pg_locks. Nothing is changed here. Any thread.
#include "base/array.h"
#include "base/memory.h"
#include "base/str.h"
#include "txn/lock_int.h"

const char *lock_mode_name(LockKind kind, uint8_t mode)
{
    static const char *const tables[] = {
        "AccessShareLock", "RowShareLock",          "RowExclusiveLock", "ShareUpdateExclusiveLock",
        "ShareLock",       "ShareRowExclusiveLock", "ExclusiveLock",    "AccessExclusiveLock"};
    /* What PostgreSQL's heap takes for FOR KEY SHARE … FOR UPDATE. */
    static const char *const rows[] = {"AccessShareLock",
                                       "RowShareLock",
                                       "ExclusiveLock",
                                       "AccessExclusiveLock",
                                       [ROW_WRITTEN_NO_KEY] = "ExclusiveLock",
                                       [ROW_WRITTEN] = "AccessExclusiveLock",
                                       [ROW_INSERTED] = "ExclusiveLock",
                                       [ROW_FROZEN] = "ShareLock"};

    switch (kind) {
    case LOCK_TABLE: return tables[mode];
    case LOCK_ROW: return rows[mode];
    case LOCK_BULK: return mode == BULK_ESCALATED ? "AccessExclusiveLock" : "RowExclusiveLock";
    case LOCK_CLAIM:
    case LOCK_ADVISORY: return mode == ADVISORY_SHARED ? "ShareLock" : "ExclusiveLock";
    }
    return "";
}

static const char *what_is_locked(LockKind kind)
{
    switch (kind) {
    case LOCK_TABLE: return "relation";
    case LOCK_CLAIM:
    case LOCK_ROW: return "a row of storage relation";
    case LOCK_BULK: return "rows of storage relation";
    case LOCK_ADVISORY: return "an advisory lock in database";
    }
    return "";
}

static void tell_wait(StrBuf *out, const LockOwner *waits, const LockOwner *blocks)
{
    const LockEntry *entry = waits->waits_for;

    strbuf_printf(out, "%sProcess %d waits for %s on %s %u; blocked by process %d.",
                  out->len ? "\n" : "", waits->pid, lock_mode_name(entry->kind, waits->wait_mode),
                  what_is_locked(entry->kind), entry->object, blocks->pid);
}

void lock_tell_cycle_locked(LockOwner *owner, LockOwner *last)
{
    StrBuf text;
    LockOwner *before = owner;

    /* The way back, turned round: search_from then leads on. */
    for (LockOwner *at = last, *next; at != owner; at = next) {
        next = at->search_from;
        at->search_from = before;
        before = at;
    }
    strbuf_init(&text);
    for (LockOwner *at = before, *waits = owner;; waits = at, at = at->search_from) {
        tell_wait(&text, waits, at);
        if (at == owner)
            break;
    }
    mem_free(owner->deadlock);
    owner->deadlock = mem_printf("%.*s", (int)text.len, text.ptr);
    strbuf_free(&text);
}

static void add_pid(int32_t pid, int32_t *out, uint32_t max, uint32_t *count)
{
    for (uint32_t i = 0; i < *count; i++) {
        if (out[i] == pid)
            return;
    }
    if (*count < max)
        out[(*count)++] = pid;
}

uint32_t lock_blockers(LockTable *table, int32_t pid, int32_t *out, uint32_t max)
{
    uint32_t count = 0;

    mutex_lock(&table->wait_mutex);
    for (LockOwner *owner = table->waiting; owner; owner = owner->waiting_next) {
        LockEntry *entry = owner->waits_for;
        if (owner->pid != pid)
            continue;
        LockShard *shard = lock_shard_of(table, entry->hash);
        uint8_t conflicts = lock_conflicts_of(entry->kind, owner->wait_mode);
        mutex_lock(&shard->mutex);
        for (uint32_t i = 0; i < entry->holders_count; i++) {
            LockHolder *holder = &entry->holders[i];
            if (!holder->owner->is_recallable &&
                lock_holder_blocks(entry, holder, owner, conflicts))
                add_pid(holder->owner->pid, out, max, &count);
        }
        for (LockOwner *at = entry->queue_head; at != owner; at = at->queue_next) {
            if (lock_queues_behind(entry, owner, at))
                add_pid(at->pid, out, max, &count);
        }
        mutex_unlock(&shard->mutex);
    }
    mutex_unlock(&table->wait_mutex);
    return count;
}

bool lock_is_blocking(LockTable *table, int32_t pid)
{
    bool blocks = false;

    mutex_lock(&table->wait_mutex);
    for (LockOwner *owner = table->waiting; owner && !blocks; owner = owner->waiting_next) {
        LockEntry *entry = owner->waits_for;
        LockShard *shard = lock_shard_of(table, entry->hash);
        uint8_t conflicts = lock_conflicts_of(entry->kind, owner->wait_mode);

        mutex_lock(&shard->mutex);
        for (uint32_t i = 0; i < entry->holders_count; i++)
            blocks |= entry->holders[i].owner->pid == pid &&
                      lock_holder_blocks(entry, &entry->holders[i], owner, conflicts);
        mutex_unlock(&shard->mutex);
    }
    mutex_unlock(&table->wait_mutex);
    return blocks;
}

void lock_held_at(const LockOwner *owner, uint32_t at, LockTag *tag, uint8_t *mode)
{
    const LockEntry *entry = owner->held[at].entry;

    ASSERT(at < owner->held_count);
    *tag = (LockTag){entry->kind, entry->object, {entry->key, entry->key_bytes}};
    *mode = owner->held[at].mode;
}

const char *lock_kind_name(LockKind kind)
{
    switch (kind) {
    case LOCK_TABLE:
    case LOCK_BULK: return "relation";
    case LOCK_CLAIM:
    case LOCK_ROW: return "tuple";
    case LOCK_ADVISORY: return "advisory";
    }
    return "";
}

const char *lock_wait_event(LockTable *table, int32_t pid)
{
    const char *event = NULL;

    mutex_lock(&table->wait_mutex);
    for (const LockOwner *owner = table->waiting; owner && !event; owner = owner->waiting_next) {
        if (owner->pid == pid)
            event = lock_kind_name(owner->waits_for->kind);
    }
    mutex_unlock(&table->wait_mutex);
    return event;
}

typedef ARRAY(LockRow) LockRows;

static void list_entry(Scope *scope, const LockEntry *entry, LockRows *rows)
{
    LockRow row = {
        .tag = {.kind = entry->kind,
                .object = entry->object,
                .key = str_copy(scope, (Str){entry->key, entry->key_bytes})},
        .granted = true,
    };

    for (uint32_t i = 0; i < entry->holders_count; i++) {
        row.pid = entry->holders[i].owner->pid;
        row.owner = entry->holders[i].owner->id;
        for (row.mode = 0; row.mode < 8; row.mode++) {
            if ((entry->holders[i].modes & (1u << row.mode)) &&
                !entry->holders[i].owner->is_recallable)
                array_push(scope, rows, row);
        }
    }
    row.granted = false;
    for (const LockOwner *at = entry->queue_head; at; at = at->queue_next) {
        row.pid = at->pid;
        row.owner = at->id;
        row.mode = at->wait_mode;
        row.wait_start_us = at->wait_start_us;
        array_push(scope, rows, row);
    }
}

void lock_list(LockTable *table, Scope *scope, LockRow **out, uint32_t *count)
{
    LockRows rows = {0};

    mutex_lock(&table->wait_mutex);
    for (uint32_t i = 0; i < SHARDS_COUNT; i++) {
        LockShard *shard = &table->shards[i];
        mutex_lock(&shard->mutex);
        for (uint32_t b = 0; b < shard->buckets_count; b++) {
            for (const LockEntry *entry = shard->buckets[b]; entry; entry = entry->next) {
                bool is_minor =
                    entry->kind != LOCK_ADVISORY && (entry->kind != LOCK_TABLE || entry->key_bytes);
                if (!is_minor || entry->queue_head)
                    list_entry(scope, entry, &rows);
            }
        }
        mutex_unlock(&shard->mutex);
    }
    mutex_unlock(&table->wait_mutex);
    *out = rows.data;
    *count = rows.count;
}
