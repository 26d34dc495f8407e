// SPDX-License-Identifier: Apache-2.0
//
// What the families of text and binary forms give to io.c: four functions a type, and the readers
// of network byte order that they share. Private to this room. Any thread.
#ifndef DBASPOT_TYPES_IO_INT_H
#define DBASPOT_TYPES_IO_INT_H

#include "types/ops.h"

/* The family's row for a type, NULL if it is not one of the family's. */
const TypeIo *io_number_find(Oid oid);
const TypeIo *io_string_find(Oid oid);
const TypeIo *io_datetime_find(Oid oid);
const TypeIo *io_array_find(Oid oid);
const TypeIo *io_bits_find(Oid oid);

/* Integers of 2 (int16), 4 and 8 bytes as PostgreSQL's input reads them. `name` is the type's SQL
   name for the error. */
Status io_parse_int64(Ctx *ctx, Str text, int64_t low, int64_t high, const char *name,
                      int64_t *out);
Status io_parse_numeric(Ctx *ctx, Scope *scope, SqlType type, Str text, Datum *out);
/* A numeric that was read with a typmod, as arrays hold it: with its own scale. */
void io_unscale_numeric(Datum *datum);
/* varchar(n) and char(n): checks the length, cuts blanks. Shares the text's bytes. */
Status io_fit_string(Ctx *ctx, SqlType type, Str text, bool cut, Str *out);
/* bit(n) and varbit(n): an explicit cast cuts, or fills bit(n) with zeros; else 22026 and 22001. */
Status io_fit_bits(Ctx *ctx, Scope *scope, SqlType type, bool explicit_cast, StrView *bits);
/* Cuts to at most `bytes` bytes without splitting a character. */
Str io_clip_utf8(Str text, size_t bytes);
/* Keeps string bytes: in the view if they are short, else copied to `scope`. */
StrView io_keep_string(Scope *scope, Str text);

/* A value inside an array or a row on the wire: its length (-1: NULL) and its binary form. */
void io_send_datum(StrBuf *out, const Datum *datum, const TypeIoContext *io);

/* E_INVALID_TEXT: invalid input syntax for type <name>: "<text>" */
Status io_bad_syntax(Ctx *ctx, const char *name, Str text);
/* E_INVALID_BINARY or E_PROTOCOL_VIOLATION unless `bytes` has exactly `want` bytes. */
Status io_want_bytes(Ctx *ctx, Str bytes, size_t want);

static inline uint64_t io_get_be(const char *bytes, int count)
{
    uint64_t value = 0;

    for (int i = 0; i < count; i++)
        value = value << 8 | (uint8_t)bytes[i];
    return value;
}

static inline void io_put_be(StrBuf *out, uint64_t value, int count)
{
    char *at = strbuf_reserve(out, (size_t)count);

    for (int i = count - 1; i >= 0; i--) {
        at[i] = (char)value;
        value >>= 8;
    }
    out->len += (size_t)count;
}

#endif
