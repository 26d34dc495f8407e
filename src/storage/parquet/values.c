// SPDX-License-Identifier: Apache-2.0
//
// The encodings of a page's values: plain, dictionary codes, differences, shared prefixes, split
// streams. Errors name no place: the caller knows the page. See values.h.
#include "storage/parquet/values.h"

#include "base/vectorize.h"

/* Values that are skipped, or spread from streams, at a time. */
#define STEP_VALUES 256

static bool begin_delta_strings(ValueReader *reader)
{
    uint64_t count;

    if (!delta_read_init(&reader->delta, reader->at, reader->end, &count))
        return false;
    reader->at = delta_end(&reader->delta);
    return reader->at != NULL;
}

static bool begin_prefixes(ValueReader *reader)
{
    uint64_t count;

    if (!delta_read_init(&reader->prefixes, reader->at, reader->end, &count))
        return false;
    reader->at = delta_end(&reader->prefixes);
    return reader->at != NULL && begin_delta_strings(reader);
}

static bool begin_codes(ValueReader *reader)
{
    if (reader->at == reader->end) /* a page of NULLs may have no width */
        return true;
    uint32_t width = *reader->at++;
    if (width > 32)
        return false;
    rle_read_init(&reader->codes, reader->at, reader->end, width);
    return true;
}

static bool begin_runs(ValueReader *reader)
{
    if (reader->end - reader->at < 4)
        return reader->end == reader->at;
    uint32_t bytes = load_u32(reader->at);
    reader->at += 4;
    if (bytes > (size_t)(reader->end - reader->at))
        return false;
    rle_read_init(&reader->codes, reader->at, reader->at + bytes, 1);
    return true;
}

bool values_begin(ValueReader *reader, const Leaf *leaf, Encoding encoding, Str bytes,
                  bool *supported)
{
    uint64_t count;

    reader->leaf = leaf;
    reader->encoding = (uint8_t)encoding;
    reader->at = (const uint8_t *)bytes.ptr;
    reader->end = reader->at + bytes.len;
    reader->index = 0;
    reader->previous = (Str){0};
    reader->codes = (RleReader){0};
    *supported = true;
    switch (encoding) {
    case ENCODING_PLAIN: return true;
    case ENCODING_PLAIN_DICTIONARY:
    case ENCODING_RLE_DICTIONARY:
        reader->encoding = ENCODING_RLE_DICTIONARY;
        if (leaf->physical != PHYSICAL_BOOLEAN)
            return begin_codes(reader);
        break;
    case ENCODING_RLE:
        if (leaf->physical == PHYSICAL_BOOLEAN)
            return begin_runs(reader);
        break;
    case ENCODING_DELTA_BINARY:
        if (leaf->physical == PHYSICAL_INT32 || leaf->physical == PHYSICAL_INT64)
            return delta_read_init(&reader->delta, reader->at, reader->end, &count);
        break;
    case ENCODING_DELTA_LENGTH:
        if (leaf->physical == PHYSICAL_BYTES)
            return begin_delta_strings(reader);
        break;
    case ENCODING_DELTA_BYTES:
        if (leaf->physical == PHYSICAL_BYTES || leaf->physical == PHYSICAL_FIXED)
            return begin_prefixes(reader);
        break;
    case ENCODING_STREAM_SPLIT:
        reader->count = leaf->width ? (uint32_t)(bytes.len / leaf->width) : 0;
        if (leaf->physical != PHYSICAL_BYTES && leaf->physical != PHYSICAL_BOOLEAN)
            return true;
        break;
    default: break;
    }
    *supported = false;
    return false;
}

/* ---- strings ---- */

/* As strview_make, but loads whole words: PACKED_PADDING bytes may be read after the string. */
static inline StrView view_at(const uint8_t *bytes, uint32_t length)
{
    static const uint64_t masks[STRVIEW_INLINE_MAX + 1][2] = {
        {0, 0},
        {0xff, 0},
        {0xffff, 0},
        {0xffffff, 0},
        {0xffffffff, 0},
        {0xffffffff, 0xff},
        {0xffffffff, 0xffff},
        {0xffffffff, 0xffffff},
        {0xffffffff, 0xffffffff},
        {0xffffffff, 0xffffffffff},
        {0xffffffff, 0xffffffffffff},
        {0xffffffff, 0xffffffffffffff},
        {0xffffffff, 0xffffffffffffffff},
    };
    StrView view = {.len = length};

    if (length <= STRVIEW_INLINE_MAX) {
        uint32_t prefix = load_u32(bytes) & (uint32_t)masks[length][0];
        uint64_t rest = load_u64(bytes + 4) & masks[length][1];
        memcpy(view.prefix, &prefix, sizeof prefix);
        memcpy(view.rest, &rest, sizeof rest);
    } else {
        memcpy(view.prefix, bytes, sizeof view.prefix);
        view.ptr = (const char *)bytes;
    }
    return view;
}

static bool read_plain_strings(ValueReader *reader, uint32_t count, StrView *out)
{
    const uint8_t *at = reader->at;

    for (uint32_t i = 0; i < count; i++) {
        if (reader->end - at < 4)
            return false;
        uint32_t length = load_u32(at);
        at += 4;
        if (length > (size_t)(reader->end - at))
            return false;
        out[i] = view_at(at, length);
        at += length;
    }
    reader->at = at;
    return true;
}

static bool read_plain_fixed(ValueReader *reader, uint32_t count, StrView *out)
{
    uint32_t width = reader->leaf->width;

    if ((uint64_t)count * width > (size_t)(reader->end - reader->at))
        return false;
    for (uint32_t i = 0; i < count; i++, reader->at += width)
        out[i] = view_at(reader->at, width);
    return true;
}

static bool read_delta_lengths(ValueReader *reader, uint32_t count, StrView *out)
{
    uint32_t lengths[STEP_VALUES];

    for (uint32_t done = 0; done < count;) {
        uint32_t now = MIN(count - done, (uint32_t)STEP_VALUES);
        if (!delta_read_32(&reader->delta, now, lengths))
            return false;
        for (uint32_t i = 0; i < now; i++) {
            if (lengths[i] > (size_t)(reader->end - reader->at))
                return false;
            out[done++] = view_at(reader->at, lengths[i]);
            reader->at += lengths[i];
        }
    }
    return true;
}

/* PACKED_PADDING bytes may be read and written after them, so the two may overlap behind their end.
 */
static inline void copy_short(char *to, const void *from, uint32_t count)
{
    uint64_t words[2];

    if (LIKELY(count <= sizeof words)) {
        memcpy(words, from, sizeof words);
        memcpy(to, words, sizeof words);
    } else {
        memcpy(to, from, count);
    }
}

/* The first bytes of a string, and of the one before it, in a register: who reads back what was
   just written in two parts waits for it. */
static inline uint128_t join_short(uint128_t before, uint32_t prefix, const uint8_t *suffix)
{
    uint128_t rest;

    if (prefix == sizeof rest)
        return before;
    memcpy(&rest, suffix, sizeof rest);
    return (before & (((uint128_t)1 << 8 * prefix) - 1)) | rest << 8 * prefix;
}

/* Strings put together from the one before and a suffix, STEP_VALUES at most. */
static Status join_prefixes(Ctx *ctx, Scope *scope, ValueReader *reader, uint32_t count,
                            StrView *out, bool *holds)
{
    Status st = OK;
    uint32_t prefixes[STEP_VALUES], suffixes[STEP_VALUES];
    uint64_t total = 0, suffixes_total = 0;
    void *memory;

    *holds = delta_read_32(&reader->prefixes, count, prefixes) &&
             delta_read_32(&reader->delta, count, suffixes);
    for (uint32_t i = 0; *holds && i < count; i++) {
        uint64_t before = i ? (uint64_t)prefixes[i - 1] + suffixes[i - 1] : reader->previous.len;
        *holds = prefixes[i] <= before && before <= INT32_MAX;
        total += (uint64_t)prefixes[i] + suffixes[i];
        suffixes_total += suffixes[i];
    }
    *holds &= suffixes_total <= (uint64_t)(reader->end - reader->at);
    if (!*holds)
        goto done;
    TRY(scope_alloc_data(ctx, scope, total + PACKED_PADDING, &memory));
    char *to = memory;
    uint128_t head = 0;
    if (reader->previous.len)
        memcpy(&head, reader->previous.ptr, sizeof head);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t length = prefixes[i] + suffixes[i];
        if (LIKELY(length <= sizeof head)) {
            head = join_short(head, prefixes[i], reader->at);
            memcpy(to, &head, sizeof head);
        } else {
            if (prefixes[i])
                copy_short(to, reader->previous.ptr, prefixes[i]);
            copy_short(to + prefixes[i], reader->at, suffixes[i]);
            memcpy(&head, to, sizeof head);
        }
        reader->at += suffixes[i];
        reader->previous = str_make(to, length);
        out[i] = view_at((const uint8_t *)to, length);
        to += length;
    }
done:
    return st;
}

/* The next string may need the last one when the caller's scope is gone. */
static Status keep_previous(Ctx *ctx, ValueReader *reader)
{
    Status st = OK;
    size_t length = reader->previous.len;
    void *memory;

    if (length > reader->last_capacity || reader->last == NULL) {
        size_t capacity = (size_t)1 << bits_width(length | 63);
        TRY(scope_alloc_data(ctx, reader->scope, capacity + PACKED_PADDING, &memory));
        reader->last = memory;
        reader->last_capacity = capacity;
    }
    memcpy(reader->last, reader->previous.ptr, length);
    reader->previous.ptr = reader->last;
done:
    return st;
}

static Status read_delta_bytes(Ctx *ctx, Scope *scope, ValueReader *reader, uint32_t count,
                               StrView *out, bool *holds)
{
    Status st = OK;

    *holds = true;
    for (uint32_t done = 0; done < count && *holds; done += STEP_VALUES)
        TRY(join_prefixes(ctx, scope, reader, MIN(count - done, (uint32_t)STEP_VALUES), out + done,
                          holds));
    if (*holds && count)
        TRY(keep_previous(ctx, reader));
done:
    return st;
}

#define ONES UINT64_C(0x0101010101010101)

/* Eight characters of ASCII, none of them NUL: neither a high bit nor a zero byte. */
static inline bool is_plain_ascii(uint64_t word)
{
    return ((word | (word - ONES)) & (ONES << 7)) == 0;
}

/* UTF-8 without NUL. Most texts are ASCII, and most of these are told by two words. */
static bool text_holds(const StrView *view)
{
    Str text = strview_str(view);
    size_t at = 0;

    if (text.len <= STRVIEW_INLINE_MAX) {
        /* The bytes behind the string are zero: ones are put there. */
        uint64_t head = load_u32(view->prefix) | ONES << 32;
        uint64_t rest = load_u64(view->rest);
        if (text.len < 4)
            head |= ONES << (8 * text.len);
        if (text.len < STRVIEW_INLINE_MAX)
            rest |= text.len > 4 ? ONES << (8 * (text.len - 4)) : ONES;
        if (is_plain_ascii(head) && is_plain_ascii(rest))
            return true;
    } else {
        while (at + 8 < text.len && is_plain_ascii(load_u64(text.ptr + at)))
            at += 8;
        if (at + 8 >= text.len && is_plain_ascii(load_u64(text.ptr + text.len - 8)))
            return true;
    }
    return str_utf8_valid(text, &at);
}

/* ---- numbers ---- */

static bool read_plain_numbers(ValueReader *reader, uint32_t count, void *out)
{
    size_t bytes = (size_t)count * reader->leaf->width;

    if (reader->leaf->physical == PHYSICAL_BOOLEAN) {
        uint8_t *to = out;
        if ((uint64_t)reader->index + count > (uint64_t)(reader->end - reader->at) * 8)
            return false;
        for (uint32_t i = 0; i < count; i++, reader->index++)
            to[i] = reader->at[reader->index >> 3] >> (reader->index & 7) & 1;
        return true;
    }
    if (bytes > (size_t)(reader->end - reader->at))
        return false;
    if (bytes)
        memcpy(out, reader->at, bytes);
    reader->at += bytes;
    return true;
}

static bool read_runs(ValueReader *reader, uint32_t count, uint8_t *out)
{
    uint32_t bits[STEP_VALUES];

    for (uint32_t done = 0; done < count;) {
        uint32_t now = MIN(count - done, (uint32_t)STEP_VALUES);
        if (!rle_read(&reader->codes, now, bits))
            return false;
        for (uint32_t i = 0; i < now; i++)
            out[done++] = (uint8_t)(bits[i] & 1);
    }
    return true;
}

static bool read_streams(ValueReader *reader, uint32_t count, uint8_t *out)
{
    uint32_t width = reader->leaf->width;

    if (count > reader->count - reader->index)
        return false;
    for (uint32_t byte = 0; byte < width; byte++) {
        const uint8_t *stream = reader->at + (size_t)byte * reader->count + reader->index;
        for (uint32_t i = 0; i < count; i++)
            out[(size_t)i * width + byte] = stream[i];
    }
    reader->index += count;
    return true;
}

/* ---- both ---- */

static Status read_split_strings(Ctx *ctx, Scope *scope, ValueReader *reader, uint32_t count,
                                 StrView *out, bool *holds)
{
    Status st = OK;
    uint32_t width = reader->leaf->width;
    void *bytes;

    *holds = count <= reader->count - reader->index;
    if (!*holds)
        goto done;
    TRY(scope_alloc_data(ctx, scope, (size_t)count * width, &bytes));
    *holds = read_streams(reader, count, bytes);
    for (uint32_t i = 0; i < count; i++)
        out[i] = strview_make((char *)bytes + (size_t)i * width, width);
done:
    return st;
}

static Status read_views(Ctx *ctx, Scope *scope, ValueReader *reader, uint32_t count, StrView *out,
                         bool *holds)
{
    Status st = OK;

    switch (reader->encoding) {
    case ENCODING_DELTA_LENGTH: *holds = read_delta_lengths(reader, count, out); break;
    case ENCODING_DELTA_BYTES: TRY(read_delta_bytes(ctx, scope, reader, count, out, holds)); break;
    case ENCODING_STREAM_SPLIT:
        TRY(read_split_strings(ctx, scope, reader, count, out, holds));
        break;
    default:
        *holds = reader->leaf->physical == PHYSICAL_BYTES ? read_plain_strings(reader, count, out)
                                                          : read_plain_fixed(reader, count, out);
    }
    for (uint32_t i = 0; reader->check_text && *holds && i < count; i++) {
        if (!text_holds(&out[i]))
            return error_raise(ctx, E_CHARACTER_NOT_IN_REPERTOIRE,
                               "invalid byte sequence for encoding \"UTF8\"");
    }
    if (*holds && reader->leaf->physical == PHYSICAL_FIXED) {
        for (uint32_t i = 0; i < count; i++)
            *holds &= out[i].len == reader->leaf->width;
    }
done:
    return st;
}

/* Numbers of fixed bytes that share prefixes: by way of views. */
static Status read_prefixed_numbers(Ctx *ctx, Scope *scope, ValueReader *reader, uint32_t count,
                                    char *out, bool *holds)
{
    Status st = OK;
    uint32_t width = reader->leaf->width;
    StrView view;

    *holds = true;
    for (uint32_t i = 0; i < count && *holds; i++) {
        TRY(read_views(ctx, scope, reader, 1, &view, holds));
        if (*holds)
            memcpy(out + (size_t)i * width, strview_bytes(&view), width);
    }
done:
    return st;
}

Status values_read(Ctx *ctx, Scope *scope, ValueReader *reader, uint32_t count, void *out)
{
    Status st = OK;
    bool holds = false;

    if (leaf_has_views(reader->leaf)) {
        TRY(read_views(ctx, scope, reader, count, out, &holds));
    } else {
        switch (reader->encoding) {
        case ENCODING_RLE: holds = read_runs(reader, count, out); break;
        case ENCODING_DELTA_BINARY:
            holds = reader->leaf->width == 4 ? delta_read_32(&reader->delta, count, out)
                                             : delta_read_64(&reader->delta, count, out);
            break;
        case ENCODING_DELTA_BYTES:
            TRY(read_prefixed_numbers(ctx, scope, reader, count, out, &holds));
            break;
        case ENCODING_STREAM_SPLIT: holds = read_streams(reader, count, out); break;
        default: holds = read_plain_numbers(reader, count, out);
        }
    }
    if (!holds)
        FAIL(ctx, E_DATA_CORRUPTED, "the values end too early");
done:
    return st;
}

VECTORIZED static uint32_t greatest_code(const uint32_t *codes, uint32_t count)
{
    uint32_t max = 0;

    for (uint32_t i = 0; i < count; i++)
        max = MAX(max, codes[i]);
    return max;
}

Status values_read_codes(Ctx *ctx, ValueReader *reader, uint32_t count, uint32_t codes_count,
                         uint32_t *out)
{
    if (!rle_read(&reader->codes, count, out))
        return error_raise(ctx, E_DATA_CORRUPTED, "the values end too early");
    if (count && greatest_code(out, count) >= codes_count)
        return error_raise(ctx, E_DATA_CORRUPTED, "a value is not in the dictionary");
    return OK;
}

Status values_skip(Ctx *ctx, Scope *scope, ValueReader *reader, uint32_t count)
{
    Status st = OK;
    alignas(16) char values[STEP_VALUES * VALUE_BYTES_MAX];

    while (count) {
        uint32_t now = MIN(count, (uint32_t)STEP_VALUES);
        if (values_are_codes(reader))
            TRY(values_read_codes(ctx, reader, now, UINT32_MAX, (uint32_t *)(void *)values));
        else
            TRY(values_read(ctx, scope, reader, now, values));
        count -= now;
    }
done:
    return st;
}
