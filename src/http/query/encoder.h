// SPDX-License-Identifier: Apache-2.0
//
// Turns the protocol messages of results into a response body, incrementally. The caller may send
// and clear `out` between messages. No I/O; one thread at a time.
#ifndef DBASPOT_HTTP_QUERY_ENCODER_H
#define DBASPOT_HTTP_QUERY_ENCODER_H

#include "http/query/failure.h"
#include "types/type.h"

typedef enum ResultFormat {
    RESULT_JSON,
    RESULT_JSON_LINES,
    RESULT_CSV,
    RESULT_SPREADSHEET,
    RESULT_BATCH,    /* {"results": [...]} */
    RESULT_MESSAGES, /* for a WebSocket: an object per line, without its id */
} ResultFormat;

typedef struct Encoder {
    Scope *scope;
    StrBuf *out;
    ResultFormat format;
    bool has_objects;  /* in JSON, a row is an object instead of an array */
    bool keeps_text;   /* in JSON, every value is a string in PostgreSQL's text form */
    int64_t rows_max;  /* of each result; the rest are only counted. 0: all */
    int64_t page_rows; /* not 0: the result has "next", which is a cursor if the page is full */
    const char *keyless_cursor; /* the cursor of a full page, if key_count is 0 */
    uint32_t key_count;         /* trailing columns that make the cursor, and are not shown */

    const TypeInfo **types;
    Str *names;
    uint32_t columns_count;
    bool in_result;
    int64_t results_count, rows_count;
    size_t message_bytes; /* of the open "rows" message; 0: none is open */
    const char *command;  /* of a result that has completed and is still to be closed */
    int64_t affected;
    const char *cursor;
    StrBuf *notices;      /* as JSON, each followed by a comma; NULL: none has come */
    size_t notices_bytes; /* that belong to the completed result */
} Encoder;

/* RowDescription, DataRow, CommandComplete, EmptyQueryResponse, NoticeResponse or
 * NotificationResponse. */
void encoder_put(Encoder *encoder, char type, Str payload);
/* Ends an open "rows" message, so that `out` holds whole lines. */
void encoder_flush(Encoder *encoder);
/* `failure` may be NULL. CSV has no way to show one. */
void encoder_finish(Encoder *encoder, const Failure *failure);
const char *encoder_media_type(const Encoder *encoder);

#endif
