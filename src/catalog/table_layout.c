// SPDX-License-Identifier: Apache-2.0
//
// Reading a table's options that say how its rows are kept: strictly when a statement gives them,
// leniently when they come from the catalog. See table_layout.h. Any thread.
#include "catalog/table_layout.h"
#include "catalog/fill_time.h"
#include "catalog/row_stamp.h"
#include "catalog/types/index_method.h"
#include "storage/format.h"
#include "storage/ros/entries.h"
#include "storage/sharded/shard_key.h"

#define GROUP_ROWS_MAX 1048576u

static bool read_number(Str text, uint32_t *out)
{
    uint32_t value = 0;

    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] < '0' || text.ptr[i] > '9' || value > GROUP_ROWS_MAX)
            return false;
        value = value * 10 + (uint32_t)(text.ptr[i] - '0');
    }
    *out = value;
    return text.len > 0 && value > 0 && value <= GROUP_ROWS_MAX;
}

static bool read_tier(Str text, TableTier *out)
{
    static const char *const names[] = {"auto", "rows", "columns"};

    for (uint32_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (str_equal_nocase(text, str_from(names[i]))) {
            *out = (TableTier)i;
            return true;
        }
    }
    return false;
}

/* Returns a hint if the value is invalid. */
static const char *read_conflict_policy(TableLayout *layout, Str name, Str value)
{
    if (str_is(name, "multi_writer")) {
        if (!str_is(value, "last_writer") && !str_is(value, "columns") &&
            !str_is(value, "function"))
            return "It is last_writer, columns or function.";
        layout->multi_writer = value;
    } else if (str_is(name, "conflict_function")) {
        for (size_t i = 0; i < value.len; i++) {
            if (strchr(",=.", value.ptr[i]))
                return "It is the plain name of a function in the table's schema.";
        }
        layout->conflict_function = value;
    } else if (str_is(name, "counter_columns")) {
        if (value.len == 0 || memchr(value.ptr, ',', value.len) ||
            memchr(value.ptr, '=', value.len))
            return "It has the plain names of columns, with blanks between them.";
        layout->counter_columns = value;
    }
    return NULL;
}

Status table_layout_set(Ctx *ctx, TableLayout *layout, Str name, Str value)
{
    Status st = OK;
    const char *hint = read_conflict_policy(layout, name, value);

    if (str_is(name, "tier") && !read_tier(value, &layout->tier))
        hint = "It is auto, rows or columns.";
    if (str_is(name, "compression") && !compress_by_name(value, &layout->compression))
        hint = "It is none, lz4, zstd, snappy or gzip.";
    layout->names_compression |= str_is(name, "compression");
    if (str_is(name, "row_group_rows") && !read_number(value, &layout->group_rows))
        hint = "It is a number from 1 to 1048576.";
    if (str_is(name, "bloom"))
        layout->bloom = value;
    if (str_is(name, "order_by"))
        layout->order_by = value;
    if (str_is(name, "expire_column"))
        layout->expire_column = value;
    if (str_is(name, "expire_after"))
        layout->expire_after = value;
    if (str_is(name, "shard_key"))
        layout->shard_key = value;
    if (str_is(name, "shards") &&
        (!read_number(value, &layout->shards) || layout->shards > SHARDS_MAX))
        hint = "It is a number from 1 to 1024.";
    if (str_is(name, "replicas") &&
        (!read_number(value, &layout->replicas) || layout->replicas > SHARD_REPLICAS_MAX))
        hint = "It is a number from 1 to 9.";
    if (str_is(name, "regions") && (value.len == 0 || value.len >= SHARD_REGIONS_BYTES))
        hint = "It is a list of regions, of at most 127 bytes.";
    else if (str_is(name, "regions"))
        layout->regions = value;
    if (str_is(name, "reference"))
        layout->is_reference = str_is(value, "true");
    if (str_is(name, "incremental"))
        layout->is_incremental = str_is(value, "true");
    if (hint) /* the first release stored any option unchecked */
        layout->shards = layout->replicas = 0;
    layout->is_sharded =
        layout->shard_key.len || layout->shards || layout->replicas || layout->regions.len;
    if (hint == NULL)
        goto done;
    st = error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                     "invalid value for parameter \"%.*s\": \"%.*s\"", (int)name.len, name.ptr,
                     (int)value.len, value.ptr);
    error_hint(ctx, "%s", hint);
done:
    return st;
}

bool table_layout_next_id(Str *ids, uint32_t *out)
{
    *ids = str_trim(*ids);
    size_t length = 0;
    uint32_t id = 0;

    for (; length < ids->len && ids->ptr[length] >= '0' && ids->ptr[length] <= '9'; length++)
        id = id * 10 + (uint32_t)(ids->ptr[length] - '0');
    if (length)
        *ids = str_make(ids->ptr + length, ids->len - length);
    *out = id;
    return length > 0;
}

bool table_layout_has_id(Str ids, uint32_t id)
{
    for (uint32_t next; table_layout_next_id(&ids, &next);) {
        if (next == id)
            return true;
    }
    return false;
}

bool table_layout_lists_columns(Str name)
{
    return str_is(name, "bloom") || str_is(name, "order_by") || str_is(name, "shard_key") ||
           str_is(name, "expire_column");
}

uint32_t table_order_count(const Table *table)
{
    uint32_t count = 0, id;

    if (table->key_columns_count < 2 || table->options.len == 0)
        return 0;
    for (Str ids = table_layout(table->options).order_by; table_layout_next_id(&ids, &id);)
        count++;
    return count;
}

bool table_is_clustered(const Table *table)
{
    return table->key_columns_count > 0 && table_order_count(table) == 0;
}

TableLayout table_layout(Str options)
{
    TableLayout layout = {.compression = COMPRESSION_ZSTD};
    Ctx ctx;

    ctx_init(&ctx);
    while (options.len) {
        const char *comma = memchr(options.ptr, ',', options.len);
        size_t length = comma ? (size_t)(comma - options.ptr) : options.len;
        const char *equals = memchr(options.ptr, '=', length);
        size_t name = equals ? (size_t)(equals - options.ptr) : length;

        if (equals && table_layout_set(&ctx, &layout, str_make(options.ptr, name),
                                       str_make(equals + 1, length - name - 1)) != OK)
            error_clear(&ctx); /* it was checked when it was stored: another program's word */
        length = MIN(length + 1, options.len);
        options = str_make(options.ptr + length, options.len - length);
    }
    ctx_free(&ctx);
    return layout;
}

static const uint32_t *bloom_columns(Scope *scope, Str ids, uint32_t *count)
{
    uint32_t *columns = scope_new_array(scope, uint32_t, ids.len + 1);

    *count = 0;
    while (table_layout_next_id(&ids, &columns[*count]))
        ++*count;
    return columns;
}

StorageTable table_in_columns(Scope *scope, const Table *table)
{
    Str *names = scope_new_array(scope, Str, table->columns_count + 1);
    TableLayout layout = table_layout(table->options);

    for (uint32_t i = 0; i <= table->columns_count; i++)
        names[i] = table_stored_column(table, i)->name;
    StorageTable out = {.relation = &table->relation,
                        .names = names,
                        .since = object_changed_at(&table->object),
                        .rows_only = layout.tier == TABLE_TIER_ROWS,
                        .always = layout.tier == TABLE_TIER_COLUMNS,
                        .group_rows = layout.group_rows,
                        .compression = layout.compression};
    out.bloom = bloom_columns(scope, layout.bloom, &out.bloom_count);
    return out;
}

static_assert(POSTINGS_COLUMN_ID < ROW_STAMP_COLUMN_ID, "a table is not taken for an index");

bool index_has_files(const Index *index)
{
    return !index->clustered && !index_is_checked_later(index) &&
           !index_methods[index->method].nearest;
}

StorageTable index_in_columns(Scope *scope, const Storage *storage, const Table *table,
                              const Index *index)
{
    TableLayout layout = table_layout(table->options);
    StorageTable out = entries_in_columns(scope, index->relation_id, index_is_inverted(index));

    ASSERT(index_has_files(index));
    out.rows_only = layout.tier == TABLE_TIER_ROWS || !storage_has_current_format(storage);
    out.always = layout.tier == TABLE_TIER_COLUMNS;
    out.group_rows = layout.group_rows ? layout.group_rows : storage_group_rows(storage);
    out.compression = layout.compression;
    return out;
}
