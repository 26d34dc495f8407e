// SPDX-License-Identifier: Apache-2.0
//
// Replies are pages of bounded size. A call waits only for its first item's locks, so that it
// forms no deadlock with users. See site.h.
#include "sync/site.h"

#include "base/hash.h"
#include "base/map.h"

#define PAGE_BYTES     ((size_t)256 << 10)
#define RANGE_BYTES    (PAGE_BYTES / 4)
#define HINTS_PER_ITEM 64u

typedef struct Page {
    SyncStore *store;
    SyncMessage *reply;
    StrBuf position;
    size_t bytes;
    uint32_t visited;
    StrMap *keys;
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
    return page->bytes >= PAGE_BYTES ||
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

static Status add_hinted(void *arg, Str position, const SyncItem *hint)
{
    Status st = OK;
    Page *page = arg;
    SyncStore *store = page->store;
    bool wanted;

    if (is_full(page) || page->visited++ == store->page_items * HINTS_PER_ITEM)
        return STATUS_ENOUGH;
    move_to(page, position);
    strbuf_append_char(&page->position, '\0');
    TRY(is_wanted(store, hint, &wanted));
    if (!wanted || !hint ||
        strmap_get(page->keys, hint->key) == &store->request->tables.data[hint->table])
        return OK;
    SyncItem item = *hint;
    TRY(store->ops->get(store, hint, &item.record));
    if (item.record.len == 0)
        return OK;
    item = copy_item(store->scope, &item);
    array_push(store->scope, &page->reply->items, item);
    strmap_put(page->keys, item.key, &store->request->tables.data[hint->table]);
    page->bytes += item.key.len + item.record.len;
done:
    return st;
}

static Status changes(Page *page)
{
    SyncStore *store = page->store;
    Str position = store->request->position;

    page->reply->is_expired = str_compare(position, store->trimmed_position) <= 0;
    if (page->reply->is_expired)
        return OK;
    move_to(page, position);
    page->keys = strmap_new(store->scope);
    Status st = store->ops->keep_hints(store, position);
    return st == OK ? store->ops->scan_hints(store, position, add_hinted, page) : st;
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

// --- writing -------------------------------------------------------------------------------------

static Status merge_item(SyncStore *store, const SyncItem *item, Str own)
{
    Status st = OK;
    SyncChange change = {.item = {.table = item->table, .key = item->key}};
    SyncRecord other;

    TRY(sync_record_decode(store->ctx, store->scratch, own, &change.before));
    TRY(sync_record_decode(store->ctx, store->scratch, item->record, &other));
    change.after = sync_record_merge(store->scratch, &change.before, &other);
    change.item.record = sync_record_encode(store->scratch, &change.after);
    if (str_equal(change.item.record, own))
        return OK;
    if (change.item.record.len == 0)
        FAIL(store->ctx, E_INVALID_BINARY, "two versions of a row supersede each other");
    if (str_equal(change.item.record, item->record))
        change.tag = store->request->tag;
    else /* for its limits */
        TRY(sync_record_decode(store->ctx, store->scratch, change.item.record, &other));
    TRY(store->ops->change(store, &change));
    if (change.after.siblings.count > 1)
        TRY(store->ops->log_conflict(store, &change.item));
done:
    return st;
}

/* Whether the same write could succeed later. */
static bool is_transient(Status st)
{
    static const char *const classes[] = {"08", "25", "40", "53", "55", "57", "58", "72", "XX"};
    bool found = false;

    for (size_t i = 0; i < ARRAY_COUNT(classes); i++)
        found |= strncmp(error_sqlstate(st), classes[i], 2) == 0;
    return found;
}

static Status judge_item(SyncStore *store, const SyncItem *item, Str own, SyncItem *verdict)
{
    Status st = merge_item(store, item, own);
    bool passes;

    if (store->is_edge || (st != OK && is_transient(st)))
        return st;
    if (st != OK) {
        verdict->rejection = str_from(
            scope_printf(store->scope, "%s: %s", error_sqlstate(st), store->ctx->error.message));
        error_clear(store->ctx);
    }
    TRY(store->ops->passes_filter(store, item, &passes));
    verdict->is_replaced = verdict->rejection.len || !passes;
    if (verdict->is_replaced && passes)
        verdict->replacement = str_copy(store->scope, own);
done:
    return st;
}

/* SYNC-2. A record that has changed since it was sent will be sent again. */
static Status settle_item(SyncStore *store, const SyncItem *item, Str own)
{
    Status st = OK;
    SyncChange change = {
        .item = {.table = item->table, .key = item->key, .record = item->replacement},
        .tag = store->request->tag};

    if (item->rejection.len)
        TRY(store->ops->log_conflict(store, item));
    if (!str_equal(own, item->record))
        return OK;
    TRY(sync_record_decode(store->ctx, store->scratch, own, &change.before));
    TRY(sync_record_decode(store->ctx, store->scratch, item->replacement, &change.after));
    TRY(store->ops->change(store, &change));
done:
    return st;
}

static Status write_items(Page *page)
{
    Status st = OK;
    SyncStore *store = page->store;

    for (uint32_t i = 0; i < store->request->items.count && page->bytes < PAGE_BYTES; i++) {
        const SyncItem *item = &store->request->items.data[i];
        SyncItem verdict = {0};
        bool is_granted;
        Str own;
        scope_reset(store->scratch);
        TRY(store->ops->lock(store, item, i == 0, &is_granted));
        if (!is_granted)
            break;
        TRY(store->ops->get(store, item, &own));
        TRY(store->request->call == SYNC_MERGE ? judge_item(store, item, own, &verdict)
                                               : settle_item(store, item, own));
        array_push(store->scope, &page->reply->items, verdict);
        page->bytes += verdict.replacement.len + verdict.rejection.len;
    }
done:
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
    default: return write_items(page);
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
    return reply->has_more ? OK : st;
}
