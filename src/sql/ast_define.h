// SPDX-License-Identifier: Apache-2.0
//
// The syntax tree's statements that define statistics objects, event triggers and text search
// objects. Conventions as in ast_node.h.
#ifndef DBASPOT_SQL_AST_DEFINE_H
#define DBASPOT_SQL_AST_DEFINE_H

#include "sql/ast_query.h"

typedef struct AstStatistics {
    AstNode node;
    bool alters;
    bool lenient; /* IF EXISTS, IF NOT EXISTS */
    AstName name; /* absent: it is chosen */
    AstNames kinds, columns;
    AstList exprs;
    AstTableRef *table;
    int32_t target; /* SET STATISTICS */
} AstStatistics;

typedef struct AstEventTrigger {
    AstNode node;
    Str name;
    char mode; /* ENABLE and DISABLE: pg_event_trigger.evtenabled; 0: CREATE */
    Str event;
    AstNames tags;
    AstName function;
} AstEventTrigger;

typedef enum AstSearchAction {
    AST_CREATE_DICTIONARY,
    AST_ALTER_DICTIONARY,
    AST_CREATE_CONFIGURATION,
    AST_SET_TOKEN_MAPPING,
    AST_ADD_TOKEN_MAPPING,
    AST_DROP_TOKEN_MAPPING,
    AST_REPLACE_DICTIONARY, /* the first of `dictionaries` by the second */
} AstSearchAction;

typedef struct AstTextSearch {
    AstNode node;
    AstSearchAction action;
    const char *tag;
    AstName name;
    AstList options; /* AstOption */
    AstNames tokens;
    AstList dictionaries; /* AstObject */
    bool if_exists;
} AstTextSearch;

#endif
