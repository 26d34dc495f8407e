// SPDX-License-Identifier: Apache-2.0
//
//
// The frame decoder and the payload decoders on arbitrary bytes. The input is read as a stream of
// frames, and as the payload of a valid frame, because a mutation rarely keeps a checksum.
#include "cluster/net/message.h"
#include "cluster/net/piece.h"
#include "storage/replica/stream.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static void decode_message(Ctx *ctx, Scope *scope, ByteReader reader)
{
    size_t bytes = reader.rest.len;
    StrBuf again = {0};
    RaftMessage message;
    StreamRecord record;

    message_decode(scope, &reader, &message);
    if (reader.bad)
        return;
    message_encode(&again, &message);
    ASSERT(again.len == bytes - reader.rest.len);
    for (size_t i = 0; i < message.entries_count; i++) {
        Str rest = message.entries[i].data;

        while (stream_record_decode(ctx, &rest, &record) == OK)
            stream_record_encode(&again, &record);
        error_clear(ctx);
    }
    strbuf_free(&again);
}

static void decode_members(ByteReader reader)
{
    RaftSeat seats[MEMBERS_MAX];
    StrBuf again = {0};
    MemberTable table;

    members_decode(&reader, &table);
    if (reader.bad)
        return;
    members_seats(&table, seats);
    members_encode(&again, &table);
    reader = (ByteReader){.rest = strbuf_str(&again)};
    members_decode(&reader, &table);
    ASSERT(!reader.bad && reader.rest.len == 0);
    strbuf_free(&again);
}

static void decode_small_payloads(ByteReader reader)
{
    PeerStatus status;
    LogPoint point;
    Member member;
    Hello hello;

    hello_decode(&reader, FRAME_VERSION, &hello);
    ASSERT(reader.bad || strlen(hello.address) < sizeof hello.address);
    member_decode(&reader, &member);
    peer_status_decode(&reader, &status);
    log_point_decode(&reader, &point);
}

/* The bytes and ends of the messages, when the input comes `step` bytes at a time. */
static void list_pieces(Str input, size_t step, StrBuf *out)
{
    PieceReader reader = {0};
    ByteReader arrived = {.rest = {input.ptr, 0}};

    for (size_t at = 0; at < input.len; at += step) {
        arrived.rest.len += MIN(step, input.len - at);
        for (Piece piece; piece_take(&reader, &arrived, &piece);) {
            strbuf_append_str(out, piece.bytes);
            if (!(piece.head.flags & PIECE_MORE))
                piece_put_head(out, piece.head, 0);
        }
    }
}

static void decode_pieces(Str input)
{
    StrBuf whole = {0}, in_parts = {0};

    list_pieces(input, input.len, &whole);
    list_pieces(input, 3, &in_parts);
    ASSERT(str_equal(strbuf_str(&whole), strbuf_str(&in_parts)));
    strbuf_free(&whole);
    strbuf_free(&in_parts);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Str input = str_make((const char *)bytes, MIN(count, FRAME_PAYLOAD_MAX)), rest = input;
    Scope *scope = scope_open(NULL, "fuzz");
    StrBuf framed = {0};
    Frame frame;
    bool found;
    Ctx ctx;

    ctx_init(&ctx);
    while (frame_take(&ctx, &rest, &frame, &found) == OK && found)
        decode_message(&ctx, scope, frame.payload);
    error_clear(&ctx);

    frame_put(&framed, FRAME_RAFT, input);
    rest = str_make(framed.ptr, framed.len - 1);
    Status st = frame_take(&ctx, &rest, &frame, &found);
    ASSERT(st == OK && !found);
    rest = strbuf_str(&framed);
    st = frame_take(&ctx, &rest, &frame, &found);
    ASSERT(st == OK && found && str_equal(frame.payload.rest, input));

    decode_message(&ctx, scope, (ByteReader){.rest = input});
    decode_members((ByteReader){.rest = input});
    decode_small_payloads((ByteReader){.rest = input});
    decode_pieces(input);
    strbuf_free(&framed);
    scope_close(scope);
    ctx_free(&ctx);
    return 0;
}
