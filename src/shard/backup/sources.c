// SPDX-License-Identifier: Apache-2.0
//
// The sets' checkpoints are opened first, then the home group's at a later timestamp, and then the
// sets' logs are extended to exactly that. See cluster_backup.h.
#include "shard/backup/cluster_backup.h"
#include "shard/balance/contents.h"
#include "shard/health/health.h"
#include "shard/rpc/call.h"

#define RETRY_NS (10 * SHARD_MS_NS)
/* The cluster's leader needs this long to miss a node that has gone silent. */
#define CUT_NS   (2000 * SHARD_MS_NS)

typedef struct SetSource {
    BackupSource source; /* first */
    Call call;
    SetId set;
    uint32_t incarnation;
    Timestamp opened_ts; /* the end of its checkpoint before the cut */
} SetSource;

typedef struct Opening {
    ShardService *service;
    Node *home;
    bool may_be_partial;
    int64_t deadline_ns; /* for sets without a leader */
    bool is_missing[SETS_MAX];
    Timestamp newest_ts;
} Opening;

static StrBuf *begin(SetSource *self, CallKind kind, Timestamp ts)
{
    set_header_encode(call_begin(&self->call, kind), &(SetHeader){.set = self->set,
                                                                  .incarnation = self->incarnation,
                                                                  .home_term = UINT64_MAX,
                                                                  .read_ts = ts});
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

/* The set is available, so a partial backup would be wrong. */
static Status check_link(Ctx *ctx, ShardService *service, SetId set)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "standing");
    const Standing *standing = health_assess(service, scope);
    NodeId home = standing->groups[0].leader;
    NodeId leader = set <= standing->facts.table.last ? standing->groups[set].leader : 0;

    if (home && leader && health_is_cut(standing, standing->self, leader) &&
        !health_is_cut(standing, home, leader)) {
        st = error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                         "node %u cannot reach node %u, which leads set %u; take the backup "
                         "through the cluster's leader, node %u",
                         standing->self, leader, set, home);
    }
    scope_close(scope);
    return st;
}

static Status open_set(Ctx *ctx, SetSource *self, int64_t deadline_ns, Timestamp *newest_ts)
{
    Status st = OK;
    ShardService *service = self->call.service;
    int64_t cut_ns = clock_mono_ns() + CUT_NS;
    Health health[MEMBERS_MAX];
    MemberTable members;

    cluster_members(*service->home, &members, health);
    begin(self, CALL_CHECKPOINT, 0);
    for (uint32_t i = 0; (st = run(ctx, self, members.members[i % members.count].id)) != OK; i++) {
        if (st != E_CANNOT_CONNECT_NOW || (i >= members.count && clock_mono_ns() > deadline_ns))
            goto done;
        error_clear(ctx);
        TRY(ctx_check_cancel(ctx));
        if (clock_mono_ns() > cut_ns)
            TRY(check_link(ctx, service, self->set));
        shard_sleep(RETRY_NS);
    }
    self->opened_ts = bytes_take_u64(&self->call.reply);
    *newest_ts = MAX(*newest_ts, self->opened_ts);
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

/* A set that is down and has no shards is not missed. */
static Status open_sets(Ctx *ctx, Scope *scope, Opening *opening, const SetTable *table,
                        BackupSources *out)
{
    Status st = OK;
    bool is_used[SETS_MAX];

    TRY(rows_find_used_sets(ctx, opening->home->storage, NULL, is_used, NULL));
    for (SetId id = 1; id <= table->last; id++) {
        bool is_optional = opening->may_be_partial || !is_used[id];

        if (!set_may_have_rows(&table->sets[id]))
            continue;
        SetSource *set = scope_new(scope, SetSource);
        *set = (SetSource){.source = {.hash = hash, .fetch = fetch},
                           .call.service = opening->service,
                           .set = id,
                           .incarnation = table->sets[id].incarnation};
        scope_defer(scope, close_call, &set->call);
        st = open_set(ctx, set,
                      is_optional && opening->service->is_down[id] ? 0 : opening->deadline_ns,
                      &opening->newest_ts);
        opening->is_missing[id] = st == E_CANNOT_CONNECT_NOW && is_optional;
        if (opening->is_missing[id])
            error_clear(ctx);
        else if (st == OK)
            array_push(scope, &out->all, &set->source);
        else
            goto done;
    }
    st = OK;
done:
    return st;
}

/* STATUS_RETRY if a set has come or gone meanwhile. */
static Status check_sets(Ctx *ctx, Scope *scope, Opening *opening, const SetTable *before,
                         BackupSources *out)
{
    Status st = OK;
    SetTable *table = scope_new(scope, SetTable);
    const Catalog *catalog = catalog_open(opening->home->catalogs, scope, 0, NULL);
    bool is_used[SETS_MAX];
    TableList tables;

    TRY(rows_read_sets(ctx, opening->home->storage, table));
    TRY(rows_find_used_sets(ctx, opening->home->storage, NULL, is_used, NULL));
    for (SetId id = 1; id <= table->last; id++) {
        if (set_may_have_rows(&table->sets[id]) != set_may_have_rows(&before->sets[id]) ||
            table->sets[id].incarnation != before->sets[id].incarnation ||
            (opening->is_missing[id] && is_used[id] && !opening->may_be_partial))
            return STATUS_RETRY;
        if (opening->is_missing[id] && is_used[id])
            out->missing_sets =
                scope_printf(scope, "%s%s%u", out->missing_sets ? out->missing_sets : "",
                             out->missing_sets ? "," : "", id);
    }
    if (!out->missing_sets)
        return OK;
    TRY(contents_find_tables(ctx, scope, opening->home->storage, catalog, opening->is_missing,
                             &tables));
    out->missing_tables = contents_name_tables(scope, catalog, &tables);
done:
    return st;
}

static Status cut_set(Ctx *ctx, Scope *scope, SetSource *set, Timestamp ts)
{
    begin(set, CALL_CUT, ts);
    Status st = run(ctx, set, set->call.node);

    if (st != OK)
        return st;
    set->call.reply.bad |=
        !backup_manifest_decode(scope, set->call.reply.rest, &set->source.manifest);
    return call_check(ctx, &set->call.reply);
}

/* A set cannot pass a prepared transaction whose anchor is down. A partial backup then has it as
   far as it has come. */
static Status cut_sets(Ctx *ctx, Scope *scope, Opening *opening, const BackupSources *sources)
{
    Status st = OK;

    for (uint32_t i = 1; st == OK && i < sources->all.count; i++) {
        SetSource *set = (SetSource *)sources->all.data[i];

        st = cut_set(ctx, scope, set, sources->all.data[0]->manifest.checkpoint.end_ts);
        if (st == E_CANNOT_CONNECT_NOW && set->call.is_open && opening->may_be_partial) {
            error_clear(ctx);
            opening->is_missing[set->set] = true;
            st = cut_set(ctx, scope, set, set->opened_ts);
        }
    }
    return st;
}

static Status open_sources(Ctx *ctx, Scope *scope, Opening opening, BackupSources *out)
{
    Status st = OK;
    Storage *home = opening.home->storage;
    SetTable *table = scope_new(scope, SetTable);

    array_push(scope, &out->all, NULL);
    if (!opening.service)
        return backup_source_open(ctx, scope, home, &out->all.data[0]);
    opening.deadline_ns = clock_mono_ns() + opening.service->timeout_ns;
    TRY(rows_read_sets(ctx, home, table));
    TRY(open_sets(ctx, scope, &opening, table, out));
    _Atomic bool is_running = true;
    shard_failpoint(opening.service, "sets-opened", &is_running);
    TRY(await_home(ctx, opening.service, home, opening.newest_ts));
    TRY(backup_source_open(ctx, scope, home, &out->all.data[0]));
    TRY(cut_sets(ctx, scope, &opening, out));
    TRY(check_sets(ctx, scope, &opening, table, out));
done:
    return st;
}

Status shard_backup_open(Ctx *ctx, Scope *scope, ShardService *service, Node *home,
                         bool may_be_partial, BackupSources *out)
{
    for (;;) { /* each repetition takes a change of the sets */
        Scope *attempt = scope_open(scope, "backup sources");
        Status st = open_sources(
            ctx, attempt,
            (Opening){.service = service, .home = home, .may_be_partial = may_be_partial}, out);
        if (st != STATUS_RETRY)
            return st;
        scope_close(attempt);
        *out = (BackupSources){0};
    }
}
