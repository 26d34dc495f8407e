// SPDX-License-Identifier: Apache-2.0
//
// json_agg, json_object_agg and their twins for jsonb: a state is the JSON text so far, without its
// brackets; jsonb reads it at the end. See agg.h.
#include "func/agg_values.h"
#include "func/json_out.h"

AGG_BYTES(json_agg, AggText)
AGG_BYTES(json_object_agg, AggText)

/* Arrays and rows begin a line each. */
static Status add_value(AggCall *call, AggText *s, const Vector *const *in, uint32_t row)
{
    Status st = OK;
    Datum value = element_from_vector(in[0], row);
    bool structured = type_is_row(value.type.oid) || type_is_array(type_info(value.type.oid));
    StrBuf text;

    strbuf_init(&text);
    if (s->count)
        strbuf_append_c(&text, structured && !value.is_null ? ", \n " : ", ");
    json_append_datum(&text, call->io, &value);
    TRY(agg_text_append(call, s, strbuf_str(&text)));
done:
    strbuf_free(&text);
    return st;
}

static Status add_pair(AggCall *call, AggText *s, const Vector *const *in, uint32_t row)
{
    Status st = OK;
    Datum key = element_from_vector(in[0], row);
    Datum value = element_from_vector(in[1], row);
    StrBuf text;

    strbuf_init(&text);
    if (key.is_null)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "field name must not be null");
    if (s->count)
        strbuf_append_c(&text, ", ");
    TRY(json_append_key(call->ctx, &text, call->io, &key));
    strbuf_append_c(&text, " : ");
    json_append_datum(&text, call->io, &value);
    TRY(agg_text_append(call, s, strbuf_str(&text)));
done:
    strbuf_free(&text);
    return st;
}

static Status combine(AggCall *call, AggText *into, const AggText *from)
{
    Status st = OK;

    if (from->count == 0)
        goto done;
    if (into->count)
        TRY(agg_text_append(call, into, STR(", ")));
    TRY(agg_text_append(call, into, (Str){from->bytes, from->count}));
done:
    return st;
}

static Status finish_one(AggCall *call, const AggText *s, const char *open, const char *close,
                         StrView *out)
{
    Status st = OK;
    AggText whole = {0};
    Scope *work = scope_open(NULL, "jsonb");

    TRY(ctx_check_cancel(call->ctx)); /* a window finishes its whole frame for each row */
    TRY(agg_text_append(call, &whole, str_from(open)));
    TRY(agg_text_append(call, &whole, (Str){s->bytes, s->count}));
    TRY(agg_text_append(call, &whole, str_from(close)));
    *out = strview_make(whole.bytes, whole.count);
    if (call->result_type.oid == OID_JSONB) {
        JsonbBuilder *b = jsonb_builder_new(work);
        TRY(jsonb_put_text(call->ctx, b, (Str){whole.bytes, whole.count}));
        TRY(jsonb_take(call->ctx, b, call->scope, out));
    }
done:
    scope_close(work);
    return st;
}

#define JSON_AGG(prefix, add, open, close)                                                        \
    AGG_UPDATE_BY_ROW(prefix, add)                                                                \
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

JSON_AGG(json_agg, add_value, "[", "]")
JSON_AGG(json_object_agg, add_pair, "{ ", " }")
