// SPDX-License-Identifier: Apache-2.0
//
// A read of few rows counts as a use of the chunk by the share of its pages that it decodes.
// See rows.h.
#include "storage/ros/rows.h"

#include "base/scratch.h"
#include "storage/row.h"
#include "storage/rowfile/row_file.h"

#include <stdlib.h>

static bool has_bounds(const ParquetPages *pages)
{
    return pages->min.type.oid != OID_INVALID;
}

static uint32_t weigh_pages(uint32_t count, uint32_t all)
{
    return count >= all ? CACHE_WEIGHT_WHOLE : MAX(count * CACHE_WEIGHT_WHOLE / all, 1u);
}

uint32_t ros_rows_weight(const RosFile *file, uint32_t group, uint32_t count)
{
    return weigh_pages(MAX(count, (uint32_t)PARQUET_PAGE_ROWS), file->groups[group].rows_count);
}

static void count_page_read(const RosFile *file)
{
    atomic_fetch_add_explicit(&file->store->counters.page_reads, 1, memory_order_relaxed);
}

/* --- keys ----------------------------------------------------------------------------------- */

Status ros_rows_pin_keys(Ctx *ctx, RosFile *file, uint32_t group, uint32_t count, const Chunk **out)
{
    Status st = OK;
    ParquetFile *parquet;

    *out = ros_file_peek(file, group, ROS_KEY_COLUMN);
    if (*out || (count <= ROW_FILE_ROWS_MAX && row_file_exists(file)))
        goto done;
    TRY(ros_file_parquet(ctx, file, &parquet));
    const ParquetPages *pages = parquet_pages(parquet, group, ROS_KEY_COLUMN);
    bool needs_all = !pages || !has_bounds(pages) || count >= pages->count;
    ChunkUse use = {.group = group,
                    .column = ROS_KEY_COLUMN,
                    .weight = needs_all ? CACHE_WEIGHT_WHOLE : weigh_pages(count, pages->count),
                    .is_lookup = count == 1};
    TRY(ros_file_use(ctx, file, use, out));
    if (!*out && needs_all)
        TRY(ros_file_load_private(ctx, file, group, ROS_KEY_COLUMN, out));
done:
    return st;
}

/* The last page whose keys may begin at or below `key`. */
static uint32_t page_of_key(const ParquetPages *pages, Str key)
{
    uint32_t low = 0, high = pages->count;

    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        Datum least = datum_from_vector(&pages->min, middle);

        if (str_compare(strview_str(&least.string), key) <= 0)
            low = middle;
        else
            high = middle;
    }
    return low;
}

/* The first of `count` keys that is not below `key`. */
static uint32_t find_key(const Vector *keys, uint32_t count, Str key, bool *exact)
{
    uint32_t low = 0;

    *exact = false;
    while (low < count) {
        uint32_t middle = low + (count - low) / 2;
        int order = str_compare(strview_str(&vector_at(keys, StrView, middle)), key);

        if (order < 0) {
            low = middle + 1;
        } else {
            count = middle;
            *exact = order == 0;
        }
    }
    return low;
}

static Status find_in_pages(Ctx *ctx, RosFile *file, uint32_t group, Str key, uint32_t *row,
                            bool *exact)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "keys");
    ParquetRange range = {.group = group, .column = ROS_KEY_COLUMN};
    ParquetFile *parquet;
    Vector keys;

    TRY(ros_file_parquet(ctx, file, &parquet));
    const ParquetPages *pages = parquet_pages(parquet, group, ROS_KEY_COLUMN);
    count_page_read(file);
    if (!pages || !has_bounds(pages)) {
        range.rows_count = file->groups[group].rows_count;
        TRY(ros_file_read(ctx, scope, file, &range, &keys));
        *row = find_key(&keys, range.rows_count, key, exact);
        goto done;
    }
    uint32_t page = page_of_key(pages, key);
    /* A page's bound may be cut short: then the key may belong to the page before. */
    do {
        range.first_row = pages->first_rows[page];
        range.rows_count = pages->first_rows[page + 1] - range.first_row;
        TRY(ros_file_read(ctx, scope, file, &range, &keys));
        *row = range.first_row + find_key(&keys, range.rows_count, key, exact);
    } while (*row == range.first_row && !*exact && page-- > 0);
done:
    scope_close(scope);
    return st;
}

Status ros_rows_find(Ctx *ctx, RosFile *file, uint32_t group, Str key, uint32_t *row, bool *exact)
{
    RowFound found;
    Status st = row_file_find(ctx, NULL, file, group, key, &found);

    *row = found.row;
    *exact = found.is_exact;
    return st != OK || found.is_answered ? st : find_in_pages(ctx, file, group, key, row, exact);
}

Status ros_file_find(Ctx *ctx, RosFile *file, Str key, uint32_t *row, bool *exact)
{
    Status st = OK;
    const Chunk *keys;
    uint32_t in_group;

    *exact = false;
    *row = 0;
    if (str_compare(key, file->groups[0].first_key) < 0)
        goto done;
    *row = file->rows_count;
    if (str_compare(key, file->last_key) > 0)
        goto done;
    uint32_t group = ros_file_group_of_key(file, key);
    *row = file->groups[group].first_row;
    *exact = str_equal(file->groups[group].first_key, key);
    if (*exact)
        goto done;
    *exact = ros_file_dense_row(file, group, key, &in_group);
    if (*exact) {
        *row += in_group;
        goto done;
    }
    TRY(ros_rows_pin_keys(ctx, file, group, 1, &keys));
    if (keys) {
        *row += ros_keys_find(keys, key, 0, keys->rows_count, exact);
        column_cache_unpin(keys);
    } else {
        TRY(ros_rows_find(ctx, file, group, key, row, exact));
        *row += file->groups[group].first_row;
    }
done:
    return st;
}

/* --- values --------------------------------------------------------------------------------- */

static void unpin(void *chunk)
{
    column_cache_unpin(chunk);
}

static int compare_rows(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

/* The rows in ascending order, each once. */
static ParquetRange sort_rows(Scope *scope, const FileRows *from, uint32_t column)
{
    uint32_t *rows = scope_new_scratch(scope, uint32_t, from->count), count = 1;

    memcpy(rows, from->rows, from->count * sizeof *rows);
    qsort(rows, from->count, sizeof *rows, compare_rows);
    for (uint32_t i = 1; i < from->count; i++) {
        if (rows[i] != rows[count - 1])
            rows[count++] = rows[i];
    }
    return (ParquetRange){
        .group = from->group, .column = column, .rows_count = count, .rows = rows};
}

/* Only the values stay in `scope`, not their pages. */
static Status read_pages(Ctx *ctx, Scope *scope, const FileRows *from, uint32_t column,
                         const ChunkBuffer *buffer, Vector *out)
{
    Status st = OK;
    Scope *pages = scope_open(NULL, "pages");
    ParquetRange range = sort_rows(pages, from, column);
    uint32_t *places = scope_new_scratch(pages, uint32_t, from->count);
    Vector sorted;

    count_page_read(from->file);
    TRY(ros_file_read(ctx, pages, from->file, &range, &sorted));
    for (uint32_t i = 0; i < from->count; i++) {
        const uint32_t *row =
            bsearch(&from->rows[i], range.rows, range.rows_count, sizeof *row, compare_rows);

        places[i] = (uint32_t)(row - range.rows);
    }
    chunk_buffer_gather(buffer, &sorted, places, from->count, out);
    TRY(vector_own(ctx, scope, out, 0, from->count));
done:
    scope_close(pages);
    return st;
}

/* By how often the next row lies in another page. */
static uint32_t weigh_rows(const FileRows *from)
{
    uint32_t rows_count = from->file->groups[from->group].rows_count, pages = 1;

    for (uint32_t i = 1; i < from->count; i++)
        pages += from->rows[i] / PARQUET_PAGE_ROWS != from->rows[i - 1] / PARQUET_PAGE_ROWS;
    return weigh_pages(pages, (rows_count + PARQUET_PAGE_ROWS - 1) / PARQUET_PAGE_ROWS);
}

Status ros_rows_read(Ctx *ctx, Scope *scope, const FileRows *from, uint32_t column,
                     const ChunkBuffer *buffer, Vector *out)
{
    Status st = OK;
    const Chunk *chunk = ros_file_peek(from->file, from->group, column);

    ASSERT(from->count > 0);
    if (!chunk)
        TRY(ros_file_use(ctx, from->file,
                         (ChunkUse){from->group, column, weigh_rows(from), from->is_lookup},
                         &chunk));
    if (!chunk)
        return read_pages(ctx, scope, from, column, buffer, out);
    chunk_gather(chunk, from->rows, from->count, buffer, out);
    if (phys_has_payload(chunk->phys)) /* the views point into it */
        scope_defer(scope, unpin, (void *)chunk);
    else
        column_cache_unpin(chunk);
done:
    return st;
}

Status ros_file_key(Ctx *ctx, Scope *scope, RosFile *file, uint32_t row, Str *out)
{
    Status st = OK;
    Scope *own = scope_open(NULL, "key");
    uint32_t group = ros_file_group(file, row), at = row - file->groups[group].first_row;
    ChunkBuffer buffer;
    Vector keys;

    chunk_buffer_init(&buffer, own, sql_type(OID_BYTEA), 1);
    TRY(ros_rows_read(ctx, own, &(FileRows){file, group, &at, 1, false}, ROS_KEY_COLUMN, &buffer,
                      &keys));
    *out = str_copy(scope, strview_str(&vector_at(&keys, StrView, 0)));
done:
    scope_close(own);
    return st;
}

Status ros_rows_encode(Ctx *ctx, const RosFile *file, Vector *columns, uint32_t count, StrBuf *out,
                       size_t *ends)
{
    const RowSchema *schema = &file->schema;

    /* The file's word for a type may lack what a row does not need. */
    for (uint32_t i = 0; i < schema->columns_count; i++)
        columns[i].type = schema->columns[i].type;
    return row_encode_batch(ctx, &(Relation){file->relation, &schema, 1},
                            &(Batch){count, schema->columns_count, columns}, 0, count, out, ends);
}

/* --- streams -------------------------------------------------------------------------------- */

Status ros_stream_read(Ctx *ctx, RosStream *self, uint32_t first, uint32_t count, Vector *out)
{
    ParquetFile *parquet;
    Status st = ros_file_parquet(ctx, self->file, &parquet);

    if (st != OK)
        return st;
    if (!self->cursor || first < self->next_row) {
        scope_close(self->pages);
        self->pages = scope_open(self->scope, "column stream");
        self->next_row = 0;
        TRY(parquet_cursor_open(ctx, self->pages, parquet, self->group, self->column,
                                &self->cursor));
    }
    parquet_cursor_skip(self->cursor, first - self->next_row);
    self->next_row = first + count;
    TRY(parquet_cursor_read(ctx, self->cursor, count, out));
done:
    if (st == OK)
        return OK;
    self->cursor = NULL;
    return ros_file_blame(ctx, self->file);
}
