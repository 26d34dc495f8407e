// SPDX-License-Identifier: Apache-2.0
//
// Runs the aggregate's own kernels, one value at a time. A sketch is stored and loaded through its
// stages (func/analytics/sketch.h). An aggregate of bits is stored as its result, which it can take
// as a value again. See summary.h.
#include "exec/incremental/state/summary.h"

#include "exec/incremental/incremental_int.h"
#include "func/analytics/sketch.h"

#define PENDING_BYTES_MAX ((size_t)16 << 20)
#define MAP_SLOT_BYTES    96
#define ARGS_MAX          4

struct Summary {
    Str stored;  /* without a pointer if there is nothing to load */
    void *state; /* NULL until it is needed */
    bool is_lost;
};

typedef struct Pending {
    Datum value;
    Summary *summary;
    int64_t net;
} Pending;

struct Summaries {
    AggCall call;
    const AggInfo *save, *load;
    SqlType types[ARGS_MAX], stored_type;
    Vector constants[ARGS_MAX]; /* the arguments after the first */
    bool is_settled;
    Scope *pending_scope;
    StrMap *pending; /* by summary and value */
    size_t pending_bytes;
    StrBuf key;
};

bool summary_suits(const AggInfo *info)
{
    return agg_is_sketch(info) || info->known == AGG_BIT_AND || info->known == AGG_BIT_OR ||
           info->known == AGG_BIT_XOR;
}

Status summaries_open(Ctx *ctx, Scope *scope, const ExecEnv *env, const Expr *agg, Summaries **out)
{
    Status st = OK;
    Summaries *all = *out = scope_new(scope, Summaries);
    const AggInfo *info = agg->agg.info;
    bool is_sketch = agg_is_sketch(info);

    ASSERT(agg->args_count <= ARGS_MAX);
    all->call = (AggCall){.ctx = ctx,
                          .scope = scope,
                          .agg = info,
                          .arg_types = all->types,
                          .result_type = agg->type,
                          .io = env->io};
    all->save = is_sketch ? sketch_stage(info, SKETCH_SAVE) : info;
    all->load = is_sketch ? sketch_stage(info, SKETCH_MERGE) : info;
    all->stored_type = is_sketch ? sql_type(OID_BYTEA) : agg->type;
    all->pending_scope = scope_open(scope, "netted values");
    all->pending = strmap_new(all->pending_scope);
    strbuf_init_in(&all->key, scope);
    for (uint32_t i = 0; i < agg->args_count; i++) {
        all->types[i] = agg->args[i]->type;
        if (i > 0)
            TRY(exec_eval(ctx, scope, agg->args[i], env, NULL, &all->constants[i]));
    }
done:
    return st;
}

// --- the kernels --------------------------------------------------------------------------------

static Status update(const Summaries *all, const AggInfo *stage, Summary *self, Datum *value)
{
    AggCall call = all->call;
    Vector first = {
        .type = value->type, .phys = (uint8_t)type_phys(value->type), .values = value->bytes};
    const Vector *args[ARGS_MAX] = {&first, &all->constants[1], &all->constants[2],
                                    &all->constants[3]};

    call.agg = stage;
    return stage->update(&call, args, 1, &self->state);
}

static Status load(const Summaries *all, Summary *self)
{
    Datum stored = {.type = all->stored_type};

    if (self->state)
        return OK;
    self->state = scope_alloc(all->call.scope, all->call.agg->state_bytes(all->types));
    if (self->stored.ptr == NULL)
        return OK;
    if (!datum_from_flat_bytes(self->stored, &stored))
        return incremental_corrupt(all->call.ctx);
    return update(all, all->load, self, &stored);
}

static Status finish(const Summaries *all, const AggInfo *stage, Summary *self, Scope *scope,
                     SqlType type, Datum *out)
{
    Status st = OK;
    AggCall call = all->call;
    Vector result;

    TRY(load(all, self));
    call.agg = stage;
    call.scope = scope;
    call.result_type = type;
    vector_init_flat(&result, scope, type, 1);
    TRY(stage->finish(&call, &self->state, 1, &result));
    *out = datum_from_vector(&result, 0);
done:
    return st;
}

static Status add_value(const Summaries *all, Summary *self, Datum *value)
{
    Status st = load(all, self);

    return st == OK ? update(all, all->call.agg, self, value) : st;
}

// --- netting ------------------------------------------------------------------------------------

static Status apply_pending(Summaries *all)
{
    Status st = OK;
    void *value;
    Str key;

    for (uint32_t at = 0; strmap_next(all->pending, &at, &key, &value);) {
        Pending *pending = value;

        TRY(ctx_check_cancel(all->call.ctx));
        pending->summary->is_lost |= pending->net < 0;
        for (int64_t i = 0; i < pending->net && !pending->summary->is_lost; i++)
            TRY(add_value(all, pending->summary, &pending->value));
    }
    scope_reset(all->pending_scope);
    all->pending = strmap_new(all->pending_scope);
    all->pending_bytes = 0;
done:
    return st;
}

Status summaries_settle(Summaries *all)
{
    all->is_settled = true;
    return apply_pending(all);
}

Status summary_add(Summaries *all, Summary **self, Datum value, int sign)
{
    Status st = OK;

    if (*self == NULL)
        *self = scope_new(all->call.scope, Summary);
    ASSERT(sign > 0 || !all->is_settled);
    if (all->is_settled)
        return add_value(all, *self, &value);
    strbuf_clear(&all->key);
    bytes_put_u64(&all->key, (uintptr_t)*self);
    strbuf_append_str(&all->key, incremental_value_bytes(&value));
    Pending *pending = strmap_get(all->pending, strbuf_str(&all->key));
    if (pending == NULL) {
        size_t bytes = sizeof *pending + 2 * all->key.len + MAP_SLOT_BYTES;

        if (all->pending_bytes > PENDING_BYTES_MAX)
            TRY(apply_pending(all));
        TRY(scope_charge(all->call.ctx, all->pending_scope, bytes));
        all->pending_bytes += bytes;
        pending = scope_new(all->pending_scope, Pending);
        *pending = (Pending){datum_copy(all->pending_scope, &value), *self, 0};
        strmap_put(all->pending, str_copy(all->pending_scope, strbuf_str(&all->key)), pending);
    }
    pending->net += sign;
done:
    return st;
}

// --- results and the stored form ----------------------------------------------------------------

bool summary_is_known(const Summary *self)
{
    return !self->is_lost;
}

Status summary_result(Summaries *all, Summary *self, Scope *scope, Datum *out)
{
    return finish(all, all->call.agg, self, scope, all->call.result_type, out);
}

Status summary_encode(Summaries *all, Summary *self, Scope *scratch, StrBuf *out)
{
    Datum stored;
    Status st = finish(all, all->save, self, scratch, all->stored_type, &stored);

    if (st == OK)
        bytes_put_str(out, incremental_value_bytes(&stored));
    return st;
}

Summary *summary_decode(Summaries *all, ByteReader *in)
{
    Summary *self = scope_new(all->call.scope, Summary);

    self->stored = bytes_take_str(in);
    return self;
}
