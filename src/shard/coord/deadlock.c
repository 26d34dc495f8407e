// SPDX-License-Identifier: Apache-2.0
//
// Deadlocks that span lock tables. Each remote waiter reports its blockers now and then, and
// searches the graph of older remote waits and of waits in the home group. A cycle counts once all
// its remote edges have been reported again, so its youngest remote waiter is the only victim.
#include "base/hash.h"
#include "shard/coord/coordinator.h"
#include "txn/lock.h"

typedef struct Visit {
    int32_t pid;
    uint32_t from; /* the position of the one that waits for it */
} Visit;

typedef ARRAY(Visit) VisitList;

static RemoteWait **chain_of(Coordinator *self, int32_t pid)
{
    return &self->waits[hash_u64((uint32_t)pid) % WAIT_CHAINS];
}

static const RemoteWait *find_wait_locked(Coordinator *self, int32_t pid)
{
    const RemoteWait *wait = *chain_of(self, pid);

    while (wait && wait->pid != pid)
        wait = wait->next;
    return wait;
}

static uint32_t copy_blockers(const RemoteWait *wait, int32_t *out, uint32_t max)
{
    uint32_t count = MIN(wait->blockers.blockers_count, max);

    memcpy(out, wait->blockers.blockers, count * sizeof *out);
    return count;
}

uint32_t deadlock_blockers(void *coordinator, int32_t pid, int32_t *out, uint32_t max)
{
    Coordinator *self = coordinator;

    mutex_lock(&self->mutex);
    const RemoteWait *wait = find_wait_locked(self, pid);
    uint32_t count = wait ? copy_blockers(wait, out, max) : 0;
    SetId set = wait ? wait->set : 0;
    mutex_unlock(&self->mutex);
    if (!set || shard_on_event_loop())
        return count;
    /* The last poll may be out of date. */
    Scope *scope = scope_open(NULL, "blockers");
    SetCall *call = set_call_new(scope, self, set);
    Ctx ctx = {0};
    set_call_begin(call, CALL_BLOCKERS, (SetHeader){.pid = pid});
    bool is_answered = set_call_run(&ctx, call) == OK;
    for (count = 0; is_answered && call->call.reply.rest.len && count < max; count++)
        out[count] = (int32_t)bytes_take_u32(&call->call.reply);
    ctx_free(&ctx);
    scope_close(scope);
    return count;
}

/* Breadth first, over remote edges that were asked for after `after_ns`. A cycle is described. */
static const char *find_cycle_locked(Coordinator *self, Scope *scope, const RemoteWait *start,
                                     int64_t after_ns)
{
    U64Map *seen = u64map_new(scope);
    int32_t blockers[BLOCKERS_MAX];
    VisitList visits = {0};
    const char *text = NULL;
    uint32_t at = 0;

    array_push(scope, &visits, (Visit){.pid = start->pid});
    for (; at < visits.count && (at == 0 || visits.data[at].pid != start->pid); at++) {
        const RemoteWait *wait = find_wait_locked(self, visits.data[at].pid);
        if (wait && (wait->since_ns > start->since_ns || wait->asked_ns <= after_ns))
            continue;
        uint32_t count = wait ? copy_blockers(wait, blockers, BLOCKERS_MAX)
                              : lock_blockers(txn_manager_locks(self->node->txns),
                                              visits.data[at].pid, blockers, BLOCKERS_MAX);
        for (uint32_t i = 0; i < count; i++) {
            /* A session may wait for its own last transaction to be installed. */
            if (blockers[i] == 0 || blockers[i] == visits.data[at].pid ||
                u64map_get(seen, (uint32_t)blockers[i]))
                continue;
            u64map_put(seen, (uint32_t)blockers[i], seen);
            array_push(scope, &visits, (Visit){blockers[i], at});
        }
    }
    for (; at > 0 && at < visits.count; at = visits.data[at].from)
        text = scope_printf(scope, "Process %d waits for a lock; blocked by process %d.%s%s",
                            visits.data[visits.data[at].from].pid, visits.data[at].pid,
                            text ? "\n" : "", text ? text : "");
    return text;
}

Status deadlock_raise(Ctx *ctx, const char *cycle)
{
    error_raise(ctx, E_DEADLOCK, "deadlock detected");
    error_detail(ctx, "%s", cycle);
    error_hint(ctx, "The transaction was chosen as the victim; run it again.");
    return E_DEADLOCK;
}

Status deadlock_note_wait(Ctx *ctx, Coordinator *self, RemoteWait *wait, const RowsResult *result,
                          int64_t asked_ns)
{
    Scope *scope = scope_open(NULL, "deadlock search");
    const char *cycle = NULL;

    mutex_lock(&self->mutex);
    if (!wait->since_ns) {
        RemoteWait **chain = chain_of(self, wait->pid);

        *wait =
            (RemoteWait){.next = *chain, .pid = wait->pid, .set = wait->set, .since_ns = asked_ns};
        *chain = wait;
    }
    wait->blockers = *result;
    wait->asked_ns = asked_ns;
    if (!find_cycle_locked(self, scope, wait, 0))
        wait->suspected_ns = 0;
    else if (!wait->suspected_ns)
        wait->suspected_ns = clock_mono_ns();
    else
        cycle = find_cycle_locked(self, scope, wait, wait->suspected_ns);
    mutex_unlock(&self->mutex);
    Status st = cycle ? deadlock_raise(ctx, cycle) : OK;
    scope_close(scope);
    return st;
}

void deadlock_end_wait(Coordinator *self, RemoteWait *wait)
{
    RemoteWait **at = chain_of(self, wait->pid);

    if (!wait->since_ns)
        return;
    mutex_lock(&self->mutex);
    while (*at != wait)
        at = &(*at)->next;
    *at = wait->next;
    wait->since_ns = 0;
    mutex_unlock(&self->mutex);
}
