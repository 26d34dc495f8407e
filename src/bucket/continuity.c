// SPDX-License-Identifier: Apache-2.0
//
// Finds out whether a store is older than a data directory, as after it was restored from a copy
// (OBJ-12). The directory notes each version of the head in its lock file. That costs no sync, so a
// power failure can lose the last notes. What the directory cannot do without is therefore looked
// up too: the objects that it has uploaded since the head's newest checkpoint. See bucket_int.h.
#include "bucket/bucket_int.h"

typedef struct Note {
    uint64_t token, counter, check;
} Note;

typedef struct Search {
    Stores *stores;
    ObjectIds ids;
} Search;

void continuity_note_counter(const Bucket *bucket, const Head *head)
{
    Note note = {head->token, head->counter, head->token ^ ~head->counter};
    Ctx ctx = {0};

    if (file_write(&ctx, bucket->lock, &note, sizeof note, 0) != OK)
        error_clear(&ctx); /* a full disk must not end the lease */
    ctx_free(&ctx);
}

void continuity_recall_counter(Bucket *bucket)
{
    LocalState *local = &bucket->local;
    Ctx ctx = {0};
    Note note;

    if (file_read(&ctx, bucket->lock, &note, sizeof note, 0) == OK && note.token == local->token &&
        note.check == (note.token ^ ~note.counter))
        local->counter = MAX(local->counter, note.counter);
    ctx_free(&ctx);
}

static Status look_up(Ctx *ctx, void *arg, uint32_t index)
{
    Status st = OK;
    const Search *self = arg;
    Scope *scope = scope_open(NULL, "object");
    StoreKey key = key_of_object(FOLDER_OBJECTS, self->ids.data[index], "");
    StrBuf byte = {0};
    Store *store;

    TRY(stores_borrow(ctx, scope, self->stores, &store));
    TRY(store->ops->get(ctx, store, key.text, 0, 1, &byte));
done:
    strbuf_free(&byte);
    scope_close(scope);
    return st;
}

/* No collector deletes an object that is not settled (OBJ-5). */
Status continuity_find_missing(Ctx *ctx, Bucket *bucket, bool *out)
{
    Scope *scope = scope_open(NULL, "uploaded objects");
    const Head *head = bucket->head;
    Search search = {.stores = bucket->stores};
    ObjectIds named = {0};

    cache_list_required_objects(bucket->cache, scope, &named); /* OBJ-14 */
    for (uint32_t i = 0; i < named.count; i++) {
        if (named.data[i].group == head->group && !object_id_precedes(named.data[i], head->settled))
            array_push(scope, &search.ids, named.data[i]);
    }
    Status st = stores_each(ctx, search.ids.count, look_up, &search);
    scope_close(scope);
    *out = st == E_UNDEFINED_FILE;
    if (!*out)
        return st;
    error_clear(ctx);
    return OK;
}
