// SPDX-License-Identifier: Apache-2.0
//
// Translates a FunctionCall message and its result.
// See fastpath.h.
#include "server/fastpath/fastpath.h"

#include "func/func.h"
#include "server/conn_encoding.h"

static void append_literal(StrBuf *out, Str text)
{
    strbuf_append_c(out, "E'");
    char *to = strbuf_reserve(out, 2 * text.len);
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '\'' || text.ptr[i] == '\\')
            *to++ = text.ptr[i];
        *to++ = text.ptr[i];
    }
    out->len = (size_t)(to - out->ptr);
    strbuf_append_char(out, '\'');
}

static Status append_argument(Conn *conn, const TypeInfo *type, bool binary, Str bytes, StrBuf *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "function argument");
    const TypeIoContext *io = session_io(conn->session);
    StrBuf text = {0};
    Datum value;

    if (binary && type->oid == OID_BYTEA && bytes.len && conn->call_data.len == 0) {
        strbuf_append_str(&conn->call_data, bytes);
        strbuf_append_c(out, "pg_catalog.dbaspot_call_data()");
        goto done;
    }
    if (binary && type->category != 'S') {
        TRY(type_receive(session_ctx(conn->session), scope, sql_type(type->oid), bytes, io,
                         &value));
        type_output_datum(&text, &value, io);
        bytes = strbuf_str(&text);
    } else {
        TRY(conn_decode_text(conn, &bytes, &text));
    }
    append_literal(out, bytes);
done:
    strbuf_free(&text);
    scope_close(scope);
    return st;
}

Status fastpath_query(Conn *conn, WireReader *reader, StrBuf *out)
{
    Status st = OK;
    Ctx *ctx = session_ctx(conn->session);
    Oid oid = (Oid)wire_read_int32(reader);
    const FuncInfo *func = func_by_oid(oid);
    size_t formats_count = (uint16_t)wire_read_int16(reader);
    WireReader formats = {.rest = wire_read_bytes(reader, 2 * formats_count)};
    uint32_t count = (uint16_t)wire_read_int16(reader);
    uint16_t format = 0;

    error_clear(ctx);
    strbuf_clear(&conn->call_data);
    if (!reader->bad && (func == NULL || func->set || func->extension))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "function with OID %u cannot be called by message", oid);
    if (reader->bad || count != func->args_count || (formats_count > 1 && formats_count != count))
        FAIL(ctx, E_PROTOCOL_VIOLATION, "invalid function call message");
    strbuf_printf(out, "SELECT pg_catalog.\"%s\"(", func->name);
    for (uint32_t i = 0; i < count; i++) {
        const TypeInfo *type = type_info(func->args[i]);
        int32_t length = wire_read_int32(reader);
        Str bytes = wire_read_bytes(reader, length == -1 ? 0 : (uint32_t)length);
        if (i < formats_count)
            format = (uint16_t)wire_read_int16(&formats);
        if (reader->bad || format > 1 || type == NULL || type->category == 'P')
            FAIL(ctx, E_PROTOCOL_VIOLATION, "invalid argument in function call message");
        if (length == -1)
            strbuf_append_c(out, "NULL");
        else
            TRY(append_argument(conn, type, format, bytes, out));
        strbuf_printf(out, "::pg_catalog.\"%s\"%s", type->name, i + 1 < count ? ", " : "");
    }
    strbuf_append_char(out, ')');
    conn->call_format = wire_read_int16(reader);
    if (reader->bad || reader->rest.len || (uint16_t)conn->call_format > 1)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "invalid function call message");
done:
    return st;
}

/* The response is a DataRow without its column count. */
Status fastpath_respond(Ctx *ctx, Conn *conn, const Batch *batch)
{
    Status st = OK;
    size_t start = conn->out.len, header = 1 + sizeof(int32_t) + sizeof(int16_t);
    StrBuf value = {0};

    if (batch->rows_count == 0)
        return OK;
    TRY(wire_rows(ctx, &conn->out, batch, 1, &conn->call_format, 1, session_io(conn->session)));
    if (conn->call_format == 0 || type_info(batch->columns[0].type.oid)->category == 'S')
        TRY(conn_encode_rows(ctx, conn, start, batch));
    strbuf_append_str(&value,
                      (Str){conn->out.ptr + start + header, conn->out.len - start - header});
    conn->out.len = start;
    start = wire_begin(&conn->out, 'V');
    strbuf_append_str(&conn->out, strbuf_str(&value));
    wire_end(&conn->out, start);
done:
    strbuf_free(&value);
    return st;
}
