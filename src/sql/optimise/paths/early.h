// SPDX-License-Identifier: Apache-2.0
//
// Plans that stop early. Once a subtree has its cheapest plan for all rows, a LIMIT above it asks
// for plans that give the first rows sooner. These are new nodes that share the subtree's parts and
// leave it unchanged, so that the cheaper one can be kept. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_PATHS_EARLY_H
#define DBASPOT_SQL_OPTIMISE_PATHS_EARLY_H

#include "sql/optimise/optimise_int.h"

#define COST_TOP_ROW 0.04 /* of a row in a top-N sort */

/* Which rows of a plan are wanted. */
typedef struct Goal {
    const SortKey *keys; /* over the plan's columns */
    uint32_t keys_count;
    bool needs_ties;       /* rows with the same keys as a wanted one are wanted too */
    bool counts_groups;    /* `rows` counts distinct keys; implies needs_ties */
    bool needs_all_keys;   /* an order by the first keys only is of no use */
    bool spans_partitions; /* of an arm of a union: the first key must order the partitions */
    bool is_in_union;      /* of an arm of a union that is cut arm by arm */
    bool keeps_unions;     /* a union is read in order or not at all, never cut arm by arm */
    bool is_hopeful;       /* for an attempt: only plans that stream, whatever they may cost */
    bool may_merge;        /* the arms of a union */
    bool may_group;        /* in order, which is far slower than hashing if all are read */
    bool is_joined;        /* other relations are looked up for each row */
    bool is_merged;        /* of a union right below another whose arms are merged */
    double rows;
    double share; /* of the plan's rows, ties apart */
    Expr *limit;  /* `rows` at run time; NULL: unknown */
} Goal;

/* A plan that gives all rows, sorted by the goal's first keys, without a pipeline breaker. */
typedef struct Stream {
    Plan *plan; /* NULL: there is none */
    uint32_t sorted;
    double share; /* of its rows that the goal reads */
} Stream;

/* It gives all rows, and relies on no order of its input. */
static inline bool is_plain_sort(const Plan *plan)
{
    return plan->kind == PLAN_SORT && !plan->sort.limit && !plan->sort.offset &&
           !plan->sort.presorted && !plan->sort.has_sorted_arms;
}

/* order.c */
Stream order_stream(Optimiser *o, Plan *plan, const Goal *goal);
/* Of the rows that the goal reads; infinite if there is no plan. */
double order_stream_cost(const Stream *stream);
/* The goal for the input of a node whose first columns are `exprs`. */
Goal order_goal_below(Optimiser *o, const Goal *goal, const Plan *plan, const ExprList *exprs);
/* The goal with only its leading keys that are over these columns. */
Goal order_goal_within(Optimiser *o, const Goal *goal, const IdSet *columns);
/* The same for one arm of a set operation. */
Goal order_goal_of_arm(Optimiser *o, const Goal *goal, const Plan *setop, int arm);
/* A copy of the node over another first child, with new estimates. */
Plan *order_rebuild(Optimiser *o, const Plan *plan, Plan *child);
/* Removes a sort if its input is cheaper to read in order. */
void order_from_scan(Optimiser *o, Plan **slot);

/* ordered_scan.c, ordered_join.c */
Stream ordered_scan(Optimiser *o, const Plan *scan, const Goal *goal);
Stream ordered_join(Optimiser *o, const Plan *plan, const Goal *goal);
/* ordered_summary.c */
Stream ordered_groups(Optimiser *o, const Plan *plan, const Goal *goal);
Stream ordered_window(Optimiser *o, const Plan *plan, const Goal *goal);
/* The expressions that the scan's filters restrict to one value. */
ExprList ordered_fixed_exprs(Optimiser *o, const Plan *scan);

/* early.c. Chooses the input of a LIMIT, and estimates it. */
void early_limit(Optimiser *o, Plan *limit);
/* The same for a sorted query or a window without a LIMIT, of which so many rows are likely to be
 * read. */
void early_first_rows(Optimiser *o, Plan **slot, double rows);
/* The window node, with its input cut short if one of the conditions above it bounds a rank. */
Plan *early_numbered(Optimiser *o, Plan *plan, const ExprList *conditions);
/* Some of the plan's rows in any order, the wanted ones among them. NULL: there is no such plan. */
Plan *early_cut(Optimiser *o, Plan *plan, const Goal *goal);
/* Whether a bounded number of further rows decides the calls of a window's first rows. */
bool early_can_cut_window(const WindowPlan *window);
/* The same as early_cut, by cutting its input short. */
Plan *early_cut_below(Optimiser *o, const Plan *plan, const Goal *goal);
/* A LIMIT over the plan as a stream, with ties if the goal needs them. NULL: it cannot stream. */
Plan *early_limit_stream(Optimiser *o, Plan *plan, const Goal *goal);
/* Just the wanted rows, in order. NULL if the goal has no keys or needs ties. */
Plan *early_cut_by_sort(Optimiser *o, Plan *plan, const Goal *goal);
/* LIMIT + OFFSET, without overflow; NULL if they cannot be evaluated twice. Negative values are
   left for the LIMIT itself to refuse. */
Expr *early_rows_needed(Optimiser *o, Expr *limit, Expr *offset);
SortKey *early_copy_keys(Optimiser *o, const Goal *goal);
/* LIMIT 1 over the plan. */
Plan *early_first_row(Optimiser *o, Plan *plan);

/* early_trial.c. Returns the plan itself if no trial pays. REQUIRES: the goal has a `limit`. */
Plan *early_add_trials(Optimiser *o, Plan *plan, const Goal *goal);
/* For a sort of which so many rows are likely to be read. If a head pays, it sets *cost to that of
   these rows; otherwise it returns the sort itself. */
Plan *early_add_head(Optimiser *o, Plan *sort, double rows, double *cost);
/* For a cursor that would take the sort's rows from `stream`. If that makes look-ups in shards, it
   becomes a head, since the cursor may be read to its end. Otherwise it is returned as it is. */
Plan *early_bound_lookups(Optimiser *o, Plan *sort, Plan *stream, double rows);
uint32_t early_count_scans(const Plan *plan);
bool early_reads_shards(const Plan *plan);
/* A node with the columns of `rest`. REQUIRES: setop_chooses(op). */
Plan *early_try_before(Optimiser *o, SetOp op, Plan *first, Plan *rest);

/* early_extreme.c. Reduces the input of min and max to rows from the ends of indexes. */
void early_min_max(Optimiser *o, Plan *aggregate);
/* For a probe of min and max that filters an index's order by outer values. If these do not come
   soon, it takes the group from `whole`, which has all groups, by the probe's conditions. Returns
   the probe itself if that does not apply or pay. */
Plan *early_search_extremes(Optimiser *o, Plan *probe, const Plan *whole,
                            const ExprList *conditions);

/* early_attempt.c. As early_cut, for a goal that it did not serve. REQUIRES: nothing is volatile.
 */
Plan *early_add_attempt(Optimiser *o, Plan *plan, const Goal *goal);
/* Whether a policy hides that one of the plan's conditions may hold for very many rows. */
bool early_doubts_tenant(Optimiser *o, const Plan *plan);
/* For such a plan: `few` reads about so many rows in order. It is attempted briefly before the
   plan, and at greater length if that runs too long. */
Plan *early_try_for_tenant(Optimiser *o, Plan *plan, Plan *few, double rows);
/* Whether it may read far, until rows pass a costly join, or conditions whose shares a policy
 * hides. */
bool early_is_guess(const Plan *stream);
/* `few`, a cut of the plan. If it is such a guess, the plan takes over once it has read too far. */
Plan *early_bound_guess(Optimiser *o, Plan *few, Plan *plan, const Goal *goal);
/* `few`, which is expected to read so many rows in order, in an attempt that may read a few times
   as many; after that, `otherwise` gives the same rows. NULL if they cannot be combined. */
Plan *early_bound_search(Optimiser *o, Plan *few, double rows, Plan *otherwise);
/* early_costly.c. Changes the input of a LIMIT, before it is unnested. */
void early_defer_costly(Optimiser *o, Plan *limit);
/* Whether a copy of the plan may run before it. */
bool early_can_repeat(const Plan *plan);
/* Extra cost of reading all the rows that a policy shows, which may be far more than estimated. */
double early_tenant_doubt(Optimiser *o, const Plan *plan);

#endif
