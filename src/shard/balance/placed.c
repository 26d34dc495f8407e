// SPDX-License-Identifier: Apache-2.0
//
// A row's key is PREFIX, the database and the policy, and its value is the set. A database's work
// comes from the usage counters of all nodes, so it does not depend on where the database is. See
// placed.h.
#include "shard/balance/placed.h"

#include "catalog/table_shards.h"
#include "exec/usage.h"
#include "shard/balance/evenness.h"
#include "shard/coord/shard_map.h"
#include "shard/health/events.h"

#define PREFIX        STR("placed")
#define MEASURE_NS    (10000 * SHARD_MS_NS)
#define ANSWER_NS     (2000 * SHARD_MS_NS)
/* Of the newest measurement in the moving average. */
#define NEWEST_WEIGHT 0.25
/* These cost about as much as a short transaction. */
#define WRITTEN_ROWS  10u
#define FETCHED_ROWS  50u
#define SCANNED_ROWS  5000u

typedef struct Placed {
    Str key;
    Oid database;
    SetId set;
} Placed;

typedef struct PlacedList {
    Scope *scope;
    ARRAY(Placed) all;
} PlacedList;

// --- the rows -----------------------------------------------------------------------------------

static Str key_of(Scope *scope, Oid database, const ShardPolicy *policy)
{
    StrBuf *key = scope_new(scope, StrBuf);

    strbuf_init_in(key, scope);
    strbuf_append_str(key, PREFIX);
    bytes_put_u32(key, database);
    shard_policy_encode(key, policy);
    return strbuf_str(key);
}

static Status list_row(Ctx *ctx UNUSED, void *arg, Str key, Str row)
{
    PlacedList *list = arg;
    ByteReader reader = {.rest = key};

    if (!str_equal(bytes_take(&reader, PREFIX.len), PREFIX))
        return STATUS_ENOUGH;
    array_push(list->scope, &list->all,
               ((Placed){str_copy(list->scope, key), bytes_take_u32(&reader),
                         bytes_take_u32(&(ByteReader){.rest = row}) % SETS_MAX}));
    return OK;
}

static Status list_rows(Ctx *ctx, Scope *scope, Coordinator *self, PlacedList *out)
{
    *out = (PlacedList){.scope = scope};
    return rows_each(ctx, self->node->storage, &(KeyPlace){RELATION_SHARD_STATE, PREFIX}, list_row,
                     out);
}

/* Set 0 deletes the row. */
static Status write_row(Ctx *ctx, Coordinator *self, Str key, SetId set)
{
    WriteSet *writes = writeset_new();
    Status st = set ? writeset_put(ctx, writes, RELATION_SHARD_STATE, key,
                                   str_make((const char *)&set, sizeof set), TIMESTAMP_MAX)
                    : writeset_delete(ctx, writes, RELATION_SHARD_STATE, key, TIMESTAMP_MAX);

    if (st == OK)
        return rows_commit(ctx, self->node->storage, writes);
    writeset_free(writes);
    return st;
}

static bool takes_policy(Coordinator *self, SetId id, const ShardPolicy *policy)
{
    mutex_lock(&self->mutex);
    bool takes = id && id <= self->table.last && set_takes_shards(&self->table.sets[id]) &&
                 shard_policy_equal(&self->table.sets[id].policy, policy);
    mutex_unlock(&self->mutex);
    return takes;
}

/* *out is 0 if there is no row, or its set no longer serves. */
static Status read_row(Ctx *ctx, Scope *scope, Coordinator *self, const ShardSpec *spec, SetId *out)
{
    bool found = false;
    Str row = {0};
    Status st =
        rows_get(ctx, scope, self->node->storage,
                 &(KeyPlace){RELATION_SHARD_STATE, key_of(scope, spec->database, &spec->policy)},
                 &row, &found);
    SetId set = found ? bytes_take_u32(&(ByteReader){.rest = row}) : 0;

    *out = takes_policy(self, set, &spec->policy) ? set : 0;
    return st;
}

/* The set with the fewest databases, preferably one that is up. REQUIRES(edit_mutex) */
static Status assign_set(Ctx *ctx, Scope *scope, Coordinator *self, const ShardSpec *spec,
                         SetId *out)
{
    Status st = OK;
    uint64_t costs[SETS_MAX] = {0};
    PlacedList list;

    TRY(read_row(ctx, scope, self, spec, out));
    if (*out)
        goto done;
    TRY(list_rows(ctx, scope, self, &list));
    for (uint32_t i = 0; i < list.all.count; i++)
        costs[list.all.data[i].set]++;
    for (SetId id = 1; id < SETS_MAX; id++) {
        costs[id] += self->service->is_down[id] ? UINT32_MAX : 0;
        if (takes_policy(self, id, &spec->policy) && (!*out || costs[id] < costs[*out]))
            *out = id;
    }
    if (*out)
        TRY(write_row(ctx, self, key_of(scope, spec->database, &spec->policy), *out));
done:
    return st;
}

Status placed_find_set(Ctx *ctx, Coordinator *self, const Catalog *catalog, const ShardSpec *spec,
                       SetId *out)
{
    *out = 0;
    if (!spec->database || database_placement(catalog, spec->database) != PLACEMENT_AUTO)
        return OK;
    Scope *scope = scope_open(NULL, "placement");
    Status st = read_row(ctx, scope, self, spec, out);
    if (st == OK && !*out) {
        mutex_lock(&self->edit_mutex);
        st = assign_set(ctx, scope, self, spec, out);
        mutex_unlock(&self->edit_mutex);
    }
    scope_close(scope);
    return st;
}

// --- measuring ----------------------------------------------------------------------------------

typedef struct Work {
    uint64_t total;
    double rate;
} Work;

Status placed_serve_work(Ctx *ctx, Served *call)
{
    uint64_t counters[USAGE_COUNTERS];

    while (call->body.rest.len && !call->body.bad) {
        usage_read(call->coordinator->node->usage, bytes_take_u32(&call->body), counters);
        bytes_put_u64(call->reply, counters[USAGE_COMMITS] + counters[USAGE_ROLLBACKS] +
                                       (counters[USAGE_INSERTED] + counters[USAGE_UPDATED] +
                                        counters[USAGE_DELETED]) /
                                           WRITTEN_ROWS +
                                       counters[USAGE_INDEX_ROWS] / FETCHED_ROWS +
                                       counters[USAGE_SEQ_ROWS] / SCANNED_ROWS);
    }
    return call_check(ctx, &call->body);
}

/* Adds up the nodes' counters; returns a hash of the nodes that answered. */
static uint64_t ask_nodes(Coordinator *self, const PlacedList *list, uint64_t *totals)
{
    Health health[MEMBERS_MAX];
    MemberTable members;
    uint64_t nodes = 0;
    Ctx ctx = {0};

    cluster_members(*self->service->home, &members, health);
    for (const Member *member = members.members; member < members.members + members.count;
         member++) {
        Call call = coordinator_call(self, ANSWER_NS);

        call_begin(&call, CALL_WORK);
        for (uint32_t i = 0; i < list->all.count; i++)
            bytes_put_u32(&call.request, list->all.data[i].database);
        call_send(&call, member->id);
        if (call_receive(&ctx, &call) == CALL_OK) {
            nodes = nodes * 31 + member->id;
            for (uint32_t i = 0; i < list->all.count; i++)
                totals[i] += bytes_take_u64(&call.reply);
        }
        call_close(&call);
    }
    ctx_free(&ctx);
    return nodes;
}

/* A rate stays as it is when the counters cannot be compared with the last ones. */
static void measure(Coordinator *self, const PlacedList *list, PlacedMeter *meter)
{
    Scope *scope = scope_open(NULL, "work");
    uint64_t *totals = scope_new_array(list->scope, uint64_t, list->all.count + 1);
    PlacedMeter next = {scope, u64map_new(scope), ask_nodes(self, list, totals), clock_mono_ns()};
    double seconds = (double)(next.measured_ns - meter->measured_ns) / 1e9;

    for (uint32_t i = 0; i < list->all.count; i++) {
        const Work *last =
            meter->scope ? u64map_get(meter->databases, list->all.data[i].database) : NULL;
        Work *work = scope_new(scope, Work);

        *work = (Work){totals[i], last ? last->rate : 0};
        if (last && next.nodes == meter->nodes && totals[i] >= last->total)
            work->rate +=
                NEWEST_WEIGHT * ((double)(totals[i] - last->total) / seconds - work->rate);
        u64map_put(next.databases, list->all.data[i].database, work);
    }
    scope_close(meter->scope);
    *meter = next;
}

// --- balancing ----------------------------------------------------------------------------------

typedef struct Sizing {
    Coordinator *coordinator;
    Scope *scratch;
    U64Map *loads; /* by database and set */
} Sizing;

static uint64_t pair_of(Oid database, SetId set)
{
    return (uint64_t)database << 32 | set;
}

static Status add_size(Ctx *ctx, void *arg, Str key UNUSED, Str row)
{
    Sizing *sizing = arg;
    StorageTiers size;
    ShardMap *map;

    scope_reset(sizing->scratch);
    Status st = shard_map_decode(ctx, sizing->scratch, row, &map);
    DatabaseLoad *load =
        st == OK ? u64map_get(sizing->loads, pair_of(map->spec.database, map->shards->set)) : NULL;
    if (load) {
        status_size(sizing->coordinator, map->shards->piece, &size);
        load->bytes += (double)(size.store.bytes + size.files.bytes);
    }
    return st;
}

static Status find_loads(Ctx *ctx, Coordinator *self, const PlacedList *list,
                         const PlacedMeter *meter, DatabaseLoad **out)
{
    Sizing sizing = {self, scope_open(list->scope, "shard map"), u64map_new(list->scope)};

    *out = scope_new_array(list->scope, DatabaseLoad, list->all.count);
    for (uint32_t i = 0; i < list->all.count; i++) {
        const Placed *placed = &list->all.data[i];
        const Work *work = u64map_get(meter->databases, placed->database);

        (*out)[i] = (DatabaseLoad){placed->database, placed->set, work ? work->rate : 0, 0};
        u64map_put(sizing.loads, pair_of(placed->database, placed->set), &(*out)[i]);
    }
    return rows_each(ctx, self->node->storage, &(KeyPlace){.relation = RELATION_SHARD_MAP},
                     add_size, &sizing);
}

/* Those with the policy of `first`, all of which are then marked as seen. */
static void find_open_sets(Coordinator *self, const SetTable *table, SetId first, bool *is_seen,
                           bool *are_open)
{
    for (SetId id = first; id <= table->last; id++) {
        is_seen[id] |= shard_policy_equal(&table->sets[id].policy, &table->sets[first].policy);
        are_open[id] =
            takes_policy(self, id, &table->sets[first].policy) && !self->service->is_down[id];
    }
}

static void find_busy_sets(Coordinator *self, const SetTable *table, uint32_t *busy)
{
    mutex_lock(&self->service->mutex);
    const NodeLoads *loads = &self->service->loads;
    for (SetId id = 1; id <= table->last; id++) {
        for (uint32_t i = 0; i < loads->count; i++) {
            if (loads->nodes[i].id == self->leaders[id])
                busy[id] = loads->nodes[i].load;
        }
    }
    mutex_unlock(&self->service->mutex);
}

Status placed_balance(Ctx *ctx, Scope *scope, Coordinator *self, PlacedMeter *meter)
{
    Status st = OK;
    const Catalog *catalog = catalog_open(self->node->catalogs, scope, 0, NULL);
    const SetTable *table = coordinator_table(self, scope);
    bool is_seen[SETS_MAX] = {0};
    DatabaseLoad *loads;
    PlacedList list;
    SetId to;

    TRY(list_rows(ctx, scope, self, &list));
    for (const Placed *placed = list.all.data; placed < list.all.data + list.all.count; placed++) {
        if (database_placement(catalog, placed->database) != PLACEMENT_AUTO) {
            self->may_need_moves = true; /* for the next round */
            return write_row(ctx, self, placed->key, 0);
        }
    }
    if (list.all.count == 0)
        goto done;
    if (!meter->scope || clock_mono_ns() - meter->measured_ns > MEASURE_NS)
        measure(self, &list, meter);
    TRY(find_loads(ctx, self, &list, meter, &loads));
    for (SetId id = 1; id <= table->last; id++) {
        EvenSets sets = {0};

        if (is_seen[id])
            continue;
        find_open_sets(self, table, id, is_seen, sets.are_open);
        find_busy_sets(self, table, sets.busy);
        const DatabaseLoad *moved = evenness_choose(loads, list.all.count, &sets, &to);

        if (!moved)
            continue;
        TRY(write_row(ctx, self, list.all.data[moved - loads].key, to));
        events_add(self->service->events, (ClusterEvent){.kind = EVENT_MOVE, .set = to},
                   "began to move database %s from set %u to set %u",
                   catalog_by_oid(catalog, moved->database)->name.ptr, moved->set, to);
        self->may_need_moves = true;
        break;
    }
done:
    return st;
}
