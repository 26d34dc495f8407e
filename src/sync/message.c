// SPDX-License-Identifier: Apache-2.0
//
// A message is its version, whether it is compressed, the size of its body, and the body.
// Flags that the first release lacks lie in bits that it ignores or is never sent. See message.h.
#include "sync/message.h"

#include "base/compress.h"

#define VERSION        1u
#define BODY_BYTES_MAX (3 * SYNC_RECORD_BYTES_MAX)

#define HAS_HIDDEN (UINT32_C(1) << 31)

enum { HAS_MORE = 1, IS_CUT = 2 };
enum { IS_REPLACED = 1, JOINS = 2, IS_UNDONE = 4, IS_OMITTED = 8 };

Str sync_item_name(Scope *scope, const SyncItem *item)
{
    char *name = scope_alloc(scope, sizeof item->table + item->key.len);

    memcpy(name, &item->table, sizeof item->table);
    if (item->key.len)
        memcpy(name + sizeof item->table, item->key.ptr, item->key.len);
    return str_make(name, sizeof item->table + item->key.len);
}

uint32_t sync_transaction_end(const SyncItems *items, uint32_t at)
{
    do
        at++;
    while (at < items->count && items->data[at].joins);
    return at;
}

static void put_body(StrBuf *out, const SyncMessage *message)
{
    bytes_put_u8(out, (uint8_t)message->call);
    bytes_put_u8(out, (message->has_more ? HAS_MORE : 0) | (message->is_cut ? IS_CUT : 0));
    bytes_put_u8(out, message->is_expired);
    bytes_put_u64(out, message->site);
    bytes_put_u64(out, message->schema);
    bytes_put_u64(out, message->tag);
    bytes_put_u32(out, message->table | (message->has_hidden ? HAS_HIDDEN : 0));
    bytes_put_str(out, message->position);
    bytes_put_u32(out, message->tables.count);
    for (uint32_t i = 0; i < message->tables.count; i++) {
        bytes_put_str(out, message->tables.data[i].schema);
        bytes_put_str(out, message->tables.data[i].name);
        bytes_put_str(out, message->tables.data[i].filter);
    }
    for (uint32_t i = 0; i < message->items.count; i++) {
        const SyncItem *item = &message->items.data[i];
        bytes_put_u32(out, item->table);
        bytes_put_str(out, item->key);
        bytes_put_str(out, item->record);
        bytes_put_u8(out, (item->is_replaced ? IS_REPLACED : 0) | (item->joins ? JOINS : 0) |
                              (item->is_undone ? IS_UNDONE : 0) |
                              (item->is_omitted ? IS_OMITTED : 0));
        bytes_put_str(out, item->replacement);
        bytes_put_str(out, item->rejection);
    }
}

static void take_body(Scope *scope, ByteReader *reader, SyncMessage *out)
{
    out->call = (SyncCall)bytes_take_u8(reader);
    uint8_t flags = bytes_take_u8(reader);
    out->has_more = flags & HAS_MORE;
    out->is_cut = flags & IS_CUT;
    out->is_expired = bytes_take_u8(reader);
    out->site = bytes_take_u64(reader);
    out->schema = bytes_take_u64(reader);
    out->tag = bytes_take_u64(reader);
    out->table = bytes_take_u32(reader);
    out->has_hidden = out->table & HAS_HIDDEN;
    out->table &= ~HAS_HIDDEN;
    out->position = bytes_take_str(reader);
    uint32_t tables = bytes_take_u32(reader);
    reader->bad |= out->call >= SYNC_CALLS_COUNT || tables > SYNC_TABLES_MAX;
    while (out->tables.count < tables && !reader->bad) {
        SyncTable table = {.schema = bytes_take_str(reader)};
        table.name = bytes_take_str(reader);
        table.filter = bytes_take_str(reader);
        array_push(scope, &out->tables, table);
    }
    while (reader->rest.len && !reader->bad) {
        SyncItem item = {.table = bytes_take_u32(reader)};
        item.key = bytes_take_str(reader);
        item.record = bytes_take_str(reader);
        flags = bytes_take_u8(reader);
        item.is_replaced = flags & IS_REPLACED;
        item.joins = flags & JOINS;
        item.is_undone = flags & IS_UNDONE;
        item.is_omitted = flags & IS_OMITTED;
        item.replacement = bytes_take_str(reader);
        item.rejection = bytes_take_str(reader);
        reader->bad |= out->items.count == SYNC_ITEMS_MAX;
        array_push(scope, &out->items, item);
    }
}

static Compression compression_of(const SyncMessage *message)
{
    return message->is_compressed ? COMPRESSION_ZSTD : COMPRESSION_NONE;
}

Status sync_message_encode(Ctx *ctx, Scope *scope, const SyncMessage *message, Str *out)
{
    StrBuf body = {0};
    size_t head = 2 + sizeof(uint32_t), size = 0;

    put_body(&body, message);
    char *bytes = scope_alloc(scope, head + compress_bound(compression_of(message), body.len));
    bytes[0] = VERSION;
    bytes[1] = (char)message->is_compressed;
    memcpy(bytes + 2, &(uint32_t){(uint32_t)body.len}, sizeof(uint32_t));
    Status st =
        compress_block(ctx, compression_of(message), 1, strbuf_str(&body), bytes + head, &size);
    *out = str_make(bytes, head + size);
    strbuf_free(&body);
    return st;
}

Status sync_message_decode(Ctx *ctx, Scope *scope, Str bytes, SyncMessage *out)
{
    Status st = OK;
    ByteReader head = {.rest = bytes}, body = {.bad = true};
    uint8_t version = bytes_take_u8(&head);
    void *room;

    *out = (SyncMessage){.is_compressed = bytes_take_u8(&head)};
    uint32_t size = bytes_take_u32(&head);
    if (version != VERSION)
        FAIL(ctx, E_PROTOCOL_VIOLATION,
             "the other site uses version %u of the sync protocol, this one %u", version, VERSION);
    if (size && size <= BODY_BYTES_MAX) {
        TRY(scope_alloc_data(ctx, scope, size, &room));
        body = (ByteReader){
            {room, size}, decompress_block(ctx, compression_of(out), head.rest, room, size) != OK};
        error_clear(ctx);
        take_body(scope, &body, out);
    }
    if (body.bad)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "malformed sync message");
done:
    return st;
}
