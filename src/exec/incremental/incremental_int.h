// SPDX-License-Identifier: Apache-2.0
//
// One run of view maintenance, shared by the files of this folder. README.md describes the keys of
// the state relation.
#ifndef DBASPOT_EXEC_INCREMENTAL_INCREMENTAL_INT_H
#define DBASPOT_EXEC_INCREMENTAL_INCREMENTAL_INT_H

#include "base/bytes.h"
#include "base/map.h"
#include "catalog/incremental/incremental.h"
#include "exec/incremental/incremental.h"

#define INCREMENTAL_SCANS_MAX   16
#define INCREMENTAL_SOURCES_MAX 64

/* The first byte of a key in the state relation. A rebuild erases those below STATE_LOG. */
enum {
    STATE_DISTINCT = 'd',
    STATE_GROUP = 'g',
    STATE_MATCHES = 'j',
    STATE_LOG = 'l',
    STATE_META = 'm'
};

/* The view's query, bound but not optimised. Only copies of it are run. */
typedef struct ViewQuery {
    BindEnv bind;
    PlannedStatement statement;
    Plan *aggregate; /* NULL: the view has none */
} ViewQuery;

/* A partition with rows of its own, of a partitioned source. */
typedef struct Leaf {
    const Table *table;
    uint32_t source;
    uint32_t links; /* a hash that changes if it, or a table above it, is attached again */
    bool is_new;    /* the stored rows know nothing of it */
} Leaf;

/* One summand of a node's change: its plan, with some inputs replaced by signed rows. Nodes without
   a Term are left as they are. */
typedef struct Term {
    const Plan *node; /* the highest join, or else the replaced node */
    bool is_negated;
    const Batch *rows; /* in place of a node that is no join: its columns, then a tag */
    JoinType type;     /* of a join, in place of its own */
    const struct Term *sides[2];
    const struct Padding *padding; /* in place of one side of an outer join; may be NULL */
} Term;
typedef ARRAY(const Term *) Terms;

/* An outer join's conditions, as seen from a side whose rows it keeps without a match. */
typedef struct OuterSide {
    uint32_t kept;       /* 0: left, 1: right */
    ExprList own;        /* conditions on the kept side alone */
    ExprList others;     /* conditions on the other side alone */
    ExprList equalities; /* between the sides */
    ExprList keys;       /* their operands from the other side */
} OuterSide;

/* The join keys that have lost their last match, or (with the tag) have found their first. */
typedef struct Padding {
    OuterSide side;
    Batch keys;
} Padding;

typedef struct Maintenance {
    Ctx *ctx;
    Scope *scope;
    Scope *scratch; /* reset after each batch */
    ExecEnv env;    /* its snapshot hides the writes of this run */
    const Table *view;
    RelationId state;
    Relations sources;
    uint64_t partitioned; /* a bit for each such source */
    ARRAY(Leaf) leaves;
    bool has_new_leaves;
    const SnapshotOverlay *lagging; /* of the sources that are incremental views; may be NULL */
    ChangeLog *readers;             /* in a fold, of the views that read this one; may be NULL */
    WriteSet *overlay;              /* takes the writes; NULL: the transaction does */
    bool keeps_state; /* the states are written too, since later changes will need them */
    Timestamp floor;  /* no log entry has a lower stamp */
    /* The entries to apply, and a snapshot without overlays to read them. */
    KeyRange log;
    const Snapshot *log_snapshot;
    uint64_t last_row_id;
    bool rebuilds;      /* the view is computed from its tables alone */
    bool is_on_loop;    /* on an event loop: more than a little work raises STATUS_TO_POOL */
    const Plan *reader; /* a scan whose filters tell which groups matter; NULL: all do */
    ViewQuery shape;
    /* What the terms compute: the aggregate's input, or else the view's rows. */
    const Plan *input;
    ExprList outputs;
    RowCodec *codec;
    StrBuf key, value;
    StrMap *changes; /* by group key or by row */
    struct Groups *groups;
    struct Tallies *tallies;
} Maintenance;

// --- maintain.c ---------------------------------------------------------------------------------

/* `overlays` has those of the view's sources, if they need any. */
Status maintenance_open(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                        const SnapshotOverlay *overlays, Maintenance *m, bool *is_behind);
/* Applies m->log, or rebuilds the view and sets m->rebuilds. */
Status maintenance_run(Maintenance *m);

// --- signature.c --------------------------------------------------------------------------------

/* Lists m->sources and m->leaves. */
void signature_open(Maintenance *m);
void signature_append(const Maintenance *m, StrBuf *out);
/* Whether stored rows with this signature can be brought up to date. Marks the new leaves. */
bool signature_accept(Maintenance *m, Str stored);
/* NULL if the source is an ordinary view. */
const Table *source_table(const Maintenance *m, uint32_t source);
bool source_is_partitioned(const Maintenance *m, uint32_t source);
/* The key of a leaf in a U64Map. */
static inline uint64_t leaf_key(uint32_t source, RelationId relation)
{
    return (uint64_t)source << 32 | relation;
}

// --- change_log.c -------------------------------------------------------------------------------

KeyRange change_log_range(Scope *scope, Timestamp floor);
/* The entries that the transaction has written so far. */
KeyRange change_log_own_range(Scope *scope, Txn *txn);
typedef ARRAY(uint32_t) Positions;
#define LOG_LONG_VALUE 255
/* Makes the entries for `table`, which is the source or one of its partitions. */
ChangeLog *change_log_of_source(Scope *scope, const Table *view, const Relations *sources,
                                uint32_t source, const Table *table);
/* The positions in that table of the columns that entries hold. */
Positions change_log_columns(const ChangeLog *log);
/* An entry for the rows from *row on, which it advances; empty if they need none. It lasts until
   the next call. */
Str change_log_entry(const ChangeLog *log, ModifyKind kind, const Batch *rows, uint32_t *row);
/* Two versions of a view's row, of which one may lack a pointer, as change_log_add takes them. */
Status change_log_decode(Ctx *ctx, Scope *scope, const RowCodec *codec, Str old, Str row,
                         ModifyKind *kind, Batch *out);
/* The value as bytes that are equal for identical values. May clear padding in the datum. */
Str incremental_value_bytes(Datum *value);
void incremental_set_value(Scope *scope, Vector *v, uint32_t rows, uint32_t row,
                           const Datum *value);
Status incremental_corrupt(Ctx *ctx);

// --- changes.c ----------------------------------------------------------------------------------

/* Reads everything in which the sources differ from what the stored rows were computed from. */
typedef struct Changes Changes;
Status changes_open(Maintenance *m, Changes **out);
/* Reads about `bytes_max`. deltas[source number] gets the table's columns, a NULL tableoid if it is
   partitioned, and a tag that is true for a removed row. */
Status changes_read(Changes *self, Scope *scope, size_t bytes_max, Batch *deltas, bool *is_last);

// --- terms.c, outer_join.c ----------------------------------------------------------------------

/* The terms whose sum is the change of m->input. 54000 if a rebuild is the better way. */
Status terms_of_changes(Maintenance *m, Scope *scope, const Batch *deltas, Terms *out);
/* A bit for each place where the query reads a source that has changes. */
uint32_t terms_changed_scans(const Maintenance *m, const Batch *deltas);
/* For a rebuild: counts the matches of all outer joins. */
Status terms_count_all_matches(Maintenance *m);
/* 1 or -1 for each row of a term's result, whose tags follow `width` columns. In m->scratch. */
int8_t *term_signs(Maintenance *m, const Term *term, const Batch *batch, uint32_t width);

/* False if a condition relates the sides other than by equality, or could fail. */
bool outer_side_find(Scope *scope, const Plan *join, uint32_t kept, OuterSide *out);
/* Adds the terms of the other side to the counts of matches. `number` identifies the join. With
   `out`, which may be NULL, lists the keys whose counts have reached or left zero. */
Status outer_side_count(Maintenance *m, const Plan *join, uint32_t number, const OuterSide *side,
                        const Terms *terms, Scope *scope, Batch *out);

// --- tallies.c ----------------------------------------------------------------------------------

void tallies_open(Maintenance *m);
/* Adds `sign` to the count whose key is in m->key. *change is 1 if the count has become positive,
   -1 if it has ceased to be, else 0. */
Status tally_add(Maintenance *m, int sign, int *change);
Status tallies_finish(Maintenance *m);

// --- view_query.c, variant.c --------------------------------------------------------------------

Status view_query_bind(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                       ViewQuery *out);
/* The table whose rows the node gives: it is a scan, or all of a partitioned table. Else 0. */
Oid view_query_table_of(const Catalog *catalog, Scope *scope, const Plan *node);
static inline Expr *column_reference(Scope *scope, const PlanColumn *column)
{
    return expr_column(scope, column->id, column->type, column->name);
}
/* References to the view's columns in the output of the whole query. */
ExprList view_query_columns(Scope *scope, const ViewQuery *query);

/* `plan` with a filter on top, if there are conditions. */
const Plan *variant_filter(Scope *scope, const Plan *plan, ExprList conditions);
/* Runs a plan made of nodes of m->shape, changed as `term` (may be NULL) says. Gives the outputs,
   followed by the tags. */
Status variant_run(Maintenance *m, const Plan *plan, const Term *term, ExprList outputs,
                   const ExecSink *sink);

// --- view_store.c -------------------------------------------------------------------------------

/* Replaces m->key, but for its first byte, by its SHA-256 if it is long. */
Status view_store_shorten_key(Maintenance *m);
/* A value without a pointer deletes the key. */
Status view_store_write(Maintenance *m, RelationId relation, Str key, Str value);
Status view_store_erase(Maintenance *m, RelationId relation, KeyRange range);
/* Decodes all columns of an incremental view. */
RowCodec *view_store_codec(Scope *scope, const Table *view);
/* Encodes the view's columns of a batch, in m->scratch. */
Status view_store_encode(Maintenance *m, const Batch *batch, Str **out);
Status view_store_get(Maintenance *m, uint64_t row_id, Str *out);
/* Changes a row and its index entries; either version may lack a pointer. */
Status view_store_replace(Maintenance *m, uint64_t row_id, Str old, Str row);

// --- wanted_groups.c ----------------------------------------------------------------------------

/* The statement's scan of the view, if it can be Maintenance.reader; else NULL. */
const Plan *wanted_groups_scan(const PlannedStatement *statement, const Table *view);
/* Sets the sign to 0 for the rows of the aggregate's input whose groups m->reader discards. */
Status wanted_groups_select(Maintenance *m, const Batch *batch, int8_t *signs);

// --- plain_rows.c, groups.c: views without and with aggregation ---------------------------------

/* signs[row] is 1 for an added row and -1 for a removed one. */
Status plain_rows_add(Maintenance *m, const Batch *batch, const int8_t *signs);
Status plain_rows_finish(Maintenance *m);
/* Sets m->input and m->outputs. */
Status groups_open(Maintenance *m);
/* Rows with the sign 0 are skipped. */
Status groups_add(Maintenance *m, const Batch *batch, const int8_t *signs);
Status groups_finish(Maintenance *m);

#endif
