// SPDX-License-Identifier: Apache-2.0
//
// See prefetcher.h. Errors are dropped: a reader that needs the row meets them again.
// Predicted rows go before warming.
#include "node/spot/prefetcher.h"

#include "os/clock.h"
#include "storage/spot/spot.h"

#define EXPIRY_NS INT64_C(60000000000)
#define LIST_KEY  STR("hot")

struct Prefetcher {
    Node *node;
    Thread thread;
    _Atomic bool is_stopping, wants_warming;
    Scope *list;
    Str cold_keys; /* what is left to warm, in `list` */
};

bool prefetcher_save_keys(Node *node)
{
    Status st = OK;
    StrBuf keys = {0};
    Txn *txn = NULL;
    Timestamp commit_ts = 0;
    Ctx ctx;

    ctx_init(&ctx);
    if (!spot_hot_keys(node->storage, &keys))
        goto done;
    TRY(txn_begin(&ctx, node->txns, &(TxnOptions){0}, &txn));
    TRY(txn_put_unlocked(&ctx, txn, RELATION_HOT_KEYS, LIST_KEY, strbuf_str(&keys)));
    st = txn_commit(&ctx, txn, &commit_ts);
    txn = NULL;
done:
    if (st != OK && txn)
        txn_abort(txn);
    strbuf_free(&keys);
    ctx_free(&ctx);
    return commit_ts != 0;
}

static Status warm(Ctx *ctx, Prefetcher *self, const Snapshot *snapshot)
{
    Status st = OK;
    bool found;
    Str row;

    if (atomic_exchange(&self->wants_warming, false)) {
        TRY(table_get(ctx, self->list, snapshot, RELATION_HOT_KEYS, LIST_KEY, &row, &found));
        self->cold_keys = found ? str_copy(self->list, row) : (Str){0};
    }
    TRY(spot_warm(ctx, snapshot, &self->cold_keys));
done:
    if (st != OK || self->cold_keys.len == 0) {
        self->cold_keys = (Str){0};
        scope_reset(self->list);
    }
    return st;
}

/* A short transaction for each piece of work, so that none holds back garbage collection. */
static Status work(Ctx *ctx, Prefetcher *self, bool has_request)
{
    Status st = OK;
    const Snapshot *snapshot;
    Txn *txn = NULL;

    TRY(txn_begin(ctx, self->node->txns, &(TxnOptions){.read_only = true}, &txn));
    TRY(txn_statement_begin(ctx, txn, true, &snapshot));
    TRY(has_request ? spot_prefetch(ctx, snapshot) : warm(ctx, self, snapshot));
done:
    if (txn)
        txn_abort(txn);
    return st;
}

static void run(void *arg)
{
    Prefetcher *self = arg;
    int64_t expiry_ns = clock_mono_ns() + EXPIRY_NS;
    Ctx ctx;

    ctx_init(&ctx);
    while (!self->is_stopping) {
        bool is_warming = self->wants_warming || self->cold_keys.len;
        bool has_request = spot_wait(self->node->storage, is_warming ? 0 : expiry_ns);
        if ((has_request || is_warming) && work(&ctx, self, has_request) != OK)
            error_clear(&ctx);
        if (clock_mono_ns() >= expiry_ns) {
            spot_expire(self->node->storage);
            expiry_ns = clock_mono_ns() + EXPIRY_NS;
        }
    }
    ctx_free(&ctx);
}

Status prefetcher_start(Ctx *ctx, Node *node, Prefetcher **out)
{
    Prefetcher *self = scope_new(node->scope, Prefetcher);

    self->node = node;
    self->list = scope_open(NULL, "hot keys");
    Status st = thread_start(ctx, &self->thread, "prefetch", run, self);
    if (st != OK)
        scope_close(self->list);
    *out = st == OK ? self : NULL;
    prefetcher_warm(*out);
    return st;
}

void prefetcher_warm(Prefetcher *self)
{
    if (self == NULL)
        return;
    mutex_lock(&self->node->settings_mutex);
    self->wants_warming = settings_bool(self->node->settings, SETTING_SPOT);
    mutex_unlock(&self->node->settings_mutex);
    spot_wake(self->node->storage);
}

void prefetcher_stop(Prefetcher *self)
{
    if (self == NULL)
        return;
    self->is_stopping = true;
    spot_wake(self->node->storage);
    thread_join(&self->thread);
    scope_close(self->list);
}
