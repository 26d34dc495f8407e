// SPDX-License-Identifier: Apache-2.0
//
// The RocksDB adapter: cursors, filling, meta, figures. Each call enters the store, so that it is
// not reopened meanwhile; a write that fails has it reopened and is tried once more. Any thread.
#include "storage/wos/rocks_int.h"

#include "base/array.h"
#include "base/memory.h"
#include "os/file.h"
#include "storage/wos/packed_row.h"

#include <stdlib.h>

enum { SKIPS_BEFORE_SEEK = 8 };

/* --- cursors --------------------------------------------------------------------------------- */

struct WosCursorState {
    Wos *wos;
    rocksdb_readoptions_t *options;
    rocksdb_iterator_t *iter;
    WosCursorSpec spec;
    StrBuf low; /* bounds of the relation: RocksDB keeps pointers to them */
    StrBuf high;
    StrBuf seek;
    StrBuf key; /* the current entry's key; descending: its row too */
    StrBuf row;
    StrBuf unpacked;
};

Status wos_cursor_open(Ctx *ctx, Wos *wos, const WosCursorSpec *spec, WosCursor *out)
{
    Status st = rocks_enter(ctx, wos);

    if (st != OK)
        return st;
    struct WosCursorState *state = mem_alloc_zero(sizeof *state);
    state->wos = wos;
    state->spec = *spec;
    version_key_make(&state->low, spec->relation, STR(""), TIMESTAMP_MAX, 0);
    version_key_make(&state->high, spec->relation + 1, STR(""), TIMESTAMP_MAX, 0);
    state->options = rocksdb_readoptions_create();
    rocksdb_readoptions_set_total_order_seek(state->options, 1);
    rocksdb_readoptions_set_iterate_lower_bound(state->options, state->low.ptr, state->low.len);
    rocksdb_readoptions_set_iterate_upper_bound(state->options, state->high.ptr, state->high.len);
    state->iter = rocksdb_create_iterator_cf(wos->db, state->options, wos->families[FAMILY_ROWS]);
    *out = (WosCursor){.state = state};
    return OK;
}

void wos_cursor_close(WosCursor *cursor)
{
    struct WosCursorState *state = cursor->state;

    if (!state)
        return;
    rocksdb_iter_destroy(state->iter);
    rocks_leave(state->wos);
    rocksdb_readoptions_destroy(state->options);
    strbuf_free(&state->low);
    strbuf_free(&state->high);
    strbuf_free(&state->seek);
    strbuf_free(&state->key);
    strbuf_free(&state->row);
    strbuf_free(&state->unpacked);
    mem_free(state);
    *cursor = (WosCursor){0};
}

static bool current(struct WosCursorState *state, VersionKey *out)
{
    size_t len;

    while (rocksdb_iter_valid(state->iter)) {
        const char *bytes = rocksdb_iter_key(state->iter, &len);

        if (version_key_parse(bytes, len, out))
            return true;
        rocksdb_iter_next(state->iter);
    }
    return false;
}

static Status at_end(Ctx *ctx, WosCursor *cursor)
{
    char *error = NULL;

    cursor->valid = false;
    rocksdb_iter_get_error(cursor->state->iter, &error);
    return rocks_check(ctx, cursor->state->wos, error);
}

static void keep_key(struct WosCursorState *state, Str key)
{
    strbuf_clear(&state->key);
    strbuf_append_str(&state->key, key);
}

/* Past the versions of state->key: a few steps, then a seek. */
static void skip_key(struct WosCursorState *state)
{
    VersionKey version;

    for (int steps = 0; current(state, &version); steps++) {
        if (!str_equal(version.key, strbuf_str(&state->key)))
            return;
        if (steps < SKIPS_BEFORE_SEEK) {
            rocksdb_iter_next(state->iter);
        } else {
            version_key_make(&state->seek, state->spec.relation, strbuf_str(&state->key), 0,
                             (char)0xff);
            rocksdb_iter_seek(state->iter, state->seek.ptr, state->seek.len);
        }
    }
}

static bool is_wanted(const struct WosCursorState *state, const VersionKey *version)
{
    return version->ts > state->spec.floor && (state->spec.tombstones || !version->tombstone);
}

/* Without it a short scan would pass over all later versions that have been moved to files. */
static bool is_past_end(const struct WosCursorState *state, Str key)
{
    return state->spec.has_end && (str_compare(key, state->spec.end) < 0) == state->spec.descending;
}

/* Makes it the current entry. Its key is state->key. */
static Status give(Ctx *ctx, WosCursor *cursor, const VersionKey *version, Str row)
{
    struct WosCursorState *state = cursor->state;
    Status st = OK;

    if (state->spec.keys_only)
        row.ptr = NULL;
    else
        st = packed_row_open(ctx, version, &state->unpacked, &row);
    cursor->valid = st == OK;
    cursor->tombstone = version->tombstone;
    cursor->is_diff = version->is_diff;
    cursor->key = strbuf_str(&state->key);
    cursor->row = row;
    cursor->commit_ts = version->ts;
    return st;
}

/* The iterator stands on the newest version of a key: to the first key with a row at `ts`. */
static Status settle_ascending(Ctx *ctx, WosCursor *cursor)
{
    struct WosCursorState *state = cursor->state;
    VersionKey version;
    size_t len;

    while (current(state, &version) && !is_past_end(state, version.key)) {
        if (version.ts > state->spec.ts) {
            keep_key(state, version.key);
            version_key_make(&state->seek, state->spec.relation, strbuf_str(&state->key),
                             state->spec.ts, 0);
            rocksdb_iter_next(state->iter);
            if (current(state, &version) && version.ts > state->spec.ts &&
                str_equal(version.key, strbuf_str(&state->key)))
                rocksdb_iter_seek(state->iter, state->seek.ptr, state->seek.len);
            continue;
        }
        keep_key(state, version.key);
        if (is_wanted(state, &version)) {
            const char *row = rocksdb_iter_value(state->iter, &len);

            return give(ctx, cursor, &version, str_make(row, len));
        }
        skip_key(state);
    }
    return at_end(ctx, cursor);
}

/* The iterator stands on the oldest version of a key, or before: to the last key with a row. It is
   left on the newest version of the key before. */
static Status settle_descending(Ctx *ctx, WosCursor *cursor)
{
    struct WosCursorState *state = cursor->state;
    VersionKey version;
    size_t len;

    while (current(state, &version) && !is_past_end(state, version.key)) {
        VersionKey newest = {0};
        bool found = false;

        keep_key(state, version.key);
        do {
            if (version.ts <= state->spec.ts) {
                const char *row = rocksdb_iter_value(state->iter, &len);

                found = is_wanted(state, &version);
                newest = version;
                strbuf_clear(&state->row);
                strbuf_append(&state->row, row, len);
            }
            rocksdb_iter_prev(state->iter);
        } while (current(state, &version) && str_equal(version.key, strbuf_str(&state->key)));
        if (found)
            return give(ctx, cursor, &newest, strbuf_str(&state->row));
    }
    return at_end(ctx, cursor);
}

Status wos_cursor_seek(Ctx *ctx, WosCursor *cursor, Str key, bool has_key)
{
    struct WosCursorState *state = cursor->state;

    rocks_note_seek(state->wos, SEEK_RANGE);
    if (!state->spec.descending) {
        version_key_make(&state->seek, state->spec.relation, key, TIMESTAMP_MAX, 0);
        rocksdb_iter_seek(state->iter, state->seek.ptr, state->seek.len);
        return settle_ascending(ctx, cursor);
    }
    if (has_key) {
        version_key_make(&state->seek, state->spec.relation, key, TIMESTAMP_MAX, 0);
        rocksdb_iter_seek_for_prev(state->iter, state->seek.ptr, state->seek.len);
    } else {
        rocksdb_iter_seek_to_last(state->iter);
    }
    return settle_descending(ctx, cursor);
}

Status wos_cursor_next(Ctx *ctx, WosCursor *cursor)
{
    ASSERT(cursor->valid);
    if (cursor->state->spec.descending)
        return settle_descending(ctx, cursor);
    skip_key(cursor->state);
    return settle_ascending(ctx, cursor);
}

/* --- filling ------------------------------------------------------------------------------- */

struct WosLoader {
    Wos *wos;
    Scope *scope;
    rocksdb_envoptions_t *env_options;
    rocksdb_sstfilewriter_t *writer; /* of the last file, NULL between files */
    ARRAY(char *) paths;
    uint64_t file_bytes;
    bool ingested;
    bool packs_rows;
    bool is_small;
    StrBuf packed;
    StrBuf key;
    StrBuf last; /* relation and key last put: versions of one key stay in one file */
};

Status wos_loader_open(Ctx *ctx, Wos *wos, WosLoader **out)
{
    Scope *scope = scope_open(NULL, "loader");
    WosLoader *loader = scope_new(scope, WosLoader);

    (void)ctx;
    loader->wos = wos;
    loader->scope = scope;
    loader->env_options = rocksdb_envoptions_create();
    strbuf_init_in(&loader->key, scope);
    strbuf_init_in(&loader->last, scope);
    strbuf_init_in(&loader->packed, scope);
    *out = loader;
    return OK;
}

void wos_loader_expect(WosLoader *loader, uint64_t versions, uint64_t bytes)
{
    /* The cache has up to 64 shards of at least 512 kB, and they must fit one with ease. */
    size_t room = MAX(rocksdb_cache_get_capacity(loader->wos->cache) / 128, (size_t)128 << 10);
    uint64_t filter_bytes = 2 * versions, index_bytes = bytes / 100;

    loader->is_small = filter_bytes + index_bytes <= room;
}

void wos_loader_pack_rows(WosLoader *loader)
{
    loader->packs_rows = true;
}

static Status finish_file(Ctx *ctx, WosLoader *loader)
{
    char *error = NULL;

    if (!loader->writer)
        return OK;
    rocksdb_sstfilewriter_finish(loader->writer, &error);
    rocksdb_sstfilewriter_destroy(loader->writer);
    loader->writer = NULL;
    return rocks_check(ctx, loader->wos, error);
}

static Status begin_file(Ctx *ctx, WosLoader *loader)
{
    Wos *wos = loader->wos;
    char *error = NULL;
    char *path = scope_printf(loader->scope, "%s/load-%llu.sst", wos->dir,
                              (unsigned long long)atomic_fetch_add(&wos->files_made, 1));

    loader->writer = rocksdb_sstfilewriter_create(
        loader->env_options, loader->is_small ? wos->small_writer_options : wos->writer_options);
    array_push(loader->scope, &loader->paths, path);
    loader->file_bytes = 0;
    rocksdb_sstfilewriter_open(loader->writer, path, &error);
    return rocks_check(ctx, wos, error);
}

/* Under loader->key. */
static Status put_value(Ctx *ctx, WosLoader *loader, Str row)
{
    Status st = OK;
    char *error = NULL;
    Str prefix = str_make(loader->key.ptr, loader->key.len - VERSION_SUFFIX_BYTES);
    bool same = str_equal(prefix, strbuf_str(&loader->last));
    if (loader->writer && loader->file_bytes >= ROCKS_FILE_BYTES && !same)
        TRY(finish_file(ctx, loader));
    if (!loader->writer)
        TRY(begin_file(ctx, loader));
    rocksdb_sstfilewriter_put(loader->writer, loader->key.ptr, loader->key.len, row.ptr, row.len,
                              &error);
    TRY(rocks_check(ctx, loader->wos, error));
    loader->file_bytes += loader->key.len + row.len;
    if (!same) {
        strbuf_clear(&loader->last);
        strbuf_append(&loader->last, loader->key.ptr, loader->key.len - VERSION_SUFFIX_BYTES);
    }
done:
    return st;
}

Status wos_loader_put(Ctx *ctx, WosLoader *loader, RelationId relation, Str key, Timestamp ts,
                      Str row, bool tombstone)
{
    Status st = OK;
    VersionKind kind = tombstone ? VERSION_TOMBSTONE : VERSION_ROW;

    if (loader->packs_rows && !tombstone)
        TRY(packed_row_make(ctx, &loader->packed, &row, &kind));
    version_key_make(&loader->key, relation, key, ts, (char)kind);
    TRY(put_value(ctx, loader, row));
done:
    return st;
}

Status wos_loader_put_diff(Ctx *ctx, WosLoader *loader, RelationId relation, Str key, Timestamp ts,
                           Str diff)
{
    version_key_make(&loader->key, relation, key, ts, VERSION_DIFF);
    return put_value(ctx, loader, diff);
}

static Status ingest(Ctx *ctx, WosLoader *loader, char **error)
{
    Wos *wos = loader->wos;
    Status st = rocks_enter(ctx, wos);

    if (st != OK)
        return st;
    rocksdb_ingestexternalfileoptions_t *options = rocksdb_ingestexternalfileoptions_create();
    rocksdb_ingestexternalfileoptions_set_move_files(options, 1);
    rocksdb_ingestexternalfileoptions_set_snapshot_consistency(options, 0);
    rocksdb_ingest_external_file_cf(wos->db, wos->families[FAMILY_ROWS],
                                    (const char *const *)loader->paths.data, loader->paths.count,
                                    options, error);
    rocksdb_ingestexternalfileoptions_destroy(options);
    rocks_drop_iterators(wos);
    rocks_leave(wos);
    return OK;
}

Status wos_loader_ingest(Ctx *ctx, WosLoader *loader)
{
    Status st = OK;
    char *error = NULL;

    TRY(finish_file(ctx, loader));
    if (loader->paths.count)
        TRY(ingest(ctx, loader, &error));
    if (error && rocks_reopen(loader->wos, &error))
        TRY(ingest(ctx, loader, &error));
    TRY(rocks_check(ctx, loader->wos, error));
    loader->ingested = true;
done:
    return st;
}

static void remove_quietly(const Wos *wos, const char *path)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (files_unlink(&ctx, wos->options.files, path) != OK)
        error_clear(&ctx); /* swept at the next opening */
    ctx_free(&ctx);
}

void wos_loader_close(WosLoader *loader)
{
    if (!loader)
        return;
    if (loader->writer)
        rocksdb_sstfilewriter_destroy(loader->writer);
    for (uint32_t i = 0; i < loader->paths.count && !loader->ingested; i++)
        remove_quietly(loader->wos, loader->paths.data[i]);
    rocksdb_envoptions_destroy(loader->env_options);
    scope_close(loader->scope);
}

/* A flush that is repeated after a crash may store a version in two forms. */
static bool repeats_version(StrBuf *last, Str key)
{
    key.len--;
    if (str_equal(key, strbuf_str(last)))
        return true;
    strbuf_clear(last);
    strbuf_append_str(last, key);
    return false;
}

Status wos_walk(Ctx *ctx, Wos *wos, WosEach each, void *arg)
{
    rocksdb_iterator_t *iter;
    char *error = NULL;
    StrBuf last = {0}, unpacked = {0};
    Status st = rocks_enter(ctx, wos);

    if (st != OK)
        return st;
    rocksdb_readoptions_t *options = rocksdb_readoptions_create();
    rocksdb_readoptions_set_total_order_seek(options, 1);
    rocksdb_readoptions_set_fill_cache(options, 0);
    rocksdb_readoptions_set_readahead_size(options, 2 << 20);
    iter = rocksdb_create_iterator_cf(wos->db, options, wos->families[FAMILY_ROWS]);
    for (rocksdb_iter_seek_to_first(iter); rocksdb_iter_valid(iter); rocksdb_iter_next(iter)) {
        VersionKey version;
        Str key, row;

        key.ptr = rocksdb_iter_key(iter, &key.len);
        row.ptr = rocksdb_iter_value(iter, &row.len);
        if (!version_key_parse(key.ptr, key.len, &version) || repeats_version(&last, key))
            continue;
        TRY(packed_row_open(ctx, &version, &unpacked, &row));
        if (version.is_diff)
            row = (Str){0};
        TRY(each(ctx, arg, version.relation, version.key, version.ts, row, version.tombstone));
    }
    rocksdb_iter_get_error(iter, &error);
    TRY(rocks_check(ctx, wos, error));
done:
    strbuf_free(&last);
    strbuf_free(&unpacked);
    rocksdb_iter_destroy(iter);
    rocksdb_readoptions_destroy(options);
    rocks_leave(wos);
    return st;
}

Status wos_each_relation(Ctx *ctx, Wos *wos, RelationId first, void (*each)(RelationId relation))
{
    char *error = NULL;
    StrBuf from = {0};
    VersionKey found;
    size_t len;
    Status st = rocks_enter(ctx, wos);

    if (st != OK)
        return st;
    rocksdb_readoptions_t *options = rocksdb_readoptions_create();
    rocksdb_readoptions_set_total_order_seek(options, 1);
    rocksdb_iterator_t *iter =
        rocksdb_create_iterator_cf(wos->db, options, wos->families[FAMILY_ROWS]);
    for (RelationId next = first; next != 0; next = found.relation + 1) {
        version_key_make(&from, next, STR(""), TIMESTAMP_MAX, 0);
        rocksdb_iter_seek(iter, from.ptr, from.len);
        const char *key = rocksdb_iter_valid(iter) ? rocksdb_iter_key(iter, &len) : NULL;
        if (!key || !version_key_parse(key, len, &found))
            break;
        each(found.relation);
    }
    rocksdb_iter_get_error(iter, &error);
    rocksdb_iter_destroy(iter);
    rocksdb_readoptions_destroy(options);
    rocks_leave(wos);
    strbuf_free(&from);
    return rocks_check(ctx, wos, error);
}

static Status write_once(Ctx *ctx, Wos *wos, FillBatch fill, const void *arg, char **error)
{
    Status st = rocks_enter(ctx, wos);

    if (st != OK)
        return st;
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    fill(wos, batch, arg);
    rocksdb_write(wos->db, wos->sync_options, batch, error);
    rocksdb_writebatch_destroy(batch);
    rocks_drop_iterators(wos);
    rocks_leave(wos);
    return OK;
}

Status rocks_write_batch(Ctx *ctx, Wos *wos, FillBatch fill, const void *arg)
{
    Status st = OK;
    char *error = NULL;

    TRY(write_once(ctx, wos, fill, arg, &error));
    if (error && rocks_reopen(wos, &error))
        TRY(write_once(ctx, wos, fill, arg, &error));
    TRY(rocks_check(ctx, wos, error));
done:
    return st;
}

void rocks_range_init(RocksRange *range, RelationId first, RelationId last)
{
    strbuf_init(&range->low);
    strbuf_init(&range->high);
    version_key_make(&range->low, first, STR(""), TIMESTAMP_MAX, 0);
    version_key_make(&range->high, last + 1, STR(""), TIMESTAMP_MAX, 0);
}

void rocks_range_free(RocksRange *range)
{
    strbuf_free(&range->low);
    strbuf_free(&range->high);
}

static void compact_range(Wos *wos, const RocksRange *range)
{
    if (!rocks_try_enter(wos))
        return;
    rocksdb_compactoptions_t *options = rocksdb_compactoptions_create();
    rocksdb_compactoptions_set_bottommost_level_compaction(options, 1 /* if there is a filter */);
    rocksdb_compact_range_cf_opt(wos->db, wos->families[FAMILY_ROWS], options, range->low.ptr,
                                 range->low.len, range->high.ptr, range->high.len);
    rocksdb_compactoptions_destroy(options);
    rocks_leave(wos);
}

void wos_compact(Wos *wos)
{
    compact_range(wos, &(RocksRange){0});
}

void wos_compact_relation(Wos *wos, RelationId relation)
{
    RocksRange range;

    rocks_range_init(&range, relation, relation);
    compact_range(wos, &range);
    rocks_range_free(&range);
}

/* --- meta ---------------------------------------------------------------------------------- */

typedef struct MetaEdits {
    const WosMeta *edits;
    uint32_t count;
} MetaEdits;

static void put_edits(const Wos *wos, rocksdb_writebatch_t *batch, const void *arg)
{
    const MetaEdits *edits = arg;
    rocksdb_column_family_handle_t *meta = wos->families[FAMILY_META];

    for (uint32_t i = 0; i < edits->count; i++) {
        const WosMeta *edit = &edits->edits[i];

        if (edit->remove)
            rocksdb_writebatch_delete_cf(batch, meta, edit->key.ptr, edit->key.len);
        else
            rocksdb_writebatch_put_cf(batch, meta, edit->key.ptr, edit->key.len, edit->value.ptr,
                                      edit->value.len);
    }
}

Status wos_meta_write(Ctx *ctx, Wos *wos, const WosMeta *edits, uint32_t count)
{
    return rocks_write_batch(ctx, wos, put_edits, &(MetaEdits){edits, count});
}

Status wos_meta_get(Ctx *ctx, Scope *scope, Wos *wos, Str key, Str *value, bool *found)
{
    char *error = NULL;
    size_t len = 0;
    Status st = rocks_enter(ctx, wos);

    if (st != OK)
        return st;
    rocksdb_readoptions_t *options = rocksdb_readoptions_create();
    char *bytes = rocksdb_get_cf(wos->db, options, wos->families[FAMILY_META], key.ptr, key.len,
                                 &len, &error);

    rocksdb_readoptions_destroy(options);
    rocks_leave(wos);
    *found = bytes != NULL;
    *value = bytes ? str_copy(scope, str_make(bytes, len)) : str_make(NULL, 0);
    rocksdb_free(bytes);
    TRY(rocks_check(ctx, wos, error));
done:
    return st;
}

Status wos_meta_list(Ctx *ctx, Scope *scope, Wos *wos, Str prefix, Str **keys, uint32_t *count)
{
    ARRAY(Str) list = {0};
    char *error = NULL;
    Status st = rocks_enter(ctx, wos);

    if (st != OK)
        return st;
    rocksdb_readoptions_t *options = rocksdb_readoptions_create();
    rocksdb_iterator_t *iter =
        rocksdb_create_iterator_cf(wos->db, options, wos->families[FAMILY_META]);
    for (rocksdb_iter_seek(iter, prefix.ptr, prefix.len); rocksdb_iter_valid(iter);
         rocksdb_iter_next(iter)) {
        size_t len;
        const char *key = rocksdb_iter_key(iter, &len);

        if (len < prefix.len || memcmp(key, prefix.ptr, prefix.len) != 0)
            break;
        array_push(scope, &list, str_copy(scope, str_make(key, len)));
    }
    rocksdb_iter_get_error(iter, &error);
    TRY(rocks_check(ctx, wos, error));
    *keys = list.data;
    *count = list.count;
done:
    rocksdb_iter_destroy(iter);
    rocksdb_readoptions_destroy(options);
    rocks_leave(wos);
    return st;
}

/* --- figures ------------------------------------------------------------------------------- */

uint64_t rocks_property(Wos *wos, const char *name)
{
    uint64_t value = 0;

    rocksdb_property_int_cf(wos->db, wos->families[FAMILY_ROWS], name, &value);
    return value;
}

uint64_t rocks_level0_files(Wos *wos)
{
    char *text = rocksdb_property_value_cf(wos->db, wos->families[FAMILY_ROWS],
                                           "rocksdb.num-files-at-level0");
    uint64_t count = text ? strtoull(text, NULL, 10) : 0;

    rocksdb_free(text);
    return count;
}

/* "# entries=17; raw key size=…": the number after `name`. */
static uint64_t number_after(const char *text, const char *name)
{
    const char *at = strstr(text, name);

    return at ? strtoull(at + strlen(name), NULL, 10) : 0;
}

void wos_stats(Wos *wos, WosStats *out)
{
    *out = (WosStats){0};
    if (!rocks_try_enter(wos))
        return;
    char *text = rocksdb_property_value_cf(wos->db, wos->families[FAMILY_ROWS],
                                           "rocksdb.aggregated-table-properties");

    *out = (WosStats){
        .files_bytes = rocks_property(wos, "rocksdb.live-sst-files-size"),
        .level0_files = rocks_level0_files(wos),
        .compaction_bytes = rocks_property(wos, "rocksdb.estimate-pending-compaction-bytes"),
    };
    if (text) {
        out->entries = number_after(text, "# entries=");
        out->raw_bytes =
            number_after(text, "raw key size=") + number_after(text, "raw value size=");
        rocksdb_free(text);
    }
    rocks_leave(wos);
}

uint64_t rocks_range_bytes(Wos *wos, const RocksRange *range)
{
    const char *starts[1] = {range->low.ptr};
    const char *limits[1] = {range->high.ptr};
    uint64_t size = 0;
    char *error = NULL;

    if (!rocks_try_enter(wos))
        return 0;
    rocksdb_approximate_sizes_cf(wos->db, wos->families[FAMILY_ROWS], 1, starts, &range->low.len,
                                 limits, &range->high.len, &size, &error);
    rocks_leave(wos);
    if (error)
        size = 0;
    rocksdb_free(error);
    return size;
}

void wos_relation_size(Wos *wos, RelationId relation, uint64_t *rows, uint64_t *bytes)
{
    RocksRange range;
    WosStats stats;

    rocks_range_init(&range, relation, relation);
    uint64_t size = rocks_range_bytes(wos, &range);
    rocks_range_free(&range);
    wos_stats(wos, &stats);
    double share = stats.files_bytes ? (double)size / (double)stats.files_bytes : 0;
    *rows = (uint64_t)(share * (double)stats.entries);
    *bytes = (uint64_t)(share * (double)stats.raw_bytes);
}

Status wos_each_file(Ctx *ctx, Wos *wos, void (*each)(void *arg, const char *name, uint64_t bytes),
                     void *arg)
{
    Status st = rocks_enter(ctx, wos);

    if (st != OK)
        return st;
    const rocksdb_livefiles_t *files = rocksdb_livefiles(wos->db);
    for (int i = 0; i < rocksdb_livefiles_count(files); i++) {
        const char *name = rocksdb_livefiles_name(files, i);

        each(arg, name + (*name == '/'), rocksdb_livefiles_size(files, i));
    }
    rocksdb_livefiles_destroy(files);
    rocks_leave(wos);
    return OK;
}

static int compare_str(const void *a, const void *b)
{
    return str_compare(*(const Str *)a, *(const Str *)b);
}

Status wos_split(Ctx *ctx, Scope *scope, Wos *wos, RelationId relation, Str low, Str high,
                 bool has_high, uint32_t parts_max, Str *bounds, uint32_t *bounds_count)
{
    ARRAY(Str) keys = {0};
    uint32_t kept = 0;
    Status st = rocks_enter(ctx, wos);

    if (st != OK)
        return st;
    const rocksdb_livefiles_t *files = rocksdb_livefiles(wos->db);
    for (int i = 0; i < rocksdb_livefiles_count(files); i++) {
        VersionKey first;
        size_t len;
        const char *bytes = rocksdb_livefiles_smallestkey(files, i, &len);

        if (strcmp(rocksdb_livefiles_column_family_name(files, i), "rows") == 0 &&
            version_key_parse(bytes, len, &first) && first.relation == relation &&
            str_compare(first.key, low) > 0 && (!has_high || str_compare(first.key, high) < 0))
            array_push(scope, &keys, str_copy(scope, first.key));
    }
    rocksdb_livefiles_destroy(files);
    rocks_leave(wos);
    if (keys.count)
        qsort(keys.data, keys.count, sizeof *keys.data, compare_str);
    for (uint32_t part = 1; part < parts_max && keys.count; part++) {
        Str key = keys.data[(uint64_t)keys.count * part / parts_max];

        if (kept == 0 || str_compare(bounds[kept - 1], key) < 0)
            bounds[kept++] = key;
    }
    *bounds_count = kept;
    return OK;
}
