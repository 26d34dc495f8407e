// SPDX-License-Identifier: Apache-2.0
//
// json_agg, json_object_agg and their twins for jsonb: a state is the JSON text so far, without its
// brackets; jsonb reads it at the end. See agg.h.
#include "func/agg_values.h"
#include "func/json_out.h"

AGG_BYTES(json_agg, AggText)
AGG_BYTES(json_object_agg, AggText)

/* Appends a row's member to `text`, with a separator unless it is the first. */
typedef Status (*AppendMember)(AggCall *call, StrBuf *text, const Vector *const *in, uint32_t row,
                               bool is_first);

static bool is_structured(Oid type)
{
    return type_is_row(type) || type_is_array(type_info(type));
}

/* Arrays and rows begin a line each. */
static const char *separator(bool begins_line)
{
    return begins_line ? ", \n " : ", ";
}

static Status append_value(AggCall *call, StrBuf *text, const Vector *const *in, uint32_t row,
                           bool is_first)
{
    Datum value = element_from_vector(in[0], row);

    if (!is_first)
        strbuf_append_c(text, separator(!value.is_null && is_structured(value.type.oid)));
    json_append_datum(text, call->io, &value);
    return OK;
}

static Status append_pair(AggCall *call, StrBuf *text, const Vector *const *in, uint32_t row,
                          bool is_first)
{
    Status st = OK;
    Datum key = element_from_vector(in[0], row);
    Datum value = element_from_vector(in[1], row);

    if (key.is_null)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "field name must not be null");
    if (!is_first)
        strbuf_append_c(text, separator(false));
    TRY(json_append_key(call->ctx, text, call->io, &key));
    strbuf_append_c(text, " : ");
    json_append_datum(text, call->io, &value);
done:
    return st;
}

/* Row i goes to states[i & mask]. */
static Status update(AggCall *call, const Vector *const *in, uint32_t rows, void *const *states,
                     uint32_t mask, AppendMember append)
{
    Status st = OK;
    StrBuf text;

    strbuf_init(&text);
    for (uint32_t row = 0; row < rows; row++) {
        AggText *s = states[row & mask];
        TRY(ctx_check_cancel(call->ctx));
        strbuf_clear(&text);
        TRY(append(call, &text, in, row, s->count == 0));
        TRY(agg_text_append(call, s, strbuf_str(&text)));
    }
done:
    strbuf_free(&text);
    return st;
}

static Status combine(AggCall *call, AggText *into, const AggText *from)
{
    Status st = OK;

    if (from->count == 0)
        goto done;
    bool begins_line = call->agg->args_count == 1 && is_structured(call->arg_types[0].oid) &&
                       from->bytes[0] != 'n';
    if (into->count)
        TRY(agg_text_append(call, into, str_from(separator(begins_line))));
    TRY(agg_text_append(call, into, (Str){from->bytes, from->count}));
done:
    return st;
}

static Status finish_one(AggCall *call, const AggText *s, const char *open, const char *close,
                         StrView *out)
{
    Status st = OK;
    AggText whole = {0};
    Scope *work = NULL;

    TRY(ctx_check_cancel(call->ctx)); /* a window finishes its whole frame for each row */
    TRY(agg_text_reserve(call, &whole, strlen(open) + s->count + strlen(close)));
    TRY(agg_text_append(call, &whole, str_from(open)));
    TRY(agg_text_append(call, &whole, (Str){s->bytes, s->count}));
    TRY(agg_text_append(call, &whole, str_from(close)));
    *out = strview_make(whole.bytes, whole.count);
    if (call->result_type.oid == OID_JSONB) {
        work = scope_open(NULL, "jsonb");
        JsonbBuilder *b = jsonb_builder_new(work);
        TRY(jsonb_put_text(call->ctx, b, (Str){whole.bytes, whole.count}));
        TRY(jsonb_take(call->ctx, b, call->scope, out));
    }
done:
    scope_close(work);
    return st;
}

#define JSON_AGG(prefix, append, open, close)                                                     \
    Status agg_##prefix##_update(AggCall *call, const Vector *const *in, uint32_t rows,           \
                                 void *const *states)                                             \
    {                                                                                             \
        return update(call, in, rows, states, UINT32_MAX, append);                                \
    }                                                                                             \
    Status agg_##prefix##_update_one(AggCall *call, const Vector *const *in, uint32_t rows,       \
                                     void *state)                                                 \
    {                                                                                             \
        return update(call, in, rows, &state, 0, append);                                         \
    }                                                                                             \
    Status agg_##prefix##_combine(AggCall *call, void *into, const void *from)                    \
    {                                                                                             \
        return combine(call, into, from);                                                         \
    }                                                                                             \
    Status agg_##prefix##_finish(AggCall *call, void *const *states, uint32_t count, Vector *out) \
    {                                                                                             \
        Status st = OK;                                                                           \
        for (uint32_t i = 0; i < count; i++) {                                                    \
            const AggText *s = states[i];                                                         \
            if (s->count == 0)                                                                    \
                bitmap_clear(vector_make_validity(out, call->scope, count), i);                   \
            else                                                                                  \
                TRY(finish_one(call, s, open, close, &vector_flat(out, StrView)[i]));             \
        }                                                                                         \
done:                                                                                             \
        return st;                                                                                \
    }

JSON_AGG(json_agg, append_value, "[", "]")
JSON_AGG(json_object_agg, append_pair, "{ ", " }")
