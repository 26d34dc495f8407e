// SPDX-License-Identifier: Apache-2.0
//
// A file of tier 5 is right if all of it can be read, which tests the checksums of its footer and
// its pages; if its keys ascend and lie where the manifest says; and if its bounds, by which scans
// pass over row groups, are true.
#include "storage/ros/check.h"

#include "types/compare.h"

static const char *path_of(Scope *scope, const RosFile *file)
{
    return ros_file_path(scope, file->store, file->relation, file->id);
}

static Status check_keys(Ctx *ctx, Scope *scope, const RosFile *file, uint32_t group,
                         const KeyRange *range, const Chunk *keys)
{
    Status st = OK;
    const RosGroup *self = &file->groups[group];
    bool is_last = group + 1 == file->groups_count;
    Str last = chunk_string(keys, keys->rows_count - 1);
    const char *path = path_of(scope, file);

    for (uint32_t row = 1; row < keys->rows_count; row++) {
        if (str_compare(chunk_string(keys, row - 1), chunk_string(keys, row)) >= 0)
            FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\": the keys do not ascend at row %u", path,
                 self->first_row + row);
    }
    if (!str_equal(chunk_string(keys, 0), self->first_key) ||
        (is_last ? !str_equal(last, file->last_key) : str_compare(last, self[1].first_key) >= 0))
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\": the keys of row group %u are not the manifest's",
             path, group);
    if (str_compare(self->first_key, range->low) < 0 ||
        (range->has_high && str_compare(last, range->high) >= 0))
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\": keys of row group %u belong into another file",
             path, group);
done:
    return st;
}

/* Scans pass over the group by what the footer says of its values. */
static Status check_bounds(Ctx *ctx, Scope *scope, RosFile *file, uint32_t group, uint32_t column,
                           const Chunk *chunk)
{
    Status st = OK;
    const ParquetStats *stats;
    ChunkBuffer buffer;
    uint32_t count;
    Vector v;

    TRY(ros_file_stats(ctx, file, group, column, &stats));
    chunk_buffer_init(&buffer, scope, chunk->type, BATCH_ROWS_MAX);
    for (uint32_t first = 0; first < chunk->rows_count; first += count) {
        count = MIN(chunk->rows_count - first, (uint32_t)BATCH_ROWS_MAX);
        chunk_read(chunk, first, count, &buffer, &v);
        for (uint32_t row = 0; row < count; row++) {
            if (vector_is_null(&v, row))
                continue;
            Datum value = datum_from_vector(&v, row);
            if (stats->has_bounds ? datum_compare(&value, &stats->min) < 0 ||
                                        datum_compare(&value, &stats->max) > 0
                                  : stats->nulls_count == chunk->rows_count)
                FAIL(ctx, E_DATA_CORRUPTED,
                     "file \"%s\": column %u of row %u is not within its row group's bounds",
                     path_of(scope, file), column, file->groups[group].first_row + first + row);
        }
    }
done:
    return st;
}

static Status check_column(Ctx *ctx, RosFile *file, uint32_t group, uint32_t column,
                           const KeyRange *range)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "check");
    const Chunk *chunk = NULL;

    TRY(ros_file_load_private(ctx, file, group, column, &chunk));
    if (column == ROS_KEY_COLUMN)
        TRY(check_keys(ctx, scope, file, group, range, chunk));
    else
        TRY(check_bounds(ctx, scope, file, group, column, chunk));
done:
    if (chunk)
        column_cache_unpin(chunk);
    scope_close(scope);
    return st;
}

Status ros_file_check(Ctx *ctx, RosFile *file, const KeyRange *range)
{
    Status st = OK;

    for (uint32_t group = 0; group < file->groups_count; group++) {
        for (uint32_t column = 0; column <= file->schema.columns_count; column++) {
            TRY(ctx_check_cancel(ctx));
            TRY(check_column(ctx, file, group, column, range));
        }
    }
done:
    return st;
}
