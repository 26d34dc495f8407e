// SPDX-License-Identifier: Apache-2.0
//
// All that is known of one published table: its snapshots, the files of the newest one, and the
// files that only older ones need. It is one object in the store, from which the table's metadata
// file is derived. Plain data; any thread.
#ifndef DBASPOT_ICEBERG_FORMAT_STATE_H
#define DBASPOT_ICEBERG_FORMAT_STATE_H

#include "base/array.h"
#include "bucket/format/names.h"

#define FILE_ID_BYTES 16u
#define UUID_BYTES    16u

/* The numbers are part of the format. */
typedef enum FileKind {
    KIND_COLUMNS,   /* one of the database's column files, in place */
    KIND_REWRITTEN, /* a copy of one, row for row, with the columns that readers expect */
    KIND_ROWS,      /* rows that are newer than the column files */
    KIND_DELETES,   /* the positions of the dead rows of one file of the first two kinds */
    KIND_AVRO,      /* a manifest or a manifest list */
    KINDS_COUNT
} FileKind;

typedef struct FileName {
    uint8_t kind;
    /* KIND_COLUMNS: the ObjectId. Other Parquet files: a digest of what they were made from. */
    uint8_t id[FILE_ID_BYTES];
    uint64_t version;  /* of the state that added it */
    uint64_t sequence; /* Iceberg's number of the snapshot that added it; 0: none has yet */
} FileName;

typedef struct PublishedFile {
    FileName name;
    int64_t snapshot_id; /* that added it */
    uint64_t rows, bytes;
    Str bounds; /* bounds.h */
} PublishedFile;
typedef ARRAY(PublishedFile) PublishedFiles;

typedef struct RetiredFile {
    FileName name;
    uint64_t until_sequence; /* of the first snapshot that does not need it */
} RetiredFile;

/* Column files change rarely, so they have a manifest of their own, which snapshots share. */
typedef enum ManifestRole { ROLE_COLUMNS, ROLE_ROWS, ROLE_DELETES, ROLES_COUNT } ManifestRole;
/* Iceberg's numbers. */
typedef enum EntryStatus { ENTRY_EXISTING, ENTRY_ADDED, ENTRY_DELETED, ENTRY_STATUSES } EntryStatus;

typedef struct PublishedManifest {
    FileName name; /* version 0: there is none */
    int64_t snapshot_id;
    uint64_t bytes, least_sequence;
    uint32_t files[ENTRY_STATUSES];
    uint64_t rows[ENTRY_STATUSES];
} PublishedManifest;

typedef struct PublishedField {
    uint32_t id;
    Str name, type; /* Iceberg's name for the type */
} PublishedField;

typedef struct PublishedSchema {
    uint32_t id;
    ARRAY(PublishedField) fields;
} PublishedSchema;

typedef struct FileTotals {
    uint64_t data_files, delete_files, records, deletes, bytes;
} FileTotals;

/* What a snapshot does to the rows (ICEBERG-6). The numbers are part of the format. */
typedef enum Operation {
    OPERATION_OVERWRITE, /* anything */
    OPERATION_APPEND,    /* it adds those of its new files */
    OPERATION_REPLACE,   /* nothing; they move to other files */
    OPERATIONS_COUNT
} Operation;

typedef struct PublishedSnapshot {
    int64_t id;
    FileName list;        /* has the snapshot's sequence number */
    int64_t published_us; /* since 1970; it grows by at least a millisecond */
    uint32_t schema_id;
    Operation operation;
    bool is_hidden; /* a field has another type now; it stays only for scans in progress */
    FileTotals totals;
} PublishedSnapshot;

typedef struct PublishedState {
    Str url; /* of the store; Iceberg's paths are absolute */
    uint8_t uuid[UUID_BYTES];
    uint64_t version; /* of the metadata file; each change raises it */
    int64_t updated_us;
    uint64_t erased_ts; /* no file predates this erasure */
    uint32_t last_field_id;
    ARRAY(PublishedSchema) schemas;     /* the last one is current */
    ARRAY(PublishedSnapshot) snapshots; /* likewise; none: nothing is published */
    PublishedFiles files;
    PublishedManifest manifests[ROLES_COUNT];
    ARRAY(RetiredFile) retired;
} PublishedState;

void state_encode(const PublishedState *state, StrBuf *out);
/* False: damaged, or of a later format. The result points into `bytes` and `scope`. */
bool state_decode(Scope *scope, Str bytes, PublishedState *out);

ManifestRole file_role(const FileName *name);
FileTotals files_totals(const PublishedFiles *files);
/* REQUIRES: KIND_COLUMNS. */
ObjectId file_object(const FileName *name);

/* Where one table's files lie. */
typedef struct TablePlace {
    Str url;
    uint32_t group, table;
} TablePlace;

/* Keys in the store; all in `scope`. */
const char *place_states_folder(Scope *scope, uint32_t group);
const char *place_state_key(Scope *scope, const TablePlace *place);
const char *place_folder(Scope *scope, const TablePlace *place);
const char *place_file_key(Scope *scope, const TablePlace *place, const FileName *name);
const char *place_metadata_key(Scope *scope, const TablePlace *place, uint64_t version);
const char *place_hint_key(Scope *scope, const TablePlace *place);
/* What readers open for a key. */
Str place_uri(Scope *scope, const TablePlace *place, const char *key);

#endif
