// SPDX-License-Identifier: Apache-2.0
//
// A sharded relation becomes the ordinary one whose id lacks RELATION_SHARDED_BIT. Writes to a
// piece count while a shard map names it, so the copying of a move is left out.
//
// RELATION_FOLLOWED has a row for each such piece, and one with the state. Seeding commits just
// above the copy's timestamp, so the feed's commits at or below those join the next one.
// See follow.h.
#include "base/map.h"
#include "catalog/codec.h"
#include "catalog/replica.h"
#include "shard/balance/set_table.h"
#include "shard/coord/shard_map.h"
#include "shard/follow/follow.h"
#include "shard/shard_int.h"
#include "storage/export/timeline.h"
#include "storage/overflow/overflow.h"
#include "storage/replica/replica.h"
#include "storage/ros/manifest.h"
#include "storage/write/load.h"
#include "txn/prepared.h"

#define STATE_FORMAT      1u
#define SEED_COMMIT_BYTES ((size_t)4 << 20)

static const KeyPlace state_place = {RELATION_FOLLOWED, {"state", 5}};

/* Stored as it is, under the piece's id. */
typedef struct Piece {
    RelationId relation; /* the ordinary one */
    SetId set;
} Piece;

struct Unsharder {
    Scope *loaded; /* of `pieces` */
    Node *node;
    Receiver *receiver;
    WriteSet *writes; /* of the next commit */
    bool is_ahead;    /* the fields below have changes that are not applied */
    bool has_home_part;
    bool is_fed[SETS_MAX];
    RelationId seeded; /* that is being copied */

    bool is_converted;
    Timestamp copy_ts, seed_ts; /* of the copy that it was seeded from, and of the last seeding */
    uint32_t incarnations[SETS_MAX];
    U64Map *pieces;
};

static RelationId ordinary(RelationId relation)
{
    return relation & ~RELATION_SHARDED_BIT;
}

static Status put(Ctx *ctx, Unsharder *self, RelationId relation, Str key, const Str *row)
{
    return row ? writeset_put(ctx, self->writes, relation, key, *row, TIMESTAMP_MAX)
               : writeset_delete(ctx, self->writes, relation, key, TIMESTAMP_MAX);
}

static Status put_buffer(Ctx *ctx, Unsharder *self, const KeyPlace *at, StrBuf *row)
{
    Status st = put(ctx, self, at->relation, at->key, &(Str){row->ptr, row->len});

    strbuf_free(row);
    return st;
}

static Status unreadable(Ctx *ctx)
{
    return error_raise(ctx, E_DATA_CORRUPTED, "the standby cannot read a record of the shards");
}

// --- its own rows -------------------------------------------------------------------------------

static Status put_state(Ctx *ctx, Unsharder *self)
{
    StrBuf row = {0};
    SetId count = SETS_MAX;

    while (count > SETS_MAX_RELEASE_0_2 && !self->incarnations[count - 1])
        count--; /* the row ends with the last set, and has at least those of 0.2.0 */
    bytes_put_u8(&row, STATE_FORMAT);
    bytes_put_u64(&row, self->copy_ts);
    bytes_put_u64(&row, self->seed_ts);
    for (SetId id = 0; id < count; id++)
        bytes_put_u32(&row, self->incarnations[id]);
    return put_buffer(ctx, self, &state_place, &row);
}

static void add_piece(Unsharder *self, RelationId id, Piece piece)
{
    u64map_put(self->pieces, id, memcpy(scope_new(self->loaded, Piece), &piece, sizeof piece));
}

static Status load_row(Ctx *ctx, void *arg, Str key, Str row)
{
    Unsharder *self = arg;
    ByteReader reader = {.rest = row};

    if (str_equal(key, state_place.key)) {
        self->is_converted = true;
        reader.bad |= bytes_take_u8(&reader) != STATE_FORMAT;
        self->copy_ts = bytes_take_u64(&reader);
        self->seed_ts = bytes_take_u64(&reader);
        for (SetId id = 0; id < SETS_MAX; id++)
            self->incarnations[id] =
                id < SETS_MAX_RELEASE_0_2 || reader.rest.len ? bytes_take_u32(&reader) : 0;
    } else {
        Piece piece = {.relation = bytes_take_u32(&reader)};

        piece.set = bytes_take_u32(&reader);
        reader.bad |= !set_id_is_valid(piece.set);
        add_piece(self, bytes_take_u32(&(ByteReader){.rest = key}), piece);
    }
    return reader.bad ? unreadable(ctx) : OK;
}

static Status load(Ctx *ctx, Unsharder *self)
{
    writeset_clear(self->writes);
    scope_reset(self->loaded);
    self->pieces = u64map_new(self->loaded);
    self->is_ahead = self->has_home_part = self->is_converted = false;
    self->copy_ts = self->seed_ts = 0;
    return rows_each(ctx, self->node->storage, &(KeyPlace){.relation = RELATION_FOLLOWED}, load_row,
                     self);
}

// --- the home group's writes --------------------------------------------------------------------

static Status take_object(Ctx *ctx, Unsharder *self, const KeyPlace *at, Str row)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "catalog row");
    StrBuf changed = {0};
    Object *object;

    TRY(catalog_decode(ctx, scope, row, &object));
    if (object->kind == OBJECT_INDEX)
        ((Index *)object)->relation_id = ordinary(((Index *)object)->relation_id);
    if (object->kind == OBJECT_TABLE) {
        Table *table = (Table *)object;

        table->relation_id = table->relation.id = ordinary(table->relation_id);
        for (uint32_t i = 0; i < table->indexes_count; i++)
            ((Index *)table->indexes[i])->relation_id = ordinary(table->indexes[i]->relation_id);
    }
    if (object->kind == OBJECT_INDEX || object->kind == OBJECT_TABLE)
        catalog_encode(&changed, object);
    else
        strbuf_append_str(&changed, row);
    TRY(put_buffer(ctx, self, at, &changed));
done:
    scope_close(scope);
    return st;
}

static Status take_timelines(Ctx *ctx, Unsharder *self, const KeyPlace *at, Str row)
{
    Scope *scope = scope_open(NULL, "timelines");
    ByteReader reader = {.rest = row};
    TimelineHistory history = timeline_decode(scope, &reader);
    StrBuf changed = {0};

    for (uint32_t i = 0; i < history.count; i++)
        history.timelines[i].id = follow_twin_id(history.timelines[i].id);
    Status st = reader.bad ? unreadable(ctx) : OK;
    if (st == OK) {
        timeline_encode(&changed, &history);
        st = put_buffer(ctx, self, at, &changed);
    }
    scope_close(scope);
    return st;
}

static Status forget_pieces(Ctx *ctx, Unsharder *self, Scope *scope, RelationId relation)
{
    Status st = OK;
    ARRAY(RelationId) ids = {0};
    uint64_t id;
    void *piece;

    for (uint32_t at = 0; u64map_next(self->pieces, &at, &id, &piece);) {
        if (((Piece *)piece)->relation == relation)
            array_push(scope, &ids, (RelationId)id);
    }
    for (uint32_t i = 0; i < ids.count; i++) {
        u64map_remove(self->pieces, ids.data[i]);
        TRY(put(ctx, self, RELATION_FOLLOWED, relation_key(&ids.data[i]), NULL));
    }
done:
    return st;
}

static Status take_map(Ctx *ctx, Unsharder *self, Str key, const Str *row)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "shard map");
    RelationId relation = ordinary(bytes_take_u32(&(ByteReader){.rest = key}));
    ShardMap *map = &(ShardMap){0};

    TRY(forget_pieces(ctx, self, scope, relation));
    TRY(row ? shard_map_decode(ctx, scope, *row, &map)
            : put(ctx, self, RELATION_DROPS, relation_key(&relation), &STR("")));
    for (const Shard *shard = map->shards; shard && shard < map->shards + map->count; shard++) {
        Piece piece = {relation, shard->set};

        static_assert(sizeof piece == 8, "the row's layout");
        add_piece(self, shard->piece, piece);
        TRY(put(ctx, self, RELATION_FOLLOWED, relation_key(&shard->piece),
                &(Str){(const char *)&piece, sizeof piece}));
    }
done:
    scope_close(scope);
    return st;
}

/* A repair changes a set's rows without any commit. */
static Status take_sets(Ctx *ctx, Unsharder *self, Str row)
{
    Status st = OK;
    SetTable *table = mem_alloc_zero(sizeof *table);
    ByteReader reader = {.rest = row};
    uint64_t id;
    void *piece;

    set_table_decode(&reader, table);
    if (reader.bad)
        TRY(unreadable(ctx));
    for (uint32_t at = 0; self->is_converted && u64map_next(self->pieces, &at, &id, &piece);) {
        SetId set = ((Piece *)piece)->set;

        if (table->sets[set].incarnation != self->incarnations[set])
            FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
                 "the standby has diverged: set %u of the primary has been repaired", set);
    }
    for (SetId set = 0; set < SETS_MAX; set++)
        self->incarnations[set] = table->sets[set].incarnation;
    TRY(put_state(ctx, self));
done:
    mem_free(table);
    return st;
}

/* Logical slots would miss the sets' journals, and a prepared transaction its branches. */
static bool is_left_out(const KeyPlace *at, const Str *row)
{
    switch (at->relation) {
    case RELATION_SHARD_MAP:
    case RELATION_SHARD_STATE:
    case RELATION_SHARD_OUTCOMES:
    case RELATION_SLOTS: return true;
    case RELATION_PREPARED: return row && txn_prepared_row_has_branches(*row);
    case RELATION_DROPS: return relation_is_sharded(bytes_take_u32(&(ByteReader){.rest = at->key}));
    default: return false;
    }
}

static Status take_home_write(Ctx *ctx, Unsharder *self, const KeyPlace *at, const Str *row)
{
    if (at->relation == RELATION_SHARD_MAP)
        return take_map(ctx, self, at->key, row);
    if (row && at->relation == rows_sets_place.relation && str_equal(at->key, rows_sets_place.key))
        return take_sets(ctx, self, *row);
    if (is_left_out(at, row))
        return OK;
    if (row && at->relation == RELATION_CATALOG)
        return take_object(ctx, self, at, *row);
    if (row && at->relation == RELATION_TIMELINE && timeline_is_history_key(at->key))
        return take_timelines(ctx, self, at, *row);
    return put(ctx, self, at->relation, at->key, row);
}

static Status convert_row(Ctx *ctx, void *arg, Str key, Str row)
{
    Unsharder *self = arg;
    KeyPlace at = {self->seeded, key};
    Status st = take_home_write(ctx, self, &at, &row);

    return st == OK && is_left_out(&at, &row) ? put(ctx, self, at.relation, key, NULL) : st;
}

/* Of what was stored as the cluster has it. */
static Status convert(Ctx *ctx, Unsharder *self)
{
    static const RelationId relations[] = {
        RELATION_CATALOG,     RELATION_PREPARED,       RELATION_TIMELINE, RELATION_SHARD_MAP,
        RELATION_SHARD_STATE, RELATION_SHARD_OUTCOMES, RELATION_SLOTS};
    Status st = OK;

    for (size_t i = 0; i < ARRAY_COUNT(relations); i++) {
        self->seeded = relations[i];
        TRY(rows_each(ctx, self->node->storage, &(KeyPlace){.relation = relations[i]}, convert_row,
                      self));
    }
    self->is_converted = true;
    TRY(put_state(ctx, self));
done:
    return st;
}

/* Its loads stay files, unless earlier commits share the write set. */
static Status take_home_commit(Ctx *ctx, Unsharder *self, WriteSet *set, Timestamp ts)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "home commit");
    WriteItem item;

    self->has_home_part = true;
    if (!writeset_is_empty(self->writes) || ts <= self->seed_ts)
        TRY(writeset_unload(ctx, set));
    for (const TableLoad *load = writeset_first_load(set); load; load = load_next(load)) {
        if (load_table(load))
            writeset_adopt_load(self->writes, ros_table_ref((RosTable *)load_table(load)));
    }
    if (!self->is_converted && (writeset_has_relation(set, RELATION_SHARD_STATE) ||
                                writeset_has_relation(set, RELATION_SHARD_MAP)))
        TRY(convert(ctx, self));
    for (WriteIter *iter = writeset_iter_new(scope, set); writeset_iter_next(iter, &item);) {
        const Str *row = item.tombstone ? NULL : &item.row;

        TRY(self->is_converted
                ? take_home_write(ctx, self, &(KeyPlace){item.relation, item.key}, row)
                : put(ctx, self, item.relation, item.key, row));
    }
done:
    scope_close(scope);
    return st;
}

// --- the sets' writes ---------------------------------------------------------------------------

static Status take_set_commit(Ctx *ctx, Unsharder *self, WriteSet *set)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "set commit");
    const TableLoad *load = writeset_first_load(set);
    WriteItem item;

    while (load && !(load_table(load) && u64map_get(self->pieces, load_table(load)->relation)))
        load = load_next(load);
    if (load) /* the files of several pieces cover the same keys */
        TRY(writeset_unload(ctx, set));
    for (WriteIter *iter = writeset_iter_new(scope, set); writeset_iter_next(iter, &item);) {
        const Piece *piece = u64map_get(self->pieces, item.relation & ~RELATION_OVERFLOW_BIT);

        if (piece)
            TRY(overflow_repeat(
                ctx, self->node->storage, self->writes,
                &(OverflowWrite){
                    .at = {piece->relation | (item.relation & RELATION_OVERFLOW_BIT), item.key},
                    .row = item.tombstone ? NULL : &item.row,
                    .seen_ts = TIMESTAMP_MAX}));
    }
done:
    scope_close(scope);
    return st;
}

static Status check_fed(Ctx *ctx, const Unsharder *self)
{
    uint64_t id;
    void *piece;

    for (uint32_t at = 0; u64map_next(self->pieces, &at, &id, &piece);) {
        if (!self->is_fed[((Piece *)piece)->set])
            return error_raise(
                ctx, E_SNAPSHOT_TOO_OLD,
                "the primary cannot send the log of set %u, which is down or retired",
                ((Piece *)piece)->set);
    }
    return OK;
}

// --- commits ------------------------------------------------------------------------------------

static Status apply(Ctx *ctx, Unsharder *self, Timestamp ts)
{
    Status st = catalog_apply(ctx, self->node->catalogs, self->writes, ts);

    writeset_clear(self->writes);
    self->is_ahead = st != OK;
    self->has_home_part = false;
    return st;
}

/* Only the home group's empty commits are worth applying: steps of the feed end at those. */
static Status end_commit(Ctx *ctx, Unsharder *self, Timestamp ts)
{
    if (writeset_has_relation(self->writes, RELATION_FOLLOWED) && check_fed(ctx, self) != OK)
        return ctx->error.status;
    if (ts <= storage_installed_ts(self->node->storage) ||
        (!self->has_home_part && writeset_is_empty(self->writes)))
        return OK;
    return apply(ctx, self, ts);
}

Status unsharder_take(Ctx *ctx, Unsharder *self, uint8_t part, const StreamRecord *record)
{
    Status st = OK;
    WriteSet *set;

    if (part == FEED_SETS) {
        for (SetId id = 0; id < SETS_MAX; id++)
            self->is_fed[id] =
                record->payload.len && memchr(record->payload.ptr, (int)id, record->payload.len);
        return check_fed(ctx, self);
    }
    if (part == FEED_COMMIT)
        return end_commit(ctx, self, record->commit_ts);
    TRY(receiver_take(ctx, self->receiver, record, &set));
    self->is_ahead |= set && part == 0;
    if (set)
        TRY(part ? take_set_commit(ctx, self, set)
                 : take_home_commit(ctx, self, set, record->commit_ts));
done:
    return st;
}

Status unsharder_rewind(Ctx *ctx, Unsharder *self, Timestamp *out)
{
    Timestamp installed_ts = storage_installed_ts(self->node->storage);
    Status st = self->is_ahead || !writeset_is_empty(self->writes) ? load(ctx, self) : OK;

    *out = installed_ts > self->seed_ts ? installed_ts : self->copy_ts;
    return st;
}

// --- seeding ------------------------------------------------------------------------------------

static Status commit_seed(Ctx *ctx, Unsharder *self)
{
    self->seed_ts = storage_installed_ts(self->node->storage) + 1;
    Status st = put_state(ctx, self);
    return st == OK ? apply(ctx, self, self->seed_ts) : st;
}

static Status seed_row(Ctx *ctx, void *arg, Str key, Str row)
{
    Status st = OK;
    Unsharder *self = arg;

    TRY(put(ctx, self, self->seeded, key, &row));
    if (writeset_bytes(self->writes) >= SEED_COMMIT_BYTES)
        TRY(commit_seed(ctx, self));
done:
    return st;
}

/* Rows are read whole. Their large values come too, since later updates leave those out. */
Status unsharder_seed(Ctx *ctx, Unsharder *self, Storage *set)
{
    static const RelationId kinds[] = {0, RELATION_OVERFLOW_BIT};
    Status st = OK;
    uint64_t id;
    void *piece;
    bool is_needed;

    TRY(feed_is_needed(ctx, self->node->storage, &is_needed));
    if (is_needed) {
        self->copy_ts = storage_installed_ts(self->node->storage);
        TRY(convert(ctx, self));
        TRY(commit_seed(ctx, self));
    }
    for (uint32_t at = 0; set && u64map_next(self->pieces, &at, &id, &piece);) {
        for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
            self->seeded = ((Piece *)piece)->relation | kinds[i];
            TRY(rows_each(ctx, set, &(KeyPlace){.relation = (RelationId)id | kinds[i]}, seed_row,
                          self));
        }
    }
    if (!writeset_is_empty(self->writes))
        TRY(commit_seed(ctx, self));
done:
    return st;
}

// --- opening ------------------------------------------------------------------------------------

Status unsharder_has_run(Ctx *ctx, Storage *storage, bool *out)
{
    Scope *scope = scope_open(NULL, "standby state");
    Str row;
    Status st = rows_get(ctx, scope, storage, &state_place, &row, out);

    scope_close(scope);
    return st;
}

static void release(void *arg)
{
    Unsharder *self = arg;

    receiver_free(self->receiver);
    writeset_free(self->writes);
}

Status unsharder_open(Ctx *ctx, Scope *scope, Node *node, Unsharder **out)
{
    Unsharder *self = *out = scope_new(scope, Unsharder);

    self->loaded = scope_open(scope, "pieces");
    self->node = node;
    self->receiver = receiver_new(node->storage);
    self->writes = writeset_new();
    writeset_use_pool(self->writes, storage_pool(node->storage));
    scope_defer(scope, release, self);
    return load(ctx, self);
}
