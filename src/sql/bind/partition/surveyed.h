// SPDX-License-Identifier: Apache-2.0
//
// The binder's entry for the two bindings of a query whose partitions are surveyed. Only the
// optimiser's partition_trial.c calls it. One thread.
#ifndef DBASPOT_SQL_BIND_PARTITION_SURVEYED_H
#define DBASPOT_SQL_BIND_PARTITION_SURVEYED_H

#include "sql/plan/partition_survey.h"
#include "sql/sql.h"

/* With a NULL survey, this is sql_bind. */
Status bind_surveyed(Ctx *ctx, Scope *scope, BindEnv *env, const AstNode *statement,
                     PartitionSurvey *survey, PlannedStatement *out);

#endif
