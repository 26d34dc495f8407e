// SPDX-License-Identifier: Apache-2.0
//
// The cursors are saved at the edge after the pages that they cover (SYNC-1). A repair notes the
// end of the hints first, so these have whatever changes behind it. See link.h.
#include "sync/link.h"

#include "base/hash.h"
#include "base/map.h"

/* Format 1 has no `needs`, and is read only for the edge's position. */
#define STATE_FORMAT 2u
#define NO_TABLE     UINT32_MAX

enum { NEEDS_NOTHING, NEEDS_REPAIR, IS_STUCK };

static void assign(StrBuf *to, Str from)
{
    strbuf_clear(to);
    strbuf_append_str(to, from);
}

/* SYNC-3: the centre never forgets a record, so its id can be the tag at the edge. */
static Status ask(SyncLink *self, SyncSide side, SyncMessage request, SyncMessage *reply)
{
    Status st = OK;

    request.tables = self->tables;
    request.site = self->sites[!side];
    request.tag = side == SIDE_EDGE ? request.site : self->tag;
    request.is_compressed = side == SIDE_CENTRE;
    TRY(self->call(self, side, &request, reply));
    self->schemas[side] = reply->schema;
    if (request.call != SYNC_HELLO && reply->site != self->sites[side])
        FAIL(self->ctx, E_CONNECTION_FAILURE, "the site has been restored or replaced");
    if ((request.call == SYNC_MERGE || request.call == SYNC_SETTLE) &&
        (reply->items.count == 0 || reply->items.count > request.items.count))
        FAIL(self->ctx, E_PROTOCOL_VIOLATION, "invalid sync reply");
    self->sites[side] = reply->site;
done:
    return st;
}

static void repair_all(const SyncLink *self, SyncCursor *cursor)
{
    strbuf_clear(&cursor->needs);
    for (uint32_t i = 0; i < self->tables.count; i++)
        strbuf_append_char(&cursor->needs, NEEDS_REPAIR);
    cursor->table = NO_TABLE;
    strbuf_clear(&cursor->key);
}

/* The edge's position holds for any centre and selection: its transactions are sent once. */
static void load(SyncLink *self, Str saved)
{
    ByteReader state = {.rest = saved};
    uint8_t format = bytes_take_u8(&state);
    bool is_same = bytes_take_u64(&state) == self->signature && format == STATE_FORMAT;

    state.bad |= format > STATE_FORMAT;
    for (SyncCursor *cursor = self->cursors; cursor < self->cursors + 2; cursor++) {
        assign(&cursor->position, bytes_take_str(&state));
        cursor->table = bytes_take_u32(&state);
        assign(&cursor->key, bytes_take_str(&state));
        state.bad |= !is_same;
        assign(&cursor->needs, bytes_take_str(&state));
        if (state.bad || cursor->needs.len != self->tables.count)
            repair_all(self, cursor);
    }
}

Status sync_link_start(SyncLink *self, uint64_t selection)
{
    Status st = OK;
    SyncMessage reply;

    TRY(ask(self, SIDE_CENTRE, (SyncMessage){.call = SYNC_HELLO}, &reply));
    TRY(ask(self, SIDE_EDGE, (SyncMessage){.call = SYNC_HELLO}, &reply));
    if (self->sites[SIDE_EDGE] == self->sites[SIDE_CENTRE])
        FAIL(self->ctx, E_NOT_IN_PREREQUISITE_STATE,
             "the edge's directory is a file copy of the centre's; use a backup instead");
    self->signature = (uint64_t)hash_xxh128(self->sites, sizeof self->sites, selection);
    self->saved_hash = hash_str(reply.position);
    load(self, reply.position);
    /* The centre may refuse this position, and must do so before the edge sends anything. */
    Str position = strbuf_str(&self->cursors[SIDE_CENTRE].position);
    if (position.len && self->tables.count)
        TRY(ask(self, SIDE_CENTRE, (SyncMessage){.call = SYNC_CHANGES, .position = position},
                &reply));
done:
    return st;
}

static Status save(SyncLink *self)
{
    StrBuf state = {0};
    SyncMessage reply;

    bytes_put_u8(&state, STATE_FORMAT);
    bytes_put_u64(&state, self->signature);
    for (const SyncCursor *cursor = self->cursors; cursor < self->cursors + 2; cursor++) {
        bytes_put_str(&state, strbuf_str(&cursor->position));
        bytes_put_u32(&state, cursor->table);
        bytes_put_str(&state, strbuf_str(&cursor->key));
        bytes_put_str(&state, strbuf_str(&cursor->needs));
    }
    uint64_t hash = hash_str(strbuf_str(&state));
    Status st = hash == self->saved_hash
                    ? OK
                    : ask(self, SIDE_EDGE,
                          (SyncMessage){.call = SYNC_SAVE, .position = strbuf_str(&state)}, &reply);
    self->saved_hash = hash;
    strbuf_free(&state);
    return st;
}

// --- delivering ----------------------------------------------------------------------------------

static void note_failures(SyncLink *self, const SyncItem *sent, SyncItems verdicts)
{
    for (uint32_t i = 0; i < verdicts.count; i++) {
        if (verdicts.data[i].rejection.len == 0)
            continue;
        self->cursors[SIDE_CENTRE].needs.ptr[sent[i].table] = IS_STUCK;
        self->note_table(self, sent[i].table, verdicts.data[i].rejection);
    }
}

static void mark_undone(const SyncLink *self, const StrMap *undone, SyncItem *item)
{
    item->is_undone |=
        strmap_count(undone) && strmap_get(undone, sync_item_name(self->scope, item));
}

/* `undone` collects the keys that the edge has replaced since it read the page. */
static Status settle(SyncLink *self, const SyncItem *sent, SyncItems verdicts, StrMap *undone)
{
    Status st = OK;
    SyncMessage request = {.call = SYNC_SETTLE}, reply;
    bool forgets = false;

    for (uint32_t i = 0; i < verdicts.count; i++) {
        SyncItem item = sent[i];
        forgets |= item.is_undone || verdicts.data[i].is_replaced;
        if (!verdicts.data[i].is_replaced)
            continue;
        item.replacement = verdicts.data[i].replacement;
        item.rejection = verdicts.data[i].rejection;
        mark_undone(self, undone, &item);
        array_push(self->scope, &request.items, item);
        if (item.rejection.len && !item.is_undone)
            strmap_put(undone, sync_item_name(self->scope, &item), self);
        self->rejections += item.rejection.len > 0;
        if (verdicts.data[i].is_omitted) {
            sync_link_repair(self, item.table);
            TRY(save(self));
        }
    }
    self->tag += forgets; /* SYNC-3 */
    while (request.items.count) {
        TRY(ask(self, SIDE_EDGE, request, &reply));
        note_failures(self, request.items.data, reply.items);
        request.items.data += reply.items.count;
        request.items.count -= reply.items.count;
    }
done:
    return st;
}

/* A site that takes few items at once is offered fewer. */
static Status deliver(SyncLink *self, SyncSide to, SyncItems items)
{
    Status st = OK;
    StrMap *undone = strmap_new(self->scope);
    SyncMessage reply;

    for (uint32_t at = 0, size = items.count; at < items.count; size = 2 * reply.items.count) {
        uint32_t end = sync_transaction_end(&items, MIN(at + size, items.count) - 1);
        SyncItems part = {.data = items.data + at, .count = end - at};
        for (uint32_t i = 0; i < part.count; i++)
            mark_undone(self, undone, &part.data[i]);
        TRY(ask(self, to, (SyncMessage){.call = SYNC_MERGE, .items = part}, &reply));
        if (to == SIDE_CENTRE)
            TRY(settle(self, part.data, reply.items, undone));
        else
            note_failures(self, part.data, reply.items);
        at += reply.items.count;
    }
    self->records[!to] += items.count;
done:
    return st;
}

// --- transactions that are longer than a page ----------------------------------------------------

typedef struct LongTransaction {
    Scope *scope;      /* outlives the pages */
    Str rejection;     /* the centre's first */
    bool has_replaced; /* some verdict needs settling */
    uint32_t items_count;
    StrBuf position; /* after the last page */
} LongTransaction;

static Status offer_page(SyncLink *self, LongTransaction *txn, SyncItems items)
{
    Status st = OK;
    SyncMessage reply;

    txn->items_count += items.count;
    while (items.count && txn->rejection.len == 0) {
        TRY(ask(self, SIDE_CENTRE, (SyncMessage){.call = SYNC_MERGE, .items = items}, &reply));
        for (uint32_t i = 0; i < reply.items.count; i++) {
            txn->has_replaced |= reply.items.data[i].is_replaced;
            if (reply.items.data[i].rejection.len && txn->rejection.len == 0)
                txn->rejection = str_copy(txn->scope, reply.items.data[i].rejection);
        }
        items.data += reply.items.count;
        items.count -= reply.items.count;
    }
done:
    return st;
}

static Status settle_page(SyncLink *self, LongTransaction *txn, SyncItems items)
{
    if (items.count)
        items.data[0].rejection = txn->rejection;
    return deliver(self, SIDE_CENTRE, items);
}

static Status each_page(SyncLink *self, LongTransaction *txn, SyncMessage page,
                        Status (*visit)(SyncLink *, LongTransaction *, SyncItems))
{
    Status st = OK;

    self->scope = scope_open(txn->scope, "sync page");
    for (;;) {
        assign(&txn->position, page.position);
        TRY(visit(self, txn, page.items));
        if (!page.is_cut)
            break;
        scope_reset(self->scope);
        TRY(ask(self, SIDE_EDGE,
                (SyncMessage){
                    .call = SYNC_CHANGES, .is_cut = true, .position = strbuf_str(&txn->position)},
                &page));
        if (page.is_expired)
            FAIL(self->ctx, E_OBJECT_IN_USE,
                 "a transaction's hints were deleted while it was sent");
    }
done:
    scope_close(self->scope);
    self->scope = txn->scope;
    return st;
}

/* SYNC-4: its pages are offered in one transaction of the centre. If a verdict needs settling, they
   are then sent again, to be rejected or to change nothing. */
static Status send_long_transaction(SyncLink *self, const SyncMessage *first)
{
    Status st = OK;
    LongTransaction txn = {.scope = self->scope};

    TRY(self->bracket(self, SYNC_BEGIN));
    st = each_page(self, &txn, *first, offer_page);
    Status ended =
        self->bracket(self, st == OK && !txn.rejection.len ? SYNC_COMMIT : SYNC_ROLLBACK);
    TRY(st == OK ? ended : st);
    if (txn.has_replaced)
        TRY(each_page(self, &txn, *first, settle_page));
    else
        self->records[SIDE_EDGE] += txn.items_count;
    assign(&self->cursors[SIDE_EDGE].position, strbuf_str(&txn.position));
done:
    strbuf_free(&txn.position);
    return st;
}

// --- steps ---------------------------------------------------------------------------------------

/* False if no table needs a repair. */
static bool choose_repair(const SyncLink *self, SyncCursor *cursor)
{
    for (uint32_t i = 0; cursor->table >= self->tables.count && i < self->tables.count; i++) {
        if (cursor->needs.ptr[i] != NEEDS_REPAIR)
            continue;
        cursor->needs.ptr[i] = NEEDS_NOTHING;
        cursor->table = i;
        strbuf_clear(&cursor->key);
    }
    return cursor->table < self->tables.count;
}

static Status read_differences(SyncLink *self, SyncSide from, SyncMessage *page)
{
    const SyncCursor *cursor = &self->cursors[from];
    SyncMessage request = {
        .call = SYNC_DIGEST, .table = cursor->table, .position = strbuf_str(&cursor->key)};
    Status st = ask(self, from == SIDE_EDGE ? SIDE_CENTRE : SIDE_EDGE, request, page);

    request.call = SYNC_DIFFER;
    request.items = page->items;
    return st == OK ? ask(self, from, request, page) : st;
}

static Status deliver_differences(SyncLink *self, SyncSide from, const SyncMessage *page)
{
    Status st = OK;
    SyncCursor *cursor = &self->cursors[from];

    TRY(deliver(self, from == SIDE_EDGE ? SIDE_CENTRE : SIDE_EDGE, page->items));
    assign(&cursor->key, page->position);
    if (page->has_more)
        return OK;
    if (from == SIDE_CENTRE && cursor->needs.ptr[cursor->table] == NEEDS_NOTHING)
        self->note_table(self, cursor->table, STR(""));
    cursor->table = NO_TABLE;
done:
    return st;
}

static Status read_changes(SyncLink *self, SyncSide from, SyncMessage *page)
{
    SyncCursor *cursor = &self->cursors[from];
    Status st =
        ask(self, from,
            (SyncMessage){.call = SYNC_CHANGES, .position = strbuf_str(&cursor->position)}, page);

    if (st == OK && page->is_expired)
        repair_all(self, cursor);
    self->has_more |= st == OK && (page->has_more || page->is_expired);
    self->has_hidden |= st == OK && page->has_hidden;
    return st;
}

/* *is_settled: the centre has accepted all that the edge has written. */
static Status send_changes(SyncLink *self, bool *is_settled)
{
    Status st = OK;
    uint32_t rejections = self->rejections;
    SyncMessage page;

    TRY(read_changes(self, SIDE_EDGE, &page));
    if (page.is_cut) {
        TRY(send_long_transaction(self, &page));
    } else {
        TRY(deliver(self, SIDE_CENTRE, page.items));
        assign(&self->cursors[SIDE_EDGE].position, page.position);
    }
    *is_settled = !page.has_more && !page.is_expired && rejections == self->rejections;
    TRY(save(self));
done:
    return st;
}

/* SYNC-4: a repair sends single records, so the transactions that wrote them must arrive first. */
static Status upload(SyncLink *self)
{
    Status st = OK;
    SyncMessage page = {0};
    bool is_settled;

    TRY(send_changes(self, &is_settled));
    if (!is_settled || !choose_repair(self, &self->cursors[SIDE_EDGE]))
        return OK;
    TRY(read_differences(self, SIDE_EDGE, &page));
    if (page.items.count)
        TRY(send_changes(self, &is_settled));
    if (is_settled)
        TRY(deliver_differences(self, SIDE_EDGE, &page));
    TRY(save(self));
done:
    return st;
}

static Status download(SyncLink *self)
{
    Status st = OK;
    SyncCursor *cursor = &self->cursors[SIDE_CENTRE];
    SyncMessage page = {0};

    if (cursor->position.len == 0) {
        TRY(ask(self, SIDE_CENTRE, (SyncMessage){.call = SYNC_POSITION}, &page));
        assign(&cursor->position, page.position);
    }
    if (choose_repair(self, cursor)) {
        TRY(read_differences(self, SIDE_CENTRE, &page));
        TRY(deliver_differences(self, SIDE_CENTRE, &page));
    }
    TRY(read_changes(self, SIDE_CENTRE, &page));
    TRY(deliver(self, SIDE_EDGE, page.items));
    assign(&cursor->position, page.position);
    TRY(save(self));
done:
    return st;
}

Status sync_link_step(SyncLink *self)
{
    Status st = OK;
    SyncMessage reply;

    scope_reset(self->scope);
    self->has_more = self->has_hidden = false;
    self->records[SIDE_EDGE] = self->records[SIDE_CENTRE] = self->rejections = 0;
    if (self->tables.count == 0) { /* for the versions of the catalogs */
        TRY(ask(self, SIDE_CENTRE, (SyncMessage){.call = SYNC_HELLO}, &reply));
        return ask(self, SIDE_EDGE, (SyncMessage){.call = SYNC_HELLO}, &reply);
    }
    TRY(save(self)); /* another selection's cursors must go before any row is evicted */
    self->has_more = sync_link_is_repairing(self);
    TRY(upload(self));
    TRY(download(self));
    self->has_more |= sync_link_is_repairing(self);
done:
    return st;
}

static bool has_write_of(const SyncRecord *record, SiteIds sites)
{
    for (uint32_t i = 0; i < record->siblings.count; i++) {
        for (uint32_t k = 0; k < sites.count; k++) {
            if (record->siblings.data[i].dot.site == sites.data[k])
                return true;
        }
    }
    return false;
}

/* SYNC-2. Every record differs from one range without a hash, and one that is settled without a
   replacement is removed. */
static Status evict_page(SyncLink *self, SiteIds own, StrBuf *key, bool *has_more)
{
    Status st = OK;
    SyncItem everything = {0};
    SyncMessage request = {.call = SYNC_SETTLE}, page, reply;
    SyncRecord record;

    TRY(ask(self, SIDE_EDGE,
            (SyncMessage){.call = SYNC_DIFFER,
                          .position = strbuf_str(key),
                          .items = {.data = &everything, .count = 1}},
            &page));
    assign(key, page.position);
    *has_more = page.has_more;
    for (uint32_t i = 0; i < page.items.count; i++) {
        TRY(sync_record_decode(self->ctx, self->scope, page.items.data[i].record, &record));
        if (!has_write_of(&record, own))
            array_push(self->scope, &request.items, page.items.data[i]);
    }
    while (request.items.count) {
        TRY(ask(self, SIDE_EDGE, request, &reply));
        request.items.data += reply.items.count;
        request.items.count -= reply.items.count;
    }
done:
    return st;
}

Status sync_link_evict(SyncLink *self, SyncTable table, SiteIds own)
{
    SyncTables linked = self->tables;
    StrBuf key = {0};

    self->tables = (SyncTables){.data = &table, .count = 1};
    Status st = save(self); /* so that the table is repaired if it is linked again */
    for (bool has_more = true; st == OK && has_more; scope_reset(self->scope))
        st = evict_page(self, own, &key, &has_more);
    self->tables = linked;
    strbuf_free(&key);
    return st;
}

bool sync_link_is_repairing(const SyncLink *self)
{
    bool is = false;

    for (const SyncCursor *cursor = self->cursors; cursor < self->cursors + 2; cursor++)
        is |= cursor->table < self->tables.count ||
              (cursor->needs.len && memchr(cursor->needs.ptr, NEEDS_REPAIR, cursor->needs.len));
    return is;
}

bool sync_link_is_stuck(const SyncLink *self, uint32_t table)
{
    return self->cursors[SIDE_CENTRE].needs.ptr[table] == IS_STUCK;
}

void sync_link_repair(SyncLink *self, uint32_t table)
{
    self->cursors[SIDE_EDGE].needs.ptr[table] = NEEDS_REPAIR;
    self->cursors[SIDE_CENTRE].needs.ptr[table] = NEEDS_REPAIR;
}

void sync_link_free(SyncLink *self)
{
    for (SyncCursor *cursor = self->cursors; cursor < self->cursors + 2; cursor++) {
        strbuf_free(&cursor->position);
        strbuf_free(&cursor->needs);
        strbuf_free(&cursor->key);
    }
}
