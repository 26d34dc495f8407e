// SPDX-License-Identifier: Apache-2.0
//
// Columns as vectors: rows are appended page by page, as codes as long as all pages are coded by
// the dictionary, else as values. A page's values lie dense; where there are NULLs they are spread
// over the rows from the back. Lists are put together in list.c. Any thread, each with its own
// reader.
#include "storage/parquet/column.h"

#include "storage/parquet/convert.h"
#include "storage/parquet/nested.h"

#define CONVERT_VALUES     512
#define SKIP_ROWS          2048
/* The windows of all columns of a scan should fit the processor's cache. */
#define CURSOR_AHEAD_BYTES ((size_t)64 << 10)

Status output_begin(Ctx *ctx, Scope *scope, SqlType type, uint32_t rows, ColumnOutput *out)
{
    Status st = OK;
    void *validity;

    *out = (ColumnOutput){.scope = scope, .type = type, .rows = rows};
    out->size = phys_size[type_phys(type)];
    size_t bytes = (bitmap_words(rows) + 1) * sizeof(uint64_t);
    TRY(scope_alloc_data(ctx, scope, bytes, &validity));
    memset(validity, 0, bytes);
    out->validity = validity;
done:
    return st;
}

#define SPREAD(T)                                                 \
    do {                                                          \
        T *to = values;                                           \
        while (dense > 0 && row > dense) {                        \
            row--;                                                \
            to[row] = to[dense - 1];                              \
            dense -= (uint32_t)bitmap_get(validity, first + row); \
        }                                                         \
    } while (0)

typedef struct Bytes16 {
    uint64_t words[2];
} Bytes16;
typedef struct Bytes32 {
    uint64_t words[4];
} Bytes32;

/* Moves `dense` values at the start to the rows that are valid. A NULL row gets a neighbour's
   bytes, so there is no branch; those before the first value get zeros. */
static void spread_values(void *values, size_t size, const uint64_t *validity, uint32_t first,
                          uint32_t rows, uint32_t dense)
{
    uint32_t row = rows;

    switch (size) {
    case 1: SPREAD(uint8_t); break;
    case 2: SPREAD(uint16_t); break;
    case 4: SPREAD(uint32_t); break;
    case 8: SPREAD(uint64_t); break;
    case 16: SPREAD(Bytes16); break;
    default: SPREAD(Bytes32); break;
    }
    if (dense == 0)
        memset(values, 0, size * row);
}

static void spread_codes(uint32_t *codes, const uint64_t *validity, uint32_t first, uint32_t rows,
                         uint32_t dense, uint32_t null_code)
{
    for (uint32_t row = rows; row-- > 0;)
        codes[row] = bitmap_get(validity, first + row) ? codes[--dense] : null_code;
}

#define GATHER(T)                                       \
    do {                                                \
        for (uint32_t i = 0; i < count; i++)            \
            ((T *)to)[i] = ((const T *)from)[codes[i]]; \
    } while (0)

/* Dictionary values by code. */
static void gather_values(const void *from, size_t size, const uint32_t *codes, uint32_t count,
                          void *to)
{
    switch (size) {
    case 1: GATHER(uint8_t); break;
    case 2: GATHER(uint16_t); break;
    case 4: GATHER(uint32_t); break;
    case 8: GATHER(uint64_t); break;
    case 16: GATHER(Bytes16); break;
    default: GATHER(Bytes32); break;
    }
}

Status column_read_values(Ctx *ctx, Scope *scope, PageReader *pages, uint32_t count, void *out)
{
    Status st = OK;
    const Leaf *leaf = pages->leaf;
    ValueReader *values = &pages->values;
    size_t size = phys_size[type_phys(leaf->type)];
    alignas(16) char raw[CONVERT_VALUES * VALUE_BYTES_MAX];

    if (values_are_codes(values)) {
        for (uint32_t done = 0; done < count;) {
            uint32_t now = MIN(count - done, (uint32_t)CONVERT_VALUES);
            TRY(values_read_codes(ctx, values, now, pages->dictionary.count, (void *)raw));
            gather_values(pages->dictionary.values.values, size, (void *)raw, now,
                          (char *)out + done * size);
            done += now;
        }
    } else if (leaf->form == FORM_SAME || leaf->form == FORM_FIXED || values_in_place(leaf)) {
        TRY(values_read(ctx, scope, values, count, out));
        if (values_in_place(leaf))
            TRY(values_convert(ctx, scope, leaf, out, count, out));
    } else {
        for (uint32_t done = 0; done < count;) {
            uint32_t now = MIN(count - done, (uint32_t)CONVERT_VALUES);
            TRY(values_read(ctx, scope, values, now, raw));
            TRY(values_convert(ctx, scope, leaf, raw, now, (char *)out + done * size));
            done += now;
        }
    }
done:
    return st == OK ? st : page_error(ctx, pages, st);
}

/* The codes so far become values: a page is not coded. */
static Status output_flatten(Ctx *ctx, PageReader *pages, ColumnOutput *out)
{
    Status st = OK;
    void *values;

    TRY(scope_alloc_data(ctx, out->scope, out->rows * out->size, &values));
    out->values = values;
    if (out->codes)
        gather_values(pages->dictionary.values.values, out->size, out->codes, out->done, values);
    out->codes = NULL;
done:
    return st;
}

/* Levels of `rows` rows into the validity; *dense is how many have a value. */
static Status read_validity(Ctx *ctx, PageReader *pages, ColumnOutput *out, uint32_t rows,
                            uint32_t *dense)
{
    *dense = rows;
    if (pages->leaf->value_level == 0)
        return OK;
    if (!rle_read_bits(&pages->definitions, rows, out->validity, out->done, dense))
        return page_error(ctx, pages,
                          error_raise(ctx, E_DATA_CORRUPTED, "the levels end too early"));
    return OK;
}

static Status append_page(Ctx *ctx, PageReader *pages, ColumnOutput *out, uint32_t rows)
{
    Status st = OK;
    uint32_t dense;
    void *codes;

    bool coded = values_are_codes(&pages->values);
    if (out->done == 0 && coded && out->codes == NULL) {
        TRY(scope_alloc_data(ctx, out->scope, out->rows * sizeof(uint32_t), &codes));
        out->codes = codes;
    }
    if (out->values == NULL && (!coded || out->codes == NULL))
        TRY(output_flatten(ctx, pages, out));
    TRY(read_validity(ctx, pages, out, rows, &dense));
    if (out->codes) {
        uint32_t *to = out->codes + out->done;
        uint32_t count = pages->dictionary.count;
        st = values_read_codes(ctx, &pages->values, dense, count, to);
        if (st != OK)
            return page_error(ctx, pages, st);
        if (dense < rows)
            spread_codes(to, out->validity, out->done, rows, dense, count);
    } else {
        char *to = (char *)out->values + out->done * out->size;
        TRY(column_read_values(ctx, out->scope, pages, dense, to));
        if (dense < rows)
            spread_values(to, out->size, out->validity, out->done, rows, dense);
    }
    out->has_nulls |= dense < rows;
    out->done += rows;
done:
    return st;
}

Status column_append(Ctx *ctx, PageReader *pages, ColumnOutput *out, uint32_t rows)
{
    Status st = OK;
    uint32_t skipped;

    ASSERT(rows <= out->rows - out->done);
    if (pages->leaf->is_list || pages->nested)
        return column_append_lists(ctx, pages, out, rows);
    while (rows) {
        if (pages->values_left == 0)
            TRY(pages_next(ctx, pages, 0, &skipped));
        uint32_t now = MIN(rows, pages->values_left);
        TRY(append_page(ctx, pages, out, now));
        pages->values_left -= now;
        rows -= now;
    }
done:
    return st;
}

/* Rows of the current page. */
static Status skip_in_page(Ctx *ctx, Scope *scratch, PageReader *pages, uint32_t rows)
{
    Status st = OK;
    uint64_t validity[SKIP_ROWS / 64 + 1];

    while (rows) {
        uint32_t now = MIN(rows, (uint32_t)SKIP_ROWS);
        ColumnOutput out = {.validity = validity};
        uint32_t dense;
        memset(validity, 0, sizeof validity);
        TRY(read_validity(ctx, pages, &out, now, &dense));
        st = values_skip(ctx, scratch, &pages->values, dense);
        if (st != OK)
            return page_error(ctx, pages, st);
        pages->values_left -= now;
        rows -= now;
    }
done:
    return st;
}

Status column_skip(Ctx *ctx, Scope *scratch, PageReader *pages, uint32_t rows)
{
    Status st = OK;
    uint32_t skipped;

    if (pages->leaf->is_list || pages->nested)
        return column_skip_lists(ctx, scratch, pages, rows);
    while (rows) {
        if (pages->values_left == 0) {
            TRY(pages_next(ctx, pages, rows, &skipped));
            rows -= skipped;
        }
        uint32_t now = MIN(rows, pages->values_left);
        TRY(skip_in_page(ctx, scratch, pages, now));
        rows -= now;
    }
done:
    return st;
}

void output_end(const PageReader *pages, ColumnOutput *out, Vector *vector)
{
    ASSERT(out->done == out->rows);
    *vector = (Vector){.type = out->type, .phys = (uint8_t)type_phys(out->type)};
    if (out->codes) {
        vector->form = VECTOR_DICT;
        vector->indexes = out->codes;
        vector->values = pages->dictionary.values.values;
        vector->validity = out->has_nulls ? pages->dictionary.values.validity : NULL;
    } else {
        vector->values = out->values;
        vector->validity = out->has_nulls ? out->validity : NULL;
    }
}

static Status open_column(Ctx *ctx, Scope *scope, const ParquetFile *file, uint32_t group,
                          uint32_t column, PageReader *out)
{
    Status st = pages_open(ctx, scope, file, group, column, out);

    return st == OK && out->leaf->nested
               ? nested_open(ctx, scope, file, group, column, &out->nested)
               : st;
}

/* ---- ranges ---- */

/* The page that row `row` of the group lies in. */
static uint32_t find_page(const ParquetPages *pages, uint32_t row)
{
    uint32_t low = 0;
    uint32_t high = pages->count;

    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        if (pages->first_rows[middle] <= row)
            low = middle;
        else
            high = middle;
    }
    return low;
}

/* Makes `row`, not before *at, the next one; `last` is the last row of its run. */
static Status seek(Ctx *ctx, Scope *scratch, PageReader *reader, uint32_t *at, uint32_t row,
                   uint32_t last)
{
    Status st = OK;
    const ParquetPages *pages = reader->chunk->pages;

    if (pages && pages->count && !reader->leaf->is_list && row >= *at + reader->values_left) {
        uint32_t page = find_page(pages, row);
        uint32_t last_page = find_page(pages, last);
        /* The first page is reached by way of the dictionary. */
        if (page > 0) {
            reader->at = pages->offsets[page];
            reader->values_left = 0;
            *at = pages->first_rows[page];
        }
        reader->ahead = pages->offsets[last_page] + pages->bytes[last_page] - reader->at;
    }
    TRY(column_skip(ctx, scratch, reader, row - *at));
    *at = row;
done:
    return st;
}

static Status read_rows(Ctx *ctx, Scope *scratch, PageReader *reader, const ParquetRange *range,
                        ColumnOutput *out)
{
    Status st = OK;
    uint32_t at = 0;

    for (uint32_t i = 0; i < range->rows_count;) {
        uint32_t count = 1;
        while (i + count < range->rows_count && range->rows[i + count] == range->rows[i] + count)
            count++;
        ASSERT(range->rows[i] >= at);
        TRY(seek(ctx, scratch, reader, &at, range->rows[i], range->rows[i] + count - 1));
        TRY(column_append(ctx, reader, out, count));
        at += count;
        i += count;
    }
done:
    return st;
}

Status parquet_read(Ctx *ctx, Scope *scope, const ParquetFile *file, const ParquetRange *range,
                    Vector *out)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "parquet read");
    const Leaf *leaf = &file->leaves[range->column];
    uint32_t group_rows = file->info.groups[range->group].rows_count;
    PageReader reader;
    ColumnOutput output;
    uint32_t at = 0;

    ASSERT(range->rows ||
           (range->first_row <= group_rows && range->rows_count <= group_rows - range->first_row));
    /* What strings point into stays; pages of numbers go when they have been read. */
    bool keep = leaf_has_views(leaf) && !leaf->is_list;
    TRY(open_column(ctx, keep ? scope : scratch, file, range->group, range->column, &reader));
    reader.keep_pages = keep;
    reader.keep = scope;
    if (range->dictionary) {
        reader.dictionary = *range->dictionary;
        reader.has_dictionary = true;
    }
    TRY(output_begin(ctx, scope, file->info.columns[range->column].type, range->rows_count,
                     &output));
    if (range->rows) {
        TRY(read_rows(ctx, scratch, &reader, range, &output));
    } else if (range->rows_count) {
        reader.ahead = range->rows_count == group_rows ? reader.chunk->bytes : reader.ahead;
        TRY(seek(ctx, scratch, &reader, &at, range->first_row,
                 range->first_row + range->rows_count - 1));
        TRY(column_append(ctx, &reader, &output, range->rows_count));
    }
    output_end(&reader, &output, out);
done:
    scope_close(scratch);
    return st;
}

Status parquet_read_dictionary(Ctx *ctx, Scope *scope, const ParquetFile *file, uint32_t group,
                               uint32_t column, ParquetDictionary *out)
{
    Status st = OK;
    PageReader reader;

    TRY(pages_open(ctx, scope, file, group, column, &reader));
    TRY(pages_dictionary(ctx, &reader));
    *out = reader.dictionary;
done:
    return st;
}

/* ---- cursors ---- */

struct ParquetCursor {
    Scope *batch; /* what the last read gave */
    SqlType type;
    uint32_t row;     /* the next one of the reader */
    uint32_t skipped; /* rows to step over before the next read: whole pages, at best */
    PageReader reader;
};

Status parquet_cursor_open(Ctx *ctx, Scope *scope, const ParquetFile *file, uint32_t group,
                           uint32_t column, ParquetCursor **out)
{
    ParquetCursor *cursor = scope_new(scope, ParquetCursor);

    cursor->batch = scope_open(scope, "parquet batch");
    cursor->type = file->info.columns[column].type;
    *out = cursor;
    return open_column(ctx, scope, file, group, column, &cursor->reader);
}

Status parquet_cursor_read(Ctx *ctx, ParquetCursor *cursor, uint32_t rows, Vector *out)
{
    Status st = OK;
    ColumnOutput output;

    scope_reset(cursor->batch);
    pages_recycle(&cursor->reader);
    uint32_t first = cursor->row + cursor->skipped;
    /* The first read may be the only one, and after a jump more jumps are likely. */
    if (rows && (cursor->skipped || first == 0))
        TRY(seek(ctx, cursor->batch, &cursor->reader, &cursor->row, first, first + rows - 1));
    else
        cursor->reader.ahead = CURSOR_AHEAD_BYTES;
    cursor->skipped = first - cursor->row;
    cursor->row += rows;
    TRY(output_begin(ctx, cursor->batch, cursor->type, rows, &output));
    TRY(column_append(ctx, &cursor->reader, &output, rows));
    output_end(&cursor->reader, &output, out);
done:
    return st;
}

void parquet_cursor_skip(ParquetCursor *cursor, uint32_t rows)
{
    cursor->skipped += rows;
}
