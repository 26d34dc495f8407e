// SPDX-License-Identifier: Apache-2.0
//
// Data outside the database, read as a table. A source is described when a statement is bound, and
// is immutable afterwards. Each execution splits it into parts, which workers read in parallel.
#ifndef DBASPOT_FOREIGN_FOREIGN_H
#define DBASPOT_FOREIGN_FOREIGN_H

#include "base/array.h"
#include "foreign/date_pattern.h"
#include "foreign/rejects.h"
#include "func/func.h"
#include "os/glob.h"
#include "types/io.h"

#define FOREIGN_COLUMNS_MAX 1600

typedef struct ForeignColumn {
    Str name;
    SqlType type;
    Str collation_schema, collation; /* on the remote server, if wanted; empty for its default */
    const DatePattern *pattern;      /* that its values follow; may be NULL */
    /* Of the values in the sample: see foreign_sample_date. */
    bool has_sample, misses_date, misses_timestamp;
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
    bool has_row_ids;      /* the last column identifies the row on the remote server (write.h) */
    bool wants_collations; /* of the columns that are detected */
    const SessionInfo *session;
    struct File *upload; /* read_parquet reads this, and the one location only names it */
    /* Set by foreign_describe. */
    bool is_declared;
    bool skips_errors, unites_names;                     /* ignore_errors, union_by_name */
    const DatePattern *date_pattern, *timestamp_pattern; /* may be NULL */
    RejectScan rejects;
    uint32_t path_columns_count; /* the last columns come from each file's path */
    bool has_filename;           /* the very last is that path */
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

/* The values of dbaspot.reject_errors.error_type. */
#define FAULT_CAST     "CAST"
#define FAULT_MISSING  "MISSING COLUMNS"
#define FAULT_TOO_MANY "TOO MANY COLUMNS"
#define FAULT_QUOTE    "UNQUOTED VALUE"
#define FAULT_ENCODING "INVALID ENCODING"
#define FAULT_JSON     "MALFORMED JSON"

/* Why a row is bad. */
typedef struct ForeignFault {
    const char *type; /* NULL: the error is not about one row, and the scan cannot go on */
    uint32_t column;  /* of the source, from 1; 0: none */
} ForeignFault;

/* Where a column that the query wants comes from. */
typedef struct ForeignOutput {
    bool is_constant;
    Datum constant;
    uint32_t slot; /* among the reader's values */
} ForeignOutput;

/* One part of one execution. */
typedef struct ForeignScan {
    const ForeignSource *source;
    const GlobMatch *file; /* NULL for a server */
    FileBounds bounds;     /* a reader may use them; the caller filters anyway */
    TypeIoContext io;
    RejectScan rejects;
    /* Set by foreign_start. */
    const uint32_t *column_at; /* of the values that the reader gives */
    uint32_t columns_count, outputs_count;
    ForeignOutput *outputs;
    /* Set by the reader, for its last row. */
    void *state;
    uint64_t line;
    Str row_text; /* valid until the next row */
    ForeignFault fault;
} ForeignScan;

typedef struct ForeignReader {
    const char *name;    /* of its table function */
    const char *options; /* the valid names, as "a, b" */
    /* Further ones, which add columns from paths. Foreign tables lack them. May be NULL. */
    const char *path_options;
    bool reads_files;
    Status (*describe)(Ctx *ctx, Scope *scope, ForeignSource *source);
    Status (*start)(Ctx *ctx, Scope *scope, ForeignScan *scan);
    /* The text of each wanted column, in `scope`; no pointer for NULL. */
    Status (*next)(Ctx *ctx, Scope *scope, ForeignScan *scan, Str *values, bool *found);
} ForeignReader;

extern const ForeignReader csv_reader, json_reader, postgres_reader;
/* These only describe: `format` becomes a ParquetSet, and `columns` those of the files. */
extern const ForeignReader parquet_reader, iceberg_reader;

/* What a session keeps for the readers. */
typedef struct ForeignSession {
    Rejects *rejects;
    struct File *upload; /* while COPY FROM STDIN binds its read_parquet(); else NULL */
} ForeignSession;

/* Called once in a process, before any statement. `find` gets SessionInfo.session. */
void foreign_register_session(ForeignSession *(*find)(void *session));
/* NULL outside a session. The session's thread. */
ForeignSession *foreign_session(const SessionInfo *info);

static inline uint32_t foreign_stored_count(const ForeignSource *source)
{
    return source->columns.count - source->path_columns_count;
}

Status foreign_describe(Ctx *ctx, Scope *scope, ForeignSource *source);
/* The files as they are now. */
Status foreign_files(Ctx *ctx, Scope *scope, const ForeignSource *source, GlobMatches *out);
/* Starts a scan of the source's columns wanted_at[0 .. wanted_count). */
Status foreign_start(Ctx *ctx, Scope *scope, ForeignScan *scan, const uint32_t *wanted_at,
                     uint32_t wanted_count);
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

/* Notes which of the source's date patterns a value of the sample follows. */
void foreign_sample_date(const ForeignSource *source, ForeignColumn *column, Str text);
/* Gives a declared column the pattern for its type, and any other the pattern and the type that its
   whole sample follows. False if there is none. */
bool foreign_choose_pattern(const ForeignSource *source, ForeignColumn *column);

/* True if "a, b" lists the name. */
bool foreign_lists_option(const char *list, const char *name);
/* NULL if it is not given. */
const char *foreign_option(const ForeignSource *source, const char *name);
/* An option of type boolean or bigint. Leaves *out as it is if it is not given. */
Status foreign_option_number(Ctx *ctx, Scope *scope, const ForeignSource *source, const char *name,
                             Oid type, int64_t *out);

#endif
