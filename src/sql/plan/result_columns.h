// SPDX-License-Identifier: Apache-2.0
//
// The description of a statement's result as bytes, for a cursor that moves to another node without
// its plan. The format is part of the protocol between nodes. Any thread.
#ifndef DBASPOT_SQL_PLAN_RESULT_COLUMNS_H
#define DBASPOT_SQL_PLAN_RESULT_COLUMNS_H

#include "base/bytes.h"
#include "sql/plan/plan.h"

void result_columns_encode(StrBuf *out, const PlannedStatement *plan);
/* Sets only the result's columns and the cursor keys of `plan`. */
void result_columns_decode(ByteReader *reader, Scope *scope, PlannedStatement *plan);
/* Both look at the names and types. Nodes exchange the hash, which is 0 without columns. */
uint64_t result_columns_hash(const PlannedStatement *plan);
bool result_columns_equal(const PlannedStatement *a, const PlannedStatement *b);

#endif
