// SPDX-License-Identifier: Apache-2.0
//
// The clauses for analysts that PostgreSQL lacks, with DuckDB's meanings. The binder's other files
// call these where such a clause can stand. One thread.
#ifndef DBASPOT_SQL_BIND_ANALYTIC_ANALYTIC_H
#define DBASPOT_SQL_BIND_ANALYTIC_ANALYTIC_H

#include "sql/bind/query_int.h"

// --- qualify.c ---

/* The condition of QUALIFY. From here on, the select list's names are visible in the level. */
Status bind_qualify(Binder *b, Level *level, const AstSelect *ast, Expr **out);
/* *out is NULL unless the name means an entry of the select list. REQUIRES: level->aliases. */
Status bind_output_alias(Binder *b, Level *level, const AstColumnRef *ref, Expr **out);

// --- group_by_all.c ---

/* GROUP BY, where ALL stands for the targets that vary by row and hold no aggregate. */
Status bind_group_or_all(Binder *b, const AstSelect *ast, TargetList *targets, Grouping *out);

// --- star_exclude.c ---

/* Checks that each name after EXCLUDE is a column of the star. `only`: the item of t.*, or NULL. */
Status bind_check_excluded(Binder *b, const Level *level, const RangeItem *only,
                           const AstColumnRef *star);
/* Whether the star stands for this column of one of its items. */
bool bind_star_includes(const Level *level, const AstColumnRef *star, const RangeColumn *column);

// --- try_cast.c ---

Status bind_try_cast(Binder *b, Level *level, const AstTryCast *ast, Expr **out);

// --- asof_join.c ---

/* PostgreSQL reads "t ASOF JOIN u ON t.a >= u.a" as a join of t under the alias asof, and then
   refuses the name t. *out is the as-of join in that case, and otherwise `ast`. */
Status bind_reread_asof_alias(Binder *b, Level *level, const AstJoin *ast, const AstJoin **out);
/* Turns a join with its bound conditions into a PLAN_ASOF_JOIN. */
Status bind_asof_join(Binder *b, const Level *level, const AstJoin *ast, Plan *join);

// --- gapfill.c ---

typedef struct GapfillClauses {
    Expr *where, *having; /* may be NULL */
    ARRAY(Expr **) above; /* all expressions that are computed after HAVING */
} GapfillClauses;

bool bind_has_gapfill(const Grouping *grouping);
/* Applies HAVING to *plan, the aggregate of such a query, and then adds the missing buckets. */
Status bind_gapfill(Binder *b, Level *level, const GapfillClauses *clauses, Plan **plan);

// --- reshape.c ---

/* PIVOT, UNPIVOT or SUMMARIZE. */
Status bind_reshape(Binder *b, Level *level, const AstReshape *ast, Plan **out);

#endif
