// SPDX-License-Identifier: Apache-2.0
//
// Lookups of one key in RocksDB. Making an iterator visits every file of level 0, which takes as
// long as the lookup itself, so iterators are kept for the next lookups in the same relation. An
// iterator sees and pins the files of its creation, so all are dropped whenever those change
// (WOS-2). Any thread.
#include "storage/wos/rocks_int.h"

#include "base/hash.h"
#include "base/memory.h"
#include "storage/wos/packed_row.h"

struct KeyIterator {
    RelationId relation;
    uint64_t epoch;
    /* Without an upper bound, a seek that misses goes through the range deletions of all later
       relations. */
    StrBuf end;
    StrBuf seek;
    StrBuf unpacked;
    rocksdb_readoptions_t *options;
    rocksdb_iterator_t *iter;
};

/* --- keeping iterators ----------------------------------------------------------------------- */

static KeyIterator *iterator_new(const Wos *wos, RelationId relation)
{
    KeyIterator *self = mem_alloc_zero(sizeof *self);

    self->relation = relation;
    self->epoch = atomic_load(&wos->files_epoch);
    self->options = rocksdb_readoptions_create();
    version_key_make(&self->end, relation + 1, STR(""), TIMESTAMP_MAX, 0);
    rocksdb_readoptions_set_prefix_same_as_start(self->options, 1);
    rocksdb_readoptions_set_iterate_upper_bound(self->options, self->end.ptr, self->end.len);
    self->iter = rocksdb_create_iterator_cf(wos->db, self->options, wos->families[FAMILY_ROWS]);
    return self;
}

/* NULL is allowed. */
static void iterator_free(KeyIterator *self)
{
    if (!self)
        return;
    rocksdb_iter_destroy(self->iter);
    rocksdb_readoptions_destroy(self->options);
    strbuf_free(&self->end);
    strbuf_free(&self->seek);
    strbuf_free(&self->unpacked);
    mem_free(self);
}

/* Threads and relations mostly get different places. */
static KeyIterator *_Atomic *place_of(Wos *wos, RelationId relation)
{
    static _Thread_local char thread_mark;

    return &wos->iterators[(hash_u64((uintptr_t)&thread_mark) + relation) % ROCKS_ITERATORS_MAX];
}

static KeyIterator *take_iterator(Wos *wos, RelationId relation)
{
    KeyIterator *kept = atomic_exchange(place_of(wos, relation), NULL);

    if (kept && kept->relation == relation && kept->epoch == atomic_load(&wos->files_epoch))
        return kept;
    iterator_free(kept);
    return iterator_new(wos, relation);
}

static void return_iterator(Wos *wos, KeyIterator *self, Status st)
{
    KeyIterator *_Atomic *place = place_of(wos, self->relation);
    uint64_t epoch = self->epoch;

    /* It would keep its error, or the block of a large value. */
    if (st != OK || (self->relation & RELATION_OVERFLOW_BIT)) {
        iterator_free(self);
        return;
    }
    iterator_free(atomic_exchange(place, self));
    if (epoch != atomic_load(&wos->files_epoch))
        iterator_free(atomic_exchange(place, NULL));
}

void rocks_drop_iterators(void *arg)
{
    Wos *wos = arg;

    atomic_fetch_add(&wos->files_epoch, 1);
    for (uint32_t i = 0; i < ROCKS_ITERATORS_MAX; i++)
        iterator_free(atomic_exchange(&wos->iterators[i], NULL));
}

/* --- lookups --------------------------------------------------------------------------------- */

typedef struct Lookup {
    RelationId relation;
    Str key;
    Timestamp ts;
    Scope *scope; /* gets the row; NULL: the row is not wanted */
} Lookup;

static Status find_version(Ctx *ctx, const Wos *wos, KeyIterator *iterator, const Lookup *lookup,
                           WosVersion *version, bool *found)
{
    Status st = OK;
    StrBuf *seek = &iterator->seek;
    char *error = NULL;
    VersionKey parsed;
    void *copy;
    size_t len;

    version_key_make(seek, lookup->relation, lookup->key, lookup->ts, 0);
    rocksdb_iter_seek(iterator->iter, seek->ptr, seek->len);
    if (!rocksdb_iter_valid(iterator->iter)) {
        rocksdb_iter_get_error(iterator->iter, &error);
        return rocks_check(ctx, wos, error);
    }
    const char *bytes = rocksdb_iter_key(iterator->iter, &len);
    if (len != seek->len || memcmp(bytes, seek->ptr, len - VERSION_SUFFIX_BYTES) != 0 ||
        !version_key_parse(bytes, len, &parsed))
        return OK;
    *version = (WosVersion){
        .commit_ts = parsed.ts, .tombstone = parsed.tombstone, .is_diff = parsed.is_diff};
    if (lookup->scope) {
        Str row;

        row.ptr = rocksdb_iter_value(iterator->iter, &row.len);
        TRY(packed_row_open(ctx, &parsed, &iterator->unpacked, &row));
        TRY(scope_alloc_data(ctx, lookup->scope, MAX(row.len, (size_t)1), &copy));
        version->row = str_make(row.len ? memcpy(copy, row.ptr, row.len) : copy, row.len);
    }
    *found = true;
done:
    return st;
}

static Status look_up(Ctx *ctx, Wos *wos, const Lookup *lookup, WosVersion *version, bool *found)
{
    Status st = rocks_enter(ctx, wos);

    *found = false;
    if (st != OK)
        return st;
    KeyIterator *iterator = take_iterator(wos, lookup->relation);
    st = find_version(ctx, wos, iterator, lookup, version, found);
    return_iterator(wos, iterator, st);
    rocks_note_seek(wos, SEEK_KEY);
    rocks_leave(wos);
    return st;
}

Status wos_get(Ctx *ctx, Scope *scope, Wos *wos, RelationId relation, Str key, Timestamp ts,
               WosVersion *version, bool *found)
{
    return look_up(ctx, wos, &(Lookup){relation, key, ts, scope}, version, found);
}

Status wos_newest(Ctx *ctx, Wos *wos, RelationId relation, Str key, Timestamp *newest, bool *live)
{
    WosVersion version;
    bool found;
    Status st = look_up(ctx, wos, &(Lookup){relation, key, TIMESTAMP_MAX, NULL}, &version, &found);

    *newest = found ? version.commit_ts : 0;
    *live = found && !version.tombstone;
    return st;
}
