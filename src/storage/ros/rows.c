// SPDX-License-Identifier: Apache-2.0
//
// What single pages cost is weighed as one weighs renting against buying: who buys when the rent
// has reached the price pays at most twice what was necessary.
#include "storage/ros/rows.h"

/* Loading a chunk costs as much as so many reads of single rows for each of its pages. */
#define READS_PER_PAGE 2u

static bool has_bounds(const ParquetPages *pages)
{
    return pages->min.type.oid != OID_INVALID;
}

Status ros_rows_pin(Ctx *ctx, RosFile *file, uint32_t group, uint32_t column, uint32_t count,
                    const Chunk **out)
{
    Status st = OK;
    _Atomic uint32_t *rows_read = ros_file_rows_read(file, group, column);
    ParquetFile *parquet;

    *out = ros_file_peek(file, group, column);
    if (*out)
        goto done;
    TRY(ros_file_parquet(ctx, file, &parquet));
    const ParquetPages *pages = parquet_pages(parquet, group, column);
    uint64_t read = atomic_fetch_add_explicit(rows_read, count, memory_order_relaxed);
    if (pages && read + count < pages->count * READS_PER_PAGE &&
        (column != ROS_KEY_COLUMN || has_bounds(pages)))
        goto done;
    atomic_store_explicit(rows_read, 0, memory_order_relaxed);
    TRY(ros_file_pin(ctx, file, group, column, out));
done:
    return st;
}

/* --- keys ----------------------------------------------------------------------------------- */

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

Status ros_rows_find(Ctx *ctx, RosFile *file, uint32_t group, Str key, uint32_t *row, bool *exact)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "keys");
    ParquetRange range = {.group = group, .column = ROS_KEY_COLUMN};
    ParquetFile *parquet;
    Vector keys;

    TRY(ros_file_parquet(ctx, file, &parquet));
    const ParquetPages *pages = parquet_pages(parquet, group, ROS_KEY_COLUMN);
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
    TRY(ros_rows_pin(ctx, file, group, ROS_KEY_COLUMN, 1, &keys));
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

/* How many from `first` on follow each other in the file, too. */
static uint32_t run_at(const FileRows *from, uint32_t first)
{
    uint32_t count = 1;

    while (first + count < from->count && from->rows[first + count] == from->rows[first] + count)
        count++;
    return count;
}

static uint32_t count_runs(const FileRows *from)
{
    uint32_t runs = 0;

    for (uint32_t i = 0; i < from->count; i += run_at(from, i))
        runs++;
    return runs;
}

static Status read_pages(Ctx *ctx, Scope *scope, const FileRows *from, uint32_t column,
                         const ChunkBuffer *buffer, Vector *out)
{
    Status st = OK;
    bool has_nulls = false;
    Vector some = {0};

    for (uint32_t at = 0, run; at < from->count; at += run) {
        run = run_at(from, at);
        ParquetRange range = {
            .group = from->group, .column = column, .first_row = from->rows[at], .rows_count = run};

        TRY(ros_file_read(ctx, scope, from->file, &range, &some));
        size_t size = phys_size[some.phys];
        for (uint32_t i = 0; i < run; i++) {
            memcpy((char *)buffer->values + (at + i) * size,
                   (const char *)some.values + vector_index(&some, i) * size, size);
            if (vector_is_null(&some, i))
                bitmap_clear(buffer->validity, at + i);
            else
                bitmap_set(buffer->validity, at + i);
            has_nulls |= vector_is_null(&some, i);
        }
    }
    *out = (Vector){.type = some.type,
                    .phys = some.phys,
                    .form = VECTOR_FLAT,
                    .values = buffer->values,
                    .validity = has_nulls ? buffer->validity : NULL};
done:
    return st;
}

Status ros_rows_read(Ctx *ctx, Scope *scope, const FileRows *from, uint32_t column,
                     const ChunkBuffer *buffer, Vector *out)
{
    Status st = OK;
    const Chunk *chunk;

    TRY(ros_rows_pin(ctx, from->file, from->group, column, count_runs(from), &chunk));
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
