// SPDX-License-Identifier: Apache-2.0
//
// Catalog objects as plain data: what a version of the catalog holds. Immutable once published;
// shared by all sessions through a pinned CatalogVersion (catalog/catalog.h). Any thread.
#ifndef DBASPOT_CATALOG_OBJECT_H
#define DBASPOT_CATALOG_OBJECT_H

#include "storage/relation.h"
#include "types/key.h"

#define OID_USER_MIN   16384u
#define NAME_BYTES_MAX 63
#define COLUMNS_MAX    1600
#define TARGETS_MAX    1664

typedef enum ObjectKind {
    OBJECT_DATABASE = 1,
    OBJECT_SCHEMA,
    OBJECT_TABLE,
    OBJECT_INDEX,
    OBJECT_SEQUENCE,
    OBJECT_VIEW,
    OBJECT_ROLE,
    OBJECT_CONSTRAINT,     /* only inside tables: named for errors and pg_constraint */
    OBJECT_TYPE,           /* enums and domains */
    OBJECT_ANY_CLASS = 31, /* for catalog_each: all of the following */
#define OBJECT_CLASS(kind, number, descriptor, commands) kind = (number),
#include "catalog/class/classes.def"
#undef OBJECT_CLASS
} ObjectKind;

/* What a role was given on an object: bits of catalog/acl.h. */
typedef struct AclItem {
    Oid grantee; /* 0: PUBLIC */
    Oid grantor;
    uint32_t privileges;
    uint32_t grantable; /* WITH GRANT OPTION */
} AclItem;

/* Leads every object. Names are terminated too. */
typedef struct Object {
    ObjectKind kind;
    Oid oid;
    Oid database; /* 0: shared (databases, roles) */
    Oid schema;   /* of tables, indexes, sequences, views */
    Oid owner;
    Str name;
    Str comment;    /* empty: none */
    Str properties; /* catalog/property/property.h */
    uint32_t acl_count;
    const AclItem *acl; /* NULL: what objects of the kind have at first (acl_items) */
    uint64_t
        version; /* commit_ts of the DDL that made this form; own uncommitted DDL: UINT64_MAX */
} Object;

typedef struct Database {
    Object object;
    int32_t connection_limit; /* -1: none */
} Database;
typedef struct Schema {
    Object object;
} Schema;

typedef enum Inheritance { INHERIT_AS_MEMBER, INHERIT_ALWAYS, INHERIT_NEVER } Inheritance;

/* A role that another one is a member of. */
typedef struct Membership {
    Oid role;
    Oid grantor;
    bool admin;      /* WITH ADMIN OPTION */
    bool cannot_set; /* WITH SET FALSE */
    uint8_t inherit; /* Inheritance */
} Membership;

typedef struct Role {
    Object object;
    bool superuser, login, create_db, create_role, inherit, replication, bypass_rls;
    Str password;             /* a SCRAM verifier, empty: none */
    int32_t connection_limit; /* -1: none */
    bool expires;
    int64_t valid_until; /* of the password, a timestamptz; REQUIRES: expires */
    uint32_t memberships_count;
    const Membership *memberships;
} Role;

typedef enum Generated {
    GENERATED_NONE,
    GENERATED_ALWAYS_IDENTITY,
    GENERATED_BY_DEFAULT_IDENTITY,
    GENERATED_STORED /* default_sql computes it from the row's other columns */
} Generated;

typedef struct Column {
    uint32_t id; /* column_id in rows: never reused in its table; attnum = id + 1 */
    Str name;
    SqlType type;
    bool not_null;
    Str default_sql; /* expression text, empty: none (serial: nextval('…'::regclass)) */
    Generated generated;
    Oid sequence; /* owned by serial/identity, 0 none */
    Str comment;
    Datum missing;   /* for rows older than the column */
    Oid domain;      /* its type as declared, where that is a domain; `type` is what it rests on */
    Oid collation;   /* 0: the type's default */
    bool is_virtual; /* GENERATED_STORED, but declared without STORED */
    bool only_inherited; /* its table has it from parents and does not declare it itself */
    Str not_null_name, not_null_comment; /* catalog/constraint/not_null.h */
} Column;

static inline bool column_is_identity(const Column *column)
{
    return column->generated == GENERATED_ALWAYS_IDENTITY ||
           column->generated == GENERATED_BY_DEFAULT_IDENTITY;
}

typedef struct CheckConstraint {
    Oid oid;
    Str name;
    Str expr_sql; /* as printed, without the outer CHECK (…) */
    bool not_valid;
    Str comment;
    bool not_enforced;        /* implies not_valid */
    uint32_t not_null_attnum; /* it stands for NOT NULL … NOT VALID of that column; 0: it is none */
    bool no_inherit;
    bool only_inherited; /* as for a column */
} CheckConstraint;

/* A label's value orders it among the others. */
typedef struct EnumLabel {
    Oid oid;
    int64_t value;
    Str name;
} EnumLabel;

/* CREATE TYPE … AS ENUM, with labels in their order; or CREATE DOMAIN, whose checks say VALUE; or,
 * if type_is_composite(object.oid), CREATE TYPE … AS (…) with its columns. */
typedef struct UserType {
    Object object;
    bool is_domain;
    uint32_t labels_count;
    const EnumLabel *labels;
    SqlType base;
    Oid base_domain; /* a domain over a domain, whose checks hold too; 0: none */
    bool not_null;
    Str default_sql;
    uint32_t checks_count;
    const CheckConstraint *checks;
    uint32_t columns_count;
    const Column *columns;
    Oid collation; /* of a domain; 0: the default */
} UserType;

typedef struct IndexColumn {
    uint32_t column; /* column id; UINT32_MAX: an expression */
    Str expr_sql;
    KeyColumn key;
    Oid opclass;   /* as declared; 0: the default */
    Oid collation; /* as declared; 0: the column's */
    Str excludes;  /* the operator of an exclusion constraint */
} IndexColumn;

typedef struct Index {
    Object object;
    Oid table;
    RelationId relation_id; /* the clustering primary key has its table's relation id */
    bool unique, primary, clustered;
    bool constraint; /* made by PRIMARY KEY or UNIQUE */
    Oid constraint_oid;
    uint32_t columns_count;
    const IndexColumn *columns;
    Str predicate_sql;       /* partial index; empty: none */
    bool nulls_not_distinct; /* unique: NULLs equal each other */
    Str constraint_comment;  /* the index's own is object.comment */
    uint32_t included_count;
    const uint32_t *included; /* INCLUDE: column ids; rows are read from their table anyway */
    uint8_t method;           /* IndexMethod; 0: btree */
    bool exclusion;           /* enforces an exclusion constraint */
    /* A deferrable key may hold duplicates until it is checked, so `unique` is false. */
    bool deferrable, initially_deferred;
    Str options;      /* reloptions text */
    bool is_temporal; /* a key WITHOUT OVERLAPS, enforced as an exclusion constraint */
} Index;

/* What happens to referencing rows when the row that they reference goes or changes its key:
   pg_constraint's letters. */
typedef enum ForeignKeyAction {
    FOREIGN_KEY_NO_ACTION = 'a',
    FOREIGN_KEY_RESTRICT = 'r',
    FOREIGN_KEY_CASCADE = 'c',
    FOREIGN_KEY_SET_NULL = 'n',
    FOREIGN_KEY_SET_DEFAULT = 'd',
} ForeignKeyAction;

/* Belongs to the referencing table; the referenced one lists that table among its referrers. */
typedef struct ForeignKey {
    Oid oid;
    Str name;
    Str comment;
    Oid references; /* the referenced table */
    Oid index;      /* its unique index over exactly the referenced columns */
    uint32_t columns_count;
    const uint32_t *columns;            /* column ids here */
    const uint32_t *referenced_columns; /* and there */
    uint8_t on_update, on_delete;       /* ForeignKeyAction */
    uint32_t delete_columns_count;      /* ON DELETE SET NULL (…): 0 = all */
    const uint32_t *delete_columns;
    bool match_full;
    bool deferrable, initially_deferred;
    bool not_valid;
    bool not_enforced; /* implies not_valid */
    bool has_period;   /* the referenced rows together must cover the range in the last column */
} ForeignKey;

typedef struct Table {
    Object object;
    RelationId relation_id;
    uint32_t columns_count;
    const Column *columns; /* live columns, in order; dropped ones are only in older schemas */
    uint32_t next_column_id;
    Relation relation; /* schemas for storage; the current one: `columns`, then row_stamp.h */
    /* The clustering key: the columns of the option order_by, then those of the primary key. With
       key_columns_count 0 it is a hidden bigint row id. */
    uint32_t key_columns_count;
    const KeyColumn *key_columns;
    const uint32_t *key_column_at; /* positions in `columns` */
    uint32_t indexes_count;
    const Index *const *indexes; /* incl. the clustered primary key */
    uint32_t checks_count;
    const CheckConstraint *checks;
    uint32_t foreign_keys_count;
    const ForeignKey *foreign_keys;
    uint32_t referrers_count;
    const Oid *referrers; /* tables with foreign keys to this one (itself too), each once */
    Str options;          /* reloptions text */
    double rows_estimate; /* ANALYZE: pg_class.reltuples, -1 unknown */
    struct TableStatistics *statistics; /* ANALYZE; may be NULL */
    const struct View *definition;      /* a materialized view's query; NULL: an ordinary table */
} Table;

typedef struct Sequence {
    Object object;
    Oid type;
    int64_t start, increment, min, max, cache;
    bool cycle;
    Oid owned_by_table; /* 0 none */
    uint32_t owned_by_column;
    /* Where its values are counted: the key of its row in RELATION_SEQUENCES, 0: the oid. A restart
       takes a new one, so that it can be rolled back; the first value from it is `first`. */
    Oid state;
    int64_t first;
} Sequence;

/* What a name in a view's text meant when the view was made. Names in the text stay as they were
   written, whatever is renamed, moved or added since: the binder looks names of relations up here
   before the search path, and gives their columns these names, in this order, and no others. */
typedef struct ViewSource {
    Str schema; /* as written, empty: none */
    Str name;
    Oid oid; /* table, view or sequence */
    uint32_t columns_count;
    const uint32_t *column_ids;
    const Str *column_names;
    const bool *column_used; /* the query reads it: it cannot be dropped */
} ViewSource;

typedef enum ViewCheck { VIEW_CHECK_NONE, VIEW_CHECK_LOCAL, VIEW_CHECK_CASCADED } ViewCheck;

typedef struct View {
    Object object;
    Str query_sql;
    uint8_t check_option; /* ViewCheck: WITH CHECK OPTION */
    bool materialized;    /* a table's definition: its object is the table's but for the kind */
    bool populated;       /* and the table has the query's rows */
    uint32_t columns_count;
    const Column *columns; /* names and types */
    uint32_t depends_count;
    const Oid *depends; /* tables and views it reads */
    uint32_t sources_count;
    const ViewSource *sources;
} View;

#endif
