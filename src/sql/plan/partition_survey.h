// SPDX-License-Identifier: Apache-2.0
//
// Which partitions a query needs is known only once its conditions have passed through joins, views
// and subqueries, and planning hundreds of them to find out is slow. So such a query is planned
// twice. In the trial, a table with many partitions is one scan, and the optimiser notes the
// conditions that reach it. The second binding leaves out the partitions that these rule out.
// optimise/partition_trial.c runs both.
//
// If many partitions remain and the statement has parameters, their values will probably rule out
// most. With BindEnv.may_outline, the second binding then keeps only one partition. That plan is an
// outline: it describes the result, the executor refuses it, and each run gets a custom plan.
//
// The trial also tells whether an INSERT's query is so small that its target's many partitions
// should be bound late (RoutingNode.is_late). One thread.
#ifndef DBASPOT_SQL_PLAN_PARTITION_SURVEY_H
#define DBASPOT_SQL_PLAN_PARTITION_SURVEY_H

#include "sql/plan/plan.h"

/* One mention of a partitioned table. The optimiser may copy its scan. */
typedef struct SurveyedTable {
    const Table *table;
    /* Those of each copy, over column ids that are 1 + the position in the table. A row that passes
       none of them cannot affect the result. Empty: nothing is known. */
    ExprList conditions;
} SurveyedTable;

typedef struct PartitionSurvey {
    ARRAY(SurveyedTable *) tables; /* in the order in which they are bound */
    uint32_t bound_count;          /* of them, by the binding that is under way */
    bool is_trial;
    bool has_stand_ins;         /* the trial left a table as one scan, so its plan cannot be run */
    bool is_void;               /* the query reads tableoid, which such a scan gets wrong */
    bool is_outline;            /* the binding has left out partitions that may matter */
    uint32_t target_partitions; /* of an INSERT that the trial has left to late binding; else 0 */
    bool is_small_insert;       /* the second binding does the same */
    /* The late ones of this binding that have not set Binder.runs_routines as a precaution. */
    ARRAY(struct PartitionRouting *) forecast_routings;
} PartitionSurvey;

#endif
