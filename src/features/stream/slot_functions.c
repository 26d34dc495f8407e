// SPDX-License-Identifier: Apache-2.0
//
// PostgreSQL's SQL functions for logical slots, and the rows of dbaspot.logical_slots.
// See stream.h.
#include "catalog/security/tenant.h"
#include "catalog/system_views.h"
#include "features/stream/message.h"
#include "features/stream/reader.h"
#include "features/stream/stream_int.h"
#include "monitor/replication.h"
#include "storage/export/retention.h"
#include "storage/remote_files.h"
#include "txn/remote.h"
#include "types/scalar/lsn.h"

/* The arguments end with one that has no type. */
typedef struct SlotCall {
    Session *session;
    Ctx *ctx;
    Scope *scope;
    const Datum *args;
    ARRAY(Datum) values;
    uint32_t rows_count;
} SlotCall;

/* The result of reading a slot, in the form of SlotReader.messages. As rows of values, the messages
   of small transactions would take several times the memory. */
typedef struct Changes {
    ARRAY(Str) parts;
    uint32_t next_part;
    ByteReader unsent; /* of the part before that */
} Changes;

static Datum lsn_datum(uint64_t lsn)
{
    return (Datum){.type = sql_type(OID_PG_LSN), .string = lsn_value(lsn)};
}

static void return_position(SlotCall *call, Timestamp ts)
{
    array_push(call->scope, &call->values, call->args[0]);
    array_push(call->scope, &call->values, lsn_datum(ts));
    call->rows_count = 1;
}

static Status create(SlotCall *call)
{
    Status st = OK;
    const Datum *args = call->args;
    Txn *pin;

    if (args[2].type.oid && args[3].type.oid && args[3].boolean)
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED, "two-phase decoding is not supported");
    TRY(slot_create(call->ctx, call->session, strview_str(&args[0].string),
                    strview_str(&args[1].string), args[2].type.oid && args[2].boolean, &pin));
    return_position(call, txn_snapshot_ts(pin));
    txn_abort(pin);
done:
    return st;
}

/* The second argument, but not past the newest commit. */
static Timestamp limit_of(const SlotCall *call)
{
    Timestamp newest_ts = txn_manager_cluster_ts(session_node(call->session)->txns);
    Timestamp ts =
        call->args[1].is_null ? TIMESTAMP_MAX : lsn_number(strview_str(&call->args[1].string));

    return MIN(ts, newest_ts);
}

static Status advance(SlotCall *call)
{
    Status st = OK;
    Timestamp ts = limit_of(call);
    Slot slot;

    TRY(slot_acquire(call->ctx, call->session, strview_str(&call->args[0].string), 0, &slot));
    if (ts < slot.confirmed_ts)
        FAIL(call->ctx, E_NOT_IN_PREREQUISITE_STATE,
             "cannot advance replication slot to %s, minimum is %s", lsn_text(call->scope, ts),
             lsn_text(call->scope, slot.confirmed_ts));
    slot.confirmed_ts = ts;
    TRY(slot_update(call->ctx, session_node(call->session), &slot, true));
    return_position(call, ts);
done:
    slots_release(call->session, false);
    return st;
}

static Status take_options(SlotCall *call, AstSenderCommand *out)
{
    ARRAY(AstSenderOption) options = {0};

    if (call->args[0].is_null)
        return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE, "slot name must not be null");
    for (const Datum *pair = call->args + 3; pair->type.oid; pair += 2) {
        if (!pair[1].type.oid || pair[0].is_null || pair[1].is_null)
            return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                               "options must be pairs of a name and a value");
        array_push(call->scope, &options,
                   (AstSenderOption){strview_str(&pair[0].string), strview_str(&pair[1].string)});
    }
    *out = (AstSenderCommand){.slot = strview_str(&call->args[0].string),
                              .options = options.data,
                              .options_count = options.count};
    return OK;
}

/* Stops the reader after the first commit at which there are enough rows. */
static Status add_messages(SlotCall *call, SlotReader *reader, Changes *changes)
{
    Status st = OK;
    const Datum *rows_max = &call->args[2];
    ByteReader messages = {.rest = strbuf_str(&reader->messages)};
    void *copy;

    while (messages.rest.len) {
        StreamMessage message = stream_message_take(&messages);

        call->rows_count += message.bytes.len > 0;
        if (message.is_last && !rows_max->is_null && rows_max->int32 > 0 &&
            call->rows_count >= (uint32_t)rows_max->int32) {
            reader->done_ts = message.lsn;
            reader->has_more = false;
            break;
        }
    }
    size_t bytes = reader->messages.len - messages.rest.len;
    if (bytes == 0)
        return OK;
    TRY(scope_alloc_data(call->ctx, call->scope, bytes, &copy));
    array_push(call->scope, &changes->parts,
               str_make(memcpy(copy, reader->messages.ptr, bytes), bytes));
done:
    return st;
}

static Status read_changes(SlotCall *call, bool consumes, bool as_text, Changes *out)
{
    Status st = OK;
    Scope *scope = scope_open(call->scope, "slot reader");
    Timestamp limit_ts = limit_of(call);
    AstSenderCommand start = {0};
    SlotReader *reader;

    TRY(take_options(call, &start));
    TRY(slot_reader_open(call->ctx, scope, call->session, &start, &reader));
    if (as_text && !reader->json)
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED,
             "logical decoding output plugin \"pgoutput\" produces binary output, but the function "
             "expects textual data");
    do {
        TRY(slot_reader_step(call->ctx, reader, limit_ts));
        TRY(add_messages(call, reader, out));
    } while (reader->has_more);
    reader->slot.confirmed_ts = reader->done_ts;
    if (consumes)
        TRY(slot_update(call->ctx, session_node(call->session), &reader->slot,
                        out->parts.count > 0));
done:
    scope_close(scope);
    return st;
}

static Status run(Session *session, FuncCall *function, const Datum *arg,
                  Status (*body)(SlotCall *call), FuncRows *out)
{
    SlotCall call = {
        .session = session, .ctx = function->ctx, .scope = function->state_scope, .args = arg};
    Status st = session_is_on_loop(session) ? STATUS_TO_POOL : body(&call);

    *out = (FuncRows){call.values.data, call.rows_count};
    return st;
}

Status stream_create_slot(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    return run(session, call, arg, create, out);
}

Status stream_advance_slot(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    return run(session, call, arg, advance, out);
}

/* False if no message is left. */
static bool put_message(Changes *changes, Batch *out)
{
    if (changes->unsent.rest.len == 0) {
        if (changes->next_part == changes->parts.count)
            return false;
        changes->unsent.rest = changes->parts.data[changes->next_part++];
    }
    StreamMessage message = stream_message_take(&changes->unsent);

    if (message.bytes.len == 0)
        return true;
    uint32_t row = out->rows_count++;

    vector_flat(&out->columns[0], StrView)[row] = lsn_value(message.lsn);
    vector_flat(&out->columns[1], int64_t)[row] = message.xid;
    vector_flat(&out->columns[2], StrView)[row] =
        strview_make(message.bytes.ptr, message.bytes.len);
    return true;
}

/* The first call reads all changes. The variant consumes them. */
Status stream_read_changes(FuncCall *function, const Datum *args, uint32_t args_count, Batch *out,
                           bool *done)
{
    Status st = OK;
    Changes *changes = function->state;

    if (changes == NULL) {
        function->state = changes = scope_new(function->state_scope, Changes);
        function->args_count = args_count;
        TRY(func_check_session(function));
        SlotCall call = {.session = function->session->session,
                         .ctx = function->ctx,
                         .scope = function->state_scope,
                         .args = args};
        if (session_is_on_loop(call.session))
            return STATUS_TO_POOL;
        TRY(read_changes(&call, function->func->variant, function->func->columns[2] == OID_TEXT,
                         changes));
    }
    while (out->rows_count < BATCH_ROWS_MAX && !*done)
        *done = !put_message(changes, out);
done:
    return st;
}

/* The slot of a standby, or a logical one. The variant runs on followers too, which cannot change
   the logical ones. */
Status stream_drop_slot(Session *session, FuncCall *call, const Datum *arg, Datum *out UNUSED)
{
    Status st = OK;
    Ctx *ctx = call->ctx;
    Str name = datum_str(&arg[0]);
    char text[RETENTION_NAME_SIZE] = "";

    TRY(session_check_replication(ctx, session));
    memcpy(text, name.ptr, MIN(name.len, sizeof text - 1));
    if (str_is(name, ARCHIVE_SLOT))
        FAIL(ctx, E_OBJECT_IN_USE, "the archive's slot is dropped by a restart with --archive off");
    if (str_is(name, REMOTE_SLOT))
        FAIL(ctx, E_OBJECT_IN_USE, "the object store's slot cannot be dropped");
    if (retention_release(session_node(session)->storage, text))
        goto done;
    if (call->func->variant)
        FAIL(ctx, E_UNDEFINED_OBJECT, "this node has no standby slot \"%.*s\"", STR_ARGS(name));
    TRY(slot_drop(ctx, session, name));
done:
    return st;
}

Status stream_write_slots(Session *session, Ctx *ctx, RowWriter *writer)
{
    SlotList slots;
    Status st = slots_list(ctx, writer_scope(writer), session_node(session), &slots);

    for (uint32_t i = 0; st == OK && i < slots.count; i++) {
        const Slot *slot = &slots.data[i];
        if (!catalog_shows_database(session_catalog(session), slot->database))
            continue;
        writer_c(writer, slot->name);
        writer_int(writer, slot->database);
        writer_bool(writer, slot->owner);
        writer_nonzero(writer, slot->user ? slot->user : slot->owner);
        writer_bool(writer, slot->is_lost);
        writer_lsn(writer, slot->confirmed_ts);
        writer_lsn(writer, slot->user ? slot->sent_ts : 0);
        writer_nonzero(writer, slot->replied_us);
        writer_int(writer, (int64_t)stream_node(session_node(session))->journal_bytes);
        writer_c(writer, slot->publication ? "wal2json" : "pgoutput");
        writer_end(writer);
    }
    return st;
}
