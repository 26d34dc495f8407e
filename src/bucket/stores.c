// SPDX-License-Identifier: Apache-2.0
//
// Clients are made when all are in use, and kept until the end, so that their connections are
// reused. See stores.h.
#include "bucket/stores.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/resources.h"
#include "os/thread.h"

#define RANGE_BYTES    ((size_t)32 << 20)
#define THREADS_MAX    16u
#define CANCEL_POLL_NS INT64_C(20000000)

typedef struct Client {
    struct Client *next;
    Stores *stores;
    Scope *scope;
    Store *store;
} Client;

struct Stores {
    const char *url;
    bool can_patch;
    StoreCounts counts;
    _Atomic(const char *) landmark;
    Mutex mutex;
    Client *idle;
    bool is_turn_taken;
    Condition turn_ended;
};

static void close_clients(void *arg)
{
    Stores *stores = arg;

    for (Client *next; stores->idle; stores->idle = next) {
        next = stores->idle->next;
        scope_close(stores->idle->scope);
    }
    condition_free(&stores->turn_ended);
    mutex_free(&stores->mutex);
}

static Status take(Ctx *ctx, Stores *stores, Client **out)
{
    mutex_lock(&stores->mutex);
    Client *client = *out = stores->idle;
    if (client)
        stores->idle = client->next;
    mutex_unlock(&stores->mutex);
    if (client) {
        client->store->landmark = stores->landmark;
        return OK;
    }
    Scope *scope = scope_open(NULL, "store client");
    client = scope_new(scope, Client);
    *client = (Client){.stores = stores, .scope = scope};
    Status st = store_open(ctx, scope, stores->url, &client->store);
    if (st != OK) {
        scope_close(scope);
        return st;
    }
    client->store->counts = &stores->counts;
    client->store->landmark = stores->landmark;
    *out = client;
    return OK;
}

void stores_set_landmark(Stores *stores, const char *key)
{
    stores->landmark = key;
}

/* NULL allowed. */
static void give_back(void *arg)
{
    Client *client = arg;

    if (!client)
        return;
    client->store->ops->discard(client->store);
    mutex_lock(&client->stores->mutex);
    client->next = client->stores->idle;
    client->stores->idle = client;
    mutex_unlock(&client->stores->mutex);
}

Status stores_open(Ctx *ctx, Scope *scope, const char *url, Stores **out)
{
    Stores *stores = *out = scope_new(scope, Stores);
    Client *client;

    stores->url = !*url || strstr(url, "://") ? url : files_absolute(scope, url);
    mutex_init(&stores->mutex);
    condition_init(&stores->turn_ended);
    scope_defer(scope, close_clients, stores);
    Status st = take(ctx, stores, &client);
    if (st == OK) {
        stores->url = scope_strdup(scope, client->store->location);
        stores->can_patch = client->store->ops->patch_if != NULL;
    }
    give_back(client);
    return st;
}

const char *stores_url(const Stores *stores)
{
    return stores->url;
}

const StoreCounts *stores_counts(const Stores *stores)
{
    return &stores->counts;
}

Status stores_borrow(Ctx *ctx, Scope *scope, Stores *stores, Store **out)
{
    Client *client;
    Status st = take(ctx, stores, &client);

    scope_defer(scope, give_back, client);
    *out = client ? client->store : NULL;
    return st;
}

#define WITH_CLIENT(call)                   \
    Client *client;                         \
    Status st = take(ctx, stores, &client); \
    if (st == OK) {                         \
        Store *store = client->store;       \
        st = (call);                        \
    }                                       \
    give_back(client);                      \
    return st

static Status get_whole(Ctx *ctx, Store *store, const char *key, StrBuf *out)
{
    Status st = OK;
    size_t start = out->len;

    for (size_t offset = 0; st == OK && out->len - start == offset; offset += RANGE_BYTES)
        st = store->ops->get(ctx, store, key, offset, RANGE_BYTES, out);
    return st;
}

Status stores_get(Ctx *ctx, Stores *stores, const char *key, StrBuf *out)
{
    WITH_CLIENT(get_whole(ctx, store, key, out));
}

Status stores_put(Ctx *ctx, Stores *stores, const char *key, Str bytes)
{
    WITH_CLIENT(store->ops->put(ctx, store, key, bytes, true));
}

static Status put_urgently(Ctx *ctx, Store *store, const char *key, Str bytes)
{
    store->is_urgent = true;
    Status st = store->ops->put(ctx, store, key, bytes, true);
    store->is_urgent = false;
    return st;
}

Status stores_put_urgently(Ctx *ctx, Stores *stores, const char *key, Str bytes)
{
    WITH_CLIENT(put_urgently(ctx, store, key, bytes));
}

Status stores_get_tagged(Ctx *ctx, Stores *stores, const char *key, StrBuf *out, StoreTag *tag)
{
    WITH_CLIENT(store->ops->get_tagged(ctx, store, key, out, tag));
}

Status stores_put_if(Ctx *ctx, Stores *stores, const char *key, Str bytes, StoreTag *tag,
                     bool *is_written)
{
    *is_written = false;
    WITH_CLIENT(store->ops->put_if(ctx, store, key, bytes, tag, is_written));
}

bool stores_can_patch(const Stores *stores)
{
    return stores->can_patch;
}

Status stores_patch_if(Ctx *ctx, Stores *stores, const char *key, StorePatch patch,
                       bool *is_written)
{
    ASSERT(stores->can_patch);
    *is_written = false;
    WITH_CLIENT(store->ops->patch_if(ctx, store, key, patch, is_written));
}

Status stores_erase(Ctx *ctx, Stores *stores, const char *key)
{
    WITH_CLIENT(store->ops->erase(ctx, store, key));
}

Status stores_list(Ctx *ctx, Scope *scope, Stores *stores, const char *folder, StoreObjects *out)
{
    WITH_CLIENT(store->ops->list_tree(ctx, scope, store, folder, out));
}

Status stores_sweep_versions(Ctx *ctx, Stores *stores, const char *prefix, bool deletes,
                             StoreVersions *out)
{
    WITH_CLIENT(store->ops->sweep_versions(ctx, store, prefix, deletes, out));
}

File *stores_open_local(Stores *stores, const char *key)
{
    File *file = NULL;

    if (strstr(stores->url, "://") || !resources_is_local_disk(stores->url))
        return NULL;
    char *path = mem_printf("%s/%s", stores->url, key);
    int error = files_os()->ops->open(files_os(), path, FILE_READ | FILE_PARKED, &file);
    mem_free(path);
    return error ? NULL : file;
}

void stores_count_read(Stores *stores, size_t bytes)
{
    stores->counts.requests++;
    stores->counts.received_bytes += bytes;
}

/* --- in turn -------------------------------------------------------------------------------- */

Status stores_begin_turn(Ctx *ctx, Stores *stores)
{
    Status st = OK;

    mutex_lock(&stores->mutex);
    while (stores->is_turn_taken) {
        TRY(ctx_check_cancel(ctx));
        condition_wait_until(&stores->turn_ended, &stores->mutex, clock_mono_ns() + CANCEL_POLL_NS);
    }
    stores->is_turn_taken = true;
done:
    mutex_unlock(&stores->mutex);
    return st;
}

void stores_end_turn(Stores *stores)
{
    mutex_lock(&stores->mutex);
    stores->is_turn_taken = false;
    condition_signal(&stores->turn_ended);
    mutex_unlock(&stores->mutex);
}

/* --- in parallel ---------------------------------------------------------------------------- */

typedef struct Batch {
    uint32_t count;
    StoresEach each;
    void *arg;
    _Atomic uint64_t next;
} Batch;

typedef struct Hand {
    Batch *batch;
    Thread thread;
    Ctx ctx;
} Hand;

static void work(void *arg)
{
    Hand *hand = arg;
    Batch *batch = hand->batch;

    for (uint64_t index; (index = atomic_fetch_add(&batch->next, 1)) < batch->count;) {
        if (ctx_check_cancel(&hand->ctx) != OK ||
            batch->each(&hand->ctx, batch->arg, (uint32_t)index) != OK)
            atomic_store(&batch->next, batch->count);
    }
}

Status stores_each(Ctx *ctx, uint32_t count, StoresEach each, void *arg)
{
    Batch batch = {.count = count, .each = each, .arg = arg};
    uint32_t hands_count = MIN(count, THREADS_MAX);
    Hand hands[THREADS_MAX];

    for (uint32_t i = 0; i < hands_count; i++) {
        hands[i] = (Hand){.batch = &batch, .ctx.cancel = ctx->cancel};
        if (i + 1 == hands_count)
            work(&hands[i]);
        else if (thread_start(ctx, &hands[i].thread, "store request", work, &hands[i]) != OK)
            error_clear(ctx); /* the others do its share */
    }
    for (uint32_t i = 0; i < hands_count; i++) {
        thread_join(&hands[i].thread);
        if (hands[i].ctx.error.status != OK)
            error_adopt(ctx, &hands[i].ctx);
        ctx_free(&hands[i].ctx);
    }
    return ctx->error.status;
}
