// SPDX-License-Identifier: Apache-2.0
//
// Row values: ROW(…) and whole rows of tables. A record lies in one string: the number of fields,
// then for each its type, its typmod, its length (-1: NULL) and its bytes as they lie in a vector.
// Rows of tables also have their fields' names, for JSON: the number's upper bit says so, and
// behind it lie the length of a text array and the array. Values of a composite type have no
// names, which the catalog knows, and are stored in this form: bits 16 to 30 of the number are its
// version, 0. Any thread.
#ifndef DBASPOT_TYPES_RECORD_H
#define DBASPOT_TYPES_RECORD_H

#include "types/array.h"
#include "types/datum.h"
#include "types/io.h"

/* A walk over the fields; points into the record's bytes. */
typedef struct RecordReader {
    const char *at;
    uint32_t left;
} RecordReader;

/* REQUIRES: bytes made by this module. */
RecordReader record_read(Str bytes);
/* The next field (string bytes shared); false at the end. */
bool record_next(RecordReader *reader, Datum *out);

/* Packs the fields into `scope`; `names`: a text array, empty: none. */
Status record_make(Ctx *ctx, Scope *scope, const Datum *fields, uint32_t count, Str names,
                   StrView *out);
/* Appends the same without names. REQUIRES: the fields take less than 1 GiB. */
void record_append(StrBuf *out, const Datum *fields, uint32_t count);
/* False: the fields have no names. */
bool record_names(Str bytes, ArrayView *out);
/* The same as record_make takes them. */
Str record_names_bytes(Str bytes);

/* The name of field `at` of a value of any row type; empty if it has none. Points into the catalog,
 * the bytes or *room. */
Str record_field_name(const TypeIoContext *io, Oid type, Str bytes, uint32_t at, Datum *room);
/* All fields, in `scope`, with room for one more. */
Datum *record_fields(Scope *scope, Str bytes, uint32_t *count);
/* The attributes of a composite type, in `scope`; 0A000 for `record`. */
Status record_describe(Ctx *ctx, Scope *scope, const TypeIoContext *io, Oid type, RowField **out,
                       uint32_t *count);
/* Packs the fields under the names of `attributes`. */
Status record_make_named(Ctx *ctx, Scope *scope, const Datum *fields, const RowField *attributes,
                         uint32_t count, StrView *out);

/* Field by field, NULLs last and equal to each other; rows of other types have some fixed order. */
int record_compare(Str a, Str b);
/* Records that compare equal hash alike. */
uint64_t record_hash(Str bytes);
/* What PostgreSQL wants of rows that are compared: as many columns, of the same types (42804). */
Status record_check_similar(Ctx *ctx, Scope *scope, Str a, Str b);
/* ROW IS NULL (every field is NULL), or with `negated` IS NOT NULL (none is). */
bool record_is_null(Str bytes, bool negated);

#endif
