// SPDX-License-Identifier: Apache-2.0
//
// The decoders of calls, directives and shard maps on arbitrary bytes; the first byte chooses one.
// Whatever is accepted must be safe to use.
#include "shard/balance/directive.h"
#include "shard/coord/shard_map.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static void decode_request(Ctx *ctx UNUSED, Scope *scope UNUSED, ByteReader *reader)
{
    SetHeader header;
    WriteMark mark;
    RowOp op;

    set_header_decode(reader, &header);
    ASSERT(reader->bad || set_id_is_valid(header.set));
    for (ByteReader ops = {.rest = header.ops}; ops.rest.len && !ops.bad;)
        row_op_decode(&ops, &op, &mark);
    txn_name_decode(reader);
    key_range_decode(reader);
}

static void decode_replies(Ctx *ctx, Scope *scope UNUSED, ByteReader *reader)
{
    ByteReader second = *reader, third = *reader;
    RowsResult result;
    SetReport report = {0};

    rows_result_decode(reader, &result);
    set_report_decode(&second, &report);
    Status st = call_error_decode(ctx, &third);
    ASSERT(st != OK && report.voters.count <= NODE_LIST_MAX);
}

static void decode_claim(Ctx *ctx UNUSED, Scope *scope UNUSED, ByteReader *reader)
{
    uint8_t mode;
    LockTag tag;
    Claim claim;

    claim_decode(reader, &claim);
    for (ByteReader locks = {.rest = claim.locks}; lock_item_decode(&locks, &tag, &mode);)
        ASSERT(lock_mode_name(tag.kind, mode)[0]);
}

static void decode_directive(Ctx *ctx UNUSED, Scope *scope, ByteReader *reader)
{
    Directive *directive = scope_new(scope, Directive);
    StrBuf again = {0};

    directive_decode(reader, directive);
    if (!reader->bad)
        directive_encode(&again, directive);
    strbuf_free(&again);
}

static void decode_map(Ctx *ctx, Scope *scope, ByteReader *reader)
{
    ShardMap *map;

    if (shard_map_decode(ctx, scope, reader->rest, &map) == OK)
        ASSERT(set_id_is_valid(shard_map_at_key(scope, map, reader->rest)->set));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    static void (*const decoders[])(Ctx *, Scope *, ByteReader *) = {
        decode_request, decode_replies, decode_claim, decode_directive, decode_map};
    ByteReader reader = {.rest = str_make((const char *)bytes, count)};
    Scope *scope = scope_open(NULL, "fuzz");
    Ctx ctx;

    ctx_init(&ctx);
    decoders[bytes_take_u8(&reader) % ARRAY_COUNT(decoders)](&ctx, scope, &reader);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
