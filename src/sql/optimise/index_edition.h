// SPDX-License-Identifier: Apache-2.0
//
// A release may correct the result of an immutable function. An index on expressions therefore
// records the edition of the functions that computed its entries. If that is an earlier one and
// the index calls a corrected function, no plan reads it until REINDEX (UPGRADE) has rebuilt it.
// Any thread.
#ifndef DBASPOT_SQL_OPTIMISE_INDEX_EDITION_H
#define DBASPOT_SQL_OPTIMISE_INDEX_EDITION_H

#include "catalog/catalog.h"
#include "sql/plan/expr.h"

/* True also if it has neither expressions nor a predicate. */
bool index_edition_is_current(const Index *index);
/* For an index that is about to be built, or that calls no corrected function. */
void index_edition_set_current(Scope *scope, Index *index);
/* Whether an earlier edition may have given another result for the expression. */
bool index_edition_affects(const Expr *expr);

#endif
