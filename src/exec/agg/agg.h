// SPDX-License-Identifier: Apache-2.0
//
// What the files of aggregation share: the compiled list of aggregates, the stage, its states.
// Workers aggregate into tables of their own; agg_merge.c makes one of them. Aggregates with
// DISTINCT or ORDER BY only collect their input at first (agg_deferred.c): deferred ones. Where its
// order matters they get it only when the groups are merged: late ones.
#ifndef DBASPOT_EXEC_AGG_AGG_H
#define DBASPOT_EXEC_AGG_AGG_H

#include "exec/agg/agg_few.h"
#include "exec/agg/agg_files.h"
#include "exec/agg/agg_table.h"
#include "exec/eval/eval.h"
#include "exec/sorter.h"
#include "exec/spill.h"

/* Tables with no more tuples in all are merged by the calling thread. */
#define AGG_SERIAL_ROWS_MAX 20000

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
    SorterSpec sort;   /* of a deferred one: columns are keys, arguments; keys_count 0: unordered */
    uint32_t *order_args; /* DISTINCT: the argument each ORDER BY key is */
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
    /* The result: */
    uint32_t tables_count;
    AggTable **tables;
    Tuple one; /* plain */
    /* Spilling: a full table takes no new groups; rows of others go to files. */
    bool can_spill, spilled;
    TupleLayout input_layout; /* the child's columns; the grouping set that the row is for */
    Stage *to;
    Pipeline replay;
} AggStage;

/* Of one worker. */
typedef struct AggState {
    Worker *worker;
    Eval **groups;
    Eval ***args;
    Eval **filters;            /* by item, NULL: none */
    struct AggWhen **whens;    /* by item, NULL: it is no conditional sum */
    Eval ***orders;            /* by item: ORDER BY keys */
    AggCall *calls;            /* by item */
    AggTable *table;           /* NULL: plain */
    Tuple one;                 /* plain */
    AggGroups *few;            /* of a batch, if they are */
    Tuple *tuples;             /* of a batch, if not */
    void **states;             /* of a batch */
    Batch keys;                /* of a batch */
    bool full;                 /* takes no new groups */
    bool sets_derived;         /* from the widest grouping set; from then on all are pushed */
    uint32_t set;              /* that is being pushed */
    SpillSet spilled;          /* input rows of other groups */
    AggTable **distinct;       /* by item: the keys and arguments seen */
    AggFiles **distinct_files; /* by item: those seen before; NULL: none */
    Sorter **ordered;          /* by item */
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
Status agg_stage_init(Query *query, const Plan *plan, AggStage *self);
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
/* Rows that were spilled: the last column is their grouping set, if there are such sets. */
Status agg_push_spilled(AggState *state, AggStage *self, const Batch *in);
/* agg_spill.c: the rows whose group the full table has, as *kept, their tuples in state->tuples;
   the others go to files. */
Status agg_spill_rows(AggState *state, AggStage *self, const Batch *in, Batch *kept);
/* The step that aggregates what went to files, and pushes on those groups. */
Status agg_replay(Query *query, void *arg);
/* Results of groups, a batch at a time: for the source, and for what was spilled. */
typedef struct GroupReader GroupReader;
GroupReader *group_reader_new(Worker *worker, AggStage *self);
Status group_reader_batch(GroupReader *reader, const AggTable *table, Tuple *tuples, uint32_t rows,
                          Batch *out);
/* Adds the states of from[] to those of into[]. */
Status agg_combine(Worker *worker, const AggStage *self, AggCall *calls, Tuple *const pair[2],
                   uint32_t rows);
AggCall *agg_calls_new(Worker *worker, const AggStage *self);
/* The step that makes one result of the workers' tables. */
Status agg_complete(Query *query, void *arg);
/* Gives a deferred item that is not late the input of all workers: to their states, in parallel. */
Status agg_distinct_complete(Query *query, AggStage *self, uint32_t at);
/* Gives the late items their input. REQUIRES: the result is one table. */
Status agg_late_complete(Query *query, AggStage *self, AggState *const *states, uint32_t count);
/* Collects a batch for item `at`; keys are set. */
Status agg_deferred_add(AggState *state, const AggStage *self, uint32_t at, const Batch *in,
                        const Vector *const *args);
/* distinct_spill.c: the keys and arguments seen go to files when there are too many. */
Status agg_distinct_limit(AggState *state, const AggStage *self, uint32_t at);
Status agg_distinct_spill(AggState *state, const AggStage *self, uint32_t at);
/* If one worker's are in files, all are then: by worker (NULL: it has none). Else *out is NULL. */
Status agg_distinct_gather(Query *query, AggStage *self, uint32_t at, AggFiles ***out);
/* One of SPILL_PARTITIONS, by one worker, into an empty table. */
Status agg_distinct_load(Worker *worker, AggFiles *const *files, uint32_t partition,
                         AggTable *into);
/* rows of `args` into states[]. */
Status agg_update(AggState *state, const AggStage *self, uint32_t at, const Vector *const *args,
                  uint32_t rows);

static inline void *agg_item_state(const AggStage *self, uint32_t item, Tuple states)
{
    return states + self->items[item].state_at;
}

#endif
