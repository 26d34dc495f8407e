// SPDX-License-Identifier: Apache-2.0
//
// Where the rest of the binder meets user-defined routines, operators, casts, variables and
// triggers. A function that leaves *out NULL found nothing user-defined.
#ifndef DBASPOT_SQL_BIND_ROUTINE_ROUTINE_INT_H
#define DBASPOT_SQL_BIND_ROUTINE_ROUTINE_INT_H

#include "sql/ast_routine.h"
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/query_int.h"
#include "sql/bind/routine/routine.h"

/* A built-in overload that competes with users' routines. */
typedef struct Rival {
    const Oid *args;
    const char *extension; /* NULL: it is in pg_catalog */
} Rival;

typedef struct CallSite {
    AstName name;
    Expr **args;
    Str *arg_names; /* by argument, empty if positional; NULL: all are */
    uint32_t args_count;
    bool variadic, is_procedure;
    int32_t location;
    ARRAY(Rival) built_in;
} CallSite;

/* What the polymorphic types stand for; 0: not determined. */
typedef struct Polymorphs {
    Oid element, compatible, range, multirange, compatible_range;
} Polymorphs;

typedef struct RoutineMatch {
    const Routine *routine;
    Oid *types;         /* by argument: the declared base type */
    uint32_t *param_of; /* by argument */
    bool spreads;       /* the arguments of the VARIADIC parameter are its elements */
    bool ambiguous;
    Polymorphs polymorphs;
} RoutineMatch;

/* resolve.c */
/* The text is a stored definition, which names user-defined code by oid. */
bool bind_reads_stored_names(const Binder *b);
Status bind_find_visible(Binder *b, ObjectKind kind, const AstName *name, ClassObjects *out);
/* NULL if the arguments do not fit the routine. */
RoutineMatch *bind_match_routine(Binder *b, const CallSite *site, const Routine *routine);
Status bind_choose_routine(Binder *b, const CallSite *site, ClassObjects routines,
                           RoutineMatch **out);
/* True if the search path puts the object's schema before the extension's, or with NULL before
   pg_catalog. */
bool bind_precedes_built_in(const Binder *b, const Object *object, const char *extension);
Status bind_no_routine(Binder *b, const CallSite *site, bool ambiguous);
const char *bind_site_signature(Binder *b, const CallSite *site);
bool bind_unify(Polymorphs *polymorphs, Oid declared, Oid given);
Status bind_actual_type(Binder *b, const Polymorphs *polymorphs, Oid declared, DeclaredType *out);
/* Records for stored text which object the name at `location` meant. */
void bind_trace_object(Binder *b, int32_t location, const Object *object);

/* rivals.c */
/* Whether a built-in aggregate or window function has the name. */
bool bind_names_built_in_grouping(const AstName *name);
/* Whether aggregates are all that the name can mean, given its visible routines. */
bool bind_names_only_aggregates(const AstName *name, ClassObjects routines);
/* Whether a built-in function with these properties competes with users' routines. */
bool bind_is_rival(Binder *b, bool is_newer, const char *extension);
Rival bind_aggregate_rival(const AggInfo *info);
/* Fills in site->built_in. */
void bind_add_rivals(Binder *b, const AstFuncCall *ast, CallSite *site);

/* call.c */
/* A constructor with these columns, for bind_row_shape. */
Status bind_shape_of_columns(Binder *b, const RowShape *columns, const Expr **out);
Status bind_check_execute(Binder *b, const Routine *routine);
/* Binds the arguments as they are written. */
Status bind_call_site(Binder *b, Level *level, const AstFuncCall *ast, CallSite *site);
Status bind_routine_call(Binder *b, Level *level, const AstFuncCall *ast, Expr **out);
Status bind_procedure_call(Binder *b, const AstCall *ast, BoundQuery *out);
/* A routine or built-in function that an operator, cast or aggregate names by oid. */
Status bind_support_call(Binder *b, Oid function, Expr **args, uint32_t count, Expr **out);
/* named_args.c: for a call with named arguments; the types are in the order of the call. */
void bind_named_candidates(Binder *b, const AstFuncCall *ast, CallSite *site);
/* bind_func.c */
void bind_built_in_candidates(Binder *b, CallSite *site);
Status bind_built_in_call(Binder *b, Level *level, const AstFuncCall *ast, Expr **args, Expr **out);
Status bind_check_plain_call(Binder *b, const AstFuncCall *ast);

/* sql_body.c: replaces a call by the function's body where that means the same. */
Status bind_inline(Binder *b, Expr **call);
/* inline_table.c: the same for a set-returning call in FROM, whose columns `query` has. If the body
 * becomes query->plan, b->runs_routines tells only of the body and the arguments. */
Status bind_inline_table(Binder *b, const Expr *call, BoundQuery *query);

/* Under version 15, a built-in function that was added later leaves its name to a user's. */
static inline bool bind_yields_to_users(const Binder *b, bool is_newer)
{
    return is_newer && !catalog_is_postgres_18(b->env->catalog);
}

/* rendering.c: applies users' casts to an argument of a built-in function with this declared
   parameter and result type, if that renders the argument as text or JSON. */
Status bind_rendered_argument(Binder *b, Oid declared, Oid result, bool is_strict, Expr **arg);
/* The same for an aggregate with DISTINCT, which compares and sorts the original values. */
Status bind_rendered_distinct(Binder *b, Expr *agg);

/* derived.c */
Status bind_find_user_operator(Binder *b, const AstName *name, Expr *left, Expr *right,
                               int32_t location, const UserOperator **out);
Status bind_user_operator(Binder *b, const AstName *name, Expr *left, Expr *right, int32_t location,
                          Expr **out);
/* left op ANY (array), or ALL. */
Status bind_user_quantifier(Binder *b, const AstOpAny *ast, Expr *left, Expr *array, Expr **out);
const UserCast *bind_find_user_cast(Binder *b, Oid from, Oid to, CastContext context);
Status bind_user_cast(Binder *b, const UserCast *cast, Expr *value, Expr **out);
/* Like bind_can_coerce, but users' casts count too. */
bool bind_has_cast(Binder *b, Oid from, Oid to, CastContext context);
bool bind_is_user_aggregate(Binder *b, const AstFuncCall *ast);
Status bind_user_aggregate(Binder *b, const AstFuncCall *ast, Expr *agg, const AggInfo **out);

/* expr/bind_func.c: a call of a built-in function that an operator, cast or aggregate has chosen.
 */
Status bind_chosen_call(Binder *b, const FuncInfo *info, Expr **args, uint32_t args_count,
                        Expr **out);

/* variables.c */
static inline bool bind_has_variables(const Binder *b)
{
    return b->env->variables && !b->stored;
}

Expr *bind_param_at(Binder *b, uint32_t at, SqlType type);
/* The shape of a parameter that stands for a record variable, else NULL. The plan then holds only
   while the record has that shape. */
const Expr *bind_variable_shape(Binder *b, const Expr *param);
Status bind_name(Binder *b, Level *level, const AstColumnRef *ref, Expr **out);
/* Whether the reference begins with the name of a variable. */
bool bind_names_variable(Binder *b, const AstColumnRef *ref);
Status bind_variable_param(Binder *b, const AstParam *ast, Expr **out);
/* variable.*; 42P01 if there is no such variable. */
Status bind_variable_star(Binder *b, Level *level, const AstColumnRef *ref, TargetList *out);
Status bind_variable_part(Binder *b, Level *level, const AstAssignPart *ast, Expr **out);

/* triggers.c */
Status bind_triggers(Binder *b, ModifyPlan *modify);
Status bind_transition_table(Binder *b, Level *level, const AstTableRef *ast, Plan **out);
/* A table without storage that stands for a view with an INSTEAD OF trigger; else NULL. */
const Table *bind_instead_table(Binder *b, const Object *relation, const char *verb);
/* The view's rows in the form of a scan with keys. */
Status bind_instead_rows(Binder *b, Level *level, const AstTableRef *ref, const Table *table,
                         Plan **out);

#endif
