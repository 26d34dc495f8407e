// SPDX-License-Identifier: Apache-2.0
//
// Slices and growing buffers: see str.h. A buffer doubles, so appending is O(1) amortised.
// The contract, and which thread may call, stands in the header.
#include "base/str.h"

#include "base/memory.h"

#include <stdio.h>

#ifdef __SSE2__
#include <immintrin.h>
#endif

static char lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c + 32) : c;
}

bool str_equal_nocase(Str a, Str b)
{
    if (a.len != b.len)
        return false;
    for (size_t i = 0; i < a.len; i++) {
        if (lower(a.ptr[i]) != lower(b.ptr[i]))
            return false;
    }
    return true;
}

static bool is_space(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

Str str_trim(Str text)
{
    while (text.len && is_space(text.ptr[0])) {
        text.ptr++;
        text.len--;
    }
    while (text.len && is_space(text.ptr[text.len - 1]))
        text.len--;
    return text;
}

char *str_to_c(Scope *scope, Str text)
{
    return scope_strndup(scope, text.ptr ? text.ptr : "", text.len);
}

Str str_copy(Scope *scope, Str text)
{
    return (Str){str_to_c(scope, text), text.len};
}

/* Bytes of the character at p (at most `left`), 0 if malformed: overlong forms, surrogates and
   values above U+10FFFF are (Unicode 15, table 3-7). */
static size_t utf8_char(const unsigned char *p, size_t left)
{
    unsigned char lead = p[0];
    unsigned char low = 0x80;
    unsigned char high = 0xBF;
    size_t bytes;

    if (lead < 0x80)
        return lead != 0;
    if (lead < 0xC2 || lead > 0xF4)
        return 0;
    bytes = lead < 0xE0 ? 2 : lead < 0xF0 ? 3 : 4;
    if (lead == 0xE0)
        low = 0xA0;
    else if (lead == 0xED)
        high = 0x9F;
    else if (lead == 0xF0)
        low = 0x90;
    else if (lead == 0xF4)
        high = 0x8F;
    if (left < bytes || p[1] < low || p[1] > high)
        return 0;
    for (size_t i = 2; i < bytes; i++) {
        if ((p[i] & 0xC0) != 0x80)
            return 0;
    }
    return bytes;
}

/* At least 16 bytes, all from 1 to 127. The last block overlaps the one before. */
static bool is_long_ascii(Str text)
{
    typedef int8_t Block __attribute__((vector_size(16)));
    Block block, bad;
    uint64_t halves[2];

    if (text.len < sizeof block)
        return false;
    memcpy(&block, text.ptr + text.len - sizeof block, sizeof block);
    bad = block <= 0;
    for (size_t at = 0; at + sizeof block < text.len; at += sizeof block) {
        memcpy(&block, text.ptr + at, sizeof block);
        bad |= block <= 0;
    }
    memcpy(halves, &bad, sizeof halves);
    return (halves[0] | halves[1]) == 0;
}

bool str_utf8_valid(Str text, size_t *bad_at)
{
    const unsigned char *bytes = (const unsigned char *)text.ptr;
    size_t i = 0;

    if (is_long_ascii(text))
        return true;
    while (i < text.len) {
        uint64_t word;
        if (text.len - i >= sizeof word) {
            memcpy(&word, bytes + i, sizeof word);
            bool ascii = (word & 0x8080808080808080ULL) == 0;
            bool zero = ((word - 0x0101010101010101ULL) & ~word & 0x8080808080808080ULL) != 0;
            if (ascii && !zero) {
                i += sizeof word;
                continue;
            }
        }
        size_t step = utf8_char(bytes + i, text.len - i);
        if (step == 0) {
            if (bad_at)
                *bad_at = i;
            return false;
        }
        i += step;
    }
    return true;
}

uint64_t str_marks(Str text, char c)
{
    char padded[64] = {0};
    const char *bytes = text.ptr;
    uint64_t marks = 0, wanted = UINT64_MAX;

    if (text.len < sizeof padded) {
        wanted = (UINT64_C(1) << text.len) - 1;
        memcpy(padded, text.ptr, text.len);
        bytes = padded;
    }
#ifdef __SSE2__
    __m128i pattern = _mm_set1_epi8(c);
    for (uint32_t i = 0; i < 4; i++) {
        __m128i piece = _mm_loadu_si128((const __m128i *)(const void *)(bytes + 16 * (size_t)i));
        uint64_t found = (uint32_t)_mm_movemask_epi8(_mm_cmpeq_epi8(piece, pattern));
        marks |= found << (16 * i);
    }
#else
    for (uint32_t i = 0; i < 64; i++)
        marks |= (uint64_t)(bytes[i] == c) << i;
#endif
    return marks & wanted;
}

size_t str_utf8_length(Str text)
{
    const uint64_t tops = UINT64_C(0x8080808080808080);
    size_t count = text.len, at = 0;
    uint64_t word;

    if (text.len < sizeof word) {
        for (; at < text.len; at++)
            count -= ((unsigned char)text.ptr[at] & 0xC0) == 0x80;
        return count;
    }
    for (; at + sizeof word < text.len; at += sizeof word) {
        memcpy(&word, text.ptr + at, sizeof word);
        count -= (size_t)__builtin_popcountll(word & ~(word << 1) & tops);
    }
    memcpy(&word, text.ptr + text.len - sizeof word, sizeof word);
    word >>= 8 * (at + sizeof word - text.len); /* without the bytes that are counted */
    return count - (size_t)__builtin_popcountll(word & ~(word << 1) & tops);
}

void strbuf_init(StrBuf *buf)
{
    *buf = (StrBuf){0};
}

static void free_buffer(void *arg)
{
    strbuf_free(arg);
}

void strbuf_init_in(StrBuf *buf, Scope *scope)
{
    strbuf_init(buf);
    scope_defer(scope, free_buffer, buf);
}

void strbuf_free(StrBuf *buf)
{
    mem_free(buf->ptr);
    *buf = (StrBuf){0};
}

char *strbuf_reserve(StrBuf *buf, size_t bytes)
{
    if (buf->cap - buf->len < bytes) {
        size_t cap = MAX(buf->cap * 2, buf->len + bytes);
        buf->cap = MAX(cap, 64);
        buf->ptr = mem_realloc(buf->ptr, buf->cap);
    }
    return buf->ptr + buf->len;
}

#define SHORT_COPY_BYTES 16

/* Two moves that may overlap, which cost less than a call. REQUIRES: 1 to SHORT_COPY_BYTES. */
static ALWAYS_INLINE void copy_short(char *to, const char *from, size_t count)
{
    if (count >= 8) {
        memcpy(to, from, 8);
        memcpy(to + count - 8, from + count - 8, 8);
    } else if (count >= 4) {
        memcpy(to, from, 4);
        memcpy(to + count - 4, from + count - 4, 4);
    } else {
        to[0] = from[0];
        to[count / 2] = from[count / 2];
        to[count - 1] = from[count - 1];
    }
}

void strbuf_append(StrBuf *buf, const void *bytes, size_t count)
{
    if (count == 0)
        return;
    char *to = strbuf_reserve(buf, count);
    buf->len += count;
    if (count <= SHORT_COPY_BYTES)
        copy_short(to, bytes, count);
    else
        memcpy(to, bytes, count);
}

void strbuf_append_str(StrBuf *buf, Str text)
{
    strbuf_append(buf, text.ptr, text.len);
}

void strbuf_append_c(StrBuf *buf, const char *text)
{
    strbuf_append(buf, text, strlen(text));
}

void strbuf_append_char(StrBuf *buf, char c)
{
    *strbuf_reserve(buf, 1) = c;
    buf->len++;
}

void strbuf_printf(StrBuf *buf, const char *format, ...)
{
    va_list args;
    va_list again;

    va_start(args, format);
    va_copy(again, args);
    int length = vsnprintf(NULL, 0, format, again);
    va_end(again);
    ASSERT(length >= 0);
    vsnprintf(strbuf_reserve(buf, (size_t)length + 1), (size_t)length + 1, format, args);
    buf->len += (size_t)length;
    va_end(args);
}

const char *strbuf_c(StrBuf *buf)
{
    *strbuf_reserve(buf, 1) = '\0';
    return buf->ptr;
}
