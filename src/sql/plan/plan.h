// SPDX-License-Identifier: Apache-2.0
//
// Plans: one tree serves as logical algebra (from the binder), as what the optimiser rewrites, and,
// with the physical choices filled in, as what the executor builds pipelines from. Every node lists
// its output columns (id, type, name), in the order of its output batch. Nodes live in the query's
// scope (or the cached statement's); immutable while executing.
#ifndef DBASPOT_SQL_PLAN_PLAN_H
#define DBASPOT_SQL_PLAN_PLAN_H

#include "catalog/catalog.h"
#include "catalog/database_version.h"
#include "sql/ast_query.h"
#include "sql/plan/conflict_plan.h"
#include "sql/plan/exchange.h"
#include "sql/plan/expr.h"
#include "sql/plan/key_bounds.h"
#include "sql/plan/plan_kinds.h"
#include "sql/plan/scan_plan.h"
#include "sql/plan/window_plan.h"

typedef struct PlanColumn {
    ColumnId id;
    SqlType type;
    const char *name;
} PlanColumn;

typedef struct JoinPlan {
    JoinType type;
    JoinMethod method;
    AsofMatch match;     /* of a PLAN_ASOF_JOIN */
    bool dependent;      /* LATERAL: the right side uses the left's columns, is run for each row */
    bool written;        /* as a JOIN, not with a comma */
    ExprList conditions; /* conjuncts over both sides */
    /* Filled by the optimiser: equalities left = right usable as hash keys, and all the rest. */
    ExprList left_keys, right_keys;
    bool *null_safe; /* IS NOT DISTINCT FROM, per key; NULL: none is */
    ExprList residual;
    ColumnId mark;    /* JOIN_MARK's output column */
    bool build_left;  /* hash: build on the left side (inner, and mirrored outer joins) */
    bool keeps_order; /* of its left side, so it cannot spill or span shards */
} JoinPlan;

typedef struct AggregatePlan {
    ExprList groups;     /* outputs: groups first, then aggregates */
    ExprList aggs;       /* EXPR_AGG */
    uint32_t sets_count; /* grouping sets; 0 = plain GROUP BY; one more output, the last one, may be
                            the set's number */
    uint64_t *sets;      /* bits by group */
    AggMethod method;
    double groups_estimate;
    bool is_partial; /* in a fragment: a group may also be on other shards */
} AggregatePlan;

typedef struct CheckExpr {
    bool of_view;                     /* WITH CHECK OPTION of the view `name`: NULL fails too */
    const char *name;                 /* NULL: the domain's NOT NULL */
    const struct DomainNames *domain; /* whose condition it is; NULL: the table's */
    Expr *expr;                       /* over ModifyPlan.new_columns */
    Oid only_table;                   /* it checks only this child's rows; 0: all rows */
    bool of_partition;                /* the bound of a partition */
    PolicyStage policy;   /* of the restrictive policy `name`, or of the permissive ones */
    const char *not_null; /* the column, if it stands for a NOT NULL that is not valid yet */
    uint32_t unassigned;  /* from 1: a column whose domain applies only if a trigger changes it */
} CheckExpr;
typedef ARRAY(CheckExpr) CheckList;

/* A WHEN clause of MERGE. */
typedef struct MergeAction {
    struct ModifyPlan *modify; /* NULL: DO NOTHING */
    uint32_t first;            /* the child's column where its new (DELETE: the old) row begins */
} MergeAction;

/* The child gives: INSERT: the new row (all columns). UPDATE: the new row, then the old row, then
   the key (bytea). DELETE: the old row, then the key. Extra columns may follow (RETURNING over FROM
   tables). MERGE: the clause's number, the old row, the key, new rows. */
typedef struct ModifyPlan {
    ModifyKind kind;
    const Table *table;
    ColumnId *new_columns; /* ids of the new row's columns (INSERT, UPDATE), old ones for DELETE */
    uint32_t checks_count;
    CheckExpr *checks;
    bool has_policies; /* among the checks, where they come first */
    /* Secondary indexes with expressions or predicates: bound, over new_columns; NULL if none. */
    Expr ***index_exprs;
    Expr **index_predicates;
    ConflictPlan *conflict; /* NULL: none */
    bool has_returning;
    ExprList returning;          /* over new_columns (DELETE: old) and the child's extra columns */
    struct Published *published; /* published.h; NULL: no publication has the table */
    bool *updated;               /* UPDATE: which table columns may change */
    const bool *assigned;        /* the columns that SET names; NULL: it has no SET */
    bool in_with;                /* a common table expression: its rows are not the statement's */
    MergeAction *actions;
    uint32_t actions_count;
    const struct TriggerSet *triggers;      /* NULL: none can fire */
    const struct PartitionRouting *routing; /* of a partitioned table, else NULL */
    bool is_leaf;                           /* part of another plan's routing */
    struct Recheck *recheck;                /* recheck.h; NULL: the statement runs again instead */
    RowLock assignment_lock;                /* UPDATE: what the columns that SET names ask for */
    /* RETURNING sees these behind the child's columns. MERGE: the row as written. INSERT: the row
       that ON CONFLICT replaced, then a boolean that is NULL if there was none. */
    PlanColumn *returned;
    uint32_t returned_count;
    bool has_unmatched_target; /* MERGE: WHEN NOT MATCHED BY SOURCE */
    /* What plan_resolve has found below, unless this is an INSERT. */
    bool has_join;
    const Expr *cursor_key; /* a call that WHERE CURRENT OF has become; NULL: none */
} ModifyPlan;

typedef struct VirtualPlan {
    const struct SystemView *view;       /* catalog/system_views.h */
    const struct ParquetSet *files;      /* storage/parquet/set.h */
    const struct ForeignSource *foreign; /* foreign/foreign.h; one of the three is there */
    const char *name;                    /* for EXPLAIN */
    const uint32_t *column_at;           /* positions in the view's columns of the output columns */
    ExprList filters; /* comparisons that may serve to make fewer rows; also applied above */
    Expr *key;        /* the value that a filter gives the view's column `key_at`; may be NULL */
    uint32_t key_at;
} VirtualPlan;

struct Plan {
    PlanKind kind;
    uint32_t columns_count;
    PlanColumn *columns;
    Plan *children[2]; /* left/outer first; NULL where absent */
    double rows_estimate;
    double cost;
    uint32_t node_id; /* for EXPLAIN ANALYZE's counters; dense from 0, set by plan_resolve */
    bool is_paced;    /* see optimise/paced.h */
    const struct Fallback *fallback; /* fallback.h; may be NULL */
    union {
        ScanPlan scan;
        VirtualPlan virtual_table;
        struct {
            Expr *call;
            bool ordinality;
        } function; /* EXPR_FUNC with info->set */
        struct {
            uint32_t rows_count;
            ExprList *rows;
        } values;
        Batch batch; /* ROWS: any number of rows */
        struct {
            ExprList conditions;
        } filter;
        struct {
            ExprList exprs;
        } project; /* one per output column */
        JoinPlan join;
        AggregatePlan aggregate;
        struct {
            ExprList on;
        } distinct; /* empty: all columns */
        struct {
            SortKey *keys;
            uint32_t keys_count;
            uint32_t presorted;   /* the input is in the order of so many keys */
            bool has_sorted_arms; /* of the union below it; see plan_merges_arms */
            Expr *limit, *offset;
        } sort; /* limit: top-N, may be NULL */
        struct {
            Expr *limit, *offset;
            bool with_ties;
            bool is_barrier;    /* OFFSET 0, which leakproof conditions pass */
            bool drops_repeats; /* above SETOP_HEAD; it has ties and keys, but no count */
            bool counts_groups; /* with ties: rows with equal keys count as one */
            SortKey *keys;
            uint32_t keys_count;
        } limit;
        struct {
            SetOp op;
            bool of_partitions;
            bool is_merged; /* each arm is in the order of a sort above */
            bool picks_one; /* the guards of its partitions hold for at most one */
            uint32_t work;  /* SETOP_ATTEMPT: in the units of exec/budget.h */
            Expr *guard;    /* follows from each of theirs; may be NULL */
        } setop;            /* columns match by position */
        struct {
            uint32_t id;
            const char *name; /* for EXPLAIN */
            bool distinct;    /* RECURSIVE: UNION, rows seen before are dropped; else UNION ALL */
            bool unread;      /* a modification that nobody refers to: done after the user's own */
            bool may_inline;  /* CTE: only its several readers kept the binder from doing so */
        } cte;                /* CTE, CTE_REF, RECURSIVE; a ref's columns match by position */
        WindowPlan window;
        ExchangePlan exchange;
        struct {
            ExprList exprs;
        } project_set;
        ModifyPlan modify;
        struct {
            const Table **tables;
            ColumnId *keys;
            uint32_t count;
            RowLock mode;
            bool nowait, skip_locked;
            struct Recheck *recheck; /* recheck.h; NULL: the statement runs again instead */
        } lock_rows;
    };
};

typedef ARRAY(struct CursorKey) CursorKeys; /* cursor_key.h */

/* A finished statement: what a plan cache keeps. Lives in its own scope. */
typedef struct PlannedStatement {
    Scope *scope;
    Plan *plan;
    uint32_t result_columns_count; /* the client's: the first columns of the plan's output */
    bool returns_rows;             /* SELECT or RETURNING, also of no columns */
    PlanColumn *result_columns;    /* types as reported (typmod -1 where PostgreSQL says -1) */
    Oid *result_tables;            /* origin table oid and attnum, 0 if none */
    int16_t *result_attnums;
    Oid *result_domains;    /* 0: none; NULL if no column has one */
    Oid *result_collations; /* 0: the default; NULL if no column has another */
    uint32_t params_count;
    SqlType *params;
    CursorKeys cursor_keys;  /* the tables whose row keys follow the client's columns */
    bool reads_only;         /* no MODIFY, no locking, no volatile function that writes */
    bool is_short;           /* point or small range access: may run on the loop thread */
    bool is_small;           /* the same, except that it may wait for shards */
    bool is_cheap;           /* by estimate only: may start there, with a budget */
    bool no_fast_paths;      /* dbaspot.fast_paths is off */
    bool authorized;         /* privileges were checked; the executor refuses the plan otherwise */
    bool is_outline;         /* only describes the statement: see partition_survey.h */
    bool runs_routines;      /* calls user-defined code or fires triggers */
    bool waits_in_place;     /* for row locks, instead of running again */
    bool reads_outside;      /* files or servers, as they were described for this one execution */
    bool reads_incremental;  /* an incremental view is among its tables */
    bool reads_materialized; /* a materialized view is; REFRESH can replace it despite the lock */
    bool uses_statistics;    /* others might give another plan */
    const struct RoutineCall *procedure; /* of CALL; the plan computes its arguments */
    const struct PlanTraits *traits;     /* see statement_traits; may be NULL */
    uint64_t catalog_version;            /* in which it was made */
    DatabaseVersion database_version;    /* see validity.h */
    Timestamp catalog_ts, snapshot_ts;   /* see plan_suits_snapshot */
    const Table *last_filled; /* the scanned table that was rewritten last; may be NULL */
    uint64_t joins_tried;     /* while it was planned */
    ColumnId columns_next;    /* the first ColumnId that no node uses yet */
    uint32_t nodes_count;     /* with those of subqueries: each node_id is below it */
    Oid *tables;              /* tables touched: to lock */
    TableLock *table_modes;
    RowOrder row_order;
    uint32_t tables_count;
} PlannedStatement;
/* Whether the statement may bypass exec_run. Every fast path asks this before it looks at the
 * plan's shape. */
static inline bool plan_allows_fast_path(const PlannedStatement *statement)
{
    return statement->authorized && !statement->runs_routines && !statement->no_fast_paths &&
           !(statement->plan->kind == PLAN_MODIFY && statement->plan->modify.routing);
}

Plan *plan_new(Scope *scope, PlanKind kind, uint32_t columns_count);
SqlType *plan_column_types(Scope *scope, const Plan *plan);
/* Ids of columns used from outside: those in the subtree's expressions that no node in it makes. */
typedef ARRAY(ColumnId) ColumnList;
void plan_outer_columns(Scope *scope, const Plan *plan, ColumnList *out);
/* Calls visit for each expression the node itself holds (not its children's, not inside nested
   subqueries' plans); visit may replace it. */
void plan_each_expr(Plan *plan, void (*visit)(void *arg, Expr **expr), void *arg);
void plan_each_guard(ScanPlan *scan, void (*visit)(void *arg, Expr **expr), void *arg);
void plan_each_bound(ScanPlan *scan, void (*visit)(void *arg, Expr **expr), void *arg);
/* Gives every EXPR_COLUMN its slot (in a private copy of the expression) and every node, with those
   of subqueries, its id; returns their number in *nodes_count (may be NULL).
   - A join's conditions and residual see left columns then right ones, left_keys and right_keys one
     side's; a MODIFY's expressions see its child's columns, but an ON CONFLICT's new_row and where
     the existing row's columns and stamp, then the excluded row's columns.
   - Below a JOIN_INDEX, a scan's bounds see the left side's columns: slots in the left's batch.
   - Columns of an enclosing query keep slot -1: they are found by id in the current outer row.
   Fails (E_INTERNAL) if a column is made nowhere: a broken rewrite. */
Status plan_resolve(Ctx *ctx, Scope *scope, Plan *plan, uint32_t *nodes_count);

#endif
