// SPDX-License-Identifier: Apache-2.0
//
// The file "erased" has a format byte and the last request that its directory has finished. It is
// not replicated, so a copy erases once more. A node finishes after its replicas of sets. See
// eraser.h.
#include "node/eraser.h"

#include "audit/keys.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/host.h"
#include "session/node_state.h"
#include "session/retention/retention.h"

#define ERASED_PATH   "%s/erased"
#define ERASED_FORMAT 1u
#define ROUND_NS      INT64_C(250000000)
#define RETRY_NS      INT64_C(5000000000)
#define POLL_NS       INT64_C(50000000)

struct Eraser {
    Node *node;
    bool has_raft_log;
    Thread thread;
    Event stopping;
    _Atomic bool is_cancelled;
};

static Timestamp read_erased(Ctx *ctx, Scope *scope, const char *dir)
{
    ByteReader file = {0};

    if (files_read_all(ctx, scope, files_os(), scope_printf(scope, ERASED_PATH, dir), &file.rest) ==
        OK)
        return bytes_take_u8(&file) == ERASED_FORMAT ? bytes_take_u64(&file) : 0;
    error_clear(ctx); /* none yet */
    return 0;
}

static Status check_sets(Ctx *ctx, const Node *node, EraseRequest request, bool *are_done)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "sets");
    bool is_here;

    *are_done = true;
    for (size_t i = 0; i < request.sets.len; i++) {
        const char *dir =
            scope_printf(scope, "%s/" NODE_SETS_DIR "/%u", node->dir, (uint8_t)request.sets.ptr[i]);
        TRY(node_is_cluster_member(ctx, dir, &is_here));
        *are_done &= !is_here || read_erased(ctx, scope, dir) >= request.ts;
    }
done:
    scope_close(scope);
    return st;
}

static Status erase(Ctx *ctx, Eraser *self, EraseRequest request)
{
    Status st = OK;
    Timestamp ts = request.ts;
    Node *node = self->node;
    NodeRetention *state = node->retention;
    char *path = mem_printf(ERASED_PATH, node->dir);
    StrBuf file = {0};
    bool is_done;

    state->raft_wanted_ts = ts;
    TRY(storage_erase(ctx, node->storage, MIN(ts, storage_installed_ts(node->storage)),
                      &state->wait));
    state->wait = ERASE_RAFT_LOG;
    while (self->has_raft_log && state->raft_erased_ts < ts)
        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
    state->wait = ERASE_SHARDS;
    while ((st = check_sets(ctx, node, request, &is_done)) == OK && !is_done)
        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
    TRY(st);
    bytes_put_u8(&file, ERASED_FORMAT);
    bytes_put_u64(&file, ts);
    TRY(audit_file_replace(ctx, files_os(), path, strbuf_str(&file)));
    state->erased_ts = ts;
done:
    state->wait = st == OK ? ERASE_REQUEST : ERASE_FAILED;
    strbuf_free(&file);
    mem_free(path);
    return st;
}

static void run(void *arg)
{
    Eraser *self = arg;
    Node *node = self->node;
    Scope *scope = scope_open(NULL, "eraser");
    int64_t rest_ns = ROUND_NS;
    EraseRequest request;
    Ctx ctx;

    ctx_init(&ctx);
    ctx.cancel = &self->is_cancelled;
    node->retention->erased_ts = read_erased(&ctx, scope, node->dir);
    for (; !event_wait_until(&self->stopping, clock_mono_ns() + rest_ns); scope_reset(scope)) {
        Status st = erase_read_request(&ctx, scope, node, &request);
        if (st == OK && request.ts > node->retention->erased_ts)
            st = erase(&ctx, self, request);
        if (st != OK && !self->is_cancelled)
            node_warn(node, scope_printf(scope, "could not erase: %s", ctx.error.message));
        rest_ns = st == OK ? ROUND_NS : RETRY_NS;
        error_clear(&ctx);
    }
    scope_close(scope);
}

Status eraser_start(Ctx *ctx, Node *node, bool has_raft_log, Eraser **out)
{
    Eraser *self = *out = mem_alloc_zero(sizeof *self);

    self->node = node;
    self->has_raft_log = has_raft_log;
    event_init(&self->stopping);
    return thread_start(ctx, &self->thread, "eraser", run, self);
}

void eraser_stop(Eraser *self)
{
    if (!self)
        return;
    self->is_cancelled = true;
    event_set(&self->stopping);
    thread_join(&self->thread);
    mem_free(self);
}
