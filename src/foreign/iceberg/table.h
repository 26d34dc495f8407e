// SPDX-License-Identifier: Apache-2.0
//
// One snapshot of an Iceberg table, as its metadata file describes it, and what the files of this
// folder share. The table is immutable once it is read. Source: the Iceberg table specification,
// versions 1 to 3.
#ifndef DBASPOT_FOREIGN_ICEBERG_TABLE_H
#define DBASPOT_FOREIGN_ICEBERG_TABLE_H

#include "base/map.h"
#include "foreign/iceberg/document.h"
#include "foreign/iceberg/scan.h"
#include "storage/parquet/reshape.h"

/* A top-level field of a schema. */
typedef struct IcebergField {
    int32_t id;
    Str name;
    SqlType type;
    const char *unsupported; /* what keeps it from being read; NULL: nothing does */
    bool has_nanoseconds;
    const ParquetShape *shape;
    Str initial; /* the SQL text of its value in files that lack it; no pointer for NULL */
} IcebergField;

typedef ARRAY(IcebergField) IcebergFields;

typedef enum Transform {
    TRANSFORM_UNKNOWN,
    TRANSFORM_VOID,
    TRANSFORM_IDENTITY,
    TRANSFORM_TRUNCATE,
    TRANSFORM_BUCKET,
    TRANSFORM_YEAR,
    TRANSFORM_MONTH,
    TRANSFORM_DAY,
    TRANSFORM_HOUR,
} Transform;

typedef struct PartitionField {
    const IcebergField *source; /* NULL unless it is a top-level field */
    Transform transform;
    uint32_t parameter; /* the buckets or the width; not 0 for those two */
} PartitionField;

typedef struct IcebergSpec {
    int64_t id;
    uint32_t count;
    PartitionField *fields;
    bool is_unpartitioned;
} IcebergSpec;

struct IcebergTable {
    Str location;
    const char *moved_to; /* replaces `location` in all paths; may be NULL */
    uint32_t load;        /* for parquet_open */
    IcebergFields columns;
    U64Map *fields; /* by id, also those that were dropped */
    ARRAY(IcebergSpec) specs;
    StrMap *mapped_names; /* a column name -> its int32_t id, for files without ids; may be NULL */
    Str manifest_list;    /* no pointer: the table has no snapshot */
    double rows_estimate;
};

/* Which snapshot to read; with neither, the current one. */
typedef struct SnapshotChoice {
    bool has_id, has_time;
    int64_t id;
    int64_t time_ms; /* since 1970 */
} SnapshotChoice;

/* metadata.c */
Status iceberg_read_metadata(Ctx *ctx, Scope *scope, Str text, SnapshotChoice choice,
                             IcebergTable *out);

/* schema.c */
IcebergFields iceberg_read_schema(Document *json, JsonValue schema);

/* locate.c. `version` may be NULL. *root is the table's directory. */
Status iceberg_find_metadata(Ctx *ctx, Scope *scope, const char *path, const char *version,
                             const char **root, GlobMatch *out);
/* The file that a path in the table's metadata stands for. `bytes` is -1 if it is not known. */
Status iceberg_resolve(Ctx *ctx, Scope *scope, const IcebergTable *table, Str path, int64_t bytes,
                       GlobMatch *out);
/* With `bytes` -1, all of the file from `offset` on. */
Status iceberg_read_file(Ctx *ctx, Scope *scope, const GlobMatch *match, uint64_t offset,
                         int64_t bytes, Str *out);

/* prune.c. A value in the specification's binary form; false if it is none of the partition field.
 */
bool iceberg_decode_partition(const PartitionField *field, Str bytes, Datum *out);
/* False if no row can pass whose transformed value lies from `lower` to `upper`. */
bool iceberg_range_admits(const IcebergScan *scan, const PartitionField *field, Str lower,
                          Str upper);

/* columns.c: as iceberg_source, for any field, and without changing the footer. */
Status iceberg_field_source(Ctx *ctx, Scope *scope, const IcebergFile *file,
                            const ParquetFile *footer, const IcebergField *field,
                            ParquetSource *out);

typedef enum DeleteKind { DELETE_POSITIONS, DELETE_VECTOR, DELETE_EQUALITY } DeleteKind;

typedef struct DeleteFile {
    IcebergFile file;
    DeleteKind kind;
    Str referenced;        /* the only data file that it is about; may be empty */
    int64_t offset, bytes; /* of a deletion vector */
    uint32_t fields_count; /* that equality deletes compare */
    const IcebergField **fields;
} DeleteFile;

/* deletes.c. The deletes are added to the files, and live in `scope`. */
typedef struct Deletes Deletes;
Deletes *iceberg_deletes_new(Scope *scope, const IcebergFiles *files);
/* REQUIRES: `from` lives until the call returns. */
Status iceberg_deletes_load(Ctx *ctx, Deletes *self, const DeleteFile *from);
void iceberg_deletes_finish(Deletes *self);

/* deletion_vector.c: sets the bits of a Puffin blob among `rows` bits. */
Status iceberg_read_vector(Ctx *ctx, Str blob, uint64_t rows, uint64_t *bits);

#endif
