// SPDX-License-Identifier: Apache-2.0
//
// Client and file encodings. Text is UTF-8 inside; it is converted at the boundary, by the C
// library's iconv. All encodings here are stateless supersets of ASCII. Any thread.
#ifndef DBASPOT_TYPES_ENCODING_H
#define DBASPOT_TYPES_ENCODING_H

#include "base/str.h"
#include "types/type.h"

typedef struct Encoding {
    int32_t number; /* PostgreSQL's */
    const char *name, *alias;
    const char *charset; /* iconv's name; NULL: no conversion (UTF8, SQL_ASCII) */
} Encoding;

/* Case and punctuation are ignored. NULL if there is none. */
const Encoding *encoding_find(Str name);
const Encoding *encoding_by_number(int32_t number);

typedef struct Conversion {
    const Encoding *encoding;
    bool to_utf8; /* otherwise from UTF-8 */
    bool lossy;   /* '?' replaces what cannot be converted: for messages */
} Conversion;

/* Appends the converted text; 22021 for a truncated character, 22P05 for one without an equivalent.
 */
Status encoding_convert(Ctx *ctx, Conversion how, Str text, StrBuf *out);
/* The same for a piece of a stream: an incomplete last character is left in *text. */
Status encoding_convert_piece(Ctx *ctx, Conversion how, Str *text, StrBuf *out);
/* Converts the text inside a value's binary wire format; for its text format pass OID_TEXT. The
 * result lies in `scope`. */
Status encoding_convert_value(Ctx *ctx, Scope *scope, Conversion how, Oid type, Str *value);
/* The same for a value preceded by its length, which is consumed from *input and appended. */
Status encoding_convert_field(Ctx *ctx, Conversion how, Oid type, Str *input, StrBuf *out);

#endif
