// SPDX-License-Identifier: Apache-2.0
//
// The indexes that might serve a plan's filters, joins and sorts. They are guesses: some are not
// valid definitions, and only planning with them shows which ones help. The session's thread.
#ifndef DBASPOT_CONTRIB_ADVISOR_CANDIDATES_H
#define DBASPOT_CONTRIB_ADVISOR_CANDIDATES_H

#include "sql/plan/plan.h"

typedef struct IndexCandidate {
    const Table *table; /* for a partition, the root of its tree */
    Str definition;     /* CREATE INDEX */
} IndexCandidate;
typedef ARRAY(IndexCandidate) IndexCandidates;

/* Only for tables on which the session has SELECT. Those with one key come first. */
IndexCandidates index_candidates_find(Scope *scope, const Catalog *catalog, Oid role, Plan *plan);

#endif
