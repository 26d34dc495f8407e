// SPDX-License-Identifier: Apache-2.0
//
// The client's side of the protocol: sends the statements as one pipeline with a single Sync, and
// feeds the answers to the encoder. The pipeline pauses where it needs the types of parameters.
// See query.h.
#include "http/auth/provider.h"
#include "http/query/admission.h"
#include "http/query/backend.h"
#include "http/query/value.h"
#include "http/text.h"
#include "os/clock.h"
#include "types/contrib/embedding.h"
#include "types/public_oid.h"

static Str take_param(WireReader *params)
{
    const char *start = params->rest.ptr;
    int32_t length = wire_read_int32(params);

    (void)wire_read_bytes(params, (size_t)MAX(length, 0));
    return str_make(start, (size_t)(params->rest.ptr - start));
}

static bool has_brackets(Oid type)
{
    type = type_own_oid(type);
    return type == OID_JSON || type == OID_JSONB || type_is_embedding(type) || type == OID_AGTYPE;
}

/* `as_json` and `as_array` begin with their lengths, and differ only if the value is an array. */
static void put_param(StrBuf *out, Oid type, Str as_json, Str as_array)
{
    const TypeInfo *info = type_info(type);
    StrBuf elements = {0};
    Ctx ctx;

    ctx_init(&ctx);
    if (info && type_is_array(info) && has_brackets(info->element) &&
        !str_equal(as_json, as_array) &&
        value_put_elements(&ctx, &elements,
                           json_value(str_make(as_json.ptr + 4, as_json.len - 4), false)) == OK) {
        wire_put_int32(out, (int32_t)elements.len);
        strbuf_append_str(out, strbuf_str(&elements));
    } else {
        strbuf_append_str(out, has_brackets(type) ? as_json : as_array);
    }
    strbuf_free(&elements);
    ctx_free(&ctx);
}

static void put_params(StrBuf *out, const Query *query, const QueryStatement *statement)
{
    WireReader plain = {.rest = statement->params}, json = {.rest = statement->json_params};
    WireReader types = {.rest = query->param_types};

    if (statement->json_params.len == 0) {
        strbuf_append_str(out, statement->params);
        return;
    }
    (void)wire_read_int16(&types);
    for (uint32_t i = 0; i < statement->params_count; i++) {
        Oid type = (Oid)wire_read_int32(&types); /* 0 after the last */
        Str as_array = take_param(&plain), as_json = take_param(&json);
        bool is_text =
            i < statement->texts_count && !(type_info(type) && type_is_array(type_info(type)));

        put_param(out, type, as_json, is_text ? as_json : as_array);
    }
}

static void put_execution(StrBuf *out, const Query *query, const QueryStatement *statement)
{
    size_t start = wire_begin(out, 'B');

    wire_put_string(out, "");
    wire_put_string(out, query->prepared_name);
    wire_put_int16(out, 0);
    wire_put_int16(out, (int16_t)statement->params_count);
    put_params(out, query, statement);
    wire_put_int16(out, 0);
    wire_end(out, start);
    start = wire_begin(out, 'D');
    wire_put_string(out, "P");
    wire_end(out, start);
    start = wire_begin(out, 'E');
    wire_put_string(out, "");
    wire_put_int32(out, 0);
    wire_end(out, start);
}

static void ask_for_types(Query *query, StrBuf *out)
{
    size_t start = wire_begin(out, 'D');

    strbuf_append_char(out, 'S');
    wire_put_string(out, query->prepared_name);
    wire_end(out, start);
    wire_empty(out, 'H');
    query->types_state = TYPES_AWAITED;
}

/* Those that have not been sent, up to the next pause. */
static void put_statements(Query *query, StrBuf *out)
{
    const QueryStatement *statements = query->statements.data;
    bool caches = query->statements.count == 1 && !query->keeps_backend;
    bool resumes = query->types_state == TYPES_KNOWN, has_types = resumes;

    if (query->is_script) {
        size_t start = wire_begin(out, 'Q');
        wire_put_text(out, statements[0].sql);
        wire_end(out, start);
        return;
    }
    query->types_state = TYPES_NOT_ASKED;
    for (; query->sent_count < query->statements.count && !query->failure; query->sent_count++) {
        uint32_t i = query->sent_count;

        if (!resumes && (i == 0 || !str_equal(statements[i].sql, statements[i - 1].sql))) {
            query->prepared_name = backend_prepare(query->backend, statements[i].sql, caches);
            has_types = false;
        }
        if (statements[i].json_params.len && !has_types) {
            ask_for_types(query, out);
            return;
        }
        put_execution(out, query, &statements[i]);
        resumes = false;
    }
    wire_empty(out, 'S');
}

static void drop_backend(Query *query)
{
    if (query->backend)
        backend_close(query->backend);
    query->backend = NULL;
}

/* A new session has no cached plans, and on a follower it waits for the current catalog. */
static void connect_anew(Query *query)
{
    Ctx ctx;

    ctx_init(&ctx);
    drop_backend(query);
    strbuf_clear(query->encoder.out);
    query->is_sent = query->is_ready = query->encoder.in_result = false;
    query->failure =
        backend_open(&ctx, query) == OK ? NULL : failure_of_error(query->scope, &ctx.error);
    http_schedule_first(query->loop, &query->task);
    ctx_free(&ctx);
}

static Status prepare(Ctx *ctx, Query *query)
{
    Session *session = query->backend->client.conn->session;

    if (query->events->prepare == NULL || query->statements.count)
        return OK;
    if (session == NULL)
        return error_raise(ctx, E_CANNOT_CONNECT_NOW, "the node is reopening its database");
    return query->events->prepare(ctx, query, session);
}

static void send_statements(Query *query)
{
    Backend *backend = query->backend;
    Ctx ctx;

    ctx_init(&ctx);
    query->lease = backend->lease;
    if (prepare(&ctx, query) == OK) {
        query->is_sent = true;
        query->sent_ns = clock_mono_ns();
        query->sent_count = 0;
        query->types_state = TYPES_NOT_ASKED;
        put_statements(query, &backend->client.conn->in);
        inner_send(&backend->client);
    } else if (backend->is_reused) {
        connect_anew(query);
    } else {
        query->failure = failure_of_error(query->scope, &ctx.error);
        drop_backend(query);
        http_schedule(query->loop, &query->task);
    }
    ctx_free(&ctx);
}

void query_abort(Query *query, Status status, const char *message)
{
    if (query->failure == NULL)
        query->failure = failure_new(query->scope, status, message);
    drop_backend(query);
    http_schedule(query->loop, &query->task);
}

static void take_message(Query *query, char type, Str payload)
{
    bool in_batch = query->encoder.format == RESULT_BATCH && query->is_sent;

    if (type == 'E' && query->types_state != TYPES_NOT_ASKED) /* the Sync is still to be sent */
        query->types_state = TYPES_KNOWN;
    if (type == 't' && query->types_state == TYPES_AWAITED) {
        query->param_types = str_copy(query->scope, payload);
        query->types_state = TYPES_ARRIVING;
    } else if ((type == 'T' || type == 'n') && query->types_state == TYPES_ARRIVING) {
        query->types_state = TYPES_KNOWN;
    } else if (type == 'Z') {
        query->backend->status = payload.ptr[0];
        query->is_ready = query->is_sent;
    } else if (type == 'E' && query->failure == NULL) {
        query->failure =
            failure_of_message(query->scope, payload, in_batch ? query->encoder.results_count : -1);
    } else if (type == 'G' || type == 'H') {
        query_abort(query, E_FEATURE_NOT_SUPPORTED,
                    "COPY with STDIN or STDOUT is not supported over HTTP");
    } else if (type == 'S' && str_is(http_split(&payload, 0), "client_encoding") &&
               !str_is(http_split(&payload, 0), "UTF8")) {
        query_abort(query, E_FEATURE_NOT_SUPPORTED, "client_encoding must be UTF8 over HTTP");
    } else if (query->is_sent && query->listens == (type == 'A') &&
               !(type == 'D' && query->is_cancelled)) {
        encoder_put(&query->encoder, type, payload);
    }
}

static void take_output(Query *query)
{
    WireReader reader = {.rest = inner_output(&query->backend->client)};

    while (query->backend && reader.rest.len) {
        char type = (char)wire_read_byte(&reader);
        Str payload = wire_read_bytes(&reader, (uint32_t)wire_read_int32(&reader) - 4);

        ASSERT(!reader.bad);
        take_message(query, type, payload);
    }
    encoder_flush(&query->encoder);
    if (query->backend)
        inner_consume(&query->backend->client);
    if (query->backend && !query->backend->client.conn && (!query->is_ready || query->listens))
        query_abort(query, query->is_sent ? E_OUTCOME_UNKNOWN : E_ADMIN_SHUTDOWN,
                    "the session has ended");
}

static void stop_awaiting_keys(Query *query)
{
    if (query->awaited_fetch)
        TAILQ_REMOVE(&query->loop->awaiting_keys, query, keys_link);
    query->awaited_fetch = 0;
}

/* A token with an unknown key waits for one fetch, since the provider may have rotated its keys. */
static bool awaits_keys(Query *query)
{
    if (!query->has_awaited_keys) {
        query->has_awaited_keys = true;
        query->awaited_fetch = token_awaited_fetch(query->loop, query->access.token);
        if (query->awaited_fetch)
            TAILQ_INSERT_TAIL(&query->loop->awaiting_keys, query, keys_link);
    }
    return query->awaited_fetch != 0;
}

void query_resume_awaiting_keys(HttpLoop *loop)
{
    for (Query *query = TAILQ_FIRST(&loop->awaiting_keys), *next; query; query = next) {
        next = TAILQ_NEXT(query, keys_link);
        if (provider_has_fetched(loop, query->awaited_fetch)) {
            stop_awaiting_keys(query);
            http_schedule(loop, &query->task);
        }
    }
}

static void finish(Query *query)
{
    Backend *backend = query->backend;

    if (backend)
        backend->query = NULL;
    if (backend && !query->keeps_backend) {
        if (backend->status != 'I' && query->failure == NULL)
            query->failure = failure_new(
                query->scope, E_ACTIVE_SQL_TRANSACTION,
                "the request left a transaction open, which was rolled back; use /v1/transactions");
        query->backend = NULL;
        if (query->failure || query->is_cancelled)
            backend_close(backend);
        else
            backend_release(backend);
    }
    query->is_done = true;
    stop_awaiting_keys(query);
    admission_leave(query);
    http_unschedule(query->loop, &query->task);
    encoder_finish(&query->encoder, query->failure);
    query->events->done(query);
}

/* A cancellation during the pause has found no statement to stop. */
static void send_rest(Query *query)
{
    if (query->is_cancelled && !query->failure) {
        query_abort(query, E_QUERY_CANCELED, "canceling statement due to user request");
        return;
    }
    put_statements(query, &query->backend->client.conn->in);
    inner_send(&query->backend->client);
}

static void advance(HttpTask *task)
{
    Query *query = OWNER_OF(task, Query, task);
    const Encoder *encoder = &query->encoder;

    if (!query->backend && !query->failure && !backend_take_idle(query)) {
        if (awaits_keys(query))
            return;
        connect_anew(query);
    }
    if (query->backend && !query->is_cancelled && query->events->is_blocked &&
        query->events->is_blocked(query))
        return;
    if (query->backend)
        take_output(query);
    if (query->backend && query->is_sent && query->types_state == TYPES_KNOWN)
        send_rest(query);
    if (query->backend && query->backend->is_reused && !query->keeps_backend &&
        !query->is_cancelled && query->failure && query->failure->is_stale_plan &&
        !encoder->rows_count && !encoder->results_count)
        connect_anew(query);
    else if (!query->backend || (query->is_ready && (!query->listens || query->failure)))
        finish(query);
    else if (query->is_sent)
        query->events->progress(query);
    else if (query->backend->status)
        send_statements(query);
}

static void stop(void *arg)
{
    Query *query = arg;

    stop_awaiting_keys(query);
    admission_leave(query);
    drop_backend(query);
    http_unschedule(query->loop, &query->task);
}

void query_init(Query *query, Scope *scope, HttpLoop *loop, const QueryEvents *events)
{
    *query = (Query){.scope = scope,
                     .loop = loop,
                     .events = events,
                     .task.run = advance,
                     .encoder = {.scope = scope, .out = http_buffer(scope)}};
}

void query_add(Query *query, Str sql)
{
    array_push(query->scope, &query->statements, (QueryStatement){.sql = sql});
}

void query_start(Query *query)
{
    scope_defer(query->scope, stop, query);
    if (query->backend)
        query->backend->query = query;
    if (query->backend || admission_enter(query))
        http_schedule_first(query->loop, &query->task);
}

void query_resume(Query *query)
{
    if (!query->is_done && query->backend &&
        (inner_output(&query->backend->client).len || !query->is_sent ||
         !query->backend->client.conn))
        http_schedule(query->loop, &query->task);
}

void query_cancel(Query *query)
{
    query->is_cancelled = true;
    if (query->is_sent && query->backend)
        inner_cancel(&query->backend->client);
    else
        query_abort(query, E_QUERY_CANCELED, "canceling statement due to user request");
    query_resume(query);
}
