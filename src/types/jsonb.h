// SPDX-License-Identifier: Apache-2.0
//
// The binary form of jsonb. A value is one string of bytes, and so is each value inside it, so that
// taking a part copies nothing:
//
//   kind    1 byte: JsonTag; of arrays and objects also, in the upper half, w: the log2 of the
//           width of the numbers that follow
//   null, true, false   nothing more
//   string  its text
//   number  the scale in 1 byte, the coefficient in as few bytes as hold it; a long one: its text
//   array   depth (2 bytes), count (w), the end of each element (w), the elements
//   object  depth (2 bytes), count (w), the end of each key, then of each value (w), the keys,
//           the values
//
// Ends count from the first byte behind them. Keys are sorted as PostgreSQL does, shorter ones
// first, and occur once: a look-up is a binary search. All numbers are little-endian. Any thread.
#ifndef DBASPOT_TYPES_JSONB_H
#define DBASPOT_TYPES_JSONB_H

#include "types/datum.h"
#include "types/json.h"

/* Deeper values are refused, since what walks them recurses. */
#define JSONB_DEPTH_MAX 3000

/* REQUIRES of all that follow: bytes made by this module. */
JsonKind jsonb_kind(Str value);
bool jsonb_bool(Str value);
Str jsonb_string(Str value);
/* A long number shares the value's bytes. */
Numeric jsonb_number(Str value);
/* Elements of an array, pairs of an object, 0 of others. */
uint32_t jsonb_count(Str value);
/* The element, or the value of the pair, at a place from 0. REQUIRES: at < count. */
Str jsonb_at(Str value, uint32_t at);
Str jsonb_key_at(Str object, uint32_t at);
bool jsonb_find(Str object, Str key, uint32_t *at);
/* The member's value; without an address if there is none, or no object. *hint is the place to try
   first, and becomes the place found: a column's documents tend to have the same keys. */
Str jsonb_member(Str value, Str key, uint32_t *hint);
/* False unless it is a number without a fraction's digits that fits. */
bool jsonb_integer(Str value, int64_t *out);

/* PostgreSQL's order: objects, arrays, booleans, numbers, strings, null, from the last to the
   first; more elements behind fewer; a scalar alone sorts as an array of one. */
int jsonb_compare(Str a, Str b);
/* Values that compare equal hash alike (TYPES-1). */
uint64_t jsonb_hash(Str value);
/* a @> b */
bool jsonb_contains(Ctx *ctx, Str a, Str b); /* leaves an error in `ctx` if cancelled */

/* Appends the text: {"a": 1, "b": [true, null]}; with `pretty` over lines. */
void jsonb_print(StrBuf *out, Str value, bool pretty);
Status jsonb_print_cancellable(Ctx *ctx, StrBuf *out, Str value, bool pretty);

/* Makes one value after the other; its memory goes with its scope. Containers are opened, filled
   and closed; in an object each value comes after its key. The last one of equal keys counts. */
typedef struct JsonbBuilder JsonbBuilder;
JsonbBuilder *jsonb_builder_new(Scope *scope);
void jsonb_put_open(JsonbBuilder *b, bool object);
void jsonb_put_close(JsonbBuilder *b);
void jsonb_put_key(JsonbBuilder *b, Str key);
void jsonb_put_null(JsonbBuilder *b);
void jsonb_put_bool(JsonbBuilder *b, bool value);
void jsonb_put_string(JsonbBuilder *b, Str text);
/* REQUIRES: it is finite. */
void jsonb_put_number(JsonbBuilder *b, const Numeric *value);
/* A value in this form. */
void jsonb_put(JsonbBuilder *b, Str value);
/* A JSON text: 22P02, 22P05 for \u0000, 22003 for numbers of too many digits. */
Status jsonb_put_text(Ctx *ctx, JsonbBuilder *b, Str text);
/* The value, copied to `scope`; the builder starts over. 54001 if it is nested too deeply. */
Status jsonb_take(Ctx *ctx, JsonbBuilder *b, Scope *scope, StrView *out);

#endif
