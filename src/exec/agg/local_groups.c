// SPDX-License-Identifier: Apache-2.0
//
// Decides when a worker's table closes, and diverts rows from then on. The decisions rest on counts
// of the rows seen, not on the planner's estimates. See local_groups.h.
#include "exec/agg/local_groups.h"

#include "exec/fast_paths.h"
#include "exec/spill.h"

/* A table with more groups misses the cache on most lookups. */
#define CACHED_GROUPS_MAX 65536
#define SAMPLE_ROWS       8192
/* A table is worth a lookup if at least one row in so many finds its group. */
#define HIT_SHARE         4
#define BATCHES_UNPROBED  15
/* A bypassed table opens again when the rows are so many times their distinct keys. */
#define REPEATS_TO_REOPEN 8
/* Diverted rows get this share of the memory even if the table has all of it. */
#define ROOM_SHARE        4
#define ROOM_BYTES_MIN    ((size_t)256 << 10)

#define SKETCH_REGISTERS 256
#define SKETCH_ALPHA     0.7183

/* The table gets room for more than the cache holds only when it is known to stay open. */
void local_groups_expect(LocalGroups *self, uint64_t keys)
{
    self->keys_expected = keys;
    self->table->keys_expected = MIN(keys, 2 * CACHED_GROUPS_MAX);
}

static size_t held_bytes(const LocalGroups *self)
{
    size_t bytes = self->table->tuples.bytes + self->table->mask * sizeof(uint64_t);

    return self->states_scope ? bytes + scope_data_bytes(self->states_scope) : bytes;
}

bool local_groups_is_crowded(const Query *query, const LocalGroups *self)
{
    return self->shape && spill_is_possible(query) && held_bytes(self) > spill_threshold(query);
}

size_t local_groups_room(const Query *query, const LocalGroups *self)
{
    size_t all = spill_threshold(query), held = MIN(held_bytes(self), all);

    return MAX(MAX(all - held, all / ROOM_SHARE), ROOM_BYTES_MIN);
}

static void close_if_crowded(const Query *query, LocalGroups *self)
{
    if (local_groups_is_crowded(query, self))
        self->mode = self->states_scope ? LOCAL_SEALED : LOCAL_FULL;
}

void local_groups_review(const Query *query, LocalGroups *self, uint32_t rows)
{
    uint64_t groups = agg_table_count(self->table);

    self->rows_taken += rows;
    close_if_crowded(query, self);
    uint64_t sampled = self->rows_taken - self->sampled_rows;
    if (sampled < SAMPLE_ROWS || self->mode != LOCAL_OPEN)
        return;
    uint64_t hits = sampled - MIN(groups - self->sampled_groups, sampled);
    self->sampled_rows = self->rows_taken;
    self->sampled_groups = groups;
    if (groups <= CACHED_GROUPS_MAX)
        return;
    if (self->shape && self->sketch == NULL && hits * HIT_SHARE < sampled &&
        !agg_table_is_direct(self->table) && query_has_fast_paths(query)) {
        self->mode = LOCAL_BYPASSED;
        self->sketch = scope_alloc(self->table->tuples.scope, SKETCH_REGISTERS);
    } else {
        self->table->keys_expected = self->keys_expected;
    }
}

static void sketch_keys(LocalGroups *self, const uint64_t *hashes, uint32_t count)
{
    uint8_t *sketch = self->sketch;

    for (uint32_t row = 0; row < count; row++) {
        uint8_t rank = (uint8_t)(__builtin_ctzll(hashes[row] | UINT64_C(1) << 48) + 1);
        uint8_t *at = &sketch[(hashes[row] >> 48) % SKETCH_REGISTERS];
        *at = MAX(*at, rank);
    }
    self->rows_sketched += count;
}

static bool keys_repeat(const LocalGroups *self)
{
    double sum = 0;

    for (uint32_t i = 0; i < SKETCH_REGISTERS; i++)
        sum += 1 / (double)(UINT64_C(1) << self->sketch[i]);
    double distinct = SKETCH_ALPHA * SKETCH_REGISTERS * SKETCH_REGISTERS / sum;
    return (double)self->rows_sketched > REPEATS_TO_REOPEN * distinct;
}

/* Sorts the rows into those whose group the table has, and the others. Returns the latter's number.
   After a batch with few hits, several batches are not looked up. */
static uint32_t probe(LocalGroups *self, const Batch *batch, const uint64_t *hashes, KeptRows *kept,
                      uint32_t *missing)
{
    uint32_t count = batch->rows_count, found = 0;

    if (self->mode == LOCAL_SEALED || self->batches_unprobed) {
        self->batches_unprobed -= self->batches_unprobed > 0;
        for (uint32_t row = 0; row < count; row++)
            missing[row] = row;
        kept->count = 0;
        return count;
    }
    agg_table_lookup(self->table, batch, hashes, kept->tuples);
    for (uint32_t row = 0; row < count; row++) {
        Tuple tuple = kept->tuples[row];
        kept->tuples[found] = tuple;
        kept->rows[found] = missing[row - found] = row;
        found += tuple != NULL;
    }
    if (found * HIT_SHARE < count)
        self->batches_unprobed = BATCHES_UNPROBED;
    kept->count = found;
    return count - found;
}

Status local_groups_divert(Worker *worker, LocalGroups *self, const Batch *batch, KeptRows *kept)
{
    Status st = OK;
    const Query *query = worker->query;
    uint64_t hashes[BATCH_ROWS_MAX];
    uint32_t missing[BATCH_ROWS_MAX];

    ASSERT(self->mode != LOCAL_OPEN && batch->rows_count <= BATCH_ROWS_MAX);
    if (self->rows == NULL)
        self->rows = row_parts_new(self->table->tuples.scope, self->shape);
    if (self->mode == LOCAL_BYPASSED)
        close_if_crowded(query, self);
    batch_hash(batch, self->shape->keys_count, hashes);
    uint32_t count = probe(self, batch, hashes, kept, missing);
    TRY(row_parts_add(worker, self->rows, batch, hashes, missing, count));
    TRY(row_parts_limit(worker, self->rows, local_groups_room(query, self)));
    if (self->mode != LOCAL_BYPASSED)
        goto done;
    sketch_keys(self, hashes, batch->rows_count);
    if (self->batches_unprobed == 0 && keys_repeat(self))
        self->mode = LOCAL_OPEN;
done:
    return st;
}

Status local_groups_take(Worker *worker, LocalGroups *self, const Batch *keys, KeptRows *kept)
{
    Status st = OK;
    const Query *query = worker->query;

    if (self->mode != LOCAL_OPEN)
        return local_groups_divert(worker, self, keys, kept);
    if (query_has_fast_paths(query))
        TRY(agg_table_find_direct(worker->ctx, worker->batch, self->table, keys,
                                  spill_threshold(query) / ROOM_SHARE, kept->tuples));
    else
        TRY(agg_table_find(worker->ctx, self->table, keys, NULL, kept->tuples));
    kept->count = keys->rows_count;
    local_groups_review(query, self, keys->rows_count);
done:
    return st;
}
