// SPDX-License-Identifier: Apache-2.0
//
// The rows of RELATION_SYNC and RELATION_HINTS, and how a local write changes them.
//
// A key of the first is a SyncRowKind, an oid, and the rest. A record's own key is the text of
// each primary key column, after its length. A hint is a tag, a table and such a key; at an edge,
// a table, a key and the record as it was written. All values begin with their format. The
// transaction's thread.
#ifndef DBASPOT_CATALOG_SYNC_VERSIONS_H
#define DBASPOT_CATALOG_SYNC_VERSIONS_H

#include "catalog/catalog.h"
#include "sync/message.h"
#include "types/io.h"

#define SYNC_ROW_FORMAT    1u
#define SYNC_HINT_OF_EDGE  2u /* the format of a hint with a record */
#define SYNC_TAG_NO_HINT   UINT64_MAX
/* Of a table whose writes get versions: it has the option multi_writer and a primary key. */
#define PROPERTY_VERSIONED "versioned"
/* Of a table that has kept its versions after RESET (multi_writer): describes their key. */
#define PROPERTY_KEPT_KEY  "kept_key"
/* Of a trigger whose creator cannot become the owner of its function. */
#define PROPERTY_BORROWED  "borrowed"
/* Starts the comment of a check that an edge has copied. The centre's definition follows. */
#define CENTRES_CHECK      "From the centre: "
/* Starts the comment of the primary key of a table that an edge syncs. */
#define CENTRES_KEY        "From site "
/* Owns what an edge has copied from its centre. */
#define EDGE_ROLE          "dbaspot_edge"

typedef enum SyncRowKind {
    SYNC_ROW_CONFLICT = 'c', /* table, hash: time, key, record, rejection */
    SYNC_ROW_SYNCED = 'e',   /* database: the oids of the tables that an edge syncs */
    SYNC_ROW_LINK = 'l',     /* database: an edge's cursors; only an edge has the row */
    SYNC_ROW_RECORD = 'r',   /* table, key */
    SYNC_ROW_SITE = 's',     /* database, role, site: time, position, name */
    SYNC_ROW_TRIMMED = 't',  /* the position of the last deleted hint */
    SYNC_ROW_UNDONE = 'u',   /* table, key: the timestamp up to which its hints are undone */
    SYNC_ROW_SHOWN = 'v',    /* table, role, key: a role under policies has been given the row */
} SyncRowKind;

enum { SYNC_KEY_HEAD = 1 + sizeof(Oid) };

Str sync_row_key(Scope *scope, SyncRowKind kind, Oid oid, Str rest);
/* `oid` 0: all of the kind. */
KeyRange sync_row_range(Scope *scope, SyncRowKind kind, Oid oid);
/* A reader after the format; `bad` if that is unknown. */
ByteReader sync_row_reader(Str row);
/* The table that a row of RELATION_HINTS is about. */
Oid sync_hint_table(Str row);

typedef Status (*SyncRowVisitor)(void *arg, Str key, Str row);
Status sync_rows_scan(Ctx *ctx, const Snapshot *snapshot, RelationId relation, KeyRange range,
                      SyncRowVisitor visit, void *arg);

bool table_is_versioned(const Object *object);
/* Whether it is no longer versioned, but still has the versions of that time. */
bool table_keeps_versions(const Object *object);
/* NULL if there is none. */
const Index *versioned_key(const Table *table);
/* Whether the option counter_columns names the column. */
bool versioned_is_counter(const Table *table, const Column *column);
bool check_is_centres(const CheckConstraint *check);
/* The multi-writer table whose conflict function this is; NULL if it is none, or no routine. */
const Table *versioned_by_function(const Catalog *catalog, const Object *routine);

typedef struct Versions {
    Ctx *ctx;
    Txn *txn;
    const Table *table;
    TypeIoContext io;
    SyncRules rules;
    uint32_t key_count, *key_at;
    bool *is_stored; /* by column: neither in the key nor generated */
    bool resumes;    /* the records were kept from earlier: a write that matches one is left out */
    Scope *scratch;
} Versions;

Versions *versions_open(Ctx *ctx, Scope *scope, Txn *txn, const Table *table,
                        const TypeIoContext *io);
Str versions_key(const Versions *self, Scope *scope, const Vector *columns, uint32_t row);
/* Stores the item's record with a hint; an empty one is deleted. */
Status versions_put(const Versions *self, Scope *scope, const SyncItem *item, uint64_t tag);
/* Records the centre's defaults in a row that an edge has written: `row` is the result. */
Status versions_fill(const Versions *self, Str key, const Vector *row);
/* Records local writes. `old` is NULL for inserts, `new` for deletes. May be STATUS_LOCK_WAIT. */
Status versions_write(const Versions *self, const Vector *old, const Vector *new, uint32_t rows);

/* Records the deletion of a key at the centre or an edge. */
Status versions_delete(const Versions *self, Str key);

#endif
