// SPDX-License-Identifier: Apache-2.0
//
// Returns disk space. RocksDB compacts a level when it has grown, so what a range deletion or a few
// tombstones cover would stay for as long as little is written. See wos.h.
#include "storage/wos/rocks_int.h"

#include "base/array.h"

/* RocksDB's kForceOptimized: the last level too, except for the files just written there. */
#define BOTTOMMOST_ONCE 3

static uint64_t relations_bytes(Wos *wos, RelationId first, RelationId last)
{
    RocksRange range;

    rocks_range_init(&range, first, last);
    uint64_t bytes = rocks_range_bytes(wos, &range);
    rocks_range_free(&range);
    return bytes;
}

uint64_t wos_key_bytes(Wos *wos, RelationId relation, Str key)
{
    RocksRange range = {0};

    version_key_make(&range.low, relation, key, TIMESTAMP_MAX, 0);
    version_key_make(&range.high, relation, key, 0, (char)0xff);
    uint64_t bytes = rocks_range_bytes(wos, &range);
    rocks_range_free(&range);
    return bytes;
}

/* --- deleting relations ---------------------------------------------------------------------- */

typedef struct RelationSpan {
    RelationId first, last;
} RelationSpan;

typedef ARRAY(RelationSpan) RelationSpans;

/* Also true if they cannot be read, since a damaged table can be dropped. */
static bool may_have_versions(Wos *wos, RelationId relation)
{
    WosCursorSpec spec = {.relation = relation, .ts = TIMESTAMP_MAX, .tombstones = true};
    WosCursor cursor = {0};
    Ctx ctx = {0};
    bool may_have = wos_cursor_open(&ctx, wos, &spec, &cursor) != OK ||
                    wos_cursor_seek(&ctx, &cursor, STR(""), true) != OK || cursor.valid;

    wos_cursor_close(&cursor);
    ctx_free(&ctx);
    return may_have;
}

/* This needs no compaction, so it neither reads the files nor takes disk space. It precedes the
   range deletion, which could otherwise be lost with one of them. */
static void delete_whole_files(Wos *wos, RelationId relation)
{
    RocksRange range;
    char *error = NULL;

    if (!rocks_try_enter(wos))
        return;
    rocks_range_init(&range, relation, relation);
    rocksdb_delete_file_in_range_cf(wos->db, wos->families[FAMILY_ROWS], range.low.ptr,
                                    range.low.len, range.high.ptr, range.high.len, &error);
    rocksdb_free(error); /* the files then count as garbage */
    rocks_range_free(&range);
    rocks_drop_iterators(wos);
    rocks_leave(wos);
}

static void delete_spans(const Wos *wos, rocksdb_writebatch_t *batch, const void *arg)
{
    const RelationSpans *spans = arg;
    RocksRange range;

    for (uint32_t i = 0; i < spans->count; i++) {
        rocks_range_init(&range, spans->data[i].first, spans->data[i].last);
        rocksdb_writebatch_delete_range_cf(batch, wos->families[FAMILY_ROWS], range.low.ptr,
                                           range.low.len, range.high.ptr, range.high.len);
        rocks_range_free(&range);
    }
}

/* Every range deletion slows reads until it is compacted, so only relations with rows get one. */
Status wos_delete_relations(Ctx *ctx, Wos *wos, WosGarbage *relations, uint32_t count)
{
    Scope *scope = scope_open(NULL, "deleted relations");
    RelationSpans spans = {0};

    for (uint32_t i = 0; i < count; i++) {
        RelationId id = relations[i].relation;

        relations[i].bytes = relations_bytes(wos, id, id);
        if (relations[i].bytes == 0 && !may_have_versions(wos, id))
            continue;
        if (relations[i].bytes >= WOS_GARBAGE_BYTES_MIN) {
            delete_whole_files(wos, id);
            relations[i].bytes = relations_bytes(wos, id, id);
        }
        if (spans.count && id - array_last(&spans).last <= 1)
            array_last(&spans).last = id;
        else
            array_push(scope, &spans, (RelationSpan){id, id});
    }
    Status st = spans.count ? rocks_write_batch(ctx, wos, delete_spans, &spans) : OK;
    scope_close(scope);
    return st;
}

/* --- compacting ------------------------------------------------------------------------------ */

typedef struct Reclaim {
    Wos *wos;
    uint32_t share;
    const RowsFile *files; /* as they were at the start */
    uint32_t files_count;
} Reclaim;

static uint64_t sum_garbage(const WosGarbage *relations, uint32_t count)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < count; i++)
        bytes += relations[i].bytes;
    return bytes;
}

/* The size of the files that a compaction of the range rewrites. */
static uint64_t overlapping_bytes(const Reclaim *self, const RocksRange *range)
{
    uint64_t bytes = 0;

    for (const RowsFile *file = self->files; file < self->files + self->files_count; file++) {
        if (version_key_compare(file->first, strbuf_str(&range->high)) >= 0)
            break;
        if (version_key_compare(file->last, strbuf_str(&range->low)) >= 0)
            bytes += file->bytes;
    }
    return bytes;
}

static void compact(Wos *wos, const RocksRange *range)
{
    rocksdb_compactoptions_t *options = rocksdb_compactoptions_create();

    rocksdb_compactoptions_set_bottommost_level_compaction(options, BOTTOMMOST_ONCE);
    rocksdb_compactoptions_set_exclusive_manual_compaction(options, 0);
    rocksdb_compact_range_cf_opt(wos->db, wos->families[FAMILY_ROWS], options, range->low.ptr,
                                 range->low.len, range->high.ptr, range->high.len);
    rocksdb_compactoptions_destroy(options);
}

static bool is_worth_compacting(const Reclaim *self, const RocksRange *range, WosGarbage *relations,
                                uint32_t count)
{
    uint64_t enough = MAX(overlapping_bytes(self, range) / self->share, WOS_GARBAGE_BYTES_MIN);

    if (sum_garbage(relations, count) < enough)
        return false;
    for (uint32_t i = 0; i < count; i++) { /* other compactions may have removed it meanwhile */
        uint64_t left = relations_bytes(self->wos, relations[i].relation, relations[i].relation);

        relations[i].bytes = MIN(relations[i].bytes, left);
    }
    return sum_garbage(relations, count) >= enough;
}

/* Bisects, so that many small relations are compacted together, but not across a large live one. */
static void reclaim_some(const Reclaim *self, WosGarbage *relations, uint32_t count)
{
    RocksRange range;

    if (sum_garbage(relations, count) < WOS_GARBAGE_BYTES_MIN || atomic_load(&self->wos->halted))
        return;
    rocks_range_init(&range, relations[0].relation, relations[count - 1].relation);
    if (is_worth_compacting(self, &range, relations, count)) {
        compact(self->wos, &range);
        for (uint32_t i = 0; i < count; i++)
            relations[i].bytes = 0;
    } else if (count > 1) {
        reclaim_some(self, relations, count / 2);
        reclaim_some(self, relations + count / 2, count - count / 2);
    }
    rocks_range_free(&range);
}

void wos_reclaim(Wos *wos, WosGarbage *relations, uint32_t count, uint32_t share)
{
    if (!rocks_try_enter(wos))
        return;
    Scope *scope = scope_open(NULL, "reclaim");
    const rocksdb_livefiles_t *live = rocksdb_livefiles(wos->db);
    Reclaim self = {.wos = wos, .share = share};

    self.files = rocks_list_files(scope, live, &self.files_count);
    reclaim_some(&self, relations, count);
    rocksdb_livefiles_destroy(live);
    scope_close(scope);
    rocks_leave(wos);
}
