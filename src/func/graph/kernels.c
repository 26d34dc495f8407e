// SPDX-License-Identifier: Apache-2.0
//
// The vector kernels of graph.def. One of them checks the arguments of every function of cypher.def
// and calls its body for each row. Cypher's null is SQL's NULL in every result.
#include "base/hash.h"
#include "func/agg.h"
#include "func/datum_kernel.h"
#include "func/graph/cypher.h"
#include "types/key.h"
#include "types/ops.h"

const CypherFunction cypher_functions[] = {
#define CYPHER(id, oid, name, body, type, required, all, strict, result, ...) \
    {name, cypher_eval_##body, type, required, all, strict, result, {__VA_ARGS__}},
#include "func/graph/cypher.def"
#undef CYPHER
};

Status cypher_type_error(Ctx *ctx, const char *what, AgKind kind)
{
    return error_raise(ctx, E_DATATYPE_MISMATCH, "%s cannot take a value of type %s", what,
                       ag_kind_name(kind));
}

Status cypher_properties(Ctx *ctx, Str value, Str *out)
{
    *out = ag_is(value, IS_ENTITY) ? ag_item(value, AG_PROPERTIES) : value;
    if (!ag_is(value, IS_KEYED))
        return cypher_type_error(ctx, "property access", ag_kind(value));
    if (ag_is_null(*out))
        return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "the %s has been deleted",
                           ag_kind_name(ag_kind(value)));
    return OK;
}

Status cypher_check_size(const CypherCall *c, uint128_t bytes)
{
    if (bytes > AG_BYTES_MAX)
        return error_raise(c->ctx, E_PROGRAM_LIMIT_EXCEEDED, "agtype value exceeds %zu MB",
                           AG_BYTES_MAX >> 20);
    if (!scope_fits(c->scope, (size_t)bytes))
        return error_raise(c->ctx, E_OUT_OF_MEMORY, "out of memory");
    return ctx_charge(c->ctx, (uint64_t)bytes);
}

static Status put_result(FuncCall *call, Str value, Vector *out, uint32_t row, uint32_t rows)
{
    Status st = OK;

    if (value.len == 0 || ag_is_null(value))
        kernel_set_null(call, out, row, rows);
    else if (out->type.oid == OID_BOOL)
        vector_flat(out, uint8_t)[row] = ag_int(value) != 0;
    else if (out->type.oid == OID_INT8)
        vector_flat(out, int64_t)[row] = ag_int(value);
    else if (out->type.oid == OID_FLOAT8)
        vector_flat(out, double)[row] = ag_float(value);
    else if (out->type.oid == OID_TEXT)
        st = kernel_put_text(call, out, row, ag_string(value));
    else if (value.len <= STRVIEW_INLINE_MAX ||
             (st = ag_keep(call->ctx, call->scope, value, &value)) == OK)
        kernel_share_text(out, row, value);
    return st;
}

/* Converts the arguments of a variadic call, which may be of any type. */
static Status read_any(FuncCall *call, const Vector *const *args, uint32_t row, StrBuf *room,
                       Str *arg)
{
    Status st = OK;

    strbuf_clear(room);
    for (uint32_t k = 0; k < call->args_count; k++) {
        Datum value = element_from_vector(args[k], row);
        TRY(ag_put_datum(call->ctx, room, &value, call->io));
        if (room->len > AG_BYTES_MAX)
            FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED, "agtype value exceeds %zu MB",
                 AG_BYTES_MAX >> 20);
    }
    for (Str rest = strbuf_str(room); ag_next(&rest, arg);)
        arg++;
done:
    return st;
}

Status func_cypher(KERNEL_PARAMS)
{
    Status st = OK;
    const CypherFunction *function = &cypher_functions[call->func->variant];
    Str *arg = scope_new_array(call->scope, Str, call->args_count + 1);
    StrBuf result = {0}, room = {0};
    ListIndex index = {0};
    CypherCall c = {call->ctx, call->scope, (CypherOp)call->func->variant, arg, call->args_count,
                    &result,   &index};

    for (uint32_t row = 0; row < rows; row++) {
        bool is_null = false;
        if (!kernel_row_valid(out, row))
            continue;
        TRY(kernel_check_cancel(call));
        if (function->required < 0)
            TRY(read_any(call, args, row, &room, arg));
        for (uint32_t k = 0; k < c.count; k++) {
            if (function->required >= 0)
                arg[k] = vector_is_null(args[k], row) ? AG_NULL_VALUE : vector_str(args[k], row);
            if (arg[k].len > CYPHER_LONG_BYTES)
                TRY(ctx_check_cancel(c.ctx));
            is_null |= function->strict && ag_is_null(arg[k]);
        }
        for (uint32_t k = 0; !is_null && function->required >= 0 && k < c.count; k++) {
            if (!ag_is_null(arg[k]) && !ag_is(arg[k], function->args[k]))
                TRY(cypher_type_error(c.ctx, function->name, ag_kind(arg[k])));
        }
        strbuf_clear(&result);
        if (!is_null)
            TRY(function->body(&c));
        TRY(put_result(call, strbuf_str(&result), out, row, rows));
    }
done:
    strbuf_free(&result);
    strbuf_free(&room);
    return st;
}

/* The result shares the argument's bytes. */
static void share(FuncCall *call, Str value, Vector *out, uint32_t row, uint32_t rows)
{
    if (ag_is_null(value))
        kernel_set_null(call, out, row, rows);
    else
        kernel_share_text(out, row, value);
}

KERNEL_TRY_ROWS(func_agtype_property, {
    Str map = KERNEL_STR(0);
    if (!ag_is_null(map))
        TRY(cypher_properties(call->ctx, map, &map));
    share(call, ag_is_null(map) ? map : ag_member(map, KERNEL_STR(1)), out, i, rows);
})

KERNEL_ROWS(func_agtype_element, {
    Str list = KERNEL_STR(0), item = AG_NULL_VALUE;
    int64_t at = KERNEL_ARG(int32_t, 1);
    if (ag_kind(list) == AG_LIST)
        item = ag_item(list, (uint64_t)(at < 0 ? at + ag_count(list) : at));
    share(call, item, out, i, rows);
})

Status func_to_agtype(KERNEL_PARAMS)
{
    Status st = OK;
    StrBuf result = {0};
    Str value = {0};

    for (uint32_t row = 0; row < rows; row++) {
        if (!kernel_row_valid(out, row))
            continue;
        TRY(kernel_check_cancel(call));
        TRY(read_any(call, args, row, &result, &value));
        TRY(put_result(call, value, out, row, rows));
    }
done:
    strbuf_free(&result);
    return st;
}

/* The same bytes exactly for keys that SQL finds equal. The two may be numerics of different
   scales, which have different index keys. */
static void put_key(StrBuf *out, const Datum *key)
{
    if (key->type.oid != OID_NUMERIC) {
        key_append_part(out, key);
        return;
    }
    type_output_datum(out, key, NULL);
    if (memchr(out->ptr, '.', out->len) == NULL)
        return;
    while (out->ptr[out->len - 1] == '0')
        out->len--;
    out->len -= out->ptr[out->len - 1] == '.';
}

/* An integer key is kept in the id. Any other is hashed, which gives a negative id. */
Status func_graph_id(KERNEL_PARAMS)
{
    Status st = OK;
    Oid type = args[1]->type.oid;
    StrBuf text = {0};

    for (uint32_t i = 0; i < rows; i++) {
        uint64_t table = (uint64_t)KERNEL_ARG(int32_t, 0);
        if (!kernel_row_valid(out, i))
            continue;
        if (type != OID_INT8 && type != OID_INT4 && type != OID_INT2) {
            Datum key = element_from_vector(args[1], i);
            strbuf_clear(&text);
            put_key(&text, &key);
            KERNEL_RESULT(uint64_t) = (uint64_t)hash_xxh128(text.ptr, text.len, table) | UINT64_C(1)
                                                                                             << 63;
            continue;
        }
        int64_t key = type == OID_INT8   ? KERNEL_ARG(int64_t, 1)
                      : type == OID_INT4 ? KERNEL_ARG(int32_t, 1)
                                         : KERNEL_ARG(int16_t, 1);
        if ((uint64_t)key >> GRAPH_KEY_BITS)
            FAIL(call->ctx, E_NUMERIC_OUT_OF_RANGE,
                 "integer keys of a graph's tables must be between 0 and 2^%d - 1", GRAPH_KEY_BITS);
        KERNEL_RESULT(uint64_t) = table << GRAPH_KEY_BITS | (uint64_t)key;
    }
done:
    strbuf_free(&text);
    return st;
}

/* A value that is not a list gives one row. */
Status set_agtype_unwind(FuncCall *call, const Datum *args, uint32_t args_count UNUSED, Batch *out,
                         bool *done)
{
    Str list = datum_str(&args[0]), item;
    size_t *used = call->state = call->state ? call->state : scope_new(call->state_scope, size_t);
    Str all = ag_is_null(list) ? STR("") : ag_kind(list) == AG_LIST ? ag_items(list) : list;
    Str rest = str_make(all.ptr + *used, all.len - *used);

    for (; out->rows_count < BATCH_ROWS_MAX && ag_next(&rest, &item); out->rows_count++)
        share(call, item, out->columns, out->rows_count, BATCH_ROWS_MAX);
    *used = all.len - rest.len;
    *done = rest.len == 0;
    return OK;
}

bool traverse_has_key(const Datum *const *args)
{
    return args[3] && args[4] && traverse_ends_once(args[3]->int32, args[4]->int64);
}

// --- sum ----------------------------------------------------------------------------------------

typedef struct SumState {
    int128_t integers;
    double floats;
    bool has_float;
} SumState;

AGG_BYTES(agtype_sum, SumState)
AGG_UPDATES(agtype_sum, SumState, const StrView *values = v->values, {
    Str value = strview_str(&values[at]);
    if (ag_kind(value) == AG_INT)
        s->integers += ag_int(value);
    else if (ag_kind(value) == AG_FLOAT)
        s->floats += ag_float(value);
    else if (!ag_is_null(value))
        return cypher_type_error(call->ctx, "sum", ag_kind(value));
    s->has_float |= ag_kind(value) == AG_FLOAT;
})

Status agg_agtype_sum_combine(AggCall *call UNUSED, void *into, const void *from)
{
    SumState *sum = into;
    const SumState *part = from;

    sum->integers += part->integers;
    sum->floats += part->floats;
    sum->has_float |= part->has_float;
    return OK;
}

Status agg_agtype_sum_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Status st = OK;
    StrBuf value = {0};

    for (uint32_t i = 0; i < count; i++) {
        const SumState *s = states[i];
        strbuf_clear(&value);
        if (s->has_float)
            ag_put_float(&value, s->floats + (double)s->integers);
        else if (s->integers == (int64_t)s->integers)
            ag_put_int(&value, (int64_t)s->integers);
        else
            FAIL(call->ctx, E_NUMERIC_OUT_OF_RANGE, "integer overflow");
        kernel_share_text(out, i, strbuf_str(&value)); /* short enough to be copied into the view */
    }
done:
    strbuf_free(&value);
    return st;
}
