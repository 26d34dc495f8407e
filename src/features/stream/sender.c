// SPDX-License-Identifier: Apache-2.0
//
// Runs the commands of a replication connection. A stream takes a pool thread for one step at a
// time, and polls the journal while nothing is new. See stream.h.
#include "base/network_bytes.h"
#include "features/stream/message.h"
#include "features/stream/reader.h"
#include "features/stream/stream_int.h"
#include "monitor/replication.h"
#include "os/clock.h"
#include "os/host.h"
#include "session/security/residency.h"
#include "session/session_snapshot.h"
#include "storage/export/timeline.h"
#include "txn/remote.h"
#include "types/scalar/lsn.h"

#define MS_NS        INT64_C(1000000)
#define POLL_MIN_NS  (2 * MS_NS)
#define POLL_MAX_NS  (20 * MS_NS)
#define KEEPALIVE_NS (200 * MS_NS)

typedef struct Walsender {
    Scope *scope; /* the statement's */
    SlotReader *reader;
    StrBuf message;
    int64_t timeout_ns, poll_ns, keepalive_ns;
    bool owes_reply, has_asked, is_done;
    const char *failure;
} Walsender;

static Status rest(Session *session, int64_t ns)
{
    exec_pool_wait_begin(session_node(session)->pool);
    Status st = host_sleep_until(session_ctx(session), clock_mono_ns() + ns);
    exec_pool_wait_end(session_node(session)->pool);
    return st;
}

// --- commands with a result ---------------------------------------------------------------------

enum { RESULT_COLUMNS = 4 };

typedef struct ResultColumn {
    const char *name;
    Oid type;
    const char *value;
} ResultColumn;

static Status send_result(Session *session, Scope *scope, const ResultColumn result[RESULT_COLUMNS])
{
    Status st = OK;
    const SessionSink *sink = &session_options(session)->sink;
    PlanColumn columns[RESULT_COLUMNS];
    Vector values[RESULT_COLUMNS];

    for (int i = 0; i < RESULT_COLUMNS; i++) {
        Datum value = datum_null(sql_type(result[i].type));
        columns[i] = (PlanColumn){.type = value.type, .name = result[i].name};
        if (result[i].value)
            TRY(type_input(session_ctx(session), scope, value.type, str_from(result[i].value),
                           session_io(session), &value));
        datum_to_vector(&value, scope, &values[i]);
    }
    TRY(sink->columns(
        sink->arg, session_ctx(session),
        &(PlannedStatement){.result_columns = columns, .result_columns_count = RESULT_COLUMNS}));
    TRY(sink->batch(sink->arg, session_ctx(session), &(Batch){1, RESULT_COLUMNS, values},
                    RESULT_COLUMNS));
done:
    return st;
}

static Status identify(Session *session, Scope *scope)
{
    Status st = OK;
    TimelineHistory history = {&(Timeline){0}, 1};

    if (session_node(session)->dir)
        TRY(timeline_read(session_ctx(session), scope, session_node(session)->storage, &history));
    ResultColumn result[] = {
        {"systemid", OID_TEXT,
         scope_printf(scope, "%llu", (unsigned long long)timeline_database_id(&history) >> 1)},
        {"timeline", OID_INT4, scope_printf(scope, "%u", history.count)},
        {"xlogpos", OID_TEXT, lsn_text(scope, txn_manager_cluster_ts(session_node(session)->txns))},
        {"dbname", OID_TEXT, str_to_c(scope, session_info(session)->database)},
    };
    TRY(send_result(session, scope, result));
done:
    return st;
}

static Status choose_snapshot(Session *session, const AstSenderCommand *command, Str *out)
{
    Status st = OK;
    Ctx *ctx = session_ctx(session);

    *out = STR("export");
    for (uint32_t i = 0; i < command->options_count; i++) {
        AstSenderOption option = command->options[i];
        if (str_is(option.name, "snapshot"))
            *out = option.value;
        else if (!str_is(option.value, "false"))
            FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "slot option \"%.*s\" is not supported",
                 (int)option.name.len, option.name.ptr);
    }
    if (str_is(*out, "export"))
        TRY(session_check_no_block(session, &command->node));
    else if (!str_is(*out, "use") && !str_is(*out, "nothing"))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "SNAPSHOT must be 'export', 'use' or 'nothing'");
    if (str_is(*out, "use") && !session_awaits_repeatable_snapshot(session))
        FAIL(ctx, E_ACTIVE_SQL_TRANSACTION,
             "SNAPSHOT 'use' must be the first command of a REPEATABLE READ transaction");
done:
    return st;
}

static Status create_slot(Session *session, Scope *scope, const AstSenderCommand *command)
{
    Status st = OK;
    Str snapshot;
    Txn *pin;

    TRY(choose_snapshot(session, command, &snapshot));
    TRY(residency_check_stream(session_ctx(session), session)); /* the initial copy would follow */
    if (str_is(snapshot, "use"))
        TRY(session_txn_ensure(session));
    TRY(slot_create(session_ctx(session), session, command->slot, command->plugin,
                    command->is_temporary, &pin));
    Timestamp ts = txn_snapshot_ts(pin);
    bool exports = str_is(snapshot, "export");
    ResultColumn result[] = {
        {"slot_name", OID_TEXT, str_to_c(scope, command->slot)},
        {"consistent_point", OID_TEXT, lsn_text(scope, ts)},
        {"snapshot_name", OID_TEXT, exports ? session_snapshot_name(scope, pin) : NULL},
        {"output_plugin", OID_TEXT, str_to_c(scope, command->plugin)},
    };
    if (str_is(snapshot, "use"))
        st = txn_read_past(session_ctx(session), session_txn(session), ts);
    if (exports) {
        stream_session(session)->exported = pin;
        activity_transaction(session_activity(session), txn_id(pin),
                             session_info(session)->statement_start_us);
    } else {
        txn_abort(pin);
    }
    TRY(st);
    TRY(send_result(session, scope, result));
done:
    return st;
}

static Status drop_slot(Session *session, const AstSenderCommand *command)
{
    Status st = OK;

    while ((st = slot_drop(session_ctx(session), session, command->slot)) == E_OBJECT_IN_USE &&
           command->waits) {
        error_clear(session_ctx(session));
        TRY(rest(session, POLL_MAX_NS));
    }
done:
    return st;
}

// --- streaming ----------------------------------------------------------------------------------

static void end_stream(void *session)
{
    stream_session(session)->sender = NULL;
    session_set_streaming(session, false);
}

static void note_reply(Walsender *self)
{
    self->reader->slot.deadline_ns =
        self->timeout_ns ? clock_mono_ns() + self->timeout_ns : INT64_MAX;
    self->has_asked = false;
}

static Status start(Session *session, Scope *scope, const AstNode *ast)
{
    Status st = OK;
    const SessionSink *sink = &session_options(session)->sink;
    Walsender *self = scope_new(scope, Walsender);

    TRY(session_check_no_block(session, ast));
    if (session_encoding(session))
        FAIL(session_ctx(session), E_FEATURE_NOT_SUPPORTED,
             "logical replication needs client_encoding UTF8");
    TRY(slot_reader_open(session_ctx(session), scope, session, (const AstSenderCommand *)ast,
                         &self->reader));
    self->scope = scope;
    strbuf_init_in(&self->message, scope);
    self->timeout_ns = settings_int(session_settings(session), SETTING_WAL_SENDER_TIMEOUT) * MS_NS;
    note_reply(self);
    session_set_streaming(session, true);
    stream_session(session)->sender = self;
    scope_defer(scope, end_stream, session);
    TRY(sink->copy_in(sink->arg, session_ctx(session), 0, 0));
done:
    return st;
}

void stream_receive(Session *session, char type, Str payload)
{
    Walsender *self = stream_session(session)->sender;
    Slot *slot = &self->reader->slot;
    ByteReader reader = {.rest = payload};

    self->is_done |= type == 'c';
    if (type == 'f')
        self->failure = str_to_c(self->scope, payload);
    if (type != 'd' || bytes_take_u8(&reader) == 'h') /* hot standby feedback */
        return;
    bytes_take_u64(&reader);
    Timestamp flushed_ts = network_take_uint(&reader, 8);
    bytes_take(&reader, 2 * sizeof(uint64_t));
    self->owes_reply |= bytes_take_u8(&reader);
    if (reader.bad || *payload.ptr != 'r') {
        self->failure = "the consumer sent a malformed message";
        return;
    }
    Timestamp newest_ts = txn_manager_cluster_ts(session_node(session)->txns);
    flushed_ts = MIN(flushed_ts, MIN(self->reader->done_ts, newest_ts));
    slot->confirmed_ts = MAX(slot->confirmed_ts, flushed_ts);
    slot->replied_us = clock_wall_us() - EPOCH_2000_US;
    note_reply(self);
}

/* XLogData, or a keepalive. */
static Status send_message(Session *session, char type, uint64_t lsn, int64_t now_us, Str rest)
{
    const SessionSink *sink = &session_options(session)->sink;
    StrBuf *out = &stream_session(session)->sender->message;

    strbuf_clear(out);
    strbuf_append_char(out, type);
    for (int i = type == 'w' ? 2 : 1; i > 0; i--)
        network_put_uint(out, lsn, 8);
    network_put_uint(out, (uint64_t)now_us, 8);
    strbuf_append_str(out, rest);
    return sink->copy_row(sink->arg, session_ctx(session), strbuf_str(out));
}

static Status send_changes(Session *session, Walsender *self)
{
    Status st = OK;
    SlotReader *reader = self->reader;
    int64_t now_ns = clock_mono_ns(), now_us = clock_wall_us() - EPOCH_2000_US;
    char asks =
        (char)(!self->has_asked && now_ns > reader->slot.deadline_ns - self->timeout_ns / 2);

    for (ByteReader messages = {.rest = strbuf_str(&reader->messages)}; messages.rest.len;) {
        StreamMessage message = stream_message_take(&messages);
        if (message.bytes.len)
            TRY(send_message(session, 'w', message.lsn, now_us, message.bytes));
    }
    if (!asks && !self->owes_reply &&
        (reader->slot.sent_ts == reader->done_ts || now_ns < self->keepalive_ns))
        return OK;
    TRY(send_message(session, 'k', reader->done_ts, now_us, str_make(&asks, 1)));
    reader->slot.sent_ts = reader->done_ts;
    self->keepalive_ns = now_ns + KEEPALIVE_NS;
    self->has_asked |= asks;
    self->owes_reply = false;
done:
    return st;
}

static Status step(Session *session, Walsender *self)
{
    Status st = OK;
    const SessionSink *sink = &session_options(session)->sink;
    Ctx *ctx = session_ctx(session);

    TRY(slot_update(ctx, session_node(session), &self->reader->slot, false));
    if (self->failure)
        FAIL(ctx, E_CONNECTION_FAILURE, "replication ended: %s", self->failure);
    if (clock_mono_ns() > self->reader->slot.deadline_ns)
        FAIL(ctx, E_ADMIN_SHUTDOWN, "terminating walsender process due to replication timeout");
    if (self->is_done) {
        end_stream(session);
        TRY(sink->copy_done(sink->arg, ctx));
        return sink->complete(sink->arg, ctx, "COPY 0");
    }
    if (!self->reader->has_more)
        TRY(rest(session, self->poll_ns));
    TRY(slot_reader_step(ctx, self->reader, TIMESTAMP_MAX));
    self->poll_ns = self->reader->messages.len || self->reader->has_more
                        ? POLL_MIN_NS
                        : MIN(self->poll_ns + POLL_MIN_NS, POLL_MAX_NS);
    TRY(send_changes(session, self));
done:
    return st;
}

Status stream_run_command(Session *session, Scope *scope, const AstNode *ast)
{
    const AstSenderCommand *command = (const AstSenderCommand *)ast;

    switch (command->action) {
    case AST_IDENTIFY_SYSTEM: return identify(session, scope);
    case AST_CREATE_SLOT: return create_slot(session, scope, command);
    case AST_DROP_SLOT: return drop_slot(session, command);
    default:
        return stream_session(session)->sender ? step(session, stream_session(session)->sender)
                                               : start(session, scope, ast);
    }
}
