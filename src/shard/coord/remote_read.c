// SPDX-License-Identifier: Apache-2.0
//
// Look-ups and scans over shards. A scan merges its shards by key, so it has the order of a local
// one, and fetches growing chunks, so a LIMIT stays cheap. When one shard's chunk runs out, all
// that are nearly used up are refilled in the same round. A shard of which the coordinator has a
// copy is not asked (piece_copies.h).
#include "exec/fragment/filtered_scan.h"
#include "shard/coord/piece_copies.h"
#include "storage/overflow/overflow.h"

#define FIRST_CHUNK_ROWS  32u
#define CHUNK_ROWS_MAX    2048u
/* Of each shard, when many scans start together. */
#define START_ROWS_MIN    4u
#define START_CURSORS_MAX 4096u
/* Of each copy at first, since its next rows cost no round trip. */
#define FIRST_COPIED_ROWS 2u
/* The rows that the shards of a filtered scan may read together in its first round, and the least
   and the most for each in any round. */
#define FIRST_WORK        32768u
#define SHARD_WORK_MIN    2048u
#define SHARD_WORK_MAX    (1u << 20)

/* A longer queue of operations is not searched for a row. */
#define SEARCHED_BYTES_MAX ((size_t)4 << 10)

typedef struct ShardCursor {
    Shard shard;
    RelationId table_piece; /* of a filtered scan of an index that reads the rows too */
    StrBuf listed;          /* of one that is given its keys: as FilteredPart.listed */
    StrBuf chunk;
    ByteReader unread;
    Str key, row; /* the current one; after the chunk's end, its last */
    bool has_more, is_started, is_in_heap, is_asked;
} ShardCursor;

typedef struct MergedScan {
    RemoteScan scan; /* first */
    RemoteTxn *remote;
    Timestamp read_ts;
    WriteMark own_mark;
    KeyRange range;
    bool descending;
    uint64_t rows_count;   /* so far */
    RelationId relation;   /* 0: its shards are never copied */
    uint32_t shards_count; /* of the relation */
    uint32_t count, heap_count;
    ShardCursor *cursors, **heap;
    const FilteredRead *filtered; /* NULL: the shards send whole rows, and all of them */
    uint32_t work_max;            /* of each shard in its next round */
} MergedScan;

/* What each shard gives in a round. A set limits the bytes by itself. */
typedef struct ChunkSize {
    uint32_t rows, copied_rows;
    size_t copied_bytes;
} ChunkSize;

WriteMark remote_own_mark(const Snapshot *snapshot)
{
    return !snapshot->own       ? TXN_BEGINNING.writes
           : snapshot->own_mark ? snapshot->own_mark
                                : writeset_mark(snapshot->own);
}

// --- look-ups -----------------------------------------------------------------------------------

/* Asks for the keys that still have a shard; each set answers at least one. */
static Status get_round(Ctx *ctx, const RemoteRead *request, const Shard **shards, Str *rows,
                        bool *found, uint32_t *left)
{
    Status st = OK;
    RemoteTxn *self = snapshot_remote(request->snapshot);
    bool is_new;

    for (uint32_t i = 0; i < request->keys_count; i++) {
        if (!shards[i])
            continue;
        StrBuf *out =
            remote_request(self, shards[i]->set, CALL_GET, request->snapshot->cluster_ts, &is_new);
        if (is_new) {
            bytes_put_u64(out, remote_own_mark(request->snapshot));
            bytes_put_u8(out, rows != NULL);
        }
        bytes_put_u32(out, shards[i]->piece);
        bytes_put_str(out, request->keys[i]);
    }
    TRY(remote_exchange(ctx, self));
    TRY(read_time_accept(ctx, self));
    TRY(remote_check_drawn(ctx, self));
    for (uint32_t i = 0; i < request->keys_count; i++) {
        ByteReader *reply = shards[i] ? remote_reply(self, shards[i]->set) : NULL;
        if (!reply || reply->rest.len == 0)
            continue;
        found[i] = bytes_take_u8(reply);
        Str row = bytes_take_str(reply);
        TRY(call_check(ctx, reply));
        if (rows && found[i])
            rows[i] = str_copy(request->scope, row);
        shards[i] = NULL;
        --*left;
    }
done:
    return st;
}

/* Answers the keys whose shards have copies, and takes their shards away. */
static Status get_from_copies(Ctx *ctx, const RemoteRead *request, const Shard **shards, Str *rows,
                              bool *found, uint32_t *left)
{
    Status st = OK;
    const Snapshot *snapshot = request->snapshot;
    RemoteTxn *self = snapshot_remote(snapshot);
    PieceRead read = {.read_ts = snapshot->cluster_ts, .own_mark = remote_own_mark(snapshot)};
    const ShardMap *map = NULL;

    for (uint32_t i = 0; i < request->keys_count; i++) {
        RelationId relation = request->relations ? request->relations[i] : request->relation;

        if (relation != read.relation) {
            TRY(maps_at_snapshot(ctx, self, snapshot, relation, &map));
            read.relation = relation;
            read.shards_count = map->count;
        }
        read.shard = shards[i];
        TRY(copies_note_probe(ctx, self, &read, request->keys_count));
        const PieceCopy *copy = copies_find(self, &read);

        if (!copy)
            continue;
        found[i] = piece_copy_get(copy, request->keys[i], &rows[i]);
        if (found[i])
            rows[i] = str_copy(request->scope, rows[i]);
        shards[i] = NULL;
        --*left;
    }
    TRY(remote_check_drawn(ctx, self));
done:
    return st;
}

/* A row that the transaction has just written is still in its branch's queue, so reading it back
   needs no call. Anything but a plain write of a whole row is left to the set. */
static bool get_from_queue(const RemoteRead *request, const Shard *shard, Str *row)
{
    const RemoteBranch *branch = snapshot_remote(request->snapshot)->branches[shard->set];
    bool is_found = false;
    Str newest = {0};

    if (!branch || branch->ops.len > SEARCHED_BYTES_MAX || branch->ops.len != branch->certain_bytes)
        return false;
    for (ByteReader ops = {.rest = strbuf_str(&branch->ops)}; ops.rest.len && !ops.bad;) {
        WriteMark mark;
        RowOp op;

        row_op_decode(&ops, &op, &mark);
        if ((int)op.kind >= BRANCH_OP_UNDO) {
            is_found = false;
        } else if (op.relation == shard->piece && str_equal(op.key, request->keys[0])) {
            is_found = op.kind == ROW_OP_PUT && mark < remote_own_mark(request->snapshot) &&
                       !overflow_is_stub(op.row);
            newest = op.row;
        }
    }
    if (is_found)
        *row = str_copy(request->scope, newest);
    return is_found;
}

Status remote_get_from(Ctx *ctx, const RemoteRead *request, const ShardMap *map, Str *rows,
                       bool *found)
{
    Status st = OK;
    RemoteTxn *self = snapshot_remote(request->snapshot);
    bool may_use_copies = rows && !map;
    uint32_t left = request->keys_count;

    TRY(remote_enter_briefly(ctx, self));
    TRY(remote_settle_batch(ctx, self));
    if (rows && request->keys_count == 1 && !request->relations) {
        TRY(remote_fetch(ctx, self, request, rows, found));
        if (*found)
            goto done;
    }
    if (!map && !request->relations)
        TRY(maps_at_snapshot(ctx, self, request->snapshot, request->relation, &map));
    const Shard **shards = scope_new_array(self->scratch, const Shard *, request->keys_count + 1);
    ReadSpread spread = READ_ONE_SET;
    for (uint32_t i = 0; i < request->keys_count; i++) {
        if (request->relations)
            TRY(maps_at_snapshot(ctx, self, request->snapshot, request->relations[i], &map));
        shards[i] = shard_map_at_key(self->scratch, map, request->keys[i]);
        spread = shards[i]->set == shards[0]->set ? spread : READ_SEVERAL_SETS;
    }
    if (spread == READ_ONE_SET && request->keys_count)
        TRY(remote_steer(ctx, self, shards[0]->set));
    TRY(read_time_prepare(ctx, self, spread, request->snapshot->cluster_ts));
    if (may_use_copies && left == 1 && get_from_queue(request, shards[0], rows)) {
        *found = true;
        goto done;
    }
    if (may_use_copies && copies_begin_round(self))
        TRY(get_from_copies(ctx, request, shards, rows, found, &left));
    while (left) {
        TRY(ctx_check_cancel(ctx));
        TRY(get_round(ctx, request, shards, rows, found, &left));
    }
done:
    return remote_leave(self, st);
}

Status remote_get(Ctx *ctx, const RemoteRead *request, Str *rows, bool *found)
{
    return remote_get_from(ctx, request, NULL, rows, found);
}

// --- scans --------------------------------------------------------------------------------------

static bool comes_first(const MergedScan *scan, const ShardCursor *a, const ShardCursor *b)
{
    return (str_compare(a->key, b->key) < 0) != scan->descending;
}

static void sift_down(MergedScan *scan, uint32_t at)
{
    ShardCursor *moved = scan->heap[at];

    for (uint32_t child; (child = 2 * at + 1) < scan->heap_count; at = child) {
        child += child + 1 < scan->heap_count &&
                 comes_first(scan, scan->heap[child + 1], scan->heap[child]);
        if (!comes_first(scan, scan->heap[child], moved))
            break;
        scan->heap[at] = scan->heap[child];
    }
    scan->heap[at] = moved;
}

static bool step(ShardCursor *cursor)
{
    cursor->is_in_heap = cursor->unread.rest.len && !cursor->unread.bad;
    if (cursor->is_in_heap) {
        cursor->key = bytes_take_str(&cursor->unread);
        cursor->row = bytes_take_str(&cursor->unread);
    }
    return cursor->is_in_heap;
}

static bool is_starved(const ShardCursor *cursor)
{
    return cursor->has_more && !cursor->is_in_heap;
}

static bool is_low(const ShardCursor *cursor)
{
    return cursor->has_more && cursor->unread.rest.len <= cursor->chunk.len / 4;
}

static Str last_key(ShardCursor cursor)
{
    while (step(&cursor)) {
    }
    return cursor.key;
}

static KeyRange rest_of_range(const MergedScan *scan, const ShardCursor *cursor)
{
    KeyRange rest = scan->range;

    if (!cursor->is_started)
        return rest;
    Str last = last_key(*cursor);
    if (scan->descending)
        return (KeyRange){rest.low, last, true};
    /* The least greater key ends in a zero byte. */
    rest.low = str_make(str_to_c(scan->remote->scratch, last), last.len + 1);
    return rest;
}

/* The listed keys from `low` on. */
static Str rest_of_list(const ShardCursor *cursor, Str low)
{
    ByteReader list = {.rest = strbuf_str(&cursor->listed)}, ahead = list;

    while (ahead.rest.len && str_compare(bytes_take_str(&ahead), low) < 0) {
        bytes_take_str(&ahead);
        list = ahead;
    }
    return list.rest;
}

static void request_filtered(MergedScan *scan, ShardCursor *cursor, uint32_t rows)
{
    const FilteredRead *read = scan->filtered;
    KeyRange rest = rest_of_range(scan, cursor);
    Str listed = rest_of_list(cursor, rest.low);
    bool is_new;

    if (read->keys && listed.len == 0) {
        cursor->has_more = cursor->is_asked = false;
        return;
    }
    StrBuf *out =
        remote_request(scan->remote, cursor->shard.set, CALL_FILTER, scan->read_ts, &is_new);
    if (is_new) {
        bytes_put_u64(out, scan->own_mark);
        bytes_put_u64(out, program_digest);
        bytes_put_str(out, read->plan);
        bytes_put_u32(out, rows);
        bytes_put_u32(out, scan->work_max);
    }
    bytes_put_u32(out, read->index ? cursor->table_piece : cursor->shard.piece);
    bytes_put_u32(out, read->index ? cursor->shard.piece : 0);
    key_range_encode(out, rest);
    bytes_put_str(out, listed);
}

static void request_chunk(MergedScan *scan, const ShardCursor *cursor, uint32_t rows)
{
    bool is_new;
    StrBuf *out =
        remote_request(scan->remote, cursor->shard.set, CALL_SCAN, scan->read_ts, &is_new);

    if (is_new) {
        bytes_put_u64(out, scan->own_mark);
        bytes_put_u8(out, scan->descending);
        bytes_put_u32(out, rows);
    }
    bytes_put_u32(out, cursor->shard.piece);
    key_range_encode(out, rest_of_range(scan, cursor));
}

/* Keeps the rows that the merge has not taken yet, and appends the new ones. */
static void extend_chunk(ShardCursor *cursor, Str rows)
{
    StrBuf *chunk = &cursor->chunk;
    size_t kept = 0;

    if (cursor->is_in_heap) {
        const char *first = cursor->key.ptr - sizeof(uint32_t); /* the key's length */

        kept = (size_t)(chunk->ptr + chunk->len - first);
        memmove(chunk->ptr, first, kept);
    }
    chunk->len = kept;
    strbuf_append_str(chunk, rows);
    cursor->unread = (ByteReader){.rest = strbuf_str(chunk)};
    cursor->is_started = true;
}

static PieceRead piece_read(const MergedScan *scan, const ShardCursor *cursor)
{
    return (PieceRead){&cursor->shard, scan->read_ts, scan->own_mark, scan->relation,
                       scan->shards_count};
}

/* False if the cursor's shard must be asked. */
static bool read_copy(MergedScan *scan, ShardCursor *cursor, ChunkSize size)
{
    PieceRead read = piece_read(scan, cursor);
    const PieceCopy *copy = scan->relation ? copies_find(scan->remote, &read) : NULL;
    StrBuf pairs = {0};

    if (!copy)
        return false;
    cursor->has_more = piece_copy_scan(copy, rest_of_range(scan, cursor), scan->descending,
                                       size.copied_rows, size.copied_bytes, &pairs);
    extend_chunk(cursor, strbuf_str(&pairs));
    strbuf_free(&pairs);
    step(cursor);
    return true;
}

static void request_chunks(MergedScan *scan, ChunkSize size)
{
    ShardCursor *end = scan->cursors + scan->count;
    bool is_needed = false;

    for (ShardCursor *cursor = scan->cursors; cursor < end; cursor++)
        is_needed |= is_starved(cursor);
    for (ShardCursor *cursor = scan->cursors; cursor < end; cursor++) {
        cursor->is_asked = is_needed && is_low(cursor) && !read_copy(scan, cursor, size);
        if (cursor->is_asked && scan->filtered)
            request_filtered(scan, cursor, size.rows);
        else if (cursor->is_asked)
            request_chunk(scan, cursor, size.rows);
    }
    if (is_needed)
        scan->work_max = MIN(2 * scan->work_max, SHARD_WORK_MAX);
}

/* Only the start of a scan is a probe: its later rows would cost the same in a copy. */
static Status note_probes(Ctx *ctx, MergedScan **scans, uint32_t count)
{
    Status st = OK;
    RemoteTxn *self = scans[0]->remote;

    if (!scans[0]->relation || scans[0]->cursors->is_started || !copies_begin_round(self))
        return OK;
    for (uint32_t k = 0; k < count; k++) {
        for (uint32_t i = 0; i < scans[k]->count; i++) {
            PieceRead read = piece_read(scans[k], &scans[k]->cursors[i]);

            TRY(copies_note_probe(ctx, self, &read, count * scans[k]->count));
        }
    }
done:
    return st;
}

static Status take_chunks(Ctx *ctx, MergedScan *scan)
{
    Status st = OK;

    scan->heap_count = 0;
    for (ShardCursor *cursor = scan->cursors; cursor < scan->cursors + scan->count; cursor++) {
        if (cursor->is_asked) {
            ByteReader *reply = remote_reply(scan->remote, cursor->shard.set);

            extend_chunk(cursor, bytes_take_str(reply));
            cursor->has_more = bytes_take_u8(reply);
            if (scan->filtered)
                *scan->filtered->rows_read += bytes_take_u32(reply);
            TRY(call_check(ctx, reply));
            step(cursor);
        }
        if (cursor->is_in_heap)
            scan->heap[scan->heap_count++] = cursor;
    }
    for (uint32_t i = scan->heap_count / 2; i-- > 0;)
        sift_down(scan, i);
done:
    return st;
}

/* For scans with the same snapshot and direction. */
static Status refill(Ctx *ctx, MergedScan **scans, uint32_t count, ChunkSize size)
{
    Status st = OK;
    RemoteTxn *self = scans[0]->remote;
    bool is_one_set = count == 1 && scans[0]->count == 1;

    TRY(remote_enter_briefly(ctx, self));
    TRY(remote_settle_batch(ctx, self));
    if (is_one_set)
        TRY(remote_steer(ctx, self, scans[0]->cursors->shard.set));
    TRY(read_time_prepare(ctx, self, is_one_set ? READ_ONE_SET : READ_SEVERAL_SETS,
                          scans[0]->read_ts));
    TRY(note_probes(ctx, scans, count));
    for (uint32_t k = 0; k < count; k++)
        request_chunks(scans[k], size);
    TRY(remote_exchange(ctx, self));
    TRY(read_time_accept(ctx, self));
    TRY(remote_check_drawn(ctx, self));
    for (uint32_t k = 0; k < count; k++)
        TRY(take_chunks(ctx, scans[k]));
done:
    return remote_leave(self, st);
}

/* Stops where a shard's chunk ends; *has_more then says so. */
static uint32_t merge_rows(MergedScan *scan, Str *keys, Str *values, uint32_t max, bool *has_more)
{
    uint32_t count = 0;
    bool starves = false;

    while (count < max && scan->heap_count && !starves) {
        ShardCursor *first = scan->heap[0];
        keys[count] = first->key;
        values[count++] = first->row;
        if (!step(first))
            scan->heap[0] = scan->heap[--scan->heap_count];
        sift_down(scan, 0);
        starves = is_starved(first);
    }
    scan->rows_count += count;
    *has_more = starves || scan->heap_count;
    return count;
}

static Status scan_next(Ctx *ctx, RemoteScan *base, Str *keys, Str *values, uint32_t max,
                        uint32_t *count)
{
    MergedScan *scan = (MergedScan *)base;
    uint32_t first_rows = scan->filtered ? scan->filtered->first_rows : FIRST_CHUNK_ROWS;
    uint32_t rows = (uint32_t)MIN(first_rows + 4 * scan->rows_count, CHUNK_ROWS_MAX);
    ChunkSize size = {.rows = rows,
                      .copied_rows = (uint32_t)MIN(FIRST_COPIED_ROWS + 2 * scan->rows_count, rows),
                      .copied_bytes = CALL_BYTES_TARGET / scan->count + 1};
    Status st = refill(ctx, &scan, 1, size);
    bool has_more;

    *count = st == OK ? merge_rows(scan, keys, values, max, &has_more) : 0;
    return st;
}

RemoteScan *remote_scan_of(const RemoteRead *request, const Shard *shards, uint32_t count)
{
    Scope *scope = request->scope;
    MergedScan *scan = scope_new(scope, MergedScan);
    KeyRange range = request->range;

    *scan = (MergedScan){
        .scan.next = scan_next,
        .remote = snapshot_remote(request->snapshot),
        .read_ts = request->snapshot->cluster_ts,
        .own_mark = remote_own_mark(request->snapshot),
        .range = {str_copy(scope, range.low),
                  range.has_high ? str_copy(scope, range.high) : STR(""), range.has_high},
        .descending = request->descending,
        .count = count,
        .cursors = scope_new_array(scope, ShardCursor, count),
        .heap = scope_new_array(scope, ShardCursor *, count),
    };
    for (uint32_t i = 0; i < count; i++) {
        scan->cursors[i] = (ShardCursor){.shard = shards[i], .has_more = true};
        strbuf_init_in(&scan->cursors[i].chunk, scope);
    }
    return &scan->scan;
}

Status remote_scan(Ctx *ctx, const RemoteRead *request, RemoteScan **out)
{
    Status st = OK;
    RemoteTxn *self = snapshot_remote(request->snapshot);
    const ShardMap *map = NULL;
    uint32_t slot;

    TRY(remote_enter_briefly(ctx, self));
    TRY(maps_at_snapshot(ctx, self, request->snapshot, request->relation, &map));
    if (shard_key_range_slot(self->scratch, &map->spec.key, request->range, &slot))
        *out = remote_scan_of(request, shard_map_at_slot(map, slot), 1);
    else
        *out = remote_scan_of(request, map->shards, map->count);
    ((MergedScan *)*out)->relation = request->relation;
    ((MergedScan *)*out)->shards_count = map->count;
done:
    return remote_leave(self, st);
}

/* Each key is answered under its position, so the merge restores their order. */
static void list_keys(RemoteTxn *self, const ShardMap *map, MergedScan *scan)
{
    const FilteredRead *read = scan->filtered;

    for (uint32_t i = 0; i < scan->count; i++)
        strbuf_init_in(&scan->cursors[i].listed, read->scope);
    for (uint32_t i = 0; i < read->keys_count; i++) {
        const Shard *shard = shard_map_at_key(self->scratch, map, read->keys[i]);
        StrBuf *list = &scan->cursors[shard - map->shards].listed;
        uint32_t position = __builtin_bswap32(i);

        bytes_put_str(list, str_make((const char *)&position, sizeof position));
        bytes_put_str(list, read->keys[i]);
    }
    scan->work_max = SHARD_WORK_MAX;
}

Status remote_filtered_scan(Ctx *ctx, const FilteredRead *read, RemoteScan **out)
{
    Status st = OK;
    RemoteTxn *self = snapshot_remote(read->snapshot);
    RemoteRead request = {.scope = read->scope,
                          .snapshot = read->snapshot,
                          .relation = read->index ? read->index : read->table,
                          .range = read->range,
                          .descending = read->descending};
    const ShardMap *map = NULL, *table_map = NULL;
    uint32_t slot;

    TRY(remote_enter(ctx, self));
    TRY(maps_at_snapshot(ctx, self, read->snapshot, request.relation, &map));
    if (read->index && read->table)
        TRY(maps_at_snapshot(ctx, self, read->snapshot, read->table, &table_map));
    bool is_one =
        !read->keys && shard_key_range_slot(self->scratch, &map->spec.key, read->range, &slot);
    const Shard *first = is_one ? shard_map_at_slot(map, slot) : map->shards;
    *out = remote_scan_of(&request, first, is_one ? 1 : map->count);
    MergedScan *scan = (MergedScan *)*out;
    scan->filtered = read;
    scan->work_max = MAX(FIRST_WORK / scan->count, SHARD_WORK_MIN);
    ASSERT(!table_map || table_map->count == map->count);
    for (uint32_t i = 0; table_map && i < scan->count; i++)
        scan->cursors[i].table_piece = table_map->shards[first - map->shards + i].piece;
    if (read->keys)
        list_keys(self, map, scan);
done:
    return remote_leave(self, st);
}

Status remote_start_scans(Ctx *ctx, const RemoteRead *request, const KeyRange *ranges,
                          uint32_t count, uint32_t rows, ScanStart *out)
{
    Status st = OK;
    MergedScan **scans = scope_new_array(request->scope, MergedScan *, count);
    RemoteRead each = *request;

    for (uint32_t first = 0, end = 0; first < count; first = end) {
        uint32_t cursors = 0;

        for (; end < count && cursors < START_CURSORS_MAX; end++) {
            RemoteScan *scan;

            each.range = ranges[end];
            each.relation = request->relations ? request->relations[end] : request->relation;
            TRY(remote_scan(ctx, &each, &scan));
            scans[end] = (MergedScan *)scan;
            cursors += scans[end]->count;
        }
        uint32_t shard_rows = MAX(rows / scans[first]->count, START_ROWS_MIN);

        TRY(refill(ctx, scans + first, end - first,
                   (ChunkSize){shard_rows, shard_rows, CALL_BYTES_TARGET / cursors + 1}));
    }
    for (uint32_t i = 0; i < count; i++) {
        out[i].keys = scope_new_array(request->scope, Str, rows);
        out[i].values = scope_new_array(request->scope, Str, rows);
        out[i].count = merge_rows(scans[i], out[i].keys, out[i].values, rows, &out[i].has_more);
    }
done:
    return st;
}

Status remote_is_far(Ctx *ctx, const RemoteRead *request, bool *out)
{
    Status st = OK;
    RemoteTxn *self = snapshot_remote(request->snapshot);
    NodeId node = shard_own_id(self->coordinator->service);
    const ShardMap *map = NULL;

    *out = false;
    TRY(remote_enter_briefly(ctx, self));
    TRY(maps_at_snapshot(ctx, self, request->snapshot, request->relation, &map));
    for (uint32_t i = 0; i < map->count; i++)
        *out |= self->coordinator->leaders[map->shards[i].set] != node;
done:
    return remote_leave(self, st);
}

/* Any shard is a sample of the relation's keys. */
Status remote_split(Ctx *ctx, const RemoteRead *request, uint32_t parts_max, KeyRange **out,
                    uint32_t *count)
{
    Status st = OK;
    RemoteTxn *self = snapshot_remote(request->snapshot);
    KeyRange *parts = *out = scope_new_array(request->scope, KeyRange, parts_max + 1);
    const ShardMap *map = NULL;

    TRY(remote_enter_briefly(ctx, self));
    TRY(remote_settle_batch(ctx, self));
    TRY(maps_at_snapshot(ctx, self, request->snapshot, request->relation, &map));
    parts[0] = request->range;
    *count = 1;
    uint32_t slot;
    if (shard_key_range_slot(self->scratch, &map->spec.key, request->range, &slot))
        goto done;
    TRY(read_time_fix(ctx, self));
    StrBuf *body =
        remote_request(self, map->shards->set, CALL_SPLIT, request->snapshot->cluster_ts, NULL);
    bytes_put_u32(body, map->shards->piece);
    key_range_encode(body, request->range);
    bytes_put_u32(body, parts_max);
    TRY(remote_exchange(ctx, self));
    ByteReader *reply = remote_reply(self, map->shards->set);
    bytes_take_u64(reply); /* any timestamp will do for a sample */
    for (*count = 1; reply->rest.len && *count < parts_max; ++*count) {
        parts[*count] = request->range;
        parts[*count].low = parts[*count - 1].high =
            str_copy(request->scope, bytes_take_str(reply));
        parts[*count - 1].has_high = true;
    }
    TRY(call_check(ctx, reply));
done:
    return remote_leave(self, st);
}
