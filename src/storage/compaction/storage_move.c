// SPDX-License-Identifier: Apache-2.0
//
// Moving rows to tier 5, on the flusher's thread. A move reads a table as a snapshot at `through`
// does, a timestamp that no open snapshot lies below, writes what it sees into files, makes them
// durable and switches the manifest. Only segments in which much is new are written again; new rows
// behind the last one of a large file get files of their own. A table that fills a generation is
// moved before the generation is flushed, so that its rows never go through tier 3. Scans pay for
// each row that lies above the files, so a table is moved when few rows are new, too, once its long
// scans have paid as much as the move costs: about a row merged for each that is written. Of two
// unknown futures that is never much worse than the better one (the ski rental problem), and a
// table that is written all the time and scanned now and then is left alone. The short reads of an
// index pay in the same way, with their seeks in tier 3. The rows that a
// statement wrote before it became a bulk load follow at once: each look at a row of the files
// would search among them first. A long move takes turns with the flushes that writers wait for.
#include "storage/storage_core.h"

#include "base/array.h"
#include "base/memory.h"
#include "os/clock.h"
#include "storage/ros/entries.h"
#include "storage/ros/writer.h"
#include "storage/table/table_int.h"

/* How long a flush waits for a snapshot that is older than what it could move instead. */
#define SNAPSHOT_WAIT_NS  INT64_C(200000000)
/* With a smaller columnar cache, there is no memory to spare for decoding new files. */
#define PRELOAD_ROOM_MIN  ((size_t)256 << 20)
#define POLL_NS           INT64_C(2000000)
/* A segment is written again when one in so many of its rows is new. */
#define NEW_SHARE         8
/* The same for an inverted index, where the entries of one row fall into all segments. */
#define POSTINGS_SHARE    2
/* A file that is only looked up also needs a new row for so many of its bytes. */
#define BYTES_PER_NEW_ROW 512
/* A table this many times smaller than a row group stays as rows, whatever is asked for. */
#define SMALL_SHARE       8
/* The same for eager moves, which rest this many times as long as they took. */
#define EAGER_SHARE       64
#define EAGER_ROWS_MIN    4096
#define REST_SHARE        4
#define REST_NS_MIN       INT64_C(250000000)
#define LOOK_NS_MIN       INT64_C(250000000)
#define LOOK_NS_MAX       INT64_C(16000000000)
/* The syncs and the manifest of a move cost as much as writing so many index entries. */
#define MOVE_PRICE_ROWS   65536
/* A move precedes a flush if it spares that at least one in so many of the versions that it is for.
 */
#define SPARED_SHARE      8
/* Row groups a file. */
#define FILE_GROUPS       16
/* A file with less than one in so many of a file's rows is written again together with the new rows
   behind it; two neighbours with less than one in so many become one. */
#define LARGE_SHARE       2
#define SMALL_FILE_SHARE  8
/* So many pairs of those side by side are too many. */
#define SCATTERED_FILES   16

typedef enum MoveKind {
    MOVE_DUE,
    MOVE_ALL,     /* whatever is new, however little */
    MOVE_ERASING, /* the same, and no file or bound keeps a deleted row or its key */
} MoveKind;

typedef struct Move {
    Storage *storage;
    Scope *scope;
    StorageTable table;
    uint32_t group_rows;
    uint32_t file_rows;
    MoveKind kind;
    Snapshot snapshot;
    const RosTable *old; /* NULL: the table has nothing in tier 5 yet */
    ARRAY(Segment) segments;
    bool changed;
    KeyRange pending; /* to be written again, if has_pending */
    bool has_pending;
    /* It looks at the segments from `first_segment` on, until it has rewritten `rows_max` rows. */
    uint32_t first_segment;
    uint64_t rows_max, rewritten_rows;
    bool is_eager;
    bool lets_flush;
    uint32_t
        next_segment; /* of the new table, where the next move goes on; 0: this one was the last */
} Move;

/* --- what is new ---------------------------------------------------------------------------- */

typedef struct News {
    uint64_t count; /* of keys; counting stops where it is enough */
    Str first_key;
} News;

static Status count_news(Ctx *ctx, const Move *move, TableMergeSpec spec, uint64_t enough,
                         News *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "news");
    Str *keys = scope_new_array(scope, Str, 2 * (size_t)BATCH_ROWS_MAX);
    TableMerge *merge;
    uint32_t count;

    *out = (News){0};
    spec.keys_only = true;
    TRY(table_merge_open(ctx, scope, &move->snapshot, &spec, &merge));
    do {
        TRY(table_merge_next(ctx, merge, keys, keys + BATCH_ROWS_MAX, BATCH_ROWS_MAX, &count));
        if (out->count == 0 && count)
            out->first_key = str_copy(move->scope, keys[0]);
        out->count += count;
    } while (count && out->count < enough);
done:
    scope_close(scope);
    return st;
}

static Status look_for_news(Ctx *ctx, const Move *move, uint32_t segment, uint64_t enough,
                            News *out)
{
    TableMergeSpec spec = {.relation = move->old->relation,
                           .range.low = move->old->segments[segment].low,
                           .floor = move->old->segments[segment].through,
                           .tombstones = true};

    spec.range.has_high = ros_table_high(move->old, segment, &spec.range.high);
    return count_news(ctx, move, spec, enough, out);
}

/* --- writing -------------------------------------------------------------------------------- */

/* The move holds the horizon, so a flush keeps every version that the new files lack. */
static void let_flush(void *arg)
{
    const Move *move = arg;

    if (move->lets_flush)
        storage_flush_if_urgent(move->storage);
}

static Status write_batch(Ctx *ctx, Move *move, RosWriter *writer, const Batch *batch)
{
    Status st = OK;

    TRY(ros_writer_add(ctx, writer, batch));
    atomic_fetch_add(&move->storage->mover.moved_rows, batch->rows_count);
    let_flush(move);
    if (atomic_load(&move->storage->halted))
        FAIL(ctx, E_ADMIN_SHUTDOWN, "the database is being closed");
done:
    return st;
}

static uint32_t new_share(const RowSchema *schema)
{
    return schema_is_of_postings(schema) ? POSTINGS_SHARE : NEW_SHARE;
}

static bool moves_entries(const Move *move)
{
    return schema_is_of_entries(relation_schema(move->table.relation));
}

static Status copy_entries(Ctx *ctx, Move *move, Scope *scope, RosWriter *writer)
{
    Status st = OK;
    Scope *encoded = scope_open(scope, "entries");
    EntryBatch entries = {.keys = scope_new_array(scope, Str, BATCH_ROWS_MAX),
                          .values = scope_new_array(scope, Str, BATCH_ROWS_MAX)};
    RawScan *scan;
    Batch batch;

    TRY(table_raw_scan_open(ctx, scope, &move->snapshot, move->table.relation->id, move->pending,
                            false, &scan));
    table_raw_scan_bypass_cache(scan);
    for (;; scope_reset(encoded)) {
        TRY(table_raw_scan_next(ctx, scan, entries.keys, entries.values, BATCH_ROWS_MAX,
                                &entries.count));
        if (entries.count == 0)
            break;
        TRY(entries_encode(ctx, encoded, &entries, &batch));
        TRY(write_batch(ctx, move, writer, &batch));
    }
done:
    return st;
}

static Status copy_rows(Ctx *ctx, Move *move, Scope *scope, RosWriter *writer)
{
    Status st = OK;
    const RowSchema *schema = relation_schema(move->table.relation);
    uint32_t *columns = scope_new_array(scope, uint32_t, schema->columns_count + 1);
    ScanSpec spec = {.relation = move->table.relation,
                     .columns = columns,
                     .columns_count = schema->columns_count,
                     .range = move->pending,
                     .with_key = true,
                     .is_single_use = true};
    TableScan *scan;
    Batch batch;

    for (uint32_t i = 0; i < schema->columns_count; i++)
        columns[i] = i;
    TRY(table_scan_open(ctx, scope, &move->snapshot, &spec, &scan));
    for (;;) {
        TRY(table_scan_next(ctx, scan, &batch));
        if (batch.rows_count == 0)
            break;
        TRY(write_batch(ctx, move, writer, &batch));
    }
done:
    return st;
}

/* Readers found these rows in memory until now, and would otherwise decode a page for each value.
 */
static Status preload(Ctx *ctx, RosFile *file)
{
    Status st = OK;
    uint32_t columns = file->schema.columns_count + 1;
    const Chunk *chunk;

    for (uint32_t i = 0;
         i < file->groups_count * columns && column_cache_is_roomy(file->store->cache); i++) {
        TRY(ctx_check_cancel(ctx));
        TRY(ros_file_use(ctx, file, (ChunkUse){i / columns, i % columns, CACHE_WEIGHT_WHOLE, false},
                         &chunk));
        if (!chunk)
            break;
        column_cache_unpin(chunk);
    }
done:
    return st;
}

/* Whether a file that the pending range replaces has a row file. */
static bool inherits_row_files(const Move *move)
{
    const RosTable *old = move->old;

    for (uint32_t i = old ? ros_table_find(old, move->pending.low) : 0;
         old && i < old->segments_count; i++) {
        const Segment *segment = &old->segments[i];

        if (move->pending.has_high && str_compare(segment->low, move->pending.high) >= 0)
            break;
        if (segment->file && row_file_exists(segment->file) &&
            str_compare(segment->file->last_key, move->pending.low) >= 0)
            return true;
    }
    return false;
}

/* Writes the pending range, which becomes segments of their own. */
static Status write_pending(Ctx *ctx, Move *move)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "move");
    RosWriterSpec spec = {.store = &move->storage->ros,
                          .relation = move->table.relation->id,
                          .schema = relation_schema(move->table.relation),
                          .names = move->table.names,
                          .compression = move->table.compression,
                          .bloom = move->table.bloom,
                          .bloom_count = move->table.bloom_count,
                          .group_rows = move->group_rows,
                          .file_rows = move->file_rows};
    Segment segment = {.low = move->pending.low, .through = move->snapshot.read_ts};
    RosFile *const *files;
    RosWriter *writer;
    uint32_t count;

    if (!move->has_pending)
        goto done;
    TRY(ros_writer_open(ctx, move->scope, &spec, &writer));
    if (moves_entries(move))
        TRY(copy_entries(ctx, move, scope, writer));
    else
        TRY(copy_rows(ctx, move, scope, writer));
    TRY(ros_writer_finish(ctx, writer, &files, &count));
    for (uint32_t i = 0; i < MAX(count, 1u); i++) {
        segment.file = count ? files[i] : NULL;
        if (i > 0)
            segment.low = files[i]->groups[0].first_key;
        array_push(move->scope, &move->segments, segment);
    }
    bool has_row_files = inherits_row_files(move);
    for (uint32_t i = 0; i < count; i++) {
        if (has_row_files)
            row_file_build_now(files[i], (RowFilePause){let_flush, move});
        else if (column_cache_room(spec.store->cache) >= PRELOAD_ROOM_MIN)
            TRY(preload(ctx, files[i]));
        let_flush(move);
    }
    move->has_pending = false;
    move->changed = true;
done:
    scope_close(scope);
    return st;
}

/* --- what is written again ------------------------------------------------------------------ */

/* [low, end of the segment) is to be written, in one go with what is pending before it. */
static void make_pending(Move *move, uint32_t segment, Str low)
{
    if (!move->has_pending)
        move->pending.low = low;
    move->has_pending = true;
    move->pending.has_high = ros_table_high(move->old, segment, &move->pending.high);
}

static bool is_small(const Move *move, const Segment *segment)
{
    return segment->since <= move->snapshot.read_ts &&
           (!segment->file ||
            ros_file_fullness(segment->file, move->file_rows) < move->file_rows / SMALL_FILE_SHARE);
}

/* The segment is small, and so is the one before it: both are written again, as one. */
static bool joins_last(Move *move, uint32_t at)
{
    const Segment *last = move->segments.count ? &array_last(&move->segments) : NULL;

    if (move->has_pending || !last || !is_small(move, last) ||
        !is_small(move, &move->old->segments[at]))
        return false;
    make_pending(move, at, last->low);
    move->rewritten_rows += 2 * (move->file_rows / SMALL_FILE_SHARE);
    move->segments.count--;
    return true;
}

static Status keep(Ctx *ctx, Move *move, Segment segment, bool nothing_new)
{
    Status st = OK;

    TRY(write_pending(ctx, move));
    if (nothing_new && segment.through < move->snapshot.read_ts) {
        segment.through = move->snapshot.read_ts;
        move->changed = true;
    }
    array_push(move->scope, &move->segments, segment);
done:
    return st;
}

/* The new rows for which a segment is written again. Lookups gain little by that, so long rows wait
   for more of them until scans have paid for the move. Their changes are small diffs meanwhile. */
static uint64_t news_due(const Move *move, const RosFile *file)
{
    if (!file)
        return move->group_rows;
    uint64_t rows = file->rows_count / new_share(relation_schema(move->table.relation));
    bool is_scanned = atomic_load(move->old->news_met) >= move->old->rows_count;

    if (row_file_exists(file) && !file->row_file.is_remote && !is_scanned)
        rows = MAX(rows, file->bytes / BYTES_PER_NEW_ROW);
    return MAX(rows, move->group_rows);
}

static Status treat_segment(Ctx *ctx, Move *move, uint32_t at)
{
    Status st = OK;
    Segment segment = move->old->segments[at];
    const RosFile *file = segment.file;
    bool fresh = segment.since > move->snapshot.read_ts; /* a load that it does not see */
    uint64_t enough = news_due(move, file);
    News news;

    if (move->rewritten_rows >= move->rows_max && !move->next_segment) {
        TRY(write_pending(ctx, move));
        move->next_segment = move->segments.count;
    }
    if (fresh || at < move->first_segment || move->next_segment)
        return keep(ctx, move, segment, false);
    if (move->kind == MOVE_ERASING && segment.part) { /* its file has keys beyond the segment */
        make_pending(move, at, segment.low);
        goto done;
    }
    if (move->kind != MOVE_DUE)
        enough = 1;
    else if (move->is_eager)
        enough = file ? MAX(file->rows_count / EAGER_SHARE / 2, 1) : EAGER_ROWS_MIN;
    if (joins_last(move, at))
        goto done;
    TRY(look_for_news(ctx, move, at, enough, &news));
    if (news.count < enough)
        return keep(ctx, move, segment, news.count == 0);
    if (file && ros_file_fullness(file, move->file_rows) >= move->file_rows / LARGE_SHARE &&
        str_compare(news.first_key, file->last_key) > 0) {
        TRY(keep(ctx, move, segment, true));
        make_pending(move, at, news.first_key);
    } else {
        make_pending(move, at, segment.low);
        move->rewritten_rows += file ? ros_file_fullness(file, move->file_rows) : 0;
    }
done:
    return st;
}

/* --- a move --------------------------------------------------------------------------------- */

/* A segment may begin with the key of a deleted row. No row lies between there and its file, so
   that range can pass to the segment before, if both are up to date. */
static void tighten_bounds(Move *move)
{
    Timestamp ts = move->snapshot.read_ts;
    uint32_t kept = 1;

    for (uint32_t i = 1; i < move->segments.count; i++) {
        const Segment *before = &move->segments.data[kept - 1];
        Segment segment = move->segments.data[i];
        bool yields = before->through == ts && before->since <= ts && !before->part &&
                      segment.through == ts && segment.since <= ts && !segment.part;

        if (yields && segment.file &&
            str_compare(segment.file->groups[0].first_key, segment.low) > 0) {
            segment.low = segment.file->groups[0].first_key;
            move->changed = true;
        }
        if (yields && !segment.file)
            move->changed = true;
        else
            move->segments.data[kept++] = segment;
    }
    move->segments.count = MIN(kept, move->segments.count);
}

static Status run_move(Ctx *ctx, Move *move)
{
    Status st = OK;
    Storage *storage = move->storage;
    RelationId relation = move->table.relation->id;
    bool switched;

    if (!move->old)
        move->has_pending = true; /* all of it */
    for (uint32_t i = 0; move->old && i < move->old->segments_count; i++)
        TRY(treat_segment(ctx, move, i));
    TRY(write_pending(ctx, move));
    if (move->kind == MOVE_ERASING)
        tighten_bounds(move);
    if (!move->changed)
        goto done;
    TableSwitch change = {
        .relation = relation,
        .table = ros_table_new(relation, move->segments.data, move->segments.count),
        .loaded_ts = move->old ? move->old->loaded_ts : 0,
    };
    TRY(storage_switch_table(ctx, storage, &change, &switched));
    atomic_fetch_add(&storage->mover.moves_count, 1);
done:
    return st;
}

/* Whether columns would do a table without files no good. Tier 3 estimates rows from compressed
   bytes, which is far too few for rows that compress well, so a low estimate is checked. */
static Status is_small_table(Ctx *ctx, const Move *move, bool *is_small)
{
    Status st = OK;
    uint64_t enough = MAX(move->storage->options.group_rows / SMALL_SHARE, 1u), rows, bytes;
    TableMergeSpec all = {.relation = move->table.relation->id};
    News news;

    storage_relation_size(move->storage, all.relation, &rows, &bytes);
    *is_small = !move->table.always && rows < enough;
    if (*is_small) {
        TRY(count_news(ctx, move, all, enough, &news));
        *is_small = news.count < enough;
    }
done:
    return st;
}

/* True if the table can be moved at `through`. */
static bool is_movable(Storage *storage, const StorageTable *table, const RosTable *old,
                       Timestamp through)
{
    if (table->rows_only || table->since > through || through < storage->load_ts || through == 0)
        return false;
    for (uint32_t i = 0; old && i < old->segments_count; i++)
        ASSERT(old->segments[i].through <= through || old->segments[i].since > through);
    return true;
}

/* What is asked of a move, and what is left to do after it. */
typedef struct MoveOrder {
    RelationId relation;
    MoveKind kind;
    bool is_eager;               /* few new rows are enough */
    bool precedes_flush;         /* which has chosen its layers already */
    uint64_t unflushed_versions; /* that need not be flushed if they are moved now */
    MoveRest rest;
} MoveOrder;

/* An automatic move stops after about one file, so that flushes do not wait for a whole table. It
   goes further only in proportion to the rows that it saves from being flushed. */
static uint64_t most_rewritten_rows(const Move *move, const MoveOrder *order)
{
    if (order->kind != MOVE_DUE)
        return UINT64_MAX;
    return MAX(move->file_rows / LARGE_SHARE, 2 * order->unflushed_versions);
}

static Status move_table(Ctx *ctx, Storage *storage, MoveOrder *order)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "move");
    RelationId relation = order->relation;
    Move move = {.storage = storage,
                 .scope = scope,
                 .kind = order->kind,
                 .first_segment = order->rest.segment,
                 .is_eager =
                     order->is_eager || order->rest.is_eager || storage->mover.eager == relation,
                 .lets_flush = !order->precedes_flush && order->kind != MOVE_ERASING};

    if (!storage->options.describe ||
        !storage->options.describe(storage->options.describe_arg, scope, relation, &move.table))
        goto done;
    move.group_rows = move.table.group_rows ? move.table.group_rows : storage->options.group_rows;
    move.file_rows = move.group_rows * FILE_GROUPS;
    move.rows_max = most_rewritten_rows(&move, order);
    move.snapshot.read_ts = storage_hold_horizon(storage);
    move.snapshot.view = storage_view_pin(storage);
    move.old = manifest_table(move.snapshot.view->manifest, relation);
    move.table.rows_only &= move.kind != MOVE_ERASING || !move.old;
    bool stays = !is_movable(storage, &move.table, move.old, move.snapshot.read_ts);
    if (!stays && !move.old)
        st = is_small_table(ctx, &move, &stays);
    if (st == OK && !stays) {
        atomic_store(&storage->mover.moved_rows, 0);
        atomic_store(&storage->mover.moving, relation);
        st = run_move(ctx, &move);
        atomic_store(&storage->mover.moving, 0);
    }
    storage_view_unpin(move.snapshot.view);
    storage_let_horizon(storage);
done:
    order->rest = st == OK && move.next_segment ? (MoveRest){move.next_segment, move.is_eager}
                                                : (MoveRest){0};
    scope_close(scope);
    return st;
}

/* --- when ----------------------------------------------------------------------------------- */

static Unmoved *find_unmoved(Mover *mover, RelationId relation)
{
    for (uint32_t i = 0; i < mover->unmoved_count; i++) {
        if (mover->unmoved[i].relation == relation)
            return &mover->unmoved[i];
    }
    return NULL;
}

static Unmoved *find_or_add_unmoved(Mover *mover, RelationId relation)
{
    Unmoved *unmoved = find_unmoved(mover, relation);

    if (unmoved)
        return unmoved;
    if (mover->unmoved_count == mover->unmoved_cap) {
        mover->unmoved_cap = MAX(16, 2 * mover->unmoved_cap);
        mover->unmoved = mem_realloc(mover->unmoved, mover->unmoved_cap * sizeof *mover->unmoved);
    }
    unmoved = &mover->unmoved[mover->unmoved_count++];
    *unmoved = (Unmoved){.relation = relation, .due_versions = UINT64_MAX};
    return unmoved;
}

/* The new versions from which a move is tried. An attempt counts the news of all segments, which an
   index has everywhere, so it waits for a share of its size. */
static uint64_t due_versions(Storage *storage, RelationId relation)
{
    Manifest *manifest = storage_manifest(storage);
    const RosTable *table = manifest_table(manifest, relation);
    const RowSchema *schema = table ? ros_table_entries_schema(table) : NULL;
    uint64_t versions = schema ? table->rows_count / new_share(schema) / 2 : 0;

    manifest_unref(manifest);
    return MAX(versions, storage->options.group_rows);
}

void storage_note_unmoved(Storage *storage, RelationId relation, uint64_t versions, Timestamp ts)
{
    if (relation < RELATION_ID_USER_MIN || !storage->options.describe || versions == 0)
        return;
    Unmoved *unmoved = find_or_add_unmoved(&storage->mover, relation);
    unmoved->versions += versions;
    unmoved->due_versions = due_versions(storage, relation);
    unmoved->last_ts = MAX(unmoved->last_ts, ts);
}

/* Tier 3 may have some of what was moved: the merger sees to it that it goes. */
static void ask_for_purge(Storage *storage, RelationId relation)
{
    Mover *mover = &storage->mover;
    uint32_t at = 0;

    mutex_lock(&storage->structure_mutex);
    while (at < mover->purges_count && mover->purges[at].relation != relation)
        at++;
    /* Without room other compactions do it, some day. */
    if (at < PURGES_MAX) {
        mover->purges[at] = (Purge){relation, storage->manifest->number};
        mover->purges_count = MAX(mover->purges_count, at + 1);
    }
    condition_broadcast(&storage->changed);
    mutex_unlock(&storage->structure_mutex);
}

/* Moves it and starts counting anew, whatever came of it: the next attempt is due when as much is
   new again. After a move that has stopped early, it is due at once. */
static Status move_and_forget(Ctx *ctx, Storage *storage, MoveOrder order)
{
    Mover *mover = &storage->mover;
    Unmoved *unmoved = find_unmoved(mover, order.relation);
    uint64_t moves = atomic_load(&mover->moves_count);
    uint64_t versions = unmoved ? unmoved->versions : 0;

    if (unmoved && order.kind == MOVE_DUE)
        order.rest = unmoved->rest;
    bool has_moved = order.rest.segment > 0;
    Status st = move_table(ctx, storage, &order);
    has_moved |= atomic_load(&mover->moves_count) > moves;
    if (order.rest.segment) {
        find_or_add_unmoved(mover, order.relation)->rest = order.rest;
    } else if ((unmoved = find_unmoved(mover, order.relation))) {
        if (has_moved)
            ask_for_purge(storage, order.relation);
        unmoved->versions -= versions; /* the others were flushed meanwhile */
        unmoved->rest = (MoveRest){0};
        if (unmoved->versions == 0)
            *unmoved = mover->unmoved[--mover->unmoved_count];
    }
    return st;
}

static void try_move(Storage *storage, MoveOrder order)
{
    int64_t started_ns = clock_mono_ns();
    Ctx ctx;

    storage->mover.owes_move &= order.relation != storage->mover.eager;
    ctx_init(&ctx);
    if (move_and_forget(&ctx, storage, order) != OK)
        error_clear(&ctx); /* the rows stay where they are, which is as right */
    ctx_free(&ctx);
    int64_t ended_ns = clock_mono_ns();
    storage->mover.rests_until_ns =
        ended_ns + MAX(REST_SHARE * (ended_ns - started_ns), REST_NS_MIN);
}

int64_t storage_next_look_locked(Storage *storage)
{
    Mover *mover = &storage->mover;
    size_t bytes = generation_bytes(storage->layers[0].generation);

    if (storage->manifest->tables_count == 0 || !storage->writing)
        return INT64_MAX;
    /* Where nothing is written any more, less and less often. */
    mover->look_ns =
        bytes == mover->looked_bytes ? MIN(2 * mover->look_ns, LOOK_NS_MAX) : LOOK_NS_MIN;
    mover->looked_bytes = bytes;
    return clock_mono_ns() + mover->look_ns;
}

/* True if enough rows lie above the table's files to be moved for the sake of its readers: scans
   have paid the price, or a load has left them there. */
static bool readers_suffer(const StorageView *view, RosTable *table, Timestamp horizon)
{
    uint64_t enough = EAGER_ROWS_MIN;
    uint64_t news = 0;

    /* A load asks only once, so not before its rows can be moved. */
    if (table->loaded_ts > horizon || !atomic_exchange(&table->just_loaded, false)) {
        enough = MAX(table->rows_count / EAGER_SHARE, enough);
        if (atomic_load_explicit(table->news_met, memory_order_relaxed) < table->rows_count)
            return false;
    }
    for (uint32_t i = 0; i < view->generations_count; i++) {
        if (generation_last_ts(view->generations[i]) > table->least_through)
            news += generation_relation_rows(view->generations[i], table->relation);
    }
    return news >= enough;
}

void storage_freeze_for_readers(Storage *storage)
{
    Mover *mover = &storage->mover;

    mover->eager = 0;
    mover->owes_move = false;
    if (!storage->options.describe || storage->options.retention_us ||
        clock_mono_ns() < mover->rests_until_ns || storage_horizon(storage) == mover->stuck_ts)
        return;
    Timestamp horizon = storage_horizon(storage); /* first, so that the view has all up to it */
    StorageView *view = storage_view_pin(storage);
    for (uint32_t i = 0; i < view->manifest->tables_count && !mover->eager; i++) {
        RosTable *table = view->manifest->tables[i];
        bool is_loaded = table->loaded_ts <= horizon && atomic_load(&table->just_loaded);

        if (readers_suffer(view, table, horizon)) {
            mover->eager = table->relation;
            mover->owes_move = is_loaded;
        }
    }
    storage_view_unpin(view);
    if (!mover->eager)
        return;
    mutex_lock(&storage->commit_mutex);
    storage_freeze_locked(storage);
    mutex_unlock(&storage->commit_mutex);
}

/* False if a snapshot below `ts` stays open until the deadline; it is not waited for twice. */
static bool await_horizon(Storage *storage, Timestamp ts, int64_t deadline)
{
    Timestamp horizon = storage_horizon(storage);

    while (horizon < ts && horizon != storage->mover.stuck_ts && !storage->options.retention_us &&
           !atomic_load(&storage->halted)) {
        if (clock_mono_ns() >= deadline) {
            storage->mover.stuck_ts = horizon;
            break;
        }
        mutex_lock(&storage->structure_mutex);
        condition_wait_until(&storage->changed, &storage->structure_mutex,
                             clock_mono_ns() + POLL_NS);
        mutex_unlock(&storage->structure_mutex);
        horizon = storage_horizon(storage);
    }
    return horizon >= ts;
}

void storage_move_before_flush(Storage *storage, DeltaGeneration *const *generations,
                               uint32_t count, Timestamp last_ts)
{
    Scope *scope = scope_open(NULL, "before flush");
    int64_t deadline = clock_mono_ns() + SNAPSHOT_WAIT_NS;

    for (uint32_t i = 0; i < count && storage->options.describe; i++) {
        RelationId *ids;
        uint32_t ids_count = generation_relations(generations[i], scope, &ids);

        for (uint32_t j = 0; j < ids_count; j++) {
            const Unmoved *unmoved = find_unmoved(&storage->mover, ids[j]);
            uint64_t unflushed = generation_relation_rows(generations[i], ids[j]);
            uint64_t versions = unflushed + (unmoved ? unmoved->versions : 0);

            bool is_eager = storage->mover.eager == ids[j];
            bool is_due = is_eager ? versions >= EAGER_ROWS_MIN
                                   : versions >= due_versions(storage, ids[j]) &&
                                         unflushed * count >= versions / SPARED_SHARE;

            if (ids[j] >= RELATION_ID_USER_MIN && is_due &&
                (await_horizon(storage, last_ts, deadline) || is_eager))
                try_move(storage, (MoveOrder){.relation = ids[j],
                                              .precedes_flush = true,
                                              .unflushed_versions = unflushed * count});
        }
    }
    scope_close(scope);
}

/* --- requests ------------------------------------------------------------------------------- */

static void request_free(SettleRequest *request)
{
    mem_free(request->message);
    mem_free(request);
}

/* A move that has begun goes on, like any other of the mover's. */
static void abandon_locked(Storage *storage, SettleRequest *request)
{
    SettleRequest **at = &storage->mover.requests;

    while (*at && *at != request)
        at = &(*at)->next;
    request->is_abandoned = true;
    if (*at == NULL)
        return;
    *at = request->next;
    request_free(request);
}

static Status settle(Ctx *ctx, Storage *storage, RelationId relation, bool erases)
{
    Status st = OK;

    if (!storage->wos || !storage->options.describe || storage->options.read_only)
        return OK;
    /* The horizon follows the local WAL, which lags where commits are durable elsewhere. */
    TRY(wal_wait_durable(ctx, storage->wal, storage_durable_ts(storage)));
    SettleRequest *request = mem_alloc(sizeof *request);

    mutex_lock(&storage->structure_mutex);
    *request =
        (SettleRequest){.next = storage->mover.requests, .relation = relation, .erases = erases};
    storage->mover.requests = request;
    storage->nudged = true;
    condition_broadcast(&storage->changed);
    while (!request->done && (st = ctx_check_cancel(ctx)) == OK)
        condition_wait_until(&storage->changed, &storage->structure_mutex,
                             clock_mono_ns() + MOVER_CANCEL_POLL_NS);
    if (st != OK)
        abandon_locked(storage, request);
    mutex_unlock(&storage->structure_mutex);
    TRY(st);
    if (request->status != OK)
        st = error_raise(ctx, request->status, "%s", request->message);
    request_free(request);
done:
    return st;
}

Status storage_settle(Ctx *ctx, Storage *storage, RelationId relation)
{
    return settle(ctx, storage, relation, false);
}

Status storage_settle_erasing(Ctx *ctx, Storage *storage, RelationId relation)
{
    return settle(ctx, storage, relation, true);
}

static bool answer_request(Storage *storage)
{
    SettleRequest *request;
    Ctx ctx;

    mutex_lock(&storage->structure_mutex);
    request = storage->mover.requests;
    if (request)
        storage->mover.requests = request->next;
    mutex_unlock(&storage->structure_mutex);
    if (!request)
        return false;
    ctx_init(&ctx);
    Status st = move_and_forget(&ctx, storage,
                                (MoveOrder){.relation = request->relation,
                                            .kind = request->erases ? MOVE_ERASING : MOVE_ALL});
    mutex_lock(&storage->structure_mutex);
    request->status = st;
    request->message = st == OK ? NULL : mem_strdup(ctx.error.message);
    request->done = true;
    if (request->is_abandoned)
        request_free(request);
    condition_broadcast(&storage->changed);
    mutex_unlock(&storage->structure_mutex);
    ctx_free(&ctx);
    return true;
}

/* --- small files ---------------------------------------------------------------------------- */

static bool is_scattered(const Storage *storage, const RosTable *table)
{
    uint32_t file_rows = storage->options.group_rows * FILE_GROUPS;
    const RosFile *before = NULL;
    bool small_before = false;
    uint32_t pairs = 0; /* that a move makes one of */

    for (uint32_t i = 0; i < table->segments_count; i++) {
        const RosFile *file = table->segments[i].file;
        bool small = !file || ros_file_fullness(file, file_rows) < file_rows / SMALL_FILE_SHARE;

        pairs += small && small_before && (file || before);
        small_before = small;
        before = file;
    }
    return pairs >= SCATTERED_FILES;
}

/* A table that loads have left in many small files; 0: none, or a snapshot is in the way. */
static RelationId scattered_table(Storage *storage)
{
    Manifest *manifest = storage_manifest(storage);
    Timestamp horizon = storage_horizon(storage);
    RelationId found = 0;

    for (uint32_t i = 0; i < manifest->tables_count && !found; i++) {
        RosTable *table = manifest->tables[i];

        if (table->loaded_ts > horizon || atomic_exchange(&table->looked_at, true))
            continue;
        if (is_scattered(storage, table))
            found = table->relation;
    }
    manifest_unref(manifest);
    return found;
}

static bool files_wait(const Storage *storage)
{
    const Manifest *manifest = storage->manifest;

    for (uint32_t i = 0; i < manifest->tables_count && storage->options.describe; i++) {
        const RosTable *table = manifest->tables[i];

        if (!atomic_load(&table->looked_at) ||
            (atomic_load(&table->just_loaded) && !storage->options.retention_us))
            return true;
    }
    return false;
}

bool storage_moves_wait(const Storage *storage)
{
    if (files_wait(storage))
        return true;
    for (uint32_t i = 0; i < storage->mover.unmoved_count; i++) {
        if (storage->mover.unmoved[i].versions >= storage->mover.unmoved[i].due_versions)
            return true;
    }
    return false;
}

static uint64_t price_of_index(const RosTable *index)
{
    return index->rows_count + MOVE_PRICE_ROWS;
}

void storage_charge_index(Storage *storage, const RosTable *index, uint32_t entries)
{
    uint64_t before = atomic_fetch_add_explicit(index->news_met, entries, memory_order_relaxed);

    if (before / price_of_index(index) == (before + entries) / price_of_index(index))
        return;
    mutex_lock(&storage->structure_mutex);
    storage->nudged = true;
    condition_broadcast(&storage->changed);
    mutex_unlock(&storage->structure_mutex);
}

/* An index whose readers have paid for a move; 0: none. Whatever comes of it, they pay anew. */
static RelationId paid_index(Storage *storage)
{
    Manifest *manifest = storage_manifest(storage);
    RelationId found = 0;

    for (uint32_t i = 0; i < manifest->tables_count && !found; i++) {
        const RosTable *table = manifest->tables[i];

        if (atomic_load(table->news_met) >= price_of_index(table) &&
            ros_table_entries_schema(table)) {
            atomic_store(table->news_met, 0);
            found = table->relation;
        }
    }
    manifest_unref(manifest);
    return found;
}

bool storage_move_due(Storage *storage)
{
    Mover *mover = &storage->mover;

    if (mover->owes_move) {
        try_move(storage, (MoveOrder){.relation = mover->eager});
        return true;
    }
    if (answer_request(storage))
        return true;
    for (uint32_t i = 0; i < mover->unmoved_count; i++) {
        const Unmoved *unmoved = &mover->unmoved[i];

        if (unmoved->rest.segment || (unmoved->versions >= unmoved->due_versions &&
                                      storage_horizon(storage) >= unmoved->last_ts)) {
            try_move(storage, (MoveOrder){.relation = unmoved->relation});
            return true;
        }
    }
    if (!storage->options.describe)
        return false;
    MoveOrder order = {.relation = paid_index(storage)};
    order.is_eager = order.relation != 0;
    if (!order.is_eager)
        order.relation = scattered_table(storage);
    if (order.relation)
        try_move(storage, order);
    return order.relation != 0;
}
