// SPDX-License-Identifier: Apache-2.0
//
// agtype: the values of Cypher. A value is one string of bytes, and so is each value inside it:
//
//   tag        1 byte: the format's version (1) in the upper half, the AgKind in the lower
//   boolean    1 byte;  integer, float   8 bytes;  null   nothing more
//   string     length (4 bytes), text
//   long float as a string, with AG_LONG_FLOAT_TAG: a float whose digits a double would round
//   container  length of the items (4), their count (4), nesting depth (1), the items
//
// A map's items are keys and values in turn, shorter keys first. A vertex holds its id, a list of
// labels and a map; an edge its id, type, map, start id and end id; a path vertices and edges in
// turn. Numbers are little-endian. Any thread.
#ifndef DBASPOT_TYPES_GRAPH_AGTYPE_H
#define DBASPOT_TYPES_GRAPH_AGTYPE_H

#include "types/io.h"

#define AG_DEPTH_MAX 200
#define AG_BYTES_MAX ((size_t)256 << 20)

/* In Cypher's sort order; integers and floats sort together. */
typedef enum AgKind {
    AG_MAP,
    AG_VERTEX,
    AG_EDGE,
    AG_LIST,
    AG_PATH,
    AG_STRING,
    AG_BOOL,
    AG_INT,
    AG_FLOAT,
    AG_NULL
} AgKind;

/* Sets of kinds. */
enum {
    IS_MAP = 1 << AG_MAP,
    IS_VERTEX = 1 << AG_VERTEX,
    IS_EDGE = 1 << AG_EDGE,
    IS_LIST = 1 << AG_LIST,
    IS_PATH = 1 << AG_PATH,
    IS_STRING = 1 << AG_STRING,
    IS_BOOL = 1 << AG_BOOL,
    IS_INT = 1 << AG_INT,
    IS_FLOAT = 1 << AG_FLOAT,
    IS_NUMBER = IS_INT | IS_FLOAT,
    IS_ENTITY = IS_VERTEX | IS_EDGE,
    IS_KEYED = IS_ENTITY | IS_MAP,
    IS_ANY = (1 << AG_NULL) - 1
};

/* The items of a vertex or an edge. A deleted entity's properties are null. */
enum { AG_ID, AG_LABELS, AG_PROPERTIES, AG_START, AG_END };

#define AG_NULL_VALUE   STR("\x19")
#define AG_EMPTY_MAP    STR("\x10\0\0\0\0\0\0\0\0\1")
#define AG_EMPTY_LIST   STR("\x13\0\0\0\0\0\0\0\0\1")
#define AG_HEADER_BYTES 10

/* Version 2 of a string, so that a reader of version 1 finds the value's end. */
#define AG_LONG_FLOAT_TAG ((char)(0x20 | AG_STRING))

/* Its text is ag_string, and ag_float is the nearest double. */
static inline bool ag_is_long_float(Str value)
{
    return value.ptr[0] == AG_LONG_FLOAT_TAG;
}

static inline AgKind ag_kind(Str value)
{
    return ag_is_long_float(value) ? AG_FLOAT : (AgKind)(value.ptr[0] & 15);
}

static inline bool ag_is(Str value, unsigned kinds)
{
    return (1u << ag_kind(value)) & kinds;
}

static inline bool ag_is_null(Str value)
{
    return ag_kind(value) == AG_NULL;
}

static inline Str ag_string(Str value)
{
    return str_make(value.ptr + 5, value.len - 5);
}

/* A container's items, for ag_next. */
static inline Str ag_items(Str value)
{
    return str_make(value.ptr + AG_HEADER_BYTES, value.len - AG_HEADER_BYTES);
}

/* Takes the first value off *items; false if there is none. */
bool ag_next(Str *items, Str *out);
int64_t ag_int(Str value);  /* also of a boolean */
double ag_float(Str value); /* also of an integer */
uint32_t ag_count(Str container);
/* Null past the end. */
Str ag_item(Str container, uint64_t at);
/* Null if the key is absent. */
Str ag_member(Str map, Str key);
bool ag_contains(Str list, Str value);
const char *ag_kind_name(AgKind kind);
/* A total order, in which null equals null, 1 equals 1.0, and entities compare by id. */
int ag_compare(Str a, Str b);
uint64_t ag_hash(Str value);
void ag_sort_key(StrBuf *out, Str value);

void ag_put_bool(StrBuf *out, bool value);
void ag_put_int(StrBuf *out, int64_t value);
void ag_put_float(StrBuf *out, double value);
void ag_put_long_float(StrBuf *out, Str text);
void ag_put_string(StrBuf *out, Str text);
/* Starts a container; its items are appended, then the result is passed to ag_close. */
size_t ag_open(StrBuf *out, AgKind kind);
void ag_close(StrBuf *out, size_t opened);
/* A map of encoded keys and values in turn, in any order. The last of equal keys counts. */
void ag_put_map(StrBuf *out, Str pairs, bool drop_nulls);
/* Any SQL value. Types without a counterpart become strings, as in to_json. */
Status ag_put_datum(Ctx *ctx, StrBuf *out, const Datum *value, const TypeIoContext *io);
/* Copies a finished value to `scope`; 54000 if it is too large or too deep. */
Status ag_keep(Ctx *ctx, Scope *scope, Str value, Str *out);
bool ag_is_valid(Str bytes);

/* Apache AGE's text form; with `as_json`, without annotations and with NaN and Infinity quoted. */
void ag_print(StrBuf *out, Str value, bool as_json);
Status ag_parse(Ctx *ctx, Str text, StrBuf *out);
/* An integer if the text is one that fits, else a float; false if it is no number. */
bool ag_parse_number(Str text, StrBuf *out);
/* Resolves the backslash escapes of JSON and Cypher; false for an invalid one. */
bool ag_unescape(Str text, StrBuf *out);

#endif
