// SPDX-License-Identifier: Apache-2.0
//
// The syntax tree's statements that define server-side code: routines, aggregates, operators, casts
// and triggers. Conventions as in ast_node.h.
#ifndef DBASPOT_SQL_AST_ROUTINE_H
#define DBASPOT_SQL_AST_ROUTINE_H

#include "sql/ast_alter.h"

typedef struct AstRoutineParam {
    AstNode node;
    Str name;
    AstTypeName *type;
    char mode; /* as in pg_proc.proargmodes */
    AstNode *default_value;
} AstRoutineParam;

typedef struct AstCreateRoutine {
    AstNode node;
    AstName name;
    bool is_procedure, replace;
    AstList params; /* AstRoutineParam */
    AstTypeName *result;
    AstList options;    /* AstOption; the value of "set" is an AstSet */
    Str standard_body;  /* the text from RETURN or BEGIN ATOMIC on; may be absent */
    AstList statements; /* of that body; RETURN is a SELECT */
} AstCreateRoutine;

typedef struct AstAlterRoutine {
    AstNode node;
    AstObjectType type;
    AstObject *routine;
    AstList options;
} AstAlterRoutine;

/* CREATE AGGREGATE and CREATE OPERATOR. */
typedef struct AstDefineRoutine {
    AstNode node;
    AstName name;
    bool replace;
    AstList params; /* AstRoutineParam */
    AstList options;
} AstDefineRoutine;

typedef struct AstCreateCast {
    AstNode node;
    AstTypeName *source, *target;
    AstObject *function;
    bool inout;
    char context; /* as in pg_cast.castcontext */
} AstCreateCast;

typedef struct AstCreateTrigger {
    AstNode node;
    Str name;
    AstTableRef *table, *referenced;
    AstName function;
    AstNames args, columns;
    uint32_t type; /* as in pg_trigger.tgtype */
    AstNode *when;
    Str old_table, new_table;
    bool replace, is_constraint, deferrable, initially_deferred;
} AstCreateTrigger;

/* `whole` with the part that the target's subscripts and fields name replaced by its value. */
typedef struct AstAssignPart {
    AstNode node;
    AstNode *whole;
    AstTarget *target;
} AstAssignPart;

#endif
