// SPDX-License-Identifier: Apache-2.0
//
// Splitting rows by the shard that they go to, on the coordinator and on a data node. A row's
// list follows from the same hash as a stored row's shard, so shuffled rows meet their partners.
#include "exec/eval/eval.h"
#include "exec/fragment/fragment_int.h"
#include "storage/sharded/shard_key.h"

typedef struct RouteStage {
    Stage stage;
    const Plan *plan;
    Routes routes;
    RoutePut put;
    void *arg;
} RouteStage;

typedef struct RouteState {
    Eval **keys;
    StrBuf encoded;
} RouteState;

Routes routes_of_input(const Plan *input, const FragmentShards *shards)
{
    return (Routes){input->exchange.keys, input->exchange.keys.count ? shards->count : 1,
                    shards->end_slots};
}

Status routes_encode(Worker *worker, const Routes *routes, StrBuf *out)
{
    bytes_put_u32(out, routes->lists_count);
    for (uint32_t i = 0; i < routes->lists_count; i++)
        bytes_put_u32(out, routes->end_slots[i]);
    return fragment_encode_exprs(worker, routes->keys, out);
}

Status routes_decode(Ctx *ctx, Scope *scope, ByteReader *reader, Routes *out)
{
    *out = (Routes){.lists_count = bytes_take_count(reader, sizeof(uint32_t))};
    out->end_slots = scope_new_array(scope, uint32_t, out->lists_count + 1);
    for (uint32_t i = 0; i < out->lists_count; i++)
        out->end_slots[i] = bytes_take_u32(reader);
    Status st = fragment_decode_exprs(ctx, scope, reader, &out->keys);
    reader->bad |=
        out->keys.count && (out->keys.count > SHARD_KEY_COLUMNS_MAX || out->lists_count == 0 ||
                            out->end_slots[out->lists_count - 1] != SHARD_SLOTS);
    return st == OK ? fragment_check(ctx, reader) : st;
}

static uint32_t list_of_slot(const Routes *routes, uint32_t slot)
{
    uint32_t at = slot * routes->lists_count / SHARD_SLOTS; /* right, unless a split is under way */

    while (at > 0 && slot < routes->end_slots[at - 1])
        at--;
    while (slot >= routes->end_slots[at])
        at++;
    return at;
}

void routes_find(Scope *scratch, const Routes *routes, const Batch *keys, uint32_t *out)
{
    ShardKey spec = {.columns_count = keys->columns_count, .hashed_count = keys->columns_count};
    const Vector *first = keys->columns;
    bool is_integer = keys->columns_count == 1 && first->form == VECTOR_FLAT &&
                      (first->type.oid == OID_INT4 || first->type.oid == OID_INT8);
    StrBuf key = {0};

    for (uint32_t i = 0; i < keys->columns_count; i++) {
        spec.columns[i].type = keys->columns[i].type;
        spec.hashed[i] = (uint8_t)i;
    }
    for (uint32_t row = 0; row < keys->rows_count; row++) {
        if (is_integer && !vector_is_null(first, row)) {
            int64_t value = first->type.oid == OID_INT4 ? ((const int32_t *)first->values)[row]
                                                        : ((const int64_t *)first->values)[row];
            out[row] = list_of_slot(routes, shard_key_slot_of_integer(value));
            continue;
        }
        strbuf_clear(&key);
        for (uint32_t i = 0; i < keys->columns_count; i++)
            key_append(&key, &spec.columns[i], &keys->columns[i], row);
        out[row] = list_of_slot(routes, shard_key_slot(scratch, &spec, strbuf_str(&key)));
    }
    strbuf_free(&key);
}

static Status put_batch(Worker *worker, const RouteStage *self, RouteState *state, uint32_t list,
                        const Batch *batch)
{
    strbuf_clear(&state->encoded);
    Status st =
        batch_encode(worker->ctx, worker->batch, batch, self->plan->columns_count, &state->encoded);
    return st == OK
               ? self->put(worker, self->arg, list, strbuf_str(&state->encoded), batch->rows_count)
               : st;
}

static Status shuffle(Worker *worker, const RouteStage *self, RouteState *state, const Batch *in)
{
    Status st = OK;
    const Routes *routes = &self->routes;
    Batch keys = {in->rows_count, routes->keys.count,
                  scope_new_array(worker->batch, Vector, routes->keys.count)},
          part;
    uint32_t *lists = scope_new_array(worker->batch, uint32_t, in->rows_count);
    uint32_t *rows = scope_new_array(worker->batch, uint32_t, in->rows_count);
    uint32_t *ends = scope_new_array(worker->batch, uint32_t, routes->lists_count + 1);
    const Vector *key;

    for (uint32_t i = 0; i < keys.columns_count; i++) {
        TRY(eval_run(worker, state->keys[i], in, &key));
        keys.columns[i] = *key;
        if (key->form != VECTOR_FLAT)
            TRY(vector_copy_flat(worker->ctx, worker->batch, key, in->rows_count, false,
                                 &keys.columns[i]));
    }
    routes_find(worker->batch, routes, &keys, lists);
    /* A counting sort; each list's start moves to its end. */
    for (uint32_t row = 0; row < in->rows_count; row++)
        ends[lists[row] + 1]++;
    for (uint32_t list = 1; list < routes->lists_count; list++)
        ends[list] += ends[list - 1];
    for (uint32_t row = 0; row < in->rows_count; row++)
        rows[ends[lists[row]]++] = row;
    for (uint32_t list = 0, start = 0; list < routes->lists_count; start = ends[list++]) {
        if (ends[list] == start)
            continue;
        batch_slice(&part, worker->batch, in, rows + start, ends[list] - start);
        TRY(put_batch(worker, self, state, list, &part));
    }
done:
    return st;
}

static Status route_open(Worker *worker, Stage *stage, void **out)
{
    RouteStage *self = (RouteStage *)stage;
    RouteState *state = *out = scope_new(worker->scope, RouteState);
    Visible visible = visible_of(self->plan);

    strbuf_init_in(&state->encoded, worker->scope);
    return eval_compile_list(worker, &self->routes.keys, &visible, &state->keys);
}

static Status route_push(Worker *worker, Stage *stage, void *state, const Batch *in)
{
    RouteStage *self = (RouteStage *)stage;

    if (in->rows_count == 0)
        return OK;
    return self->routes.keys.count ? shuffle(worker, self, state, in)
                                   : put_batch(worker, self, state, 0, in);
}

Stage *routes_stage_new(Query *query, const Plan *plan, const Routes *routes, RoutePut put,
                        void *arg, bool sequential)
{
    static const StageOps ops = {.name = "routes", .open = route_open, .push = route_push};
    RouteStage *self = scope_new(query->scope, RouteStage);

    *self = (RouteStage){.plan = plan, .routes = *routes, .put = put, .arg = arg};
    return stage_init(query, &self->stage, &ops, NULL, sequential);
}
