// SPDX-License-Identifier: Apache-2.0
//
// Rewrites numbers with underscores or in another base as plain decimals.
// See number_text.h.
#include "types/number_text.h"

#include "base/memory.h"

/* 2^435412 is just above the largest numeric, which has 131,072 digits. */
#define BITS_MAX  435412
#define LIMB_BASE 1000000000u

/* 16 for anything but a digit. */
static uint32_t digit_value(char c)
{
    if (c >= '0' && c <= '9')
        return (uint32_t)(c - '0');
    return (c | 32) >= 'a' && (c | 32) <= 'f' ? (uint32_t)((c | 32) - 'a' + 10) : 16;
}

static bool append_decimal(Str text, StrBuf *out)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] != '_') {
            strbuf_append_char(out, text.ptr[i]);
            continue;
        }
        if (i == 0 || i + 1 == text.len || digit_value(text.ptr[i - 1]) > 9 ||
            digit_value(text.ptr[i + 1]) > 9)
            return false;
    }
    return true;
}

/* limbs = limbs * factor + addend, least significant first. Returns the new count. */
static size_t multiply_add(uint32_t *limbs, size_t count, uint64_t factor, uint64_t addend)
{
    for (size_t i = 0; i < count || addend > 0; i++) {
        addend += limbs[i] * factor;
        limbs[i] = (uint32_t)(addend % LIMB_BASE);
        addend /= LIMB_BASE;
        count = MAX(count, i + 1);
    }
    return count;
}

static bool append_converted(Str digits, uint32_t digit_bits, StrBuf *out)
{
    size_t bits = 0;

    for (size_t i = 0; i < digits.len; i++) {
        i += digits.ptr[i] == '_';
        if (i == digits.len || digit_value(digits.ptr[i]) >> digit_bits)
            return false;
        if (bits > 0 || digits.ptr[i] != '0')
            bits += digit_bits;
    }
    if (bits > BITS_MAX + digit_bits)
        return false;
    uint32_t *limbs = mem_alloc_zero((bits / 29 + 2) * sizeof *limbs);
    size_t count = 1;
    uint64_t factor = 1, addend = 0;
    for (size_t i = 0; i < digits.len; i++) {
        if (digits.ptr[i] == '_')
            continue;
        factor <<= digit_bits;
        addend = addend << digit_bits | digit_value(digits.ptr[i]);
        if (factor >= 1u << 28 || i + 1 == digits.len) {
            count = multiply_add(limbs, count, factor, addend);
            factor = 1;
            addend = 0;
        }
    }
    strbuf_printf(out, "%u", limbs[--count]);
    while (count > 0)
        strbuf_printf(out, "%09u", limbs[--count]);
    mem_free(limbs);
    return true;
}

bool number_text_to_decimal(Str text, StrBuf *out)
{
    text = str_trim(text);
    Str sign = {text.ptr, text.len > 0 && (text.ptr[0] == '-' || text.ptr[0] == '+')};

    if (text.len < 3)
        return false;
    text = str_make(text.ptr + sign.len, text.len - sign.len);
    int prefix = text.len > 2 && text.ptr[0] == '0' ? text.ptr[1] | 32 : 0;
    bool has_base = prefix == 'x' || prefix == 'o' || prefix == 'b';
    if (!has_base && memchr(text.ptr, '_', text.len) == NULL)
        return false;
    strbuf_append_str(out, sign);
    if (!has_base)
        return append_decimal(text, out);
    uint32_t digit_bits = prefix == 'x' ? 4 : prefix == 'o' ? 3 : 1;
    return append_converted(str_make(text.ptr + 2, text.len - 2), digit_bits, out);
}
