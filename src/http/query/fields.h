// SPDX-License-Identifier: Apache-2.0
//
// Reads the JSON objects that clients send, strictly: an unknown member or a wrong type is an
// error, and null means absent. No I/O; any thread.
#ifndef DBASPOT_HTTP_QUERY_FIELDS_H
#define DBASPOT_HTTP_QUERY_FIELDS_H

#include "http/query/query.h"
#include "types/json.h"

typedef enum FieldId {
#define FIELD(id, name, kind, choices) FIELD_##id,
#include "http/query/fields.def"
#undef FIELD
    FIELDS_COUNT
} FieldId;

#define WITH(id)     (1u << FIELD_##id)
#define WITH_SESSION (WITH(DATABASE) | WITH(CONSISTENCY))

typedef struct Fields {
    uint32_t present;
    Str text[FIELDS_COUNT];       /* a string's content, terminated; else the JSON in the input */
    int64_t number[FIELDS_COUNT]; /* also a boolean, or the index of a choice */
} Fields;

/* Checks encoding, syntax and depth. An empty text is an empty object. */
Status fields_check_json(Ctx *ctx, Str text, JsonValue *out);
/* On an error, `out` has the members before the bad one. */
Status fields_read(Ctx *ctx, Scope *scope, JsonValue object, Fields *out);
Status fields_expect(Ctx *ctx, const Fields *fields, uint32_t required, uint32_t optional);
/* Appends a value to both forms of the parameters of a QueryStatement. */
Status fields_put_parameter(Ctx *ctx, JsonValue value, StrBuf *params, StrBuf *json_params);
/* Adds "sql" with its "params". */
Status fields_add_statement(Ctx *ctx, const Fields *fields, Query *query);

#endif
