// SPDX-License-Identifier: Apache-2.0
//
// Connects a query to a response. A small result is held back until its transaction has ended, so
// that the status tells the outcome; a larger one is streamed. See api.h.
#include "http/api/api.h"
#include "http/text.h"

#define HELD_BYTES_MAX ((size_t)256 << 10)

static bool is_blocked(Query *query)
{
    return http_connection_is_clogged(OWNER_OF(query, ApiCall, query)->connection); /* HTTP-3 */
}

static void on_progress(Query *query)
{
    ApiCall *call = OWNER_OF(query, ApiCall, query);
    StrBuf *out = query->encoder.out;

    if (!call->is_streaming && (out->len < HELD_BYTES_MAX || query->failure))
        return;
    if (!call->is_streaming)
        http_stream_begin(call->connection, call->status, encoder_media_type(&query->encoder));
    call->is_streaming = true;
    http_stream_write(call->connection, strbuf_str(out));
    strbuf_clear(out);
}

static void on_done(Query *query)
{
    ApiCall *call = OWNER_OF(query, ApiCall, query);
    ResultFormat format = query->encoder.format;

    if (call->finish)
        call->finish(call);
    if (call->is_streaming) {
        on_progress(query);
        http_stream_end(call->connection,
                        !query->failure || (format != RESULT_CSV && format != RESULT_SPREADSHEET));
    } else if (query->failure && format == RESULT_BATCH && query->encoder.results_count) {
        /* The statements before the error may have been committed, so their results are kept. */
        http_respond(call->connection, http_failure_status(query->failure),
                     encoder_media_type(&query->encoder), NULL, strbuf_str(query->encoder.out));
    } else if (query->failure) {
        call->refuse(call->connection, query->failure);
    } else {
        http_respond(call->connection, call->status, encoder_media_type(&query->encoder), NULL,
                     strbuf_str(query->encoder.out));
    }
}

ApiCall *api_call_new(HttpConnection *connection, Str segment)
{
    ApiCall *call = scope_new(connection->request->scope, ApiCall);

    call->events =
        (QueryEvents){.is_blocked = is_blocked, .progress = on_progress, .done = on_done};
    call->connection = connection;
    call->segment = segment;
    call->status = 200;
    call->refuse = http_respond_failure;
    query_init(&call->query, connection->request->scope, connection->loop, &call->events);
    call->query.access.peer = &connection->peer;
    return call;
}

void api_negotiate_format(ApiCall *call)
{
    Str accepted = call->connection->request->headers[HEADER_ACCEPT];

    if (http_list_has(accepted, STR("application/x-ndjson")) ||
        http_list_has(accepted, STR("application/jsonl")))
        call->query.encoder.format = RESULT_JSON_LINES;
    else if (http_list_has(accepted, STR("text/csv")))
        call->query.encoder.format = RESULT_CSV;
}

Status api_read_body(Ctx *ctx, ApiCall *call, uint32_t required, uint32_t optional, Fields *out)
{
    Status st = OK;
    Query *query = &call->query;
    JsonValue body;

    TRY(fields_check_json(ctx, strbuf_str(&call->connection->request->body), &body));
    TRY(fields_read(ctx, query->scope, body, out));
    TRY(fields_expect(ctx, out, required, optional));
    query->access.database = out->text[FIELD_DATABASE];
    query->access.consistency = out->text[FIELD_CONSISTENCY];
    query->access.is_read_only = out->number[FIELD_READ_ONLY];
    query->encoder.rows_max = out->number[FIELD_MAX_ROWS];
    query->encoder.has_objects = out->number[FIELD_SHAPE];
    query->encoder.keeps_text = out->number[FIELD_VALUES];
    if (out->present & WITH(FORMAT))
        query->encoder.format = (ResultFormat)out->number[FIELD_FORMAT];
done:
    return st;
}

Status api_read_statement(Ctx *ctx, ApiCall *call, uint32_t optional)
{
    Fields fields;

    api_negotiate_format(call);
    optional |= WITH(PARAMS) | WITH(FORMAT) | WITH(SHAPE) | WITH(VALUES) | WITH(MAX_ROWS);
    Status st = api_read_body(ctx, call, WITH(SQL), optional, &fields);
    return st == OK ? fields_add_statement(ctx, &fields, &call->query) : st;
}

void api_run(ApiCall *call)
{
    call->connection->query = &call->query;
    query_start(&call->query);
}

StrBuf *api_replace_output(ApiCall *call)
{
    strbuf_clear(call->query.encoder.out);
    return call->query.encoder.out;
}
