// SPDX-License-Identifier: Apache-2.0
//
// What the files of window functions share. Rows are spread over parts by a hash of the partition
// columns. A part is sorted, and the columns that functions read are laid out whole (a Run: whole
// partitions only). Then the functions are computed a batch at a time. One worker does all this for
// a small part. A large part is prepared by all workers, which then compute slices of it. Rows are
// numbers within the run.
#ifndef DBASPOT_EXEC_WINDOW_WINDOW_H
#define DBASPOT_EXEC_WINDOW_WINDOW_H

#include "exec/eval/eval.h"
#include "exec/sorter.h"

#define WINDOW_ARGS_MAX   4
#define WINDOW_PARTS_MAX  64
#define WINDOW_SLICE_ROWS (16 * BATCH_ROWS_MAX)
#define NO_ROW            UINT32_MAX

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
    bool filtered; /* by FILTER, or by IGNORE NULLS: then the first argument must not be NULL */
    uint32_t frame;
    uint32_t number; /* among the items */
} WindowItem;

/* What the calls over one frame read. */
typedef struct FrameUse {
    bool bounds;
    bool peers;
} FrameUse;

/* A part, or a slice of a run that all workers share. */
typedef struct WindowMorsel {
    uint32_t part;
    const struct Run *shared; /* NULL: the whole part, which is not sorted yet */
    uint32_t begin, end;      /* rows of the shared run */
} WindowMorsel;

typedef struct WindowStage {
    Stage stage;
    Source source;
    const Plan *plan;
    uint32_t fields_count; /* the child's columns, then `computed` */
    SqlType *types;
    ExprList computed; /* keys and arguments that are no columns */
    uint32_t *key_fields;
    SorterSpec sort;
    SortMemory memory;
    uint32_t parts_count;
    ARRAY(WindowMorsel) morsels;
    FrameUse *frame_uses;   /* by frame */
    bool *is_read;          /* by field: a function may read it in any row */
    uint32_t compared_keys; /* so many keys decide where partitions and peers begin */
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
    const SortEntry *entries; /* in order */
    uint32_t rows_count;
    uint32_t capacity; /* rows_count may grow to it: see window_stream.c */
    Vector *fields;    /* whole columns, of the fields that are read */
    Starts partitions;
    Starts *peers;     /* by number of ORDER BY keys; rows NULL: no frame needs them */
    uint32_t **passed; /* by item with FILTER: see run_filter */
} Run;

/* window_run.c. Begins a run over sorted entries. With `in_parallel` all workers do the work, and
   the run's worker must be the query's caller. Afterwards the run is only read. */
Status run_begin(Run *run, const SortEntry *entries, uint32_t rows_count, bool in_parallel);
/* A column, or a constant vector. */
const Vector *run_operand(const Run *run, Scope *scope, const Operand *operand);
/* Sets run->passed for the rows from `first` on. An item's array has capacity + 1 numbers of rows
   that pass its FILTER, and then for each row how many before it pass. */
Status run_filter(Run *run, uint32_t first);
/* Zeroed memory that the rows size, charged. */
Status run_alloc(Run *run, size_t bytes, void **out);

/* window_spill.c: a part that is in files, some whole partitions at a time. */
typedef struct PartReader PartReader;
Status part_reader_open(Worker *worker, Scope *scope, const WindowStage *stage, Sorters part,
                        PartReader **out);
/* The tuples live until the next call; *count 0 at the end. */
Status part_reader_next(Worker *worker, PartReader *reader, SortEntry **entries, uint32_t *count);

/* The frames of a batch's rows, as half-open ranges. Within a partition both bounds only grow with
   the row: offsets are constants. */
typedef struct Frame {
    const WindowFrame *plan;
    FrameUse use;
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

static inline bool frame_has_range_offset(const WindowFrame *frame)
{
    return frame->mode == AST_FRAME_RANGE && (frame->start_offset || frame->end_offset);
}

/* window_frame.c */
void frame_init(Frame *frame, Scope *scope, const WindowStage *stage, uint32_t at);
/* Before the first batch of a run. */
void frame_begin(const Run *run, Frame *frame);
/* The run has gained rows since the frame's last batch. */
void frame_extend(Frame *frame);
/* The next batch begins at this row. */
void frame_seek(Frame *frame, uint32_t row);
/* Whether the bounds of a row's frame can be found without those of the rows before it. */
bool frame_can_seek(const WindowStage *stage, uint32_t at);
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

/* window_distinct.c: which rows bring a new value into the frame of an aggregate with DISTINCT. */
typedef struct DistinctRows {
    const WindowItem *item;
    uint32_t *value_of; /* by row: the run's first row with the same arguments */
    uint32_t *seen;     /* by such a row: the last epoch that had it, or how many the frame has */
    uint32_t *slots;    /* open addressing: such a row + 1, or 0 */
    uint64_t slots_mask;
    uint32_t known_count; /* rows that have value_of */
    uint32_t epoch;       /* a new one, from 1, starts an empty set of values */
    RowRange held;        /* the frame that `seen` describes */
    int64_t values_count; /* in it, for distinct_count */
} DistinctRows;
/* Before each batch; `rows` is zeroed, except for its item, before the first of a run. */
Status distinct_prepare(Run *run, DistinctRows *rows);
/* Adds the values of at most BATCH_ROWS_MAX rows, and lists the rows whose value was new. */
uint32_t distinct_add(DistinctRows *rows, RowRange range, uint32_t *out);
/* Instead of that: the number of values in a frame that never moves back, without NULL. */
int64_t distinct_count(DistinctRows *rows, RowRange frame);

/* window_agg.c: aggregates over frames. */
typedef struct WindowAgg WindowAgg;
WindowAgg *window_agg_new(Worker *worker, const WindowItem *item, const WindowFrame *frame);
void window_agg_begin(Run *run, WindowAgg *agg);
/* Before a batch that does not follow the last one. REQUIRES: it lies further on in the run. */
void window_agg_seek(WindowAgg *agg);
/* Whether workers can compute slices of one partition without each holding much of it. */
bool window_agg_can_seek(const WindowStage *stage, const WindowItem *item);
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
void window_calls_begin(WindowCalls *calls);
/* One vector for each item, over rows [first, first + rows) of the run. */
Status window_calls_batch(WindowCalls *calls, uint32_t first, uint32_t rows, Vector *out);
/* Sets stage->offsets. */
Status window_eval_offsets(Query *query, const WindowStage *stage);

/* window_stream.c: a window that need not sort, and reads its input only as far as it must. */
bool window_stream_suits(const Query *query, const WindowStage *stage, const Stage *to);
Status build_window_stream(Query *query, const WindowStage *stage, Stage *to);

#endif
