// SPDX-License-Identifier: Apache-2.0
//
// The optimiser's own words: the state of one statement's optimisation and the passes over its
// plan. Plans are changed in place (they belong to the statement being planned); expressions are
// shared, so who changes one copies it first; catalog objects are only read. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_OPTIMISE_INT_H
#define DBASPOT_SQL_OPTIMISE_OPTIMISE_INT_H

#include "base/map.h"
#include "catalog/statistics.h"
#include "sql/plan/idset.h"
#include "sql/plan/verify.h"
#include "sql/sql.h"

/* Deeper plans and expressions are refused: passes recurse over both. */
#define OPTIMISE_DEPTH_MAX 3000

// --- the statement's state ---

typedef struct Optimiser {
    Ctx *ctx;
    Scope *scope;
    const BindEnv *env;
    Storage *storage;
    PlannedStatement *statement;
    PlanOutput bound;
    ColumnId column_next; /* ids below are in use */
    uint32_t cte_next;
    /* By ColumnId; NULL: not a table's column. */
    ARRAY(const struct ColumnOrigin *) origins;
    U64Map *tables;           /* oid -> TableSize * */
    U64Map *ctes;             /* id -> Plan * that is materialised */
    U64Map *done;             /* a subquery's Plan * -> the Expr * that it was planned for */
    U64Map *tried;            /* Expr * -> SampleShare * */
    U64Map *distributed;      /* subqueries' plans; NULL: the statement reaches no shard */
    U64Map *keys;             /* a scan's first ColumnId -> its KeyInfo array */
    U64Map *joins;            /* Plan * -> JoinChoice * */
    U64Map *listed;           /* see list_add_once; NULL until a list is long */
    U64Map *run_once;         /* subqueries' plans that clones share; may be NULL */
    IdSet referenced;         /* columns that some expression reads */
    IdSet two_valued;         /* marks whose UNKNOWN counts as false */
    const Table *unpopulated; /* a materialized view without data that the plan still scans */
    uint32_t trials;          /* subtrees planned once more, to compare costs */
    double page_rows;         /* while unnesting: the LIMIT above the node; 0: none */
    bool is_repeated;         /* likewise: the node runs for each outer row or recursive step */
    bool has_limit, may_change_settings; /* of the statement as it was bound */
    bool has_subquery;                   /* likewise; a LATERAL item counts */
    bool has_outer_join;                 /* likewise */
    bool hides_statistics;               /* of some table, for its policies */
    bool has_guards;                     /* some partition is pruned at run time */
    const char *broken; /* the first invariant that a rewrite found broken; NULL: none */
} Optimiser;

/* Returns `holds`. If it is false, the statement fails with XX000 when the current pass ends. */
bool optimiser_expect(Optimiser *o, bool holds, const char *invariant);

static inline bool paths_are_off(const Optimiser *o)
{
    return o->env->planner.fast_paths == FAST_PATHS_OFF;
}

static inline bool paths_are_forced(const Optimiser *o)
{
    return o->env->planner.fast_paths == FAST_PATHS_FORCE && !o->env->planner.as_written;
}

// --- expressions (predicate.c) ---

/* Which comparison an expression is: an operator call with two arguments. */
CompareOp predicate_compare(const Expr *expr);
bool expr_is_column(const Expr *expr, ColumnId id);
bool expr_is_true(const Expr *expr);
/* Constant false or NULL: as a condition it lets nothing pass. */
bool expr_is_false(const Expr *expr);
/* Volatile, other than through uncorrelated subqueries, which run once. */
bool expr_varies(const Expr *expr);
/* Without the casts that keep every value and its order. */
const Expr *expr_uncast(const Expr *expr);
void list_append(Scope *scope, ExprList *to, const ExprList *from);
/* NULL if the plan does not make the column. */
const PlanColumn *plan_column(const Plan *plan, ColumnId id);
Plan *plan_over(Scope *scope, PlanKind kind, Plan *child);
/* `plan` itself, or a filter over it. */
Plan *plan_filter(Scope *scope, Plan *child, const ExprList *conditions);
/* A projection of the columns in `keep`, in the child's order. */
Plan *plan_narrow(Scope *scope, Plan *child, const IdSet *keep);
Expr *plan_column_expr(Scope *scope, const PlanColumn *column);

bool list_has(const ExprList *list, const Expr *expr);
/* Appends the expression unless it repeats one. In a long list, it finds only those that it has
   appended itself. */
void list_add_once(Optimiser *o, ExprList *list, Expr *expr);
/* Simplified, in a copy (simplify.c). Also right where UNKNOWN and false differ. */
Expr *simplify(Optimiser *o, const Expr *expr);
/* No row of the plan passes: a plan without rows of the same columns. */
Plan *plan_empty(Scope *scope, const Plan *plan);
bool plan_is_empty(const Plan *plan);

// --- copies of plans (clone.c) ---

ColumnId column_new(Optimiser *o);
/* A deep copy whose columns all have new ids; `map` (from old id to new id as pointers) may be
 * NULL.
 */
Plan *plan_clone(Optimiser *o, const Plan *plan, U64Map *map);
/* The same plan, ids included, in nodes of its own. */
Plan *plan_copy(Optimiser *o, const Plan *plan);
/* Gives the subquery a clone of its plan. */
void subquery_clone_plan(Optimiser *o, Expr *subquery);
/* Notes anew which columns a subquery takes from outside, after its plan has changed. */
void subquery_renew_outer(Optimiser *o, Expr *subquery);
/* Columns replaced by expressions: `map` from id to Expr *; the others stay. Also inside nested
   subqueries' plans. */
Expr *expr_substitute(Optimiser *o, const Expr *expr, const U64Map *map);
void list_substitute(Optimiser *o, ExprList *list, const U64Map *map);

// --- guards of computed columns (guarded_columns.c) ---

/* Whether the node computes a column that can fail or is costly. */
bool guarded_columns_may_come_from(const Plan *node);
/* In the bound plan, computes such columns behind the CASE or FILTER that guards them. */
void guarded_columns_expand(Optimiser *o);

// --- the first pass (normalise.c) ---

/* Expressions simplified, conditions as lists of conjuncts, RIGHT joins turned round, every
   subquery with a plan of its own. */
Status normalise(Optimiser *o, Plan **plan);
/* Calls visit for the plan slot of every subquery in the node's own expressions. */
typedef Status (*PlanVisit)(Optimiser *o, Plan **plan);
Status each_subquery(Optimiser *o, Plan *plan, PlanVisit visit);

// --- properties of plans (properties.c) ---

/* No two rows of the plan agree in these columns (NULLs equal each other). */
bool plan_is_unique(Optimiser *o, const Plan *plan, const IdSet *columns);
/* The same for those rows of a table that have no NULL in these columns, by a unique index. */
bool scan_is_unique_unless_null(const Plan *scan, const IdSet *columns);
/* At most one row. */
bool plan_is_single(Optimiser *o, const Plan *plan);
/* The value is never NULL in the plan's rows. */
bool expr_is_not_null(const Plan *plan, const Expr *expr);
/* A condition that is not true whenever all these columns are NULL. */
bool condition_rejects_nulls(Optimiser *o, const Expr *condition, const IdSet *columns);
/* a = b with `a` over the plan's columns only and `b` free of them; the sides, exchanged if need
   be. */
bool condition_separates(Optimiser *o, const Expr *condition, const IdSet *own, Expr **inner,
                         Expr **outer);

// --- subqueries become joins (unnest/) ---

typedef struct Pull {
    Optimiser *o;
    IdSet outer;    /* columns of the enclosing side */
    ExprList conds; /* pulled: over the plan's columns and outer ones */
} Pull;

bool plan_uses(Optimiser *o, const Plan *plan, const IdSet *columns);
bool expr_uses(Optimiser *o, const Expr *expr, const IdSet *columns);
/* Conditions with outer columns can all be taken out of the plan. `keyed`: they have to be
   equalities that separate, since something below groups rows. */
bool pull_is_possible(Pull *p, const Plan *plan, bool keyed);
/* Takes them out, into p->conds, in place; the plan gives the columns that they need. */
Plan *pull_conditions(Pull *p, Plan *plan);
/* Makes the inner sides of the pulled equalities groups of the aggregate. */
void pull_add_groups(Pull *p, Plan *aggregate, ExprList *conds);
/* A join's columns, from its children. */
void join_set_columns(Optimiser *o, Plan *join);
Status unnest(Optimiser *o, Plan **plan);

// --- estimates (estimate/) ---

typedef struct TableSize {
    double rows, bytes;
    double columnar; /* the share of rows that lie in columns */
    double paged;    /* of those, the share for which a lookup decodes pages of a file */
} TableSize;

typedef struct ColumnOrigin {
    const Plan *scan;                   /* tells two readings of one table apart */
    const Table *table;                 /* NULL: files */
    uint32_t position;                  /* in table->columns */
    const ColumnStatistics *statistics; /* NULL: never analysed */
    const TableSize *size;
    double distinct;    /* values in the table; a guess without statistics */
    double hidden_skew; /* under a policy: the commonest value's rows over the average's */
    bool unique;        /* a key of its own */
} ColumnOrigin;

const TableSize *table_size(Optimiser *o, const Table *table);
/* Walks the whole plan, subqueries too, and notes where columns come from. */
void origins_note(Optimiser *o, Plan *plan);
/* Adds the plan's columns to Optimiser.referenced. */
void columns_note_read(Optimiser *o, const Plan *plan);
/* NULL: the column is computed. */
const ColumnOrigin *column_origin(Optimiser *o, ColumnId id);
/* Distinct values of an expression among `rows` rows. */
double expr_distinct(Optimiser *o, const Expr *expr, double rows);

/* The share of rows that pass. */
double selectivity_of(Optimiser *o, const Expr *condition);
double selectivity_of_list(Optimiser *o, const ExprList *conditions);
/* Of a computed value under a policy, which is usually the session's tenant. One plan serves the
   average tenant and the largest, so it takes their geometric mean, in coarse steps. */
double tenant_share(const ColumnOrigin *origin);

/* What a condition does to the rows that ANALYZE kept of its table (sample.c). */
typedef struct SampleShare {
    uint32_t rows, hits; /* tried and passed */
    bool complete;       /* they are all the table's */
    bool *passes;        /* by row */
} SampleShare;

/* NULL: it cannot be tried. */
const SampleShare *sample_try(Optimiser *o, const Expr *condition);
/* The share by the sample; by `otherwise` where that says too little. */
double sample_correct(const SampleShare *share, double otherwise);
/* Several conditions on one table, which may go together. */
double sample_selectivity(Optimiser *o, const ExprList *conditions, double otherwise);

/* Costs are microseconds of one core, roughly. */
#define COST_SCAN_ROW        0.02
#define COST_SCAN_COLUMN     0.006
/* The same of tables that lie in columns, and how much dearer one row is there. */
#define COST_COLUMNAR_ROW    0.001
#define COST_COLUMNAR_COLUMN 0.001
#define COST_COLUMNAR_LOOKUP 2.0
#define COST_CONDITION       0.006
#define COST_LOOKUP          2.0 /* a row by its key */
#define COST_INDEX_ENTRY     0.3
#define COST_BUILD_ROW       0.06
#define COST_PROBE_ROW       0.03
#define COST_OUTPUT_ROW      0.01
#define COST_GROUP_ROW       0.06
#define COST_SORT_ROW        0.02 /* times log2(rows) */
#define COST_NESTED_PAIR     0.01
#define COST_NESTED_RUN      5.0  /* of starting a subplan for one row */
#define COST_FORCED          1e6  /* of the alternatives, when fast paths are forced */
#define COST_FRAGMENT        20.0 /* of starting one */
#define COST_REMOTE_ROW      1.0  /* of fetching a whole row or an index entry from a shard */

/* Rows and cost of the node, from its children's. */
void estimate_node(Optimiser *o, Plan *plan);
/* The cost until the plan has given this share of its rows: its start-up cost, and a part of the
 * rest. */
double estimate_partial_cost(const Plan *plan, double share);
/* Rows of a join of that many left and right rows. */
double estimate_join_rows(JoinType type, double left, double right, double selectivity);
double estimate_array_length(const Expr *array);
double estimate_groups(Optimiser *o, const ExprList *groups, double rows);

// --- pushing conditions down, ordering joins (push.c) ---

/* The plan with the conditions (over its columns) evaluated as early as can be, and its joins in
   their best order; the same columns in the same order. */
Status push_conditions(Optimiser *o, Plan **plan, const ExprList *conditions);
/* The same for what is no block of joins (push_leaf.c). */
Status push_leaf(Optimiser *o, Plan **plan, const ExprList *conditions);
/* Its children's columns match by position, so they must keep their order. */
bool plan_is_positional(const Plan *plan);
/* It reads only those columns of its children that its expressions name, or that it passes on. */
bool plan_names_its_inputs(const Plan *plan);
/* The plan with exactly these columns in this order (OPT-1). */
Plan *plan_shaped(Scope *scope, Plan *plan, const PlanColumn *columns, uint32_t count);

// --- physical choices (physical.c, join_keys.c) ---

/* How scans read, limits and sorts that become one, sorts that a key's order makes needless. */
void physical_plan(Optimiser *o, Plan **plan);
/* How many rows these let through, as far as it is known; 0: all. */
double wanted_rows(const Expr *limit, const Expr *offset);
/* The join tells UNKNOWN from false, for IN or NOT IN. A hash join does so only for its keys. */
bool join_is_three_valued(const Optimiser *o, const JoinPlan *join);
/* Splits conditions into hash keys and the rest, and settles the method. */
void join_choose_keys(Optimiser *o, Plan *join);

/* Both sides of an equality in one type, to be hashed. False if they have none. */
bool join_key_types(Optimiser *o, Expr **a, Expr **b);

// --- the passes in order (optimise.c) ---

/* As far as is needed to push conditions into all scans. The statement cannot be run afterwards.
   `storage` may be NULL. */
Status optimise_trial(Ctx *ctx, Scope *scope, const BindEnv *env, Storage *storage,
                      PlannedStatement *statement);

// --- columns that nobody reads (prune.c) ---

/* Takes away what is not needed. `exact`: the plan's columns stay as they are. */
Plan *prune(Optimiser *o, Plan *plan, const IdSet *need, bool exact);
/* The node without the partitions that its filters rule out. */
Plan *prune_partitions(Optimiser *o, Plan *plan);
/* Gives the unions of a finished plan their guards (partition_hull.c). */
void guard_unions(Optimiser *o, Plan *plan);

#endif
