// SPDX-License-Identifier: Apache-2.0
//
// Runs backfill rounds until one is short, locks writers out, and runs a last round. Other sessions
// never see a half-built object. Until the statement commits, the new relations are noted as
// temporary, or their shards as being filled, so that they are dropped after a crash.
#include "commands/table/online.h"

#include "catalog/fill_time.h"
#include "catalog/incremental/incremental.h"
#include "catalog/partition/partition.h"
#include "catalog/property/property.h"
#include "catalog/table_shards.h"
#include "catalog/temporary.h"
#include "exec/modify/backfill.h"
#include "os/clock.h"
#include "os/host.h"
#include "txn/lock.h"
#include "txn/remote.h"

#define NS_PER_MS       INT64_C(1000000)
#define SHORT_ROUND_NS  (20 * NS_PER_MS)
#define LOCK_ATTEMPT_NS (80 * NS_PER_MS) /* writers queue behind the request for this long */
#define PAUSE_STEP_NS   (10 * NS_PER_MS)
enum { ROUNDS_MAX = 30, LEVEL_ROUNDS_MAX = 4, PAUSE_STEPS = 50 };

typedef struct Online {
    Ddl *d;
    const Table *from; /* NULL: only indexes are built */
    const Table *table;
    ARRAY(const Index *) indexes;
    ARRAY(RelationId) relations;
    Backfill rows, entries;
    Scope *round; /* holds the snapshots of the previous round */
    Ctx *ctx;     /* these two are for the notes' transactions */
    Txn *txn;
} Online;

bool online_is_possible(Ddl *d, const Object *table)
{
    return d->env->txns && table && table->kind == OBJECT_TABLE &&
           !incremental_state_relation(table) && !catalog_is_temp(d->catalog, table) &&
           !catalog_partition_key(d->catalog, d->scope, table->oid);
}

Status online_await_lockers(Ddl *d, Oid table)
{
    int64_t timeout_ms = d->env->lock_timeout_ms;

    exec_pool_wait_begin(d->env->exec.pool);
    Status st = txn_await_lockers(
        d->ctx, d->txn, table, timeout_ms ? clock_mono_ns() + timeout_ms * NS_PER_MS : INT64_MAX);
    exec_pool_wait_end(d->env->exec.pool);
    return st;
}

/* The rounds are not reads of the transaction: SERIALIZABLE must not validate them. */
static const Snapshot *round_snapshot(Ddl *d)
{
    Snapshot *snapshot = scope_new(d->scope, Snapshot);

    *snapshot = *ddl_fresh_snapshot(d);
    snapshot->observer = NULL;
    return snapshot;
}

static Status run_round(Online *online)
{
    Status st = OK;
    Ddl d = *online->d;
    ExecEnv exec = d.env->exec;

    d.scope = scope_open(d.scope, "backfill round");
    if (online->from) {
        exec.snapshot = round_snapshot(&d);
        TRY(backfill_table(d.ctx, d.scope, &exec, &online->rows, online->from, online->table));
        online->rows.since = exec.snapshot;
    }
    const Snapshot *snapshot = round_snapshot(&d);

    for (uint32_t i = 0; i < online->indexes.count; i++) {
        IndexBuild build = {
            .table = online->table, .index = online->indexes.data[i], .backfill = &online->entries};

        TRY(ddl_run_index_build(&d, &build, snapshot));
    }
    online->entries.since = snapshot;
    if (online->round)
        scope_close(online->round);
    online->round = d.scope;
done:
    return st;
}

/* Rounds over shards or on a busy machine may never be short; then they end once they stop
 * shrinking. */
static Status catch_up(Online *online)
{
    Status st = OK;
    int64_t best_ns = INT64_MAX;

    for (uint32_t i = 0, level = 0; i < ROUNDS_MAX && level < LEVEL_ROUNDS_MAX; i++) {
        int64_t start_ns = clock_mono_ns();

        TRY(run_round(online));
        int64_t round_ns = clock_mono_ns() - start_ns;
        if (round_ns < SHORT_ROUND_NS)
            break;
        level = round_ns < best_ns - best_ns / 4 ? 0 : level + 1;
        best_ns = level ? best_ns : round_ns;
    }
done:
    return st;
}

/* The oldest other transaction whose lock on the table conflicts with `mode`; UINT64_MAX: none. */
static uint64_t oldest_blocker(const Online *online, TableLock mode)
{
    Ddl *d = online->d;
    Scope *scope = scope_open(d->scope, "locks");
    uint64_t oldest = UINT64_MAX;
    int weakest = mode == TABLE_SHARE ? TABLE_ROW_EXCLUSIVE - TABLE_ACCESS_SHARE : 0;
    LockRow *locks;
    uint32_t count;

    lock_list(txn_manager_locks(d->env->txns), scope, &locks, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (locks[i].tag.kind == LOCK_TABLE && locks[i].tag.object == online->table->object.oid &&
            locks[i].granted && locks[i].mode >= weakest && locks[i].owner != txn_id(d->txn))
            oldest = MIN(oldest, locks[i].owner);
    }
    scope_close(scope);
    return oldest;
}

/* One attempt at the lock. If it fails, *blocker is its cause, and writers have had a pause. */
static Status try_lock(Online *online, TableLock mode, int64_t wait_ns, uint64_t *blocker)
{
    Ddl *d = online->d;
    LockTag tag = {.kind = LOCK_TABLE, .object = online->table->object.oid};
    bool granted;
    Status st = txn_lock_here(d->ctx, d->txn, &tag, (uint8_t)(mode - TABLE_ACCESS_SHARE),
                              clock_mono_ns() + wait_ns, &granted);

    *blocker = 0;
    if (st != E_LOCK_NOT_AVAILABLE)
        return st;
    error_clear(d->ctx);
    st = OK;
    *blocker = oldest_blocker(online, mode);
    for (uint32_t i = 0; i < PAUSE_STEPS && oldest_blocker(online, mode) != UINT64_MAX; i++)
        TRY(host_sleep_until(d->ctx, clock_mono_ns() + PAUSE_STEP_NS));
done:
    return st;
}

/* One long transaction is outwaited with short attempts. A succession of overlapping ones would
 * never leave a gap, so each new blocker makes the attempts longer. So does a failure without one:
 * the followers' leases took longer to recall, and they are granted again before the next attempt.
 */
static Status catch_up_and_lock(Online *online, TableLock mode)
{
    Status st = OK;
    const DdlEnv *env = online->d->env;
    int64_t wait_ns = LOCK_ATTEMPT_NS, waited_ns = 0;

    for (uint64_t previous = 0, blocker = 0;; previous = blocker) {
        TRY(catch_up(online));
        int64_t start_ns = clock_mono_ns();

        exec_pool_wait_begin(env->exec.pool);
        st = try_lock(online, mode, wait_ns, &blocker);
        exec_pool_wait_end(env->exec.pool);
        if (st != OK || blocker == 0)
            break;
        waited_ns += clock_mono_ns() - start_ns;
        if (env->lock_timeout_ms && waited_ns >= env->lock_timeout_ms * NS_PER_MS)
            FAIL(online->d->ctx, E_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
        if (blocker == UINT64_MAX || (previous && blocker != previous))
            wait_ns += wait_ns / 2;
    }
done:
    return st;
}

static bool is_sharded(const Online *online)
{
    return relation_is_sharded(online->table->relation_id);
}

/* For each new relation. */
static Status command_shards(const Online *online, Txn *txn, ShardCommandKind kind)
{
    Status st = OK;

    for (uint32_t i = 0; st == OK && is_sharded(online) && i < online->relations.count; i++)
        st = txn_shard_command(
            online->ctx, txn, &(ShardCommand){.kind = kind, .relation = online->relations.data[i]});
    return st;
}

static Status place_shards(const Online *online)
{
    Status st = OK;
    const Table *table = online->table;
    ShardSpec spec;

    if (online->from)
        TRY(table_place_shards(online->ctx, online->txn, table, NULL, table->relation_id));
    for (uint32_t i = 0; i < online->indexes.count; i++)
        TRY(table_place_shards(online->ctx, online->txn, table, online->indexes.data[i],
                               online->indexes.data[i]->relation_id));
    table_shard_spec(table, NULL, &spec);
    spec.key = (ShardKey){0};
    if (online->rows.key_map)
        TRY(txn_shard_command(online->ctx, online->txn,
                              &(ShardCommand){SHARD_PLACE, online->rows.key_map, &spec, STR("")}));
    TRY(command_shards(online, online->txn, SHARD_MARK_FILLING));
done:
    return st;
}

static Status note_relations(void *arg)
{
    Status st = OK;
    const Online *online = arg;

    if (is_sharded(online))
        return place_shards(online);
    for (uint32_t i = 0; i < online->relations.count; i++)
        TRY(temp_note_relation(online->ctx, online->txn, online->relations.data[i], true));
done:
    return st;
}

static Status drop_relations(void *arg)
{
    Status st = OK;
    const Online *online = arg;

    for (uint32_t i = 0; i < online->relations.count; i++) {
        TRY(txn_drop_relation(online->ctx, online->txn, online->relations.data[i]));
        TRY(temp_note_relation(online->ctx, online->txn, online->relations.data[i], false));
    }
done:
    return st;
}

static Status note_filled(const Online *online)
{
    Ddl *d = online->d;
    const Object *table = catalog_by_oid(d->catalog, online->table->object.oid);
    Object head = *table;

    table_set_fill_time(d->scope, &head, online->entries.since->read_ts);
    return ddl_put_head(d, table, &head);
}

static Status run(Online *online, TableLock mode)
{
    Status st = OK;
    Ddl *d = online->d;
    RelationId source = (online->from ? online->from : online->table)->relation_id;
    Ctx cleanup; /* the statement's context may be cancelled */

    online->ctx = d->ctx;
    online->rows.txns = online->entries.txns = d->env->txns;
    for (uint32_t i = 0; i < online->indexes.count; i++)
        array_push(d->scope, &online->relations, online->indexes.data[i]->relation_id);
    if (relation_is_sharded(source))
        TRY(txn_shard_command(d->ctx, d->txn,
                              &(ShardCommand){.kind = SHARD_HOLD, .relation = source}));
    TRY(command_shards(online, d->txn, SHARD_HOLD));
    TRY(backfill_write(d->ctx, d->env->txns, &online->txn, note_relations, online));
    TRY(catch_up_and_lock(online, mode));
    TRY(run_round(online));
    TRY(command_shards(online, d->txn, SHARD_MARK_FILLED));
    if (online->rows.key_map)
        TRY(txn_drop_relation(d->ctx, d->txn, online->rows.key_map));
    if (online->from) {
        TRY(note_filled(online));
        TRY(ddl_drop_table_relations(d, online->from));
    }
    for (uint32_t i = 0; i < online->relations.count; i++)
        TRY(temp_note_relation(d->ctx, d->txn, online->relations.data[i], false));
    return OK;
done:
    ctx_init(&cleanup);
    online->ctx = &cleanup;
    if (backfill_write(&cleanup, d->env->txns, &online->txn, drop_relations, online) != OK)
        error_clear(&cleanup); /* the notes remain for the next start */
    online->ctx = NULL;
    ctx_free(&cleanup);
    return st;
}

Status online_build_index(Ddl *d, const Table *table, const Index *index)
{
    Online online = {.d = d, .table = table};

    array_push(d->scope, &online.indexes, index);
    return run(&online, TABLE_SHARE);
}

Status online_rewrite(Ddl *d, const Table *from, const Table *to)
{
    Online online = {.d = d, .from = from, .table = to};

    array_push(d->scope, &online.relations, to->relation_id);
    if (is_sharded(&online) && to->key_columns_count == 0) { /* its row ids end in the new slots */
        online.rows.key_map = ddl_new_relation(d) | RELATION_SHARDED_BIT;
        array_push(d->scope, &online.relations, online.rows.key_map);
    }
    for (uint32_t i = 0; i < to->indexes_count; i++) {
        if (!to->indexes[i]->clustered)
            array_push(d->scope, &online.indexes, to->indexes[i]);
    }
    return run(&online, TABLE_ACCESS_EXCLUSIVE);
}
