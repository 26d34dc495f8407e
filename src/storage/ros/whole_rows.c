// SPDX-License-Identifier: Apache-2.0
//
// Columns are read in windows. All chunks of a window are pinned and their values prefetched, then
// the bytes of their strings, and only then is anything read. See whole_rows.h.
#include "storage/ros/whole_rows.h"

#include "base/scratch.h"

/* About as many values as the processor can wait for at once. */
#define WINDOW_VALUES 64u

/* The chunks that are pinned, by column; NULL: none. */
typedef struct Pins {
    uint32_t count;
    const Chunk *chunks[];
} Pins;

/* Room for one value of a column. */
typedef struct One {
    Numeric value; /* the largest */
    uint64_t validity;
    uint32_t index;
} One;

static void unpin_all(void *arg)
{
    const Pins *pins = arg;

    for (uint32_t i = 0; i < pins->count; i++) {
        if (pins->chunks[i])
            column_cache_unpin(pins->chunks[i]);
    }
}

static void fetch_window(const FileRows *from, const uint32_t *columns, uint32_t count,
                         const Chunk **chunks)
{
    for (uint32_t i = 0; i < count; i++) {
        if (columns[i] != UINT32_MAX)
            chunks[i] = ros_file_peek(from->file, from->group, columns[i]);
        if (chunks[i])
            chunk_prefetch(chunks[i], from->rows, from->count);
    }
    for (uint32_t i = 0; i < count && from->count <= WINDOW_VALUES; i++) {
        if (chunks[i])
            chunk_prefetch_strings(chunks[i], from->rows, from->count);
    }
}

static SqlType column_type(const RosFile *file, uint32_t column)
{
    return column == ROS_KEY_COLUMN ? sql_type(OID_BYTEA) : file->schema.columns[column - 1].type;
}

Status ros_whole_rows_read(Ctx *ctx, Scope *scope, const FileRows *from, const uint32_t *columns,
                           uint32_t count, Vector *out)
{
    Status st = OK;
    uint32_t window = MAX(WINDOW_VALUES / from->count, 1u);
    Pins *pins = scope_alloc(scope, sizeof *pins + count * sizeof(const Chunk *));
    One *ones = from->count == 1 ? scope_new_scratch(scope, One, count) : NULL;
    ChunkBuffer buffer;

    pins->count = count;
    scope_defer(scope, unpin_all, pins);
    for (uint32_t i = 0; i < count; i++) {
        if (i % window == 0)
            fetch_window(from, columns + i, MIN(window, count - i), pins->chunks + i);
        if (columns[i] == UINT32_MAX)
            continue;
        if (ones)
            buffer = (ChunkBuffer){&ones[i].value, &ones[i].index, &ones[i].validity};
        else
            chunk_buffer_init(&buffer, scope, column_type(from->file, columns[i]), from->count);
        const Chunk *chunk = pins->chunks[i];
        if (!chunk) {
            TRY(ros_rows_read(ctx, scope, from, columns[i], &buffer, &out[i]));
            continue;
        }
        chunk_gather(chunk, from->rows, from->count, &buffer, &out[i]);
        if (!phys_has_payload(chunk->phys)) { /* nothing points into it */
            column_cache_unpin(chunk);
            pins->chunks[i] = NULL;
        }
    }
done:
    return st;
}
