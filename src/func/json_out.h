// SPDX-License-Identifier: Apache-2.0
//
// A value of any type as JSON text: what to_json, the builders and the aggregates give, and what
// their twins for jsonb read. Any thread.
#ifndef DBASPOT_FUNC_JSON_OUT_H
#define DBASPOT_FUNC_JSON_OUT_H

#include "func/elements.h"
#include "types/jsonb.h"

/* Numbers, booleans and JSON stand as they are, arrays become arrays, rows objects, times are ISO
   8601, all else is a string. */
void json_append_datum(StrBuf *buf, const TypeIoContext *io, const Datum *value);
/* Its key in an object: its text, quoted. 22023 for NULL, arrays, rows and JSON. */
Status json_append_key(Ctx *ctx, StrBuf *buf, const TypeIoContext *io, const Datum *key);

/* As json_populate_record fills a field. `value` comes as a NULL of the wanted type. */
Status json_populate_value(FuncCall *call, JsonValue json, Datum *value);

#endif
