// SPDX-License-Identifier: Apache-2.0
//
// Runs the commands of a replication connection. A stream takes a pool thread for one step at a
// time, and polls the journal while nothing is new. See stream.h.
#include "base/network_bytes.h"
#include "os/clock.h"
#include "os/host.h"
#include "session/monitor/replication.h"
#include "session/security/residency.h"
#include "session/session_int.h"
#include "session/session_snapshot.h"
#include "session/stream/reader.h"
#include "storage/export/timeline.h"
#include "txn/remote.h"
#include "types/scalar/lsn.h"

#define MS_NS        INT64_C(1000000)
#define POLL_MIN_NS  (2 * MS_NS)
#define POLL_MAX_NS  (20 * MS_NS)
#define KEEPALIVE_NS (200 * MS_NS)

typedef struct Walsender {
    SlotReader *reader;
    StrBuf message;
    int64_t timeout_ns, poll_ns, keepalive_ns;
    bool owes_reply, has_asked, is_done;
    const char *failure;
} Walsender;

Status session_allow_replication(Ctx *ctx, Session *session)
{
    session->stream.takes_commands = true;
    return session_check_replication(ctx, session);
}

bool session_is_streaming(const Session *session)
{
    return session->stream.sender != NULL;
}

void stream_end_export(Session *session)
{
    if (!session->stream.exported)
        return;
    txn_abort(session->stream.exported);
    session->stream.exported = NULL;
    activity_transaction(session, 0, 0);
}

static Status rest(Session *session, int64_t ns)
{
    exec_pool_wait_begin(session->node->pool);
    Status st = host_sleep_until(&session->ctx, clock_mono_ns() + ns);
    exec_pool_wait_end(session->node->pool);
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
    const SessionSink *sink = &session->options.sink;
    PlanColumn columns[RESULT_COLUMNS];
    Vector values[RESULT_COLUMNS];

    for (int i = 0; i < RESULT_COLUMNS; i++) {
        Datum value = datum_null(sql_type(result[i].type));
        columns[i] = (PlanColumn){.type = value.type, .name = result[i].name};
        if (result[i].value)
            TRY(type_input(&session->ctx, scope, value.type, str_from(result[i].value),
                           &session->io, &value));
        datum_to_vector(&value, scope, &values[i]);
    }
    TRY(sink->columns(
        sink->arg, &session->ctx,
        &(PlannedStatement){.result_columns = columns, .result_columns_count = RESULT_COLUMNS}));
    TRY(sink->batch(sink->arg, &session->ctx, &(Batch){1, RESULT_COLUMNS, values}, RESULT_COLUMNS));
done:
    return st;
}

static Status identify(Session *session, Scope *scope)
{
    Status st = OK;
    TimelineHistory history = {&(Timeline){0}, 1};

    if (session->node->dir)
        TRY(timeline_read(&session->ctx, scope, session->node->storage, &history));
    ResultColumn result[] = {
        {"systemid", OID_TEXT,
         scope_printf(scope, "%llu", (unsigned long long)timeline_database_id(&history) >> 1)},
        {"timeline", OID_INT4, scope_printf(scope, "%u", history.count)},
        {"xlogpos", OID_TEXT, lsn_text(scope, txn_manager_cluster_ts(session->node->txns))},
        {"dbname", OID_TEXT, str_to_c(scope, session->info.database)},
    };
    TRY(send_result(session, scope, result));
done:
    return st;
}

static Status choose_snapshot(Session *session, const AstSenderCommand *command, Str *out)
{
    Status st = OK;
    Ctx *ctx = &session->ctx;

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
    if (str_is(*out, "use") &&
        (session->block != BLOCK_EXPLICIT || session->isolation != ISOLATION_REPEATABLE_READ ||
         (session->txn && txn_snapshot_ts(session->txn))))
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
    TRY(residency_check_stream(&session->ctx, session)); /* the initial copy would follow */
    if (str_is(snapshot, "use"))
        TRY(session_txn_ensure(session));
    TRY(slot_create(&session->ctx, session, command->slot, command->plugin, command->is_temporary,
                    &pin));
    Timestamp ts = txn_snapshot_ts(pin);
    bool exports = str_is(snapshot, "export");
    ResultColumn result[] = {
        {"slot_name", OID_TEXT, str_to_c(scope, command->slot)},
        {"consistent_point", OID_TEXT, lsn_text(scope, ts)},
        {"snapshot_name", OID_TEXT, exports ? session_snapshot_name(scope, pin) : NULL},
        {"output_plugin", OID_TEXT, str_to_c(scope, command->plugin)},
    };
    if (str_is(snapshot, "use"))
        st = txn_read_past(&session->ctx, session->txn, ts);
    if (exports) {
        session->stream.exported = pin;
        activity_transaction(session, txn_id(pin), session->info.statement_start_us);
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

    while ((st = slot_drop(&session->ctx, session, command->slot)) == E_OBJECT_IN_USE &&
           command->waits) {
        error_clear(&session->ctx);
        TRY(rest(session, POLL_MAX_NS));
    }
done:
    return st;
}

// --- streaming ----------------------------------------------------------------------------------

static void end_stream(void *session)
{
    ((Session *)session)->stream.sender = NULL;
}

static void note_reply(Walsender *self)
{
    self->reader->slot.deadline_ns =
        self->timeout_ns ? clock_mono_ns() + self->timeout_ns : INT64_MAX;
    self->has_asked = false;
}

static Status start(Session *session, Run *run)
{
    Status st = OK;
    const SessionSink *sink = &session->options.sink;
    Walsender *self = scope_new(run->scope, Walsender);

    TRY(session_check_no_block(session, run->ast));
    if (session->encoding)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
             "logical replication needs client_encoding UTF8");
    TRY(slot_reader_open(&session->ctx, run->scope, session, (const AstSenderCommand *)run->ast,
                         &self->reader));
    strbuf_init_in(&self->message, run->scope);
    self->timeout_ns = settings_int(session->settings, SETTING_WAL_SENDER_TIMEOUT) * MS_NS;
    note_reply(self);
    session_set_deadline(&session->statement_deadline_ns, INT64_MAX);
    session_set_deadline(&session->transaction_deadline_ns, INT64_MAX);
    session->stream.sender = self;
    scope_defer(run->scope, end_stream, session);
    TRY(sink->copy_in(sink->arg, &session->ctx, 0, 0));
done:
    return st;
}

void stream_receive(Session *session, char type, Str payload)
{
    Walsender *self = session->stream.sender;
    Slot *slot = &self->reader->slot;
    ByteReader reader = {.rest = payload};

    self->is_done |= type == 'c';
    if (type == 'f')
        self->failure = str_to_c(session->request.run.scope, payload);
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
    Timestamp newest_ts = txn_manager_cluster_ts(session->node->txns);
    flushed_ts = MIN(flushed_ts, MIN(self->reader->done_ts, newest_ts));
    slot->confirmed_ts = MAX(slot->confirmed_ts, flushed_ts);
    slot->replied_us = clock_wall_us() - EPOCH_2000_US;
    note_reply(self);
}

/* XLogData, or a keepalive. */
static Status send_message(Session *session, char type, uint64_t lsn, int64_t now_us, Str rest)
{
    const SessionSink *sink = &session->options.sink;
    StrBuf *out = &session->stream.sender->message;

    strbuf_clear(out);
    strbuf_append_char(out, type);
    for (int i = type == 'w' ? 2 : 1; i > 0; i--)
        network_put_uint(out, lsn, 8);
    network_put_uint(out, (uint64_t)now_us, 8);
    strbuf_append_str(out, rest);
    return sink->copy_row(sink->arg, &session->ctx, strbuf_str(out));
}

static Status send_changes(Session *session, Walsender *self)
{
    Status st = OK;
    SlotReader *reader = self->reader;
    int64_t now_ns = clock_mono_ns(), now_us = clock_wall_us() - EPOCH_2000_US;
    char asks =
        (char)(!self->has_asked && now_ns > reader->slot.deadline_ns - self->timeout_ns / 2);

    for (ByteReader messages = {.rest = strbuf_str(&reader->messages)}; messages.rest.len;) {
        uint64_t lsn = bytes_take_u64(&messages);
        TRY(send_message(session, 'w', lsn, now_us, bytes_take_str(&messages)));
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
    const SessionSink *sink = &session->options.sink;
    Ctx *ctx = &session->ctx;

    TRY(slot_update(ctx, session->node, &self->reader->slot, false));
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
    self->poll_ns =
        self->reader->messages.len ? POLL_MIN_NS : MIN(self->poll_ns + POLL_MIN_NS, POLL_MAX_NS);
    TRY(send_changes(session, self));
done:
    return st;
}

Status stream_run_command(Session *session, Run *run)
{
    const AstSenderCommand *command = (const AstSenderCommand *)run->ast;

    switch (command->action) {
    case AST_IDENTIFY_SYSTEM: return identify(session, run->scope);
    case AST_CREATE_SLOT: return create_slot(session, run->scope, command);
    case AST_DROP_SLOT: return drop_slot(session, command);
    default:
        return session->stream.sender ? step(session, session->stream.sender) : start(session, run);
    }
}
