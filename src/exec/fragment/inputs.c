// SPDX-License-Identifier: Apache-2.0
//
// The inputs of a fragment. The coordinator puts the rows that it computes itself into the request.
// A data node reads them from there, one morsel for each batch, or pulls them from the outboxes
// that the request names, one morsel for each chunk.
#include "exec/fragment/fragment_int.h"

/* Whatever work_mem says. */
#define INPUT_BYTES_MAX ((size_t)512 << 20)

void input_rows_init(Scope *scope, InputForm form, uint32_t lists_count, InputRows *out)
{
    *out = (InputRows){.lists = scope_new_array(scope, StrBuf, lists_count)};
    for (uint32_t i = 0; i < lists_count; i++) {
        strbuf_init_in(&out->lists[i], scope);
        bytes_put_u8(&out->lists[i], form);
    }
}

static Status add_batch(Worker *worker, void *arg, uint32_t list, Str batch, uint32_t rows UNUSED)
{
    InputRows *input = arg;

    input->is_too_large |= input->bytes > MIN(worker->query->env->work_mem, INPUT_BYTES_MAX);
    if (input->is_too_large) {
        atomic_store(&worker->pipeline->stop, true);
        return OK;
    }
    strbuf_append_str(&input->lists[list], batch);
    input->bytes += batch.len;
    return OK;
}

Status input_build(Query *query, const Plan *input, const FragmentShards *shards, InputRows *out)
{
    Routes routes = routes_of_input(input, shards);

    input_rows_init(query->scope, INPUT_BATCHES, routes.lists_count, out);
    return build_plan(query, input,
                      routes_stage_new(query, input->children[0], &routes, add_batch, out, true));
}

// --- on a data node -----------------------------------------------------------------------------

typedef struct ReceivedSource {
    Source source;
    ARRAY(Str) batches;
    ARRAY(ChunkAddress) chunks;
} ReceivedSource;

typedef struct ReceivedState {
    ByteReader unread;
    StrBuf chunk;
} ReceivedState;

static Status received_prepare(Query *query UNUSED, Source *source, uint32_t *morsels)
{
    const ReceivedSource *self = (ReceivedSource *)source;

    *morsels = self->batches.count + self->chunks.count;
    return OK;
}

static Status received_begin(Worker *worker, Source *source, uint32_t morsel, void **arg)
{
    const ReceivedSource *self = (ReceivedSource *)source;
    const FragmentHost *host = worker->query->env->host;
    ReceivedState *state = *arg;

    if (!state) {
        state = *arg = scope_new(worker->scope, ReceivedState);
        strbuf_init_in(&state->chunk, worker->scope);
    }
    if (self->batches.count) {
        state->unread.rest = self->batches.data[morsel];
        return OK;
    }
    strbuf_clear(&state->chunk);
    Status st = host->pull(host->arg, worker->ctx, &self->chunks.data[morsel], &state->chunk);
    state->unread.rest = strbuf_str(&state->chunk);
    return st;
}

static Status received_next(Worker *worker, Source *source UNUSED, void *arg, Batch *out)
{
    ReceivedState *state = arg;

    out->rows_count = 0;
    if (state->unread.rest.len)
        return batch_decode(worker->ctx, worker->batch, &state->unread, out);
    strbuf_free(&state->chunk); /* a fragment has a source for each shard */
    return OK;
}

static void find_batches(Scope *scope, ReceivedSource *self, ByteReader *reader)
{
    while (reader->rest.len && !reader->bad) {
        Str start = reader->rest;

        bytes_take(reader, bytes_take_u64(reader));
        array_push(scope, &self->batches, str_make(start.ptr, start.len - reader->rest.len));
    }
}

static void find_chunks(Scope *scope, ReceivedSource *self, ByteReader *reader)
{
    while (reader->rest.len && !reader->bad) {
        ChunkAddress chunk = {.node = bytes_take_u32(reader)};

        chunk.outbox = bytes_take_u64(reader);
        chunk.list = bytes_take_u32(reader);
        for (uint32_t count = bytes_take_u32(reader); chunk.index < count; chunk.index++)
            array_push(scope, &self->chunks, chunk);
    }
}

Status input_build_received(Query *query, const Plan *input, Stage *to)
{
    static const SourceOps ops = {.name = "fragment input",
                                  .prepare = received_prepare,
                                  .begin = received_begin,
                                  .next = received_next};
    ReceivedSource *self = scope_new(query->scope, ReceivedSource);
    ByteReader reader = {.rest = *input->exchange.rows};
    bool is_here = bytes_take_u8(&reader) == INPUT_BATCHES;

    self->source = (Source){.ops = &ops, .cheap = is_here};
    if (is_here)
        find_batches(query->scope, self, &reader);
    else
        find_chunks(query->scope, self, &reader);
    pipeline_add(query, &self->source, to);
    return fragment_check(query->ctx, &reader);
}
