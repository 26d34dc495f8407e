// SPDX-License-Identifier: Apache-2.0
//
// What the leader does for a follower's transaction: it holds its locks without a lease, looks for
// its deadlocks, and logs its two-phase commit. Every call carries the whole claim, so the order in
// which calls and recalls arrive does not matter. A call that waits for a lock answers at the
// grant, or when the follower must check its timeout. A cancel wakes it at once.
#include "shard/delegate/delegate.h"

static Proxy *find_locked(const Grantor *self, const Claim *claim)
{
    Proxy *proxy = claim->term == self->coordinator->term ? self->proxies : NULL;

    while (proxy && (proxy->node != claim->node || proxy->number != claim->number))
        proxy = proxy->next;
    return proxy;
}

static bool has_all_locks(const Proxy *proxy, const Claim *claim)
{
    return proxy && (claim->lease == 0 || proxy->locks_bytes >= claim->locks.len);
}

bool proxies_take_locks_locked(Grantor *self, const Claim *claim, LockOwner *owner)
{
    ByteReader locks = {.rest = claim->locks};
    bool is_valid = claim->term == self->coordinator->term &&
                    (claim->locks.len == 0 || leases_has_locked(self, claim->lease) ||
                     has_all_locks(find_locked(self, claim), claim));
    uint8_t mode;
    LockTag tag;

    owner->skips_queues = true;
    while (is_valid && lock_item_decode(&locks, &tag, &mode))
        is_valid = lock_acquire(grantor_locks(self), owner, &tag, mode, false) == LOCK_GRANTED;
    owner->skips_queues = false;
    return is_valid && !locks.bad;
}

static void drop_locked(Grantor *self, Proxy *proxy)
{
    Proxy **at = &self->proxies;

    if (proxy->users)
        return;
    while (*at != proxy)
        at = &(*at)->next;
    *at = proxy->next;
    deadlock_end_wait(self->coordinator, &proxy->wait);
    outcomes_close(self->coordinator, &proxy->commit);
    lock_cancel(grantor_locks(self), &proxy->owner);
    lock_release(grantor_locks(self), &proxy->owner, 0);
    lock_owner_free(&proxy->owner);
    strbuf_free(&proxy->wanted);
    mem_free(proxy);
    self->obligations--;
}

void proxies_wake(void *grantor)
{
    Grantor *self = grantor;

    mutex_lock(&self->signal_mutex);
    self->wakes_count++;
    condition_broadcast(&self->lock_signal);
    mutex_unlock(&self->signal_mutex);
}

Proxy *proxies_ensure_locked(Grantor *self, const Claim *claim)
{
    Proxy *proxy = find_locked(self, claim);
    bool is_new = proxy == NULL;

    if (has_all_locks(proxy, claim))
        return proxy;
    if (is_new) {
        proxy = mem_alloc(sizeof *proxy);
        *proxy = (Proxy){.next = self->proxies, .confirmed_ns = clock_mono_ns()};
        lock_owner_init(&proxy->owner, claim->number, proxies_wake, self);
        proxy->owner.pid = proxy->wait.pid = claim->pid;
        proxy->owner.lasting = true;
        self->proxies = proxy;
        self->obligations++;
    }
    if (!lock_collect(grantor_locks(self), &proxy->owner) ||
        !proxies_take_locks_locked(self, claim, &proxy->owner)) {
        drop_locked(self, proxy);
        return NULL;
    }
    proxy->node = claim->node; /* only now can it vouch for the claim */
    proxy->number = claim->number;
    proxy->locks_bytes = claim->locks.len;
    return proxy;
}

void proxies_confirm_locked(Grantor *self, NodeId node, uint64_t newest, Str open)
{
    for (Proxy *proxy = self->proxies, *next; proxy; proxy = next) {
        bool is_open = proxy->number > newest;
        next = proxy->next;
        if (proxy->node != node)
            continue;
        for (ByteReader list = {.rest = open}; !is_open && list.rest.len >= sizeof newest;) {
            is_open = bytes_take_u64(&list) == proxy->number;
            proxy->confirmed_ns = is_open ? clock_mono_ns() : proxy->confirmed_ns;
        }
        if (!is_open)
            drop_locked(self, proxy);
    }
}

void proxies_expire_locked(Grantor *self, int64_t since_ns)
{
    for (Proxy *proxy = self->proxies, *next; proxy; proxy = next) {
        next = proxy->next;
        if (proxy->confirmed_ns < since_ns ||
            !cluster_is_live(*self->coordinator->service->home, proxy->node))
            drop_locked(self, proxy);
    }
}

// --- calls --------------------------------------------------------------------------------------

static Status with_proxy(Ctx *ctx, Served *call, Status (*serve)(Ctx *, Served *, Proxy *))
{
    Grantor *self = call->coordinator->grantor;
    Claim claim;

    call->service->leader_calls_count++;
    mutex_lock(&self->mutex);
    Proxy *proxy = claim_decode(&call->body, &claim) ? proxies_ensure_locked(self, &claim) : NULL;
    bool is_free = proxy && proxy->users == 0;
    if (is_free)
        proxy->users++;
    mutex_unlock(&self->mutex);
    if (!is_free)
        return storage_leader_changed(ctx);
    Status st = serve(ctx, call, proxy);
    mutex_lock(&self->mutex);
    proxy->users--;
    if (proxy->commit.ts)
        drop_locked(self, proxy);
    mutex_unlock(&self->mutex);
    return st;
}

Status proxies_put_clock(Ctx *ctx, Served *call)
{
    Coordinator *self = call->coordinator;
    Storage *storage = self->node->storage;
    Timestamp ts = txn_manager_cluster_ts(self->node->txns);
    Timestamp installed_ts = storage_installed_ts(storage);

    delegation_clock(self, installed_ts);
    bytes_put_u64(call->reply, MAX(ts, installed_ts));
    bytes_put_u64(call->reply, installed_ts);
    /* A timestamp below the ceiling is valid even if the last commits here are lost. */
    bool waits = MAX(ts, installed_ts) > storage_durable_ts(storage) + CEILING_TS;
    if (shard_on_event_loop()) {
        ClusterView view = shard_home_view(self->service);
        return !waits && cluster_leads_under_lease(view) ? OK : storage_leader_changed(ctx);
    }
    if ((!waits || storage_wait_durable(ctx, storage, installed_ts) == OK) &&
        coordinator_confirm(self))
        return OK;
    error_clear(ctx);
    return storage_leader_changed(ctx);
}

/* False: the time is up, the follower wants an answer, or this node no longer leads. */
static bool await_grant(Grantor *self, Proxy *proxy, int64_t wait_ns)
{
    int64_t deadline_ns = clock_mono_ns() + wait_ns;

    for (bool in_time = true;;) {
        uint64_t seen = self->wakes_count;

        if (lock_collect(grantor_locks(self), &proxy->owner))
            return true;
        if (!in_time || atomic_exchange(&proxy->is_woken, false) || !self->coordinator->is_leading)
            return false;
        mutex_lock(&self->signal_mutex);
        while (in_time && seen == self->wakes_count)
            in_time = condition_wait_until(&self->lock_signal, &self->signal_mutex, deadline_ns);
        mutex_unlock(&self->signal_mutex);
    }
}

static Status lock_within(Ctx *ctx, Served *call, Proxy *proxy, int64_t wait_ns)
{
    Grantor *self = call->coordinator->grantor;
    LockTable *locks = grantor_locks(self);
    uint8_t mode;
    LockTag tag;

    if (!str_equal(call->body.rest, strbuf_str(&proxy->wanted))) { /* it has given that one up */
        lock_cancel(locks, &proxy->owner);
        strbuf_clear(&proxy->wanted);
        strbuf_append_str(&proxy->wanted, call->body.rest);
    }
    if (lock_item_decode(&call->body, &tag, &mode) && lock_collect(locks, &proxy->owner) &&
        lock_acquire(locks, &proxy->owner, &tag, mode, true) == LOCK_DEADLOCK) {
        error_raise(ctx, E_DEADLOCK, "deadlock detected");
        error_detail(ctx, "%s", proxy->owner.deadlock);
        return E_DEADLOCK;
    }
    return await_grant(self, proxy, wait_ns) ? proxies_put_clock(ctx, call) : OK;
}

static Status lock(Ctx *ctx, Served *call, Proxy *proxy)
{
    return lock_within(ctx, call, proxy, LOCK_WAIT_NS_MIN);
}

Status proxies_serve_lock(Ctx *ctx, Served *call)
{
    return with_proxy(ctx, call, lock);
}

static Status await_lock(Ctx *ctx, Served *call, Proxy *proxy)
{
    uint64_t wait_ns = bytes_take_u64(&call->body);

    return lock_within(ctx, call, proxy, (int64_t)MIN(wait_ns, (uint64_t)LOCK_WAIT_NS_MAX));
}

Status proxies_serve_await_lock(Ctx *ctx, Served *call)
{
    return with_proxy(ctx, call, await_lock);
}

Status proxies_serve_wake_lock(Ctx *ctx, Served *call)
{
    Grantor *self = call->coordinator->grantor;
    Claim claim = {.term = self->coordinator->term, .node = bytes_take_u32(&call->body)};

    claim.number = bytes_take_u64(&call->body);
    mutex_lock(&self->mutex);
    Proxy *proxy = find_locked(self, &claim);
    if (proxy)
        proxy->is_woken = true;
    mutex_unlock(&self->mutex);
    proxies_wake(self);
    return call_check(ctx, &call->body);
}

static Status note_wait(Ctx *ctx, Served *call, Proxy *proxy)
{
    SetId set = bytes_take_u32(&call->body);
    /* The set was asked after the last report had been answered. */
    int64_t asked_ns = proxy->wait.since_ns ? proxy->reported_ns : clock_mono_ns();
    RowsResult result;

    rows_result_decode(&call->body, &result);
    if (call->body.bad || !set_id_is_valid(set)) {
        deadlock_end_wait(call->coordinator, &proxy->wait);
        return OK;
    }
    if (!proxy->wait.since_ns)
        proxy->wait.set = set;
    Status st = deadlock_note_wait(ctx, call->coordinator, &proxy->wait, &result, asked_ns);
    proxy->reported_ns = clock_mono_ns();
    return st;
}

Status proxies_serve_wait(Ctx *ctx, Served *call)
{
    return with_proxy(ctx, call, note_wait);
}

static Status open_commit(Ctx *ctx UNUSED, Served *call, Proxy *proxy)
{
    proxy->mark = call->body.rest.len ? bytes_take_u64(&call->body) : 0; /* 0.2.0 sends none */
    outcomes_close(call->coordinator, &proxy->commit);
    outcomes_open(call->coordinator, &proxy->commit);
    strbuf_append_str(call->reply, txn_name_key(&proxy->commit.name));
    return OK;
}

Status proxies_serve_open_commit(Ctx *ctx, Served *call)
{
    return with_proxy(ctx, call, open_commit);
}

static Status record(Ctx *ctx, Served *call, Proxy *proxy)
{
    Status st = OK;
    Coordinator *self = call->coordinator;
    TxnName name = txn_name_decode(&call->body);
    Timestamp ts = bytes_take_u64(&call->body);
    Timestamp read_ts = bytes_take_u64(&call->body);
    Str reads = bytes_take_str(&call->body);
    Txn *txn;

    if (call->body.bad || call->body.rest.len >= SETS_MAX ||
        memcmp(&name, &proxy->commit.name, sizeof name) != 0)
        return storage_leader_changed(ctx); /* it has been presumed aborted */
    TRY(txn_begin(ctx, self->node->txns, &(TxnOptions){0}, &txn));
    st = reads.len ? txn_vouch_for_reads(ctx, txn, read_ts, reads) : OK;
    if (st == OK)
        st = outcomes_record(ctx, self, txn, &proxy->commit, ts, call->body.rest);
    if (st != OK)
        txn_abort(txn);
    TRY(st);
    writeset_skip_to((WriteSet *)txn_profile(txn).writes, proxy->mark); /* SHARD-22 */
    st = txn_commit(ctx, txn, &ts);
    if (st == E_SERIALIZATION_FAILURE)
        goto done;
    if (st != OK || storage_wait_durable(ctx, self->node->storage, ts) != OK) {
        error_clear(ctx);
        return outbox_outcome_unknown(ctx);
    }
    shard_failpoint(self->service, "decision-logged", &self->is_leading);
    bytes_put_u64(call->reply, ts);
    outcomes_put_news(self, call->reply);
done:
    return st;
}

Status proxies_serve_record(Ctx *ctx, Served *call)
{
    return with_proxy(ctx, call, record);
}
