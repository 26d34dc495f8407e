// SPDX-License-Identifier: Apache-2.0
//
// Pages of consecutive keys, as hidden row ids and serial numbers make them. Such keys are short
// strings that differ only in a big-endian number at their end. The page keeps its first and last
// key, and its encoding follows from those, so the writer neither copies nor compares the others.
// The file's bytes are those of any other page. Called by the writer and its encoders.
#include "storage/parquet/delta.h"
#include "storage/parquet/writer_int.h"

#include "base/vectorize.h"

/* The number is the part of a view behind its prefix. */
#define KEY_BYTES_MIN 5

static inline uint64_t number_of(const StrView *key)
{
    return __builtin_bswap64(load_u64(key->rest));
}

/* What the number grows by from key to key: the view pads it with zeros. */
static inline uint64_t step_of(const StrView *key)
{
    return UINT64_C(1) << 8 * (STRVIEW_INLINE_MAX - key->len);
}

static inline StrView key_after(StrView key, uint32_t distance)
{
    uint64_t rest = __builtin_bswap64(number_of(&key) + distance * step_of(&key));

    memcpy(key.rest, &rest, sizeof rest);
    return key;
}

VECTORIZED static bool count_from(StrView first, const StrView *keys, uint32_t count)
{
    uint64_t head = load_u64(&first), number = number_of(&first), step = step_of(&first);
    uint64_t differing = 0;

    for (const StrView *key = keys; key < keys + count; key++, number += step)
        differing |= (load_u64(key) ^ head) | (number_of(key) ^ number);
    return differing == 0;
}

bool key_run_extend(PageValues *page, const StrView *keys, uint32_t count)
{
    StrView *values = page->values;

    if (page->count && !page->is_key_run)
        return false;
    StrView first = page->count ? values[0] : keys[0];
    if (first.len < KEY_BYTES_MIN || first.len > STRVIEW_INLINE_MAX)
        return false;
    StrView last = key_after(first, page->count + count - 1);
    /* The last key alone tells most other keys apart. */
    if (memcmp(&last, &keys[count - 1], sizeof last) != 0 ||
        !count_from(key_after(first, page->count), keys, count))
        return false;
    values[0] = first;
    values[page->count + count - 1] = last;
    page->is_key_run = true;
    return true;
}

void key_run_expand(PageValues *page)
{
    StrView *values = page->values;

    for (uint32_t i = 1; page->is_key_run && i < page->count; i++)
        values[i] = key_after(values[0], i);
    page->is_key_run = false;
}

/* The first key after the page's first whose last byte is zero. So is that of every 256th then. */
static uint32_t first_carry(const StrView *first)
{
    return 256 - (uint8_t)strview_bytes(first)[first->len - 1];
}

/* Of a key after the first: how many of its bytes differ from those of the key before it. */
static uint32_t suffix_length(const StrView *key)
{
    const char *bytes = strview_bytes(key);
    uint32_t length = 1;

    while (length < key->len - sizeof key->prefix && bytes[key->len - length] == 0)
        length++;
    return length;
}

uint64_t key_run_suffix_bytes(const PageValues *page)
{
    const StrView *first = page->values;
    uint64_t bytes = first->len + page->count - 1;

    for (uint32_t at = first_carry(first); at < page->count; at += 256) {
        StrView key = key_after(*first, at);

        bytes += suffix_length(&key) - 1;
    }
    return bytes;
}

VECTORIZED static void count_bytes(char *bytes, size_t count, uint8_t first)
{
    for (size_t i = 0; i < count; i++)
        bytes[i] = (char)first++;
}

static void write_lengths(StrBuf *out, const PageValues *page, uint32_t *prefixes)
{
    const StrView *first = page->values;
    uint32_t *suffixes = prefixes + page->count;

    for (uint32_t i = 1; i < page->count; i++) {
        prefixes[i] = first->len - 1;
        suffixes[i] = 1;
    }
    prefixes[0] = 0;
    suffixes[0] = first->len;
    for (uint32_t at = first_carry(first); at < page->count; at += 256) {
        StrView key = key_after(*first, at);

        suffixes[at] = suffix_length(&key);
        prefixes[at] = key.len - suffixes[at];
    }
    delta_write_32(out, (const int32_t *)prefixes, page->count);
    delta_write_32(out, (const int32_t *)suffixes, page->count);
}

/* Pages whose keys differ only in their last two bytes have the same lengths if they carry at the
   same places. */
static Str encode_lengths(RunLengths *kept, const PageValues *page, uint32_t *numbers)
{
    const StrView *first = page->values, *last = first + page->count - 1;
    bool is_usual = memcmp(strview_bytes(first), strview_bytes(last), first->len - 2) == 0;

    if (!is_usual || kept->key_bytes != first->len || kept->keys_count != page->count ||
        kept->first_carry != first_carry(first)) {
        strbuf_clear(&kept->encoded);
        write_lengths(&kept->encoded, page, numbers);
        kept->key_bytes = first->len;
        kept->keys_count = is_usual ? page->count : 0;
        kept->first_carry = first_carry(first);
    }
    return strbuf_str(&kept->encoded);
}

void key_run_write(ColumnEncoder *encoder, const PageValues *page, uint32_t *numbers)
{
    const StrView *first = page->values;
    StrBuf *out = &encoder->page;

    strbuf_append_str(out, encode_lengths(&encoder->run_lengths, page, numbers));
    for (uint32_t at = 0, end = first_carry(first); at < page->count; at = end, end += 256) {
        StrView key = key_after(*first, at);
        const char *bytes = strview_bytes(&key);
        uint32_t length = at ? suffix_length(&key) : key.len, count = MIN(end, page->count) - at;

        strbuf_append(out, bytes + key.len - length, length - 1);
        count_bytes(strbuf_reserve(out, count), count, (uint8_t)bytes[key.len - 1]);
        out->len += count;
    }
}
