// SPDX-License-Identifier: Apache-2.0
//
// Between vectors and Arrow's C data interface. What is exported owns its memory: one scope an
// array or schema, shared by its children, closed by the last release, on any thread. What is
// imported is checked as far as the interface allows: lengths, buffers, offsets, UTF-8; the sizes
// of buffers are the producer's word.
#ifndef DBASPOT_API_CAPI_ARROW_H
#define DBASPOT_API_CAPI_ARROW_H

#include "dbaspot_arrow.h"

#include "types/vector.h"

/* How a type is written: Arrow's format, and what its values need. */
typedef enum ArrowForm {
    ARROW_AS_IS,     /* the vector's buffer is Arrow's */
    ARROW_BITS,      /* boolean: a bit a value */
    ARROW_DATE,      /* days since 1970 */
    ARROW_TIMESTAMP, /* microseconds since 1970 */
    ARROW_INTERVAL,  /* months, days, nanoseconds */
    ARROW_DECIMAL,   /* 128 bits */
    ARROW_BYTES,     /* offsets and the value's own bytes */
    ARROW_TEXT,      /* offsets and PostgreSQL's text form */
    ARROW_LIST,
} ArrowForm;

/* `format` has room for ARROW_FORMAT_MAX. */
#define ARROW_FORMAT_MAX 24
ArrowForm arrow_form(SqlType type, char *format);

/* arrow_schema.c */
typedef struct ArrowField {
    const char *name;
    SqlType type;
} ArrowField;
/* What a list's elements are: our arrays keep no typmod. */
SqlType arrow_item_type(SqlType list);
/* A struct with these children. */
void arrow_export_schema(const ArrowField *fields, uint32_t count, struct ArrowSchema *out);

/* One field with room for its children, nullable. */
void arrow_make_schema(const char *format, const char *name, uint32_t children,
                       struct ArrowSchema *out);

/* arrow_describe.c */
/* Names the SQL type in the metadata of a field that arrow_make_schema has made. */
void arrow_describe_field(struct ArrowSchema *field, Oid type);
/* Like arrow_export_schema, with each field's SQL type from `types`, and the shape columns. */
void arrow_describe_schema(const ArrowField *fields, const Oid *types, uint32_t count,
                           struct ArrowSchema *out);
/* Flattens the arrays of a batch of flat vectors, and appends the shape columns. */
Status arrow_describe_batch(Ctx *ctx, Scope *scope, Batch *batch);

/* arrow_export.c */
/* What arrays made in one scope share; the last one's release closes the scope. */
typedef struct ArrowOwner ArrowOwner;
ArrowOwner *arrow_owner_new(Scope *scope);
/* An array with room for its buffers and children, which the caller fills. */
void arrow_make_array(ArrowOwner *owner, int64_t rows, uint32_t buffers, uint32_t children,
                      struct ArrowArray *out);
typedef struct TypeIoContext TypeIoContext;
/* Flat vectors; takes `scope` over, which holds them, also on failure. A decimal's NaN is an error
   unless `passes_nan`. */
Status arrow_export_batch(Ctx *ctx, Scope *scope, const Batch *batch, const TypeIoContext *io,
                          bool passes_nan, struct ArrowArray *out);

/* arrow_import.c */
/* The type that a field's values have here; E_FEATURE_NOT_SUPPORTED names the format. */
Status arrow_type(Ctx *ctx, const struct ArrowSchema *field, SqlType *out);
/* Checks an array of a field, and reads its dictionary, if any, into `scope`. */
typedef struct ArrowColumn {
    const struct ArrowSchema *field;
    const struct ArrowArray *array;
    int64_t offset; /* the parent's */
    SqlType type;
    Vector *dictionary;
} ArrowColumn;
Status arrow_open_column(Ctx *ctx, Scope *scope, const struct ArrowSchema *field,
                         const struct ArrowArray *array, int64_t offset, int64_t length,
                         ArrowColumn *out);
/* Rows [first, first + rows) as a vector of column->type; it may share the array's buffers. */
Status arrow_read_column(Ctx *ctx, Scope *scope, const ArrowColumn *column, int64_t first,
                         uint32_t rows, Vector *out);
/* The columns of a record batch; 22023 if it is none. */
Status arrow_open_batch(Ctx *ctx, Scope *scope, const struct ArrowSchema *schema,
                        const struct ArrowArray *array, ArrowColumn **out);

#endif
