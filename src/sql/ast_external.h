// SPDX-License-Identifier: Apache-2.0
//
// The syntax tree's statements about extensions, foreign data and default privileges. Conventions
// as in ast_node.h.
#ifndef DBASPOT_SQL_AST_EXTERNAL_H
#define DBASPOT_SQL_AST_EXTERNAL_H

#include "sql/ast_alter.h"

typedef enum AstExternalAction {
    AST_UPDATE_EXTENSION,
    AST_ADD_TO_EXTENSION, /* these two name a `member` */
    AST_DROP_FROM_EXTENSION,
    AST_DROP_OWNED, /* these two: `items` are the roles, `role` the new owner */
    AST_REASSIGN_OWNED,
    AST_CREATE_WRAPPER, /* these two: `items` are the options "handler" and "validator" */
    AST_ALTER_WRAPPER,
    AST_CREATE_SERVER,
    AST_ALTER_SERVER,
    AST_CREATE_MAPPING,
    AST_ALTER_MAPPING,
    AST_DROP_MAPPING,
    AST_CREATE_FOREIGN_TABLE,
    AST_IMPORT_SCHEMA,
} AstExternalAction;

typedef struct AstExternal {
    AstNode node;
    AstExternalAction action;
    const char *tag;
    bool lenient; /* IF EXISTS, IF NOT EXISTS */
    AstName name; /* the extension, wrapper or table; IMPORT: the local schema, the remote one */
    Str server;
    Str type, version; /* of a server */
    bool sets_version;
    bool cascade;
    AstObjectType member_type;
    AstObject *member;
    AstRole *role;
    AstList items;   /* a table's elements; IMPORT: AstTableRef */
    bool excludes;   /* IMPORT takes the tables that are not listed */
    AstList options; /* `space` is "set" where the option must exist; no value: DROP */
} AstExternal;

typedef struct AstDefaultPrivileges {
    AstNode node;
    AstList roles; /* AstRole; empty: the current one */
    AstNames schemas;
    AstGrant *grant;
} AstDefaultPrivileges;

#endif
