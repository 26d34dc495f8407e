// SPDX-License-Identifier: Apache-2.0
//
// bit_and, bit_or and bit_xor over bit strings, which are held as their digits.
// See agg.h.
#include "func/agg_values.h"

typedef struct BitsState {
    AggText digits;
    bool any;
} BitsState;

static Status merge(AggCall *call, BitsState *s, Str digits)
{
    KnownAgg op = call->agg->known;
    AggText old = s->digits;
    bool first = !s->any;

    if (!first && old.count != digits.len)
        return error_raise(call->ctx, E_STRING_LENGTH_MISMATCH,
                           "cannot combine bit strings of different sizes");
    s->any = true;
    if (first || call->states_are_copied) {
        s->digits = (AggText){0};
        Status st = agg_text_append(call, &s->digits, digits);
        if (st != OK || first)
            return st;
    }
    for (size_t i = 0; i < digits.len; i++) {
        char a = old.bytes[i], b = digits.ptr[i];
        s->digits.bytes[i] = (char)('0' | (op == AGG_BIT_AND  ? a & b
                                           : op == AGG_BIT_OR ? a | b
                                                              : a ^ b));
    }
    return OK;
}

static Status add(AggCall *call, void *state, const Vector *const *in, uint32_t row)
{
    return vector_is_null(in[0], row) ? OK : merge(call, state, vector_str(in[0], row));
}

AGG_BYTES(bit_string, BitsState)
AGG_UPDATE_BY_ROW(bit_string, add)

Status agg_bit_string_combine(AggCall *call, void *into, const void *from)
{
    const BitsState *other = from;

    return other->any ? merge(call, into, str_make(other->digits.bytes, other->digits.count)) : OK;
}

AGG_FINISH(bit_string, BitsState, !s->any, {
    StrView *result = &vector_flat(out, StrView)[i];
    *result = strview_make(s->digits.bytes, s->digits.count);
    Status st = value_own(call->ctx, call->scope, PHYS_STRING, result);
    if (st != OK)
        return st;
})
