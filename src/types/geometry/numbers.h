// SPDX-License-Identifier: Apache-2.0
//
// Reads the numbers and punctuation of a geometric value or a cube, and reports errors once, at the
// end. Any thread.
#ifndef DBASPOT_TYPES_GEOMETRY_NUMBERS_H
#define DBASPOT_TYPES_GEOMETRY_NUMBERS_H

#include "types/float.h"
#include "types/io_int.h"

/* Once a step has failed, `state` stays as it is and the numbers mean nothing. */
typedef struct NumberReader {
    Str rest;
    FloatParse state;
} NumberReader;

/* The next character that is no space; 0 at the end. */
static inline char numbers_peek(NumberReader *reader)
{
    reader->rest = str_trim(reader->rest);
    return reader->rest.len ? reader->rest.ptr[0] : 0;
}

static inline bool numbers_accept(NumberReader *reader, char wanted)
{
    if (numbers_peek(reader) != wanted)
        return false;
    reader->rest = str_make(reader->rest.ptr + 1, reader->rest.len - 1);
    return true;
}

static inline void numbers_require(NumberReader *reader, bool condition)
{
    if (!condition && reader->state == FLOAT_OK)
        reader->state = FLOAT_BAD_SYNTAX;
}

static inline double numbers_next(NumberReader *reader)
{
    size_t length = 0;
    double number = 0;

    while (length < reader->rest.len && !strchr(",()]>}", reader->rest.ptr[length]))
        length++;
    if (reader->state == FLOAT_OK)
        reader->state = float_parse(str_make(reader->rest.ptr, length), &number);
    reader->rest = str_make(reader->rest.ptr + length, reader->rest.len - length);
    return number;
}

/* Requires the end of the text, and reports what went wrong. */
static inline Status numbers_finish(NumberReader *reader, Ctx *ctx, const char *type, Str text)
{
    numbers_require(reader, numbers_peek(reader) == 0);
    if (reader->state == FLOAT_OUT_OF_RANGE)
        return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "\"%.*s\" is out of range for type %s",
                           (int)text.len, text.ptr, type);
    return reader->state == FLOAT_OK ? OK : io_bad_syntax(ctx, type, text);
}

#endif
