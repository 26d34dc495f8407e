// SPDX-License-Identifier: Apache-2.0
//
// Each worker takes the next chunk and carries it through all steps, so memory is bounded by the
// number of workers. The calling thread only waits. See transfer.h.
#include "backup/transfer.h"

#include "os/clock.h"
#include "os/host.h"
#include "os/thread.h"

#define WORKERS_MAX 4u
/* Unused time that the rate limit lets a transfer catch up on. */
#define BURST_NS    INT64_C(100000000)

Status meter_advance(Ctx *ctx, Meter *meter, uint64_t done_bytes, uint64_t moved_bytes)
{
    int64_t now_ns = clock_mono_ns();

    meter->done_bytes += done_bytes;
    if (meter->report && !meter->report(meter->arg, meter->done_bytes, meter->total_bytes))
        return error_raise(ctx, E_QUERY_CANCELED, "canceled by the progress function");
    meter->due_ns = meter->due_ns ? MAX(meter->due_ns, now_ns - BURST_NS) : now_ns;
    if (meter->bytes_per_second)
        meter->due_ns += (int64_t)((double)moved_bytes * 1e9 / (double)meter->bytes_per_second);
    return host_sleep_until(ctx, meter->due_ns);
}

typedef struct TransferRun {
    const Transfer *transfer;
    Mutex taking; /* held during `before` */
    uint32_t taken;
    Mutex mutex; /* held during `after`; guards the rest */
    Condition changed;
    uint32_t finished;
    Ctx *parent;
    _Atomic bool failed;
} TransferRun;

/* item->chunk is NULL when none is left. */
static Status take(Ctx *ctx, TransferRun *run, TransferItem *item)
{
    const Transfer *transfer = run->transfer;
    Status st = ctx_check_cancel(ctx);

    mutex_lock(&run->taking);
    bool ends = st != OK || run->failed || run->taken == transfer->chunks_count;
    item->chunk = ends ? NULL : &transfer->chunks[run->taken++];
    item->contents = (Str){0};
    if (item->chunk && transfer->before)
        st = transfer->before(ctx, transfer->arg, item);
    if (st != OK)
        run->failed = true;
    mutex_unlock(&run->taking);
    return st;
}

static Status finish(Ctx *ctx, TransferRun *run, TransferItem *item)
{
    Status st = OK;
    const Transfer *transfer = run->transfer;

    mutex_lock(&run->mutex);
    while (!run->failed && item->chunk != &transfer->chunks[run->finished])
        condition_wait(&run->changed, &run->mutex);
    if (!run->failed)
        st = transfer->after(ctx, transfer->arg, item);
    run->finished += st == OK;
    condition_broadcast(&run->changed);
    mutex_unlock(&run->mutex);
    return st;
}

static void fail_run(TransferRun *run, Ctx *ctx)
{
    mutex_lock(&run->mutex);
    error_adopt(run->parent, ctx);
    run->failed = true;
    condition_broadcast(&run->changed);
    mutex_unlock(&run->mutex);
}

static void work(void *arg)
{
    Status st = OK;
    TransferRun *run = arg;
    const Transfer *transfer = run->transfer;
    Scope *scope = scope_open(NULL, "transfer");
    Ctx ctx = {.cancel = run->parent->cancel};
    TransferItem item = {0};

    TRY(repository_open(&ctx, scope, transfer->location, &item.repository));
    for (;;) {
        TRY(take(&ctx, run, &item));
        if (!item.chunk)
            break;
        if (transfer->parallel)
            TRY(transfer->parallel(&ctx, transfer->arg, &item));
        if (transfer->after)
            TRY(finish(&ctx, run, &item));
    }
done:
    if (st != OK)
        fail_run(run, &ctx);
    ctx_free(&ctx);
    strbuf_free(&item.buffer);
    scope_close(scope);
}

Status transfer_run(Ctx *ctx, const Transfer *transfer)
{
    TransferRun run = {.transfer = transfer, .parent = ctx};
    Thread workers[WORKERS_MAX] = {0};
    Ctx starting = {0};

    mutex_init(&run.taking);
    mutex_init(&run.mutex);
    condition_init(&run.changed);
    for (uint32_t i = 0; i < MIN(WORKERS_MAX, transfer->chunks_count); i++) {
        if (thread_start(&starting, &workers[i], "transfer", work, &run) != OK)
            fail_run(&run, &starting);
    }
    for (uint32_t i = 0; i < WORKERS_MAX; i++)
        thread_join(&workers[i]);
    ctx_free(&starting);
    condition_free(&run.changed);
    mutex_free(&run.mutex);
    mutex_free(&run.taking);
    return ctx->error.status;
}
