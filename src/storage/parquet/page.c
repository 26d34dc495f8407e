// SPDX-License-Identifier: Apache-2.0
//
// A page: its header is parsed, its bytes are checked against their CRC and decompressed, its
// levels found, its values' encoding begun. The file is read in large pieces. See page.h.
#include "storage/parquet/page.h"

#include "base/crc32.h"
#include "storage/parquet/convert.h"
#include "storage/parquet/thrift.h"

#define WINDOW_BYTES     ((size_t)256 << 10)
#define HEADER_BYTES     256
#define HEADER_BYTES_MAX ((size_t)16 << 20)
#define BUFFER_BYTES_MIN 4096

typedef struct PageHeader {
    uint8_t type; /* PageType */
    uint32_t header_bytes;
    uint32_t bytes; /* compressed */
    uint32_t plain_bytes;
    bool has_crc;
    uint32_t crc;
    uint32_t values_count;
    uint8_t encoding;
    uint8_t levels_encoding;
    bool is_compressed;
    uint32_t definition_bytes; /* version 2 */
    uint32_t repetition_bytes;
} PageHeader;

Status page_error(Ctx *ctx, const PageReader *reader, Status status)
{
    error_where(ctx, "Parquet file \"%s\", page at offset %llu", reader->file->file->path,
                (unsigned long long)reader->page_at);
    return status;
}

static Status damaged(Ctx *ctx, const PageReader *reader, const char *what)
{
    return parquet_corrupted(ctx, reader->file->file, reader->page_at, what);
}

Status pages_open(Ctx *ctx, Scope *scope, const ParquetFile *file, uint32_t group, uint32_t column,
                  PageReader *out)
{
    ParquetRange range = {.group = group, .column = column};

    return pages_open_leaf(ctx, scope, file, &range, &file->leaves[column], out);
}

Status pages_open_leaf(Ctx *ctx, Scope *scope, const ParquetFile *file, const ParquetRange *range,
                       const Leaf *leaf, PageReader *out)
{
    Status st = OK;
    const Chunk *chunk =
        leaf == &file->leaves[range->column]
            ? file_chunk(file, range->group, range->column)
            : &file->nested_chunks[(size_t)range->group * file->leaves_count + leaf->chunk];
    Str name = file->info.columns[range->column].name;

    *out = (PageReader){.file = file,
                        .chunk = chunk,
                        .leaf = leaf,
                        .scope = scope,
                        .keep = scope,
                        .at = chunk->offset,
                        .end = chunk->offset + chunk->bytes,
                        .ahead = WINDOW_BYTES};
    out->values.scope = scope;
    out->values.check_text = !file->trusted && leaf->physical == PHYSICAL_BYTES &&
                             leaf->type.oid != OID_BYTEA &&
                             (leaf->form == FORM_SAME || leaf->form == FORM_TEXT);
    if (leaf->reason) {
        st = error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "column \"%.*s\" of \"%s\" is %s",
                         (int)MIN(name.len, 64U), name.ptr, file->file->path, leaf->reason);
        error_hint(ctx, "Leave it out of the query.");
        goto done;
    }
    if (chunk->elsewhere)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "column \"%.*s\" of \"%s\" is encrypted, or lies in another file",
             (int)MIN(name.len, 64U), name.ptr, file->file->path);
    if (!codec_is_supported(chunk->codec))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "column \"%.*s\" of \"%s\" is compressed with %s, which is not supported",
             (int)MIN(name.len, 64U), name.ptr, file->file->path, codec_name(chunk->codec));
done:
    return st;
}

/* ---- memory ---- */

static Status take_buffer(Ctx *ctx, PageReader *reader, size_t bytes, char **out)
{
    Status st = OK;
    void *memory;

    for (PageBuffer **link = &reader->free; *link; link = &(*link)->next) {
        PageBuffer *buffer = *link;
        if (buffer->capacity < bytes)
            continue;
        *link = buffer->next;
        buffer->next = reader->used;
        reader->used = buffer;
        *out = buffer->bytes;
        goto done;
    }
    size_t capacity = bytes;
    if (!reader->keep_pages)
        capacity = MAX((size_t)1 << bits_width(bytes), (size_t)BUFFER_BYTES_MIN);
    TRY(scope_alloc_data(ctx, reader->scope, capacity + PACKED_PADDING, &memory));
    memset((char *)memory + bytes, 0, PACKED_PADDING);
    PageBuffer *buffer = scope_new(reader->scope, PageBuffer);
    *buffer = (PageBuffer){.next = reader->used, .capacity = capacity, .bytes = memory};
    reader->used = buffer;
    *out = memory;
done:
    return st;
}

void pages_recycle(PageReader *reader)
{
    PageBuffer *current = reader->used;

    if (reader->keep_pages || current == NULL)
        return;
    while (current->next) {
        PageBuffer *old = current->next;
        current->next = old->next;
        old->next = reader->free;
        reader->free = old;
    }
}

/* Bytes [at, at + bytes) of the file, until the next call. */
static Status file_window(Ctx *ctx, PageReader *reader, uint64_t at, size_t bytes, const char **out)
{
    Status st = OK;
    PageWindow *window = &reader->window;
    void *memory;

    if (at < window->at || at + bytes > window->at + window->count) {
        size_t want = MIN(MAX(bytes, reader->ahead), reader->end - at);
        if (want > window->capacity) {
            TRY(scope_alloc_data(ctx, reader->scope, want + PACKED_PADDING, &memory));
            window->bytes = memory;
            window->capacity = want;
        }
        window->count = 0;
        TRY(file_read(ctx, reader->file->file, window->bytes, want, at));
        memset(window->bytes + want, 0, PACKED_PADDING); /* PARQUET-2 */
        window->at = at;
        window->count = want;
        reader->ahead = MIN(reader->ahead, WINDOW_BYTES);
    }
    *out = window->bytes + (at - window->at);
done:
    return st;
}

/* ---- headers ---- */

/* Of a data page, or of a dictionary, which has the first two fields alike. */
static void read_data_header(ThriftReader *in, bool has_levels, PageHeader *page)
{
    ThriftField field = {0};

    while (thrift_next(in, &field)) {
        switch (field.id) {
        case 1: page->values_count = (uint32_t)thrift_int(in, &field); break;
        case 2: page->encoding = (uint8_t)thrift_int(in, &field); break;
        case 3:
            if (has_levels)
                page->levels_encoding = (uint8_t)thrift_int(in, &field);
            else
                thrift_skip(in, &field);
            break;
        default: thrift_skip(in, &field);
        }
    }
}

static void read_data_header_v2(ThriftReader *in, PageHeader *page)
{
    ThriftField field = {0};

    while (thrift_next(in, &field)) {
        switch (field.id) {
        case 1: page->values_count = (uint32_t)thrift_int(in, &field); break;
        case 4: page->encoding = (uint8_t)thrift_int(in, &field); break;
        case 5: page->definition_bytes = (uint32_t)thrift_int(in, &field); break;
        case 6: page->repetition_bytes = (uint32_t)thrift_int(in, &field); break;
        case 7: page->is_compressed = thrift_bool(in, &field); break;
        default: thrift_skip(in, &field);
        }
    }
}

static bool parse_header(ThriftReader *in, PageHeader *page)
{
    ThriftField field = {0};

    *page = (PageHeader){.type = 255, .levels_encoding = ENCODING_RLE, .is_compressed = true};
    while (thrift_next(in, &field)) {
        switch (field.id) {
        case 1: page->type = (uint8_t)thrift_int(in, &field); break;
        case 2: page->plain_bytes = (uint32_t)thrift_int(in, &field); break;
        case 3: page->bytes = (uint32_t)thrift_int(in, &field); break;
        case 4:
            page->crc = (uint32_t)thrift_int(in, &field);
            page->has_crc = true;
            break;
        case 5:
        case 7:
            if (field.type == THRIFT_STRUCT)
                read_data_header(in, field.id == 5, page);
            else
                thrift_skip(in, &field);
            break;
        case 8:
            if (field.type == THRIFT_STRUCT)
                read_data_header_v2(in, page);
            else
                thrift_skip(in, &field);
            break;
        default: thrift_skip(in, &field);
        }
    }
    page->header_bytes = (uint32_t)(in->at - in->start);
    return !in->bad && page->plain_bytes <= INT32_MAX && page->bytes <= INT32_MAX &&
           page->values_count <= INT32_MAX;
}

/* Our writer gives all data pages of a chunk one encoding. The footer lists it beside RLE, for the
   levels, and PLAIN, for a dictionary. */
static bool is_chunk_encoding(const Chunk *chunk, uint8_t encoding)
{
    uint32_t listed = chunk->encodings & ~(1u << ENCODING_RLE);

    if (listed & 1u << ENCODING_RLE_DICTIONARY)
        return encoding == ENCODING_RLE_DICTIONARY;
    return encoding < 16 && listed == 1u << encoding;
}

/* A page's CRC leaves out its header. In a table's file, the header must agree with the footer and
   the page index, which have a checksum. */
static bool matches_page_index(const PageReader *reader, const PageHeader *page)
{
    const ParquetPages *pages = reader->chunk->pages;

    if (!reader->file->trusted || !pages || pages->count == 0 || reader->leaf->repeat_level)
        return true;
    if (reader->page_at < pages->offsets[0])
        return page->has_crc && page->type == PAGE_DICTIONARY;

    uint32_t low = 0;
    for (uint32_t high = pages->count; high - low > 1;) {
        uint32_t middle = low + (high - low) / 2;
        if (pages->offsets[middle] <= reader->page_at)
            low = middle;
        else
            high = middle;
    }
    return page->has_crc && page->type == PAGE_DATA && pages->offsets[low] == reader->page_at &&
           page->values_count == pages->first_rows[low + 1] - pages->first_rows[low] &&
           is_chunk_encoding(reader->chunk, page->encoding);
}

/* The header at reader->page_at. Its length is not known before: more is read until it is whole. */
static Status read_header(Ctx *ctx, PageReader *reader, PageHeader *page)
{
    Status st = OK;
    ThriftReader in;
    const char *bytes;

    for (size_t want = HEADER_BYTES;; want *= 8) {
        size_t there = MIN(reader->end - reader->page_at, (uint64_t)want);
        TRY(file_window(ctx, reader, reader->page_at, there, &bytes));
        thrift_read(&in, str_make(bytes, there));
        if (parse_header(&in, page))
            break;
        if (!in.truncated || there < want || want > HEADER_BYTES_MAX)
            return damaged(ctx, reader, "a page's header makes no sense");
    }
    /* PARQUET-1 */
    if (page->bytes > reader->end - reader->page_at - page->header_bytes)
        return damaged(ctx, reader, "a page passes the end of its column");
    if (!matches_page_index(reader, page))
        return damaged(ctx, reader, "a page's header differs from the page index");
done:
    return st;
}

/* ---- bytes ---- */

/* The page's bytes, decompressed; what `plain` of them at the start is never compressed. */
static Status load_page(Ctx *ctx, PageReader *reader, const PageHeader *page, uint32_t plain,
                        Str *out)
{
    Status st = OK;
    const char *bytes;
    char *to;
    int codec = page->is_compressed ? (uint8_t)reader->chunk->codec : CODEC_UNCOMPRESSED;

    TRY(file_window(ctx, reader, reader->page_at + page->header_bytes, page->bytes, &bytes));
    if (page->has_crc && crc32_of(0, bytes, page->bytes) != page->crc)
        return damaged(ctx, reader, "a page's checksum differs");

    if (plain > page->bytes || plain > page->plain_bytes)
        return damaged(ctx, reader, "a page's levels are longer than the page");
    /* Numbers are copied out of the page at once, so the window will do. */
    if (codec == CODEC_UNCOMPRESSED && !leaf_has_views(reader->leaf)) {
        *out = str_make(bytes, page->bytes);
        goto done;
    }
    TRY(take_buffer(ctx, reader, page->plain_bytes, &to));
    memcpy(to, bytes, plain);
    if (page->bytes > plain || page->plain_bytes > plain) {
        st = codec_decompress(ctx, codec, str_make(bytes + plain, page->bytes - plain), to + plain,
                              page->plain_bytes - plain);
        if (st != OK)
            return page_error(ctx, reader, st);
    }
    *out = str_make(to, page->plain_bytes);
done:
    return st;
}

/* Cuts the levels of version 1 off: a length, then runs. */
static bool cut_levels(Str *bytes, uint32_t width, RleReader *out)
{
    const uint8_t *at = (const uint8_t *)bytes->ptr;

    if (width == 0)
        return true;
    if (bytes->len < 4 || load_u32(at) > bytes->len - 4)
        return false;
    size_t length = load_u32(at);
    rle_read_init(out, at + 4, at + 4 + length, width);
    *bytes = str_make(bytes->ptr + 4 + length, bytes->len - 4 - length);
    return true;
}

static Status begin_page(Ctx *ctx, PageReader *reader, const PageHeader *page)
{
    Status st = OK;
    const Leaf *leaf = reader->leaf;
    uint32_t width = bits_width(leaf->value_level);
    bool supported = true;
    bool holds = true;
    uint64_t levels = (uint64_t)page->definition_bytes + page->repetition_bytes;
    Str bytes;

    if (levels > page->bytes)
        return damaged(ctx, reader, "a page's levels are longer than the page");
    TRY(load_page(ctx, reader, page, (uint32_t)levels, &bytes));
    if (page->type == PAGE_DATA_V2) {
        const uint8_t *at = (const uint8_t *)bytes.ptr;
        rle_read_init(&reader->repetitions, at, at + page->repetition_bytes,
                      bits_width(leaf->repeat_level));
        rle_read_init(&reader->definitions, at + page->repetition_bytes, at + levels, width);
        bytes = str_make(bytes.ptr + levels, bytes.len - levels);
    } else {
        if (page->levels_encoding != ENCODING_RLE && width)
            FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "levels packed in the old way are not supported");
        holds = cut_levels(&bytes, bits_width(leaf->repeat_level), &reader->repetitions) &&
                cut_levels(&bytes, width, &reader->definitions);
    }
    if (holds)
        holds = values_begin(&reader->values, leaf, (Encoding)page->encoding, bytes, &supported);
    if (!supported)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "encoding %d of Parquet is not supported for this type",
             page->encoding);
    if (!holds)
        return damaged(ctx, reader, "a page's values make no sense");
    reader->values_left = page->values_count;
done:
    return st == OK ? st : page_error(ctx, reader, st);
}

/* ---- the dictionary ---- */

/* Values and, after them, one that is NULL. */
static Status decode_dictionary(Ctx *ctx, PageReader *reader, const PageHeader *page, Str bytes)
{
    Status st = OK;
    const Leaf *leaf = reader->leaf;
    uint32_t count = page->values_count;
    ValueReader values = {.check_text = reader->values.check_text};
    size_t size = phys_size[type_phys(leaf->type)];
    size_t least = leaf->physical == PHYSICAL_BYTES ? 4 : leaf->width;
    void *raw, *out, *validity;
    bool supported;

    /* Said before any memory is taken for them. */
    if (count > bytes.len / least || leaf->physical == PHYSICAL_BOOLEAN)
        return damaged(ctx, reader, "the dictionary ends too early");
    values_begin(&values, leaf, ENCODING_PLAIN, bytes, &supported);
    TRY(scope_alloc_data(ctx, reader->scope, ((size_t)count + 1) * leaf_value_bytes(leaf), &raw));
    TRY(scope_alloc_data(ctx, reader->keep, (count + 1) * size, &out));
    TRY(scope_alloc_data(ctx, reader->keep, bitmap_words(count + 1) * sizeof(uint64_t), &validity));
    TRY(values_read(ctx, reader->scope, &values, count, raw));
    TRY(values_convert(ctx, reader->keep, leaf, raw, count, out));
    memset((char *)out + count * size, 0, size);
    memset(validity, 0xff, bitmap_words(count + 1) * sizeof(uint64_t));
    bitmap_clear(validity, count);
    reader->dictionary = (ParquetDictionary){.count = count,
                                             .values = {.type = leaf->type,
                                                        .phys = (uint8_t)type_phys(leaf->type),
                                                        .validity = validity,
                                                        .values = out}};
done:
    return st == OK ? st : page_error(ctx, reader, st);
}

static Status load_dictionary(Ctx *ctx, PageReader *reader, const PageHeader *page)
{
    Status st = OK;
    bool keep = reader->keep_pages;
    Str bytes;

    /* Views into it live as long as the reader: the page is taken out of the turn of buffers. */
    reader->keep_pages = true;
    TRY(load_page(ctx, reader, page, 0, &bytes));
    TRY(decode_dictionary(ctx, reader, page, bytes));
    reader->has_dictionary = true;
done:
    if (leaf_has_views(reader->leaf) && reader->used && st == OK)
        reader->used = reader->used->next;
    reader->keep_pages = keep;
    return st;
}

Status pages_dictionary(Ctx *ctx, PageReader *reader)
{
    Status st = OK;
    const ParquetPages *pages = reader->chunk->pages;
    PageReader before = *reader;
    PageHeader page;

    if (reader->has_dictionary || reader->chunk->bytes == 0 || reader->leaf->nested ||
        reader->leaf->physical == PHYSICAL_BOOLEAN)
        return OK;
    /* The current page may lie in the window. */
    reader->window = (PageWindow){0};
    reader->page_at = reader->chunk->offset;
    if (pages && pages->count && pages->offsets[0] > reader->page_at)
        reader->ahead = pages->offsets[0] - reader->page_at;
    TRY(read_header(ctx, reader, &page));
    if (page.type == PAGE_DICTIONARY)
        TRY(load_dictionary(ctx, reader, &page));
    else /* pages of NULLs alone do without */
        TRY(decode_dictionary(ctx, reader, &(PageHeader){0}, STR("")));
    reader->has_dictionary = true;
done:
    reader->window = before.window;
    reader->page_at = before.page_at;
    reader->ahead = before.ahead;
    return st;
}

Status pages_next(Ctx *ctx, PageReader *reader, uint32_t skip, uint32_t *skipped)
{
    Status st = OK;
    PageHeader page;

    ASSERT(reader->values_left == 0);
    *skipped = 0;
    for (;;) {
        if (reader->at >= reader->end)
            return damaged(ctx, reader, "a column ends before its last row");
        reader->page_at = reader->at;
        TRY(read_header(ctx, reader, &page));
        reader->at += page.header_bytes + page.bytes;
        if (page.type == PAGE_DICTIONARY) {
            if (!reader->has_dictionary)
                TRY(load_dictionary(ctx, reader, &page));
        } else if (page.type == PAGE_DATA || page.type == PAGE_DATA_V2) {
            if (page.values_count == 0)
                continue;
            if (page.values_count > skip - *skipped)
                break;
            *skipped += page.values_count;
            if (*skipped == skip && skip)
                goto done;
        }
    }
    if (!leaf_has_views(reader->leaf))
        pages_recycle(reader);
    TRY(begin_page(ctx, reader, &page));
    if (values_are_codes(&reader->values))
        TRY(pages_dictionary(ctx, reader));
done:
    return st;
}
