// SPDX-License-Identifier: Apache-2.0
//
// What the parts of join ordering share: the candidates for a pair of sets, their rows and costs.
// One thread.
#ifndef DBASPOT_SQL_OPTIMISE_JOIN_ORDER_H
#define DBASPOT_SQL_OPTIMISE_JOIN_ORDER_H

#include "sql/optimise/block.h"

/* How a set of relations is made: of two smaller ones, or of one relation. */
typedef struct JoinNode {
    RelMask set;
    double rows, cost;
    const struct JoinNode *left, *right; /* NULL: one relation */
    JoinMethod method;
    bool build_left;
    bool operand;     /* one relation that an operator's right side is: no plan by itself */
    Plan *plan;       /* stands for the set as it is; NULL: made of the above */
    Plan *probe;      /* the right side, planned to run for each left row */
    bool reversed;    /* a semijoin that looks up the right side's distinct values in the left */
    bool keeps_order; /* of its left side */
} JoinNode;

/* Two relations that share several columns, whose values come together: those of `tied` are a key,
   or nearly one. */
typedef struct JoinBond {
    uint32_t tied, other;
    uint64_t classes;    /* that both are in */
    double combinations; /* of the columns' values */
    double correction;   /* of the rows, had the columns been independent */
} JoinBond;

/* The block with what the ordering needs to know fast. */
typedef struct JoinGraph {
    Block *b;
    RelMask neighbours[BLOCK_RELATIONS_MAX]; /* by classes and conditions over two relations */
    ARRAY(JoinBond) bonds;
    RelMask operators; /* relations that are right sides of operators */
    RelMask paced;     /* see paced.h */
    bool cross;        /* cross products are allowed */
} JoinGraph;

/* Estimates of a class's members (join_class.c); and of all pairs of rows of the set's relations
   the share that is equal in it. */
void class_describe(Block *b, EqualClass *class);
long double class_share(const EqualClass *class, RelMask set);

void graph_init(JoinGraph *g, Block *b);
void graph_leaf(const JoinGraph *g, uint32_t rel, JoinNode *out);
/* The two may be joined (in this orientation, if one is an operator's right side). */
bool graph_joinable(const JoinGraph *g, const JoinNode *left, const JoinNode *right);
/* Whether a hash join of the two would have a key. */
bool graph_has_equality(const JoinGraph *g, const JoinNode *left, const JoinNode *right);
/* Rows of a set, however it is made (OPT-3). */
double graph_rows(const JoinGraph *g, RelMask set);
/* The cheapest way to join the two; out->rows is set already. */
void graph_join(const JoinGraph *g, const JoinNode *left, const JoinNode *right, JoinNode *out);
/* The plan of a node. */
Plan *graph_plan(const JoinGraph *g, const JoinNode *node);
/* Another plan for the set of `like`, with its columns. The choice is final. */
Plan *graph_reshape(Optimiser *o, Plan *plan, const Plan *like);
/* Records the node as one way to make the set. */
void graph_offer(JoinNode *best, JoinNode node);

/* How a plan of graph_plan was made, so that a LIMIT above can choose again. */
typedef struct JoinChoice {
    const JoinGraph *graph;
    const JoinNode *node;
} JoinChoice;

/* paths/lookup.c: joins that do some work for each left row and none before. They only replace a
   dearer `best`. */
void lookup_offer(const JoinGraph *g, const JoinNode *left, const JoinNode *right, JoinNode *best);
void lookup_offer_reversed(const JoinGraph *g, const JoinNode *left, const JoinNode *right,
                           JoinNode *best);
/* What an index join pays for each look-up, on top of the cost of its path. */
double lookup_jump_cost(Optimiser *o, const Plan *scan);
/* Completes the plan of such a join, which has its children and its type. */
void lookup_plan(const JoinGraph *g, const JoinNode *node, Plan *join);

#endif
