// SPDX-License-Identifier: Apache-2.0
//
// The deadlock search, depth first through the wait-for graph. A waiter is blocked by the holders
// that conflict with it (hard edges) and by conflicting waiters ahead of it (soft edges). As in
// PostgreSQL, a cycle with a soft edge is broken by reordering that queue, if some order has no
// cycle. Runs under the wait mutex, so the queues stand still.
#include "base/memory.h"
#include "txn/lock_int.h"

/* Then the cycle counts as a deadlock. */
#define SEARCHES_MAX 1000

typedef struct Search {
    LockTable *table;
    LockOwner *target;
    LockOwner **stack;
    uint32_t count;
    uint32_t cap;
    uint32_t searches_left;
} Search;

/* What a session keeps beside its transactions does not wait, but one of these may. */
static LockOwner *who_waits(const LockTable *table, LockOwner *blocker)
{
    LockOwner *at = table->waiting;

    if (!blocker->lasting)
        return blocker->waits_for ? blocker : NULL;
    while (at && at->pid != blocker->pid)
        at = at->waiting_next;
    return at;
}

/* True if `blocker`, which stands in the way of `owner`, is what the search looks for. */
static bool visit(Search *search, LockOwner *owner, LockOwner *blocker)
{
    blocker = who_waits(search->table, blocker);
    if (blocker == search->target)
        return true;
    if (blocker == NULL || blocker->visited == search->table->search)
        return false;
    blocker->visited = search->table->search;
    blocker->search_from = owner;
    if (search->count == search->cap) {
        search->cap *= 2;
        search->stack = mem_realloc(search->stack, sizeof(LockOwner *) * search->cap);
    }
    search->stack[search->count++] = blocker;
    return false;
}

/* Visits all who stand in the way of `owner`; true if the target is one. */
static bool visit_blockers(Search *search, LockOwner *owner)
{
    LockEntry *entry = owner->waits_for;
    LockShard *shard = lock_shard_of(search->table, entry->hash);
    uint8_t conflicts = lock_conflicts_of(entry->kind, owner->wait_mode);
    bool found = false;

    mutex_lock(&shard->mutex);
    for (uint32_t i = 0; i < entry->holders_count && !found; i++) {
        LockHolder *holder = &entry->holders[i];
        if (lock_holder_blocks(entry, holder, owner, conflicts))
            found = visit(search, owner, holder->owner);
    }
    for (LockOwner *at = entry->queue_head; at != owner && !found; at = at->queue_next) {
        if (at->visited != search->table->search && lock_queues_behind(entry, owner, at))
            found = visit(search, owner, at);
    }
    mutex_unlock(&shard->mutex);
    return found;
}

/* The member of a cycle that waits for `owner`, NULL if there is no cycle. Its search_from leads
   back to `owner`. */
static LockOwner *find_cycle(Search *search, LockOwner *owner)
{
    search->table->search++;
    search->target = search->stack[0] = owner;
    search->count = 1;
    while (search->count) {
        LockOwner *next = search->stack[--search->count];
        if (visit_blockers(search, next))
            return next;
    }
    return NULL;
}

typedef struct SoftEdge {
    LockOwner *waiter, *ahead;
} SoftEdge;

/* Queues for rows keep their order: in PostgreSQL, their first waiter holds a lock. */
static bool is_soft(LockOwner *waiter, const LockOwner *blocker)
{
    if (waiter->waits_for != blocker->waits_for || waiter->waits_for->kind == LOCK_ROW)
        return false;
    for (const LockOwner *at = blocker; at; at = at->queue_next) {
        if (at == waiter)
            return true;
    }
    return false;
}

static uint32_t list_soft_edges(LockOwner *owner, LockOwner *last, SoftEdge *out)
{
    uint32_t count = 0;

    for (LockOwner *waiter = last, *blocker = owner; count < REORDERED_MAX;
         blocker = waiter, waiter = waiter->search_from) {
        if (is_soft(waiter, blocker))
            out[count++] = (SoftEdge){waiter, blocker};
        if (waiter == owner)
            break;
    }
    return count;
}

static void move_before(LockTable *table, LockOwner *waiter, LockOwner *next)
{
    LockShard *shard = lock_shard_of(table, waiter->waits_for->hash);

    mutex_lock(&shard->mutex);
    lock_requeue_locked(waiter->waits_for, waiter, next);
    mutex_unlock(&shard->mutex);
}

/* A new cycle passes through the new waiter or through one that was moved, so only these are
   searched from. On failure the queues are as they were. */
static bool reorder(Search *search, LockOwner *owner, Reordered *moved)
{
    SoftEdge edges[REORDERED_MAX];
    LockOwner *start = owner, *last = find_cycle(search, owner);

    for (uint32_t i = 0; last == NULL && i < moved->count; i++) {
        start = moved->owners[i];
        last = find_cycle(search, start);
    }
    if (last == NULL)
        return true;
    uint32_t count = moved->count < REORDERED_MAX ? list_soft_edges(start, last, edges) : 0;
    for (uint32_t i = 0; i < count && search->searches_left > 0; i++) {
        LockOwner *waiter = edges[i].waiter, *next = waiter->queue_next;
        bool was_moved = false;
        for (uint32_t k = 0; k < moved->count; k++)
            was_moved |= moved->owners[k] == edges[i].ahead;
        if (was_moved) /* that would undo an earlier move */
            continue;
        search->searches_left--;
        move_before(search->table, waiter, edges[i].ahead);
        moved->owners[moved->count++] = waiter;
        if (reorder(search, owner, moved))
            return true;
        moved->count--;
        move_before(search->table, waiter, next);
    }
    return false;
}

bool lock_avoid_deadlock_locked(LockTable *table, LockOwner *owner, Reordered *out)
{
    Search search = {.table = table, .cap = 16, .searches_left = SEARCHES_MAX};

    search.stack = mem_alloc(sizeof(LockOwner *) * search.cap);
    bool is_avoided = reorder(&search, owner, out);
    if (!is_avoided)
        lock_tell_cycle_locked(owner, find_cycle(&search, owner));
    mem_free(search.stack);
    return is_avoided;
}
