// SPDX-License-Identifier: Apache-2.0
//
// What a worker's morsel brings to the gate is kept in pieces, and the caller pushes them on in the
// order of the morsels, so that order and the calling thread are as if it had run alone. It works
// on morsels itself as long as there is nothing to push on; the one whose turn it is goes straight
// through. Workers run at most a few morsels ahead. A join may make any number of rows of a morsel:
// when much is ready, whoever brings more waits until it is less, the caller by pushing on what
// comes before.
#include "exec/gate.h"

#include "base/scratch.h"
#include "exec/node_time.h"
#include "exec/pool.h"
#include "exec/row_store.h"
#include "os/clock.h"

#define MORSELS_AHEAD 2 /* a worker, beyond the one that the caller waits for */
/* Rows are handed over in pieces of so many bytes. They fit the block that a reset scope keeps. */
#define PIECE_BYTES   ((size_t)768 << 10)
/* So much may be ready for each worker, if work_mem is not less. */
#define READY_BYTES   ((size_t)16 << 20)
/* A wait that is longer than this is no part of the work. */
#define PATIENCE_NS   INT64_C(10000000)
/* Nobody tells a helper when the tasks of a table's writer end, so it looks this often. */
#define RECHECK_NS    INT64_C(2000000)

struct Gate {
    Stage stage;
    struct ExecCounter *node; /* whose stage stands behind it */
};

/* Filled by one thread, emptied by the caller. */
typedef struct Piece {
    struct Piece *next;
    size_t bytes;
    Scope *scope;  /* holds the piece, too */
    RowStore rows; /* in a child of that */
} Piece;

typedef struct MorselOutput {
    Piece *first, **end; /* what is ready */
    size_t bytes;        /* of it */
    bool done;           /* no more will come */
} MorselOutput;

typedef struct Ordered {
    Pipeline *pipeline;
    Gate *gate;
    uint32_t end;   /* the first morsel that is not run */
    Scope *passing; /* the caller's batch memory behind the gate */
    Mutex lock;     /* of what follows */
    Condition changed;
    uint32_t taken;   /* morsels given out */
    uint32_t emitted; /* pushed on by the caller, to the last row */
    uint32_t ahead;
    uint32_t working;   /* helpers that are in a morsel and do not wait */
    bool is_paused;     /* no helper may begin to work */
    size_t ready_bytes; /* of all pieces */
    size_t ready_bytes_max;
    MorselOutput *outputs;
    Piece *spare; /* emptied ones, whose memory causes no more page faults */
} Ordered;

/* A morsel whose rows are kept. */
typedef struct Gathering {
    Ordered *ordered;
    uint32_t morsel;
    Piece *filling;
} Gathering;

// --- pushing on ---------------------------------------------------------------------------------

/* Behind the gate a batch's memory is another one: the caller may be in the midst of a batch before
   it. */
static Status push_piece(Worker *worker, Ordered *ordered, const Piece *piece)
{
    Status st = OK;
    bool counts = worker->query->env->counters != NULL;
    ExecCounter *node = counts ? node_time_switch(ordered->gate->node) : NULL;
    Scope *batch = worker->batch;

    worker->batch = ordered->passing;
    for (uint32_t i = 0; i < piece->rows.batches.count && !pipeline_stops(ordered->pipeline); i++) {
        TRY(ctx_check_cancel(worker->ctx));
        TRY(stage_push(worker, ordered->gate->stage.next, &piece->rows.batches.data[i]));
        scope_reset(worker->batch);
    }
done:
    worker->batch = batch;
    if (counts)
        node_time_switch(node);
    return st;
}

/* The caller's next step towards the end of the morsel whose turn it is; waits if nothing of it is
   ready. REQUIRES(lock), which it leaves while it works. */
static Status emit_locked(Worker *worker, Ordered *ordered)
{
    Status st = OK;
    MorselOutput *output = &ordered->outputs[ordered->emitted];
    Piece *piece = output->first;

    if (piece) {
        output->first = piece->next;
        if (!output->first)
            output->end = &output->first;
        output->bytes -= piece->bytes;
        ordered->ready_bytes -= piece->bytes;
        mutex_unlock(&ordered->lock);
        st = push_piece(worker, ordered, piece);
        scope_reset(piece->rows.scope);
        if (piece->bytes >= PIECE_BYTES)
            scope_use_largest_blocks(piece->rows.scope);
        mutex_lock(&ordered->lock);
        piece->next = ordered->spare;
        ordered->spare = piece;
    } else if (output->done) {
        ordered->emitted++;
    } else {
        condition_wait(&ordered->changed, &ordered->lock);
        return OK;
    }
    condition_broadcast(&ordered->changed);
    return st;
}

// --- keeping ------------------------------------------------------------------------------------

static void hand_over_locked(Gathering *gathering)
{
    Ordered *ordered = gathering->ordered;
    MorselOutput *output = &ordered->outputs[gathering->morsel];
    Piece *piece = gathering->filling;

    gathering->filling = NULL;
    if (!piece)
        return;
    piece->bytes = scope_data_bytes(piece->rows.scope);
    *(output->first ? output->end : &output->first) = piece;
    output->end = &piece->next;
    output->bytes += piece->bytes;
    ordered->ready_bytes += piece->bytes;
    condition_broadcast(&ordered->changed);
}

/* True while the morsel may not bring more: much is ready. The one whose turn it is may always have
   a piece there, or everybody would wait. */
static bool is_full_locked(const Ordered *ordered, uint32_t morsel)
{
    if (ordered->ready_bytes <= ordered->ready_bytes_max || pipeline_stops(ordered->pipeline))
        return false;
    return morsel != ordered->emitted || ordered->outputs[morsel].bytes > PIECE_BYTES;
}

/* A helper's wait, in a loop on what it waits for. If it takes long, as when the client does not
   read, another thread of the pool does its work meanwhile: *away, until come_back_locked. A caller
   that writes a table has its own tasks for the pool, which get the helper's core at once. */
static void await_change_locked(Ordered *ordered, bool *away)
{
    const Query *query = ordered->pipeline->query;

    if (*away) {
        condition_wait(&ordered->changed, &ordered->lock);
    } else if (query_feeds_writer(query) || !condition_wait_until(&ordered->changed, &ordered->lock,
                                                                  clock_mono_ns() + PATIENCE_NS)) {
        exec_pool_wait_begin(query->env->pool);
        *away = true;
    }
}

static void come_back_locked(const Ordered *ordered, bool *away)
{
    if (*away)
        exec_pool_wait_end(ordered->pipeline->query->env->pool);
    *away = false;
}

static Status hand_over(Worker *worker, Gathering *gathering)
{
    Status st = OK;
    Ordered *ordered = gathering->ordered;
    bool away = false;

    mutex_lock(&ordered->lock);
    hand_over_locked(gathering);
    if (worker->id == 0) {
        while (st == OK && is_full_locked(ordered, gathering->morsel))
            st = emit_locked(worker, ordered);
    } else {
        ordered->working--; /* hand_over_locked has told the caller */
        while (ordered->is_paused || is_full_locked(ordered, gathering->morsel))
            await_change_locked(ordered, &away);
        come_back_locked(ordered, &away);
        ordered->working++;
    }
    mutex_unlock(&ordered->lock);
    return st;
}

static Piece *take_piece(const Worker *worker, Ordered *ordered, const Batch *like)
{
    mutex_lock(&ordered->lock);
    Piece *piece = ordered->spare;
    if (piece)
        ordered->spare = piece->next;
    mutex_unlock(&ordered->lock);
    if (!piece) {
        Scope *own = scope_open(NULL, "piece");

        scope_set_pool(own, worker->query->env->memory);
        piece = scope_new(own, Piece);
        piece->scope = own;
        piece->rows.scope = scope_open(own, "rows in order");
    }
    Scope *scope = piece->rows.scope;
    SqlType *types = scope_new_array(scope, SqlType, like->columns_count + 1);

    piece->next = NULL;
    for (uint32_t i = 0; i < like->columns_count; i++)
        types[i] = like->columns[i].type;
    row_store_init(&piece->rows, scope, types, like->columns_count);
    return piece;
}

static Status gate_push(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    Status st = OK;
    Gathering *gathering = worker->gathered_in;

    if (worker->gathered != (const Gate *)stage)
        return stage_push(worker, stage->next, in);
    if (!gathering->filling)
        gathering->filling = take_piece(worker, gathering->ordered, in);
    TRY(row_store_append(worker->ctx, &gathering->filling->rows, in));
    if (scope_data_bytes(gathering->filling->rows.scope) >= PIECE_BYTES)
        TRY(hand_over(worker, gathering));
done:
    return st;
}

static const StageOps gate_ops = {.name = "gate", .push = gate_push};

Stage *gate_new(Query *query, Stage *next)
{
    Gate *gate = scope_new(query->scope, Gate);

    gate->stage = (Stage){.ops = &gate_ops, .next = next};
    gate->node = query->counted;
    gate->stage.states = scope_new_array(query->scope, void *, query->workers_max);
    return &gate->stage;
}

Gate *gate_find(const Stage *first)
{
    for (const Stage *stage = first; stage; stage = stage->next) {
        if (stage->ops == &gate_ops)
            return (Gate *)stage;
    }
    return NULL;
}

// --- workers ------------------------------------------------------------------------------------

/* Takes the next morsel if the window allows; -1: none now. The one whose turn it is may always be
   taken; the others wait if much is ready already. */
static int64_t take_locked(Ordered *ordered)
{
    bool full = ordered->ready_bytes > ordered->ready_bytes_max;

    if (ordered->taken < ordered->end &&
        ordered->taken < ordered->emitted + (full ? 1 : ordered->ahead))
        return ordered->taken++;
    return -1;
}

/* A morsel from its first row to its last. REQUIRES(lock), which it leaves while it works. */
static Status gather_locked(Worker *worker, Ordered *ordered, uint32_t morsel)
{
    Gathering gathering = {.ordered = ordered, .morsel = morsel};

    mutex_unlock(&ordered->lock);
    worker->gathered = ordered->gate;
    worker->gathered_in = &gathering;
    Status st = pipeline_run_morsel(worker, ordered->pipeline, morsel);
    worker->gathered = NULL;
    if (st != OK)
        atomic_store(&ordered->pipeline->query->failed, true);
    mutex_lock(&ordered->lock);
    hand_over_locked(&gathering);
    ordered->outputs[morsel].done = true;
    condition_broadcast(&ordered->changed);
    return st;
}

/* While a table's writer keeps all cores busy, another helper only adds the copying of its rows. */
static bool writer_needs_core(const Ordered *ordered)
{
    const Query *query = ordered->pipeline->query;

    return query_feeds_writer(query) && pool_is_full(query->env->pool);
}

static Status run_helper(Worker *worker, Ordered *ordered)
{
    Status st = OK;
    Pipeline *pipeline = ordered->pipeline;
    bool away = false;

    mutex_lock(&ordered->lock);
    while (st == OK && !pipeline_stops(pipeline) && ordered->taken < ordered->end) {
        if (away && writer_needs_core(ordered)) {
            (void)condition_wait_until(&ordered->changed, &ordered->lock,
                                       clock_mono_ns() + RECHECK_NS);
            continue;
        }
        int64_t morsel = ordered->is_paused ? -1 : take_locked(ordered);
        if (morsel < 0) {
            await_change_locked(ordered, &away);
            continue;
        }
        come_back_locked(ordered, &away);
        ordered->working++;
        st = gather_locked(worker, ordered, (uint32_t)morsel);
        ordered->working--;
    }
    come_back_locked(ordered, &away);
    mutex_unlock(&ordered->lock);
    return st;
}

/* What the caller does next: push on what is ready, or work itself, or wait. */
static Status caller_turn_locked(Worker *worker, Ordered *ordered)
{
    const MorselOutput *next = &ordered->outputs[ordered->emitted];
    int64_t morsel = next->first || next->done ? -1 : take_locked(ordered);

    if (morsel < 0)
        return emit_locked(worker, ordered);
    if (morsel != ordered->emitted)
        return gather_locked(worker, ordered, (uint32_t)morsel);
    mutex_unlock(&ordered->lock);
    Status st = pipeline_run_morsel(worker, ordered->pipeline, (uint32_t)morsel);
    mutex_lock(&ordered->lock);
    ordered->emitted++;
    condition_broadcast(&ordered->changed);
    return st;
}

static Status run_caller(Worker *worker, Ordered *ordered)
{
    Status st = OK;
    Pipeline *pipeline = ordered->pipeline;

    mutex_lock(&ordered->lock);
    while (st == OK && ordered->emitted < ordered->end && !pipeline_stops(pipeline))
        st = caller_turn_locked(worker, ordered);
    if (st != OK)
        atomic_store(&pipeline->query->failed, true);
    condition_broadcast(&ordered->changed);
    mutex_unlock(&ordered->lock);
    return st;
}

static Status run_worker(Worker *worker, void *arg)
{
    Ordered *ordered = arg;

    worker->pipeline = ordered->pipeline;
    return worker->id == 0 ? run_caller(worker, ordered) : run_helper(worker, ordered);
}

static void free_pieces(Piece *piece)
{
    for (Piece *next; piece; piece = next) {
        next = piece->next;
        scope_close(piece->scope);
    }
}

static Status run_morsels(Pipeline *pipeline, Gate *gate, uint32_t workers, uint32_t first,
                          uint32_t end)
{
    Query *query = pipeline->query;
    Ordered ordered = {.pipeline = pipeline,
                       .gate = gate,
                       .end = end,
                       .taken = first,
                       .emitted = first,
                       .ahead = 1 + workers * MORSELS_AHEAD,
                       .ready_bytes_max = workers * READY_BYTES};

    if (query->env->work_mem)
        ordered.ready_bytes_max = MIN(ordered.ready_bytes_max, query->env->work_mem);
    ordered.outputs = scope_new_array(query->scope, MorselOutput, end);
    ordered.passing = scope_open(query->scope, "rows passing");
    mutex_init(&ordered.lock);
    condition_init(&ordered.changed);
    query->ordered = &ordered;
    Status st = query_parallel(query, workers, run_worker, &ordered);
    query->ordered = NULL;
    for (uint32_t i = first; i < end; i++)
        free_pieces(ordered.outputs[i].first);
    free_pieces(ordered.spare);
    scope_close(ordered.passing);
    condition_free(&ordered.changed);
    mutex_free(&ordered.lock);
    return st;
}

Status gate_run(Pipeline *pipeline, Gate *gate, uint32_t workers)
{
    return run_morsels(pipeline, gate, workers, 0, pipeline->morsels);
}

static uint32_t morsels_to_continue(const Pipeline *pipeline)
{
    uint32_t done = pipeline->morsel_next;

    return MIN(done, pipeline->morsels - done);
}

bool gate_can_continue(const Pipeline *pipeline)
{
    return !pipeline->in_morsel && morsels_to_continue(pipeline) > 1 &&
           !pipeline->source->reads_ahead && !pipeline->source->cheap &&
           gate_find(pipeline->first) != NULL;
}

Status gate_continue(Pipeline *pipeline, bool *has_ended)
{
    uint32_t first = pipeline->morsel_next, count = morsels_to_continue(pipeline);
    uint32_t workers = MIN(pipeline->query->workers_max, count);
    Status st = run_morsels(pipeline, gate_find(pipeline->first), workers, first, first + count);

    pipeline->morsel_next = first + count;
    *has_ended = pipeline_stops(pipeline) || first + count == pipeline->morsels;
    return st;
}

void gate_pause(Query *query)
{
    Ordered *ordered = query->ordered;

    if (ordered == NULL)
        return;
    mutex_lock(&ordered->lock);
    ordered->is_paused = true;
    while (ordered->working)
        condition_wait(&ordered->changed, &ordered->lock);
    mutex_unlock(&ordered->lock);
}

void gate_resume(Query *query)
{
    Ordered *ordered = query->ordered;

    if (ordered == NULL)
        return;
    mutex_lock(&ordered->lock);
    ordered->is_paused = false;
    condition_broadcast(&ordered->changed);
    mutex_unlock(&ordered->lock);
}
