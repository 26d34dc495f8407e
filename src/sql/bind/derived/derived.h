// SPDX-License-Identifier: Apache-2.0
//
// Constructs that the SQL standard defines in terms of others. Each writes its definition as SQL
// text, and binds that with its operands in place. One thread.
#ifndef DBASPOT_SQL_BIND_DERIVED_DERIVED_H
#define DBASPOT_SQL_BIND_DERIVED_DERIVED_H

#include "sql/bind/query_int.h"

/* Binds an expression in which $1, $2, ... stand for these syntax trees. */
Status bind_template(Binder *b, Level *level, const char *sql, AstNode *const *args, Expr **out);
/* Binds an expression in which c0, c1, ... stand for these values, which hold no subqueries. */
Status bind_over_values(Binder *b, const char *sql, const TargetList *values, Expr **out);
/* Appends a reference to each column of the query. */
void bind_query_values(Binder *b, const BoundQuery *query, TargetList *out);
/* Replaces the query's columns by expressions over them. */
void bind_reproject(Binder *b, Level *level, const TargetList *targets, BoundQuery *query);

/* The condition for the first item of the level. */
Status bind_current_of(Binder *b, const Level *level, const AstCurrentOf *ast, Expr **out);
/* ModifyPlan.cursor_key for a bound WHERE clause. A copy, since the optimiser may drop the clause.
 */
const Expr *bind_cursor_check(Binder *b, const AstNode *where, Expr *bound);
/* rank(...) WITHIN GROUP (...) and its three siblings; 42809 for another function. */
Status bind_hypothetical(Binder *b, Level *level, const AstFuncCall *ast, Expr **out);
/* Turns (a, b) op ANY (SELECT x, y) into true = ANY (SELECT (a, b) op (x, y)); ALL likewise. */
Status bind_fold_row_test(Binder *b, Level *level, Str op, ExprList *left, BoundQuery *query);
/* The name of the column that it makes, which is recognized by its address. */
extern const char bind_row_test_name[];

/* OLD or NEW in RETURNING. */
typedef struct RowVersion {
    Str name;            /* absent if the list does not use it */
    const ColumnId *ids; /* by table column */
    Expr *exists;        /* NULL: always; else the columns are NULL unless this is true */
} RowVersion;

typedef struct RowVersions {
    const AstList *targets;
    const AstRowNames *names;
    const Table *table;
    const ViewTarget *view; /* may be NULL */
    Expr *tableoid;         /* of the changed row, for the view; NULL: the table's own */
    RowVersion before, after;
} RowVersions;

/* Sets their names. The caller then says where the rows are, and has them added to the level. */
Status bind_name_row_versions(Binder *b, const Level *level, RowVersions *rows);
Status bind_row_versions(Binder *b, Level *level, const RowVersions *rows);

/* The items of a WITH clause in the order to bind them; 0A000 for mutual recursion. */
Status bind_sort_ctes(Binder *b, const AstWith *with, AstList *out);

/* The SEARCH and CYCLE clauses of a recursive query. They add columns behind the written ones: the
   search order, the cycle mark and path, and an internal depth for BREADTH FIRST. */
typedef struct Traversal {
    const AstCte *ast;
    Level *level;
    uint32_t written_count;
    const char *search_row, *cycle_row; /* "c0, c2" */
    const char *mark_value, *mark_default;
} Traversal;

static inline bool cte_has_traversal(const AstCte *ast)
{
    return ast->search.columns.count > 0 || ast->cycle.columns.count > 0;
}

/* Checks the clauses and adds their first values to the non-recursive term. */
Status bind_traversal_base(Binder *b, Traversal *t, BoundQuery *base);
/* A copy of the recursive term that also selects the added columns of the previous row. */
Status bind_traversal_term(Binder *b, const Traversal *t, const BoundQuery *base,
                           const AstNode **term);
/* Replaces those by the new row's values, and stops at cycles. */
Status bind_traversal_step(Binder *b, const Traversal *t, BoundQuery *step);
/* Removes the internal column from the finished recursion. */
void bind_traversal_finish(Binder *b, const Traversal *t, BoundQuery *query);

#endif
