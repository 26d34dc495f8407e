// SPDX-License-Identifier: Apache-2.0
//
// A gathered column becomes a column chunk: the smallest of its encodings is chosen by looking at
// all values, then its pages are written, each with its place and bounds for the page index. Any
// thread, with an encoder of its own.
#include "storage/parquet/bloom.h"
#include "storage/parquet/delta.h"
#include "storage/parquet/thrift.h"
#include "storage/parquet/writer_int.h"

#include "base/crc32.h"

/* Another encoding than plain is worth it from this share of the plain size on. */
#define GAIN_PERCENT_MAX   80
/* The same for compression in a table's file, which scans would otherwise undo for nothing. */
#define PACKED_PERCENT_MAX 90
/* Setting up for a page of small values takes longer than decoding it, so it must also save this.
 */
#define SAVED_BITS_MIN     2
#define SAMPLED_PAGES_MIN  8
/* The sizes of encodings are estimated from about so many pages. */
#define ESTIMATED_PAGES    4u
#define FEW_STRINGS_MAX    256
#define EQUAL_LENGTHS_MIN  128
#define RESERVED_BYTES_MAX ((uint64_t)8 << 20)
/* The cost of an encoding that cannot be used. */
#define COST_NONE          (UINT64_MAX / 4)

/* ---- choosing ---- */

/* About the bytes that differences take: what the values of each 32 span. */
static uint64_t delta_cost(const Leaf *leaf, const PageValues *page)
{
    uint64_t bits = 0;

    for (uint32_t at = 1; at < page->count; at += DELTA_UNIT) {
        int64_t min = INT64_MAX, max = INT64_MIN;
        for (uint32_t i = at; i < MIN(at + DELTA_UNIT, page->count); i++) {
            int64_t delta;
            if (leaf->width == 4)
                delta = (int64_t)((const int32_t *)page->values)[i] -
                        ((const int32_t *)page->values)[i - 1];
            else if (__builtin_sub_overflow(((const int64_t *)page->values)[i],
                                            ((const int64_t *)page->values)[i - 1], &delta))
                return COST_NONE;
            min = MIN(min, delta);
            max = MAX(max, delta);
        }
        bits += 16 + DELTA_UNIT * (uint64_t)bits_width((uint64_t)max - (uint64_t)min);
    }
    return bits / 8;
}

/* The number of bytes that two strings begin with alike. */
static inline uint32_t shared_prefix(const StrView *a, const StrView *b)
{
    uint32_t length = MIN(a->len, b->len);

    if (MAX(a->len, b->len) <= STRVIEW_INLINE_MAX) {
        uint32_t head = load_u32(a->prefix) ^ load_u32(b->prefix);
        uint64_t rest = load_u64(a->rest) ^ load_u64(b->rest);

        if (head)
            return MIN((uint32_t)__builtin_ctz(head) / 8, length);
        return rest ? MIN(4 + (uint32_t)__builtin_ctzll(rest) / 8, length) : length;
    }
    const char *x = strview_bytes(a), *y = strview_bytes(b);
    uint32_t last = MAX(length, 8u) - 8;

    /* Even a shorter string has eight bytes to read, in its view. The last word may overlap. */
    for (uint32_t at = 0;; at = MIN(at + 8, last)) {
        uint64_t difference = load_u64(x + at) ^ load_u64(y + at);

        if (difference)
            return MIN(at + (uint32_t)__builtin_ctzll(difference) / 8, length);
        if (at == last)
            return length;
    }
}

/* About the bytes that strings take without what they share with the one before. */
static uint64_t prefix_cost(const PageValues *page)
{
    const StrView *values = page->values;
    uint64_t bytes = 0;

    if (page->is_key_run)
        return page->count + key_run_suffix_bytes(page);
    for (uint32_t i = 0; i < page->count; i++) {
        uint32_t shared = i ? shared_prefix(&values[i - 1], &values[i]) : 0;
        bytes += 1 + values[i].len - shared;
    }
    return bytes;
}

static uint64_t plain_cost(const Leaf *leaf, const PageValues *page)
{
    uint64_t bytes = (uint64_t)page->count * leaf->width;

    if (page->is_key_run)
        return bytes + page->count * (4 + (uint64_t)((const StrView *)page->values)->len);
    for (uint32_t i = 0; leaf->physical == PHYSICAL_BYTES && i < page->count; i++)
        bytes += 4 + (uint64_t)((const StrView *)page->values)[i].len;
    return bytes;
}

/* One bit at least: not every reader knows codes without bits. */
static uint32_t code_width(const DictionaryBuilder *dictionary)
{
    return MAX(bits_width(dictionary->count - 1), 1U);
}

/* The distance between sampled pages; 1 if those would have too few of the values. */
static uint32_t estimation_step(const ColumnBuffer *column)
{
    uint32_t step = MAX(column->pages.count / ESTIMATED_PAGES, 1u);
    uint64_t count = 0;

    for (uint32_t i = 0; i < column->pages.count; i += step)
        count += column->pages.data[i].count;
    return 2 * count * step < column->count ? 1 : step;
}

/* Such strings are mostly hashes or other identifiers. Without a length before each they are
   smaller, and zstd takes a third of the time, since it finds no matches to weigh. */
static bool has_equal_lengths(const ColumnBuffer *column, uint32_t step)
{
    for (uint32_t i = 0; i < column->pages.count; i += step) {
        const PageValues *page = &column->pages.data[i];
        const StrView *values = page->values;

        for (uint32_t at = 1; !page->is_key_run && at < page->count; at++) {
            if (values[at].len != values[0].len)
                return false;
        }
    }
    return column->count >= EQUAL_LENGTHS_MIN;
}

static Encoding choose_encoding(const ColumnEncoder *encoder, bool has_codes)
{
    const Leaf *leaf = encoder->leaf;
    const ColumnBuffer *column = encoder->column;
    bool is_integer = leaf->physical == PHYSICAL_INT32 || leaf->physical == PHYSICAL_INT64;
    bool has_prefixes = leaf->physical == PHYSICAL_BYTES && !encoder->writer->avoids_prefixes;
    uint64_t plain = 0, delta = is_integer || has_prefixes ? 0 : COST_NONE, sampled = 0;
    uint64_t coded = has_codes ? encoder->dictionary.bytes +
                                     (uint64_t)column->count * code_width(&encoder->dictionary) / 8
                               : COST_NONE;
    uint32_t step = estimation_step(column);
    Encoding best = ENCODING_PLAIN;

    for (uint32_t i = 0; i < column->pages.count; i += step) {
        const PageValues *page = &column->pages.data[i];

        sampled += page->count;
        plain += plain_cost(leaf, page);
        if (delta < COST_NONE)
            delta += is_integer ? delta_cost(leaf, page) : prefix_cost(page);
    }
    if (has_codes)
        coded = coded * sampled / column->count;
    uint64_t least = plain / 100 * GAIN_PERCENT_MAX;
    if (coded < least) {
        least = coded;
        best = ENCODING_RLE_DICTIONARY;
    }
    if (delta < least)
        best = leaf->physical == PHYSICAL_BYTES ? ENCODING_DELTA_BYTES : ENCODING_DELTA_BINARY;
    if (best == ENCODING_PLAIN && has_prefixes && encoder->writer->options.lossless &&
        has_equal_lengths(column, step))
        best = ENCODING_DELTA_LENGTH;
    return best;
}

/* ---- encoding ---- */

/* Memory for one page, which the column's next page uses again. */
static Status reserve_numbers(Ctx *ctx, ColumnEncoder *encoder, size_t count, uint32_t **out)
{
    Status st = OK;

    if (count > encoder->numbers_count) {
        TRY(scope_alloc_data(ctx, encoder->scratch, count * sizeof **out, &encoder->numbers));
        encoder->numbers_count = count;
    }
    *out = encoder->numbers;
done:
    return st;
}

/* Levels of `width` bits, behind their length. */
static void write_runs(StrBuf *out, const uint32_t *levels, uint32_t count, uint32_t width)
{
    size_t start = out->len;
    uint32_t length = 0;

    strbuf_append(out, &length, sizeof length);
    rle_write(out, levels, count, width);
    length = (uint32_t)(out->len - start - sizeof length);
    memcpy(out->ptr + start, &length, sizeof length);
}

/* The levels of so many rows without a NULL: one run of ones. */
static void write_no_nulls(StrBuf *out, uint32_t count)
{
    size_t start = out->len;
    uint32_t length = 0;

    strbuf_append(out, &length, sizeof length);
    varint_write(out, (uint64_t)count << 1);
    strbuf_append_char(out, 1);
    length = (uint32_t)(out->len - start - sizeof length);
    memcpy(out->ptr + start, &length, sizeof length);
}

static Status write_levels(Ctx *ctx, ColumnEncoder *encoder, const Leaf *leaf,
                           const PageValues *page)
{
    Status st = OK;
    uint32_t count = page_values_count(leaf, page);
    uint32_t *levels;

    if (leaf->value_level == 0)
        return OK;
    if (!leaf->is_list && page->count == page->rows) {
        write_no_nulls(&encoder->page, count);
        return OK;
    }
    TRY(reserve_numbers(ctx, encoder, count, &levels));
    for (uint32_t i = 0; leaf->is_list && i < count; i++)
        levels[i] = page->entries.data[i].repetition;
    if (leaf->is_list)
        write_runs(&encoder->page, levels, count, 1);
    for (uint32_t i = 0; i < count; i++)
        levels[i] =
            leaf->is_list ? page->entries.data[i].definition : bitmap_get(page->validity, i);
    write_runs(&encoder->page, levels, count, bits_width(leaf->value_level));
done:
    return st;
}

static void write_string(StrBuf *out, const StrView *value)
{
    char *to = strbuf_reserve(out, sizeof value->len + value->len);

    memcpy(to, &value->len, sizeof value->len);
    copy_bytes(to + sizeof value->len, strview_bytes(value), value->len);
    out->len += sizeof value->len + value->len;
}

static void write_strings(StrBuf *out, const PageValues *page)
{
    const StrView *values = page->values, *end = values + page->count;
    size_t bytes = 0;

    for (const StrView *at = values; at < end; at++)
        bytes += sizeof at->len + at->len;
    char *to = strbuf_reserve(out, bytes + sizeof *values);
    for (const StrView *at = values; at < end; to += sizeof at->len + at->len, at++) {
        memcpy(to, at, sizeof *at); /* the length, and all of a short string */
        if (at->len > STRVIEW_INLINE_MAX)
            copy_bytes(to + sizeof at->len, at->ptr, at->len);
    }
    out->len += bytes;
}

static void write_plain(StrBuf *out, const Leaf *leaf, const PageValues *page)
{
    if (leaf->physical == PHYSICAL_BYTES) {
        write_strings(out, page);
    } else if (leaf->physical == PHYSICAL_BOOLEAN) {
        const uint8_t *values = page->values;
        for (uint32_t i = 0; i < page->count; i += 8) {
            uint8_t byte = 0;
            for (uint32_t bit = 0; bit < 8 && i + bit < page->count; bit++)
                byte |= (uint8_t)(values[i + bit] << bit);
            strbuf_append_char(out, (char)byte);
        }
    } else {
        strbuf_append(out, page->values, (size_t)page->count * leaf->width);
    }
}

static void write_delta(StrBuf *out, const Leaf *leaf, const PageValues *page)
{
    if (leaf->width == 4)
        delta_write_32(out, page->values, page->count);
    else
        delta_write_64(out, page->values, page->count);
}

/* A short string lies in its view, and is copied with one store. That may write 16 bytes. */
static inline void copy_suffix(char *to, const StrView *value, uint32_t prefix)
{
    if (value->len > STRVIEW_INLINE_MAX) {
        copy_bytes(to, value->ptr + prefix, value->len - prefix);
    } else if (prefix < sizeof value->prefix) {
        const char *from = strview_bytes(value);

        memcpy(to, from + prefix, 4);
        memcpy(to + 4 - prefix, from + 4, 8);
    } else {
        uint64_t rest = load_u64(value->rest) >> (8 * (prefix - 4) % 64);

        memcpy(to, &rest, sizeof rest);
    }
}

/* Lengths of prefixes, lengths of suffixes, suffixes. */
static Status write_prefixed(Ctx *ctx, ColumnEncoder *encoder, const PageValues *page)
{
    Status st = OK;
    const StrView *values = page->values;
    uint32_t count = page->count;
    size_t bytes = 0;
    uint32_t *prefixes;

    TRY(reserve_numbers(ctx, encoder, 2 * (size_t)count, &prefixes));
    if (page->is_key_run) {
        key_run_write(encoder, page, prefixes);
        goto done;
    }
    uint32_t *suffixes = prefixes + count;
    for (size_t i = 0; i < count; i++) {
        uint32_t prefix = i ? shared_prefix(&values[i - 1], &values[i]) : 0;
        uint32_t suffix = values[i].len - prefix;

        prefixes[i] = prefix;
        suffixes[i] = suffix;
        bytes += suffix;
    }
    delta_write_32(&encoder->page, (const int32_t *)prefixes, count);
    delta_write_32(&encoder->page, (const int32_t *)suffixes, count);
    char *to = strbuf_reserve(&encoder->page, bytes + sizeof(StrView));
    for (size_t i = 0; i < count; to += suffixes[i++])
        copy_suffix(to, &values[i], prefixes[i]);
    encoder->page.len += bytes;
done:
    return st;
}

/* All lengths, then all strings. */
static Status write_lengths_apart(Ctx *ctx, ColumnEncoder *encoder, const PageValues *page)
{
    Status st = OK;
    const StrView *values = page->values;
    size_t bytes = 0;
    uint32_t *lengths;

    TRY(reserve_numbers(ctx, encoder, page->count, &lengths));
    for (uint32_t i = 0; i < page->count; i++) {
        lengths[i] = values[i].len;
        bytes += values[i].len;
    }
    delta_write_32(&encoder->page, (const int32_t *)lengths, page->count);
    char *to = strbuf_reserve(&encoder->page, bytes + sizeof(StrView));
    for (uint32_t i = 0; i < page->count; to += lengths[i++])
        copy_suffix(to, &values[i], 0);
    encoder->page.len += bytes;
done:
    return st;
}

static Status write_values(Ctx *ctx, ColumnEncoder *encoder, const Leaf *leaf, Encoding encoding,
                           const PageValues *page, const uint32_t *codes)
{
    StrBuf *out = &encoder->page;

    switch (encoding) {
    case ENCODING_RLE_DICTIONARY: {
        uint32_t width = code_width(&encoder->dictionary);
        strbuf_append_char(out, (char)width);
        if (encoder->dictionary.count == 1 && page->count) {
            varint_write(out, (uint64_t)page->count << 1); /* one run of the only code */
            strbuf_append_char(out, 0);
        } else {
            rle_write(out, codes, page->count, width);
        }
        return OK;
    }
    case ENCODING_DELTA_BINARY: write_delta(out, leaf, page); return OK;
    case ENCODING_DELTA_BYTES: return write_prefixed(ctx, encoder, page);
    case ENCODING_DELTA_LENGTH: return write_lengths_apart(ctx, encoder, page);
    default: write_plain(out, leaf, page); return OK;
    }
}

/* Into encoder->page. */
static Status encode_page(Ctx *ctx, ColumnEncoder *encoder, const Leaf *leaf, Encoding encoding,
                          const PageValues *page, const uint32_t *codes)
{
    strbuf_clear(&encoder->page);
    Status st = write_levels(ctx, encoder, leaf, page);
    return st == OK ? write_values(ctx, encoder, leaf, encoding, page, codes) : st;
}

/* ---- pages ---- */

static void write_header(StrBuf *out, int type, Str plain, Str packed, uint32_t values,
                         int encoding)
{
    int last = 0;
    int inner = 0;

    thrift_write_int(out, &last, 1, THRIFT_I32, type);
    thrift_write_int(out, &last, 2, THRIFT_I32, (int64_t)plain.len);
    thrift_write_int(out, &last, 3, THRIFT_I32, (int64_t)packed.len);
    thrift_write_int(out, &last, 4, THRIFT_I32, (int32_t)crc32_of(0, packed.ptr, packed.len));
    thrift_write_struct(out, &last, type == PAGE_DATA ? 5 : 7);
    thrift_write_int(out, &inner, 1, THRIFT_I32, values);
    thrift_write_int(out, &inner, 2, THRIFT_I32, encoding);
    if (type == PAGE_DATA) {
        thrift_write_int(out, &inner, 3, THRIFT_I32, ENCODING_RLE);
        thrift_write_int(out, &inner, 4, THRIFT_I32, ENCODING_RLE);
    }
    thrift_write_stop(out);
    thrift_write_stop(out);
}

static Status pack_page(Ctx *ctx, ColumnEncoder *encoder, Compression compression, Str *out)
{
    Str plain = *out = strbuf_str(&encoder->page);

    if (plain.len > INT32_MAX)
        return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "a page of a Parquet file is longer than 2 GiB");
    if (compression == COMPRESSION_NONE)
        return OK;
    char *to = strbuf_reserve(&encoder->packed, compress_bound(compression, plain.len));
    out->ptr = to;
    return compress_block(ctx, compression, encoder->writer->options.level, plain, to, &out->len);
}

/* Compresses encoder->page and appends it with its header. */
static Status write_page(Ctx *ctx, ColumnEncoder *encoder, int type, uint32_t values, int encoding,
                         WrittenChunk *chunk)
{
    Status st = OK;
    Str plain = strbuf_str(&encoder->page), packed;
    uint64_t start = encoder->column->encoded.len;

    TRY(pack_page(ctx, encoder, (Compression)chunk->compression, &packed));
    write_header(&encoder->column->encoded, type, plain, packed, values, encoding);
    uint64_t header_bytes = encoder->column->encoded.len - start;
    strbuf_append_str(&encoder->column->encoded, packed);
    chunk->bytes += header_bytes + packed.len;
    chunk->plain_bytes += header_bytes + plain.len;
done:
    return st;
}

/* Into encoder->page. */
static void encode_dictionary(ColumnEncoder *encoder, const Leaf *leaf)
{
    const DictionaryBuilder *dictionary = &encoder->dictionary;

    strbuf_clear(&encoder->page);
    for (uint32_t i = 0; i < dictionary->count; i++) {
        if (leaf->physical == PHYSICAL_BYTES)
            write_string(&encoder->page, dictionary->values[i]);
        else
            strbuf_append(&encoder->page, dictionary->values[i], leaf->width);
    }
}

static Status write_dictionary(Ctx *ctx, ColumnEncoder *encoder, const Leaf *leaf,
                               WrittenChunk *chunk)
{
    const DictionaryBuilder *dictionary = &encoder->dictionary;

    encode_dictionary(encoder, leaf);
    chunk->distinct_count = dictionary->count;
    return write_page(ctx, encoder, PAGE_DICTIONARY, dictionary->count, ENCODING_PLAIN, chunk);
}

/* ---- the page index ---- */

typedef struct IndexBuilder {
    uint32_t pages_count;
    bool whole; /* each page has bounds or only NULLs */
    StrBuf nulls;
    StrBuf mins;
    StrBuf maxs;
    StrBuf null_counts;
} IndexBuilder;

static void index_page(IndexBuilder *index, Scope *scope, const Leaf *leaf, const PageValues *page,
                       const Extent *extent)
{
    Bound min = {0}, max = {0};

    index->pages_count++;
    if (leaf->is_list || (page->count && !extent_bounds(scope, leaf, extent, &min, &max)))
        index->whole = false;
    strbuf_append_char(&index->nulls, page->count ? THRIFT_FALSE : THRIFT_TRUE);
    thrift_put_bytes(&index->mins, min.bytes);
    thrift_put_bytes(&index->maxs, max.bytes);
    thrift_put_int(&index->null_counts, page->rows - page->count);
}

static void end_index(IndexBuilder *index, Scope *scope, WrittenChunk *chunk)
{
    StrBuf out;
    int last = 0;

    strbuf_init(&out);
    if (index->whole) {
        thrift_write_list(&out, &last, 1, THRIFT_TRUE, index->pages_count);
        strbuf_append_str(&out, strbuf_str(&index->nulls));
        thrift_write_list(&out, &last, 2, THRIFT_BINARY, index->pages_count);
        strbuf_append_str(&out, strbuf_str(&index->mins));
        thrift_write_list(&out, &last, 3, THRIFT_BINARY, index->pages_count);
        strbuf_append_str(&out, strbuf_str(&index->maxs));
        thrift_write_int(&out, &last, 4, THRIFT_I32, 0); /* no order is promised */
        thrift_write_list(&out, &last, 5, THRIFT_I64, index->pages_count);
        strbuf_append_str(&out, strbuf_str(&index->null_counts));
        thrift_write_stop(&out);
        chunk->bounds = str_copy(scope, strbuf_str(&out));
    }
    strbuf_free(&out);
    strbuf_free(&index->nulls);
    strbuf_free(&index->mins);
    strbuf_free(&index->maxs);
    strbuf_free(&index->null_counts);
}

/* ---- the column ---- */

/* Each distinct value once where the dictionary has them. */
static Status write_bloom(Ctx *ctx, ColumnEncoder *encoder, bool has_codes, WrittenChunk *chunk)
{
    Status st = OK;
    const Leaf *leaf = encoder->leaf;
    const ColumnBuffer *buffer = encoder->column;
    uint32_t count = has_codes ? encoder->dictionary.count : buffer->count;
    uint32_t at = 0;
    void *memory;

    TRY(scope_alloc_data(ctx, encoder->scratch, count * sizeof(uint64_t), &memory));
    uint64_t *hashes = memory;
    for (; has_codes && at < count; at++)
        hashes[at] = bloom_hash(leaf, encoder->dictionary.values[at]);
    for (uint32_t i = 0; !has_codes && i < buffer->pages.count; i++) {
        const char *value = buffer->pages.data[i].values;
        for (uint32_t j = 0; j < buffer->pages.data[i].count; j++, value += leaf_value_bytes(leaf))
            hashes[at++] = bloom_hash(leaf, value);
    }
    chunk->bloom_offset = encoder->column->encoded.len;
    bloom_write(&encoder->column->encoded, hashes, count);
    chunk->bloom_bytes = (uint32_t)(encoder->column->encoded.len - chunk->bloom_offset);
done:
    return st;
}

/* Strings are slow to compare, so each distinct one is looked at once. */
static Extent coded_strings_extent(const ColumnEncoder *encoder, const uint32_t *codes,
                                   uint32_t count)
{
    const DictionaryBuilder *dictionary = &encoder->dictionary;
    bool is_present[FEW_STRINGS_MAX] = {0};
    StrView present[FEW_STRINGS_MAX];
    uint32_t found = 0;

    for (uint32_t i = 0; i < count; i++)
        is_present[codes[i]] = true;
    for (uint32_t code = 0; code < dictionary->count; code++) {
        present[found] = *(const StrView *)dictionary->values[code];
        found += is_present[code];
    }
    return extent_of(encoder->leaf, present, found);
}

static Extent page_extent(const ColumnEncoder *encoder, const PageValues *page,
                          const uint32_t *codes)
{
    const Leaf *leaf = encoder->leaf;
    const StrView *keys = page->values;

    if (page->count && is_table_key(encoder->writer, leaf))
        return extent_of(leaf, (StrView[]){keys[0], keys[page->count - 1]}, 2);
    if (encoder->column->is_constant) {
        Extent extent = extent_of(leaf, page->values, 1);

        extent.nans_count *= page->count;
        return extent;
    }
    if (codes && leaf->physical == PHYSICAL_BYTES && encoder->dictionary.count <= FEW_STRINGS_MAX)
        return coded_strings_extent(encoder, codes, page->count);
    return extent_of(leaf, page->values, page->count);
}

static Status write_pages(Ctx *ctx, ColumnEncoder *encoder, const uint32_t *codes,
                          WrittenChunk *chunk)
{
    Status st = OK;
    const Leaf *leaf = encoder->leaf;
    const ColumnBuffer *buffer = encoder->column;
    bool omits_bounds = encoder->writer->omits_uuid_bounds && leaf->logical == LOGICAL_UUID;
    IndexBuilder index = {.whole = !omits_bounds};
    Extent all = {0};

    chunk->offset = encoder->column->encoded.len;
    for (uint32_t i = 0; i < buffer->pages.count; i++) {
        PageValues *page = &buffer->pages.data[i];
        Extent extent = page_extent(encoder, page, codes);
        page->offset = encoder->column->encoded.len;
        TRY(encode_page(ctx, encoder, leaf, (Encoding)chunk->encoding, page, codes));
        uint32_t values = page_values_count(leaf, page);
        TRY(write_page(ctx, encoder, PAGE_DATA, values, chunk->encoding, chunk));
        page->bytes = encoder->column->encoded.len - page->offset;
        if (i == 0) /* the chunk would be copied each time that it outgrows its buffer */
            strbuf_reserve(&encoder->column->encoded,
                           MIN(page->bytes * buffer->pages.count, RESERVED_BYTES_MAX));
        index_page(&index, encoder->scratch, leaf, page, &extent);
        extent_join(leaf, &all, &extent);
        chunk->values_count += values;
        chunk->nulls_count += values - page->count;
        codes = codes ? codes + page->count : NULL;
    }
    chunk->nans_count = all.nans_count;
    /* Bounds would leave out NaN, and DuckDB 1.5 would skip the group although NaN matches. */
    chunk->has_bounds = !omits_bounds && all.nans_count == 0 &&
                        extent_bounds(encoder->scope, leaf, &all, &chunk->min, &chunk->max);
done:
    end_index(&index, encoder->scope, chunk);
    return st;
}

/* Packed numbers rarely compress further. The middle page stands for all, and texts are always
   compressed, since one page says little about the others. */
static Status choose_compression(Ctx *ctx, ColumnEncoder *encoder, const uint32_t *codes,
                                 WrittenChunk *chunk)
{
    Status st = OK;
    const Leaf *leaf = encoder->leaf;
    const ColumnBuffer *buffer = encoder->column;
    bool is_coded = chunk->encoding == ENCODING_RLE_DICTIONARY;
    uint32_t count = buffer->pages.count;
    Str packed;

    chunk->compression = (uint8_t)encoder->writer->options.compression;
    if (!encoder->writer->options.lossless ||
        encoder->writer->options.compression == COMPRESSION_NONE || count < SAMPLED_PAGES_MIN ||
        (leaf->physical == PHYSICAL_BYTES && !is_coded))
        goto done;
    for (uint32_t i = 0; codes && i < count / 2; i++)
        codes += buffer->pages.data[i].count;
    TRY(encode_page(ctx, encoder, leaf, (Encoding)chunk->encoding, &buffer->pages.data[count / 2],
                    codes));
    TRY(pack_page(ctx, encoder, encoder->writer->options.compression, &packed));
    uint64_t plain_bytes = encoder->page.len * count, packed_bytes = packed.len * count;
    if (is_coded) {
        encode_dictionary(encoder, leaf);
        TRY(pack_page(ctx, encoder, encoder->writer->options.compression, &packed));
        plain_bytes += encoder->page.len;
        packed_bytes += packed.len;
    }
    uint64_t values = (uint64_t)buffer->pages.data[count / 2].count * count;
    if (100 * packed_bytes > PACKED_PERCENT_MAX * plain_bytes ||
        8 * (plain_bytes - packed_bytes) < SAVED_BITS_MIN * values)
        chunk->compression = COMPRESSION_NONE;
done:
    return st;
}

Status column_encode(Ctx *ctx, ColumnEncoder *encoder, uint32_t at, ColumnBuffer *column)
{
    Status st = OK;
    const Leaf *leaf = &encoder->writer->leaves[at];
    WrittenChunk *chunk = column->chunk;
    bool has_bloom = encoder->writer->options.columns[at].bloom && bloom_can_hash(leaf);
    uint32_t *codes = NULL;

    encoder->leaf = leaf;
    encoder->column = column;
    encoder->numbers = NULL;
    encoder->numbers_count = 0;
    if (!is_table_key(encoder->writer, leaf))
        TRY(dictionary_build(ctx, encoder, &codes));
    chunk->encoding = (uint8_t)choose_encoding(encoder, codes != NULL);
    if (chunk->encoding != ENCODING_DELTA_BYTES || has_bloom) {
        for (uint32_t i = 0; i < column->pages.count; i++)
            key_run_expand(&column->pages.data[i]);
    }
    TRY(choose_compression(ctx, encoder, codes, chunk));
    if (chunk->encoding == ENCODING_RLE_DICTIONARY)
        TRY(write_dictionary(ctx, encoder, leaf, chunk));
    TRY(write_pages(ctx, encoder, codes, chunk));
    if (has_bloom)
        TRY(write_bloom(ctx, encoder, codes != NULL, chunk));
done:
    scope_reset(encoder->scratch);
    return st;
}
