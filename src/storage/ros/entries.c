// SPDX-License-Identifier: Apache-2.0
//
// A stored value is one byte, the length of the key's suffix that the value equals, or the byte
// LITERAL and then the value. See entries.h.
#include "storage/ros/entries.h"

#include "base/scratch.h"
#include "os/file_wait.h"

#define LITERAL         0u
/* In place of a length that is not less, which then follows as a u32. */
#define LONG_SUFFIX     255u
#define VALUE_COLUMN    1u
#define ENTRIES_COLUMNS 2u

StorageTable entries_in_columns(Scope *scope, RelationId relation, bool is_inverted)
{
    static const Str name = {"value", sizeof "value" - 1};
    static const RowColumn columns[] = {{.column_id = ENTRIES_COLUMN_ID, .type = {OID_BYTEA, -1}},
                                        {.column_id = POSTINGS_COLUMN_ID, .type = {OID_BYTEA, -1}}};
    static const RowSchema ordered = {.columns_count = 1, .columns = &columns[0]};
    static const RowSchema inverted = {.columns_count = 1, .columns = &columns[1]};
    static const RowSchema *const schemas[] = {&ordered, &inverted};
    Relation *layout = scope_new(scope, Relation);

    *layout = (Relation){.id = relation, .schemas = &schemas[is_inverted], .schemas_count = 1};
    return (StorageTable){.relation = layout, .names = &name};
}

const RowSchema *ros_table_entries_schema(const RosTable *table)
{
    for (uint32_t i = 0; i < table->segments_count; i++) {
        const RosFile *file = table->segments[i].file;

        if (file)
            return schema_is_of_entries(&file->schema) ? &file->schema : NULL;
    }
    return NULL;
}

// --- values -------------------------------------------------------------------------------------

static bool ends_key(Str key, Str value)
{
    if (value.len == 0 || value.len > key.len)
        return false;
    const char *suffix = key.ptr + key.len - value.len;
    return suffix == value.ptr || memcmp(suffix, value.ptr, value.len) == 0;
}

static Status encode_value(Ctx *ctx, Scope *scope, Str key, Str value, StrView *out)
{
    uint32_t length = (uint32_t)value.len;
    bool is_suffix = ends_key(key, value);
    void *memory;

    if (LIKELY(is_suffix && length < LONG_SUFFIX)) {
        *out = (StrView){.len = 1, .prefix = {(char)length}};
        return OK;
    }
    if (is_suffix) {
        char head[1 + sizeof length] = {(char)LONG_SUFFIX};

        memcpy(head + 1, &length, sizeof length);
        *out = strview_make(head, sizeof head);
        return OK;
    }
    Status st = scope_alloc_data(ctx, scope, value.len + 1, &memory);
    if (st != OK)
        return st;
    char *bytes = memory;
    bytes[0] = LITERAL;
    if (value.len)
        memcpy(bytes + 1, value.ptr, value.len);
    *out = strview_make(bytes, value.len + 1);
    return OK;
}

/* As strview_make, whose copy of a variable length is slow for the short keys of postings. */
static inline void view_key(Str key, StrView *out)
{
    char *bytes = (char *)out + sizeof out->len;

    if (key.len < sizeof(uint64_t) || key.len > STRVIEW_INLINE_MAX) {
        *out = strview_make(key.ptr, key.len);
        return;
    }
    *out = (StrView){.len = (uint32_t)key.len};
    memcpy(bytes, key.ptr, sizeof(uint64_t));
    memcpy(bytes + key.len - sizeof(uint32_t), key.ptr + key.len - sizeof(uint32_t),
           sizeof(uint32_t));
}

Status entries_encode(Ctx *ctx, Scope *scope, const EntryBatch *entries, Batch *out)
{
    Status st = OK;
    StrView *values = scope_new_scratch(scope, StrView, 2 * (size_t)entries->count);
    StrView *keys = values + entries->count;
    Vector *columns = scope_new_array(scope, Vector, ENTRIES_COLUMNS);

    columns[0] = (Vector){.type = sql_type(OID_BYTEA), .phys = PHYS_STRING, .values = values};
    columns[1] = (Vector){.type = sql_type(OID_BYTEA), .phys = PHYS_STRING, .values = keys};
    *out = (Batch){entries->count, ENTRIES_COLUMNS, columns};
    for (uint32_t i = 0; i < entries->count; i++) {
        view_key(entries->keys[i], &keys[i]);
        TRY(encode_value(ctx, scope, entries->keys[i], entries->values[i], &values[i]));
    }
done:
    return st;
}

/* False if the stored value is malformed. */
static inline bool decode_value(Str key, Str stored, Str *out)
{
    if (stored.len == 0)
        return false;
    uint32_t length = (uint8_t)stored.ptr[0];

    if (length == LITERAL) {
        *out = str_make(stored.ptr + 1, stored.len - 1);
        return true;
    }
    if (UNLIKELY(length == LONG_SUFFIX)) {
        if (stored.len != 1 + sizeof length)
            return false;
        memcpy(&length, stored.ptr + 1, sizeof length);
    }
    if (length > key.len)
        return false;
    *out = str_make(key.ptr + key.len - length, length);
    return true;
}

Status entries_decode(Ctx *ctx, const RosFile *file, const EntryBatch *entries)
{
    for (uint32_t i = 0; i < entries->count; i++) {
        if (!decode_value(entries->keys[i], entries->values[i], &entries->values[i]))
            return error_raise(ctx, E_DATA_CORRUPTED,
                               "a file of relation %u has a malformed index entry", file->relation);
    }
    return OK;
}

// --- ranges -------------------------------------------------------------------------------------

/* `head` is the key's, which decides most comparisons without a call. */
static inline bool is_below(const Chunk *keys, uint32_t row, Str key, uint64_t head)
{
    Str own = chunk_string(keys, row);
    uint64_t own_head = ros_key_head(own, 0);

    return own_head != head ? own_head < head : str_compare(own, key) < 0;
}

/* The first row of [low, high) that is not below the key. Terms are not spread evenly, so
   interpolation would only cost probes. */
static uint32_t bisect(const Chunk *keys, Str key, uint32_t low, uint32_t high)
{
    uint64_t head = ros_key_head(key, 0);

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (is_below(keys, middle, key, head))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The same for a row that is expected soon after `low`. */
static uint32_t gallop(const Chunk *keys, Str key, uint32_t low)
{
    uint64_t head = ros_key_head(key, 0);
    uint32_t step = 1;

    for (; step <= keys->rows_count - low && is_below(keys, low + step - 1, key, head); step *= 4)
        low += step;
    return bisect(keys, key, low, MIN(low + step - 1, keys->rows_count));
}

uint32_t entries_find_next(const Chunk *keys, Str key, uint32_t low, uint32_t high, bool *exact)
{
    uint32_t row = MIN(gallop(keys, key, low), high);

    *exact = row < high && str_equal(chunk_string(keys, row), key);
    return row;
}

bool entries_find_range(const RosFile *file, const KeyRange *range, uint32_t *low, uint32_t *high)
{
    uint32_t group = ros_file_group_of_key(file, range->low);

    if (group == UINT32_MAX)
        group = 0;
    if (!range->has_high || (group + 1 < file->groups_count &&
                             str_compare(range->high, file->groups[group + 1].first_key) > 0))
        return false;
    const Chunk *keys = ros_file_is_cached(file, group, VALUE_COLUMN)
                            ? ros_file_peek(file, group, ROS_KEY_COLUMN)
                            : NULL;
    if (!keys)
        return false;
    uint32_t first = bisect(keys, range->low, 0, keys->rows_count);
    *low = file->groups[group].first_row + first;
    *high = file->groups[group].first_row + gallop(keys, range->high, first);
    column_cache_unpin(keys);
    return true;
}

// --- any rows -----------------------------------------------------------------------------------

static Status read_column(Ctx *ctx, Scope *scope, const FileRows *from, uint32_t column, Str *out)
{
    Status st = OK;
    ChunkBuffer buffer;
    Vector v;

    chunk_buffer_init(&buffer, scope, sql_type(OID_BYTEA), from->count);
    TRY(ros_rows_read(ctx, scope, from, column, &buffer, &v));
    for (uint32_t i = 0; i < from->count; i++)
        out[i] = strview_str(&vector_at(&v, StrView, i));
done:
    return st;
}

Status entries_read(Ctx *ctx, Scope *scope, const FileRows *from, Str *keys, Str *values)
{
    Status st = OK;
    EntryBatch entries = {keys, values, from->count};

    TRY(read_column(ctx, scope, from, ROS_KEY_COLUMN, keys));
    TRY(read_column(ctx, scope, from, VALUE_COLUMN, values));
    TRY(entries_decode(ctx, from->file, &entries));
done:
    return st;
}

// --- runs of rows -------------------------------------------------------------------------------

static void unpin_chunk(void *chunk)
{
    column_cache_unpin(chunk);
}

Status entry_run_pin(Ctx *ctx, Scope *scope, RosFile *file, uint32_t group, EntryRun *run,
                     bool *is_pinned)
{
    Status st = OK;
    ChunkUse use = {.group = group, .weight = ros_rows_weight(file, group, 1)};
    const Chunk *chunks[ENTRIES_COLUMNS];

    *is_pinned = false;
    for (; use.column < ENTRIES_COLUMNS; use.column++) {
        TRY(ros_file_use(ctx, file, use, &chunks[use.column]));
        if (!chunks[use.column])
            goto done;
        scope_defer(scope, unpin_chunk, (void *)chunks[use.column]);
    }
    run->file = file;
    run->group = group;
    run->keys = chunks[ROS_KEY_COLUMN];
    run->values = chunks[VALUE_COLUMN];
    *is_pinned = true;
done:
    return st;
}

Status entry_run_pin_summary(Ctx *ctx, Scope *scope, const EntryRun *run,
                             const EntrySummary *summary, const Chunk **out)
{
    Status st = OK;
    ColumnCache *cache = run->file->store->cache;
    CacheSlot *slot = &run->file->summaries[run->group];
    CacheUse use = {CACHE_WEIGHT_WHOLE / summary->uses_min, CACHE_WEIGHT_WHOLE, summary->bytes};

    *out = column_cache_peek(cache, slot);
    if (*out == NULL && column_cache_ask(cache, slot, use) == CACHE_ADMITS) {
        TRY(file_wait_leave_loop(ctx));
        TRY(column_cache_pin(ctx, cache, slot, summary->load, (void *)run->keys, out));
    }
    if (*out)
        scope_defer(scope, unpin_chunk, (void *)*out);
done:
    return st;
}

Status entry_run_value(Ctx *ctx, const EntryRun *run, uint32_t row, Str *out)
{
    Str key = chunk_string(run->keys, row);

    *out = chunk_string(run->values, row);
    return entries_decode(ctx, run->file, &(EntryBatch){&key, out, 1});
}

struct EntryReader {
    Scope *scope;
    bool is_single_use;
    RosFile *file; /* NULL: it has entered no group */
    uint32_t group;
    uint32_t paid_rows; /* that may be read before the cache hears of another use */
    const Chunk *chunks[ENTRIES_COLUMNS]; /* pinned; NULL: the column is streamed */
    RosStream streams[ENTRIES_COLUMNS];
};

static void unpin_chunks(void *arg)
{
    EntryReader *reader = arg;

    for (uint32_t i = 0; i < ENTRIES_COLUMNS; i++) {
        if (reader->chunks[i])
            column_cache_unpin(reader->chunks[i]);
        reader->chunks[i] = NULL;
    }
}

EntryReader *entry_reader_new(Scope *scope, bool is_single_use)
{
    EntryReader *reader = scope_new(scope, EntryReader);

    *reader = (EntryReader){.scope = scope, .is_single_use = is_single_use};
    scope_defer(scope, unpin_chunks, reader);
    return reader;
}

Status entry_reader_enter(Ctx *ctx, EntryReader *reader, RosFile *file, uint32_t group,
                          uint32_t count)
{
    Status st = OK;

    if (reader->file != file || reader->group != group) {
        unpin_chunks(reader);
        reader->file = file;
        reader->group = group;
        reader->paid_rows = 0;
        for (uint32_t i = 0; i < ENTRIES_COLUMNS; i++) {
            scope_close(reader->streams[i].pages);
            reader->streams[i] =
                (RosStream){.scope = reader->scope, .file = file, .group = group, .column = i};
        }
    }
    if (reader->paid_rows < count) {
        ChunkUse use = {.group = group,
                        .weight = reader->is_single_use ? 0 : ros_rows_weight(file, group, count)};

        for (; use.column < ENTRIES_COLUMNS; use.column++) {
            if (!reader->chunks[use.column])
                TRY(ros_file_use(ctx, file, use, &reader->chunks[use.column]));
        }
        reader->paid_rows = MAX(count, (uint32_t)PARQUET_PAGE_ROWS);
    }
    reader->paid_rows -= count;
done:
    return st;
}

/* The stream's next read overwrites its strings, so they are copied. */
static Status read_stream(Ctx *ctx, Scope *scope, RosStream *stream, uint32_t first, uint32_t count,
                          Str *out)
{
    Status st = OK;
    size_t bytes = 1;
    void *memory;
    Vector v;

    TRY(ros_stream_read(ctx, stream, first, count, &v));
    for (uint32_t i = 0; i < count; i++) {
        out[i] = strview_str(&vector_at(&v, StrView, i));
        bytes += out[i].len;
    }
    TRY(scope_alloc_data(ctx, scope, bytes, &memory));
    char *to = memory;
    for (uint32_t i = 0; i < count; to += out[i++].len)
        out[i].ptr = memcpy(to, out[i].ptr, out[i].len);
done:
    return st;
}

Status entry_reader_read(Ctx *ctx, Scope *scope, EntryReader *reader, uint32_t first,
                         const EntryBatch *out)
{
    Status st = OK;
    uint32_t count = out->count;

    ASSERT(first + count <= reader->file->groups[reader->group].rows_count);
    for (uint32_t column = 0; column < ENTRIES_COLUMNS; column++) {
        Str *to = column == ROS_KEY_COLUMN ? out->keys : out->values;

        if (!reader->chunks[column]) {
            TRY(read_stream(ctx, scope, &reader->streams[column], first, count, to));
            continue;
        }
        const Chunk chunk = *reader->chunks[column]; /* a copy, which the stores cannot alias */
        for (uint32_t i = 0; i < count; i++)
            to[i] = chunk_string(&chunk, first + i);
    }
    TRY(entries_decode(ctx, reader->file, out));
done:
    return st;
}
