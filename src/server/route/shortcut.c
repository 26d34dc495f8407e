// SPDX-License-Identifier: Apache-2.0
//
// SAVEPOINT and RELEASE in a relayed transaction. Their outcome is known, so the client's node
// answers them itself, which saves a round trip. The twin gets them with the next request, and its
// answers to them are dropped (SERVER-6).
#include "server/route/route_int.h"

#define AHEAD_MAX 8u

/* A whole request, at the front of the input. */
typedef struct Shortcut {
    Str messages;
    SavepointStep step;
    bool is_bound, is_described;
} Shortcut;

/* Takes the next message if it is whole and of that type. */
static bool take(WireReader *input, char type, WireReader *payload)
{
    WireReader next = *input;
    bool is_wanted = (char)wire_read_byte(&next) == type;
    int32_t length = wire_read_int32(&next);

    if (!is_wanted || length < (int32_t)sizeof length)
        return false;
    *payload = (WireReader){.rest = wire_read_bytes(&next, (size_t)length - sizeof length)};
    if (!next.bad)
        *input = next;
    return !next.bad;
}

static bool is_used_up(const WireReader *payload)
{
    return !payload->bad && payload->rest.len == 0;
}

static bool take_query(Conn *conn, WireReader *input, Shortcut *out)
{
    WireReader payload;

    if (!take(input, 'Q', &payload))
        return false;
    Str text = wire_read_string(&payload);
    return is_used_up(&payload) && session_text_is_savepoint(conn->session, text, &out->step);
}

/* Of the unnamed portal, without parameters. */
static bool take_bind(WireReader *input, Str *statement)
{
    WireReader payload;

    if (!take(input, 'B', &payload) || wire_read_string(&payload).len)
        return false;
    *statement = wire_read_string(&payload);
    if (wire_read_int32(&payload) != 0) /* the counts of formats and values */
        return false;
    int16_t formats_count = wire_read_int16(&payload);
    return (formats_count == 0 ||
            (formats_count == 1 && (uint16_t)wire_read_int16(&payload) <= 1)) &&
           is_used_up(&payload);
}

static bool take_execution(Conn *conn, WireReader *input, Shortcut *out)
{
    WireReader payload;
    Str statement;

    out->is_bound = take_bind(input, &statement);
    if (!out->is_bound || !session_statement_is_savepoint(conn->session, statement, &out->step))
        return false;
    out->is_described = take(input, 'D', &payload);
    if (out->is_described && !str_equal(payload.rest, STR("P\0")))
        return false;
    return take(input, 'E', &payload) && str_equal(payload.rest, STR("\0\0\0\0\0")) &&
           take(input, 'S', &payload) && is_used_up(&payload);
}

static bool find(Conn *conn, Shortcut *out)
{
    WireReader input = {.rest = str_make(conn->in.ptr + conn->in_at, conn->in.len - conn->in_at)};

    out->messages = input.rest;
    bool is_found = input.rest.ptr[0] == 'Q' ? take_query(conn, &input, out)
                                             : take_execution(conn, &input, out);
    out->messages.len -= input.rest.len;
    return is_found;
}

bool shortcut_take(Conn *conn)
{
    Relay *relay = &conn->route->relay;
    Shortcut found = {0};

    if (!relay->allows_shortcuts || relay->in_flight || relay->ahead_count == AHEAD_MAX ||
        !find(conn, &found) ||
        (found.step.releases && strcmp(found.step.name, relay->savepoint) != 0))
        return false;
    memcpy(relay->savepoint, found.step.name, sizeof relay->savepoint);
    if (found.step.releases)
        relay->savepoint[0] = '\0';
    strbuf_append_str(&relay->stream->output, found.messages);
    relay->ahead_count++;
    conn->in_at += found.messages.len;
    if (found.is_bound)
        wire_empty(&conn->out, '2');
    if (found.is_described)
        wire_empty(&conn->out, 'n');
    wire_complete(&conn->out, found.step.tag);
    wire_ready(&conn->out, 'T');
    conn->has_answer = true;
    return true;
}
