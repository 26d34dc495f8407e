// SPDX-License-Identifier: Apache-2.0
//
// Writes an Avro container file in memory, a record at a time. Fields are set by name, and one that
// is optional (a union of null and a type) must be set too. One thread at a time.
#ifndef DBASPOT_ICEBERG_FORMAT_AVRO_H
#define DBASPOT_ICEBERG_FORMAT_AVRO_H

#include "base/str.h"

typedef struct AvroFile AvroFile;

/* A record, or a field of one. It is valid until the record is appended. */
typedef struct AvroValue {
    AvroFile *file;
    void *type, *data;
} AvroValue;

typedef struct AvroPair {
    const char *key;
    Str value;
} AvroPair;

/* E_FEATURE_NOT_SUPPORTED if the library is missing. */
Status avro_load(Ctx *ctx);
/* `schema` is JSON. `metadata` ends with a zeroed pair. The file lives as long as `scope`. */
Status avro_open(Ctx *ctx, Scope *scope, const char *schema, const AvroPair *metadata,
                 AvroFile **out);
/* The record that is being filled. */
AvroValue avro_next_record(AvroFile *file);
/* Fails if anything since the last call has failed. */
Status avro_append_record(Ctx *ctx, AvroFile *file);
Status avro_finish(Ctx *ctx, AvroFile *file, Str *out);

AvroValue avro_field(AvroValue record, const char *name);
/* A new element of an array. */
AvroValue avro_push(AvroValue array);
/* For an int or a long. */
void avro_set_number(AvroValue record, const char *name, int64_t value);
/* For a string or bytes. */
void avro_set_text(AvroValue record, const char *name, Str value);

#endif
