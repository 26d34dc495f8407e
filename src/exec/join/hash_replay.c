// SPDX-License-Identifier: Apache-2.0
//
// Joining the spilled partitions of a hash join, in rounds. A round loads as many partitions of the
// build side as fit in memory, and pushes their probe rows through the probe stage again. Both
// phases are parallel, with a file as the unit of work. The step after this one emits what the
// last round leaves in the table, together with the build rows that have a NULL key.
#include "exec/join/hash_join.h"

#include "base/scratch.h"

/* A tuple's share of the buckets. */
#define BUCKET_BYTES 24

typedef struct Round {
    Source probe_rows;
    HashJoin *join;
    uint32_t first, end; /* its partitions */
    _Atomic uint32_t next_file;
} Round;

typedef struct ProbeReader {
    SpillFile *file; /* NULL: the worker had no rows of the partition */
    Vector *columns;
    VectorBuffer *buffers;
} ProbeReader;

/* Of each side, counting those that were never opened. */
static uint32_t count_files(const Query *query, const Round *round)
{
    return (round->end - round->first) * query->workers_max;
}

static SpillFile *file_at(const Query *query, const Round *round, bool is_build, uint32_t index)
{
    const WorkerSpill *owner = &round->join->spill.workers[index % query->workers_max];
    const SpillSet *set = is_build ? &owner->build : &owner->probe;

    return set->files[round->first + index / query->workers_max];
}

/* --- the build side --------------------------------------------------------------------------- */

static uint64_t partition_bytes(const Query *query, const HashSpill *spill, uint32_t partition)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < query->workers_max; i++) {
        const SpillFile *file = spill->workers[i].build.files[partition];

        bytes += file ? spill_plain_bytes(file) + spill_rows(file) * BUCKET_BYTES : 0;
    }
    return bytes;
}

static void choose_partitions(const Query *query, Round *round)
{
    const HashSpill *spill = &round->join->spill;
    uint64_t room = (uint64_t)spill_threshold(query) * query->workers_max, bytes = 0;

    for (round->first = round->end; round->end < SPILL_PARTITIONS; round->end++) {
        bytes += partition_bytes(query, spill, round->end);
        if (bytes > room && round->end > round->first)
            break;
    }
}

static Status load_files(Worker *worker, void *arg)
{
    Status st = OK;
    Round *round = arg;
    HashTable *table = &round->join->table;
    TupleBuffer **tuples = &table->buffers[worker->id];
    uint32_t index;
    Tuple tuple;
    Str key;

    if (*tuples == NULL) {
        *tuples = scope_new(worker->scope, TupleBuffer);
        tuple_buffer_init(*tuples, scope_open(worker->scope, "hash build"), &table->layout);
    }
    while ((index = atomic_fetch_add(&round->next_file, 1)) < count_files(worker->query, round)) {
        SpillFile *file = file_at(worker->query, round, true, index);

        if (file == NULL)
            continue;
        TRY(ctx_check_cancel(worker->ctx));
        for (bool found = true; found;)
            TRY(spill_read(worker->ctx, file, *tuples, &tuple, &key, &found));
        spill_close(file);
    }
done:
    return st;
}

static Status load_table(Query *query, Round *round)
{
    Status st = OK;
    HashJoin *self = round->join;

    scope_reset(self->spill.table_scope);
    for (uint32_t i = 0; i < query->workers_max; i++) {
        TupleBuffer *tuples = self->table.buffers[i];

        if (tuples == NULL)
            continue;
        scope_reset(tuples->scope);
        tuple_buffer_init(tuples, tuples->scope, &self->table.layout);
    }
    choose_partitions(query, round);
    round->next_file = 0;
    TRY(query_parallel(query, query->workers_max, load_files, round));
    TRY(hash_table_link(query, self->spill.table_scope, &self->table));
done:
    return st;
}

/* --- the probe side --------------------------------------------------------------------------- */

static Status probe_prepare(Query *query, Source *source, uint32_t *morsels)
{
    *morsels = count_files(query, (Round *)source);
    return OK;
}

static Status probe_begin(Worker *worker, Source *source, uint32_t morsel, void **arg)
{
    const Round *round = (Round *)source;
    uint32_t columns = round->join->probe_plan->columns_count;
    ProbeReader *reader = *arg;

    if (reader == NULL) {
        *arg = reader = scope_new(worker->scope, ProbeReader);
        reader->columns = scope_new_array(worker->scope, Vector, columns + 1);
        reader->buffers = vector_buffers_new(worker->scope, columns);
    }
    reader->file = file_at(worker->query, round, false, morsel);
    return OK;
}

static Status probe_next(Worker *worker, Source *source, void *arg, Batch *out)
{
    Status st = OK;
    const TupleLayout *layout = &((Round *)source)->join->spill.probe_layout;
    ProbeReader *reader = arg;
    Tuple *tuples = scope_new_scratch(worker->batch, Tuple, BATCH_ROWS_MAX);
    TupleBuffer rows;
    Str key;

    *out = (Batch){0, layout->fields_count, reader->columns};
    tuple_buffer_init(&rows, worker->batch, layout);
    for (bool found = reader->file != NULL; found && out->rows_count < BATCH_ROWS_MAX;) {
        TRY(spill_read(worker->ctx, reader->file, &rows, &tuples[out->rows_count], &key, &found));
        out->rows_count += found;
    }
    for (uint32_t i = 0; out->rows_count && i < out->columns_count; i++)
        tuple_gather(layout, i, tuples, out->rows_count, &reader->buffers[i], &reader->columns[i]);
done:
    return st;
}

static void probe_end(Source *source UNUSED, void *arg)
{
    const ProbeReader *reader = arg;

    if (reader->file)
        spill_close(reader->file);
}

static const SourceOps probe_rows_ops = {.name = "spilled probe rows",
                                         .prepare = probe_prepare,
                                         .begin = probe_begin,
                                         .next = probe_next,
                                         .end = probe_end};

/* --- the step --------------------------------------------------------------------------------- */

Status hash_join_replay(Query *query, void *arg)
{
    Status st = OK;
    HashJoin *self = arg;
    TupleBuffer **nulls = self->table.nulls;

    if (!hash_join_spilled(self))
        return OK;
    Round *round = scope_new(query->scope, Round);
    Pipeline *probe = pipeline_new(query, &round->probe_rows, &self->probe);
    Pipeline *rest = pipeline_new(query, &self->rest, self->probe.next);

    round->probe_rows.ops = &probe_rows_ops;
    round->join = self;
    round->end = self->spill.resident;
    self->spill.is_replaying = true;
    self->table.nulls = scope_new_array(query->scope, TupleBuffer *, query->workers_max);
    for (uint32_t i = 0; i < query->workers_max; i++)
        TRY(spill_set_finish(query->ctx, &self->spill.workers[i].probe));
    while (round->end < SPILL_PARTITIONS && !pipeline_stops(probe) && !pipeline_stops(rest)) {
        if (self->mark_build)
            TRY(pipeline_run_again(rest));
        TRY(load_table(query, round));
        TRY(pipeline_run_again(probe));
    }
done:
    self->table.nulls = nulls;
    return st;
}
