// SPDX-License-Identifier: Apache-2.0
//
// JSON texts (RFC 8259): the type json keeps them as they are, once they have been checked; and
// values of both types, json and jsonb, seen alike. Any thread.
#ifndef DBASPOT_TYPES_JSON_H
#define DBASPOT_TYPES_JSON_H

#include "types/type.h"

/* E_INVALID_TEXT unless the text is one JSON value. */
Status json_check(Ctx *ctx, Str text);
/* Appends a string with its quotes. */
void json_append_string(StrBuf *out, Str text);
/* The same without the quotes. */
void json_append_escaped(StrBuf *out, Str text);
/* The way back, out of a checked text: 22P05 for \u0000, 22P02 for half a surrogate pair. */
Status json_append_unquoted(Ctx *ctx, StrBuf *out, Str quoted);
/* The first token of a checked text, behind blanks: a bracket, comma, colon or scalar. */
Str json_token(Str text);

/* In jsonb's order. */
typedef enum JsonKind {
    JSON_NULL,
    JSON_STRING,
    JSON_NUMBER,
    JSON_BOOL,
    JSON_ARRAY,
    JSON_OBJECT
} JsonKind;

/* A value: a piece of a checked text without blanks around it, or one in jsonb's form. */
typedef struct JsonValue {
    Str bytes;
    bool binary;
} JsonValue;

/* REQUIRES: bytes of a value of type json or jsonb. */
JsonValue json_value(Str bytes, bool binary);
JsonKind json_kind(JsonValue value);
/* Elements of an array, pairs of an object. */
uint32_t json_count(JsonValue value);
/* The member of an object, the last one of that name; the element of an array, from 0, or from the
   end below 0. False: there is none, or the value is of another kind. */
Status json_member(Ctx *ctx, JsonValue object, Str key, JsonValue *out, bool *found);
bool json_element(JsonValue array, int64_t index, JsonValue *out);

/* A walk over elements or pairs. */
typedef struct JsonWalk {
    JsonValue container;
    uint32_t at;
    Str rest; /* of a text */
} JsonWalk;
void json_walk(JsonWalk *walk, JsonValue container);
/* False at the end. `key` (may be NULL) gets the pair's key. */
Status json_next(Ctx *ctx, JsonWalk *walk, StrBuf *key, JsonValue *out, bool *more);

/* Appends the value as JSON; or as text: a string without its quotes. */
void json_print(StrBuf *out, JsonValue value);
Status json_print_plain(Ctx *ctx, StrBuf *out, JsonValue value);
/* Appends a JSON array as the text of an SQL array. Its elements are text, or JSON if `as_json`. */
Status json_print_sql_array(Ctx *ctx, StrBuf *out, JsonValue array, bool as_json);

#endif
