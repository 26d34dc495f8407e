// SPDX-License-Identifier: Apache-2.0
//
// The sets' checkpoints are opened first, then the home group's at a later timestamp, and then the
// sets' logs are extended to exactly that. See cluster_backup.h.
#include "shard/backup/cluster_backup.h"
#include "shard/rpc/call.h"

#define RETRY_NS (10 * SHARD_MS_NS)

typedef struct SetSource {
    BackupSource source; /* first */
    Call call;
    SetId set;
} SetSource;

static StrBuf *begin(SetSource *self, CallKind kind, Timestamp ts)
{
    set_header_encode(call_begin(&self->call, kind),
                      &(SetHeader){.set = self->set, .home_term = UINT64_MAX, .read_ts = ts});
    return &self->call.request;
}

static Status run(Ctx *ctx, SetSource *self, NodeId node)
{
    call_send(&self->call, node);
    if (call_receive(ctx, &self->call) >= CALL_REFUSED)
        error_raise(ctx, E_CANNOT_CONNECT_NOW,
                    "set %u has no leader, or it changed during the backup", self->set);
    return ctx->error.status;
}

static Status fetch(Ctx *ctx, BackupSource *source, const BackupChunk *chunk, uint32_t offset,
                    uint32_t bytes, StrBuf *out)
{
    SetSource *self = (SetSource *)source;
    uint32_t request[] = {(uint32_t)(chunk - source->manifest.chunks), offset, bytes};

    strbuf_append(begin(self, CALL_CHUNK, 0), request, sizeof request);
    Status st = run(ctx, self, self->call.node);
    if (st == OK && out)
        strbuf_append_str(out, bytes_take(&self->call.reply, bytes));
    return st == OK ? call_check(ctx, &self->call.reply) : st;
}

static Status hash(Ctx *ctx, BackupSource *source, BackupChunk *chunk)
{
    Status st = fetch(ctx, source, chunk, 0, 0, NULL);
    Str bytes = bytes_take(&((SetSource *)source)->call.reply, sizeof chunk->hash);

    memcpy(&chunk->hash, bytes.ptr, bytes.len);
    return st;
}

static void close_call(void *call)
{
    call_close(call);
}

static Status open_set(Ctx *ctx, SetSource *self, Timestamp *newest_ts)
{
    Status st = OK;
    const ShardService *service = self->call.service;
    int64_t deadline_ns = clock_mono_ns() + service->timeout_ns;
    Health health[MEMBERS_MAX];
    MemberTable members;

    cluster_members(*service->home, &members, health);
    begin(self, CALL_CHECKPOINT, 0);
    for (uint32_t i = 0; (st = run(ctx, self, members.members[i % members.count].id)) != OK; i++) {
        if (st != E_CANNOT_CONNECT_NOW || clock_mono_ns() > deadline_ns)
            goto done;
        error_clear(ctx);
        TRY(ctx_check_cancel(ctx));
        shard_sleep(RETRY_NS);
    }
    Timestamp end_ts = bytes_take_u64(&self->call.reply);
    *newest_ts = MAX(*newest_ts, end_ts);
done:
    return st;
}

/* The director logs a tick above every set's last commit. */
static Status await_home(Ctx *ctx, const ShardService *service, const Storage *home, Timestamp ts)
{
    Status st = OK;

    for (int64_t start_ns = clock_mono_ns(); storage_durable_ts(home) < ts; shard_sleep(RETRY_NS)) {
        TRY(ctx_check_cancel(ctx));
        if (clock_mono_ns() - start_ns > service->timeout_ns)
            FAIL(ctx, E_CANNOT_CONNECT_NOW,
                 "this node is behind its cluster, or the cluster has no leader");
    }
done:
    return st;
}

/* STATUS_RETRY if a set became ready meanwhile. */
static Status open_sources(Ctx *ctx, Scope *scope, ShardService *service, Storage *home,
                           BackupSources *out)
{
    Status st = OK;
    SetTable *table = scope_new(scope, SetTable);
    Timestamp newest_ts = 0;
    uint32_t ready = 0;

    array_push(scope, out, NULL);
    TRY(rows_read_sets(ctx, home, table));
    for (SetId id = 1; service && id <= table->last; id++) {
        if (!table->sets[id].is_ready)
            continue;
        SetSource *set = scope_new(scope, SetSource);
        *set = (SetSource){
            .source = {.hash = hash, .fetch = fetch}, .call.service = service, .set = id};
        scope_defer(scope, close_call, &set->call);
        array_push(scope, out, &set->source);
        TRY(open_set(ctx, set, &newest_ts));
    }
    if (service)
        TRY(await_home(ctx, service, home, newest_ts));
    TRY(backup_source_open(ctx, scope, home, &out->data[0]));
    TRY(rows_read_sets(ctx, home, table));
    for (SetId id = 1; service && id <= table->last; id++)
        ready += table->sets[id].is_ready;
    if (ready != out->count - 1)
        return STATUS_RETRY;
    for (uint32_t i = 1; i < out->count; i++) {
        SetSource *set = (SetSource *)out->data[i];
        begin(set, CALL_CUT, out->data[0]->manifest.checkpoint.end_ts);
        TRY(run(ctx, set, set->call.node));
        set->call.reply.bad |=
            !backup_manifest_decode(scope, set->call.reply.rest, &set->source.manifest);
        TRY(call_check(ctx, &set->call.reply));
    }
done:
    return st;
}

static Status refuse(Ctx *ctx, void *arg UNUSED, Str key UNUSED, Str row UNUSED)
{
    error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                "a standby cannot follow a cluster that has sharded tables");
    error_hint(ctx, "Use backups with a log archive, or add nodes to the cluster.");
    return E_FEATURE_NOT_SUPPORTED;
}

Status shard_refuse_standby(Ctx *ctx, Storage *home)
{
    return rows_each(ctx, home, &(KeyPlace){.relation = RELATION_SHARD_MAP}, refuse, NULL);
}

Status shard_backup_open(Ctx *ctx, Scope *scope, ShardService *service, Storage *home,
                         BackupSources *out)
{
    for (;;) { /* each repetition takes a new set, of which there is a limited number */
        Scope *attempt = scope_open(scope, "backup sources");
        Status st = open_sources(ctx, attempt, service, home, out);
        if (st != STATUS_RETRY)
            return st;
        scope_close(attempt);
        *out = (BackupSources){0};
    }
}
