// SPDX-License-Identifier: Apache-2.0
//
// Sets of column ids, for the passes that ask which columns a plan makes or uses. A set is a
// bitmap. It belongs to one thread, and its memory to the scope that it grew in.
#ifndef DBASPOT_SQL_PLAN_IDSET_H
#define DBASPOT_SQL_PLAN_IDSET_H

#include "sql/plan/plan.h"

/* Grows as needed; zeroed is empty. */
typedef struct IdSet {
    uint64_t *words;
    uint32_t first_word; /* words[0] has the ids from 64 times this */
    uint32_t words_count;
} IdSet;

void idset_add(Scope *scope, IdSet *set, ColumnId id);
void idset_union(Scope *scope, IdSet *set, const IdSet *other);
void idset_subtract(IdSet *set, const IdSet *other);
bool idset_has(const IdSet *set, ColumnId id);
ColumnId idset_next(const IdSet *set, ColumnId after); /* the least above `after`; 0: none */
bool idset_empty(const IdSet *set);
/* All of `a` are in `b`. */
bool idset_within(const IdSet *a, const IdSet *b);
bool idset_overlaps(const IdSet *a, const IdSet *b);
IdSet idset_of_plan(Scope *scope, const Plan *plan);
/* Columns an expression uses, with those its subqueries take from outside. */
void idset_add_expr(Scope *scope, IdSet *set, const Expr *expr);
IdSet idset_of_expr(Scope *scope, const Expr *expr);

#endif
