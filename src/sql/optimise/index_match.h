// SPDX-License-Identifier: Apache-2.0
//
// Matches a scan's conjuncts with the definitions of indexes: expressions, predicates, and the
// operators of inverted indexes. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_INDEX_MATCH_H
#define DBASPOT_SQL_OPTIMISE_INDEX_MATCH_H

#include "sql/optimise/implication.h"
#include "sql/optimise/optimise_int.h"
#include "sql/plan/term_plan.h"

/* A column of the index over the scan's columns; NULL if the scan does not read them all. */
Expr *index_column_expr(Optimiser *o, const Plan *scan, const Index *index, uint32_t column);
/* Equal but for casts from varchar to text, which dumps and ORMs write out and people do not. */
bool index_exprs_match(const Expr *a, const Expr *b);
/* False if the index was built by another ICU, or a repair has left it untrusted. */
bool index_is_readable(const Index *index);
/* The conjuncts of a partial index's predicate; one false one if the scan lacks its columns. */
ExprList index_predicate(Optimiser *o, const Plan *scan, const Index *index);
/* NULL if no inverted index answers a conjunct. *share: the estimated share of rows found. */
const TermPlan *index_plan_terms(Optimiser *o, const Plan *scan, const ExprList *conjuncts,
                                 double *share);
/* True if an inverted index answers one of these conditions with another relation. */
bool index_serves_join(Optimiser *o, const Plan *scan, const ExprList *conditions);

#endif
