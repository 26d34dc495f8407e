// SPDX-License-Identifier: Apache-2.0
//
// Publications and replica identities, and what follows from them for the writers of a table.
// Any thread.
#ifndef DBASPOT_CATALOG_STREAM_PUBLICATION_H
#define DBASPOT_CATALOG_STREAM_PUBLICATION_H

#include "catalog/class/class.h"

/* The name of the members that have no parent. */
#define WIDE_MEMBER_NAME "*"

/* The options of pgoutput's Truncate message. */
enum { TRUNCATE_CASCADES = 1, TRUNCATE_RESTARTS_IDENTITY = 2 };

/* Bits; they are stored. */
typedef enum ChangeKind {
    CHANGE_INSERT = 1,
    CHANGE_UPDATE = 2,
    CHANGE_DELETE = 4,
    CHANGE_TRUNCATE = 8,
    CHANGE_ALL = 15
} ChangeKind;

/* Of "insert" and the like; 0 for any other word. */
ChangeKind change_kind_named(Str word);

typedef struct Publication {
    ClassObject head;
    uint8_t kinds;
    bool all_tables, via_root;
} Publication;

/* Makes the journal have all tables for wal2json. It is in no view, and needs no replica identity.
 */
#define SLOTS_PUBLICATION "dbaspot_wal2json"

static inline bool publication_is_for_slots(const Publication *publication)
{
    return publication->all_tables && str_is(publication->head.object.name, SLOTS_PUBLICATION);
}

/* A part of its table. Without a parent it stands for a schema, or with schema 0 for all tables. */
typedef struct PublicationMember {
    ClassObject head;
    Oid publication, schema;
    Str filter_sql;
    uint32_t columns_count;  /* 0: all */
    const uint32_t *columns; /* their ids */
} PublicationMember;

/* How one publication has a table. */
typedef struct Publishing {
    const Publication *publication;
    const Table *as;                 /* the table itself, or with via_root an ancestor */
    uint8_t depth;                   /* of the table below that */
    const PublicationMember *member; /* whose filter and columns apply; may be NULL */
} Publishing;

typedef ARRAY(Publishing) PublishedIn;

bool table_is_publishable(const Catalog *catalog, const Object *object);
/* A partitioned table is only in publications with via_root. */
PublishedIn table_memberships(const Catalog *catalog, Scope *scope, const Table *table);
bool membership_has_column(const Publishing *membership, const Column *column);

char table_replica_identity(const Table *table);
/* NULL if the identity is not an index, or the index is gone. */
const Index *table_identity_index(const Table *table);
bool table_identity_has(const Table *table, const Column *column);

#endif
