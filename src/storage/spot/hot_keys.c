// SPDX-License-Identifier: Apache-2.0
//
// The list of hot keys that outlives a process: relation ids and keys, sorted so that warming reads
// each file in order. It is only a hint; the rows are read anew.
#include "base/array.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "storage/spot/spot_int.h"
#include "storage/storage_core.h"

#include <stdlib.h>

#define LIST_BYTES_MAX ((size_t)2 << 20)
#define LIST_SHARE     128
#define KEY_OVERHEAD   8
#define HOT_FREQUENCY  2
/* With fewer lookups since the last list there is nothing new to learn. */
#define LOOKUPS_MIN    100
#define WARMED_AT_ONCE 256

typedef struct Selection {
    Scope *scope;
    size_t bytes[ROW_FREQUENCY_MAX +
                 1]; /* by frequency: first what there is, then what may be taken */
    ARRAY(KeyPlace) keys;
} Selection;

static void measure(void *arg, const KeyPlace *at, uint8_t frequency)
{
    if (frequency >= HOT_FREQUENCY)
        ((Selection *)arg)->bytes[frequency] += at->key.len + KEY_OVERHEAD;
}

static void take(void *arg, const KeyPlace *at, uint8_t frequency)
{
    Selection *selection = arg;

    if (selection->bytes[frequency] < at->key.len + KEY_OVERHEAD)
        return;
    selection->bytes[frequency] -= at->key.len + KEY_OVERHEAD;
    array_push(selection->scope, &selection->keys,
               (KeyPlace){at->relation, str_copy(selection->scope, at->key)});
}

static int compare_places(const void *a, const void *b)
{
    const KeyPlace *x = a, *y = b;

    if (x->relation != y->relation)
        return x->relation < y->relation ? -1 : 1;
    return str_compare(x->key, y->key);
}

static uint64_t count_lookups(Spot *spot)
{
    uint64_t lookups = 0;

    for (uint32_t i = 0; i < SPOT_RELATION_BUCKETS; i++) {
        for (const SpotRelation *relation = spot->relations[i]; relation; relation = relation->next)
            lookups += relation->lookups;
    }
    return lookups;
}

bool spot_hot_keys(Storage *storage, StrBuf *out)
{
    Spot *spot = storage->spot;
    size_t room = MIN(LIST_BYTES_MAX, storage->options.memory_limit / LIST_SHARE);
    uint64_t lookups = count_lookups(spot), old_digest = spot->saved_digest;

    if (lookups - spot->saved_lookups < LOOKUPS_MIN)
        return false;
    spot->saved_lookups = lookups;
    Selection selection = {.scope = scope_open(NULL, "hot keys")};
    row_cache_each(spot->cache, measure, &selection);
    for (int i = ROW_FREQUENCY_MAX; i >= HOT_FREQUENCY; i--) {
        selection.bytes[i] = MIN(selection.bytes[i], room);
        room -= selection.bytes[i];
    }
    row_cache_each(spot->cache, take, &selection);
    if (selection.keys.count)
        qsort(selection.keys.data, selection.keys.count, sizeof(KeyPlace), compare_places);
    for (uint32_t i = 0; i < selection.keys.count; i++) {
        bytes_put_u32(out, selection.keys.data[i].relation);
        bytes_put_str(out, selection.keys.data[i].key);
    }
    scope_close(selection.scope);
    if (out->len)
        spot->saved_digest = hash_str(strbuf_str(out));
    return spot->saved_digest != old_digest;
}

Status spot_warm(Ctx *ctx, const Snapshot *snapshot, Str *keys)
{
    Status st = OK;
    ByteReader in = {.rest = *keys};

    for (uint32_t i = 0; i < WARMED_AT_ONCE && in.rest.len; i++) {
        KeyPlace at = {.relation = bytes_take_u32(&in)};
        at.key = bytes_take_str(&in);
        if (in.bad || relation_is_sharded(at.relation))
            FAIL(ctx, E_DATA_CORRUPTED, "the list of hot keys is malformed");
        TRY(spot_fetch(ctx, snapshot, SPOT_WARMING, &at));
    }
    *keys = in.rest;
done:
    return st;
}
