// SPDX-License-Identifier: Apache-2.0
//
// What the two halves of unnesting share: unnest.c finds the subqueries, unnest_value.c turns those
// inside expressions into joins and columns. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_UNNEST_INT_H
#define DBASPOT_SQL_OPTIMISE_UNNEST_INT_H

#include "sql/optimise/optimise_int.h"

/* The input of a node whose expressions are unnested: joins are put on it. */
typedef struct Unnest {
    Optimiser *o;
    Plan *child;
    /* The condition at hand alone joins two parts of the child. A domain join would store all their
     * pairs. */
    bool is_only_link;
} Unnest;

/* Where in an expression a subquery stands. */
typedef struct LiftMode {
    bool conditional;   /* evaluated for some rows only: must not fail for others */
    bool false_is_null; /* UNKNOWN means the same as false */
    Expr *guard;        /* true for those rows */
} LiftMode;

/* The expression with its subqueries replaced by columns of joins, as far as can be. */
Expr *unnest_lift(Unnest *u, Expr *expr, LiftMode mode);
bool unnest_conjunct(Unnest *u, Expr *conjunct);
/* Whether each outer row may run the subquery under other settings, which a join could not do. */
bool unnest_meets_other_settings(Optimiser *o, const Plan *correlated);
Expr *unnest_exists_value(Unnest *u, Expr *subquery);
Expr *unnest_any_value(Unnest *u, Expr *subquery, LiftMode mode);
Expr *unnest_scalar_value(Unnest *u, Expr *subquery, LiftMode mode);
/* An aggregate without groups and what stands above it, as expressions over its outputs. */
typedef struct ScalarAggregate {
    Plan *aggregate;
    ExprList outputs; /* one a column of the plan */
    ExprList having;
} ScalarAggregate;

/* Correlated in other ways than by equalities: computed for each different set of outer values
   (domain.c). */
bool domain_is_possible(Pull *p, const Plan *aggregate);
/* The child, joined with the aggregate grouped by these values. */
Plan *domain_join(Pull *p, Plan *child, Plan *aggregate);
/* Distinct values of the outer columns that `plan` reads, from a copy of the one table in `child`
   that has them all; NULL if there is none. They are a superset of the child's values. `ids` maps
   each outer column to the domain's, and `same` gets the conditions that match the two. */
Plan *domain_from_table(Pull *p, const Plan *child, const Plan *plan, U64Map *ids, ExprList *same);
/* exists_within.c: for a plan whose conditions cannot be pulled, and whose duplicates do not
   matter. Returns an uncorrelated one, and appends the conditions of the join with it. It may
   put joins on u->child. NULL: the plan stays correlated. */
Plan *exists_within_free(Unnest *u, Plan *plan, ExprList *conds);
/* NULL: it is no aggregate without groups, or not freely correlated. */
Expr *unnest_scalar_aggregate(Unnest *u, Expr *subquery);
/* A LIMIT that takes away no row, or not the only one. */
bool unnest_limit_is_idle(const Plan *limit);
/* The mode of expr->args[at]; the arguments before it have been lifted. */
LiftMode guard_argument(Optimiser *o, const Expr *expr, uint32_t at, LiftMode mode);
/* Makes the subquery safe to evaluate for all rows at once; false if that cannot be done. */
bool guard_subquery(Unnest *u, Expr *subquery, LiftMode mode);
/* Whether the plan has a partial expression, which its correlation may be there to guard. */
bool guard_is_needed(Plan *plan);
/* Takes a partial result expression out of a scalar subquery's plan, to be evaluated for matched
   rows above the join. NULL if there is none. */
Expr *guard_hoist_result(Optimiser *o, Plan **plan, ColumnId result);
/* Moves a filter's conditions on the left side of a LATERAL join below that join. */
void guard_lateral(Optimiser *o, Plan *filter);
/* A dependent join, made independent if it can be. */
void unnest_lateral(Optimiser *o, Plan **slot);
/* lateral.c: the same if the right side's conditions cannot simply be pulled. False if it stays. */
bool lateral_merge(Pull *p, Plan **slot);
/* Whether the executor should hash this IN subquery once, since a join would do so in every run. */
bool unnest_prefers_set(const Unnest *u, const Expr *subquery);
/* Joins the costly EXISTS tests of an outer join's ON to the side that they are about. */
void unnest_outer_join(Optimiser *o, Plan **slot);

/* keep_order.c: the Sort in whose order the rows of `input` come, or NULL. */
const Plan *input_sort(const Plan *input);
/* The same for the input of an aggregate that depends on the order, like array_agg. */
const Plan *aggregate_input_sort(const Plan *aggregate);
/* Adds the columns that the sort's keys use to those of `input`; false if that cannot be done. */
bool input_show_keys(Optimiser *o, Plan *input, const Plan *sort);
Plan *input_sort_again(Optimiser *o, Plan *joined, const Plan *sort);

#endif
