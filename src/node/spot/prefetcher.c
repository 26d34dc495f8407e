// SPDX-License-Identifier: Apache-2.0
//
// Two jobs. One fills the hot-row cache ahead of readers: first with predicted rows, then with the
// saved hot keys after a start or a promotion. The other commits the hot keys, so that replicas and
// backups have them too.
#include "node/node_int.h"

#include "os/clock.h"
#include "storage/spot/spot.h"

#define EXPIRY_NS   INT64_C(60000000000)
#define SAVE_MIN_NS INT64_C(5000000000)
#define SAVE_MAX_NS INT64_C(60000000000)
#define LIST_KEY    STR("hot")

typedef struct Prefetcher {
    Node *node;
    int64_t expiry_ns;
    Scope *list;
    Str cold_keys; /* what is left to warm, in `list` */
} Prefetcher;

static Status save_keys(Ctx *ctx, Node *node, bool *has_saved)
{
    Status st = OK;
    StrBuf keys = {0};
    Txn *txn = NULL;
    Timestamp commit_ts = 0;

    if (!spot_hot_keys(node->storage, &keys))
        goto done;
    TRY(txn_begin(ctx, node->txns, &(TxnOptions){0}, &txn));
    TRY(txn_put_unlocked(ctx, txn, RELATION_HOT_KEYS, LIST_KEY, strbuf_str(&keys)));
    st = txn_commit(ctx, txn, &commit_ts);
    txn = NULL;
done:
    if (txn)
        txn_abort(txn);
    strbuf_free(&keys);
    *has_saved = commit_ts != 0;
    return st;
}

/* The interval doubles with each save. */
Status prefetcher_save_step(Job *job)
{
    int64_t *interval_ns = job->state;
    bool has_saved;
    Status st = save_keys(job->ctx, job->node, &has_saved);

    if (has_saved)
        *interval_ns = MIN(2 * *interval_ns, SAVE_MAX_NS);
    job->rest_ns = *interval_ns;
    return st;
}

Status prefetcher_start_saving(Job *job)
{
    int64_t *interval_ns = job->state = scope_new(job->lifetime, int64_t);

    *interval_ns = SAVE_MIN_NS;
    return OK;
}

Status prefetcher_finish_saving(Job *job, bool saves)
{
    return saves ? save_keys(job->ctx, job->node, &(bool){false}) : OK;
}

static Status warm(Ctx *ctx, Prefetcher *self, const Snapshot *snapshot)
{
    Status st = OK;
    bool found;
    Str row;

    if (atomic_exchange(&node_upkeep(self->node)->wants_warming, false)) {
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

Status prefetcher_step(Job *job)
{
    Prefetcher *self = job->state;
    Storage *storage = job->node->storage;
    bool is_warming = node_upkeep(job->node)->wants_warming || self->cold_keys.len;
    bool has_request = spot_wait(storage, is_warming ? 0 : self->expiry_ns);

    if (clock_mono_ns() >= self->expiry_ns) {
        spot_expire(storage);
        self->expiry_ns = clock_mono_ns() + EXPIRY_NS;
    }
    return has_request || is_warming ? work(job->ctx, self, has_request) : OK;
}

bool prefetcher_is_needed(const Node *node)
{
    return node->dir != NULL;
}

Status prefetcher_start(Job *job)
{
    Prefetcher *self = job->state = scope_new(job->lifetime, Prefetcher);

    self->node = job->node;
    self->expiry_ns = clock_mono_ns() + EXPIRY_NS;
    self->list = scope_open(job->lifetime, "hot keys");
    prefetcher_warm(job->node);
    return OK;
}

void prefetcher_wake(Job *job)
{
    spot_wake(job->node->storage);
}

void prefetcher_warm(Node *node)
{
    if (!prefetcher_is_needed(node))
        return;
    node_upkeep(node)->wants_warming = node_setting(node, SETTING_SPOT);
    spot_wake(node->storage);
}
