// SPDX-License-Identifier: Apache-2.0
//
// See conn_encoding.h. Data that the client's encoding cannot represent is an error; in names and
// messages it becomes a question mark.
#include "server/conn_encoding.h"

#include "server/wire.h"

Status conn_decode_text(Conn *conn, Str *text, StrBuf *buffer)
{
    Conversion how = {.encoding = session_encoding(conn->session), .to_utf8 = true};

    if (how.encoding == NULL || text->len == 0)
        return OK;
    Status st = encoding_convert(session_ctx(conn->session), how, *text, buffer);
    *text = strbuf_str(buffer);
    return st;
}

/* Moves the end of `out` into `tail`. */
static WireReader cut_tail(StrBuf *out, size_t start, StrBuf *tail)
{
    strbuf_init(tail);
    strbuf_append(tail, out->ptr + start, out->len - start);
    out->len = start;
    return (WireReader){.rest = strbuf_str(tail)};
}

void conn_encode_message(Conn *conn, size_t start)
{
    Conversion how = {.encoding = session_encoding(conn->session), .lossy = true};
    StrBuf *out = &conn->out;
    StrBuf tail;
    Ctx ctx;

    if (how.encoding == NULL)
        return;
    bool has_columns = out->ptr[start] == 'T';
    size_t header_bytes = 1 + sizeof(int32_t) +
                          (has_columns              ? sizeof(int16_t)
                           : out->ptr[start] == 'A' ? sizeof(int32_t)
                                                    : 0);
    WireReader reader = cut_tail(out, start + header_bytes, &tail);
    ctx_init(&ctx);
    while (reader.rest.len && !reader.bad) {
        if (encoding_convert(&ctx, how, wire_read_string(&reader), out) != OK)
            error_clear(&ctx);
        strbuf_append_char(out, '\0');
        if (has_columns)
            strbuf_append_str(out, wire_read_bytes(&reader, COLUMN_BYTES));
    }
    wire_end(out, start);
    strbuf_free(&tail);
}

Status conn_encode_rows(Ctx *ctx, Conn *conn, size_t start, const Batch *batch)
{
    Status st = OK;
    Conversion how = {.encoding = session_encoding(conn->session)};
    const PortalFormats *formats = conn->current;
    StrBuf *out = &conn->out;
    StrBuf tail;

    if (how.encoding == NULL || start == out->len)
        return OK;
    for (WireReader reader = cut_tail(out, start, &tail); reader.rest.len;) {
        start = wire_begin(out, (char)wire_read_byte(&reader));
        wire_read_int32(&reader);
        int16_t count = wire_read_int16(&reader);
        wire_put_int16(out, count);
        for (uint32_t i = 0; i < (uint32_t)count; i++) {
            bool binary = formats && formats->count && formats->formats[MIN(i, formats->count - 1)];
            TRY(encoding_convert_field(ctx, how, binary ? batch->columns[i].type.oid : OID_TEXT,
                                       &reader.rest, out));
        }
        wire_end(out, start);
    }
done:
    if (st != OK)
        out->len = start;
    strbuf_free(&tail);
    return st;
}
