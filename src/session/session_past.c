// SPDX-License-Identifier: Apache-2.0
//
// dbaspot.read_timestamp: transactions that read the database as it was at a time that is past. The
// rows of then are read by the plans of now, so a table must not have changed its shape since.
// One thread a session.
#include "session/session_past.h"

#include "os/clock.h"
#include <stdlib.h>

/* Microseconds since 2000. */
static Status parse(Session *session, Str text, const TypeIoContext *io, int64_t *out)
{
    Status st = OK;
    Datum datum;

    TRY(type_input(&session->ctx, session->request.scope, sql_type(OID_TIMESTAMPTZ), text, io,
                   &datum));
    *out = datum.int64;
    if (*out > clock_wall_us() - EPOCH_2000_US || *out < -EPOCH_2000_US)
        FAIL(&session->ctx, E_INVALID_PARAMETER_VALUE,
             "invalid value for parameter \"dbaspot.read_timestamp\": \"%.*s\" is not past",
             (int)text.len, text.ptr);
done:
    return st;
}

Status session_past_value(Session *session, Str value, Str *out)
{
    Status st = OK;
    Datum datum = {.type = sql_type(OID_TIMESTAMPTZ)};
    TypeIoContext io = session->io;
    StrBuf text;

    io.now_us = clock_wall_us() - EPOCH_2000_US;
    strbuf_init(&text);
    *out = value;
    if (value.len == 0)
        goto done;
    TRY(parse(session, value, &io, &datum.int64));
    type_output_datum(&text, &datum, NULL);
    *out = str_copy(session->request.scope, strbuf_str(&text));
done:
    strbuf_free(&text);
    return st;
}

Status session_past_begin(Session *session)
{
    Status st = OK;
    Str value = settings_string(session->settings, SETTING_READ_TIMESTAMP);
    int64_t us;

    if (value.len == 0)
        goto done;
    TRY(parse(session, value, NULL, &us));
    /* With all commits of that microsecond. */
    Timestamp next = (Timestamp)(us + 1 + EPOCH_2000_US) << TIMESTAMP_COUNTER_BITS;
    TRY(txn_read_past(&session->ctx, session->txn, next - 1));
    session->search_path_stale |= !session->plans_past;
done:
    return st;
}
