// SPDX-License-Identifier: Apache-2.0
//
// What the files of window functions share. Rows are spread over parts by a hash of the partition
// columns and sorted in each; a worker takes a part, lays out the columns that functions read one
// behind the other (a Run: whole partitions only), and computes the functions a batch at a time.
// Rows are numbers within the run.
#ifndef DBASPOT_EXEC_WINDOW_WINDOW_H
#define DBASPOT_EXEC_WINDOW_WINDOW_H

#include "exec/eval/eval.h"
#include "exec/sorter.h"

#define WINDOW_ARGS_MAX  4
#define WINDOW_PARTS_MAX 64
#define NO_ROW           UINT32_MAX

/* Where an expression's values are: in a field of the tuples, or one value for all rows. */
typedef struct Operand {
    uint32_t field;
    const Expr *constant; /* NULL: the field */
} Operand;

typedef struct WindowItem {
    const Expr *expr;
    const AggInfo *agg; /* NULL: a pure window function */
    SqlType *arg_types;
    Operand args[WINDOW_ARGS_MAX];
    Operand filter;
    bool filtered;
    uint32_t frame;
} WindowItem;

typedef struct WindowStage {
    Stage stage;
    Source source;
    const Plan *plan;
    uint32_t fields_count; /* the child's columns, then `computed` */
    SqlType *types;
    ExprList computed; /* keys and arguments that are no columns */
    uint32_t *key_fields;
    SorterSpec sort;
    uint32_t parts_count;
    WindowItem *items;
    uint32_t items_count;
    Datum (*offsets)[2]; /* of the frames: start, end; evaluated before the first row is read */
} WindowStage;

/* First rows of partitions, or of peers; after the last one the run's end. */
typedef struct Starts {
    uint32_t *rows;
    uint32_t count;
} Starts;

typedef struct Run {
    Worker *worker;
    const WindowStage *stage;
    Scope *scope; /* of all that follows */
    const TupleLayout *layout;
    Tuple *tuples; /* in order */
    uint32_t rows_count;
    uint32_t capacity; /* rows_count may grow to it: see window_stream.c */
    Vector *fields;    /* whole columns, gathered when asked for */
    bool *gathered;
    Starts partitions;
    Starts *peers; /* by number of ORDER BY keys; rows NULL: not asked for */
    uint32_t *identity;
} Run;

/* window_run.c. Begins a run over sorted tuples. */
Status run_begin(Run *run, Tuple *tuples, uint32_t rows_count);
Status run_field(Run *run, uint32_t field, const Vector **out);
/* A column, or a constant vector. */
Status run_operand(Run *run, const Operand *operand, const Vector **out);
Status run_peers(Run *run, uint32_t order_count, const Starts **out);
/* 0, 1, 2 …: for vectors that show a part of a column. */
Status run_identity(Run *run, const uint32_t **out);
/* Zeroed memory that the rows size, charged. */
Status run_alloc(Run *run, size_t bytes, void **out);

/* window_spill.c: a part that is in files, some whole partitions at a time. */
typedef struct PartReader PartReader;
typedef struct PartSorters {
    Sorter **sorters;
    uint32_t count;
} PartSorters;
Status part_reader_open(Worker *worker, Scope *scope, const WindowStage *stage, PartSorters part,
                        PartReader **out);
/* The tuples live until the next call; *count 0 at the end. */
Status part_reader_next(Worker *worker, PartReader *reader, Tuple **tuples, uint32_t *count);

/* The frames of a batch's rows, as half-open ranges. Within a partition both bounds only grow with
   the row: offsets are constants. */
typedef struct Frame {
    const WindowFrame *plan;
    const Datum *offsets;
    const Starts *partitions, *peers;
    const Vector *range_key;          /* RANGE with an offset */
    uint32_t partition, peer, number; /* of the last row seen */
    uint32_t found[2];                /* RANGE: where the last bounds were */
    uint32_t valued_end; /* RANGE: the end of the partition's rows whose key is not NULL */
    uint32_t *partition_begin, *partition_end;
    uint32_t *peer_begin, *peer_end;
    uint32_t *peer_at;     /* among `peers` */
    uint32_t *peer_number; /* within the partition, from 0 */
    uint32_t *begin, *end;
} Frame;

/* window_frame.c */
void frame_init(Frame *frame, Scope *scope, const WindowStage *stage, uint32_t at);
/* Before the first batch of a run. */
Status frame_begin(Run *run, Frame *frame);
Status frame_batch(Run *run, Frame *frame, uint32_t first, uint32_t rows);
/* The frame without what EXCLUDE takes out, for row `row` = first + i: up to three ranges. */
typedef struct RowRange {
    uint32_t begin, end;
} RowRange;
uint32_t frame_ranges(const Frame *frame, uint32_t i, uint32_t row, RowRange out[3]);

/* window_range.c: the first row from `from` on whose key is not before the current row's, moved by
   the offset (`after`: is behind it). */
typedef struct RangeSearch {
    const Vector *keys;
    const Datum *offset;
    bool descending;
    bool preceding;
    bool after;
} RangeSearch;
Status range_check_offset(Ctx *ctx, const Datum *offset);
Status range_search(Run *run, const RangeSearch *search, uint32_t row, RowRange within,
                    uint32_t *out);

/* window_value.c: row_number … nth_value; result rows [first, first + rows) of the run. */
Status window_value(Run *run, const WindowItem *item, const Frame *frame, uint32_t first,
                    uint32_t rows, Vector *out);

/* window_agg.c: aggregates over frames. */
typedef struct WindowAgg WindowAgg;
WindowAgg *window_agg_new(Worker *worker, const WindowItem *item);
Status window_agg_begin(Run *run, WindowAgg *agg);
/* After the run has got more rows, from `first` on. */
void window_agg_extend(const Run *run, WindowAgg *agg, uint32_t first);
Status window_agg_batch(Run *run, WindowAgg *agg, const Frame *frame, uint32_t first, uint32_t rows,
                        Vector *out);

/* window.c: the calls of one worker. */
typedef struct WindowCalls {
    Run run;
    Frame *frames;    /* by number; plan NULL: not used */
    WindowAgg **aggs; /* by item; NULL: a pure window function */
} WindowCalls;
void window_calls_init(Worker *worker, const WindowStage *stage, WindowCalls *out);
/* After run_begin. */
Status window_calls_begin(WindowCalls *calls);
/* One vector for each item, over rows [first, first + rows) of the run. */
Status window_calls_batch(WindowCalls *calls, uint32_t first, uint32_t rows, Vector *out);
/* Sets stage->offsets. */
Status window_eval_offsets(Query *query, const WindowStage *stage);

/* window_stream.c: a window without keys that reads its input only as far as it must. */
bool window_stream_suits(const Query *query, const WindowStage *stage, const Stage *to);
Status build_window_stream(Query *query, const WindowStage *stage, Stage *to);

#endif
