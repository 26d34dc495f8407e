// SPDX-License-Identifier: Apache-2.0
//
// The inputs of a fragment: encoded on the coordinator, for all shards or each row for its own, and
// decoded on a data node, one morsel for each batch.
#include "exec/eval/eval.h"
#include "exec/fragment/fragment_int.h"
#include "storage/sharded/shard_key.h"

/* Whatever work_mem says. */
#define INPUT_BYTES_MAX ((size_t)512 << 20)

typedef struct InputStage {
    Stage stage;
    const Plan *plan;
    const FragmentShards *shards;
    InputRows *rows;
    Eval **keys;
} InputStage;

void input_find_shards(Scope *scratch, const FragmentShards *shards, const Batch *keys,
                       uint32_t *out)
{
    ShardKey spec = {.columns_count = keys->columns_count, .hashed_count = keys->columns_count};
    StrBuf key = {0};

    for (uint32_t i = 0; i < keys->columns_count; i++) {
        spec.columns[i].type = keys->columns[i].type;
        spec.hashed[i] = (uint8_t)i;
    }
    for (uint32_t row = 0; row < keys->rows_count; row++) {
        strbuf_clear(&key);
        for (uint32_t i = 0; i < keys->columns_count; i++)
            key_append(&key, &spec.columns[i], &keys->columns[i], row);
        uint32_t slot = shard_key_slot(scratch, &spec, strbuf_str(&key));
        uint32_t at = slot * shards->count / SHARD_SLOTS; /* right, unless a split is under way */
        while (at > 0 && slot < shards->end_slots[at - 1])
            at--;
        while (slot >= shards->end_slots[at])
            at++;
        out[row] = at;
    }
    strbuf_free(&key);
}

static Status add_rows(Worker *worker, InputStage *self, uint32_t list, const Batch *batch)
{
    StrBuf *out = &self->rows->lists[list];
    size_t before = out->len;
    Status st = batch_encode(worker->ctx, worker->batch, batch, self->plan->columns_count, out);

    self->rows->bytes += out->len - before;
    return st;
}

static Status shuffle(Worker *worker, InputStage *self, const Batch *in)
{
    Status st = OK;
    uint32_t count = self->plan->exchange.keys.count;
    Batch keys = {in->rows_count, count, scope_new_array(worker->batch, Vector, count)}, part;
    uint32_t *shards = scope_new_array(worker->batch, uint32_t, in->rows_count);
    uint32_t *rows = scope_new_array(worker->batch, uint32_t, in->rows_count + 1);
    const Vector *key;

    for (uint32_t i = 0; i < count; i++) {
        TRY(eval_run(worker, self->keys[i], in, &key));
        keys.columns[i] = *key;
    }
    input_find_shards(worker->batch, self->shards, &keys, shards);
    for (uint32_t shard = 0; shard < self->shards->count; shard++) {
        uint32_t kept = 0;
        for (uint32_t row = 0; row < in->rows_count; row++) {
            rows[kept] = row;
            kept += shards[row] == shard;
        }
        if (kept == 0)
            continue;
        batch_slice(&part, worker->batch, in, rows, kept);
        TRY(add_rows(worker, self, shard, &part));
    }
done:
    return st;
}

static Status input_push(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    InputStage *self = (InputStage *)stage;
    size_t work_mem = worker->query->env->work_mem;

    self->rows->is_too_large |= self->rows->bytes > MIN(work_mem, INPUT_BYTES_MAX);
    if (self->rows->is_too_large)
        atomic_store(&worker->pipeline->stop, true);
    if (self->rows->is_too_large || in->rows_count == 0)
        return OK;
    return self->keys ? shuffle(worker, self, in) : add_rows(worker, self, 0, in);
}

Status input_build(Query *query, const Plan *input, const FragmentShards *shards, InputRows *out)
{
    static const StageOps ops = {.name = "fragment input", .push = input_push};
    Status st = OK;
    InputStage *self = scope_new(query->scope, InputStage);
    Visible visible = visible_of(input->children[0]);

    *self = (InputStage){.plan = input, .shards = shards, .rows = out};
    out->lists = scope_new_array(query->scope, StrBuf, shards->count);
    for (uint32_t i = 0; i < shards->count; i++)
        strbuf_init_in(&out->lists[i], query->scope);
    if (input->exchange.kind == EXCHANGE_SHUFFLE)
        TRY(eval_compile_list(query->caller, &input->exchange.keys, &visible, &self->keys));
    TRY(build_plan(query, input, stage_init(query, &self->stage, &ops, NULL, true)));
done:
    return st;
}

// --- on a data node -----------------------------------------------------------------------------

typedef struct ReceivedSource {
    Source source;
    ARRAY(Str) batches; /* each with those after it */
} ReceivedSource;

static Status received_prepare(Query *query UNUSED, Source *source, uint32_t *morsels)
{
    *morsels = ((ReceivedSource *)source)->batches.count;
    return OK;
}

static Status received_begin(Worker *worker, Source *source, uint32_t morsel, void **state)
{
    if (!*state)
        *state = scope_new(worker->scope, Str);
    *(Str *)*state = ((ReceivedSource *)source)->batches.data[morsel];
    return OK;
}

static Status received_next(Worker *worker, Source *source UNUSED, void *state, Batch *out)
{
    ByteReader reader = {.rest = *(Str *)state};

    *(Str *)state = (Str){0};
    out->rows_count = 0;
    return reader.rest.len ? batch_decode(worker->ctx, worker->batch, &reader, out) : OK;
}

Status input_build_received(Query *query, const Plan *input, Stage *to)
{
    static const SourceOps ops = {.name = "fragment input",
                                  .prepare = received_prepare,
                                  .begin = received_begin,
                                  .next = received_next};
    ReceivedSource *self = scope_new(query->scope, ReceivedSource);
    ByteReader reader = {.rest = *input->exchange.rows};

    self->source = (Source){.ops = &ops, .cheap = true};
    for (; reader.rest.len && !reader.bad; bytes_take(&reader, bytes_take_u64(&reader)))
        array_push(query->scope, &self->batches, reader.rest);
    pipeline_add(query, &self->source, to);
    return OK;
}
