// SPDX-License-Identifier: Apache-2.0
//
// A gathered column becomes a column chunk: the smallest of its encodings is chosen by looking at
// all values, then its pages are written, each with its place and bounds for the page index. Called
// by the writer when a row group is full.
#include "storage/parquet/bloom.h"
#include "storage/parquet/delta.h"
#include "storage/parquet/thrift.h"
#include "storage/parquet/writer_int.h"

#include "base/crc32.h"

/* Another encoding than plain is worth it from this share of the plain size on. */
#define GAIN_PERCENT_MAX   80
/* The same for compression in a table's file, which scans would otherwise undo for nothing. */
#define PACKED_PERCENT_MAX 90
#define SAMPLED_PAGES_MIN  8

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
                return UINT64_MAX / 4;
            min = MIN(min, delta);
            max = MAX(max, delta);
        }
        bits += 16 + DELTA_UNIT * (uint64_t)bits_width((uint64_t)max - (uint64_t)min);
    }
    return bits / 8;
}

static uint32_t shared_prefix(Str a, Str b)
{
    size_t length = MIN(a.len, b.len);
    size_t at = 0;

    while (at < length && a.ptr[at] == b.ptr[at])
        at++;
    return (uint32_t)at;
}

/* About the bytes that strings take without what they share with the one before. */
static uint64_t prefix_cost(const PageValues *page)
{
    const StrView *values = page->values;
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < page->count; i++) {
        uint32_t shared =
            i ? shared_prefix(strview_str(&values[i - 1]), strview_str(&values[i])) : 0;
        bytes += 1 + values[i].len - shared;
    }
    return bytes;
}

static uint64_t plain_cost(const Leaf *leaf, const PageValues *page)
{
    uint64_t bytes = (uint64_t)page->count * leaf->width;

    for (uint32_t i = 0; leaf->physical == PHYSICAL_BYTES && i < page->count; i++)
        bytes += 4 + (uint64_t)((const StrView *)page->values)[i].len;
    return bytes;
}

/* One bit at least: not every reader knows codes without bits. */
static uint32_t code_width(const DictionaryBuilder *dictionary)
{
    return MAX(bits_width(dictionary->count - 1), 1U);
}

static Encoding choose_encoding(const ParquetWriter *writer, uint32_t column, bool has_codes)
{
    const Leaf *leaf = &writer->leaves[column];
    const ColumnBuffer *buffer = &writer->columns[column];
    uint64_t plain = 0, delta = 0;
    uint64_t coded = has_codes ? writer->dictionary.bytes +
                                     (uint64_t)buffer->count * code_width(&writer->dictionary) / 8
                               : UINT64_MAX / 8;
    Encoding best = ENCODING_PLAIN;

    for (uint32_t i = 0; i < buffer->pages.count; i++) {
        const PageValues *page = &buffer->pages.data[i];
        plain += plain_cost(leaf, page);
        if (delta > coded)
            continue; /* it has lost already */
        if (leaf->physical == PHYSICAL_INT32 || leaf->physical == PHYSICAL_INT64)
            delta += delta_cost(leaf, page);
        else if (leaf->physical == PHYSICAL_BYTES && !writer->avoids_prefixes)
            delta += prefix_cost(page);
        else
            delta = UINT64_MAX / 4;
    }
    uint64_t least = plain / 100 * GAIN_PERCENT_MAX;
    if (coded < least) {
        least = coded;
        best = ENCODING_RLE_DICTIONARY;
    }
    if (delta < least)
        best = leaf->physical == PHYSICAL_BYTES ? ENCODING_DELTA_BYTES : ENCODING_DELTA_BINARY;
    return best;
}

/* ---- encoding ---- */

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

static Status write_levels(Ctx *ctx, ParquetWriter *writer, const Leaf *leaf,
                           const PageValues *page)
{
    Status st = OK;
    uint32_t count = page_values_count(leaf, page);
    void *memory;

    if (leaf->value_level == 0)
        return OK;
    TRY(scope_alloc_data(ctx, writer->group, count * sizeof(uint32_t), &memory));
    uint32_t *levels = memory;
    for (uint32_t i = 0; leaf->is_list && i < count; i++)
        levels[i] = page->entries.data[i].repetition;
    if (leaf->is_list)
        write_runs(&writer->page, levels, count, 1);
    for (uint32_t i = 0; i < count; i++)
        levels[i] =
            leaf->is_list ? page->entries.data[i].definition : bitmap_get(page->validity, i);
    write_runs(&writer->page, levels, count, bits_width(leaf->value_level));
done:
    return st;
}

static void write_string(StrBuf *out, const StrView *value)
{
    strbuf_append(out, &value->len, sizeof value->len);
    strbuf_append(out, strview_bytes(value), value->len);
}

static void write_plain(StrBuf *out, const Leaf *leaf, const PageValues *page)
{
    if (leaf->physical == PHYSICAL_BYTES) {
        for (uint32_t i = 0; i < page->count; i++)
            write_string(out, &((const StrView *)page->values)[i]);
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

static Status write_delta(Ctx *ctx, ParquetWriter *writer, const Leaf *leaf, const PageValues *page)
{
    Status st = OK;
    void *wide = page->values;

    if (leaf->width == 4) {
        TRY(scope_alloc_data(ctx, writer->group, page->count * sizeof(int64_t), &wide));
        for (uint32_t i = 0; i < page->count; i++)
            ((int64_t *)wide)[i] = ((const int32_t *)page->values)[i];
    }
    delta_write(&writer->page, wide, page->count, leaf->width == 4);
done:
    return st;
}

/* Lengths of prefixes, lengths of suffixes, suffixes. */
static Status write_prefixed(Ctx *ctx, ParquetWriter *writer, const PageValues *page)
{
    Status st = OK;
    const StrView *values = page->values;
    void *memory;

    TRY(scope_alloc_data(ctx, writer->group, 2 * page->count * sizeof(int64_t), &memory));
    int64_t *prefixes = memory;
    int64_t *suffixes = prefixes + page->count;
    for (uint32_t i = 0; i < page->count; i++) {
        prefixes[i] = i ? shared_prefix(strview_str(&values[i - 1]), strview_str(&values[i])) : 0;
        suffixes[i] = values[i].len - prefixes[i];
    }
    delta_write(&writer->page, prefixes, page->count, true);
    delta_write(&writer->page, suffixes, page->count, true);
    for (uint32_t i = 0; i < page->count; i++)
        strbuf_append(&writer->page, strview_bytes(&values[i]) + prefixes[i], (size_t)suffixes[i]);
done:
    return st;
}

static Status write_values(Ctx *ctx, ParquetWriter *writer, const Leaf *leaf, Encoding encoding,
                           const PageValues *page, const uint32_t *codes)
{
    StrBuf *out = &writer->page;

    switch (encoding) {
    case ENCODING_RLE_DICTIONARY: {
        uint32_t width = code_width(&writer->dictionary);
        strbuf_append_char(out, (char)width);
        rle_write(out, codes, page->count, width);
        return OK;
    }
    case ENCODING_DELTA_BINARY: return write_delta(ctx, writer, leaf, page);
    case ENCODING_DELTA_BYTES: return write_prefixed(ctx, writer, page);
    default: write_plain(out, leaf, page); return OK;
    }
}

/* Into writer->page. */
static Status encode_page(Ctx *ctx, ParquetWriter *writer, const Leaf *leaf, Encoding encoding,
                          const PageValues *page, const uint32_t *codes)
{
    strbuf_clear(&writer->page);
    Status st = write_levels(ctx, writer, leaf, page);
    return st == OK ? write_values(ctx, writer, leaf, encoding, page, codes) : st;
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

static Status pack_page(Ctx *ctx, ParquetWriter *writer, Compression compression, Str *out)
{
    Str plain = *out = strbuf_str(&writer->page);

    if (plain.len > INT32_MAX)
        return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "a page of a Parquet file is longer than 2 GiB");
    if (compression == COMPRESSION_NONE)
        return OK;
    char *to = strbuf_reserve(&writer->packed, compress_bound(compression, plain.len));
    out->ptr = to;
    return compress_block(ctx, compression, writer->options.level, plain, to, &out->len);
}

/* Compresses writer->page and appends it with its header. */
static Status write_page(Ctx *ctx, ParquetWriter *writer, int type, uint32_t values, int encoding,
                         WrittenChunk *chunk)
{
    Status st = OK;
    Str plain = strbuf_str(&writer->page), packed;
    uint64_t start = writer_position(writer);

    TRY(pack_page(ctx, writer, (Compression)chunk->compression, &packed));
    write_header(&writer->out, type, plain, packed, values, encoding);
    uint64_t header_bytes = writer_position(writer) - start;
    strbuf_append_str(&writer->out, packed);
    chunk->bytes += header_bytes + packed.len;
    chunk->plain_bytes += header_bytes + plain.len;
    TRY(writer_flush(ctx, writer, false));
done:
    return st;
}

/* Into writer->page. */
static void encode_dictionary(ParquetWriter *writer, const Leaf *leaf)
{
    const DictionaryBuilder *dictionary = &writer->dictionary;

    strbuf_clear(&writer->page);
    for (uint32_t i = 0; i < dictionary->count; i++) {
        if (leaf->physical == PHYSICAL_BYTES)
            write_string(&writer->page, dictionary->values[i]);
        else
            strbuf_append(&writer->page, dictionary->values[i], leaf->width);
    }
}

static Status write_dictionary(Ctx *ctx, ParquetWriter *writer, const Leaf *leaf,
                               WrittenChunk *chunk)
{
    const DictionaryBuilder *dictionary = &writer->dictionary;

    encode_dictionary(writer, leaf);
    chunk->dictionary_offset = writer_position(writer);
    chunk->distinct_count = dictionary->count;
    return write_page(ctx, writer, PAGE_DICTIONARY, dictionary->count, ENCODING_PLAIN, chunk);
}

/* ---- the page index ---- */

typedef struct IndexBuilder {
    uint32_t pages_count;
    bool whole; /* each page has bounds or only NULLs */
    uint32_t first_row;
    StrBuf locations;
    StrBuf nulls;
    StrBuf mins;
    StrBuf maxs;
    StrBuf null_counts;
} IndexBuilder;

static void index_page(IndexBuilder *index, Scope *scope, const Leaf *leaf, const PageValues *page,
                       const Extent *extent, uint64_t offset, uint64_t end)
{
    int last = 0;
    Bound min = {0}, max = {0};

    thrift_write_int(&index->locations, &last, 1, THRIFT_I64, (int64_t)offset);
    thrift_write_int(&index->locations, &last, 2, THRIFT_I32, (int64_t)(end - offset));
    thrift_write_int(&index->locations, &last, 3, THRIFT_I64, index->first_row);
    thrift_write_stop(&index->locations);
    index->first_row += page->rows;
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
    thrift_write_list(&out, &last, 1, THRIFT_STRUCT, index->pages_count);
    strbuf_append_str(&out, strbuf_str(&index->locations));
    thrift_write_stop(&out);
    chunk->locations = str_copy(scope, strbuf_str(&out));
    if (index->whole) {
        strbuf_clear(&out);
        last = 0;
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
    strbuf_free(&index->locations);
    strbuf_free(&index->nulls);
    strbuf_free(&index->mins);
    strbuf_free(&index->maxs);
    strbuf_free(&index->null_counts);
}

/* ---- the column ---- */

/* Each distinct value once where the dictionary has them. */
static Status write_bloom(Ctx *ctx, ParquetWriter *writer, uint32_t column, bool has_codes,
                          WrittenChunk *chunk)
{
    Status st = OK;
    const Leaf *leaf = &writer->leaves[column];
    const ColumnBuffer *buffer = &writer->columns[column];
    uint32_t count = has_codes ? writer->dictionary.count : buffer->count;
    uint32_t at = 0;
    void *memory;

    TRY(scope_alloc_data(ctx, writer->group, count * sizeof(uint64_t), &memory));
    uint64_t *hashes = memory;
    for (; has_codes && at < count; at++)
        hashes[at] = bloom_hash(leaf, writer->dictionary.values[at]);
    for (uint32_t i = 0; !has_codes && i < buffer->pages.count; i++) {
        const char *value = buffer->pages.data[i].values;
        for (uint32_t j = 0; j < buffer->pages.data[i].count; j++, value += leaf_value_bytes(leaf))
            hashes[at++] = bloom_hash(leaf, value);
    }
    chunk->bloom_offset = writer_position(writer);
    bloom_write(&writer->out, hashes, count);
    chunk->bloom_bytes = (uint32_t)(writer_position(writer) - chunk->bloom_offset);
    TRY(writer_flush(ctx, writer, false));
done:
    return st;
}

static Status write_pages(Ctx *ctx, ParquetWriter *writer, uint32_t column, const uint32_t *codes,
                          WrittenChunk *chunk)
{
    Status st = OK;
    const Leaf *leaf = &writer->leaves[column];
    const ColumnBuffer *buffer = &writer->columns[column];
    bool omits_bounds = writer->omits_uuid_bounds && leaf->logical == LOGICAL_UUID;
    IndexBuilder index = {.whole = !omits_bounds};
    Extent all = {0};

    chunk->offset = writer_position(writer);
    for (uint32_t i = 0; i < buffer->pages.count; i++) {
        const PageValues *page = &buffer->pages.data[i];
        uint64_t offset = writer_position(writer);
        Extent extent = extent_of(leaf, page->values, page->count);
        TRY(encode_page(ctx, writer, leaf, (Encoding)chunk->encoding, page, codes));
        uint32_t values = page_values_count(leaf, page);
        TRY(write_page(ctx, writer, PAGE_DATA, values, chunk->encoding, chunk));
        index_page(&index, writer->group, leaf, page, &extent, offset, writer_position(writer));
        extent_join(leaf, &all, &extent);
        chunk->values_count += values;
        chunk->nulls_count += values - page->count;
        codes = codes ? codes + page->count : NULL;
    }
    chunk->nans_count = all.nans_count;
    /* Bounds would leave out NaN, and DuckDB 1.5 would skip the group although NaN matches. */
    chunk->has_bounds = !omits_bounds && all.nans_count == 0 &&
                        extent_bounds(writer->scope, leaf, &all, &chunk->min, &chunk->max);
done:
    end_index(&index, writer->scope, chunk);
    return st;
}

/* Packed numbers rarely compress further. The middle page stands for all, and texts are always
   compressed, since one page says little about the others. */
static Status choose_compression(Ctx *ctx, ParquetWriter *writer, uint32_t column,
                                 const uint32_t *codes, WrittenChunk *chunk)
{
    Status st = OK;
    const Leaf *leaf = &writer->leaves[column];
    const ColumnBuffer *buffer = &writer->columns[column];
    bool is_coded = chunk->encoding == ENCODING_RLE_DICTIONARY;
    uint32_t count = buffer->pages.count;
    Str packed;

    chunk->compression = (uint8_t)writer->options.compression;
    if (!writer->options.lossless || writer->options.compression == COMPRESSION_NONE ||
        count < SAMPLED_PAGES_MIN || (leaf->physical == PHYSICAL_BYTES && !is_coded))
        goto done;
    for (uint32_t i = 0; codes && i < count / 2; i++)
        codes += buffer->pages.data[i].count;
    TRY(encode_page(ctx, writer, leaf, (Encoding)chunk->encoding, &buffer->pages.data[count / 2],
                    codes));
    TRY(pack_page(ctx, writer, writer->options.compression, &packed));
    uint64_t plain_bytes = writer->page.len * count, packed_bytes = packed.len * count;
    if (is_coded) {
        encode_dictionary(writer, leaf);
        TRY(pack_page(ctx, writer, writer->options.compression, &packed));
        plain_bytes += writer->page.len;
        packed_bytes += packed.len;
    }
    if (100 * packed_bytes > PACKED_PERCENT_MAX * plain_bytes)
        chunk->compression = COMPRESSION_NONE;
done:
    return st;
}

Status column_write(Ctx *ctx, ParquetWriter *writer, uint32_t column, WrittenChunk *out)
{
    Status st = OK;
    const Leaf *leaf = &writer->leaves[column];
    uint32_t *codes;

    TRY(dictionary_build(ctx, writer, column, &codes));
    out->encoding = (uint8_t)choose_encoding(writer, column, codes != NULL);
    TRY(choose_compression(ctx, writer, column, codes, out));
    if (out->encoding == ENCODING_RLE_DICTIONARY)
        TRY(write_dictionary(ctx, writer, leaf, out));
    TRY(write_pages(ctx, writer, column, codes, out));
    if (writer->options.columns[column].bloom && bloom_can_hash(leaf))
        TRY(write_bloom(ctx, writer, column, codes != NULL, out));
done:
    return st;
}
