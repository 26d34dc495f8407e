// SPDX-License-Identifier: Apache-2.0
//
// The conditional write of the state is the commit point. Before it, the new files are written and
// pinned (ICEBERG-1). After it come the metadata file, the smaller pin and the version hint, and
// garbage goes last (ICEBERG-2). So a hint that matches the state shows that only garbage can be
// left to do. See publication.h.
#include "features/iceberg/publication.h"

#include "bucket/control.h"
#include "bucket/member/member.h"

#include "base/hash.h"
#include "base/memory.h"
#include "catalog/table_layout.h"
#include "features/iceberg/draft.h"
#include "features/iceberg/format/metadata.h"
#include "os/clock.h"
#include "os/host.h"

#include <stdlib.h>

#define TURN_POLL_NS   INT64_C(10000000)
/* Readers open a metadata file right after they have learnt its name. */
#define METADATA_FILES 10u

static StoredState *stored_decode(Str bytes)
{
    Scope *scope = scope_open(NULL, "Iceberg state");
    StoredState *stored = scope_new(scope, StoredState);

    stored->scope = scope;
    stored->bytes = str_copy(scope, bytes);
    if (state_decode(scope, stored->bytes, &stored->state))
        return stored;
    scope_close(scope);
    return NULL;
}

static StoredState *stored_new(const PublishedState *state)
{
    StrBuf bytes = {0};

    state_encode(state, &bytes);
    StoredState *stored = stored_decode(strbuf_str(&bytes));
    ASSERT(stored != NULL);
    strbuf_free(&bytes);
    return stored;
}

static void stored_free(StoredState *stored)
{
    if (stored)
        scope_close(stored->scope);
}

static void publication_free(Publication *self)
{
    stored_free(self->shown);
    stored_free(self->next);
    mem_free(self);
}

static void free_all(void *arg)
{
    Publications *all = arg;
    uint64_t table;
    void *each;

    for (uint32_t at = 0; u64map_next(all->by_table, &at, &table, &each);)
        publication_free(each);
    strbuf_free(&all->wanted);
    mutex_free(&all->mutex);
    scope_close(all->scope);
}

bool publications_are_needed(const Node *node)
{
    return node->bucket && node->has_writers && !bucket_is_part(node->bucket);
}

bool publications_are_writable(const Node *node)
{
    return publications_are_needed(node) && !node_is_replica(node) && bucket_group(node->bucket);
}

Publications *publications_new(Node *node)
{
    Publications *all = scope_new(node->scope, Publications);

    all->node = node;
    all->scope = scope_open(NULL, "Iceberg publications");
    all->by_table = u64map_new(all->scope);
    all->catalog_version = UINT64_MAX;
    mutex_init(&all->mutex);
    scope_defer(node->scope, free_all, all);
    return all;
}

TablePlace publications_place(const Publications *all, Oid table)
{
    const Bucket *bucket = all->node->bucket;

    return (TablePlace){str_from(bucket_url(bucket)), bucket_group(bucket), table};
}

static void show(Publications *all, Publication *self, StoredState *stored)
{
    StoredState *before = self->shown;

    mutex_lock(&all->mutex);
    self->shown = stored;
    mutex_unlock(&all->mutex);
    stored_free(before);
}

Publication *publication_get(Turn *turn, Oid table)
{
    Publications *all = turn->all;
    Publication *self = u64map_get(all->by_table, table);

    if (self)
        return self;
    self = mem_alloc(sizeof *self);
    *self = (Publication){.table = table,
                          .shown = stored_new(&(PublishedState){.url = STR("")}),
                          .is_settled = true,
                          .progress.current_us = clock_wall_us()};
    mutex_lock(&all->mutex);
    u64map_put(all->by_table, table, self);
    mutex_unlock(&all->mutex);
    return self;
}

// --- reading ------------------------------------------------------------------------------------

/* A publication is derived data, so one whose state is of no use starts again. */
static void adopt(Turn *turn, Publication *self, Str bytes)
{
    TablePlace place = publications_place(turn->all, self->table);
    StoredState *stored = bytes.len ? stored_decode(bytes) : NULL;
    uint64_t version = stored ? stored->state.version : 0;

    if (!stored || !str_equal(stored->state.url, place.url)) {
        stored_free(stored);
        stored = stored_new(&(PublishedState){.url = place.url, .version = version});
    }
    show(turn->all, self, stored);
    self->is_settled = false;
}

static Status load_state(Turn *turn, Oid table)
{
    TablePlace place = publications_place(turn->all, table);
    StrBuf bytes = {0};
    StoreTag tag;
    Status st = turn->store->ops->get_tagged(turn->ctx, turn->store,
                                             place_state_key(turn->scope, &place), &bytes, &tag);

    if (st == OK) {
        Publication *self = publication_get(turn, table);
        self->tag = tag;
        adopt(turn, self, strbuf_str(&bytes));
    }
    strbuf_free(&bytes);
    return st;
}

static Status load_states(Turn *turn)
{
    Status st = OK;
    Store *store = turn->store;
    const char *folder = place_states_folder(turn->scope, bucket_group(turn->all->node->bucket));
    StoreNames names = {0};
    bool is_writable = publications_are_writable(turn->all->node);

    TRY(store->ops->list(turn->ctx, turn->scope, store, folder, &names));
    for (uint32_t i = 0; i < names.count; i++) {
        Str rest = str_from(names.data[i]);
        Oid table;
        if (table_layout_next_id(&rest, &table) && rest.len == 0)
            TRY(load_state(turn, table));
        else if (is_writable && strstr(names.data[i], STORE_DRAFT_SUFFIX))
            TRY(store->ops->erase(turn->ctx, store,
                                  scope_printf(turn->scope, "%s/%s", folder, names.data[i])));
    }
    turn->all->is_loaded = is_writable;
done:
    return st;
}

Status turn_begin(Ctx *ctx, Publications *all, Turn *out)
{
    Status st = OK;

    *out = (Turn){.ctx = ctx, .all = all};
    while (atomic_exchange(&all->is_turn_taken, true))
        TRY(host_sleep_until(ctx, clock_mono_ns() + TURN_POLL_NS));
    out->scope = scope_open(NULL, "Iceberg turn");
    TRY(bucket_client(ctx, out->scope, all->node->bucket, &out->store));
    if (!all->is_loaded)
        TRY(load_states(out));
done:
    return st;
}

void turn_end(Turn *turn)
{
    if (!turn->scope)
        return;
    scope_close(turn->scope);
    turn->all->is_turn_taken = false;
}

// --- the pin ------------------------------------------------------------------------------------

static void add_objects(Scope *scope, const StoredState *stored, ObjectIds *out)
{
    for (uint32_t i = 0; stored && i < stored->state.files.count; i++) {
        const FileName *name = &stored->state.files.data[i].name;
        if (name->kind == KIND_COLUMNS)
            array_push(scope, out, file_object(name));
    }
    for (uint32_t i = 0; stored && i < stored->state.retired.count; i++) {
        const FileName *name = &stored->state.retired.data[i].name;
        if (name->kind == KIND_COLUMNS)
            array_push(scope, out, file_object(name));
    }
}

static int compare_objects(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(ObjectId));
}

/* Pins the column files of every state that the store may have. */
static Status pin_objects(Turn *turn)
{
    Status st = OK;
    Publications *all = turn->all;
    Scope *scope = scope_open(NULL, "Iceberg pin");
    ObjectIds ids = {0};
    uint32_t count = 0;
    uint64_t table;
    void *each;

    for (uint32_t at = 0; u64map_next(all->by_table, &at, &table, &each);) {
        add_objects(scope, ((Publication *)each)->shown, &ids);
        add_objects(scope, ((Publication *)each)->next, &ids);
    }
    if (ids.count)
        qsort(ids.data, ids.count, sizeof *ids.data, compare_objects);
    for (uint32_t i = 0; i < ids.count; i++) {
        if (count == 0 || compare_objects(&ids.data[count - 1], &ids.data[i]) != 0)
            ids.data[count++] = ids.data[i];
    }
    uint128_t hash = count ? hash_xxh128(ids.data, count * sizeof *ids.data, 0) : 1;
    if (hash == all->pinned_hash)
        goto done;
    all->pinned_hash = 0;
    TRY(bucket_pin(turn->ctx, all->node->bucket, PIN_ICEBERG, ids.data, count));
    all->pinned_hash = hash;
done:
    scope_close(scope);
    return st;
}

// --- writing ------------------------------------------------------------------------------------

/* If an earlier owner of the branch has written last, its state replaces both of ours. */
static Status store_state(Turn *turn, Scope *scope, Publication *self)
{
    Status st = OK;
    Ctx *ctx = turn->ctx;
    Store *store = turn->store;
    TablePlace place = publications_place(turn->all, self->table);
    const char *key = place_state_key(scope, &place);
    StrBuf found = {0};
    bool is_written;

    for (int attempts = 0;;) {
        st = store->ops->put_if(ctx, store, key, self->next->bytes, &self->tag, &is_written);
        if (st == OK)
            break;
        TRY(control_retry(ctx, st, key, &attempts));
    }
    if (!is_written) {
        StoreTag tag;
        TRY(store->ops->get_tagged(ctx, store, key, &found, &tag));
        self->tag = tag;
    }
    if (is_written || str_equal(strbuf_str(&found), self->next->bytes))
        goto done;
    stored_free(self->next);
    self->next = NULL;
    adopt(turn, self, strbuf_str(&found));
    FAIL(ctx, E_OBJECT_IN_USE, "another server has changed \"%s\" in the object store", key);
done:
    strbuf_free(&found);
    return st;
}

static Status store_metadata(Turn *turn, Scope *scope, Oid table, const PublishedState *state)
{
    TablePlace place = publications_place(turn->all, table);
    StrBuf json = {0};

    if (state->snapshots.count == 0)
        return OK;
    metadata_put_table(&json, &place, state);
    Status st = draft_put(turn->ctx, turn->store, place_metadata_key(scope, &place, state->version),
                          strbuf_str(&json));
    strbuf_free(&json);
    return st;
}

static void keep_key(StrMap *keys, const char *key)
{
    strmap_put(keys, str_from(key), keys);
}

static StrMap *needed_keys(Scope *scope, const TablePlace *place, const PublishedState *state)
{
    StrMap *keys = strmap_new(scope);

    if (state->snapshots.count == 0)
        return keys;
    keep_key(keys, place_hint_key(scope, place));
    for (uint64_t back = 0; back < METADATA_FILES; back++) {
        if (state->version >= state->snapshots.data[0].list.version + back)
            keep_key(keys, place_metadata_key(scope, place, state->version - back));
    }
    for (uint32_t i = 0; i < state->snapshots.count; i++)
        keep_key(keys, place_file_key(scope, place, &state->snapshots.data[i].list));
    for (uint32_t i = 0; i < ROLES_COUNT; i++)
        keep_key(keys, place_file_key(scope, place, &state->manifests[i].name));
    for (uint32_t i = 0; i < state->files.count; i++)
        keep_key(keys, place_file_key(scope, place, &state->files.data[i].name));
    for (uint32_t i = 0; i < state->retired.count; i++)
        keep_key(keys, place_file_key(scope, place, &state->retired.data[i].name));
    return keys;
}

/* The version in a file's name; 0 if it has none. */
static uint64_t version_of(const char *key)
{
    const char *name = strrchr(key, '/') + 1;
    uint64_t version = 0;

    for (name += *name == 'v'; *name >= '0' && *name <= '9'; name++)
        version = version * 10 + (uint64_t)(*name - '0');
    return version;
}

/* Files of later versions are left to the next commit, since they may belong to a server that has
   taken the branch over. */
static Status sweep(Turn *turn, Scope *scope, const Publication *self)
{
    Status st = OK;
    Store *store = turn->store;
    TablePlace place = publications_place(turn->all, self->table);
    const PublishedState *state = &self->shown->state;
    StrMap *needed = needed_keys(scope, &place, state);
    StoreObjects objects = {0};

    TRY(store->ops->list_tree(turn->ctx, scope, store, place_folder(scope, &place), &objects));
    for (uint32_t i = 0; i < objects.count; i++) {
        const char *key = objects.data[i].key;
        TRY(ctx_check_cancel(turn->ctx));
        if (state->snapshots.count == 0 ||
            (!strmap_get(needed, str_from(key)) && version_of(key) <= state->version))
            TRY(store->ops->erase(turn->ctx, store, key));
    }
done:
    return st;
}

static Status announce(Turn *turn, Scope *scope, Publication *self)
{
    Status st = OK;
    Store *store = turn->store;
    TablePlace place = publications_place(turn->all, self->table);
    const PublishedState *state = self->next ? &self->next->state : &self->shown->state;
    const char *key = place_hint_key(scope, &place);
    const char *hint = scope_printf(scope, "%llu", (unsigned long long)state->version);
    StrBuf found = {0};
    StoreTag tag;

    if (!self->next && state->snapshots.count) {
        TRY(store->ops->get_tagged(turn->ctx, store, key, &found, &tag));
        if (str_is(strbuf_str(&found), hint))
            goto done;
    }
    TRY(store_metadata(turn, scope, self->table, state));
    if (self->next)
        show(turn->all, self, self->next);
    self->next = NULL;
    TRY(pin_objects(turn));
    if (state->snapshots.count)
        TRY(draft_put(turn->ctx, store, key, str_from(hint)));
    else
        TRY(store->ops->erase(turn->ctx, store, key));
done:
    strbuf_free(&found);
    return st;
}

Status publication_settle(Turn *turn, Publication *self)
{
    Status st = OK;

    if (self->is_settled)
        return OK;
    Scope *scope = scope_open(NULL, "Iceberg commit");
    if (self->next)
        TRY(store_state(turn, scope, self));
    TRY(announce(turn, scope, self));
    TRY(sweep(turn, scope, self));
    self->is_settled = true;
done:
    scope_close(scope);
    return st;
}

Status publication_commit(Turn *turn, Publication *self, const PublishedState *state)
{
    Status st = OK;

    ASSERT(self->next == NULL);
    self->is_settled = false;
    self->next = stored_new(state);
    if (self->next->bytes.len > STORE_SMALL_BYTES_MAX)
        FAIL(turn->ctx, E_PROGRAM_LIMIT_EXCEEDED, "the table has too many files and snapshots");
    TRY(pin_objects(turn));
    return publication_settle(turn, self);
done:
    stored_free(self->next);
    self->next = NULL;
    return st;
}

static Status commit_empty(Turn *turn, Publication *self)
{
    PublishedState empty = {.url = publications_place(turn->all, self->table).url,
                            .version = self->shown->state.version + 1};

    return publication_commit(turn, self, &empty);
}

Status publication_prepare(Turn *turn, Publication *self)
{
    Status st = publication_settle(turn, self);

    return st == OK && !*self->tag.text ? commit_empty(turn, self) : st;
}

Status publication_withdraw(Turn *turn, Publication *self)
{
    Status st = publication_settle(turn, self);

    return st == OK && self->shown->state.snapshots.count ? commit_empty(turn, self) : st;
}

Status publication_drop(Turn *turn, Publication *self)
{
    Status st = OK;
    Publications *all = turn->all;
    TablePlace place = publications_place(all, self->table);

    TRY(publication_withdraw(turn, self));
    TRY(turn->store->ops->erase(turn->ctx, turn->store, place_state_key(turn->scope, &place)));
    mutex_lock(&all->mutex);
    u64map_remove(all->by_table, self->table);
    mutex_unlock(&all->mutex);
    publication_free(self);
done:
    return st;
}
