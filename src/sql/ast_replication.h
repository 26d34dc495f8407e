// SPDX-License-Identifier: Apache-2.0
//
// The syntax tree's statements about publications and subscriptions, and the commands of the
// replication protocol. Conventions as in ast_node.h.
#ifndef DBASPOT_SQL_AST_REPLICATION_H
#define DBASPOT_SQL_AST_REPLICATION_H

#include "sql/ast_query.h"

typedef enum AstReplicationAction {
    AST_CREATE_PUBLICATION,
    AST_ALTER_PUBLICATION,
    AST_CREATE_SUBSCRIPTION,
    AST_ALTER_SUBSCRIPTION, /* its options or its connection */
    AST_ENABLE_SUBSCRIPTION,
    AST_CHANGE_PUBLICATIONS,
    AST_REFRESH_SUBSCRIPTION,
    AST_SKIP_TRANSACTION,
    AST_DROP_SUBSCRIPTION,
} AstReplicationAction;

typedef enum AstListChange { AST_LIST_SET, AST_LIST_ADD, AST_LIST_DROP } AstListChange;

typedef struct AstPublished {
    AstTableRef *table; /* NULL: a schema */
    Str schema;         /* absent: the current one */
    AstNames columns;
    AstNode *filter;
} AstPublished;

typedef struct AstReplication {
    AstNode node;
    AstReplicationAction action;
    const char *tag;
    Str name, connection;
    AstList options;
    bool all_tables, if_exists;
    AstListChange change; /* of the objects or the publications */
    uint32_t objects_count;
    AstPublished *objects;
    AstNames publications;
} AstReplication;

typedef enum AstSenderAction {
    AST_IDENTIFY_SYSTEM,
    AST_CREATE_SLOT,
    AST_DROP_SLOT,
    AST_START_REPLICATION
} AstSenderAction;

typedef struct AstSenderOption {
    Str name, value; /* the value may be absent */
} AstSenderOption;

typedef struct AstSenderCommand {
    AstNode node;
    AstSenderAction action;
    const char *tag;
    Str slot, plugin;
    bool is_temporary, waits;
    uint64_t lsn;
    uint32_t options_count;
    AstSenderOption *options;
} AstSenderCommand;

#endif
