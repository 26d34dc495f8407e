// SPDX-License-Identifier: Apache-2.0
//
// Data outside the database, read as a table. A source is described when a statement is bound, and
// is immutable afterwards. Each execution splits it into parts, which workers read in parallel.
#ifndef DBASPOT_FOREIGN_FOREIGN_H
#define DBASPOT_FOREIGN_FOREIGN_H

#include "base/array.h"
#include "func/func.h"
#include "os/glob.h"
#include "types/io.h"

#define FOREIGN_COLUMNS_MAX 1600

typedef struct ForeignColumn {
    Str name;
    SqlType type;
    Str collation_schema, collation; /* on the remote server, if wanted; empty for its default */
} ForeignColumn;

typedef struct ForeignOption {
    const char *name, *value;
} ForeignOption;

typedef struct ForeignSource {
    /* Set by the caller. */
    const struct ForeignReader *reader;
    ARRAY(Str) locations;         /* file patterns, or one connection string */
    ARRAY(ForeignOption) options; /* the last one of a name counts */
    ARRAY(ForeignColumn) columns; /* detected if none are declared */
    bool needs_password;          /* the remote server must not rely on this process's identity */
    bool wants_collations;        /* of the columns that are detected */
    const SessionInfo *session;
    /* Set by foreign_describe. */
    bool is_declared;
    double rows_estimate;
    void *format; /* the reader's */
} ForeignSource;

/* A column compared with one of several values (an IN list). */
typedef struct FileBound {
    uint32_t column; /* of the scan */
    CompareOp op;    /* = < <= > >= */
    uint32_t values_count;
    Datum *values; /* of the column's type */
} FileBound;

typedef struct FileBounds {
    uint32_t count;
    FileBound *data;
} FileBounds;

/* One part of one execution. */
typedef struct ForeignScan {
    const ForeignSource *source;
    const GlobMatch *file; /* NULL for a server */
    const uint32_t *column_at;
    uint32_t columns_count;
    FileBounds bounds; /* a reader may use them; the caller filters anyway */
    TypeIoContext io;
    void *state;   /* the reader's */
    uint64_t line; /* of the last row, for errors */
} ForeignScan;

typedef struct ForeignReader {
    const char *name;    /* of its table function */
    const char *options; /* the valid names, as "a, b" */
    bool reads_files;
    Status (*describe)(Ctx *ctx, Scope *scope, ForeignSource *source);
    Status (*start)(Ctx *ctx, Scope *scope, ForeignScan *scan);
    /* The text of each wanted column, in `scope`; no pointer for NULL. */
    Status (*next)(Ctx *ctx, Scope *scope, ForeignScan *scan, Str *values, bool *found);
} ForeignReader;

extern const ForeignReader csv_reader, json_reader, postgres_reader;
/* Only describes: `format` becomes a ParquetSet, and `columns` those of the files. */
extern const ForeignReader parquet_reader;

Status foreign_describe(Ctx *ctx, Scope *scope, ForeignSource *source);
/* The files as they are now. */
Status foreign_files(Ctx *ctx, Scope *scope, const ForeignSource *source, GlobMatches *out);
/* The next rows of a started scan, in `scope`; none at the end. */
Status foreign_read(Ctx *ctx, Scope *scope, ForeignScan *scan, Batch *out);

/* Identifiers for the columns of a file: each name cut to 63 bytes, and with its position appended
   if an earlier column has that identifier. */
Str *foreign_labels(Scope *scope, const ForeignColumn *columns, uint32_t count);
/* The longest prefix of whole characters that an identifier can hold. */
Str foreign_identifier(Str name);
/* Whether a name in a file is the declared one, apart from case and what an identifier cannot hold.
 */
bool foreign_name_matches(Str declared, Str found);

/* True if "a, b" lists the name. */
bool foreign_lists_option(const char *list, const char *name);
/* NULL if it is not given. */
const char *foreign_option(const ForeignSource *source, const char *name);
/* An option of type boolean or bigint. Leaves *out as it is if it is not given. */
Status foreign_option_number(Ctx *ctx, Scope *scope, const ForeignSource *source, const char *name,
                             Oid type, int64_t *out);

#endif
