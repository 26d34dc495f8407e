// SPDX-License-Identifier: Apache-2.0
//
// Functions and operators on bit strings, which are held as digits (types/io_bits.c): logic goes
// digit by digit, parts are parts of the string. Kernels of func/bits.def; see kernel.h.
#include "func/rows.h"

/* --- logic --- */

static Status check_sizes(FuncCall *call, Str a, Str b, const char *verb)
{
    if (a.len == b.len)
        return OK;
    return error_raise(call->ctx, E_STRING_LENGTH_MISMATCH,
                       "cannot %s bit strings of different sizes", verb);
}

#define LOGIC_KERNEL(name, verb, op)                                              \
    KERNEL_TEXT_ROWS(name, {                                                      \
        Str a = KERNEL_STR(0), b = KERNEL_STR(1);                                 \
        TRY(check_sizes(call, a, b, verb));                                       \
        for (size_t k = 0; k < a.len; k++)                                        \
            strbuf_append_char(&buf, (char)('0' + ((a.ptr[k] op b.ptr[k]) & 1))); \
    })

LOGIC_KERNEL(func_bits_and, "AND", &)
LOGIC_KERNEL(func_bits_or, "OR", |)
LOGIC_KERNEL(func_bits_xor, "XOR", ^)

KERNEL_TEXT_ROWS(func_bits_not, {
    Str bits = KERNEL_STR(0);
    for (size_t k = 0; k < bits.len; k++)
        strbuf_append_char(&buf, bits.ptr[k] == '0' ? '1' : '0');
})

/* The bits moved `by` places to the left (negative: to the right), zeros behind them. */
static void append_shifted(StrBuf *buf, Str bits, int64_t by)
{
    for (int64_t k = by; k < (int64_t)bits.len + by; k++)
        strbuf_append_char(buf, k >= 0 && k < (int64_t)bits.len ? bits.ptr[k] : '0');
}

KERNEL_TEXT_ROWS(func_bits_shift_left, append_shifted(&buf, KERNEL_STR(0), KERNEL_ARG(int32_t, 1));)
KERNEL_TEXT_ROWS(func_bits_shift_right,
                 append_shifted(&buf, KERNEL_STR(0), -(int64_t)KERNEL_ARG(int32_t, 1));)

/* --- parts --- */

KERNEL_TEXT_ROWS(func_bits_cat, {
    strbuf_append_str(&buf, KERNEL_STR(0));
    strbuf_append_str(&buf, KERNEL_STR(1));
})

/* Bits [from, from + count) counted from 1, as far as there are such; count < 0: to the end. */
static Str cut(Str bits, int64_t from, int64_t count)
{
    int64_t end = count < 0 ? (int64_t)bits.len + 1 : MIN(from + count, (int64_t)bits.len + 1);

    from = MAX(from, 1);
    return end <= from ? STR("") : (Str){bits.ptr + from - 1, (size_t)(end - from)};
}

KERNEL_TRY_ROWS(func_bits_substring, {
    int32_t count = call->args_count > 2 ? KERNEL_ARG(int32_t, 2) : -1;
    if (call->args_count > 2 && count < 0)
        FAIL(call->ctx, E_SUBSTRING_ERROR, "negative substring length not allowed");
    TRY(kernel_put_text(call, out, i, cut(KERNEL_STR(0), KERNEL_ARG(int32_t, 1), count)));
})

KERNEL_TEXT_ROWS(func_bits_overlay, {
    Str bits = KERNEL_STR(0), placed = KERNEL_STR(1);
    int64_t from = KERNEL_ARG(int32_t, 2);
    int64_t count = call->args_count > 3 ? KERNEL_ARG(int32_t, 3) : (int64_t)placed.len;
    if (from <= 0)
        FAIL(call->ctx, E_SUBSTRING_ERROR, "negative substring length not allowed");
    if (from + count > INT32_MAX)
        FAIL(call->ctx, E_NUMERIC_OUT_OF_RANGE, "integer out of range");
    strbuf_append_str(&buf, cut(bits, 1, from - 1));
    strbuf_append_str(&buf, placed);
    strbuf_append_str(&buf, cut(bits, from + count, -1));
})

KERNEL_ROWS(func_bits_length, KERNEL_RESULT(int32_t) = (int32_t)KERNEL_ARG(StrView, 0).len;)
KERNEL_ROWS(func_bits_octets,
            KERNEL_RESULT(int32_t) = (int32_t)((KERNEL_ARG(StrView, 0).len + 7) / 8);)

KERNEL_ROWS(func_bits_count, {
    Str bits = KERNEL_STR(0);
    int64_t count = 0;
    for (size_t k = 0; k < bits.len; k++)
        count += bits.ptr[k] == '1';
    KERNEL_RESULT(int64_t) = count;
})

/* position(part in bits): the arguments come as (bits, part). */
KERNEL_ROWS(func_bits_position, {
    Str bits = KERNEL_STR(0);
    Str part = KERNEL_STR(1);
    const char *found = bits.len ? memmem(bits.ptr, bits.len, part.ptr, part.len) : NULL;
    KERNEL_RESULT(int32_t) = found ? (int32_t)(found - bits.ptr) + 1 : 0;
})

/* --- single bits --- */

static Status check_index(FuncCall *call, Str bits, int32_t at)
{
    if (at >= 0 && (size_t)at < bits.len)
        return OK;
    return error_raise(call->ctx, E_ARRAY_SUBSCRIPT, "bit index %d out of valid range (0..%d)", at,
                       (int)bits.len - 1);
}

KERNEL_TRY_ROWS(func_bits_get, {
    Str bits = KERNEL_STR(0);
    int32_t at = KERNEL_ARG(int32_t, 1);
    TRY(check_index(call, bits, at));
    KERNEL_RESULT(int32_t) = bits.ptr[at] - '0';
})

KERNEL_TEXT_ROWS(func_bits_set, {
    int32_t at = KERNEL_ARG(int32_t, 1);
    int32_t value = KERNEL_ARG(int32_t, 2);
    strbuf_append_str(&buf, KERNEL_STR(0));
    TRY(check_index(call, KERNEL_STR(0), at));
    if (value != 0 && value != 1)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "new bit must be 0 or 1");
    buf.ptr[at] = (char)('0' + value);
})
