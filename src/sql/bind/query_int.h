// SPDX-License-Identifier: Apache-2.0
//
// Queries and data changes: FROM items, WITH, target lists, grouping, ordering, set operations, and
// the rows of INSERT, UPDATE and DELETE. All make plans; a bound query tells its columns.
#ifndef DBASPOT_SQL_BIND_QUERY_INT_H
#define DBASPOT_SQL_BIND_QUERY_INT_H

#include "sql/bind/expr/expr_int.h"

// --- queries -----------------------------------------------------------------------------------
/* Names of a view's stored query: between these two they mean what they meant when it was made. */
typedef struct ViewPlace {
    const Oid *path;
    uint32_t path_count;
    bool stored;
    const View *view;
    Oid role;
} ViewPlace;
void bind_enter_view(Binder *b, const View *view, ViewPlace *place);
void bind_leave_view(Binder *b, const ViewPlace *place);
/* The names that the relation's columns had then. */
void bind_apply_source(const Binder *b, const AstName *name, const Column *columns,
                       RangeItem *item);

/* SELECT, VALUES, set operations with everything around. `keep_unknown`: literals of unknown type
   stay so in the output (INSERT … SELECT, UNION). */
Status bind_query(Binder *b, Level *up, const AstNode *query, bool keep_unknown, BoundQuery *out);
Status bind_select(Binder *b, Level *level, const AstSelect *ast, bool keep_unknown,
                   BoundQuery *out);
Status bind_values(Binder *b, Level *level, const AstSelect *ast, bool keep_unknown,
                   BoundQuery *out);
Status bind_setop(Binder *b, Level *level, const AstSelect *ast, bool keep_unknown,
                  BoundQuery *out);
/* Coerces the query's columns (a projection on top, unknown literals in place). */
Status bind_retype_query(Binder *b, Level *level, BoundQuery *query, const SqlType *types,
                         CastContext context);
/* bind_from.c */
Status bind_from_list(Binder *b, Level *level, const AstList *from, Plan **out);
Status bind_from_item(Binder *b, Level *level, const AstNode *node, Plan **out);
Status bind_subselect_item(Binder *b, Level *level, const AstSubselect *ast, Plan **out);
/* Adds an item over a bound query's columns. */
RangeItem *bind_add_query_item(Binder *b, Level *level, Str name, const BoundQuery *query);
Plan *bind_join_plan(Binder *b, Level *level, JoinType type, Plan *left, Plan *right);
/* bind_join.c */
Status bind_join(Binder *b, Level *level, const AstJoin *ast, Plan **out);
/* bind_range_function.c */
Status bind_range_function(Binder *b, Level *level, const AstRangeFunction *ast, Plan **out);
/* 0A000 if an argument of a function in FROM calls a set-returning function. */
Status bind_refuse_sets(Binder *b, Expr *argument);
/* bind_file.c: files as tables. */
struct ForeignSource;
Status bind_foreign_source(Binder *b, Level *level, struct ForeignSource *source, BoundQuery *out);
bool bind_is_file_function(const AstNode *node);
Status bind_file_function(Binder *b, Level *level, const AstRangeFunction *ast, const AstNode *call,
                          Plan **out);
/* bind_table.c */
Status bind_table_ref(Binder *b, Level *level, const AstTableRef *ast, Plan **out);
/* The relation's object by name; 42P01. *view_out gets a system view if it is one. */
Status bind_find_relation(Binder *b, const AstName *name, int32_t location, const Object **out,
                          const struct SystemView **view_out);
/* A scan of all columns (and the key, if level->want_keys), with an item for it. */
RangeItem *bind_scan_table(Binder *b, Level *level, const Table *table, Str alias);
Status bind_view_query(Binder *b, const View *view, BoundQuery *out);
/* Notes that the statement uses the table. */
void bind_use_table(Binder *b, Oid table, TableLock mode);
/* bind_access.c: notes privileges that the statement needs on a relation. */
void bind_need(Binder *b, Oid relation, uint32_t privileges);
/* 42501 if the role lacks one of them. */
Status bind_check_access(Binder *b);
/* 42501 at once: a system view for superusers. */
Status bind_check_system_view(Binder *b, const SystemView *view);
/* bind_sample.c */
Status bind_sample(Binder *b, Level *level, const AstTableSample *ast, Plan **out);
/* bind_with.c */
Status bind_with(Binder *b, Level *level, const AstWith *with);
/* Puts the common plans below `plan`, or inlines them. */
Plan *bind_with_wrap(Binder *b, Level *level, const AstWith *with, Plan *plan);
Cte *bind_find_cte(Level *level, Str name);
Status bind_cte_ref(Binder *b, Level *level, Cte *cte, const AstTableRef *ast, Plan **out);

/* bind_targets.c: the list behind SELECT. */
typedef struct Target {
    Expr *expr;
    Str name;
    bool junk; /* only for ORDER BY and DISTINCT ON */
} Target;
typedef ARRAY(Target) TargetList;

Status bind_targets(Binder *b, Level *level, const AstList *ast, Clause clause, TargetList *out);
/* The columns that * or t.* stands for. */
Status bind_star(Binder *b, Level *level, const AstColumnRef *ref, TargetList *out);
/* A new column that holds the expression, with its collation, domain, row shape and origin. */
ColumnId bind_column_for(Binder *b, Level *level, const Expr *expr);
/* A projection; plain columns of the child keep their ids. ids[i] is target i's column. */
Plan *bind_project(Binder *b, Level *level, Plan *child, const TargetList *targets, ColumnId *ids);

/* bind_order.c */
typedef struct OrderKey {
    uint32_t target;
    bool descending;
    bool nulls_first;
    bool by_code_point; /* USING ~<~ or ~>~, which ignore the collation */
} OrderKey;
typedef ARRAY(OrderKey) OrderList;
typedef ARRAY(uint32_t) IndexList;

/* `names_only`: of a set operation, whose ORDER BY may only name its columns. */
Status bind_order(Binder *b, Level *level, const AstList *ast, bool names_only, TargetList *targets,
                  OrderList *out);
/* `key` is what is sorted; NULL: the caller checks that its type has the operator. */
Status bind_sort_options(Binder *b, const AstSortKey *ast, const Expr *key, OrderKey *out);
/* What one item of GROUP BY, no grouping set, stands for. *target is its place among the targets,
   or their count. */
Status bind_group_expr(Binder *b, Level *level, const AstNode *node, TargetList *targets,
                       uint32_t *target, Expr **out);
Status bind_distinct_on(Binder *b, Level *level, const AstList *ast, TargetList *targets,
                        const OrderList *order, IndexList *out);
Status bind_limit(Binder *b, Level *level, const AstSelect *ast, Expr **limit, Expr **offset);
/* The source of a SELECT without FROM. */
Plan *bind_one_row(Binder *b);
/* A node over one child with the child's columns. */
Plan *bind_over(Binder *b, PlanKind kind, Plan *child);
Plan *bind_filter(Binder *b, Plan *child, Expr *condition);

#define GROUPS_OF_SETS_MAX 64

/* bind_group.c: makes the aggregate and rewrites what stands above it. */
typedef struct Grouping {
    Level *level;
    ExprList groups;
    ARRAY(ColumnId) ids; /* output columns of the groups */
    /* Grouping sets: bits by group; none: plain GROUP BY. Then groups have columns of their own,
       which are NULL where the set does not hold them. */
    ARRAY(uint64_t) sets;
    ColumnId set_column; /* the set's number; 0: nobody asks */
} Grouping;
/* Adds GROUP BY's expressions: each once, or with sets all of them. */
void bind_groups(Binder *b, Grouping *grouping, const ExprList *exprs);
/* bind_grouping_sets.c */
/* GROUP BY as a whole. */
Status bind_group(Binder *b, const AstSelect *ast, TargetList *targets, Grouping *out);
/* Gives the columns of GROUPING(…) their values, above the aggregate. */
Status bind_grouping_plan(Binder *b, Grouping *grouping, Plan **plan);
/* The aggregate over the child; after everything above it has been regrouped. */
Plan *bind_aggregate_plan(Binder *b, Grouping *grouping, Plan *child);
Status bind_regroup(Binder *b, Grouping *grouping, Expr **expr);

/* bind_window.c */
/* The WINDOW clause's names, before any call refers to them. */
Status bind_window_clause(Binder *b, Level *level, const AstList *ast);
/* All windows of the level, when the other clauses are bound. */
Status bind_windows(Binder *b, Level *level);
Status bind_regroup_windows(Binder *b, Grouping *grouping);
/* One node for all windows that one order serves. */
Status bind_window_plan(Binder *b, const Level *level, Plan **plan);
/* Computes the windows' volatile keys in a projection. As in PostgreSQL, the targets and the window
   functions' arguments that repeat such a key get its value. */
Plan *bind_share_window_keys(Binder *b, Level *level, TargetList *targets, Plan *child);

/* A locking clause that covers a subquery in FROM. The subquery outputs its tables' keys, so that
   rows are locked only after the enclosing query's conditions. */
typedef struct LockedTable {
    const Table *table;
    ColumnId key;
} LockedTable;
typedef struct InheritedLock {
    AstLocking clause;
    ARRAY(LockedTable) tables;
} InheritedLock;
/* Before the FROM item `name` is bound: sets and returns b->next_lock, NULL if it is not locked. */
InheritedLock *bind_offer_lock(Binder *b, const Level *level, Str name);
/* Takes b->next_lock; returns the query to bind. */
const AstSelect *bind_inherit_lock(Binder *b, Level *level, const AstSelect *ast);
/* bind_lock.c: checks FOR UPDATE and its like, and adds the rows' keys as junk targets. */
Status bind_locking(Binder *b, Level *level, const AstSelect *ast, TargetList *targets);
Plan *bind_lock_plan(Binder *b, Level *level, const AstSelect *ast, Plan *child);

/* bind_tail.c: ORDER BY, DISTINCT, LIMIT and locking over a list of targets. */
typedef struct Tail {
    const AstSelect *ast;
    bool names_only;   /* a set operation */
    bool keep_unknown; /* literals of unknown type stay so */
    TargetList targets;
    OrderList order;
    IndexList distinct_on;
    Expr *limit, *offset;
} Tail;
/* The level's set-returning calls over the child, one node for each depth of nesting. */
Plan *bind_sets_plan(Binder *b, const Level *level, Plan *child);
Status bind_tail_clauses(Binder *b, Level *level, Tail *tail);
Status bind_tail_plan(Binder *b, Level *level, Tail *tail, Plan *plan, BoundQuery *out);

// --- data changes ------------------------------------------------------------------------------

Status bind_insert(Binder *b, const AstInsert *ast, BoundQuery *out);
/* bind_literals.c: the rows' columns as these types; false: they need the grammar. */
bool bind_literals(Binder *b, const AstLiteralRows *rows, const SqlType *types, Batch *out);
Status bind_update(Binder *b, const AstUpdate *ast, BoundQuery *out);
Status bind_delete(Binder *b, const AstDelete *ast, BoundQuery *out);
Status bind_merge(Binder *b, const AstMerge *ast, BoundQuery *out);
/* One whole row, by table column; `ast` gives the columns and OVERRIDING, `values` NULL: defaults.
 */
struct ViewTarget;
Status bind_insert_row(Binder *b, Level *level, const Table *table, struct ViewTarget *view,
                       const AstInsert *ast, const AstValuesRow *values, Expr **row);
/* bind_generated.c */
/* Ids for new rows whose generated columns are not computed yet; `ids` are those of the whole row.
 */
ColumnId *bind_generated_ids(Binder *b, Level *level, const Table *table, const ColumnId *ids);
/* Puts a projection over the plan, whose first columns are the new row, if the table needs one. */
Status bind_generated_plan(Binder *b, const Table *table, const ColumnId *ids, Plan **plan);
/* Adds the generated columns to those that an UPDATE may change, after its triggers are bound. */
void bind_update_generated(ModifyPlan *modify);
/* If BEFORE ROW triggers may change the row, `project` of bind_generated_plan computes nothing. */
void bind_leave_generated_to_triggers(Binder *b, const ModifyPlan *modify, Plan *project);
/* The value of one generated column for the row. */
Status bind_generated_value(Binder *b, const Table *table, uint32_t at, Expr *const *row,
                            Expr **out);
/* bind_modify.c */
/* UPDATE and DELETE of a system catalog are refused, but first for what is wrong with their WHERE.
 */
Status bind_system_condition(Binder *b, const AstTableRef *ast, AstNode *where);
typedef struct ViewTarget ViewTarget;
/* `columns`: INSERT's, checked against a view before it is refused; NULL: none. *view: what stands
   before the table, NULL: nothing. */
Status bind_target_table(Binder *b, const AstTableRef *ast, const char *verb,
                         const AstList *columns, const Table **out, ViewTarget **view);
Status bind_table_column(Binder *b, const Table *table, Str name, int32_t location, uint32_t *out);
/* 42804 "column … is of type … but expression is of type …". */
Status bind_assign(Binder *b, const Column *column, Expr *expr, Expr **out);
/* The column's default as an expression of its type; NULL constant if there is none. */
Status bind_default(Binder *b, const Column *column, Expr **out);
/* An item over the table whose columns are `ids`. */
RangeItem *bind_row_item(Binder *b, Level *level, const Table *table, Str name,
                         const ColumnId *ids);
/* CHECKs and index expressions over the new row. */
Status bind_row_checks(Binder *b, ModifyPlan *modify);
/* An expression stored in the catalog, over the item(s) of `level`. */
Status bind_stored_expr(Binder *b, Level *level, Clause clause, Str sql, Expr **out);
/* Binds RETURNING in `level` and makes it the output of `modify`. */
Status bind_returning(Binder *b, Level *level, const AstList *ast, Plan *modify, BoundQuery *out);
/* 428C9 unless OVERRIDING allows it: a value given for a GENERATED ALWAYS column. */
Status bind_generated_always(Binder *b, const Column *column);

/* bind_assign.c: SET lists. */
typedef struct SetList {
    Level *level;
    const Table *table;
    const ViewTarget *view; /* whose columns are named; NULL: the table's */
    Expr **new_row;         /* one a table column; given as what an unnamed column keeps */
    bool *updated;
    Plan **from;           /* where SET (a, b) = (SELECT …) joins its query; NULL: not allowed */
    const AstNode *source; /* the last such query's node, and the query */
    BoundQuery source_query;
} SetList;
Status bind_set_list(Binder *b, SetList *set, const AstList *ast);

/* bind_conflict.c */
/* `root` is NULL, or the partitioned table that the statement names for its leaf `table`. */
Status bind_conflict(Binder *b, const AstInsert *ast, const Table *table, const Table *root,
                     const ViewTarget *view, ConflictPlan **out);

#endif
