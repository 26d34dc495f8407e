// SPDX-License-Identifier: Apache-2.0
//
// The syntax tree's definitions: CREATE of tables, indexes, views, sequences, schemas, databases,
// roles; ALTER of the last three. Conventions as in ast_node.h.
#ifndef DBASPOT_SQL_AST_DDL_H
#define DBASPOT_SQL_AST_DDL_H

#include "sql/ast_constraint.h"
#include "sql/ast_query.h"

typedef enum AstSwitch { AST_UNSAID, AST_OFF, AST_ON } AstSwitch;
typedef enum AstPersistence { AST_PERMANENT, AST_TEMPORARY, AST_UNLOGGED } AstPersistence;
typedef enum AstOnCommit {
    AST_ON_COMMIT_NONE,
    AST_ON_COMMIT_PRESERVE,
    AST_ON_COMMIT_DELETE,
    AST_ON_COMMIT_DROP
} AstOnCommit;

typedef struct AstColumnDef {
    AstNode node;
    Str name;
    AstTypeName *type; /* NULL in CREATE TABLE OF, and views */
    AstName collation;
    AstList constraints; /* AstConstraint, deferrability folded in */
    Str compression;
    Str storage;
    AstList options; /* of a foreign table's column */
} AstColumnDef;

typedef enum AstLikeOption {
    AST_LIKE_COMMENTS = 1 << 0,
    AST_LIKE_COMPRESSION = 1 << 1,
    AST_LIKE_CONSTRAINTS = 1 << 2,
    AST_LIKE_DEFAULTS = 1 << 3,
    AST_LIKE_GENERATED = 1 << 4,
    AST_LIKE_IDENTITY = 1 << 5,
    AST_LIKE_INDEXES = 1 << 6,
    AST_LIKE_STATISTICS = 1 << 7,
    AST_LIKE_STORAGE = 1 << 8
} AstLikeOption;

typedef struct AstTableLike {
    AstNode node;
    AstTableRef *table;
    uint32_t options; /* AstLikeOption bits */
} AstTableLike;

typedef struct AstCreateTable {
    AstNode node;
    AstTableRef *table;
    AstPersistence persistence;
    bool if_not_exists;
    bool or_replace;
    AstList elements; /* AstColumnDef, AstConstraint, AstTableLike, as written */
    AstList inherits; /* AstTableRef; with partition_of it is the parent */
    struct AstPartitionBound *partition_of;
    struct AstPartitionKey *partition_by;
    AstTypeName *of_type;
    AstList options; /* AstOption: WITH (...) */
    AstOnCommit on_commit;
    Str tablespace;
    Str access_method; /* USING name */
} AstCreateTable;

/* CREATE TABLE AS, SELECT INTO, CREATE MATERIALIZED VIEW. */
typedef struct AstCreateTableAs {
    AstNode node;
    AstTableRef *table;
    AstNames columns;
    AstPersistence persistence;
    bool if_not_exists;
    bool or_replace;
    bool select_into;
    bool materialized_view;
    bool with_no_data;
    AstNode *query; /* AstSelect or AstExecute */
    AstList options;
    AstOnCommit on_commit;
    Str tablespace;
    Str access_method;
} AstCreateTableAs;

typedef struct AstIndexKey {
    AstNode node;
    Str column; /* or else */
    AstNode *expr;
    AstName collation;
    AstName opclass;
    AstList opclass_options;
    AstSortOrder order;
    AstNulls nulls;
} AstIndexKey;

typedef struct AstCreateIndex {
    AstNode node;
    Str name; /* absent: chosen by us */
    AstTableRef *table;
    Str method; /* "btree" unless written */
    bool unique;
    bool concurrently;
    bool if_not_exists;
    bool nulls_not_distinct;
    AstList keys;      /* AstIndexKey */
    AstList including; /* AstIndexKey */
    AstNode *where;
    AstList options;
    Str tablespace;
} AstCreateIndex;

/* REFRESH MATERIALIZED VIEW. */
typedef struct AstRefresh {
    AstNode node;
    AstTableRef *view;
    bool concurrently;
    bool with_no_data;
} AstRefresh;

typedef enum AstViewCheck {
    AST_VIEW_CHECK_NONE,
    AST_VIEW_CHECK_LOCAL,
    AST_VIEW_CHECK_CASCADED
} AstViewCheck;

typedef struct AstCreateView {
    AstNode node;
    AstTableRef *view;
    AstPersistence persistence;
    bool replace;
    AstNames columns;
    AstNode *query; /* AstSelect */
    AstList options;
    AstViewCheck check;
} AstCreateView;

/* Options: as (AstTypeName), increment, minvalue, maxvalue, start, restart, cache (AstConst int or
   float; NULL value: NO MINVALUE, plain RESTART), cycle (AstConst bool), owned_by (AstNameList),
   sequence_name (AstNameList). */
/* ADD VALUE, or with `from` RENAME VALUE. */
typedef struct AstAlterEnum {
    AstNode node;
    AstName name;
    Str from;
    Str value;
    Str neighbour; /* BEFORE or AFTER it; may be absent */
    bool after;
    bool if_not_exists;
} AstAlterEnum;

typedef struct AstCreateDomain {
    AstNode node;
    AstName name;
    AstTypeName *type;
    AstName collation;
    AstList constraints; /* AstConstraint */
} AstCreateDomain;

typedef enum AstAlterDomainKind {
    AST_DOMAIN_DEFAULT, /* expr; NULL: DROP DEFAULT */
    AST_DOMAIN_SET_NOT_NULL,
    AST_DOMAIN_DROP_NOT_NULL,
    AST_DOMAIN_ADD_CONSTRAINT,
    AST_DOMAIN_DROP_CONSTRAINT,    /* constraint_name, if_exists */
    AST_DOMAIN_VALIDATE_CONSTRAINT /* constraint_name */
} AstAlterDomainKind;

typedef struct AstAlterDomain {
    AstNode node;
    AstAlterDomainKind kind;
    AstName name;
    AstNode *expr;
    AstConstraint *constraint;
    Str constraint_name;
    bool if_exists;
} AstAlterDomain;

typedef struct AstCreateSequence {
    AstNode node;
    AstTableRef *sequence;
    AstPersistence persistence;
    bool if_not_exists;
    AstList options;
} AstCreateSequence;

typedef struct AstAlterSequence {
    AstNode node;
    AstTableRef *sequence;
    bool if_exists;
    AstList options;
} AstAlterSequence;

typedef struct AstCreateSchema {
    AstNode node;
    Str name; /* absent: the owner's name */
    AstRole *owner;
    bool if_not_exists;
    AstList elements; /* statements */
} AstCreateSchema;

typedef struct AstCreateDatabase {
    AstNode node;
    Str name;
    AstList options;
} AstCreateDatabase;

typedef struct AstAlterDatabase {
    AstNode node;
    Str name;
    AstList options;
} AstAlterDatabase;

struct AstSet;

typedef struct AstAlterDatabaseSet {
    AstNode node;
    Str name;
    struct AstSet *set;
} AstAlterDatabaseSet;

typedef struct AstDropDatabase {
    AstNode node;
    Str name;
    bool if_exists;
    AstList options; /* force */
} AstDropDatabase;

typedef enum AstRoleStatement {
    AST_CREATE_AS_ROLE,
    AST_CREATE_AS_USER,
    AST_CREATE_AS_GROUP
} AstRoleStatement;

/* Options: password (string or NULL value), superuser, createdb, createrole, inherit, canlogin,
   isreplication, bypassrls (bool), connectionlimit (int), validUntil (string), addroleto,
   rolemembers, adminmembers (AstNameList), sysid. */
typedef struct AstCreateRole {
    AstNode node;
    AstRoleStatement as;
    Str name;
    AstList options;
} AstCreateRole;

typedef struct AstAlterRole {
    AstNode node;
    AstRole *role;
    AstList options;
    bool drop_members; /* ALTER GROUP .. DROP USER */
} AstAlterRole;

typedef struct AstAlterRoleSet {
    AstNode node;
    AstRole *role; /* NULL: ALL */
    Str database;  /* absent: every one */
    struct AstSet *set;
} AstAlterRoleSet;

typedef struct AstDropRole {
    AstNode node;
    AstList roles; /* AstRole */
    bool if_exists;
} AstDropRole;

#endif
