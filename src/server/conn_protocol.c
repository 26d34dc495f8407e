// SPDX-License-Identifier: Apache-2.0
//
// The conversation: simple and extended queries, COPY. A request is started on the session and
// stepped; while it runs elsewhere or waits, input stays in the buffer. PostgreSQL 15, chapter
// 55.2 (message flow). Loop's thread.
#include "base/memory.h"
#include "os/clock.h"
#include "server/conn.h"
#include "server/conn_encoding.h"
#include "server/fastpath/fastpath.h"
#include "server/replication/sender.h"
#include "server/route/route.h"
#include "session/monitor/session_log.h"
#include "session/route/route.h"
#include "session/session_handle.h"
#include "types/public_oid.h"

#include <stdio.h>

#define MESSAGE_BYTES_MAX ((size_t)0x3fffffff)
/* Of a client that nobody knows yet. */
#define AUTH_BYTES_MAX    ((size_t)64 << 10)
/* COPY data is given to the session in pieces of about this size. */
#define COPY_PIECE_BYTES  ((size_t)256 << 10)
/* Answers to pipelined requests are sent when there are this many bytes. */
#define OUT_FLUSH_BYTES   ((size_t)64 << 10)

static bool session_has(const Conn *conn, SettingId id, const char *choice)
{
    return conn->session && settings_int(session_settings(conn->session), id) ==
                                setting_find_choice(setting_info(id), str_from(choice));
}

void conn_log_error(const Conn *conn, LogLevel level, const Error *error, Str statement)
{
    if (!log_wants(conn->loop->server->log, level))
        return;
    bool is_terse = session_has(conn, SETTING_LOG_ERROR_VERBOSITY, "terse");
    bool omits_statement =
        session_has(conn, SETTING_LOG_MIN_ERROR_STATEMENT, "panic") ||
        (level == LOG_LEVEL_ERROR && (session_has(conn, SETTING_LOG_MIN_ERROR_STATEMENT, "log") ||
                                      session_has(conn, SETTING_LOG_MIN_ERROR_STATEMENT, "fatal")));

    conn_log(conn, &(LogRecord){.level = level,
                                .message = error->message,
                                .sqlstate = error_code(error),
                                .detail = is_terse ? NULL : error->detail,
                                .hint = is_terse ? NULL : error->hint,
                                .statement = omits_statement ? (Str){0} : statement});
}

void conn_fatal_error(Conn *conn, Ctx *ctx)
{
    conn_log_error(conn, LOG_LEVEL_FATAL, &ctx->error, (Str){0});
    wire_error(&conn->out, "FATAL", &ctx->error);
    conn->wants_close = true;
    conn_flush(conn);
}

void conn_fatal(Conn *conn, Status status, const char *message)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (error_raise(&ctx, status, "%s", message) != OK)
        conn_fatal_error(conn, &ctx);
    ctx_free(&ctx);
}

/* On a pool thread: steps until the session must wait or is done, then gives it back to the loop.
 */
static void run_on_pool(void *arg)
{
    Conn *conn = arg;
    SessionStep step;

    do
        step = session_step(conn->session, true);
    while (step == STEP_POOL);
    conn->pool_step = step;
    conn_give_back(conn);
}

/* After an error in the extended protocol the client's messages up to Sync are dropped. */
static void send_error(Conn *conn)
{
    Ctx *ctx = session_ctx(conn->session);
    bool fatal =
        ctx->error.status == E_ADMIN_SHUTDOWN || ctx->error.status == E_TRANSACTION_TIMEOUT;

    metrics_add(conn->loop, METRIC_ERRORS, 1);
    metrics_add(conn->loop, METRIC_CONFLICTS, strncmp(error_code(&ctx->error), "40", 2) == 0);
    conn_log_error(conn, fatal ? LOG_LEVEL_FATAL : LOG_LEVEL_ERROR, &ctx->error,
                   session_statement(conn->session));
    size_t start = conn->out.len;
    wire_error(&conn->out, fatal ? "FATAL" : "ERROR", &ctx->error);
    conn_encode_message(conn, start);
    error_clear(ctx);
    conn->skip_to_sync = conn->request != CONN_QUERY && conn->request != CONN_SYNC;
    conn->wants_close = conn->wants_close || fatal;
}

static void refuse(Conn *conn, Status status, const char *message)
{
    Ctx *ctx = session_ctx(conn->session);

    error_clear(ctx);
    if (error_raise(ctx, status, "%s", message) != OK) {
        session_fail(conn->session);
        send_error(conn);
    }
}

static void protocol_error(Conn *conn, const char *message)
{
    refuse(conn, E_PROTOCOL_VIOLATION, message);
}

static void send_ready(Conn *conn)
{
    if (conn->wants_close)
        return;
    char status = session_transaction_status(conn->session);
    session_report_settings(conn->session);
    conn_apply_keep_alive(conn);
    conn_put_notifications(conn);
    if (conn->route)
        route_note_ready(conn, status);
    wire_ready(&conn->out, status);
    /* A twin gets a second request early only if the client's node has answered the first. */
    conn->has_answer = !route_is_twin(conn);
    if (status == 'I')
        conn_formats_drop_named(conn);
    conn->idle_ns = clock_mono_ns();
    if (conn->query_ns)
        metrics_note_query(conn->loop, conn->idle_ns - conn->query_ns);
    conn->query_ns = 0;
}

void conn_fail_request(Conn *conn, Ctx *ctx, bool is_complete)
{
    conn->request = is_complete ? CONN_QUERY : CONN_EXECUTE;
    error_clear(session_ctx(conn->session));
    error_adopt(session_ctx(conn->session), ctx);
    session_fail(conn->session);
    send_error(conn);
    if (is_complete)
        send_ready(conn);
}

static int64_t slow_statement_ms(const Conn *conn)
{
    session_log_follow_reload(conn->session);
    return settings_int(session_settings(conn->session), SETTING_LOG_MIN_DURATION_STATEMENT);
}

/* Durations are measured only when some are logged. */
static void begin_statement(Conn *conn, Str text)
{
    int64_t slow_ms = conn->slow_ms = slow_statement_ms(conn);

    if (conn->query_ns == 0 && conn->config->tracks_metrics)
        conn->query_ns = clock_mono_ns();
    session_keep_slow_plans(conn->session, slow_ms < 0 ? INT64_MAX : slow_ms * 1000000);
    if (slow_ms < 0)
        return;
    conn->started_ns = clock_mono_ns();
    strbuf_clear(&conn->statement);
    strbuf_append_str(&conn->statement, text);
}

static void log_duration(Conn *conn)
{
    int64_t us = (clock_mono_ns() - conn->started_ns) / 1000;
    char text[64];

    conn->started_ns = 0;
    if (us < conn->slow_ms * 1000)
        return;
    snprintf(text, sizeof text, "duration: %lld.%03lld ms", (long long)(us / 1000),
             (long long)(us % 1000));
    conn_log(conn, &(LogRecord){.level = LOG_LEVEL_LOG,
                                .message = text,
                                .statement = strbuf_str(&conn->statement),
                                .plan = session_slow_plan(conn->session)});
}

/* The request is over: report an error, say that we are ready. */
static void end_request(Conn *conn)
{
    bool failed = session_ctx(conn->session)->error.status != OK;

    if (conn->started_ns)
        log_duration(conn);

    conn->phase = CONN_IDLE;
    conn->current = NULL;
    if (conn->is_call)
        strbuf_free(&conn->call_data);
    conn->is_call = false;
    if (failed)
        send_error(conn);
    else if (conn->request == CONN_PARSE)
        wire_empty(&conn->out, '1');
    bool rewinds = conn->route && (conn->request == CONN_QUERY || conn->request == CONN_EXECUTE) &&
                   route_rewind(conn);
    if ((conn->request == CONN_QUERY && !rewinds) || conn->request == CONN_SYNC)
        send_ready(conn);
    /* The request may have finished without noticing the cancellation. */
    bool must_end =
        atomic_load(&conn->is_terminated) || (conn->shutdown_ns && !sender_is_draining(conn));
    if (must_end && !conn->wants_close)
        conn_fatal(conn, E_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
}

/* Answers to earlier requests of a pipeline must not wait for a long statement. No pool thread has
 * the outbox yet. */
static void release_answers(Conn *conn)
{
    if (!conn->has_answer)
        return;
    strbuf_append_str(&conn->outbox, strbuf_str(&conn->out));
    strbuf_clear(&conn->out);
    conn->has_answer = false;
}

static void after_step(Conn *conn, SessionStep step)
{
    if (conn->route && route_runs_errand(conn, step))
        step = STEP_WAIT;
    switch (step) {
    case STEP_DONE: end_request(conn); break;
    case STEP_POOL:
        release_answers(conn);
        conn->phase = CONN_POOL;
        atomic_store(&conn->pool_done, false);
        exec_pool_submit(node_pool(conn->loop->server->node), run_on_pool, conn);
        break;
    case STEP_WAIT: conn->phase = CONN_WAIT; break;
    case STEP_COPY_IN: conn->phase = CONN_COPY; break;
    }
    if (!conn->is_closing)
        conn_timer_set(conn);
}

static void step_request(Conn *conn, ConnRequest request)
{
    SessionStep step;

    conn->request = request;
    step = session_step(conn->session, false);
    if (step != STEP_POOL && (request == CONN_QUERY || request == CONN_EXECUTE))
        exec_pool_note_short(node_pool(conn->loop->server->node));
    after_step(conn, step);
}

void conn_fail_copy(Conn *conn, Str reason)
{
    session_copy_fail(conn->session, reason);
    step_request(conn, conn->request);
}

void conn_resume(Conn *conn)
{
    SessionStep step = conn->phase == CONN_POOL ? conn->pool_step : STEP_WAIT;

    /* What the session waits for may have come before the pool thread was done. */
    if (step == STEP_WAIT)
        step = session_step(conn->session, false);
    after_step(conn, step);
    conn_process(conn);
}

/* False: the error has been sent, and `buffer` freed. */
static bool decode_statement(Conn *conn, Str *text, StrBuf *buffer)
{
    strbuf_init(buffer);
    if (conn_decode_text(conn, text, buffer) == OK)
        return true;
    strbuf_free(buffer);
    session_fail(conn->session);
    send_error(conn);
    return false;
}

static void handle_query(Conn *conn, WireReader *reader)
{
    Str text = wire_read_string(reader);

    conn->request = CONN_QUERY;
    conn->current = NULL;
    if (reader->bad || reader->rest.len) {
        protocol_error(conn, "invalid message format");
        send_ready(conn);
        return;
    }
    StrBuf decoded;
    if (!decode_statement(conn, &text, &decoded)) {
        send_ready(conn);
        return;
    }
    begin_statement(conn, text);
    session_start_query(conn->session, text);
    strbuf_free(&decoded);
    step_request(conn, CONN_QUERY);
}

static void handle_parse(Conn *conn, WireReader *reader)
{
    Str name = wire_read_string(reader);
    Str text = wire_read_string(reader);
    uint16_t count = (uint16_t)wire_read_int16(reader);
    Oid *types;

    if (reader->bad || reader->rest.len != (size_t)count * 4) {
        protocol_error(conn, "invalid message format");
        return;
    }
    StrBuf decoded;
    if (!decode_statement(conn, &text, &decoded))
        return;
    types = mem_alloc(sizeof(Oid) * count);
    for (uint32_t i = 0; i < count; i++)
        types[i] = type_own_oid((Oid)wire_read_int32(reader));
    session_start_parse(conn->session, name, text, types, count);
    mem_free(types);
    strbuf_free(&decoded);
    step_request(conn, CONN_PARSE);
}

static const char bad_format[] = "unsupported format code";

/* NULL, or what is wrong. */
static const char *read_params(WireReader *reader, BindParams *params)
{
    params->formats_count = (uint16_t)wire_read_int16(reader);
    for (uint32_t i = 0; i < params->formats_count; i++) {
        int16_t format = wire_read_int16(reader);
        if (format != 0 && format != 1)
            return bad_format;
        params->formats[i] = (uint8_t)format;
    }
    params->count = (uint16_t)wire_read_int16(reader);
    if (params->formats_count > 1 && params->formats_count != params->count)
        return "bind message has a different number of parameter formats than parameters";
    for (uint32_t i = 0; i < params->count; i++) {
        int32_t bytes = wire_read_int32(reader);
        params->values[i] = bytes == -1 ? (Str){0} : wire_read_bytes(reader, (uint32_t)bytes);
        if (params->formats_count <= 1)
            params->formats[i] = params->formats_count ? params->formats[0] : 0;
    }
    return reader->bad ? "insufficient data left in message" : NULL;
}

/* Keeps the result formats for Describe and Execute. */
static const char *read_result_formats(Conn *conn, WireReader *reader, Str portal)
{
    uint32_t count = (uint16_t)wire_read_int16(reader);

    if (reader->bad || reader->rest.len != (size_t)count * 2)
        return "invalid message format";
    PortalFormats *kept = conn_formats_add(conn, portal, count);
    for (uint32_t i = 0; i < count; i++) {
        kept->formats[i] = wire_read_int16(reader);
        if (kept->formats[i] != 0 && kept->formats[i] != 1)
            return bad_format;
    }
    return NULL;
}

static void handle_bind(Conn *conn, WireReader *reader)
{
    Str portal = wire_read_string(reader);
    Str statement = wire_read_string(reader);
    BindParams *params = conn->loop->bind_params;

    conn->request = CONN_EXECUTE;
    const char *wrong = read_params(reader, params);
    if (wrong == NULL)
        wrong = read_result_formats(conn, reader, portal);
    if (wrong) {
        refuse(conn, wrong == bad_format ? E_INVALID_PARAMETER_VALUE : E_PROTOCOL_VIOLATION, wrong);
        return;
    }
    session_start_bind(conn->session, portal, statement, params->values, params->formats,
                       params->count);
    if (session_ctx(conn->session)->error.status != OK) {
        send_error(conn);
        return;
    }
    if (conn->route && portal.len) {
        const PortalFormats *kept = conn_formats_find(conn, portal);
        session_keep_formats(conn->session, portal,
                             str_make((const char *)kept->formats, kept->count * sizeof(int16_t)));
    }
    if (!conn->route || !route_mutes_bind(conn))
        wire_empty(&conn->out, '2');
}

/* A named portal may have been bound on another node. */
static const PortalFormats *formats_of(Conn *conn, Str portal)
{
    Str kept = conn->route && portal.len ? session_kept_formats(conn->session, portal) : (Str){0};

    if (kept.ptr == NULL)
        return conn_formats_find(conn, portal);
    PortalFormats *formats = conn_formats_add(conn, portal, (uint32_t)(kept.len / sizeof(int16_t)));
    memcpy(formats->formats, kept.ptr, formats->count * sizeof(int16_t));
    return formats;
}

static void handle_describe(Conn *conn, WireReader *reader)
{
    char what = (char)wire_read_byte(reader);
    Str name = wire_read_string(reader);
    const PortalFormats *formats = NULL;
    const PlannedStatement *statement;

    conn->request = CONN_EXECUTE;
    if (reader->bad || (what != 'S' && what != 'P')) {
        protocol_error(conn, "invalid DESCRIBE message");
        return;
    }
    if (what == 'S') {
        statement = session_describe_statement(conn->session, name);
    } else {
        statement = session_describe_portal(conn->session, name);
        formats = formats_of(conn, name);
    }
    if (statement == NULL) {
        send_error(conn);
        return;
    }
    if (what == 'S')
        wire_params(&conn->out, statement->params, statement->params_count);
    size_t start = conn->out.len;
    if (statement->result_columns_count || statement->returns_rows)
        wire_columns(&conn->out, statement, formats ? formats->formats : NULL,
                     formats ? formats->count : 0);
    else
        wire_empty(&conn->out, 'n');
    conn_encode_message(conn, start);
}

static void handle_execute(Conn *conn, WireReader *reader)
{
    Str portal = wire_read_string(reader);
    int32_t rows_max = wire_read_int32(reader);

    conn->request = CONN_EXECUTE;
    if (reader->bad) {
        protocol_error(conn, "invalid message format");
        return;
    }
    conn->current = formats_of(conn, portal);
    begin_statement(conn, slow_statement_ms(conn) < 0 ? (Str){0}
                                                      : session_portal_text(conn->session, portal));
    session_start_execute(conn->session, portal, rows_max > 0 ? (uint64_t)rows_max : 0);
    step_request(conn, CONN_EXECUTE);
}

static void handle_close(Conn *conn, WireReader *reader)
{
    char what = (char)wire_read_byte(reader);
    Str name = wire_read_string(reader);

    conn->request = CONN_EXECUTE;
    if (reader->bad || (what != 'S' && what != 'P')) {
        protocol_error(conn, "invalid CLOSE message");
        return;
    }
    if (what == 'S') {
        session_close_statement(conn->session, name);
    } else {
        session_close_portal(conn->session, name);
        conn_formats_drop(conn, name);
    }
    wire_empty(&conn->out, '3');
}

static void handle_sync(Conn *conn)
{
    conn->skip_to_sync = false;
    session_start_sync(conn->session);
    step_request(conn, CONN_SYNC);
}

static void handle_function_call(Conn *conn, WireReader *reader)
{
    StrBuf query = {0};

    conn->request = CONN_QUERY;
    conn->current = NULL;
    conn->is_call = fastpath_query(conn, reader, &query) == OK;
    if (conn->is_call) {
        begin_statement(conn, strbuf_str(&query));
        session_start_query(conn->session, strbuf_str(&query));
        step_request(conn, CONN_QUERY);
    } else {
        session_fail(conn->session);
        send_error(conn);
        send_ready(conn);
    }
    strbuf_free(&query);
}

static void handle_message(Conn *conn, char type, WireReader *reader)
{
    if (conn->skip_to_sync && type != 'S' && type != 'X')
        return;
    switch (type) {
    case 'Q': handle_query(conn, reader); break;
    case 'P':
        conn->request = CONN_PARSE;
        handle_parse(conn, reader);
        break;
    case 'B': handle_bind(conn, reader); break;
    case 'D': handle_describe(conn, reader); break;
    case 'E': handle_execute(conn, reader); break;
    case 'C': handle_close(conn, reader); break;
    case 'S': handle_sync(conn); break;
    case 'F': handle_function_call(conn, reader); break;
    case 'H': conn_flush(conn); break;
    case 'X': conn->wants_close = true; break;
    case 'd':
    case 'c':
    case 'f': break; /* the rest of a COPY that has failed */
    default: conn_fatal(conn, E_PROTOCOL_VIOLATION, "invalid frontend message type"); break;
    }
}

/* One message of a COPY; true when enough has been gathered to be worked on. */
static bool handle_copy_message(Conn *conn, char type, Str payload)
{
    switch (type) {
    case 'd':
        session_copy_data(conn->session, payload);
        conn->copy_bytes += payload.len;
        return conn->copy_bytes >= COPY_PIECE_BYTES;
    case 'c': session_copy_done(conn->session); return true;
    case 'f': {
        WireReader reader = {.rest = payload};
        session_copy_fail(conn->session, wire_read_string(&reader));
        return true;
    }
    case 'H':
    case 'S': return false; /* allowed and ignored during COPY */
    case 'X':
        conn->wants_close = true;
        session_copy_fail(conn->session, STR("client terminated"));
        return true;
    default:
        session_copy_fail(conn->session, STR("unexpected message during COPY from stdin"));
        return true;
    }
}

bool conn_next_message(Conn *conn, char *type, Str *payload)
{
    size_t bytes_max = conn->phase == CONN_AUTH ? AUTH_BYTES_MAX : MESSAGE_BYTES_MAX;
    size_t left = conn->in.len - conn->in_at;
    const char *at = conn->in.ptr + conn->in_at;
    uint32_t length;

    if (left < 5)
        return false;
    memcpy(&length, at + 1, sizeof length);
    length = __builtin_bswap32(length);
    if (length < 4 || length > bytes_max) {
        conn->in_at = conn->in.len;
        conn_fatal(conn, E_PROTOCOL_VIOLATION, "invalid message length");
        return false;
    }
    if (left < (size_t)length + 1)
        return false;
    *type = at[0];
    *payload = (Str){at + 5, length - 4};
    ASSERT(payload->len < left); /* the buffer's spare room would hide that from ASan */
    conn->in_at += (size_t)length + 1;
    return true;
}

/* False: more data must come first. */
static bool process_copy(Conn *conn)
{
    char type;
    Str payload;
    bool work = false;

    while (!work && conn_next_message(conn, &type, &payload))
        work = handle_copy_message(conn, type, payload);
    if (!work && !conn->wants_close && !conn->at_eof && session_is_streaming(conn->session)) {
        conn_flush(conn);
        work = !conn->is_closing && !conn_is_clogged(conn);
    }
    if (work) {
        conn->copy_bytes = 0;
        step_request(conn, conn->request);
    }
    return work;
}

/* Whether the portal that was bound last must be opened before this message. It need not be if the
   message executes or ends it. */
static bool must_open_before(const Conn *conn, Str portal, char type, Str payload)
{
    WireReader reader = {.rest = payload};

    switch (type) {
    case 'X': return false;
    case 'E': return !str_equal(wire_read_string(&reader), portal);
    case 'B': return portal.len || wire_read_string(&reader).len;
    case 'H': return conn->in.len - conn->in_at == 1 + sizeof(int32_t); /* else the next decides */
    case 'S': return session_transaction_status(conn->session) == 'T';
    default: return true;
    }
}

/* Describe, and the Execute of the unnamed portal, are told by their first bytes, since nearly
   every Bind is followed by them. */
static bool next_uses_portal(const Conn *conn, Str portal)
{
    const size_t name_at = 1 + sizeof(int32_t);
    const char *next = conn->in.ptr + conn->in_at;

    return conn->in.len - conn->in_at > name_at &&
           (next[0] == 'D' || (next[0] == 'E' && portal.len == 0 && next[name_at] == '\0'));
}

/* True if it has begun a request. The next message stays in the buffer. */
static bool open_bound_portal(Conn *conn)
{
    Str portal = session_unopened_portal(conn->session), payload;
    size_t in_at = conn->in_at;
    char type;

    if (portal.ptr == NULL || conn->skip_to_sync || next_uses_portal(conn, portal) ||
        !conn_next_message(conn, &type, &payload))
        return false;
    conn->in_at = in_at;
    if (!must_open_before(conn, portal, type, payload))
        return false;
    session_start_open(conn->session);
    step_request(conn, CONN_EXECUTE);
    return true;
}

/* One step of what the phase asks for; false: nothing can be done now. */
static bool process_one(Conn *conn)
{
    char type;
    Str payload;

    if (conn->phase == CONN_IDLE && conn->session && open_bound_portal(conn))
        return true;
    Gate gate = conn->route ? route_gate(conn) : GATE_PASS;

    if (conn->phase == CONN_RELAYED) /* the leader counts it */
        conn->query_ns = 0;
    if (gate != GATE_PASS)
        return gate == GATE_AGAIN;
    switch (conn->phase) {
    case CONN_STARTUP: return conn_process_startup(conn);
    case CONN_AUTH:
        if (!conn_next_message(conn, &type, &payload))
            return false;
        conn_process_auth(conn, type, payload);
        return true;
    case CONN_COPY: return process_copy(conn);
    case CONN_IDLE:
        if (!conn_next_message(conn, &type, &payload))
            return false;
        if (conn->is_replication)
            sender_handle_message(conn, type, payload);
        else
            handle_message(conn, type, &(WireReader){.rest = payload});
        return true;
    case CONN_HELD:
    case CONN_RELAYED:
    case CONN_POOL:
    case CONN_WAIT: break;
    }
    return false;
}

void conn_process(Conn *conn)
{
    bool goes_on = true;

    if (conn->session && conn->phase == CONN_IDLE)
        session_note_arrival(conn->session);
    if (conn->phase != CONN_POOL && conn->out.len == 0)
        conn->has_answer = false;
    while (goes_on && !conn->is_closing && !conn->wants_close && !conn_is_clogged(conn)) {
        goes_on = process_one(conn);
        if (conn->phase != CONN_POOL && conn->out.len > OUT_FLUSH_BYTES)
            conn_flush(conn);
    }
    if (conn->route && !conn->is_closing)
        route_settle(conn);
    if (conn->is_closing)
        return;
    if (conn->at_eof && !goes_on && !(conn->route && route_is_waiting(conn)) &&
        conn->phase != CONN_POOL && conn->phase != CONN_WAIT)
        conn->wants_close = true;
    if ((conn->phase == CONN_WAIT && session_awaits_log(conn->session)) ||
        (conn->route && route_awaits_answer(conn)))
        return; /* the rest of the answer comes soon: one packet for all */
    conn_flush_soon(conn);
}
