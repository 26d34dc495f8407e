// SPDX-License-Identifier: Apache-2.0
//
// Starting a request again, here or on another node. Its messages are put back in front of the
// input: the Bind of a portal that has yet to run, the Query or Execute, and the data of a COPY.
// The answers that the client has had to them are muted the second time. The loop's thread.
#include "server/route/route_int.h"

#define QUERY_BYTES_KEPT ((size_t)32 << 10)

Str route_peek(Conn *conn)
{
    Str payload;
    char type;

    if (!conn_next_message(conn, &type, &payload))
        return (Str){0};
    conn->in_at -= MESSAGE_HEADER_BYTES + payload.len;
    return str_make(conn->in.ptr + conn->in_at, MESSAGE_HEADER_BYTES + payload.len);
}

void route_unread(Conn *conn, Str messages)
{
    size_t rest = conn->in.len - conn->in_at;

    if (messages.len == 0)
        return;
    if (conn->in_at < messages.len) {
        strbuf_reserve(&conn->in, messages.len);
        memmove(conn->in.ptr + messages.len, conn->in.ptr + conn->in_at, rest);
        conn->in_at = messages.len;
        conn->in.len = messages.len + rest;
    }
    conn->in_at -= messages.len;
    memcpy(conn->in.ptr + conn->in_at, messages.ptr, messages.len);
}

static void forget(StrBuf *message)
{
    strbuf_clear(message);
    if (message->cap > QUERY_BYTES_KEPT)
        strbuf_free(message);
}

/* Of a Bind or an Execute. */
static Str portal_of(Str message)
{
    return wire_read_string(&(WireReader){
        .rest = {message.ptr + MESSAGE_HEADER_BYTES, message.len - MESSAGE_HEADER_BYTES}});
}

static bool binds_unnamed_portal(Str message)
{
    return message.len > MESSAGE_HEADER_BYTES && message.ptr[0] == 'B' &&
           message.ptr[MESSAGE_HEADER_BYTES] == '\0';
}

void route_remember(Conn *conn, Str message)
{
    ConnRoute *route = conn->route;

    strbuf_clear(&route->query);
    if (route->last_type == 'Q' || route->last_type == 'E')
        strbuf_append_str(&route->query, message);
    if (route->bind.len && strchr("QPBC", route->last_type))
        forget(&route->bind);
    if (route->last_type == 'B' && session_may_be_undone(conn->session))
        strbuf_append_str(&route->bind, message);
}

bool route_loses_bind(const Conn *conn, Str message)
{
    Str bind = strbuf_str(&conn->route->bind);
    char type = message.ptr[0];

    if (bind.len && (type == 'B' || type == 'E'))
        return !str_equal(portal_of(message), portal_of(bind));
    return bind.len && (type == 'P' || type == 'C');
}

void route_forget_bind(Conn *conn)
{
    forget(&conn->route->bind);
}

void route_repeat_bind(Conn *conn)
{
    ConnRoute *route = conn->route;
    Str bind = strbuf_str(&route->bind);

    if (bind.len && !(binds_unnamed_portal(bind) && binds_unnamed_portal(route_peek(conn)))) {
        route_unread(conn, bind);
        route->mutes_bind = true;
        if (!binds_unnamed_portal(bind))
            session_close_portal(conn->session, portal_of(bind));
    }
    forget(&route->bind);
}

bool route_mutes_bind(Conn *conn)
{
    bool mutes = conn->route->mutes_bind;

    conn->route->mutes_bind = false;
    return mutes;
}

bool route_mutes_copy(Conn *conn)
{
    bool mutes = conn->route->mutes_copy;

    conn->route->mutes_copy = false;
    return mutes;
}

static void unread_copied(Conn *conn)
{
    StrBuf data, messages = {0};
    bool has_ended;

    if (!session_take_copied(conn->session, &data, &has_ended))
        return;
    size_t start = wire_begin(&messages, 'd');
    strbuf_append_str(&messages, strbuf_str(&data));
    wire_end(&messages, start);
    if (has_ended)
        wire_empty(&messages, 'c');
    route_unread(conn, strbuf_str(&messages));
    conn->route->mutes_copy = true;
    strbuf_free(&messages);
    strbuf_free(&data);
}

bool route_rewind(Conn *conn)
{
    ConnRoute *route = conn->route;
    bool has_advanced;

    route->verdict = session_take_route(conn->session, &has_advanced);
    if (has_advanced)
        route->give_up_ns = 0;
    if (route->verdict == ROUTE_HERE) {
        forget(&route->bind);
    } else if (route->query.len) {
        unread_copied(conn);
        route_unread(conn, strbuf_str(&route->query));
        route->covered = route->covered_before;
    } else { /* a portal was being opened ahead of the next message */
        route_repeat_bind(conn);
        route->covered = 0;
    }
    forget(&route->query);
    return route->verdict != ROUTE_HERE;
}
