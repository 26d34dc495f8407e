// SPDX-License-Identifier: Apache-2.0
//
// Writing: batches are taken apart into columns, pages and values that are not NULL; a full row
// group is encoded column by column (row_group.c); the page index and the metadata come last. See
// parquet.h for the contract.
#include "storage/parquet/writer_int.h"

#include "base/crc32.h"
#include "storage/parquet/convert.h"
#include "types/array.h"
#include "types/decimal/scaled.h"
#include "types/vector_gather.h"

#define FLUSH_BYTES      ((size_t)1 << 20)
#define UNBUFFERED_BYTES ((size_t)128 << 10) /* copying so many costs more than a system call */
#define STRINGS_BYTES    ((size_t)64 << 10)
#define TAKE_VALUES      256

/* A row group of a file for others ends early when it is as large as this. */
#define GROUP_BYTES_MAX ((size_t)256 << 20)
/* Rows beyond this size are taken so many at a time. */
#define LARGE_ROW_BYTES ((size_t)64 << 10)
#define LARGE_ROWS      16

static void describe_columns(ParquetWriter *writer)
{
    ParquetWriterOptions *options = &writer->options;
    ParquetColumn *columns = scope_new_array(writer->scope, ParquetColumn, options->columns_count);
    StrBuf types, names;

    strbuf_init(&types);
    strbuf_init(&names);
    writer->had_no_codes = scope_new_array(writer->scope, bool, options->columns_count);
    writer->leaves = scope_new_array(writer->scope, Leaf, options->columns_count);
    for (uint32_t i = 0; i < options->columns_count; i++) {
        SqlType type = options->columns[i].type;
        columns[i] = options->columns[i];
        columns[i].name = str_copy(writer->scope, columns[i].name);
        Leaf *leaf = &writer->leaves[i];
        leaf_from_type(type, options->lossless, leaf);
        leaf->list_level = leaf->is_list && !columns[i].not_null;
        leaf->value_level = leaf->is_list ? leaf->list_level + 2 : !columns[i].not_null;
        strbuf_printf(&types, "%s%u %d", i ? " " : "", type.oid, type.typmod);
        strbuf_printf(&names, "%zu ", columns[i].name.len);
        strbuf_append_str(&names, columns[i].name);
    }
    options->columns = columns;
    parquet_writer_set(writer, STR(PARQUET_TYPES_KEY), strbuf_str(&types));
    if (!options->lossless)
        parquet_writer_set(writer, STR(PARQUET_NAMES_KEY), strbuf_str(&names));
    strbuf_free(&types);
    strbuf_free(&names);
}

static void free_buffers(void *arg)
{
    ParquetWriter *writer = arg;

    strbuf_free(&writer->out);
}

Status parquet_writer_open(Ctx *ctx UNUSED, Scope *scope, File *file,
                           const ParquetWriterOptions *options, ParquetWriter **out)
{
    ParquetWriter *writer = scope_new(scope, ParquetWriter);

    ASSERT(options->sorted_columns <= options->columns_count);
    writer->file = file;
    writer->scope = scope;
    writer->options = *options;
    if (options->group_rows == 0)
        writer->options.group_rows = PARQUET_GROUP_ROWS;
    if (options->page_rows == 0)
        writer->options.page_rows = PARQUET_PAGE_ROWS;
    scope_defer(scope, free_buffers, writer);
    describe_columns(writer);
    row_groups_open(writer);
    strbuf_append_c(&writer->out, PARQUET_MAGIC);
    *out = writer;
    return OK;
}

void parquet_writer_set(ParquetWriter *writer, Str key, Str value)
{
    ParquetPair pair = {str_copy(writer->scope, key), str_copy(writer->scope, value)};

    array_push(writer->scope, &writer->pairs, pair);
}

static Status write_bytes(Ctx *ctx, ParquetWriter *writer, Str bytes)
{
    if (writer->options.lossless)
        checksums_add(writer, bytes);
    Status st = file_write(ctx, writer->file, bytes.ptr, bytes.len, writer->at);
    writer->at += bytes.len;
    return st;
}

static Status flush(Ctx *ctx, ParquetWriter *writer)
{
    Status st = writer->out.len ? write_bytes(ctx, writer, strbuf_str(&writer->out)) : OK;

    strbuf_clear(&writer->out);
    return st;
}

Status writer_append(Ctx *ctx, ParquetWriter *writer, Str bytes)
{
    Status st = OK;

    if (bytes.len >= UNBUFFERED_BYTES || writer->out.len + bytes.len > FLUSH_BYTES)
        TRY(flush(ctx, writer));
    if (bytes.len >= UNBUFFERED_BYTES)
        TRY(write_bytes(ctx, writer, bytes));
    else
        strbuf_append_str(&writer->out, bytes);
done:
    return st;
}

/* ---- gathering ---- */

static inline Status copy_string(Ctx *ctx, ParquetWriter *writer, StrView *view)
{
    Status st = OK;
    void *memory;

    if (view->len <= STRVIEW_INLINE_MAX)
        return OK;
    if (view->len > writer->strings_left) {
        size_t bytes = MAX((size_t)view->len, STRINGS_BYTES);
        TRY(scope_alloc_data(ctx, writer->group.scope, bytes, &memory));
        writer->strings = memory;
        writer->strings_left = bytes;
    }
    copy_bytes(writer->strings, view->ptr, view->len);
    view->ptr = writer->strings;
    writer->strings += view->len;
    writer->strings_left -= view->len;
done:
    return st;
}

static Status copy_strings(Ctx *ctx, ParquetWriter *writer, StrView *views, uint32_t count)
{
    Status st = OK;

    for (StrView *view = views; view < views + count; view++) {
        if (view->len > STRVIEW_INLINE_MAX)
            TRY(copy_string(ctx, writer, view));
    }
done:
    return st;
}

static Status take_texts(Ctx *ctx, ParquetWriter *writer, const Vector *v, const uint32_t *rows,
                         uint32_t count, StrView *out)
{
    Status st = OK;
    TypeOutput print = type_output_function(v->type);
    StrBuf text;

    strbuf_init(&text);
    for (uint32_t i = 0; i < count; i++) {
        strbuf_clear(&text);
        print(&text, v->type, v, rows[i], NULL);
        out[i] = strview_make(text.ptr, text.len);
        TRY(copy_string(ctx, writer, &out[i]));
    }
done:
    strbuf_free(&text);
    return st;
}

static Status refuse_value(Ctx *ctx, ParquetWriter *writer, uint32_t column)
{
    const ParquetColumn *description = &writer->options.columns[column];
    char *type = type_format(writer->group.scope, description->type);
    Status st = error_raise(ctx, E_NUMERIC_OUT_OF_RANGE,
                            "a value of column \"%.*s\" cannot be written as Parquet's %s",
                            (int)description->name.len, description->name.ptr, type);

    error_hint(ctx, "Cast the column to text.");
    return st;
}

#define PICK(T)                                              \
    do {                                                     \
        for (uint32_t i = 0; i < count; i++)                 \
            ((T *)dense)[i] = ((const T *)v->values)[at[i]]; \
    } while (0)

typedef struct Bytes16 {
    uint64_t words[2];
} Bytes16;

/* Values at these positions of v->values, one after the other. */
static void pick_values(const Vector *v, const uint32_t *at, uint32_t count, void *dense)
{
    switch (phys_size[v->phys]) {
    case 1: PICK(uint8_t); break;
    case 2: PICK(uint16_t); break;
    case 4: PICK(uint32_t); break;
    case 8: PICK(uint64_t); break;
    default: PICK(Bytes16); break; /* wider ones are written as text */
    }
}

/* Room for `count` more values. */
static Status reserve_values(Ctx *ctx, ParquetWriter *writer, const Leaf *leaf, PageValues *page,
                             uint32_t count)
{
    Status st = OK;
    size_t size = leaf_value_bytes(leaf);
    void *grown;

    if (count <= page->capacity - page->count)
        return OK;
    if (count > UINT32_MAX / 2 - page->count)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "a page of a Parquet file has too many values");
    uint32_t capacity = MAX(page->capacity * 2, page->count + count);
    TRY(scope_alloc_data(ctx, writer->group.scope, capacity * size, &grown));
    if (page->count)
        memcpy(grown, page->values, page->count * size);
    page->values = grown;
    page->capacity = capacity;
done:
    return st;
}

/* Appends the values of these rows, of which none is NULL and at most TAKE_VALUES there are. */
static Status put_values(Ctx *ctx, ParquetWriter *writer, uint32_t column, const Vector *v,
                         const uint32_t *rows, uint32_t count, PageValues *page)
{
    Status st = OK;
    const Leaf *leaf = &writer->leaves[column];
    char *to = (char *)page->values + (size_t)page->count * leaf_value_bytes(leaf);
    uint32_t at[TAKE_VALUES];
    alignas(16) char dense[TAKE_VALUES * sizeof(Bytes16)];

    if (leaf->form == FORM_TEXT) {
        TRY(take_texts(ctx, writer, v, rows, count, (StrView *)to));
    } else {
        for (uint32_t i = 0; v->form != VECTOR_FLAT && i < count; i++)
            at[i] = v->form == VECTOR_CONST ? 0 : v->indexes[rows[i]];
        pick_values(v, v->form == VECTOR_FLAT ? rows : at, count, dense);
        if (!values_to_file(leaf, dense, count, writer->options.lossless, to))
            return refuse_value(ctx, writer, column);
        if (leaf_has_views(leaf))
            TRY(copy_strings(ctx, writer, (StrView *)to, count));
    }
    page->count += count;
    writer->group.columns[column].count += count;
done:
    return st;
}

static Status refuse_null(Ctx *ctx, const ParquetWriter *writer, uint32_t column)
{
    Str name = writer->options.columns[column].name;

    return error_raise(ctx, E_NOT_NULL_VIOLATION, "null value in column \"%.*s\" of a Parquet file",
                       (int)name.len, name.ptr);
}

/* Adds so many rows that are not NULL to the page's validity. */
static void mark_valid(PageValues *page, uint32_t rows)
{
    for (uint32_t count; rows; rows -= count, page->rows += count) {
        count = MIN(rows, 64 - page->rows % 64);
        page->validity[page->rows / 64] |= UINT64_MAX >> (64 - count) << page->rows % 64;
    }
}

/* Rows [first, first + rows) <= TAKE_VALUES of a vector into a page. */
static Status take_values(Ctx *ctx, ParquetWriter *writer, uint32_t column, const Vector *v,
                          uint32_t first, uint32_t rows, PageValues *page)
{
    uint32_t at[TAKE_VALUES];
    uint32_t count = 0;

    if (v->validity == NULL) {
        for (; count < rows; count++)
            at[count] = first + count;
        mark_valid(page, rows);
        return put_values(ctx, writer, column, v, at, count, page);
    }
    for (uint32_t i = 0; i < rows; i++) {
        bool valid = !vector_is_null(v, first + i);
        at[count] = first + i;
        count += valid;
        page->validity[(page->rows + i) >> 6] |= (uint64_t)valid << ((page->rows + i) & 63);
    }
    if (count < rows && writer->leaves[column].value_level == 0)
        return refuse_null(ctx, writer, column);
    page->rows += rows;
    return put_values(ctx, writer, column, v, at, count, page);
}

/* The elements of one array. */
static Status take_array(Ctx *ctx, ParquetWriter *writer, uint32_t column, Str bytes,
                         PageValues *page)
{
    Status st = OK;
    const Leaf *leaf = &writer->leaves[column];
    ArrayView array;
    Vector v;
    uint32_t rows[TAKE_VALUES];

    array_view(bytes, &array);
    if (array.dimensions > 1)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "arrays of more than one dimension cannot be written to Parquet files");
    if (array.dimensions == 1 && array.lower[0] != 1)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "arrays whose lower bound is not 1 cannot be written to Parquet files");
    if (array.count == 0) {
        ListEntry empty = {.definition = leaf->list_level};
        array_push(writer->group.scope, &page->entries, empty);
    }
    TRY(reserve_values(ctx, writer, leaf, page, array.count));
    for (uint32_t done = 0; done < array.count; done += TAKE_VALUES) {
        uint32_t count = 0;
        Scope *scratch = scope_open(writer->group.scope, "array");
        vector_init_flat(&v, scratch, leaf->type, TAKE_VALUES);
        for (uint32_t i = done; i < MIN(done + TAKE_VALUES, array.count); i++) {
            Datum element = array_get(&array, i);
            ListEntry entry = {.definition = leaf->value_level - element.is_null,
                               .repetition = i > 0};
            array_push(writer->group.scope, &page->entries, entry);
            rows[count] = count;
            if (!element.is_null)
                memcpy((char *)v.values + count++ * phys_size[v.phys], element.bytes,
                       phys_size[v.phys]);
        }
        st = put_values(ctx, writer, column, &v, rows, count, page);
        scope_close(scratch);
        TRY(st);
    }
done:
    return st;
}

static Status take_arrays(Ctx *ctx, ParquetWriter *writer, uint32_t column, const Vector *v,
                          uint32_t first, uint32_t rows, PageValues *page)
{
    Status st = OK;

    for (uint32_t row = first; row < first + rows; row++, page->rows++) {
        if (!vector_is_null(v, row)) {
            TRY(take_array(ctx, writer, column, strview_str(&vector_at(v, StrView, row)), page));
        } else if (writer->leaves[column].list_level) {
            array_push(writer->group.scope, &page->entries, (ListEntry){0});
        } else {
            return refuse_null(ctx, writer, column);
        }
    }
done:
    return st;
}

static Status allocate_values(Ctx *ctx, ParquetWriter *writer, uint32_t column, void **out)
{
    size_t bytes = writer->options.page_rows * (size_t)leaf_value_bytes(&writer->leaves[column]);

    return scope_alloc_data(ctx, writer->group.scope, bytes, out);
}

static Status add_page(Ctx *ctx, ParquetWriter *writer, uint32_t column)
{
    Status st = OK;
    const ColumnBuffer *buffer = &writer->group.columns[column];
    size_t words = bitmap_words(writer->options.page_rows);
    PageValues page = {0};
    void *validity;

    if (buffer->is_constant)
        page.values = buffer->pages.data[0].values;
    else
        TRY(allocate_values(ctx, writer, column, &page.values));
    TRY(scope_alloc_data(ctx, writer->group.scope, words * sizeof(uint64_t), &validity));
    memset(validity, 0, words * sizeof(uint64_t));
    page.validity = validity;
    array_push(writer->group.scope, &writer->group.columns[column].pages, page);
done:
    return st;
}

/* Keeps `is_constant` true for the rows of `v`, or gives the current page values of its own. */
static Status follow_constant(Ctx *ctx, ParquetWriter *writer, uint32_t column, const Vector *v)
{
    Status st = OK;
    const Leaf *leaf = &writer->leaves[column];
    ColumnBuffer *buffer = &writer->group.columns[column];
    PageValues *page = &array_last(&buffer->pages);
    const void *shared = buffer->pages.data[0].values;
    bool was_constant = buffer->is_constant;

    buffer->is_constant =
        v->form == VECTOR_CONST && !v->validity && leaf->form == FORM_SAME && !leaf->is_list &&
        !leaf_has_views(leaf) &&
        (writer->rows == 0 ||
         (was_constant && memcmp(shared, v->values, leaf_value_bytes(leaf)) == 0));
    if (was_constant && !buffer->is_constant && buffer->pages.count > 1) {
        TRY(allocate_values(ctx, writer, column, &page->values));
        memcpy(page->values, shared, (size_t)page->count * leaf_value_bytes(leaf));
    }
done:
    return st;
}

/* Rows [first, first + rows) of a vector without NULLs. The vector is flat, or the file has its
   values in the same form. */
static Status take_run(Ctx *ctx, ParquetWriter *writer, uint32_t column, const Vector *v,
                       uint32_t first, uint32_t rows, PageValues *page)
{
    Status st = OK;
    const Leaf *leaf = &writer->leaves[column];
    const ColumnBuffer *buffer = &writer->group.columns[column];
    char *to = (char *)page->values + (size_t)page->count * leaf_value_bytes(leaf);

    if (v->form == VECTOR_FLAT) {
        if (!values_to_file(leaf, (const char *)v->values + (size_t)first * phys_size[v->phys],
                            rows, writer->options.lossless, to))
            return refuse_value(ctx, writer, column);
    } else if (!buffer->is_constant || buffer->pages.count == 1) {
        vector_gather(v, first, rows, to);
    }
    if (leaf_has_views(leaf))
        TRY(copy_strings(ctx, writer, (StrView *)to, rows));
    mark_valid(page, rows);
    page->count += rows;
    writer->group.columns[column].count += rows;
done:
    return st;
}

/* True if the rows are consecutive keys of a table, which the page has taken as a run. */
static bool take_key_run(ParquetWriter *writer, const Vector *v, uint32_t first, uint32_t rows,
                         PageValues *page)
{
    if (v->form != VECTOR_FLAT || v->validity ||
        !key_run_extend(page, (const StrView *)v->values + first, rows)) {
        key_run_expand(page);
        return false;
    }
    mark_valid(page, rows);
    page->count += rows;
    writer->group.columns[0].count += rows;
    return true;
}

/* Rows that end in the current page. */
static Status take_rows(Ctx *ctx, ParquetWriter *writer, const Batch *batch, uint32_t first,
                        uint32_t rows)
{
    Status st = OK;
    bool begins = writer->rows % writer->options.page_rows == 0;

    for (uint32_t column = 0; column < writer->options.columns_count; column++) {
        const Vector *v = &batch->columns[column];
        if (begins)
            TRY(add_page(ctx, writer, column));
        TRY(follow_constant(ctx, writer, column, v));
        PageValues *page = &array_last(&writer->group.columns[column].pages);
        if (writer->leaves[column].is_list) {
            TRY(take_arrays(ctx, writer, column, v, first, rows, page));
            continue;
        }
        const Leaf *leaf = &writer->leaves[column];
        if (is_table_key(writer, leaf) && take_key_run(writer, v, first, rows, page))
            continue;
        bool is_run = v->form == VECTOR_FLAT ? leaf->form != FORM_TEXT : leaf->form == FORM_SAME;
        if (is_run && !v->validity) {
            TRY(take_run(ctx, writer, column, v, first, rows, page));
            continue;
        }
        for (uint32_t done = 0; done < rows; done += TAKE_VALUES)
            TRY(take_values(ctx, writer, column, v, first + done,
                            MIN(rows - done, (uint32_t)TAKE_VALUES), page));
    }
    writer->rows += rows;
done:
    return st;
}

/* How many rows may be taken before the group's size is looked at again; 0: it is large enough.
   Files of tables keep their row groups whole. */
static uint32_t rows_within_size(const ParquetWriter *writer)
{
    size_t bytes = scope_data_bytes(writer->group.scope);

    if (writer->options.lossless)
        return UINT32_MAX;
    if (writer->rows < LARGE_ROWS)
        return LARGE_ROWS;
    if (bytes > GROUP_BYTES_MAX)
        return 0;
    return bytes / writer->rows > LARGE_ROW_BYTES ? LARGE_ROWS : UINT32_MAX;
}

/* Parquet's decimals have no NaN, so other programs would read a large number. */
static Status refuse_nans(Ctx *ctx, ParquetWriter *writer, const Batch *batch)
{
    for (uint32_t column = 0; column < batch->columns_count; column++) {
        const Vector *v = &batch->columns[column];
        if (writer->leaves[column].logical == LOGICAL_DECIMAL &&
            scaled_has_nan(v, batch->rows_count))
            return refuse_value(ctx, writer, column);
    }
    return OK;
}

Status parquet_writer_write(Ctx *ctx, ParquetWriter *writer, const Batch *batch)
{
    Status st = OK;

    ASSERT(batch->columns_count == writer->options.columns_count);
    if (!writer->options.lossless)
        TRY(refuse_nans(ctx, writer, batch));
    for (uint32_t done = 0; done < batch->rows_count;) {
        uint32_t page_left = writer->options.page_rows - writer->rows % writer->options.page_rows;
        uint32_t group_left = writer->options.group_rows - writer->rows;
        uint32_t rows = MIN(MIN(page_left, group_left), batch->rows_count - done);
        uint32_t rows_max = rows_within_size(writer);
        if (rows_max == 0) {
            TRY(parquet_writer_end_group(ctx, writer));
            continue;
        }
        rows = MIN(rows, rows_max);
        TRY(take_rows(ctx, writer, batch, done, rows));
        done += rows;
        if (writer->rows == writer->options.group_rows)
            TRY(parquet_writer_end_group(ctx, writer));
    }
done:
    return st;
}

/* ---- ending ---- */

/* Bounds of all columns, then places of all pages: readers fetch each kind at once. */
static void write_index(ParquetWriter *writer)
{
    for (int kind = 0; kind < 2; kind++) {
        for (uint32_t i = 0; i < writer->groups.count; i++) {
            for (uint32_t column = 0; column < writer->options.columns_count; column++) {
                WrittenChunk *chunk = &writer->groups.data[i].chunks[column];
                if (kind == 0)
                    chunk->bounds_offset = writer_position(writer);
                else
                    chunk->locations_offset = writer_position(writer);
                strbuf_append_str(&writer->out, kind == 0 ? chunk->bounds : chunk->locations);
            }
        }
    }
}

Status parquet_writer_finish(Ctx *ctx, ParquetWriter *writer, uint64_t *file_bytes)
{
    Status st = OK;

    TRY(parquet_writer_end_group(ctx, writer));
    TRY(row_group_await(ctx, writer));
    if (writer->options.lossless) {
        TRY(flush(ctx, writer));
        checksums_store(writer);
    }
    size_t tail = writer->out.len;
    write_index(writer);
    uint64_t start = writer_position(writer);
    footer_write(&writer->out, writer);
    uint32_t length = (uint32_t)(writer_position(writer) - start);
    strbuf_append(&writer->out, &length, sizeof length);
    strbuf_append_c(&writer->out, PARQUET_MAGIC);
    writer->tail.bytes = (uint32_t)(writer->out.len - tail);
    writer->tail.crc = crc32_of(0, writer->out.ptr + tail, writer->tail.bytes);
    TRY(flush(ctx, writer));
    *file_bytes = writer->at;
done:
    return st;
}

ParquetTail parquet_writer_tail(const ParquetWriter *writer)
{
    return writer->tail;
}
