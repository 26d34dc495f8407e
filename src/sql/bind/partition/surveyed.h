// SPDX-License-Identifier: Apache-2.0
//
// The binder's entry for the two bindings of a query whose partitions are surveyed. Only the
// optimiser's partition_trial.c calls it. One thread.
#ifndef DBASPOT_SQL_BIND_PARTITION_SURVEYED_H
#define DBASPOT_SQL_BIND_PARTITION_SURVEYED_H

#include "sql/plan/partition_survey.h"
#include "sql/sql.h"

/* The most rows that are worth binding sharded partitions late. Each row can then take a round
   trip, since its partition may have triggers. */
#define SHARDED_ROWS_PER_PARTITION 0.0625

/* With a NULL survey, this is sql_bind. */
Status bind_surveyed(Ctx *ctx, Scope *scope, BindEnv *env, const AstNode *statement,
                     PartitionSurvey *survey, PlannedStatement *out);

#endif
