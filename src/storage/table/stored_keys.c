// SPDX-License-Identifier: Apache-2.0
//
// A filter is made from one scan of its row group's keys in tier 3, and lives in the columnar
// cache. It is never changed. It serves a view as long as that has all later flushes among its
// generations (TABLE-2), and is made again once lookups have paid for another scan.
// See stored_keys.h.
#include "storage/table/stored_keys.h"

#include "base/array.h"
#include "base/hash.h"
#include "storage/storage_core.h"
#include "storage/table/table_int.h"

/* One lookup in tier 3 costs as much as scanning so many keys there, or bytes of their rows. */
#define KEYS_PER_LOOKUP  8u
#define BYTES_PER_LOOKUP 512u
#define LOOKUPS_MIN      16u
/* A group with more keys in tier 3 is about to be moved or purged, and gets no filter. */
#define SCANNED_KEYS_MAX 16384u
/* Each key sets four bits of one word, which gives about 1% of false positives. */
#define KEYS_PER_WORD    4u

typedef struct Filter {
    Timestamp floor;      /* it has the keys with a version above this */
    Timestamp flushed_ts; /* and at or below this */
    /* A Bloom filter, for single keys. */
    uint32_t words_count;
    uint64_t *words;
    /* For ranges: each key's head behind the bytes that all keys of the group share, ascending. */
    size_t shared_bytes;
    uint32_t heads_count;
    uint64_t *heads;
} Filter;

typedef struct Making {
    const StoredKeysQuestion *question;
    uint32_t group;
    uint32_t scanned_count;
    uint64_t scanned_bytes;
    size_t shared_bytes;
    ARRAY(uint64_t) hashes, heads;
} Making;

static uint64_t *word_of(const Filter *filter, uint64_t hash)
{
    return &filter->words[(hash >> 32) * filter->words_count >> 32];
}

static uint64_t bits_of(uint64_t hash)
{
    uint64_t bits = 0;

    for (uint32_t i = 0; i < 4; i++)
        bits |= UINT64_C(1) << (hash >> 6 * i & 63);
    return bits;
}

/* No key of the group is above it. */
static Str group_bound(const RosFile *file, uint32_t group)
{
    return group + 1 == file->groups_count ? file->last_key : file->groups[group + 1].first_key;
}

/* --- making --------------------------------------------------------------------------------- */

static Status scan_keys(Ctx *ctx, Scope *scope, Making *self)
{
    Status st = OK;
    const RosFile *file = self->question->file;
    bool is_last = self->group + 1 == file->groups_count;
    WosCursorSpec spec = {.relation = file->relation,
                          .ts = TIMESTAMP_MAX,
                          .tombstones = true,
                          .keys_only = true,
                          .has_end = true,
                          .end = is_last ? key_behind(scope, file->last_key)
                                         : file->groups[self->group + 1].first_key};
    WosCursor cursor = {0};

    TRY(wos_cursor_open(ctx, self->question->view->wos, &spec, &cursor));
    TRY(wos_cursor_seek(ctx, &cursor, file->groups[self->group].first_key, true));
    while (cursor.valid) {
        if (++self->scanned_count > SCANNED_KEYS_MAX)
            FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "a row group has too many changed rows");
        self->scanned_bytes += cursor.row.len;
        if (cursor.commit_ts > self->question->floor) {
            array_push(scope, &self->hashes, hash_str(cursor.key));
            array_push(scope, &self->heads, ros_key_head(cursor.key, self->shared_bytes));
        }
        TRY(wos_cursor_next(ctx, &cursor));
    }
done:
    wos_cursor_close(&cursor);
    return st;
}

static Status make_filter(Ctx *ctx, void *arg, Scope *scope, Chunk *out)
{
    Status st = OK;
    Making *self = arg;
    const StorageView *view = self->question->view;
    Scope *own = scope_open(NULL, "stored keys");
    Filter *filter = scope_new(scope, Filter);
    const RosFile *file = self->question->file;

    filter->shared_bytes = self->shared_bytes =
        ros_keys_shared(file->groups[self->group].first_key, group_bound(file, self->group));
    filter->floor = self->question->floor;
    mutex_lock(&view->storage->structure_mutex); /* before the scan */
    filter->flushed_ts = MAX(view->storage->flushed_ts, view->stored_ts);
    mutex_unlock(&view->storage->structure_mutex);
    TRY(scan_keys(ctx, own, self));
    filter->words_count = self->hashes.count / KEYS_PER_WORD + 1;
    filter->words = scope_new_array(scope, uint64_t, filter->words_count);
    filter->heads_count = self->heads.count;
    filter->heads = scope_new_array(scope, uint64_t, self->heads.count);
    for (uint32_t i = 0; i < self->hashes.count; i++) {
        *word_of(filter, self->hashes.data[i]) |= bits_of(self->hashes.data[i]);
        filter->heads[i] = self->heads.data[i];
    }
    *out = (Chunk){.values = filter, .is_costly = true};
done:
    scope_close(own);
    return st;
}

/* Counts a lookup that no filter has served. */
static Status count_lookup(Ctx *ctx, const StoredKeysQuestion *question, uint32_t group)
{
    Status st = OK;
    StoredKeys *keys = &question->file->stored_keys[group];
    ColumnCache *cache = question->file->store->cache;
    Making making = {.question = question, .group = group};
    const Chunk *chunk = NULL;

    if (atomic_fetch_add(&keys->lookups, 1) < LOOKUPS_MIN + atomic_load(&keys->price) ||
        atomic_exchange(&keys->is_busy, true))
        return OK;
    if (column_cache_drop(cache, &keys->slot))
        st = column_cache_pin(ctx, cache, &keys->slot, make_filter, &making, &chunk);
    if (chunk)
        column_cache_unpin(chunk);
    /* The lookup itself may need none of what the scan has failed on. */
    if (st != OK && st != STATUS_TO_POOL && st != E_QUERY_CANCELED) {
        error_clear(ctx);
        making.scanned_count = SCANNED_KEYS_MAX;
        st = OK;
    }
    if (st == OK) {
        uint64_t by_bytes = MIN(making.scanned_bytes / BYTES_PER_LOOKUP, (uint64_t)INT32_MAX);

        keys->price = MAX(making.scanned_count / KEYS_PER_LOOKUP, (uint32_t)by_bytes);
        keys->lookups = 0;
    }
    keys->is_busy = false;
    return st;
}

/* --- asking --------------------------------------------------------------------------------- */

static bool may_have_key(const Filter *filter, Str key)
{
    uint64_t hash = hash_str(key), bits = bits_of(hash);

    return (*word_of(filter, hash) & bits) == bits;
}

static bool may_have_range(const Filter *filter, Str low, Str high)
{
    uint64_t least = ros_key_head(low, filter->shared_bytes);
    uint32_t first = 0;

    for (uint32_t end = filter->heads_count; first < end;) {
        uint32_t middle = first + (end - first) / 2;

        if (filter->heads[middle] < least)
            first = middle + 1;
        else
            end = middle;
    }
    return first < filter->heads_count &&
           filter->heads[first] <= ros_key_head(high, filter->shared_bytes);
}

Status stored_keys_ask(Ctx *ctx, const StoredKeysQuestion *question, bool *may_have)
{
    RosFile *file = question->file;
    uint32_t group = ros_file_group_of_key(file, question->key);

    *may_have = true;
    if (group == UINT32_MAX || str_compare(question->end.ptr ? question->end : question->key,
                                           group_bound(file, group)) > 0)
        return OK;
    const Chunk *chunk = column_cache_peek(file->store->cache, &file->stored_keys[group].slot);
    const Filter *filter = chunk ? chunk->values : NULL;
    /* TABLE-2 */
    bool serves = filter && filter->floor <= question->floor &&
                  filter->flushed_ts >= question->view->stored_ts;
    if (serves)
        *may_have = question->end.ptr ? may_have_range(filter, question->key, question->end)
                                      : may_have_key(filter, question->key);
    if (chunk)
        column_cache_unpin(chunk);
    if (!*may_have)
        atomic_fetch_add_explicit(&file->store->counters.store_skips, 1, memory_order_relaxed);
    return serves ? OK : count_lookup(ctx, question, group);
}
