// SPDX-License-Identifier: Apache-2.0
//
// A statement whose constants may have been replaced by $1, $2 and so on, as in pg_stat_statements.
// It can be planned without their values, but never runs. The session's thread.
#ifndef DBASPOT_CONTRIB_ADVISOR_GENERIC_STATEMENT_H
#define DBASPOT_CONTRIB_ADVISOR_GENERIC_STATEMENT_H

#include "session/feature/feature.h"

typedef struct GenericStatement GenericStatement;

/* Parses one statement and finds types for its parameters. *out is NULL if it is of a kind that has
   no plan. */
Status generic_statement_open(Ctx *ctx, Scope *scope, Session *session, Str text,
                              GenericStatement **out);
/* Checks the session's privileges as EXPLAIN does. `indexes` may be NULL. */
Status generic_statement_plan(Ctx *ctx, Scope *scope, const GenericStatement *statement,
                              const HypotheticalIndexes *indexes, Plan **out);

#endif
