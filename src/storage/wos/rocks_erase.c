// SPDX-License-Identifier: Apache-2.0
//
// Erasure in RocksDB. A compaction reports neither failure nor what it kept, so a walk checks it.
// Keys also lie in RocksDB's manifest and log, which only reopening replaces. See wos.h.
#include "storage/wos/rocks_int.h"

typedef struct Leftovers {
    const WosOptions *options;
    void *moved;
    Timestamp ts, newer_ts;
    RelationId relation;
    StrBuf key;
    bool has_rows, has_tombstones;
} Leftovers;

static Status look_at_version(Ctx *ctx, void *arg, RelationId relation, Str key, Timestamp ts,
                              Str row UNUSED, bool tombstone)
{
    Leftovers *self = arg;
    bool is_same = relation == self->relation && str_equal(key, strbuf_str(&self->key)), in_files;
    Timestamp moved = self->moved ? self->options->moved(self->moved, relation, key, &in_files) : 0;

    self->has_rows |= (is_same && self->newer_ts <= self->ts) || ts <= MIN(moved, self->ts);
    self->has_tombstones |= tombstone && ts <= self->ts;
    self->relation = relation;
    self->newer_ts = ts;
    strbuf_clear(&self->key);
    strbuf_append_str(&self->key, key);
    return ctx_check_cancel(ctx);
}

Status wos_erase_rows(Ctx *ctx, Wos *wos, Timestamp ts, bool *is_done)
{
    const WosOptions *options = &wos->options;

    wos_compact(wos);
    Leftovers found = {.options = options,
                       .moved = options->moved ? options->moved_open(options->moved_arg) : NULL,
                       .ts = ts};
    Status st = wos_walk(ctx, wos, look_at_version, &found);
    if (found.moved)
        options->moved_close(found.moved);
    strbuf_free(&found.key);
    if (st == OK && !found.has_rows)
        wos->bare_ts = ts;
    *is_done = !found.has_rows && !found.has_tombstones;
    return st;
}

Status wos_erase_metadata(Ctx *ctx, Wos *wos, bool *is_done)
{
    Status st = OK;
    char *error = NULL;

    TRY(rocks_enter(ctx, wos));
    rocksdb_compactoptions_t *options = rocksdb_compactoptions_create();
    rocksdb_compactoptions_set_bottommost_level_compaction(options, 2 /* always */);
    rocksdb_compact_range_cf_opt(wos->db, wos->families[FAMILY_META], options, NULL, 0, NULL, 0);
    rocksdb_compactoptions_destroy(options);
    rocks_leave(wos);
    *is_done = rocks_reopen(wos, &error);
done:
    return st;
}
