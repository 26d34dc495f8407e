// SPDX-License-Identifier: Apache-2.0
//
// Reads an Avro container file that lies in memory, a record at a time, by the schema in its
// header. Malformed input is E_DATA_CORRUPTED. One thread at a time.
#ifndef DBASPOT_FOREIGN_ICEBERG_AVRO_INPUT_H
#define DBASPOT_FOREIGN_ICEBERG_AVRO_INPUT_H

#include "base/str.h"

typedef enum AvroKind {
    AVRO_KIND_NULL,
    AVRO_KIND_BOOLEAN,
    AVRO_KIND_INT, /* also an enum */
    AVRO_KIND_LONG,
    AVRO_KIND_FIXED, /* also a float or a double */
    AVRO_KIND_BYTES, /* also a string */
    AVRO_KIND_RECORD,
    AVRO_KIND_ARRAY,
    AVRO_KIND_MAP,   /* its keys are dropped */
    AVRO_KIND_UNION, /* of types only: a value has the kind of its branch */
} AvroKind;

typedef struct AvroDatum {
    AvroKind kind;
    uint32_t count; /* of items: the fields of a record, or the elements */
    struct AvroDatum *items;
    const Str *names; /* of a record's fields */
    int64_t number;
    Str bytes;
} AvroDatum;

typedef struct AvroInput AvroInput;

/* `file` must live as long as `scope`. */
Status avro_input_open(Ctx *ctx, Scope *scope, Str file, AvroInput **out);
/* *out lives until the next call, and is NULL at the end. */
Status avro_input_next(Ctx *ctx, AvroInput *self, const AvroDatum **out);
/* A null value if there is no such field, or if `record` is no record. */
const AvroDatum *avro_input_field(const AvroDatum *record, const char *name);

#endif
