// SPDX-License-Identifier: Apache-2.0
//
// What the joins share: making an output batch of left and right columns, NULL columns for the side
// that has no match, and the conditions.
#ifndef DBASPOT_EXEC_JOIN_JOIN_H
#define DBASPOT_EXEC_JOIN_JOIN_H

#include "exec/eval/eval.h"
#include "exec/tuple.h"

/* Both children's columns, as the join's conditions see them. */
static inline Visible join_visible(const Plan *plan)
{
    return (Visible){.first = plan->children[0]->columns,
                     .first_count = plan->children[0]->columns_count,
                     .second = plan->children[1]->columns,
                     .second_count = plan->children[1]->columns_count};
}

/* True if the output has only the left side's columns (and a mark). */
static inline bool join_is_left_only(JoinType type)
{
    return type == JOIN_SEMI || type == JOIN_ANTI || type == JOIN_ANTI_NULL || type == JOIN_MARK;
}

/* A constant NULL vector for each of the plan's columns. */
Vector *join_null_columns(Scope *scope, const Plan *plan);
/* The conjunction of all conditions as one expression; NULL if there is none. */
Expr *join_condition(Scope *scope, const Plan *plan);
/* What a left-only join gives for rows whose answer is known: marks[row] 1 matched, 0 not, 2
   unknown. Pushes to the stage behind `stage`. */
Status join_emit_marked(Worker *worker, const Stage *stage, const Plan *plan, const Batch *left,
                        const uint8_t *marks);
/* The stage for the rows of a join that stands in for `plan`. It drops the columns behind those of
   the plan, if there are any. */
Stage *join_trim_columns(Query *query, const Plan *join, const Plan *plan, Stage *to);
/* 21000: a scalar subquery gave two rows. */
Status join_single_violation(Ctx *ctx);

/* The right side of a dependent join, as the first rows of a key range for each left row. */
typedef struct LimitedLookup {
    const Plan *scan; /* as below an index join */
    uint32_t rows_max;
} LimitedLookup;

/* limited_lookup.c: false unless the dependent join can run that way. */
bool join_find_limited_lookup(Query *query, const Plan *plan, const Stage *to, LimitedLookup *out);
/* index_join.c: a stage that joins the left rows which are pushed to it. */
Status limited_lookup_stage(Query *query, const Plan *plan, LimitedLookup lookup, Stage *to,
                            Stage **out);

#endif
