// SPDX-License-Identifier: Apache-2.0
//
// Binding for server-side code: statements that refer to variables, the bodies of SQL functions and
// the conditions of triggers. One thread.
#ifndef DBASPOT_SQL_BIND_ROUTINE_ROUTINE_H
#define DBASPOT_SQL_BIND_ROUTINE_ROUTINE_H

#include "sql/plan/routine_call.h"
#include "sql/sql.h"

#define INLINE_DEPTH_MAX 4

#define STR_ARGS(text) (int)(text).len, (text).ptr

/* What a name means that is both a variable and a column. */
typedef enum VariableConflict {
    CONFLICT_ERROR,
    CONFLICT_USE_VARIABLE,
    CONFLICT_USE_COLUMN
} VariableConflict;

typedef struct VariableMatch {
    uint32_t used; /* parts of the path that name the variable; 0: there is none */
    uint32_t slot;
    SqlType type;
    const RowShape *shape; /* set if its fields can be fetched one by one */
    Oid domain;
    Oid collation; /* 0: that of the Variables */
} VariableMatch;

typedef struct Variables Variables;
struct Variables {
    /* Parameter $1 is looked up under the name "$1". */
    VariableMatch (*find)(Variables *self, const Str *path, uint32_t count);
    /* The current value; NULL if the field no longer exists. */
    Status (*fetch)(Variables *self, Scope *scope, const VariableRef *ref, const Datum **out);
    VariableConflict conflict;
    Oid collation; /* of the call's arguments; 0: the default */
    size_t stride; /* if not 0, the scalar variables are Datums this many bytes apart */

    const Routine *routine; /* whose body_path applies; may be NULL */
    bool is_lenient;        /* routine_is_lenient, of the routine that they belong to */
    /* Set once a variable has been changed in place: the cell of a scalar variable, else NULL. */
    struct ScalarCell *(*cell)(Variables *self, const VariableRef *ref);
    Expr *const *inlined; /* by slot, the expression that stands for it; NULL: parameters do */
};

/* Values known as $1, $2 ... and, if there is a routine, by its parameters' names. */
typedef struct Arguments {
    Variables variables;
    const Datum *values;
    uint32_t count;
    const DeclaredType *types; /* of EXECUTE's USING values; else NULL */
} Arguments;

Arguments routine_arguments(const Routine *routine, const Datum *values, uint32_t count);
/* Makes the environment resolve names against the variables. */
void routine_use_variables(BindEnv *env, Variables *variables, VariableRefs *refs);
/* Whether it is stored without PROPERTY_STRICT_BODY. */
bool routine_is_lenient(const Routine *routine);

/* The visible routines or operators of that name, in search path order. */
Status routine_find_visible(Ctx *ctx, Scope *scope, const BindEnv *env, ObjectKind kind,
                            const AstName *name, ClassObjects *out);
/* A type in a declaration, where table.column%TYPE is allowed. */
Status routine_bind_type(Ctx *ctx, Scope *scope, BindEnv *env, const AstTypeName *name,
                         DeclaredType *out);
/* A call with the declared types. */
RoutineCall *routine_plain_call(const Catalog *catalog, Scope *scope, const Routine *routine);
/* NULLs of the types of the call's input parameters. */
Arguments routine_null_arguments(Scope *scope, const RoutineCall *call);

/* The statements of a SQL function, and the text that their locations refer to. */
Status routine_parse_body(Ctx *ctx, Scope *scope, const Routine *routine, Str *text, AstList *out);
/* The columns of a plan's result, with the types of their vectors. */
RowShape routine_result_shape(Scope *scope, const PlannedStatement *statement);
/* Whether a SQL function's only result column is its whole result, not a field of it. */
bool routine_returns_column(const RoutineCall *call, const RowShape *result);
/* 42P13 unless a SQL function can end with this result (NULL: no rows). */
Status routine_check_result(Ctx *ctx, Scope *scope, const BindEnv *env, const RoutineCall *call,
                            const RowShape *result);
/* The expressions of a bound plan that computes one row from no table; else NULL. */
const ExprList *routine_simple_exprs(const Plan *plan);

/* Binds a WHEN condition, whose columns are named or, in resolved text, numbered. `resolved` may be
 * NULL. */
Status trigger_bind_condition(Ctx *ctx, Scope *scope, const BindEnv *env, BoundTrigger *bound,
                              Str *resolved);
/* The condition with today's column names. */
Status trigger_named_condition(Ctx *ctx, Scope *scope, const Catalog *catalog,
                               const Trigger *trigger, AstNode **out);

/* The text of its WHEN condition as pg_get_triggerdef prints it. */
Str trigger_show_condition(Scope *scope, const BindEnv *env, const Trigger *trigger, Str sql,
                           bool pretty);

#endif
