// SPDX-License-Identifier: Apache-2.0
//
// Writing a hash join's partitions to files; see hash_spill.h. Each worker has its own files and
// its own Bloom filter. Rows with a NULL key match nothing, and are never spilled.
#include "exec/join/hash_join.h"

#include "base/scratch.h"

/* Of a worker's memory. The number of keys is not known yet, so the filter is folded later. */
#define BLOOM_SHARE         8
#define BLOOM_KEYS_PER_WORD 4
/* The share of their memory that the resident partitions should take in the end. */
#define EXPECTED_FILL       0.75

void hash_spill_init(Query *query, HashJoin *self)
{
    HashSpill *spill = &self->spill;
    uint32_t columns = self->probe_plan->columns_count;
    SqlType *types = scope_new_array(query->scope, SqlType, columns + 1);

    for (uint32_t i = 0; i < columns; i++)
        types[i] = self->probe_plan->columns[i].type;
    tuple_layout_init(&spill->probe_layout, query->scope, types, columns, 0, 0);
    spill->resident = SPILL_PARTITIONS;
    spill->has_number_marks = self->notes_span && self->keys_count == 1;
    spill->workers = scope_new_array(query->scope, WorkerSpill, query->workers_max);
    for (uint32_t i = 0; i < query->workers_max; i++) {
        spill->workers[i].build.layout = &self->table.layout;
        spill->workers[i].probe.layout = &spill->probe_layout;
        spill->workers[i].resident = SPILL_PARTITIONS;
    }
}

/* Copies of the rows as tuples, which last as long as the batch. */
static Status make_tuples(Worker *worker, const TupleLayout *layout, const Batch *in,
                          TupleRows *rows)
{
    TupleBuffer scratch;

    rows->tuples = scope_new_scratch(worker->batch, Tuple, in->rows_count);
    tuple_buffer_init(&scratch, worker->batch, layout);
    return tuple_buffer_append(worker->ctx, &scratch, in, rows);
}

/* Of each row of the batch, for the Bloom filter. */
static const uint64_t *marks_of(Worker *worker, const HashJoin *self, const KeyEval *keys,
                                uint32_t rows)
{
    if (!self->spill.has_number_marks)
        return keys->hashes;
    uint64_t *marks = scope_new_scratch(worker->batch, uint64_t, rows);

    key_bloom_number_marks(&keys->columns[0], rows, marks);
    return marks;
}

/* --- the build side --------------------------------------------------------------------------- */

static Status open_bloom(Worker *worker, KeyBloom *bloom)
{
    uint64_t words = 1;

    while (2 * words * sizeof *bloom->words <= spill_threshold(worker->query) / BLOOM_SHARE)
        words *= 2;
    bloom->mask = words - 1;
    return hash_slots_alloc(worker->ctx, worker->scope, words, &bloom->words);
}

static uint64_t tuple_mark(const HashJoin *self, Tuple tuple)
{
    const TupleField *key = &self->table.layout.fields[self->table.key_field];

    return self->spill.has_number_marks ? key_bloom_number_mark(key_span_number(key, tuple))
                                        : build_tuple(tuple)->hash;
}

static Status write_tuple(Worker *worker, WorkerSpill *own, Tuple tuple, uint64_t hash)
{
    BuildTuple *header = build_tuple(tuple);

    header->next = NULL; /* compresses better than what the memory held */
    header->hash = hash;
    header->matched = 0;
    return spill_set_write(worker, &own->build, spill_partition(hash), tuple);
}

/* Of the worker's tuples, only those of the first `resident` partitions stay in memory. */
static Status evict(Worker *worker, HashJoin *self, uint32_t resident)
{
    Status st = OK;
    WorkerSpill *own = &self->spill.workers[worker->id];
    TupleBuffer *tuples = self->table.buffers[worker->id], all = *tuples;
    bool is_first = own->bloom.words == NULL;
    Tuple copy;

    if (own->resident == resident)
        return OK;
    own->resident = resident;
    tuple_buffer_init(tuples, scope_open(worker->scope, "hash build"), all.layout);
    if (is_first)
        TRY(open_bloom(worker, &own->bloom));
    for (const TupleChunk *chunk = all.first; chunk; chunk = chunk->next) {
        Tuple tuple = chunk->tuples;

        for (uint32_t i = 0; i < chunk->count; i++, tuple += all.layout->tuple_bytes) {
            uint64_t hash = build_tuple(tuple)->hash;

            if (is_first)
                key_bloom_add(&own->bloom, tuple_mark(self, tuple));
            if (spill_partition(hash) < resident)
                TRY(tuple_buffer_copy(worker->ctx, tuples, tuple, &copy));
            else
                TRY(write_tuple(worker, own, tuple, hash));
        }
    }
done:
    scope_close(all.scope);
    return st;
}

/* How many partitions stay in memory when `resident` are too many. Each eviction copies the tuples
   that stay, so the first one makes room for all rows that the plan expects. */
static uint32_t fewer_partitions(const Query *query, const HashJoin *self, uint32_t resident)
{
    double expected_bytes = self->build_plan->rows_estimate * self->table.layout.tuple_bytes;
    double room = (double)spill_threshold(query) * query->workers_max * EXPECTED_FILL;
    uint32_t half = resident / 2;

    return (uint32_t)MIN(SPILL_PARTITIONS * room / MAX(expected_bytes, 1), half);
}

Status hash_spill_if_full(Worker *worker, HashJoin *self)
{
    HashSpill *spill = &self->spill;
    uint32_t resident = spill->workers[worker->id].resident;

    if (self->table.buffers[worker->id]->bytes > spill_threshold(worker->query)) {
        spill->is_spilled = true;
        /* If this fails, another worker has lowered it. */
        atomic_compare_exchange_strong(&spill->resident, &resident,
                                       fewer_partitions(worker->query, self, resident));
    }
    return evict(worker, self, spill->resident);
}

Status hash_spill_build_rows(Worker *worker, HashJoin *self, const Batch *in, KeyEval *keys)
{
    Status st = OK;
    WorkerSpill *own = &self->spill.workers[worker->id];
    uint32_t *leaving = scope_new_scratch(worker->batch, uint32_t, in->rows_count);
    TupleRows rows = {.rows = leaving};
    uint32_t staying = 0;

    /* Until its first eviction, which adds all its tuples, a worker has no filter. */
    if (own->bloom.words) {
        const uint64_t *marks = marks_of(worker, self, keys, in->rows_count);

        for (uint32_t i = 0; i < keys->count; i++)
            key_bloom_add(&own->bloom, marks[keys->rows[i]]);
    }
    for (uint32_t i = 0; i < keys->count; i++) {
        uint32_t row = keys->rows[i];
        bool stays = spill_partition(keys->hashes[row]) < own->resident;

        keys->rows[staying] = leaving[rows.count] = row;
        staying += stays;
        rows.count += !stays;
    }
    keys->count = staying;
    TRY(make_tuples(worker, &self->table.layout, in, &rows));
    for (uint32_t i = 0; i < rows.count; i++)
        TRY(write_tuple(worker, own, rows.tuples[leaving[i]], keys->hashes[leaving[i]]));
done:
    return st;
}

/* One filter, no larger than its keys need or than the smallest of the workers' filters. */
static Status merge_blooms(Query *query, HashSpill *spill, uint64_t keys)
{
    Status st = OK;
    uint64_t words = 1;

    /* Numbers set one bit each, so they need more words. */
    while (words * (spill->has_number_marks ? 1 : BLOOM_KEYS_PER_WORD) < keys)
        words *= 2;
    for (uint32_t i = 0; i < query->workers_max; i++) {
        if (spill->workers[i].bloom.words)
            words = MIN(words, spill->workers[i].bloom.mask + 1);
    }
    spill->bloom.mask = words - 1;
    TRY(hash_slots_alloc(query->ctx, query->scope, words, &spill->bloom.words));
    for (uint32_t i = 0; i < query->workers_max; i++) {
        if (spill->workers[i].bloom.words)
            key_bloom_merge(&spill->bloom, &spill->workers[i].bloom);
    }
done:
    return st;
}

Status hash_spill_end_build(Query *query, HashJoin *self)
{
    Status st = OK;
    HashSpill *spill = &self->spill;
    uint64_t keys = 0;

    for (uint32_t i = 0; i < query->workers_max; i++) {
        SpillSet *set = &spill->workers[i].build;

        if (self->table.buffers[i] == NULL)
            continue;
        TRY(evict(query->workers[i], self, spill->resident));
        TRY(spill_set_finish(query->ctx, set));
        keys += self->table.buffers[i]->count;
        for (uint32_t p = 0; p < SPILL_PARTITIONS; p++)
            keys += set->files[p] ? spill_rows(set->files[p]) : 0;
    }
    TRY(merge_blooms(query, spill, keys));
    spill->table_scope = scope_open(query->scope, "partitions");
done:
    return st;
}

/* --- the probe side --------------------------------------------------------------------------- */

Status hash_spill_probe_rows(Worker *worker, HashJoin *self, const Batch *in, const KeyEval *keys,
                             Batch *out)
{
    Status st = OK;
    HashSpill *spill = &self->spill;
    uint32_t *leaving = scope_new_scratch(worker->batch, uint32_t, in->rows_count);
    uint32_t *staying = scope_new_scratch(worker->batch, uint32_t, in->rows_count);
    uint32_t resident = spill->resident, count = 0;
    const uint64_t *marks = marks_of(worker, self, keys, in->rows_count);
    TupleRows rows = {.rows = leaving};

    for (uint32_t i = 0; i < keys->count; i++) {
        uint64_t hash = keys->hashes[keys->rows[i]];
        bool may_match = key_bloom_may_have(&spill->bloom, marks[keys->rows[i]]);

        leaving[rows.count] = keys->rows[i];
        rows.count += may_match && spill_partition(hash) >= resident;
    }
    for (uint32_t row = 0, left = 0; row < in->rows_count; row++) {
        bool leaves = left < rows.count && leaving[left] == row;

        staying[count] = row;
        count += !leaves;
        left += leaves;
    }
    batch_slice(out, worker->batch, in, staying, count);
    TRY(make_tuples(worker, &spill->probe_layout, in, &rows));
    for (uint32_t i = 0; i < rows.count; i++)
        TRY(spill_set_write(worker, &spill->workers[worker->id].probe,
                            spill_partition(keys->hashes[leaving[i]]), rows.tuples[leaving[i]]));
done:
    return st;
}
