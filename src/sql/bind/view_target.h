// SPDX-License-Identifier: Apache-2.0
//
// A simple view as the target of INSERT, UPDATE and DELETE: the table behind it, and its columns in
// terms of the table's. Private to this room; one thread.
#ifndef DBASPOT_SQL_BIND_VIEW_TARGET_H
#define DBASPOT_SQL_BIND_VIEW_TARGET_H

#include "sql/bind/expr/expr_int.h"
#include "sql/bind/query_int.h"

struct ViewTarget {
    const View *view;
    const char *verb; /* "insert into", "update", "delete from" */
    const AstSelect *query;
    const AstTableRef *from;
    const Object *relation; /* what `from` names */
    Oid role;               /* whose privileges on it count */
    ViewTarget *inner;      /* the view that it reads; NULL: the table itself */
    const Table *table;     /* behind all views */
    uint32_t *positions;    /* by view column: the table's; UINT32_MAX: an expression */
    bool *is_read;          /* by table column: the query or one below it uses the column */
};

typedef struct ViewCondition {
    const View *view;
    Expr *expr;
} ViewCondition;
typedef ARRAY(ViewCondition) ViewConditions;

/* 55000 for a view that is not simple. `columns`: INSERT's or SET's, which must be the view's. */
Status bind_view_target(Binder *b, const View *view, const char *verb, const AstList *columns,
                        int32_t location, ViewTarget **out);
/* The table column behind a view column; 0A000 if it is computed. */
Status bind_view_column(Binder *b, const ViewTarget *t, Str name, int32_t location, uint32_t *out);
/* The default of a table's column: that of the outermost view that has one, else its own. */
Status bind_target_default(Binder *b, const Table *table, const ViewTarget *t, uint32_t at,
                           Expr **out);
/* Adds the view to the level, over the table's columns in `base`; its conditions go to `where`. */
Status bind_view_columns(Binder *b, const ViewTarget *t, Level *level, const RangeItem *base,
                         Str name, ViewConditions *where, RangeItem **out);
/* The level's first item is the table: from now on the view is seen instead, and the plan (NULL:
   none) gives the view's rows only. */
Status bind_view_rows(Binder *b, const ViewTarget *t, Level *level, const AstTableRef *ref,
                      Plan **plan);
/* Asks for the privileges on the relations below the view. Call it after the rest of the statement
   is bound. `columns`: those that INSERT or SET writes. */
void bind_view_privileges(Binder *b, const ViewTarget *t, const AstList *columns);
/* WITH CHECK OPTION, beside the table's CHECKs. */
Status bind_view_checks(Binder *b, const ViewTarget *t, ModifyPlan *modify);

/* See sql_view_changes. May leave an error in the context. */
uint32_t bind_view_changes(Binder *b, const View *view, const bool *columns, bool with_triggers);

#endif
