// SPDX-License-Identifier: Apache-2.0
//
// The syntax tree's statements that define statistics objects, event triggers, text search
// objects and operator classes. Conventions as in ast_node.h.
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

/* An operator or a support function of an operator family. */
typedef struct AstFamilyMember {
    bool is_operator;
    int32_t number;
    struct AstObject *object; /* NULL in DROP */
    AstList types;            /* AstTypeName: what it is for; may be empty */
    AstName sort_family;      /* FOR ORDER BY */
} AstFamilyMember;

typedef enum AstFamilyAction {
    AST_CREATE_OPERATOR_CLASS,
    AST_CREATE_OPERATOR_FAMILY,
    AST_ADD_FAMILY_MEMBERS,
    AST_DROP_FAMILY_MEMBERS,
} AstFamilyAction;

typedef struct AstOperatorFamily {
    AstNode node;
    AstFamilyAction action;
    const char *tag;
    AstName name;
    AstName family; /* of a class; absent: the one of the class's name */
    Str method;
    AstTypeName *type, *storage;
    bool is_default;
    uint32_t members_count;
    AstFamilyMember *members;
} AstOperatorFamily;

#endif
