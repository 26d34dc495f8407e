// SPDX-License-Identifier: Apache-2.0
//
//
// Decides whether a request that was in flight when the leader was lost may have committed. In
// doubt it may: the client is told to retry only what certainly had no effect.
#include "server/conn_encoding.h"
#include "server/route/route_int.h"

typedef struct Request {
    Conn *conn;
    bool began_in_block, in_block;
    Str parsed, bound; /* the names in its last Parse and Bind */
} Request;

static bool text_may_commit(Request *request, Str text)
{
    StrBuf decoded = {0};
    bool may = conn_decode_text(request->conn, &text, &decoded) != OK ||
               session_text_may_commit(request->conn->session, text, &request->in_block);

    strbuf_free(&decoded);
    return may;
}

static bool is_named(Str last, Str name)
{
    return last.ptr && str_equal(last, name);
}

/* After a ROLLBACK, the verdicts on the request's earlier Parse messages no longer hold. */
static bool bind_may_commit(Request *request, Str statement)
{
    if (is_named(request->parsed, statement))
        return false;
    if (request->in_block != request->began_in_block)
        return true;
    bool may = session_statement_may_commit(request->conn->session, statement, &request->in_block);
    if (request->in_block != request->began_in_block)
        request->parsed = (Str){0};
    return may;
}

static bool message_may_commit(Request *request, char type, WireReader *payload)
{
    Str first = wire_read_string(payload);
    Str second = wire_read_string(payload);

    switch (type) {
    case 'Q': return text_may_commit(request, first);
    case 'P': request->parsed = first; return text_may_commit(request, second);
    case 'B': request->bound = first; return bind_may_commit(request, second);
    case 'E': return !is_named(request->bound, first);
    default: return !strchr("DSH", type);
    }
}

bool relay_may_have_committed(Conn *conn)
{
    const Relay *relay = &conn->route->relay;
    bool in_block = relay->status != 'I';
    Request request = {.conn = conn, .began_in_block = in_block, .in_block = in_block};
    ByteReader reader = {.rest = strbuf_str(&relay->unanswered)};
    bool may = relay->is_answered || !conn->session;

    while (!may && reader.rest.len) {
        char type = (char)bytes_take_u8(&reader);
        uint32_t length = __builtin_bswap32(bytes_take_u32(&reader));
        WireReader payload = {.rest = bytes_take(&reader, length - sizeof length)};

        ASSERT(!reader.bad); /* only whole messages are forwarded */
        may = message_may_commit(&request, type, &payload);
    }
    return may;
}
