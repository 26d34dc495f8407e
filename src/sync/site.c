// SPDX-License-Identifier: Apache-2.0
//
// The calls that read. Replies are pages of bounded size.
// See site.h.
#include "sync/site.h"

#include "base/hash.h"
#include "base/map.h"

#define RANGE_BYTES    (SYNC_PAGE_BYTES / 4)
#define HINTS_PER_ITEM 64u

typedef struct Page {
    SyncStore *store;
    SyncMessage *reply;
    StrBuf position;
    size_t bytes;
    uint32_t visited;
    StrMap *keys;
    /* Where the transaction at hand begins. */
    uint32_t first_item;
    StrBuf first_position;
    /* The range at hand. */
    uint32_t range;
    uint64_t hash;
    Scope *held_scope;
    SyncItems held;
} Page;

static SyncItem copy_item(Scope *scope, const SyncItem *item)
{
    return (SyncItem){.table = item->table,
                      .key = str_copy(scope, item->key),
                      .record = str_copy(scope, item->record)};
}

static bool is_full(const Page *page)
{
    return page->bytes >= SYNC_PAGE_BYTES ||
           page->reply->items.count + page->held.count >= page->store->page_items;
}

static void move_to(Page *page, Str position)
{
    strbuf_clear(&page->position);
    strbuf_append_str(&page->position, position);
}

static Status is_wanted(SyncStore *store, const SyncItem *item, bool *out)
{
    scope_reset(store->scratch);
    *out = item != NULL;
    return item && !store->is_edge ? store->ops->passes_filter(store, item, out) : OK;
}

// --- hinted handoff ------------------------------------------------------------------------------

static void add_item(Page *page, SyncItem item)
{
    SyncItem copy = copy_item(page->store->scope, &item);

    copy.joins = item.joins;
    copy.is_undone = item.is_undone;
    array_push(page->store->scope, &page->reply->items, copy);
    page->bytes += item.key.len + item.record.len;
}

/* The key's newest record, once a page. */
static Status add_newest(Page *page, SyncItem item)
{
    Status st = OK;
    SyncStore *store = page->store;
    bool wanted;

    scope_reset(store->scratch);
    if (strmap_get(page->keys, sync_item_name(store->scratch, &item)))
        return OK;
    TRY(store->ops->get(store, &item, &item.record));
    wanted = item.record.len > 0;
    if (wanted && !store->is_edge)
        TRY(store->ops->passes_filter(store, &item, &wanted));
    if (!wanted)
        return OK;
    add_item(page, (SyncItem){.table = item.table, .key = item.key, .record = item.record});
    strmap_put(page->keys, sync_item_name(store->scope, &item), page);
done:
    return st;
}

static void begin_transaction(Page *page)
{
    page->first_item = page->reply->items.count;
    strbuf_clear(&page->first_position);
    strbuf_append_str(&page->first_position, strbuf_str(&page->position));
}

/* SYNC-4: a page ends between transactions, unless one alone fills it. */
static Status end_within_transaction(Page *page)
{
    SyncMessage *reply = page->reply;

    if (page->first_item == 0) {
        reply->is_cut = reply->items.count > 0 || page->store->request->is_cut;
    } else {
        reply->items.count = page->first_item;
        move_to(page, strbuf_str(&page->first_position));
    }
    return STATUS_ENOUGH;
}

static Status add_hinted(void *arg, Str position, const SyncItem *hint)
{
    Status st = OK;
    Page *page = arg;
    SyncStore *store = page->store;
    bool goes_on = store->is_edge && MIN(position.len, page->position.len) >= SYNC_COMMIT_BYTES &&
                   memcmp(position.ptr, page->position.ptr, SYNC_COMMIT_BYTES) == 0;

    if (!goes_on && store->request->is_cut)
        return STATUS_ENOUGH;
    if (is_full(page) || page->visited++ == store->page_items * HINTS_PER_ITEM)
        return goes_on ? end_within_transaction(page) : STATUS_ENOUGH;
    if (!goes_on)
        begin_transaction(page);
    move_to(page, position);
    strbuf_append_char(&page->position, '\0');
    if (hint && hint->record.len && store->is_edge) {
        SyncItem item = *hint;
        item.joins = page->reply->items.count > page->first_item;
        add_item(page, item);
    } else if (hint) {
        st = add_newest(page, *hint);
        begin_transaction(page);
    }
    return st;
}

/* After a gap the caller must repair. An edge still gives the transactions that it has kept. */
static Status changes(Page *page)
{
    SyncStore *store = page->store;

    move_to(page, store->request->position);
    page->reply->is_expired = str_compare(store->request->position, store->trimmed_position) <= 0;
    if (page->reply->is_expired) {
        move_to(page, store->is_edge ? store->trimmed_position : STR(""));
        if (!store->is_edge) /* it may have expired because a twin of the edge has gone past it */
            return store->request->position.len
                       ? store->ops->keep_hints(store, store->request->position)
                       : OK;
        strbuf_append_char(&page->position, '\0');
    }
    Str position = str_copy(store->scope, strbuf_str(&page->position));
    page->keys = strmap_new(store->scope);
    Status st = store->ops->keep_hints(store, position);
    if (st == OK)
        st = store->ops->scan_hints(store, position, add_hinted, page);
    /* An edge's hints hold values, so its position moves on until the last can be deleted too. */
    if (st == OK && store->is_edge && page->visited == 0 && position.len != store->end_position.len)
        move_to(page, store->end_position);
    page->reply->has_hidden = store->has_hidden;
    return st;
}

// --- anti-entropy --------------------------------------------------------------------------------

static void add_to_hash(Page *page, const SyncItem *item)
{
    page->hash = (uint64_t)hash_xxh128(item->key.ptr, item->key.len, page->hash);
    page->hash = (uint64_t)hash_xxh128(item->record.ptr, item->record.len, page->hash);
    page->bytes += item->key.len + item->record.len;
}

static Str hash_bytes(const Page *page)
{
    return str_make((const char *)&page->hash, sizeof page->hash);
}

/* `end` is empty for the last range. */
static void put_range(Page *page, Str end)
{
    Scope *scope = page->store->scope;

    array_push(scope, &page->reply->items,
               copy_item(scope, &(SyncItem){.key = end, .record = hash_bytes(page)}));
    page->hash = page->bytes = page->visited = 0;
}

static Status add_to_digest(void *arg, Str key, const SyncItem *item)
{
    Page *page = arg;
    bool wanted;
    Status st = is_wanted(page->store, item, &wanted);

    if (st != OK || !wanted)
        return st;
    if (page->visited == page->store->range_items || page->bytes >= RANGE_BYTES)
        put_range(page, key);
    page->visited++;
    add_to_hash(page, item);
    return page->reply->items.count > page->store->page_items / 4 ? STATUS_ENOUGH : OK;
}

static Status digest(Page *page)
{
    SyncStore *store = page->store;
    Status st = store->ops->scan(store, store->request->table, store->request->position,
                                 add_to_digest, page);

    if (st == OK)
        put_range(page, STR(""));
    return st;
}

static void end_range(Page *page)
{
    Scope *scope = page->store->scope;
    bool is_equal =
        str_equal(page->store->request->items.data[page->range++].record, hash_bytes(page));

    for (uint32_t i = 0; i < page->held.count; i++) {
        const SyncItem *item = &page->held.data[i];
        if (is_equal)
            page->bytes -= item->key.len + item->record.len;
        else
            array_push(scope, &page->reply->items, copy_item(scope, item));
    }
    scope_reset(page->held_scope);
    page->held = (SyncItems){0};
    page->hash = 0;
}

static Status compare(void *arg, Str key, const SyncItem *item)
{
    Page *page = arg;
    const SyncItems *ranges = &page->store->request->items;
    bool wanted;
    Status st = is_wanted(page->store, item, &wanted);

    if (st != OK || !wanted)
        return st;
    while (page->range < ranges->count && ranges->data[page->range].key.len &&
           str_compare(ranges->data[page->range].key, key) <= 0)
        end_range(page);
    if (page->range == ranges->count || is_full(page)) {
        move_to(page, key);
        return STATUS_ENOUGH;
    }
    array_push(page->held_scope, &page->held, copy_item(page->held_scope, item));
    add_to_hash(page, item);
    return OK;
}

static Status differ(Page *page)
{
    SyncStore *store = page->store;

    page->held_scope = scope_open(store->scope, "range");
    Status st =
        store->ops->scan(store, store->request->table, store->request->position, compare, page);
    if (page->held.count)
        end_range(page);
    return st;
}

// --- calls ---------------------------------------------------------------------------------------

static Status dispatch(Page *page)
{
    SyncStore *store = page->store;

    switch (store->request->call) {
    case SYNC_HELLO: move_to(page, store->saved); return OK;
    case SYNC_POSITION:
        move_to(page, store->end_position);
        return store->ops->keep_hints(store, store->end_position);
    case SYNC_CHANGES: return changes(page);
    case SYNC_DIGEST: return digest(page);
    case SYNC_DIFFER: return differ(page);
    case SYNC_SAVE: return store->ops->save(store, store->request->position);
    default: return sync_write_items(store, page->reply);
    }
}

Status sync_answer(SyncStore *store, SyncMessage *reply)
{
    const SyncMessage *request = store->request;
    Page page = {.store = store, .reply = reply};
    bool is_valid = (request->call == SYNC_HELLO || request->table < request->tables.count) &&
                    (store->is_edge || request->call < SYNC_SETTLE);

    *reply = (SyncMessage){.call = request->call,
                           .is_compressed = request->is_compressed,
                           .site = store->site,
                           .schema = store->schema};
    for (uint32_t i = 0; i < request->items.count; i++)
        is_valid &= request->items.data[i].table < request->tables.count;
    if (!is_valid)
        return error_raise(store->ctx, E_PROTOCOL_VIOLATION, "invalid sync request");
    Status st = dispatch(&page);
    reply->position = str_copy(store->scope, strbuf_str(&page.position));
    reply->has_more = st == STATUS_ENOUGH;
    strbuf_free(&page.position);
    strbuf_free(&page.first_position);
    return reply->has_more ? OK : st;
}
