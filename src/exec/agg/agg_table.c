// SPDX-License-Identifier: Apache-2.0
//
// A batch is looked up in passes. In each, every remaining row walks to a free slot or one with its
// hash bits; a free slot is taken at once (so that a second row with the same key finds it), then
// the new tuples are filled, then the candidates compared, column by column; who differs goes on
// with the next slot in the next pass.
#include "exec/agg/agg_table.h"

#include "base/scratch.h"
#include "base/vectorize.h"
#include "types/compare.h"

#define SLOTS_MIN         64
#define CACHED_SLOTS      16384               /* more are worth fetching ahead */
#define SLOTS_BELIEF      65536               /* from so many on, expectations are believed, … */
#define SLOTS_TRUST       (UINT64_C(1) << 22) /* … up to so many */
#define AHEAD             32 /* tuples whose slots are fetched before they are needed */
#define MIXED_TUPLES_MAX  32768
#define PART_CHUNK_TUPLES 64
#define ADDRESS_BITS      48
#define ADDRESS_MASK      ((UINT64_C(1) << ADDRESS_BITS) - 1)

AggTable *agg_table_new(Scope *scope, const SqlType *types, uint32_t keys_count,
                        uint32_t states_bytes)
{
    AggTable *table = scope_new(scope, AggTable);

    tuple_layout_init(&table->layout, scope, types, keys_count, sizeof(uint64_t), states_bytes);
    tuple_buffer_init(&table->tuples, scope, &table->layout);
    table->states_bytes = states_bytes;
    return table;
}

void batch_hash(const Batch *batch, uint32_t columns, uint64_t *hashes)
{
    if (columns == 0)
        memset(hashes, 0, batch->rows_count * sizeof *hashes);
    for (uint32_t i = 0; i < columns; i++)
        vector_hash(&batch->columns[i], batch->rows_count, hashes, i > 0);
}

static void insert_address(AggTable *table, uint64_t hash, Tuple tuple)
{
    uint64_t at = hash & table->mask;

    while (table->slots[at])
        at = (at + 1) & table->mask;
    table->slots[at] = (hash & ~ADDRESS_MASK) | (uint64_t)(uintptr_t)tuple;
}

static inline void prefetch_slot(const AggTable *table, uint64_t hash)
{
    __builtin_prefetch(&table->slots[hash & table->mask], 1);
}

static void insert_chunk(AggTable *table, const TupleChunk *chunk)
{
    uint32_t width = table->layout.tuple_bytes;
    Tuple tuple = chunk->tuples;

    for (uint32_t i = 0; i < chunk->count; i++, tuple += width) {
        if (i + AHEAD < chunk->count)
            prefetch_slot(table, agg_tuple_hash(tuple + (size_t)AHEAD * width));
        insert_address(table, agg_tuple_hash(tuple), tuple);
    }
}

static uint64_t slots_for(const AggTable *table, uint64_t keys)
{
    uint64_t slots = SLOTS_MIN;

    while (slots < keys * 2)
        slots *= 2;
    while (slots >= SLOTS_BELIEF && slots < SLOTS_TRUST && slots < table->keys_expected * 2)
        slots *= 2;
    return slots;
}

/* Room for `rows` more keys, at most half full. */
Status agg_table_reserve(Ctx *ctx, AggTable *table, uint64_t rows)
{
    Status st = OK;
    uint64_t keys = agg_table_count(table) + rows;
    Scope *scope = table->tuples.scope, *before = table->slots_scope;

    if (table->slots && keys * 2 <= table->mask + 1)
        goto done;
    uint64_t slots = slots_for(table, keys);
    if (slots >= CACHED_SLOTS)
        scope = table->slots_scope = scope_open(scope, "slots");
    TRY(hash_slots_alloc(ctx, scope, slots, &table->slots));
    table->mask = slots - 1;
    for (const TupleChunk *chunk = table->tuples.first; chunk; chunk = chunk->next) {
        TRY(ctx_check_cancel(ctx));
        insert_chunk(table, chunk);
    }
    for (uint64_t i = 0; i < table->adopted_count; i++) {
        if (i % BATCH_ROWS_MAX == 0)
            TRY(ctx_check_cancel(ctx));
        insert_address(table, agg_tuple_hash(table->adopted[i]), table->adopted[i]);
    }
    scope_close(before);
done:
    return st;
}

void agg_table_seal(AggTable *table)
{
    scope_close(table->slots_scope);
    table->slots_scope = NULL;
    table->slots = NULL;
    table->mask = 0;
}

static void reserve_batch(AggTable *table, uint32_t rows)
{
    Scope *scope = table->tuples.scope;

    if (rows <= table->batch_rows)
        return;
    rows = rows <= 16 ? 16 : MAX(rows, BATCH_ROWS_MAX);
    table->hashes = scope_new_scratch(scope, uint64_t, rows);
    table->at = scope_new_scratch(scope, uint64_t, rows);
    table->rows = scope_new_scratch(scope, uint32_t, rows);
    table->fresh = scope_new_scratch(scope, uint32_t, rows);
    table->rejected = scope_new_scratch(scope, uint32_t, rows);
    table->batch_rows = rows;
}

/* From *at to the first slot with the row's hash bits: its tuple; NULL: *at is a free slot. */
static inline Tuple walk(const AggTable *table, uint64_t hash, uint64_t *at)
{
    const uint64_t *slots = table->slots;
    uint64_t tag = hash & ~ADDRESS_MASK, mask = table->mask, i = *at, slot;

    while ((slot = slots[i]) != 0 && (slot & ~ADDRESS_MASK) != tag)
        i = (i + 1) & mask;
    *at = i;
    return (Tuple)(uintptr_t)(slot & ADDRESS_MASK);
}

static ALWAYS_INLINE Status take_in_part(Ctx *ctx, AggTable *table, uint32_t part, Tuple *out)
{
    Status st = OK;
    TupleChunk *chunk = table->open_chunks[part];
    size_t width = table->layout.tuple_bytes;

    if (UNLIKELY(chunk == NULL || chunk->count == chunk->capacity)) {
        TRY(tuple_buffer_add_sized_chunk(ctx, &table->tuples, PART_CHUNK_TUPLES));
        chunk = table->open_chunks[part] = table->tuples.last;
    }
    *out = chunk->tuples + chunk->count++ * width;
    table->tuples.count++;
    for (size_t at = 0; at < width; at += 64)
        __builtin_prefetch((const void *)((uintptr_t)*out + 2 * width + at), 1);
    tuple_clear_nulls(&table->layout, *out);
done:
    return st;
}

static ALWAYS_INLINE Status take_new(Ctx *ctx, AggTable *table, uint64_t hash, uint64_t at,
                                     Tuple *out)
{
    Status st = OK;
    Tuple tuple;

    TRY(table->open_chunks ? take_in_part(ctx, table, agg_part(hash), &tuple)
                           : tuple_buffer_take(ctx, &table->tuples, &tuple));
    table->parts[agg_part(hash)]++;
    table->slots[at] = (hash & ~ADDRESS_MASK) | (uint64_t)(uintptr_t)tuple;
    agg_clear_states(tuple + table->layout.extra_at, table->states_bytes);
    *out = memcpy(tuple, &hash, sizeof hash);
done:
    return st;
}

/* Candidates rows[0..count) that differ from their tuple, into rejected. */
static uint32_t compare(AggTable *table, const Batch *keys, uint32_t *rows, uint32_t count,
                        const Tuple *tuples)
{
    TupleMatch match = {.layout = &table->layout,
                        .tuples = (Tuple const *)tuples,
                        .nulls_equal = true,
                        .is_scattered = table->mask >= CACHED_SLOTS,
                        .rejected = table->rejected};

    for (uint32_t i = 0; i < table->layout.fields_count && count; i++) {
        match.field = i;
        match.v = &keys->columns[i];
        count = tuple_match(&match, rows, count);
    }
    return match.rejected_count;
}

/* Looks at each row's first two slots, without a branch. Rows that find their hash bits there go
   into table->rows, and their number is returned; the others go into table->rejected. */
static uint32_t glance(const AggTable *table, const uint64_t *hashes, uint32_t count, Tuple *tuples)
{
    const uint64_t *slots = table->slots;
    uint64_t *at = table->at, mask = table->mask;
    uint32_t *rows = table->rows, *others = table->rejected, found = 0;
    bool is_large = mask >= CACHED_SLOTS;

    for (uint32_t row = 0; row < count; row++) {
        if (is_large)
            prefetch_far(&slots[hashes[MIN(row + 2 * AHEAD, count - 1)] & mask]);
        uint64_t tag = hashes[row] & ~ADDRESS_MASK, i = hashes[row] & mask;
        i = (i + ((slots[i] != 0) & ((slots[i] ^ tag) > ADDRESS_MASK))) & mask;
        uint64_t address = slots[i] ^ tag;
        at[row] = i;
        tuples[row] = (Tuple)(uintptr_t)address;
        rows[found] = others[row - found] = row;
        found += address - 1 < ADDRESS_MASK;
    }
    for (uint32_t i = 0; is_large && i < found; i++)
        prefetch_far(tuples[rows[i]]);
    return found;
}

/* One pass over table->rejected[0..count). Appends the new tuples' rows to table->fresh, and the
   candidates to table->rows[0..*candidates). */
static Status pass(Ctx *ctx, AggTable *table, const uint64_t *hashes, uint32_t count, Tuple *tuples,
                   uint32_t *candidates)
{
    Status st = OK;

    for (uint32_t i = 0; i < count; i++) {
        uint32_t row = table->rejected[i];
        uint64_t hash = hashes[row], at = table->at[row];
        Tuple tuple = walk(table, hash, &at);
        if (tuple) {
            __builtin_prefetch(tuple);
            table->at[row] = at;
            table->rows[(*candidates)++] = row;
        } else {
            TRY(take_new(ctx, table, hash, at, &tuple));
            table->fresh[table->fresh_count++] = row;
        }
        tuples[row] = tuple;
    }
done:
    return st;
}

static Status find(Ctx *ctx, AggTable *table, const Batch *keys, const uint64_t *hashes,
                   Tuple *tuples)
{
    Status st = OK;

    TRY(agg_table_reserve(ctx, table, keys->rows_count));
    if (table->separates_parts && !table->open_chunks && table->tuples.count > MIXED_TUPLES_MAX) {
        table->open_chunks = scope_new_array(table->tuples.scope, TupleChunk *, AGG_PARTS);
        table->last_mixed = table->tuples.last;
    }
    uint32_t candidates = glance(table, hashes, keys->rows_count, tuples);
    table->fresh_count = 0;
    for (uint32_t count = keys->rows_count - candidates; count || candidates; candidates = 0) {
        uint32_t before = table->fresh_count;
        TRY(pass(ctx, table, hashes, count, tuples, &candidates));
        TupleRows made = {tuples, table->fresh + before, table->fresh_count - before};
        for (uint32_t i = 0; i < table->layout.fields_count && made.count; i++)
            TRY(tuple_scatter(ctx, &table->tuples, i, &keys->columns[i], &made));
        count = compare(table, keys, table->rows, candidates, tuples);
        for (uint32_t i = 0; i < count; i++)
            table->at[table->rejected[i]] = (table->at[table->rejected[i]] + 1) & table->mask;
    }
done:
    return st;
}

Status agg_table_find(Ctx *ctx, AggTable *table, const Batch *keys, const uint64_t *hashes,
                      Tuple *tuples)
{
    reserve_batch(table, keys->rows_count);
    if (hashes == NULL) {
        batch_hash(keys, table->layout.fields_count, table->hashes);
        hashes = table->hashes;
    }
    return find(ctx, table, keys, hashes, tuples);
}

/* Walks on for table->rejected[0..count), and appends those that reach a tuple to table->rows. */
static uint32_t walk_on(AggTable *table, const uint64_t *hashes, uint32_t count, Tuple *tuples,
                        uint32_t candidates)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t row = table->rejected[i];
        tuples[row] = walk(table, hashes[row], &table->at[row]);
        table->rows[candidates] = row;
        candidates += tuples[row] != NULL;
    }
    return candidates;
}

void agg_table_lookup(AggTable *table, const Batch *keys, const uint64_t *hashes, Tuple *tuples)
{
    if (table->slots == NULL) {
        memset(tuples, 0, keys->rows_count * sizeof *tuples);
        return;
    }
    reserve_batch(table, keys->rows_count);
    uint32_t candidates = glance(table, hashes, keys->rows_count, tuples);
    for (uint32_t count = keys->rows_count - candidates; count || candidates; candidates = 0) {
        candidates = walk_on(table, hashes, count, tuples, candidates);
        count = compare(table, keys, table->rows, candidates, tuples);
        for (uint32_t i = 0; i < count; i++)
            table->at[table->rejected[i]] = (table->at[table->rejected[i]] + 1) & table->mask;
    }
}

/* Numbers of different rows of a batch, ascending from now on. */
static void sort_rows(uint32_t *rows, uint32_t count)
{
    bool is_there[BATCH_ROWS_MAX] = {false};

    for (uint32_t i = 0; i < count; i++)
        is_there[rows[i]] = true;
    for (uint32_t row = 0, at = 0; at < count; row++) {
        rows[at] = row;
        at += is_there[row];
    }
}

Status agg_table_add(Ctx *ctx, AggTable *table, const Batch *keys)
{
    if (table->found == NULL)
        table->found = scope_new_scratch(table->tuples.scope, Tuple, BATCH_ROWS_MAX);
    return agg_table_find(ctx, table, keys, NULL, table->found);
}

Status agg_table_add_new(Ctx *ctx, AggTable *table, const Batch *keys, uint32_t *added,
                         uint32_t *count)
{
    Status st = OK;

    TRY(agg_table_add(ctx, table, keys));
    *count = table->fresh_count;
    memcpy(added, table->fresh, *count * sizeof *added);
    sort_rows(added, *count);
done:
    return st;
}

// --- adopting -----------------------------------------------------------------------------------

Status agg_table_expect(Ctx *ctx, AggTable *table, uint64_t rows)
{
    Status st = OK;
    uint64_t needed = table->adopted_count + rows;
    void *memory;

    TRY(agg_table_reserve(ctx, table, rows));
    if (needed <= table->adopted_max)
        goto done;
    TRY(scope_alloc_data(ctx, table->tuples.scope, needed * sizeof(Tuple), &memory));
    if (table->adopted_count)
        memcpy(memory, table->adopted, table->adopted_count * sizeof(Tuple));
    table->adopted = memory;
    table->adopted_max = needed;
done:
    return st;
}

/* Those of rows[0..count) whose tuple differs from what was found go to the front; their number. */
static uint32_t compare_tuples(AggTable *table, const Tuple *tuples, const Tuple *found,
                               uint32_t *rows, uint32_t count)
{
    Tuple given[BATCH_ROWS_MAX], there[BATCH_ROWS_MAX];
    uint32_t order[BATCH_ROWS_MAX];
    TupleMatch match = {.layout = &table->layout,
                        .tuples = (Tuple const *)there,
                        .nulls_equal = true,
                        .is_scattered = true,
                        .rejected = table->rejected};
    Vector v;

    for (uint32_t i = 0; i < count; i++) {
        given[i] = tuples[rows[i]];
        there[i] = found[rows[i]];
        order[i] = i;
    }
    uint32_t equal = count;
    for (uint32_t i = 0; i < table->layout.fields_count && equal; i++) {
        tuple_gather(&table->layout, i, given, count, &table->buffers[i], &v);
        match.field = i;
        match.v = &v;
        equal = tuple_match(&match, order, equal);
    }
    sort_rows(table->rejected, match.rejected_count);
    for (uint32_t i = 0; i < match.rejected_count; i++)
        rows[i] = rows[table->rejected[i]];
    return match.rejected_count;
}

Status agg_table_adopt(Ctx *ctx, AggTable *table, Tuple *tuples, uint32_t rows, Tuple *found)
{
    Status st = OK;
    uint32_t count = rows;

    ASSERT(rows <= BATCH_ROWS_MAX && table->adopted_count + rows <= table->adopted_max);
    reserve_batch(table, rows);
    if (table->buffers == NULL)
        table->buffers = vector_buffers_new(table->tuples.scope, table->layout.fields_count);
    for (uint32_t i = 0; i < rows; i++) {
        table->rows[i] = i;
        table->hashes[i] = agg_tuple_hash(tuples[i]);
        table->at[i] = table->hashes[i] & table->mask;
        prefetch_slot(table, table->hashes[i]);
    }
    while (count) {
        uint32_t candidates = 0;
        for (uint32_t i = 0; i < count; i++) {
            uint32_t row = table->rows[i];
            uint64_t hash = table->hashes[row];
            found[row] = walk(table, hash, &table->at[row]);
            table->rows[candidates] = row;
            candidates += found[row] != NULL;
            if (found[row])
                continue;
            found[row] = table->adopted[table->adopted_count++] = tuples[row];
            table->slots[table->at[row]] =
                (hash & ~ADDRESS_MASK) | (uint64_t)(uintptr_t)tuples[row];
        }
        count = compare_tuples(table, tuples, found, table->rows, candidates);
        for (uint32_t i = 0; i < count; i++)
            table->at[table->rows[i]] = (table->at[table->rows[i]] + 1) & table->mask;
        TRY(ctx_check_cancel(ctx));
    }
done:
    return st;
}

uint32_t agg_scan_next(AggScan *scan, Tuple *out, uint32_t rows_max)
{
    const AggTable *table = scan->table;
    uint32_t width = table->layout.tuple_bytes, count = 0;

    for (; count < rows_max && scan->adopted < table->adopted_count; count++) {
        out[count] = table->adopted[scan->adopted++];
        prefetch_far(out[count] + MIN(table->layout.extra_at, width - 1)); /* they lie anywhere */
    }
    while (scan->chunk && count < rows_max) {
        uint32_t take = MIN(scan->chunk->count - scan->at, rows_max - count);
        for (uint32_t i = 0; i < take; i++)
            out[count++] = scan->chunk->tuples + (size_t)(scan->at + i) * width;
        scan->at += take;
        if (scan->at == scan->chunk->count) {
            scan->chunk = scan->chunk->next;
            scan->at = 0;
        }
    }
    return count;
}
