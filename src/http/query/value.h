// SPDX-License-Identifier: Apache-2.0
//
// Converts single values between PostgreSQL's text format and JSON or CSV. Digits are copied, never
// parsed, so none is lost. A NULL pointer is SQL's NULL. Any thread.
#ifndef DBASPOT_HTTP_QUERY_VALUE_H
#define DBASPOT_HTTP_QUERY_VALUE_H

#include "types/json.h"
#include "types/type.h"

/* `type` may be NULL. The JSON has no line breaks. */
void value_put_json(StrBuf *out, const TypeInfo *type, Str text);
/* `for_spreadsheet`: text that could be taken for a formula gets a leading apostrophe. */
void value_put_csv(StrBuf *out, const TypeInfo *type, Str text, bool for_spreadsheet);
/* A parameter other than null: an array becomes an array literal, and an object stays JSON.
 * REQUIRES: its depth has been limited. */
Status value_put_parameter(Ctx *ctx, StrBuf *out, JsonValue value);
/* A parameter for an array of JSON values or vectors: an inner array is an element, not a
 * dimension. */
Status value_put_elements(Ctx *ctx, StrBuf *out, JsonValue array);

#endif
