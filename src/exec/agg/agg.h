// SPDX-License-Identifier: Apache-2.0
//
// What the files of aggregation share: the compiled list of aggregates, the stage, its states.
// Workers pre-aggregate into tables of their own and divert the rows of further groups to
// partitions (local_groups.h). The source merges and completes them a morsel at a time
// (agg_merge.c). Where the order of a group's rows matters, all rows are diverted, so that one
// worker sees the whole group. Aggregates with DISTINCT or ORDER BY only collect their input at
// first (agg_deferred.c): deferred ones. Those whose input is sorted are late ones.
#ifndef DBASPOT_EXEC_AGG_AGG_H
#define DBASPOT_EXEC_AGG_AGG_H

#include "exec/agg/agg_few.h"
#include "exec/agg/agg_parts.h"
#include "exec/eval/eval.h"
#include "exec/sorter.h"
#include "exec/spill.h"

#define AGG_ARGS_MAX 16

/* One aggregate call, shared. */
typedef struct AggItem {
    const Expr *expr;
    const AggInfo *info;
    SqlType *arg_types;
    uint32_t state_at; /* in the tuple's extra room */
    bool deferred;     /* DISTINCT or ordered */
    bool late;         /* deferred, and ordered */
    bool follows;      /* an earlier item fills the state … */
    int64_t shift;     /* … with values that are smaller by this */
    /* Of a late one. The columns are the address of the state, unless the stage is plain, and the
       arguments. If several workers sort, the last key is the position of the row's morsel. */
    SorterSpec sort;
    SqlType *distinct_types;        /* DISTINCT: of the keys and the arguments */
    const RowShape *distinct_shape; /* DISTINCT: these, partitioned by all of them … */
    const RowShape *grouped_shape;  /* … and by the keys alone */
    uint32_t *order_args;           /* DISTINCT: the argument each ORDER BY key is */
} AggItem;

typedef struct AggStage {
    Stage stage;
    Source source;
    const Plan *plan;
    uint32_t keys_count; /* group columns, and the set's number if there are grouping sets */
    SqlType *key_types;
    uint32_t items_count;
    AggItem *items;
    uint32_t states_bytes;
    bool plain;          /* one group, always there */
    uint32_t widest_set; /* the grouping set that the others are made of; their number: none is */
    bool has_deferred, has_late;
    bool groups_deferred; /* each row's group comes with the rows that a deferred item keeps */
    bool has_sorted_keys; /* for agg_table_find_sorted */
    bool has_ordered_set; /* its states grow with each row */
    bool diverts_all;     /* no row is aggregated before it is partitioned */
    bool is_serial;       /* only the calling thread gets rows */
    /* Diverted rows are the keys, then the child's columns that the aggregates read. */
    const RowShape *shape; /* NULL: none are diverted */
    uint32_t *diverted_slots;
    uint32_t diverted_count;
    /* The result: */
    AggParts parts;
    Tuple one; /* plain */
    Stage *to;
} AggStage;

/* Of one worker. */
typedef struct AggState {
    Worker *worker;
    Scope *scope; /* of the groups, and of what the items collect */
    Eval **groups;
    Eval ***args;
    Eval **filters;         /* by item, NULL: none */
    struct AggWhen **whens; /* by item, NULL: it is no conditional sum */
    Eval ***orders;         /* by item: ORDER BY keys */
    AggCall *calls;         /* by item */
    AggTable *table;        /* NULL: plain */
    LocalGroups local;      /* of that table */
    Tuple one;              /* plain */
    AggGroups *few;         /* of a batch, if they are */
    Tuple *tuples;          /* of a batch, if not */
    void **states;          /* of a batch */
    Batch keys;             /* of a batch */
    bool is_final;          /* takes the diverted rows of a morsel */
    Vector *input;          /* of a final one: the child's columns */
    bool sets_derived;      /* from the widest grouping set; from then on all are pushed */
    LocalGroups *distinct;  /* by item: the keys and arguments seen */
    RowParts **grouped;     /* by item: distinct arguments that the closed table did not take */
    Sorter **ordered;       /* by item */
} AggState;

/* agg_sets.c: the keys of a grouping set, of all group columns. */
void agg_set_keys(const AggStage *self, Scope *scope, uint32_t set, const Vector *all, Vector *out);
/* The set with the columns of all; the number of sets: there is none. */
uint32_t agg_widest_set(const AggregatePlan *plan);
/* Makes the other sets' groups of those of the widest. */
Status agg_derive_sets(Query *query, AggStage *self);
/* The same for one worker whose memory is full, while it still gets rows. */
Status agg_derive_early(AggState *state, AggStage *self);
/* What the plan says of keys and items. */
void agg_stage_init(Query *query, const Plan *plan, AggStage *self);
bool agg_order_matters(const AggStage *self);
/* agg_clustered.c: builds the node if its rows come group by group. */
Status agg_build_clustered(Query *query, const Plan *plan, Stage *to, bool *built);
/* Gives an item the state of an earlier one, if it can be read from that. */
bool agg_share_state(AggStage *self, uint32_t at);
typedef struct AggWhen AggWhen;
/* Sets *out if the item, a sum or average, is a conditional one (agg_when.c). */
Status agg_when_compile(Worker *worker, const AggItem *item, const Visible *visible, AggWhen **out);
/* REQUIRES: the batch has few groups. */
Status agg_when_push(AggState *state, const AggStage *self, uint32_t at, const Batch *in);
Status agg_state_new(Worker *worker, AggStage *self, AggState **out);
Status agg_push_batch(AggState *state, AggStage *self, const Batch *in);
/* A state for diverted rows. agg_state_begin gives it the table of each morsel. */
Status agg_final_state_new(Worker *worker, AggStage *self, AggState **out);
void agg_state_begin(AggState *state, const AggStage *self, Scope *scope, AggTable *table);
Status agg_push_diverted(AggState *state, AggStage *self, const Batch *rows);
/* Gives an item rows of keys and arguments that are known to be distinct. */
Status agg_push_distinct(AggState *state, AggStage *self, uint32_t at, const Batch *rows);
/* Results of groups, a batch at a time: for the source, and for what was spilled. */
typedef struct GroupReader GroupReader;
GroupReader *group_reader_new(Worker *worker, AggStage *self);
Status group_reader_batch(GroupReader *reader, const AggTable *table, Tuple *tuples, uint32_t rows,
                          Batch *out);
/* Adds the states of from[] to those of into[]. */
Status agg_combine(Worker *worker, const AggStage *self, AggCall *calls, Tuple *const pair[2],
                   uint32_t rows);
AggCall *agg_calls_new(Worker *worker, const AggStage *self);
/* agg_merge.c: the step that prepares the workers' states for reading. */
Status agg_complete(Query *query, void *arg);
/* What one worker needs to complete morsels of groups. */
typedef struct AggMerger AggMerger;
AggMerger *agg_merger_new(Worker *worker, AggStage *self);
/* The morsel's groups with all of their input. They live until the next call. */
Status agg_merger_run(AggMerger *merger, uint32_t morsel, const AggTable **out);

/* agg_first.c: the plan's aggregate `at`, or a cheaper one if its reader wants only the first
   element of an ordered array. */
const Expr *agg_first_or_same(Query *query, const Plan *plan, uint32_t at);

/* agg_deferred.c: describes what a deferred item collects. */
Status agg_deferred_init(Query *query, const AggStage *self, AggItem *item);
/* Makes the state's empty collection for item `at`. */
void agg_deferred_begin(AggState *state, const AggStage *self, uint32_t at);
/* Collects a batch for a DISTINCT item; state->keys are set. */
Status agg_distinct_add(AggState *state, const AggStage *self, uint32_t at,
                        const Vector *const *args);
/* Collects a batch for a late item; state->states are set. `in` is NULL with DISTINCT. */
Status agg_ordered_add(AggState *state, const AggStage *self, uint32_t at, const Batch *in,
                       const Vector *const *args);
/* Gives the deferred items their input: that of one state, in its thread, or, if `alone` is NULL,
   that of all workers, in parallel. */
Status agg_deferred_complete(Worker *worker, AggStage *self, AggState *alone);
/* rows of `args` into states[]. */
Status agg_update(AggState *state, const AggStage *self, uint32_t at, const Vector *const *args,
                  uint32_t rows);

static inline void *agg_item_state(const AggStage *self, uint32_t item, Tuple states)
{
    return states + self->items[item].state_at;
}

#endif
