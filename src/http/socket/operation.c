// SPDX-License-Identifier: Apache-2.0
//
// The messages of a WebSocket. Browsers read a socket as fast as data arrives, so a streamed query
// can also be paced by acknowledgements. See socket.h.
#include "http/auth/jwt.h"
#include "http/auth/throttle.h"
#include "http/socket/topic.h"
#include "http/text.h"
#include "sql/ident.h"

#define OPERATIONS_MAX 1024
#define QUERIES_MAX    32

void operation_end(Operation *operation)
{
    if (operation->topic)
        topic_unsubscribe(operation);
    TAILQ_REMOVE(&operation->socket->operations, operation, link);
    scope_close(operation->scope);
}

// --- queries ------------------------------------------------------------------------------------

static bool is_blocked(Query *query)
{
    Operation *operation = OWNER_OF(query, Operation, query);

    return operation->window <= 0 || websocket_must_wait(operation->socket);
}

static void send_output(Query *query)
{
    Operation *operation = OWNER_OF(query, Operation, query);

    for (Str rest = strbuf_str(query->encoder.out); rest.len;) {
        Str message = http_split(&rest, '\n');

        websocket_send(operation->socket, operation->id, message);
        operation->window -= http_skip(&message, "{\"type\":\"rows\"");
    }
    operation->sent_ms = http_now_ms(query->loop);
    strbuf_clear(query->encoder.out);
}

static void finish_query(Query *query)
{
    Operation *operation = OWNER_OF(query, Operation, query);
    WebSocket *socket = operation->socket;

    if (socket->is_ready || query->failure) {
        send_output(query);
    } else {
        socket->is_ready = true;
        socket->lease = query->lease;
        if (socket->lease.recheck_s)
            socket->access.user = str_from(socket->lease.role);
        websocket_send(socket, operation->id, STR("{\"type\":\"ready\"}"));
    }
    if (!socket->is_ready)
        websocket_close(socket, CLOSE_POLICY);
    operation_end(operation);
}

static const QueryEvents events = {
    .is_blocked = is_blocked, .progress = send_output, .done = finish_query};

void operations_resume(WebSocket *socket)
{
    EACH_SAFELY(Operation, operation, &socket->operations) {
        if (operation->topic)
            topic_deliver(operation);
        else
            query_resume(&operation->query);
    }
}

void operations_tick(WebSocket *socket)
{
    HttpLoop *loop = socket->connection->loop;

    EACH_SAFELY(Operation, operation, &socket->operations) {
        if (operation->query.is_cancelled) /* a session ignores a cancel between two messages */
            query_cancel(&operation->query);
        else if (operation->window <= 0 &&
                 http_now_ms(loop) - operation->sent_ms > http_setting(loop, SETTING_HTTP_TIMEOUT))
            query_abort(&operation->query, E_QUERY_CANCELED, "no \"ack\" within http_timeout");
    }
}

// --- messages -----------------------------------------------------------------------------------

static Status start_hello(Ctx *ctx, Operation *operation, const Fields *fields)
{
    Status st = OK;
    Scope *scope = operation->socket->connection->request->scope;
    Access *access = &operation->socket->access;
    Token token = {.database = STR("postgres")};

    if (!jwt_is_one(fields->text[FIELD_TOKEN])) /* whose role is known once it has been verified */
        TRY(token_parse(ctx, scope, fields->text[FIELD_TOKEN], &token));
    access->token = str_copy(scope, fields->text[FIELD_TOKEN]);
    access->user = token.user;
    access->database = fields->present & WITH(DATABASE)
                           ? str_copy(scope, fields->text[FIELD_DATABASE])
                           : token.database;
    operation->query.access = *access;
    query_start(&operation->query);
done:
    return st;
}

static Status start_query(Ctx *ctx, Operation *operation, const Fields *fields)
{
    Status st = OK;
    uint32_t count = 0;

    EACH_SAFELY(Operation, other, &operation->socket->operations)
        count += other->topic == NULL;
    if (count >= QUERIES_MAX)
        FAIL(ctx, E_TOO_MANY_CONNECTIONS, "a socket runs at most %d queries at once", QUERIES_MAX);
    TRY(fields_add_statement(ctx, fields, &operation->query));
    if (fields->number[FIELD_WINDOW])
        operation->window = fields->number[FIELD_WINDOW];
    query_start(&operation->query);
done:
    return st;
}

static Status start_live(Ctx *ctx, Operation *operation, const Fields *fields)
{
    Status st = fields_add_statement(ctx, fields, &operation->query);

    return st == OK ? topic_subscribe(ctx, operation) : st;
}

static Status start_listen(Ctx *ctx, Operation *operation, const Fields *fields)
{
    StrBuf *sql = http_buffer(operation->scope);

    strbuf_append_c(sql, "LISTEN ");
    sql_quote_identifier(sql, fields->text[FIELD_CHANNEL]);
    query_add(&operation->query, strbuf_str(sql));
    operation->query.listens = true;
    return topic_subscribe(ctx, operation);
}

static void acknowledge(Operation *operation)
{
    operation->window++;
    operation->sent_ms = http_now_ms(operation->query.loop);
    query_resume(&operation->query);
}

static void cancel(Operation *operation)
{
    if (operation->topic == NULL) {
        query_cancel(&operation->query);
        return;
    }
    websocket_send(operation->socket, operation->id, STR("{\"type\":\"complete\"}"));
    operation_end(operation);
}

/* A message starts an operation, or controls one that may have ended meanwhile. */
typedef struct MessageType {
    const char *name;
    uint32_t required, optional;
    Status (*start)(Ctx *ctx, Operation *operation, const Fields *fields);
    void (*control)(Operation *operation);
} MessageType;

static const MessageType types[] = {
    {"hello", WITH(TOKEN), WITH(ID) | WITH(DATABASE), start_hello, NULL},
    {"query", WITH(ID) | WITH(SQL), WITH(PARAMS) | WITH(CONSISTENCY) | WITH(WINDOW), start_query,
     NULL},
    {"live", WITH(ID) | WITH(SQL), WITH(PARAMS) | WITH(CONSISTENCY), start_live, NULL},
    {"listen", WITH(ID) | WITH(CHANNEL), 0, start_listen, NULL},
    {"ack", WITH(ID), 0, NULL, acknowledge},
    {"cancel", WITH(ID), 0, NULL, cancel},
};

static Status read_message(Ctx *ctx, Operation *operation, Str text, Fields *fields,
                           const MessageType **out)
{
    Status st = OK;
    const WebSocket *socket = operation->socket;
    const MessageType *type = types;
    JsonValue object, id;
    bool has_id;

    TRY(fields_check_json(ctx, text, &object));
    TRY(json_member(ctx, object, STR("id"), &id, &has_id)); /* first, so that errors carry it */
    if (!has_id || !http_parse_count(id.bytes, &operation->id))
        operation->id = NO_OPERATION;
    TRY(fields_read(ctx, operation->scope, object, fields));
    while (!str_is(fields->text[FIELD_TYPE], type->name)) {
        if (++type == types + ARRAY_COUNT(types))
            FAIL(ctx, E_PROTOCOL_VIOLATION, "unknown message type");
    }
    TRY(fields_expect(ctx, fields, type->required | WITH(TYPE), type->optional));
    if (type->start == start_hello ? socket->access.token.len > 0 : !socket->is_ready)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "send one \"hello\" first, and wait for \"ready\"");
    *out = type;
done:
    return st;
}

static Status dispatch(Ctx *ctx, Operation *operation, Str text, bool *is_started)
{
    Status st = OK;
    WebSocket *socket = operation->socket;
    const MessageType *type = types;
    Operation *same_id = NULL;
    uint32_t count = 0;
    Fields fields;

    TRY(read_message(ctx, operation, text, &fields, &type));
    EACH_SAFELY(Operation, other, &socket->operations) {
        same_id = other->id == operation->id ? other : same_id;
        count++;
    }
    if (type->control) {
        if (same_id)
            type->control(same_id);
        return OK;
    }
    if (same_id) {
        operation->id = NO_OPERATION; /* or the error would seem to end the other */
        FAIL(ctx, E_PROTOCOL_VIOLATION, "id %lld is in use", (long long)same_id->id);
    }
    if (count >= OPERATIONS_MAX)
        FAIL(ctx, E_TOO_MANY_CONNECTIONS, "a socket has at most %d operations", OPERATIONS_MAX);
    TRY(throttle_request(ctx, socket->connection->loop, socket->access.peer->host));
    query_init(&operation->query, operation->scope, socket->connection->loop, &events);
    operation->query.encoder.format = RESULT_MESSAGES;
    operation->query.access = socket->access;
    operation->query.access.consistency = fields.text[FIELD_CONSISTENCY];
    TRY(type->start(ctx, operation, &fields));
    TAILQ_INSERT_TAIL(&socket->operations, operation, link);
    *is_started = true;
done:
    return st;
}

void operations_handle(WebSocket *socket, Str message)
{
    Scope *scope = scope_open(NULL, "socket operation");
    Operation *operation = scope_new(scope, Operation);
    bool is_started = false;
    Ctx ctx;

    ctx_init(&ctx);
    *operation =
        (Operation){.scope = scope, .socket = socket, .id = NO_OPERATION, .window = INT64_MAX / 2};
    if (dispatch(&ctx, operation, message, &is_started) != OK) {
        websocket_send_failure(socket, operation->id, failure_of_error(scope, &ctx.error));
        if (!socket->is_ready)
            websocket_close(socket, CLOSE_POLICY);
    }
    if (!is_started)
        scope_close(scope);
    ctx_free(&ctx);
}
