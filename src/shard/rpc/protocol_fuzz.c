// SPDX-License-Identifier: Apache-2.0
//
// The decoders of calls, directives, shard maps, set tables, commit records, reports and events on
// arbitrary bytes; the first byte chooses one. Whatever is accepted must be safe to use.
#include "monitor/events.h"
#include "shard/balance/directive.h"
#include "shard/coord/commit_record.h"
#include "shard/coord/shard_map.h"
#include "shard/health/node_report.h"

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

    bool is_brief = reader->rest.len % 2;
    directive_decode(reader, is_brief, directive);
    if (!reader->bad)
        directive_encode(&again, directive, is_brief);
    strbuf_free(&again);
}

static void decode_map(Ctx *ctx, Scope *scope, ByteReader *reader)
{
    ShardMap *map;

    if (shard_map_decode(ctx, scope, reader->rest, &map) == OK)
        ASSERT(set_id_is_valid(shard_map_at_key(scope, map, reader->rest)->set));
}

static void decode_sets(Ctx *ctx UNUSED, Scope *scope, ByteReader *reader)
{
    SetTable *table = scope_new(scope, SetTable);
    StrBuf again = {0};

    set_table_decode(reader, table);
    if (!reader->bad) {
        set_table_encode(&again, table);
        *reader = (ByteReader){.rest = strbuf_str(&again)};
        set_table_decode(reader, table);
        ASSERT(!reader->bad && reader->rest.len == 0);
    }
    strbuf_free(&again);
}

static void decode_node_report(Ctx *ctx UNUSED, Scope *scope, ByteReader *reader)
{
    StrBuf again = {0};
    NodeReport report;

    if (!node_report_decode(scope, reader->rest, &report))
        return;
    for (uint32_t i = 0; i < report.notes_count; i++)
        ASSERT(problem_infos[report.notes[i].kind].name[0]);
    node_report_encode(&again, &report, true);
    bool is_valid = node_report_decode(scope, strbuf_str(&again), &report);
    ASSERT(is_valid);
    strbuf_free(&again);
}

static void decode_event(Ctx *ctx UNUSED, Scope *scope, ByteReader *reader)
{
    Str key = bytes_take_str(reader);
    ClusterEvent event;

    cluster_event_decode(key, str_copy(scope, reader->rest), &event);
}

static void decode_record(Ctx *ctx UNUSED, Scope *scope UNUSED, ByteReader *reader)
{
    CommitRecord record = commit_record_parse(reader->rest);

    for (Promise promise; commit_record_next_promise(&record, &promise);)
        ASSERT(set_id_is_valid(promise.set) && promise.image.len < reader->rest.len);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    static void (*const decoders[])(Ctx *, Scope *, ByteReader *) = {
        decode_request, decode_replies,     decode_claim, decode_directive, decode_map,
        decode_sets,    decode_node_report, decode_event, decode_record};
    ByteReader reader = {.rest = str_make((const char *)bytes, count)};
    Scope *scope = scope_open(NULL, "fuzz");
    Ctx ctx;

    ctx_init(&ctx);
    decoders[bytes_take_u8(&reader) % ARRAY_COUNT(decoders)](&ctx, scope, &reader);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
