// SPDX-License-Identifier: Apache-2.0
//
// Binding for statements that are about to be optimised and run, which may try a query out first to
// learn the partitions that it needs. See plan/partition_survey.h. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_PARTITION_TRIAL_H
#define DBASPOT_SQL_OPTIMISE_PARTITION_TRIAL_H

#include "sql/sql.h"

/* As sql_bind, but the plan may lack further partitions that cannot affect its result. */
Status sql_bind_to_run(Ctx *ctx, Scope *scope, BindEnv *env, const AstNode *statement,
                       PlannedStatement *out);

#endif
