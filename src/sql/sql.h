// SPDX-License-Identifier: Apache-2.0
//
// The room's face: text -> AST (parse/parse.h) -> bound plan (bind/bind.h) -> optimised plan
// (optimise/optimise.h). See the plan in plan/plan.h.
#ifndef DBASPOT_SQL_SQL_H
#define DBASPOT_SQL_SQL_H

#include "base/fast_paths.h"
#include "sql/ast.h"
#include "sql/plan/plan.h"
#include "types/io.h"

/* What a setting enable_... or a hint can tell the planner to avoid. */
typedef enum PlannerMethod {
    PLANNER_SEQ_SCAN = 1 << 0,
    PLANNER_INDEX_SCAN = 1 << 1,
    PLANNER_HASH_JOIN = 1 << 2,
    PLANNER_NESTED_LOOP = 1 << 3,
    PLANNER_PRUNING = 1 << 4,
    PLANNER_HINTS = 1 << 5,
} PlannerMethod;

/* What binding a statement may look at. */
/* Indexes that only EXPLAIN knows; see optimise/paths/hypothetical.h. */
typedef ARRAY(const Index *) HypotheticalIndexes;
#define RELATION_HYPOTHETICAL UINT32_MAX

typedef struct PlannerSettings {
    FastPaths fast_paths;
    uint32_t disabled;            /* bits of PlannerMethod */
    const struct Hints *hints;    /* of the statement (sql/hint/hints.h); may be NULL */
    uint32_t join_collapse_limit; /* JOINs of more relations keep their order; 0: none do */
    bool as_written;              /* not optimised */
    bool verifies;                /* the plan is checked after every rewrite */
    bool refuses_policies;        /* row_security is off */
    bool reads_past;              /* dbaspot.read_timestamp is in force */
    bool underestimates;          /* dbaspot.underestimate_filters */
    int32_t fragment_rows;        /* dbaspot.fragment_rows */
    uint32_t operator_kib;        /* its share of a tenant's or group's memory; 0: no limit */
    const HypotheticalIndexes *hypothetical; /* may be NULL */
} PlannerSettings;

typedef struct BindEnv {
    const Catalog *catalog;
    Oid database;
    Oid role;
    const Oid *search_path; /* schema oids in order, pg_catalog first unless named */
    uint32_t search_path_count;
    const TypeIoContext *io;
    const SessionInfo *session;
    Str text;              /* what the tree's locations count in: for error positions */
    Str running;           /* the client's statement; it lies in `text` if that is a script */
    SqlType *params;       /* known parameter types by position; OID_UNKNOWN: to be inferred */
    uint32_t params_count; /* grows while binding */
    uint32_t params_cap;
    const Oid *param_domains; /* of the first parameters, as PREPARE declared them; 0: none */
    uint32_t param_domains_count;
    PlannerSettings planner;
    const View *view; /* whose stored query is bound: names mean what they meant then */
    bool on_loop;     /* binding that would read files raises STATUS_TO_POOL instead */
    bool defines;     /* a definition is bound, without privilege checks: the plan cannot be run */
    /* Hears of each table, view or sequence that the statement itself names (those inside views are
       the views' affair), and of each of their columns that it reads by name or `*`, or assigns:
       what a definition depends on. Both are set, or neither. */
    void (*named)(void *arg, const AstName *name, const Object *object);
    void (*named_column)(void *arg, Oid relation, uint32_t column_id);
    void *named_arg;
    struct BindTrace *trace; /* NULL unless a definition is being resolved (stored/trace.h) */
    /* With a trace, names find only these of the users' routines and operators. NULL: all. */
    struct StoredReferences *callees;
    bool stored; /* the tree comes from the catalog */
    const struct Settings
        *server_settings; /* for literals that were stored unresolved; may be NULL */
    /* Inside a routine (bind/routine/routine.h). Without variable_refs, values become constants. */
    struct Variables *variables;
    struct VariableRefs *variable_refs;
    const struct TriggerFiring *trigger; /* whose transition tables are visible */
    uint32_t inline_depth;
    bool is_referential; /* the action of a foreign key, which no policy restricts */
    bool reads_rows;     /* with `defines`: the query will run, so partitions are expanded */
    bool filters_input;  /* the WHERE of COPY, whose rows have the tableoid of the named table */
    bool is_edge_user;   /* a client's session at an edge node */
    Oid edge_table;      /* at an edge: gets a row from the centre, which has checked it */
    bool is_applied;     /* a subscription's change; see nested_begin_change */
    bool routes_late;    /* for sql_bind_to_run: see RoutingNode.is_late */
    bool may_outline;    /* likewise: see plan/partition_survey.h */
    /* The snapshot that the plan will read at; 0 if that is taken after planning. */
    Timestamp snapshot_ts;
    struct ParseCache *parsed; /* stored/parse_cache.h; may be NULL */
    const Datum *param_values; /* for a plan that runs once, with these; else NULL */
} BindEnv;

/* SELECT, VALUES, INSERT, UPDATE, DELETE, and the queries inside EXPLAIN, COPY (…), CREATE TABLE
   AS: bound, unoptimised plan. REQUIRES: the tables named are resolved against env->catalog; the
   caller locks them afterwards. */
Status sql_bind(Ctx *ctx, Scope *scope, BindEnv *env, const AstNode *statement,
                PlannedStatement *out);
/* A scalar expression over a table's columns (defaults, CHECKs, index expressions): EXPR_COLUMN ids
   are 1 + position in table->columns, slots = position. `target`.oid 0: the expression's own type.
   (*out)->collation is that of the result. */
Status sql_bind_expr(Ctx *ctx, Scope *scope, BindEnv *env, const AstNode *expr, const Table *table,
                     SqlType target, Expr **out);
/* The value that INSERT gives a column that it leaves out: its default, its identity sequence's
   next value, or NULL. */
Status sql_bind_default(Ctx *ctx, Scope *scope, BindEnv *env, const Column *column, Expr **out);
/* A type as written: 42704 if there is none of that name, errors of its modifiers. A domain gives
   the type it rests on, and itself in *domain (else NULL). */
Status sql_bind_type(Ctx *ctx, Scope *scope, BindEnv *env, const AstTypeName *type, SqlType *out,
                     const UserType **domain);
/* Appends "schema." if the extension (NULL: none) is installed outside the search path. */
void sql_append_extension_schema(StrBuf *out, const BindEnv *env, const char *extension);
/* The collation `name` (0 if it is absent) for values of a type: 42704, 42804. */
Status sql_bind_collation(Ctx *ctx, Scope *scope, const BindEnv *env, const AstName *name, Oid type,
                          Oid *out);
/* As type_format, but users' types by their names. */
char *sql_type_format(const BindEnv *env, Scope *scope, SqlType type);
/* Rewrites, join order, access paths, methods; resolves slots. `threads` for costing. */
Status sql_optimise(Ctx *ctx, Scope *scope, const BindEnv *env, Storage *storage,
                    PlannedStatement *statement);
/* Evaluates an expression over a batch's rows (slots are its columns), or without columns (NULL:
   one row); the evaluator lies above this room and is given by exec at start. */
typedef Status (*ExprEvaluator)(Ctx *ctx, Scope *scope, const Expr *expr, const BindEnv *env,
                                const Batch *input, Vector *out);
void sql_set_evaluator(ExprEvaluator evaluator);
/* False: there is none, or it fails. */
bool sql_evaluate(Scope *scope, const BindEnv *env, const Expr *expr, const Batch *input,
                  Vector *out);
/* The constant that a constant expression (expr_is_constant) is; the expression itself if it is not
   one, or if its evaluation fails: then the failure shows only where a row needs the value. */
Expr *sql_fold(Scope *scope, const BindEnv *env, Expr *expr);

#endif
