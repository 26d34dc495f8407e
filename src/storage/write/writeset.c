// SPDX-License-Identifier: Apache-2.0
//
// A write set is a delta store of its own: the same tree, with numbers of writes in the place of
// commit timestamps, so that "as of a savepoint" is a read at a number. Rolling back walks the runs
// of writes after the mark, makes the version before it the head of each key's chain again, and
// rewinds the memory. Walking and coding are in writeset_iter.c and writeset_code.c.
#include "storage/write/writeset_int.h"

#include "base/memory.h"
#include "storage/overflow/overflow.h"
#include "storage/write/appenders.h"
#include "storage/write/copy.h"
#include "storage/write/load.h"
#include "storage/write/recycle.h"

#define FIRST_BLOCK_BYTES  ((size_t)4096)
#define RECYCLED_RUNS_MAX  64
#define RUN_WRITES_MAX     1024
/* Undoing fewer writes one by one takes some milliseconds, and lets the trees reuse their nodes. */
#define REBUILD_WRITES_MIN 65536

WriteSet *writeset_new(void)
{
    WriteSet *set = mem_alloc_zero(sizeof *set);

    set->map = (DeltaMap){.buckets = set->buckets, .buckets_count = WRITESET_BUCKETS};
    set->next_number = 1;
    delta_arena_init(&set->rows, FIRST_BLOCK_BYTES, true, NULL);
    delta_arena_init(&set->nodes, FIRST_BLOCK_BYTES, false, NULL);
    return set;
}

static size_t runs_bytes(const WriteSet *set)
{
    return set->runs_cap * sizeof *set->runs;
}

static void free_runs(WriteSet *set)
{
    if (set->runs)
        memory_pool_free(set->runs, runs_bytes(set), set->runs_home);
    set->runs = NULL;
    set->runs_cap = 0;
}

void writeset_free(WriteSet *set)
{
    if (set == NULL)
        return;
    writeset_drop_loads(set, 0, 0);
    appenders_leave(set);
    delta_arena_free(&set->rows);
    delta_arena_free(&set->nodes);
    free_runs(set);
    mem_free(set);
}

void writeset_clear(WriteSet *set)
{
    writeset_drop_loads(set, 0, 0);
    delta_arena_reset(&set->rows);
    delta_arena_reset(&set->nodes);
    delta_map_clear(&set->map);
    if (set->runs_cap > RUN_WRITES_MAX)
        free_runs(set);
    set->runs_count = 0;
    set->rows_end = NULL;
    set->has_dropped = false;
    set->rollbacks_count++;
    set->keys_count = 0;
    set->live_bytes = 0;
    set->encoded_bytes = 0;
}

bool writeset_recycle(WriteSet *set)
{
    if (set->runs_cap > RECYCLED_RUNS_MAX || set->append || set->rows.starved || set->nodes.starved)
        return false;
    writeset_clear(set);
    set->next_number = 1;
    set->rollbacks_count = 0;
    return true;
}

void writeset_use_pool(WriteSet *set, MemoryPool *pool)
{
    set->rows.pool = pool;
    set->nodes.pool = pool;
}

bool writeset_is_empty(const WriteSet *set)
{
    return set->keys_count == 0 && !set->loads;
}

bool writeset_has_relation(const WriteSet *set, RelationId relation)
{
    const DeltaRelation *found = delta_map_get(&set->map, relation);

    return found && atomic_load_explicit(&found->keys_count, memory_order_relaxed) > 0;
}

size_t writeset_bytes(const WriteSet *set)
{
    return delta_arena_bytes(&set->rows) + delta_arena_bytes(&set->nodes) + runs_bytes(set);
}

size_t writeset_heap_bytes(const WriteSet *set)
{
    return delta_arena_heap_bytes(&set->rows) + delta_arena_heap_bytes(&set->nodes) +
           (memory_home_is_backing(set->runs_home) ? 0 : runs_bytes(set));
}

uint64_t writeset_rows(const WriteSet *set)
{
    return set->keys_count;
}

/* --- counting ------------------------------------------------------------------------------- */

/* `sign` 1: the version becomes what its key is now, -1: it is no longer. */
static void count_version(WriteSet *set, DeltaRelation *relation, const DeltaVersion *version,
                          int sign)
{
    uint64_t key_len = delta_version_key(version).len;
    uint64_t bytes = delta_version_bytes(key_len, version->row_len);
    uint64_t coded = writeset_entry_bytes(version);

    set->live_bytes += (uint64_t)sign * bytes;
    set->encoded_bytes += (uint64_t)sign * coded;
    atomic_fetch_add_explicit(&relation->bytes, (uint64_t)sign * bytes, memory_order_relaxed);
}

static void count_keys(WriteSet *set, DeltaRelation *relation, int sign)
{
    set->keys_count += (uint64_t)sign;
    atomic_fetch_add_explicit(&relation->keys_count, (uint64_t)sign, memory_order_relaxed);
}

/* --- runs ----------------------------------------------------------------------------------- */

const WriteRun *writeset_run(const WriteSet *set, WriteMark number)
{
    uint32_t at = 0, end = set->runs_count;

    while (end - at > 1) {
        uint32_t middle = (at + end) / 2;
        if (set->runs[middle].first <= number)
            at = middle;
        else
            end = middle;
    }
    ASSERT(at < end && number - set->runs[at].first < set->runs[at].count);
    return &set->runs[at];
}

Status writeset_check_size(Ctx *ctx, Str key, Str row)
{
    if (key.len > WRITE_KEY_LEN_MAX)
        return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED, "index row size %zu exceeds maximum %zu",
                           key.len, WRITE_KEY_LEN_MAX);
    if (row.len > WRITE_ROW_LEN_MAX)
        return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "row is too big: size %zu, maximum size %zu", row.len,
                           WRITE_ROW_LEN_MAX);
    return OK;
}

static const DeltaVersion *version_after(const DeltaVersion *version)
{
    size_t bytes = delta_version_bytes(delta_version_key(version).len, version->row_len);

    return (const DeltaVersion *)((const char *)version + bytes);
}

/* Writes that alternate between relations, as those to shards do, take a run each. So the runs
   count against the pool like the rows. */
static Status grow_runs(Ctx *ctx, WriteSet *set)
{
    uint32_t cap = MAX(2 * set->runs_cap, 8);
    MemoryHome home;
    WriteRun *runs = set->runs_cap > UINT32_MAX / 2
                         ? NULL
                         : memory_pool_alloc(set->rows.pool, alignof(max_align_t),
                                             cap * sizeof *runs, runs_bytes(set), NULL, &home);

    if (runs == NULL)
        return memory_pool_raise(ctx, memory_pool_refusal());
    if (set->runs)
        memcpy(runs, set->runs, runs_bytes(set));
    free_runs(set);
    set->runs = runs;
    set->runs_cap = cap;
    set->runs_home = home;
    return OK;
}

/* REQUIRES: there is room for another run. */
static void add_to_run(WriteSet *set, DeltaRelation *relation, DeltaVersion *version,
                       Timestamp seen_ts)
{
    WriteRun *last = set->runs_count ? &set->runs[set->runs_count - 1] : NULL;

    if (last && (const char *)version == set->rows_end && last->relation == relation &&
        last->seen_ts == seen_ts && last->count < RUN_WRITES_MAX &&
        last->first + last->count == version->commit_ts) {
        last->count++;
    } else {
        set->runs[set->runs_count++] =
            (WriteRun){version->commit_ts, 1, relation, seen_ts, version};
    }
    set->rows_end = (const char *)version_after(version);
}

/* --- writing -------------------------------------------------------------------------------- */

/* Returns the version that it replaces, or NULL. */
static const DeltaVersion *link_version(WriteSet *set, DeltaRelation *relation,
                                        DeltaVersion *version)
{
    delta_tree_insert(&relation->tree, &set->nodes, version, &relation->hint);
    const DeltaVersion *older = delta_version_next(version);
    if (older)
        count_version(set, relation, older, -1);
    else
        count_keys(set, relation, 1);
    count_version(set, relation, version, 1);
    return older;
}

static Status write(Ctx *ctx, WriteSet *set, RelationId id, const GenerationWrite *write)
{
    Status st = OK;
    Timestamp seen_ts = write->commit_ts;
    size_t bytes = delta_version_bytes(write->key.len, write->row.len);

    TRY(writeset_check_size(ctx, write->key, write->row));
    if (set->rows.starved || set->nodes.starved) {
        st = memory_pool_raise(ctx, set->rows.starved ? set->rows.starved : set->nodes.starved);
        error_detail(ctx,
                     "The transaction's writes take %zu bytes; neither memory nor the disk "
                     "has room for more.",
                     writeset_bytes(set));
        goto done;
    }
    if (UNLIKELY(set->runs_count == set->runs_cap))
        TRY(grow_runs(ctx, set));
    DeltaRelation *relation = delta_map_make(&set->map, &set->nodes, id);
    DeltaVersion *version = delta_arena_alloc(&set->rows, bytes);
    delta_version_init(version, write->key, write->row, write->tombstone);
    version->commit_ts = set->next_number++;
    const DeltaVersion *older = link_version(set, relation, version);
    if (older)
        seen_ts = MIN(seen_ts, writeset_run(set, older->commit_ts)->seen_ts);
    add_to_run(set, relation, version, seen_ts);
done:
    return st;
}

Status writeset_put(Ctx *ctx, WriteSet *set, RelationId relation, Str key, Str row,
                    Timestamp seen_ts)
{
    return write(ctx, set, relation, &(GenerationWrite){key, row, false, seen_ts});
}

Status writeset_delete(Ctx *ctx, WriteSet *set, RelationId relation, Str key, Timestamp seen_ts)
{
    return write(ctx, set, relation, &(GenerationWrite){key, {NULL, 0}, true, seen_ts});
}

/* --- reading -------------------------------------------------------------------------------- */

WriteFound writeset_get_at(const WriteSet *set, RelationId relation, Str key, WriteMark mark,
                           Str *row)
{
    const DeltaRelation *found = delta_map_get(&set->map, relation);

    if (found == NULL || delta_tree_ends_before(found->hint, key))
        return WRITE_ABSENT;
    const DeltaVersion *version = delta_tree_get(&found->tree, key);
    version = delta_version_at(version, mark - 1);
    if (version == NULL)
        return WRITE_ABSENT;
    if (delta_version_is_tombstone(version))
        return WRITE_TOMBSTONE;
    *row = delta_version_row(version);
    return WRITE_ROW;
}

WriteFound writeset_get(const WriteSet *set, RelationId relation, Str key, Str *row)
{
    return writeset_get_at(set, relation, key, UINT64_MAX, row);
}

void delta_iter_open_writes(DeltaIter *iter, const WriteSet *set, RelationId relation,
                            KeyRange range, bool descending)
{
    const DeltaRelation *found = delta_map_get(&set->map, relation);

    delta_tree_iter_open(iter, found ? &found->tree : NULL, range, descending);
}

Status writeset_copy_relation(Ctx *ctx, WriteSet *to, const WriteSet *from, RelationId relation,
                              WriteMark mark)
{
    Status st = OK;
    DeltaIter iter;

    ASSERT(!writeset_has_load(from, relation));
    delta_iter_open_writes(&iter, from, relation, (KeyRange){0}, false);
    while (delta_iter_next(&iter)) {
        for (uint32_t i = 0; i < iter.count; i++) {
            const DeltaVersion *version = delta_version_at(iter.block[i], mark - 1);

            if (version == NULL)
                continue;
            Str key = delta_version_key(version);
            TRY(delta_version_is_tombstone(version)
                    ? writeset_delete(ctx, to, relation, key, 0)
                    : writeset_put(ctx, to, relation, key, delta_version_row(version), 0));
        }
    }
done:
    return st;
}

/* --- savepoints ----------------------------------------------------------------------------- */

WriteMark writeset_mark(const WriteSet *set)
{
    return set->next_number;
}

void writeset_skip_to(WriteSet *set, WriteMark mark)
{
    set->next_number = MAX(set->next_number, mark);
}

/* Gives the key of an undone version back what it was before the mark. */
static void undo_version(WriteSet *set, DeltaRelation *relation, const DeltaVersion *version,
                         WriteMark mark)
{
    Str key = delta_version_key(version);
    const DeltaVersion *head = delta_tree_get(&relation->tree, key);

    if (head == NULL || head->commit_ts < mark)
        return;
    const DeltaVersion *before = delta_version_at(head, mark - 1);
    count_version(set, relation, head, -1);
    if (before)
        count_version(set, relation, before, 1);
    else
        count_keys(set, relation, -1);
    delta_tree_truncate(&relation->tree, key, before);
}

/* Undoes the writes of a run at and after the mark; returns the first of them. */
static const DeltaVersion *undo_run(WriteSet *set, const WriteRun *run, WriteMark mark)
{
    const DeltaVersion *version = run->start, *first = NULL;

    for (uint64_t i = 0; i < run->count; i++, version = version_after(version)) {
        if (version->commit_ts < mark)
            continue;
        if (first == NULL)
            first = version;
        undo_version(set, run->relation, version, mark);
    }
    return first;
}

static uint64_t writes_before(const WriteRun *run, WriteMark mark)
{
    return mark <= run->first ? 0 : MIN(run->count, mark - run->first);
}

/* Whether it is less work to link the writes that stay again than to unlink the others. */
static bool prefers_rebuild(const WriteSet *set, WriteMark mark)
{
    uint64_t undone = 0, kept = 0;
    uint32_t i = set->runs_count;

    if (i > 0 && set->runs[0].first >= mark)
        return true;
    for (; i > 0 && set->runs[i - 1].first >= mark; i--)
        undone += set->runs[i - 1].count;
    if (undone < REBUILD_WRITES_MIN || set->has_dropped)
        return false;
    for (; i > 0 && kept < undone; i--)
        kept += set->runs[i - 1].count;
    return kept < undone;
}

/* Empties the trees, and links the writes before the mark again. Returns the first other one. */
static const DeltaVersion *rebuild(WriteSet *set, WriteMark mark)
{
    for (const WriteRun *run = set->runs; run < set->runs + set->runs_count; run++) {
        atomic_store_explicit(&run->relation->tree.root, NULL, memory_order_relaxed);
        atomic_store_explicit(&run->relation->keys_count, 0, memory_order_relaxed);
        atomic_store_explicit(&run->relation->bytes, 0, memory_order_relaxed);
        run->relation->hint = NULL;
    }
    set->keys_count = set->live_bytes = set->encoded_bytes = 0;
    for (WriteRun *run = set->runs;; run++) {
        DeltaVersion *version = run->start;
        uint64_t kept = writes_before(run, mark);

        for (uint64_t i = 0; i < kept; i++, version = (DeltaVersion *)version_after(version))
            link_version(set, run->relation, version);
        if (kept < run->count) {
            run->count = kept;
            set->runs_count = (uint32_t)(run - set->runs) + (kept > 0);
            return version;
        }
    }
}

void writeset_rollback(WriteSet *set, WriteMark mark)
{
    const DeltaVersion *first = NULL;

    ASSERT(mark > 0 && mark <= set->next_number);
    writeset_drop_loads(set, mark, 0);
    if (prefers_rebuild(set, mark))
        first = rebuild(set, mark);
    for (uint32_t i = set->runs_count; i > 0; i--) {
        WriteRun *run = &set->runs[i - 1];
        if (run->first + run->count <= mark)
            break;
        first = undo_run(set, run, mark);
        if (run->first < mark) {
            run->count = mark - run->first;
            break;
        }
        set->runs_count--;
    }
    if (first == NULL)
        return;
    delta_arena_rewind(&set->rows, first);
    set->rows_end = (const char *)first;
    set->rollbacks_count++;
}

void writeset_drop_relation(WriteSet *set, RelationId relation)
{
    DeltaRelation *found = delta_map_get(&set->map, relation);
    DeltaIter iter;

    writeset_drop_loads(set, 0, relation);
    if (overflow_may_exist(relation))
        writeset_drop_relation(set, relation | RELATION_OVERFLOW_BIT);
    if (found == NULL)
        return;
    delta_tree_iter_open(&iter, &found->tree, (KeyRange){0}, false);
    while (delta_iter_next(&iter)) {
        for (uint32_t i = 0; i < iter.count; i++) {
            count_version(set, found, iter.block[i], -1);
            count_keys(set, found, -1);
        }
    }
    /* The writes stay where they are in the runs; undoing one finds its key gone. */
    atomic_store_explicit(&found->tree.root, NULL, memory_order_relaxed);
    found->hint = NULL;
    set->has_dropped = true;
    set->rollbacks_count++;
}
