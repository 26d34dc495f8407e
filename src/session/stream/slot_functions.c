// SPDX-License-Identifier: Apache-2.0
//
// PostgreSQL's SQL functions for logical slots, and the rows of dbaspot.logical_slots.
// See stream.h.
#include "catalog/security/tenant.h"
#include "catalog/system_views.h"
#include "session/session_int.h"
#include "session/stream/reader.h"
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
    Timestamp newest_ts = txn_manager_cluster_ts(call->session->node->txns);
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
    TRY(slot_update(call->ctx, call->session->node, &slot, true));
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
static Status add_messages(SlotCall *call, SlotReader *reader, Datum *xid)
{
    Status st = OK;
    const Datum *rows_max = &call->args[2];
    ByteReader messages = {0};
    void *copy;

    if (reader->messages.len == 0)
        return OK;
    TRY(scope_alloc_data(call->ctx, call->scope, reader->messages.len, &copy));
    messages.rest =
        str_make(memcpy(copy, reader->messages.ptr, reader->messages.len), reader->messages.len);
    while (messages.rest.len) {
        uint64_t lsn = bytes_take_u64(&messages);
        Str message = bytes_take_str(&messages);
        if (*message.ptr == 'B')
            xid->int64 = __builtin_bswap32(
                bytes_take_u32(&(ByteReader){.rest = {message.ptr + message.len - 4, 4}}));
        array_push(call->scope, &call->values, lsn_datum(lsn));
        array_push(call->scope, &call->values, *xid);
        array_push(
            call->scope, &call->values,
            (Datum){.type = sql_type(OID_BYTEA), .string = strview_make(message.ptr, message.len)});
        if (++call->rows_count >= (uint32_t)rows_max->int32 && *message.ptr == 'C' &&
            !rows_max->is_null && rows_max->int32 > 0) {
            reader->done_ts = lsn;
            reader->has_more = false;
            break;
        }
    }
done:
    return st;
}

static Status read_changes(SlotCall *call, bool consumes)
{
    Status st = OK;
    Scope *scope = scope_open(call->scope, "slot reader");
    Timestamp limit_ts = limit_of(call);
    Datum xid = {.type = sql_type(OID_XID)};
    AstSenderCommand start = {0};
    SlotReader *reader;

    TRY(take_options(call, &start));
    TRY(slot_reader_open(call->ctx, scope, call->session, &start, &reader));
    do {
        TRY(slot_reader_step(call->ctx, reader, limit_ts));
        TRY(add_messages(call, reader, &xid));
    } while (reader->has_more);
    reader->slot.confirmed_ts = reader->done_ts;
    if (consumes)
        TRY(slot_update(call->ctx, call->session->node, &reader->slot, call->rows_count > 0));
done:
    scope_close(scope);
    return st;
}

static Status get_changes(SlotCall *call)
{
    return read_changes(call, true);
}

static Status peek_changes(SlotCall *call)
{
    return read_changes(call, false);
}

typedef Status (*SlotFunction)(SlotCall *call);

static SlotFunction find_function(const char *name)
{
    static const struct {
        const char *name;
        SlotFunction run;
    } functions[] = {
        {"pg_create_logical_replication_slot", create},
        {"pg_replication_slot_advance", advance},
        {"pg_logical_slot_get_binary_changes", get_changes},
        {"pg_logical_slot_peek_binary_changes", peek_changes},
    };

    for (size_t i = 0; i < ARRAY_COUNT(functions); i++) {
        if (strcmp(name, functions[i].name) == 0)
            return functions[i].run;
    }
    return NULL;
}

bool stream_is_function(const char *name)
{
    return find_function(name) != NULL;
}

Status stream_function_rows(Session *session, Ctx *ctx, Scope *scope, const char *name,
                            const Datum *args, StreamRows *out)
{
    SlotCall call = {.session = session, .ctx = ctx, .scope = scope, .args = args};
    Status st = session->request.on_loop ? STATUS_TO_POOL : find_function(name)(&call);

    *out = (StreamRows){call.values.data, call.rows_count};
    return st;
}

Status stream_write_slots(Session *session, Ctx *ctx, void *writer)
{
    SlotList slots;
    Status st = slots_list(ctx, writer_scope(writer), session->node, &slots);

    for (uint32_t i = 0; st == OK && i < slots.count; i++) {
        const Slot *slot = &slots.data[i];
        if (!catalog_shows_database(session->catalog, slot->database))
            continue;
        writer_c(writer, slot->name);
        writer_int(writer, slot->database);
        writer_bool(writer, slot->owner);
        writer_nonzero(writer, slot->user ? slot->user : slot->owner);
        writer_bool(writer, slot->is_lost);
        writer_lsn(writer, slot->confirmed_ts);
        writer_lsn(writer, slot->user ? slot->sent_ts : 0);
        writer_nonzero(writer, slot->replied_us);
        writer_int(writer, (int64_t)session->node->journal_bytes);
        writer_end(writer);
    }
    return st;
}
