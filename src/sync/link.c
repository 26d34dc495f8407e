// SPDX-License-Identifier: Apache-2.0
//
// The cursors are saved at the edge after the pages that they cover (SYNC-1). A repair notes the
// end of the hints first, so these have whatever changes behind it. See link.h.
#include "sync/link.h"

#include "base/hash.h"

#define STATE_FORMAT 1u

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
    ByteReader state = {.rest = reply.position};
    state.bad = bytes_take_u8(&state) != STATE_FORMAT || bytes_take_u64(&state) != self->signature;
    for (SyncCursor *cursor = self->cursors; cursor < self->cursors + 2; cursor++) {
        assign(&cursor->position, bytes_take_str(&state));
        cursor->table = bytes_take_u32(&state);
        assign(&cursor->key, bytes_take_str(&state));
    }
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

static Status settle(SyncLink *self, const SyncItem *sent, SyncItems verdicts)
{
    Status st = OK;
    SyncMessage request = {.call = SYNC_SETTLE}, reply;

    for (uint32_t i = 0; i < verdicts.count; i++) {
        SyncItem item = sent[i];
        item.replacement = verdicts.data[i].replacement;
        item.rejection = verdicts.data[i].rejection;
        self->rejections += item.rejection.len > 0;
        if (verdicts.data[i].is_replaced)
            array_push(self->scope, &request.items, item);
    }
    self->tag += request.items.count > 0; /* SYNC-3 */
    while (request.items.count) {
        TRY(ask(self, SIDE_EDGE, request, &reply));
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
    SyncMessage reply;

    for (uint32_t at = 0, size = items.count; at < items.count; size = 2 * reply.items.count) {
        SyncItems part = {.data = items.data + at, .count = MIN(size, items.count - at)};
        TRY(ask(self, to, (SyncMessage){.call = SYNC_MERGE, .items = part}, &reply));
        TRY(settle(self, part.data, reply.items));
        at += reply.items.count;
    }
    self->records[!to] = items.count;
done:
    return st;
}

static Status transfer(SyncLink *self, SyncSide from)
{
    Status st = OK;
    SyncCursor *cursor = &self->cursors[from];
    SyncSide to = from == SIDE_EDGE ? SIDE_CENTRE : SIDE_EDGE;
    SyncMessage page;

    if (cursor->position.len == 0) {
        TRY(ask(self, from, (SyncMessage){.call = SYNC_POSITION}, &page));
        assign(&cursor->position, page.position);
        cursor->table = 0;
    }
    if (cursor->table < self->tables.count) {
        SyncMessage request = {
            .call = SYNC_DIGEST, .table = cursor->table, .position = strbuf_str(&cursor->key)};
        TRY(ask(self, to, request, &page));
        request.call = SYNC_DIFFER;
        request.items = page.items;
        TRY(ask(self, from, request, &page));
        assign(&cursor->key, page.position);
        cursor->table += !page.has_more;
        self->has_more = true;
    } else {
        TRY(ask(self, from,
                (SyncMessage){.call = SYNC_CHANGES, .position = strbuf_str(&cursor->position)},
                &page));
        assign(&cursor->position, page.position);
        self->has_more |= page.has_more || page.is_expired;
    }
    TRY(deliver(self, to, page.items));
    TRY(save(self));
done:
    return st;
}

Status sync_link_step(SyncLink *self)
{
    Status st = OK;

    scope_reset(self->scope);
    self->has_more = false;
    self->records[SIDE_EDGE] = self->records[SIDE_CENTRE] = self->rejections = 0;
    TRY(save(self)); /* another selection's cursors must go before any row is evicted */
    TRY(transfer(self, SIDE_EDGE));
    TRY(transfer(self, SIDE_CENTRE));
done:
    return st;
}

bool sync_link_is_repairing(const SyncLink *self)
{
    return MIN(self->cursors[SIDE_EDGE].table, self->cursors[SIDE_CENTRE].table) <
           self->tables.count;
}

void sync_link_free(SyncLink *self)
{
    for (SyncCursor *cursor = self->cursors; cursor < self->cursors + 2; cursor++) {
        strbuf_free(&cursor->position);
        strbuf_free(&cursor->key);
    }
}
