// SPDX-License-Identifier: Apache-2.0
//
// The steps of a move, each a transaction of its own; tests/shard/move.pml is the model.
//   1. Record the new pieces, so that they are dropped if the move fails.
//   2. Have the sources collect the keys that are written from now on.
//   3. Have the targets copy all files and rows (set/handover.c). Copy the collected keys, until
//   few are left.
//   4. Lock out the writers (SHARD-7), copy the rest, and switch the map.
#include "shard/balance/move.h"

#include "catalog/table_shards.h"
#include "shard/set/handover.h"
#include "txn/lock.h"

#define FORMAT       1u
#define ATTEMPTS_MAX 8u
#define BULK_BYTES   ((uint64_t)8 << 20)

static const KeyPlace move_place = {RELATION_SHARD_STATE, {"move", 4}};

typedef struct Move {
    MoveStep step; /* first */
    const MovePlan *plan;
    const Shard *sources;
    ShardMap next; /* the map after the switch */
    SetCall **watches;
} Move;

/* A change of the table makes the rows of the new pieces out of date, or drops the sources. An
   erasure would miss the copies of rows that have been deleted meanwhile. */
static Status check_unchanged(Ctx *ctx, Move *move)
{
    KeyPlace at = {RELATION_SHARD_MAP, relation_key(&move->plan->relation)};
    bool found = false;
    Str row = {0};
    Status st =
        rows_get(ctx, move->step.scope, move->step.coordinator->node->storage, &at, &row, &found);

    return st != OK || (found && str_equal(row, move->plan->map->encoded) &&
                        !move->step.coordinator->erasures_count)
               ? st
               : STATUS_RETRY;
}

// --- copying ------------------------------------------------------------------------------------

static void copy_row(Move *move, Str key, const Str *row)
{
    const Shard *target = shard_map_at_key(move->step.scope, &move->next, key);

    remote_put(move->step.remote, target->set, target->piece, key, row);
    move->step.rows++;
    move->step.bytes += key.len + (row ? row->len : 0);
}

static Status copy_part(Ctx *ctx, Move *move, SetId set, const PartRequest *request,
                        PartResult *out)
{
    Status st = OK;
    RemoteTxn *remote = move->step.remote;

    TRY(remote_enter(ctx, remote));
    part_request_encode(
        remote_request(remote, set, CALL_TAKE, move->step.snapshot->cluster_ts, NULL), request);
    TRY(remote_exchange(ctx, remote));
    *out = part_result_decode(remote_reply(remote, set));
    TRY(call_check(ctx, remote_reply(remote, set)));
    if (out->bytes)
        remote->branches[set]->first_write = remote->branches[set]->last_op =
            txn_take_mark(move->step.txn);
    move->step.rows = out->rows;
    move->step.bytes = out->bytes;
done:
    return remote_leave(remote, st);
}

/* A borrowed file cannot be prepared. So the ceiling is raised first, and a step that misses its
   window all the same is repeated, in the end with rows. */
static Status commit_part(Ctx *ctx, Move *move, SetId set, PartRequest request, bool *has_more,
                          StrBuf *next)
{
    Status st = OK;
    PartResult part;

    for (uint32_t attempt = 1;; attempt++) {
        bool may_borrow = request.bulk_bytes && move->step.coordinator->node->bucket;

        TRY(step_begin(ctx, &move->step));
        TRY(check_unchanged(ctx, move));
        TRY(copy_part(ctx, move, set, &request, &part));
        *has_more = part.has_more;
        strbuf_clear(next);
        strbuf_append_str(next, part.next);
        if (may_borrow && part.bytes)
            TRY(coordinator_tick(ctx, move->step.coordinator, 0));
        st = step_commit(ctx, &move->step);
        if (st != E_SERIALIZATION_FAILURE || !may_borrow)
            break;
        error_clear(ctx);
        if (attempt == ATTEMPTS_MAX)
            request.bulk_bytes = 0;
    }
done:
    return st;
}

/* Each step reads at a snapshot of its own: what changes in between is among the collected keys.
   A set that is being watched takes no loads. */
static Status copy_piece(Ctx *ctx, Move *move, const Shard *source, const Shard *target)
{
    Status st = OK;
    bool takes_loads = move->plan->count == 1 && source->set != target->set;
    StrBuf from = {0}, next = {0}, map = {0};

    if (move->plan->targets_count > 1)
        shard_map_encode(&map, &move->next);
    for (bool has_more = true; has_more;) {
        uint64_t rate =
            (uint64_t)coordinator_setting(move->step.coordinator, SETTING_SHARD_MOVE_RATE);
        PartRequest request = {.source = *source,
                               .target = target->piece,
                               .map = strbuf_str(&map),
                               .from = strbuf_str(&from),
                               .bulk_bytes =
                                   takes_loads && rate >= 2 * BULK_BYTES ? BULK_BYTES : 0};

        TRY(commit_part(ctx, move, target->set, request, &has_more, &next));
        strbuf_clear(&from);
        strbuf_append_str(&from, strbuf_str(&next));
        TRY(step_throttle(ctx, &move->step));
    }
done:
    strbuf_free(&from);
    strbuf_free(&next);
    strbuf_free(&map);
    return st;
}

static Status copy_shard(Ctx *ctx, Move *move, uint32_t at)
{
    Status st = OK;
    const MovePlan *plan = move->plan;
    uint32_t first_slot = shard_map_first_slot(plan->map, plan->first + at);

    for (uint32_t i = plan->first; st == OK && i < plan->first + plan->targets_count; i++) {
        if (move->next.shards[i].end_slot > first_slot &&
            shard_map_first_slot(&move->next, i) < move->sources[at].end_slot)
            st = copy_piece(ctx, move, &move->sources[at], &move->next.shards[i]);
    }
    return st;
}

/* Leaves the keys in the call's reply. Later snapshots see their writes. After a load, which lists
 no keys, the move starts again. */
static Status drain_watch(Ctx *ctx, Move *move, uint32_t at)
{
    TxnManager *txns = move->step.coordinator->node->txns;
    SetCall *call = move->watches[at];

    bytes_put_u32(
        set_call_begin(call, CALL_WATCH, (SetHeader){.read_ts = txn_manager_cluster_ts(txns)}),
        move->sources[at].piece);
    Status st = set_call_run(ctx, call);
    if (st != OK)
        return st;
    txn_manager_publish(txns, bytes_take_u64(&call->call.reply));
    return bytes_take_u8(&call->call.reply) ? STATUS_RETRY : OK;
}

static Status copy_keys(Ctx *ctx, Move *move, ByteReader *list)
{
    Status st = OK;
    Str keys[STEP_KEYS], rows[STEP_KEYS];
    bool found[STEP_KEYS];
    RemoteRead request = {.scope = move->step.scope, .keys = keys};

    while (list->rest.len && request.keys_count < STEP_KEYS)
        keys[request.keys_count++] = bytes_take_str(list);
    TRY(call_check(ctx, list));
    TRY(txn_statement_begin(ctx, move->step.txn, false, &request.snapshot));
    TRY(check_unchanged(ctx, move));
    TRY(remote_get_from(ctx, &request, move->plan->map, rows, found));
    for (uint32_t i = 0; i < request.keys_count; i++)
        copy_row(move, keys[i], found[i] ? &rows[i] : NULL);
done:
    return st;
}

static Status catch_up(Ctx *ctx, MoveStep *step, bool is_switch, uint64_t *keys)
{
    Status st = OK;
    Move *move = (Move *)step;

    for (uint32_t i = 0; i < move->plan->count; i++) {
        TRY(drain_watch(ctx, move, i));
        for (ByteReader *list = &move->watches[i]->call.reply; list->rest.len;) {
            TRY(copy_keys(ctx, move, list));
            if (!is_switch)
                TRY(step_renew(ctx, step, keys));
        }
    }
done:
    return st;
}

// --- the steps ----------------------------------------------------------------------------------

static Status record_targets(Ctx *ctx, Move *move)
{
    Status st = OK;
    const MovePlan *plan = move->plan;
    Shard *targets = &move->next.shards[plan->first];
    Shard pieces = {SHARD_SLOTS, move->sources->set, RELATION_SHARD_PIECES};
    Str key = relation_key(&move->sources->piece), piece_row = {0};
    StrBuf row = {0};
    bool found;

    TRY(step_begin(ctx, &move->step));
    TRY(check_unchanged(ctx, move));
    TRY(remote_get_from(ctx,
                        &(RemoteRead){.scope = move->step.scope,
                                      .snapshot = move->step.snapshot,
                                      .keys = &key,
                                      .keys_count = 1},
                        &(ShardMap){.count = 1, .shards = &pieces}, &piece_row, &found));
    if (!found)
        TRY(STATUS_RETRY);
    remote_new_pieces(move->step.remote, targets, plan->targets_count);
    for (uint32_t i = 0; i < plan->targets_count; i++)
        remote_put(move->step.remote, targets[i].set, RELATION_SHARD_PIECES,
                   relation_key(&targets[i].piece), &piece_row);
    bytes_put_u8(&row, FORMAT);
    strbuf_append(&row, targets, plan->targets_count * sizeof *targets);
    TRY(txn_put_unlocked(ctx, move->step.txn, move_place.relation, move_place.key,
                         strbuf_str(&row)));
    TRY(step_commit(ctx, &move->step));
done:
    strbuf_free(&row);
    return st;
}

static Status run_steps(Ctx *ctx, Move *move)
{
    Status st = OK;
    uint64_t keys = 0;

    TRY(record_targets(ctx, move));
    TRY(step_reach(ctx, &move->step, "move-recorded"));
    for (uint32_t i = 0; i < move->plan->count; i++) {
        TRY(drain_watch(ctx, move, i));
        TRY(copy_shard(ctx, move, i));
    }
    TRY(step_reach(ctx, &move->step, "move-copied"));
    TRY(step_lock_writers(ctx, &move->step,
                          &(LockTag){.kind = LOCK_BULK, .object = move->plan->relation},
                          BULK_ESCALATED, catch_up));
    TRY(step_reach(ctx, &move->step, "move-locked"));
    TRY(check_unchanged(ctx, move));
    TRY(catch_up(ctx, &move->step, true, &keys));
    TRY(step_reach(ctx, &move->step, "move-drained"));
    TRY(maps_put(ctx, move->step.remote, move->plan->relation, &move->next));
    TRY(txn_delete_unlocked(ctx, move->step.txn, move_place.relation, move_place.key));
    TRY(remote_drop_pieces(ctx, move->step.remote, move->sources, move->plan->count));
    TRY(step_commit(ctx, &move->step));
    TRY(step_reach(ctx, &move->step, "move-switched"));
done:
    return st;
}

static void show_progress(Coordinator *self, MoveProgress progress)
{
    mutex_lock(&self->mutex);
    self->move = progress;
    mutex_unlock(&self->mutex);
}

static Oid database_of(Coordinator *coordinator, const MovePlan *plan)
{
    Scope *scope = scope_open(NULL, "move");
    const Catalog *catalog =
        catalog_open(coordinator->node->catalogs, scope, plan->map->spec.database, NULL);
    const Table *table = table_of_relation(catalog, scope, plan->relation);
    Oid database = table ? table->object.database : 0;

    scope_close(scope);
    return database;
}

Status move_run(Ctx *ctx, Scope *scope, Coordinator *coordinator, const MovePlan *plan)
{
    const ShardMap *map = plan->map;
    uint32_t end = plan->first + plan->count;
    Move move = {.step.coordinator = coordinator,
                 .step.subject = plan->relation,
                 .step.database = database_of(coordinator, plan),
                 .step.yields_to_erasure = true,
                 .step.began_ns = clock_mono_ns(),
                 .plan = plan,
                 .sources = &map->shards[plan->first],
                 .next = *map,
                 .watches = scope_new_array(scope, SetCall *, plan->count),
                 .step.scope = scope_open(scope, "step")};

    move.next.version++;
    move.next.count = map->count - plan->count + plan->targets_count;
    move.next.shards = scope_new_array(scope, Shard, move.next.count);
    memcpy(move.next.shards, map->shards, plan->first * sizeof(Shard));
    memcpy(move.next.shards + plan->first, plan->targets, plan->targets_count * sizeof(Shard));
    memcpy(move.next.shards + plan->first + plan->targets_count, map->shards + end,
           (map->count - end) * sizeof(Shard));
    for (uint32_t i = 0; i < plan->count; i++)
        move.watches[i] = set_call_new(scope, coordinator, move.sources[i].set);
    show_progress(coordinator,
                  (MoveProgress){plan->relation, shard_map_first_slot(map, plan->first),
                                 shard_map_first_slot(map, end), 0});
    Status st = run_steps(ctx, &move);
    step_abort(&move.step);
    show_progress(coordinator, (MoveProgress){0});
    return st;
}

Status move_clean_up(Ctx *ctx, Scope *scope, Coordinator *coordinator)
{
    Status st = OK;
    Move move = {.step.coordinator = coordinator, .step.scope = scope_open(scope, "step")};
    ByteReader row = {0};
    Shard target;
    bool found;

    TRY(rows_get(ctx, scope, coordinator->node->storage, &move_place, &row.rest, &found));
    if (!found)
        goto done;
    TRY(step_begin(ctx, &move.step));
    for (uint8_t format = bytes_take_u8(&row); row.rest.len >= sizeof target;) {
        memcpy(&target, bytes_take(&row, sizeof target).ptr, sizeof target);
        if (format != FORMAT || !set_id_is_valid(target.set))
            FAIL(ctx, E_DATA_CORRUPTED, "the record of a shard move cannot be read");
        TRY(remote_drop_pieces(ctx, move.step.remote, &target, 1));
    }
    TRY(txn_delete_unlocked(ctx, move.step.txn, move_place.relation, move_place.key));
    TRY(step_commit(ctx, &move.step));
done:
    step_abort(&move.step);
    return st;
}

Status move_await_none(Ctx *ctx, Coordinator *coordinator)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "move");
    int64_t deadline_ns = clock_mono_ns() + coordinator->service->timeout_ns;
    bool is_recorded;
    Str row;

    for (;; scope_reset(scope)) {
        mutex_lock(&coordinator->mutex);
        bool is_running = coordinator->move.relation != 0;
        mutex_unlock(&coordinator->mutex);
        TRY(rows_get(ctx, scope, coordinator->node->storage, &move_place, &row, &is_recorded));
        if (!is_running && !is_recorded)
            break;
        if (clock_mono_ns() > deadline_ns)
            FAIL(ctx, E_CANNOT_CONNECT_NOW,
                 "the copies that a shard move has made could not be dropped");
        coordinator->may_need_moves = true;
        coordinator_rest(coordinator, 10 * SHARD_MS_NS);
        TRY(coordinator_check(ctx, coordinator));
        TRY(ctx_check_cancel(ctx));
    }
done:
    scope_close(scope);
    return st;
}
