// SPDX-License-Identifier: Apache-2.0
//
// The calls that write: a site merges transactions or rejects them, and an edge acts on the
// centre's verdicts. A call waits for one lock at a time while it holds no other, so that it forms
// no deadlock with users. See site.h.
#include "sync/site.h"

#include "base/map.h"

#define DEPENDS "40000: it builds on a rejected write"

typedef struct Call {
    SyncStore *store;
    SyncMessage *reply;
    size_t bytes;
    StrMap *rejected;    /* the items' names */
    StrMap *conflicting; /* an item by its name */
} Call;

/* Whether the same write could succeed later. */
static bool is_transient(Status st)
{
    static const char *const classes[] = {"08", "25", "40", "53", "55", "57", "58", "72", "XX"};
    bool found = false;

    for (size_t i = 0; i < ARRAY_COUNT(classes); i++)
        found |= strncmp(error_sqlstate(st), classes[i], 2) == 0;
    return found;
}

/* Turns a lasting error into the text of a rejection. */
static Status take_rejection(SyncStore *store, Status st, Str *out)
{
    if (st == OK || is_transient(st))
        return st;
    *out = str_from(scope_printf(store->scope, "%s: %s", error_code(&store->ctx->error),
                                 store->ctx->error.message));
    error_clear(store->ctx);
    return OK;
}

/* All locks or none. The lock that was busy is waited for first in the next attempt. */
static Status lock_all(SyncStore *store, SyncItems items, bool waits, bool *is_granted)
{
    Status st = OK;
    uint32_t first = 0;

    do {
        uint32_t at = first;
        *is_granted = true;
        store->ops->begin(store);
        for (uint32_t i = 0; st == OK && *is_granted && i < items.count; i++) {
            at = (first + i) % items.count;
            scope_reset(store->scratch);
            st = store->ops->lock(store, &items.data[at], waits && i == 0, is_granted);
        }
        store->ops->end(store, st != OK || !*is_granted);
        first = at;
    } while (st == OK && waits && !*is_granted);
    return st;
}

// --- merging -------------------------------------------------------------------------------------

/* out->item.record is empty if the item changes nothing. */
static Status merge_records(SyncStore *store, const SyncItem *item, SyncChange *out)
{
    Status st = OK;
    SyncRecord other;
    Str own;

    scope_reset(store->scratch);
    *out = (SyncChange){.item = {.table = item->table, .key = item->key}};
    TRY(store->ops->get(store, item, &own));
    TRY(sync_record_decode(store->ctx, store->scratch, own, &out->before));
    TRY(sync_record_decode(store->ctx, store->scratch, item->record, &other));
    out->after = sync_record_merge(store->scratch, &out->before, &other);
    Str merged = sync_record_encode(store->scratch, &out->after);
    if (str_equal(merged, own))
        return OK;
    if (merged.len == 0)
        FAIL(store->ctx, E_INVALID_BINARY, "two versions of a row supersede each other");
    out->item.record = merged;
    if (str_equal(merged, item->record))
        out->tag = store->request->tag;
    else /* for its limits */
        TRY(sync_record_decode(store->ctx, store->scratch, merged, &other));
done:
    return st;
}

/* Why the transaction cannot be taken, whatever it writes; else empty. */
static Str find_doom(const Call *call, SyncItems items)
{
    bool depends = false;

    for (const SyncItem *item = items.data; item < items.data + items.count; item++) {
        if (item->rejection.len)
            return item->rejection;
        depends |= item->is_undone ||
                   (strmap_count(call->rejected) &&
                    strmap_get(call->rejected, sync_item_name(call->store->scratch, item)));
    }
    return depends ? STR(DEPENDS) : STR("");
}

/* SYNC-4. A transaction that changes nothing was accepted before, and stays so. */
static Status merge_transaction(Call *call, SyncItems items, Str *rejection)
{
    Status st = OK;
    SyncStore *store = call->store;
    Str doom = find_doom(call, items);
    SyncChange change;

    store->ops->begin(store);
    for (SyncItem *item = items.data; item < items.data + items.count; item++) {
        TRY(merge_records(store, item, &change));
        if (change.item.record.len == 0)
            continue;
        *rejection = doom;
        if (doom.len)
            break;
        TRY(store->ops->change(store, &change));
        if (change.after.siblings.count > 1)
            strmap_put(call->conflicting, sync_item_name(store->scope, item), item);
    }
done:
    store->ops->end(store, st != OK);
    return take_rejection(store, st, rejection);
}

static Status judge_item(Call *call, SyncItem item, SyncItem *verdict)
{
    Status st = OK;
    SyncStore *store = call->store;
    bool passes;

    scope_reset(store->scratch);
    if (verdict->rejection.len && !item.is_undone) /* what follows its replacement is sound */
        strmap_put(call->rejected, sync_item_name(store->scope, &item), call);
    TRY(store->ops->get(store, &item, &item.record));
    TRY(store->ops->passes_filter(store, &item, &passes));
    verdict->is_replaced = verdict->rejection.len || !passes;
    verdict->is_omitted = verdict->is_replaced && passes && call->bytes > SYNC_RECORD_BYTES_MAX;
    if (verdict->is_replaced && passes && !verdict->is_omitted)
        verdict->replacement = str_copy(store->scope, item.record);
done:
    return st;
}

static Status judge_transaction(Call *call, SyncItems items)
{
    Status st = OK;
    Str rejection = {0};

    TRY(merge_transaction(call, items, &rejection));
    for (uint32_t i = 0; i < items.count; i++) {
        SyncItem verdict = {.rejection = rejection};
        if (!call->store->is_edge)
            TRY(judge_item(call, items.data[i], &verdict));
        array_push(call->store->scope, &call->reply->items, verdict);
        call->bytes += verdict.replacement.len + verdict.rejection.len;
    }
done:
    return st;
}

/* Once for each key, however many transactions of the request have written it. */
static Status log_conflicts(const Call *call)
{
    Status st = OK;
    SyncStore *store = call->store;
    SyncRecord record;
    void *found;
    Str name;

    for (uint32_t at = 0; strmap_next(call->conflicting, &at, &name, &found);) {
        SyncItem item = {.table = ((SyncItem *)found)->table, .key = ((SyncItem *)found)->key};
        scope_reset(store->scratch);
        TRY(store->ops->get(store, &item, &item.record));
        TRY(sync_record_decode(store->ctx, store->scratch, item.record, &record));
        if (record.siblings.count > 1)
            TRY(store->ops->log_conflict(store, &item));
    }
done:
    return st;
}

// --- settling ------------------------------------------------------------------------------------

static Status replace(SyncStore *store, const SyncItem *own, Str replacement)
{
    Status st = OK;
    SyncChange change = {.item = {.table = own->table, .key = own->key, .record = replacement}};

    store->ops->begin(store);
    TRY(sync_record_decode(store->ctx, store->scratch, own->record, &change.before));
    TRY(sync_record_decode(store->ctx, store->scratch, replacement, &change.after));
    if (!str_equal(own->record, replacement))
        TRY(store->ops->change(store, &change));
done:
    store->ops->end(store, st != OK);
    return st;
}

/* SYNC-2. An accepted record stays if it has changed since, as it will be sent again. A rejected
   one takes the later writes of its key along. The verdict says if the edge cannot take the
   replacement; it then gives up the row until a repair. */
static Status settle_item(SyncStore *store, const SyncItem *item, SyncItem *verdict)
{
    Status st = OK;
    SyncItem own = {.table = item->table, .key = item->key, .rejection = STR(DEPENDS)};

    scope_reset(store->scratch);
    if (item->rejection.len)
        TRY(store->ops->log_conflict(store, item));
    TRY(store->ops->get(store, item, &own.record));
    bool has_changed = !str_equal(own.record, item->record);
    if (item->is_undone || (has_changed && item->rejection.len == 0))
        return OK;
    if (has_changed && own.record.len)
        TRY(store->ops->log_conflict(store, &own));
    if (item->rejection.len)
        TRY(store->ops->undo_hints(store, item));
    TRY(take_rejection(store, replace(store, &own, item->replacement), &verdict->rejection));
    if (verdict->rejection.len)
        TRY(replace(store, &own, STR("")));
done:
    return st;
}

static Status settle_transaction(const Call *call, SyncItems items)
{
    Status st = OK;

    for (uint32_t i = 0; i < items.count; i++) {
        SyncItem verdict = {0};
        TRY(settle_item(call->store, &items.data[i], &verdict));
        array_push(call->store->scope, &call->reply->items, verdict);
    }
done:
    return st;
}

Status sync_write_items(SyncStore *store, SyncMessage *reply)
{
    Status st = OK;
    const SyncItems *all = &store->request->items;
    Call call = {store, reply, 0, strmap_new(store->scope), strmap_new(store->scope)};

    for (uint32_t at = 0; at < all->count && call.bytes < SYNC_PAGE_BYTES;
         at = reply->items.count) {
        SyncItems items = {.data = all->data + at, .count = sync_transaction_end(all, at) - at};
        bool is_granted;
        TRY(lock_all(store, items, at == 0, &is_granted));
        if (!is_granted)
            break;
        TRY(store->request->call == SYNC_MERGE ? judge_transaction(&call, items)
                                               : settle_transaction(&call, items));
    }
    TRY(log_conflicts(&call));
done:
    return st;
}
