// SPDX-License-Identifier: Apache-2.0
//
// What the binder's files share. A Binder serves one statement; a Level is one SELECT (or other
// statement) being bound: its FROM items, its aggregates, the clause under work. Levels form a
// chain outwards: names that a level does not know are looked up further out, which makes
// correlation. One thread; everything lives in the statement's scope.
#ifndef DBASPOT_SQL_BIND_BIND_INT_H
#define DBASPOT_SQL_BIND_BIND_INT_H

#include "catalog/system_views.h"
#include "sql/bind/clause.h"
#include "sql/sql.h"
#include "types/cast.h"

/* Nested expressions, queries and views. */
#define BIND_DEPTH_MAX    1500
/* Nodes that may be bound a second time because a construct repeats its operand (x BETWEEN …). */
#define BIND_REPEATED_MAX 1000000
/* Views inside views. */
#define BIND_VIEWS_MAX    64

typedef struct Level Level;
typedef struct Cte Cte;

/* What is known of a ColumnId. */
typedef struct ColumnInfo {
    Level *level; /* who made it: decides which references are outer ones */
    Oid table;    /* origin, 0 none */
    int16_t attnum;
    bool computed; /* an aggregate's or set-returning function's result: not subject to grouping */
    const Expr *source; /* what computes it, for bind_row_shape; may be NULL */
    Oid collation;
    Oid domain;                /* types/bind_domain_of.h */
    const struct Access *read; /* what any reference to it needs; may be NULL */
    bool is_named;             /* the statement itself refers to it */
} ColumnInfo;

typedef struct RangeColumn {
    Str name;
    Expr *expr; /* what a reference gives (copied): a column, or a FULL JOIN's merged COALESCE */
    Oid view;   /* through which a table is changed: privileges on it count, not on the table */
    bool skips_star; /* it can only be named */
    int16_t view_attnum;
    uint32_t dropped_before; /* columns just before it, dropped since the view was made */
    Expr *origin;            /* of OLD and NEW: what `expr` gives where the row exists; else NULL */
} RangeColumn;

/* One name in FROM. A join has its own, with the columns that are seen without a table's name. */
typedef struct RangeItem {
    Str name;       /* alias or table name; absent for joins and subselects without alias */
    Str schema;     /* of a table without alias: s.t.c */
    Str table_name; /* the table's own name, for hints */
    uint32_t columns_count;
    RangeColumn *columns;
    uint32_t
        later_count; /* columns after those, added since the view was made: only in whole rows */
    uint32_t dropped_last; /* as RangeColumn.dropped_before, after the last column */
    bool rel_visible;
    bool is_scalar; /* a function's one value: the item's name alone means it, not a row */
    bool cols_visible;
    bool lateral_ok;    /* false: left side of a RIGHT or FULL JOIN, seen from its right side */
    bool nullable;      /* on the nullable side of an outer join */
    const Table *table; /* a plain table, else NULL */
    Plan *scan;         /* its scan */
    Expr *tableoid;     /* of a system view or partitioned table, else NULL */
    Expr *catalog_xmin; /* of a system catalog, if the statement may use system columns */
    Expr *xmax;         /* in RETURNING of an upsert, else NULL */
    ColumnId key;       /* the row's key column, 0 if the scan does not give it */
    ColumnId stamp;     /* likewise its stamp (catalog/row_stamp.h), which precedes the key */
    struct InheritedLock *lock; /* of a subquery or view under a locking clause */
    Oid row_type;               /* of a view or a function that returns a composite type, else 0 */
    bool is_join;
    bool is_subquery;
    bool working;     /* a recursion's own rows */
    int32_t location; /* of a recursive reference */
    Expr *exists;     /* of OLD and NEW: whether there is such a row; else NULL */
} RangeItem;

typedef struct AggEntry {
    Expr *agg;
    ColumnId id;
} AggEntry;

typedef struct SetEntry {
    Expr *call;
    ColumnId id;
} SetEntry;

/* A window as written, and bound when all clauses before it are. */
typedef struct Window {
    const AstWindowDef *ast;
    SortKey *partition, *order;
    uint32_t partition_count, order_count;
    WindowFrame frame;
} Window;

typedef struct WindowEntry {
    Expr *call;
    ColumnId id;
    uint32_t window;
} WindowEntry;

/* GROUPING(…): bound arguments. */
typedef struct GroupingEntry {
    ExprList args;
    ColumnId id;
    int32_t location;
} GroupingEntry;

struct Level {
    Level *up;
    Clause clause;
    ARRAY(RangeItem *) items;
    uint32_t visible_from; /* items before this one are hidden: a JOIN's ON sees the join only */
    bool in_from;          /* FROM is being bound: items are seen by LATERAL only */
    bool lateral;          /* … and the part under work is LATERAL */
    bool lateral_used;     /* some item was referenced while in_from */
    bool in_aggregate;     /* inside an aggregate's arguments */
    bool in_window;        /* inside a window function's arguments */
    bool no_sets;          /* inside CASE, COALESCE …: no set-returning function */
    const char *no_sets_words;
    bool is_single_row; /* of an INSERT's VALUES, which may then call set-returning functions */
    bool has_group_by;
    bool has_grouping_sets;
    bool want_keys;   /* scans give their rows' keys too: rows will be locked */
    bool want_stamps; /* and their stamps, although the statement does not mention xmin */
    AstList locking;
    AstNode *where; /* with the items that it filters, for excluding partitions */
    AstList filtered;
    const AstList *aliases;          /* the select list, while QUALIFY may use its names */
    struct InheritedLock *inherited; /* an enclosing query locks this one's rows */
    ARRAY(AggEntry) aggs;
    ARRAY(SetEntry) sets;
    ARRAY(GroupingEntry) groupings;
    ARRAY(WindowEntry) window_calls;
    ARRAY(Window) windows;
    ARRAY(struct SublinkEntry) sublinks; /* that a later clause may repeat (bind_subquery.c) */
    Cte *ctes;                           /* newest first */
    ARRAY(Plan *) joins;                 /* of FROM, children first */
    bool is_finished;                    /* its columns are seen from an enclosing query */
    bool joins_open; /* nothing is built on them yet, so they can get more columns */
};

/* A common table expression in sight. */
struct Cte {
    Cte *next;
    Str name;
    const AstCte *ast;
    uint32_t id;
    uint32_t columns_count;
    PlanColumn *columns; /* of the common plan; names after the column list */
    Str *names;
    bool *declared;
    uint32_t added_count; /* last columns of a working table that SEARCH and CYCLE add */
    Plan *plan;
    ARRAY(Plan *) refs;
    bool working; /* the working table of a recursion */
    const char
        *forbidden;    /* a reference is the error 42P19 with this format of one %s; NULL: fine */
    int32_t location;  /* of the error, where a reference is forbidden; -1: the reference's */
    bool modifies;     /* a data-modifying statement */
    bool in_sublink;   /* referenced from a subquery, which may run often */
    uint32_t sublinks; /* Binder.sublinks where it was made: deeper is 42P19, if working */
};

/* What the statement does with a relation, and in whose name: views act for their owners. */
typedef struct Access {
    Oid relation;
    Oid role;
    uint32_t privileges; /* catalog/acl.h */
    int attnum;          /* 0: any column; -1: the whole relation */
} Access;

/* The text does not show the name of (SELECT * ...), which is that of the subquery's column. */
typedef struct StarName {
    const AstSublink *sublink;
    const char *name;
} StarName;

typedef struct Binder {
    Ctx *ctx;
    Scope *scope;
    BindEnv *env;
    ARRAY(ColumnInfo) ids; /* by ColumnId; [0] unused */
    uint32_t ctes_next;
    uint32_t depth;
    uint64_t nodes_bound;
    uint32_t sources_bound; /* items of FROM that contain no others */
    uint64_t nodes_repeated;
    uint32_t views_depth;
    const View *view;            /* whose text is being bound: it knows what its names mean */
    uint32_t sublinks;           /* subqueries in expressions around the work */
    const AstNode *exists_query; /* that of the innermost of them, if it is an EXISTS */
    struct StarName *star_name;  /* of the target that is being bound; may be NULL */
    bool in_with;                /* a common table expression is being bound */
    Cte *ctes_around;            /* what a data-modifying one may refer to */
    bool stored; /* the tree comes from the catalog: its locations mean nothing to the client */
    uint32_t stored_depth;           /* stored texts entered from the tree that was given */
    struct InheritedLock *next_lock; /* for the query that is bound next */
    bool writes;
    bool changes_rows; /* the statement has an UPDATE, DELETE or MERGE, even if not yet bound */
    bool runs_routines, reads_outside;
    CursorKeys cursor_keys;
    uint32_t aggregates_depth; /* of any level, around what is being bound */
    bool keeps_calls;          /* no inlining */
    bool is_expression;        /* for sql_bind_expr */
    const struct RoutineCall *procedure;
    /* The routine's call that was bound last, and the name of its only OUT parameter or NULL. */
    const AstFuncCall *last_call;
    const char *last_output;
    bool collated; /* the default is an ICU collation, or another collation has been seen */
    uint32_t collates_bound; /* COLLATE clauses to which expr/strict.h applies */
    ARRAY(Oid) tables;
    ARRAY(TableLock) table_modes;
    ARRAY(uint32_t) table_depths; /* the fewest views through which each is reached */
    Oid role;                     /* whose privileges are asked for */
    ARRAY(Access) accesses;
    const struct PolicyFrame *policies;
    struct PartitionSurvey *survey; /* plan/partition_survey.h; may be NULL */
    struct KnownView *known_view;   /* partition/partition.h; of the view that is being bound */
    const Expr *merge_action;       /* in the RETURNING list of MERGE, else NULL */
} Binder;

typedef struct BoundColumn {
    Str name;
    ColumnId id;
    SqlType type;
    bool declared;          /* the typmod is reported to the client */
    int32_t location;       /* of what it was made from, for errors */
    Oid explicit_collation; /* of the target's COLLATE clause; else 0 */
} BoundColumn;

/* A bound query: exactly these columns, in this order. */
typedef struct BoundQuery {
    Plan *plan;
    uint32_t columns_count;
    BoundColumn *columns;
} BoundQuery;

// --- errors (bind.c) ---------------------------------------------------------------------------

/* Sets the position of the error just raised. */
void bind_position(Binder *b, int32_t location);
/* Passes `st` on with a position, if it is an error. */
Status bind_at(Binder *b, int32_t location, Status st);
Status bind_enter(Binder *b, int32_t location);
static inline void bind_leave(Binder *b)
{
    b->depth--;
}

#define BIND_FAIL(b, location, status, ...)                \
    do {                                                   \
        st = error_raise((b)->ctx, (status), __VA_ARGS__); \
        bind_position((b), (location));                    \
        goto done;                                         \
    } while (0)

/* 0A000 "… is not supported" naming the feature. */
Status bind_unsupported(Binder *b, int32_t location, const char *feature);
/* "integer", for messages. */
const char *bind_type_name(Binder *b, Oid oid);
const char *bind_c(Binder *b, Str text);
#define STR_ARGS(text) (int)(text).len, (text).ptr

// --- columns and levels (bind_scope.c) ---------------------------------------------------------

void level_init(Level *level, Level *up);
ColumnId bind_new_column(Binder *b, Level *level);
ColumnInfo *bind_column_info(Binder *b, ColumnId id);
/* "alias.column", quoted where needed. */
const char *bind_qualified_name(Binder *b, Str item, Str column);
RangeItem *bind_add_item(Binder *b, Level *level, Str name, uint32_t columns_count);
/* 42712 if the name is taken among the visible items from `first` on. */
Status bind_check_duplicate_names(Binder *b, Level *level, uint32_t first, int32_t location);
/* AS t(a, b): renames. `words` says "table" or "join expression"… for 42P10. */
Status bind_apply_alias(Binder *b, RangeItem *item, const AstAlias *alias, int32_t location);
Status bind_column_ref(Binder *b, Level *level, const AstColumnRef *ref, Expr **out);
/* The item that t or s.t names; NULL if there is none in sight. */
Status bind_find_item(Binder *b, Level *level, Str schema, Str name, int32_t location,
                      RangeItem **out);
/* 42P01 missing FROM-clause entry, or an invalid reference to one. */
Status bind_missing_item(Binder *b, Level *level, Str name, int32_t location);
/* A reference to the item's column, to be changed freely. */
Expr *bind_range_ref(Binder *b, const RangeColumn *column, int32_t location);
/* An unqualified name among the level's own items only; NULL if there is none. */
Status bind_find_column_here(Binder *b, Level *level, Str name, int32_t location, Expr **out);

/* True if the expression uses the result of one of the level's set-returning calls. */
bool bind_uses_set(const Level *level, Expr *expr);
/* True if the node is one of the level's aggregates or GROUPING calls, or a subquery with one. */
bool bind_reads_aggregate(const Level *level, const Expr *node);

/* What the view under work says of a name in its text; NULL if it says nothing. */
const ViewSource *bind_view_source(const Binder *b, const AstName *name);
/* 42501 without USAGE. */
Status bind_check_schema(Binder *b, const Schema *schema);

#endif
