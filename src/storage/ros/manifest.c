// SPDX-License-Identifier: Apache-2.0
//
// Manifests and their tables: counted, copied on change, and a table as bytes for tier 3's meta.
// The bytes: format, number of segments, loaded_ts; each segment: low, through, since, whether it
// has a file (2: a part of one); a file: id, bytes, its tail, schema, groups, last key.
// Little-endian.
#include "storage/ros/manifest.h"

#include "base/array.h"
#include "base/memory.h"
#include "storage/ros/entries.h"

/* Format 1 did not know the files' tails, format 2 no loads. */
#define TABLE_FORMAT   3u
/* The same bytes, for files of index entries, which a program of format 3 would take for rows. */
#define ENTRIES_FORMAT 4u

/* --- tables --------------------------------------------------------------------------------- */

RosTable *ros_table_new(RelationId relation, const Segment *segments, uint32_t count)
{
    Scope *scope = scope_open(NULL, "tier 5 table");
    RosTable *table = scope_new(scope, RosTable);

    ASSERT(count > 0 && segments[0].low.len == 0);
    atomic_init(&table->references, 1);
    table->scope = scope;
    table->relation = relation;
    table->segments_count = count;
    table->news_met = scope_new(scope, _Atomic uint64_t);
    table->segments = scope_new_array(scope, Segment, count);
    table->least_through = TIMESTAMP_MAX;
    for (uint32_t i = 0; i < count; i++) {
        Segment *segment = &table->segments[i];

        *segment = segments[i];
        segment->low = str_copy(scope, segments[i].low);
        ASSERT(i == 0 || str_compare(segments[i - 1].low, segment->low) < 0); /* ROS-1 */
        table->least_through = MIN(table->least_through, segment->through);
        if (segment->file) {
            ros_file_ref(segment->file);
            table->rows_count += segment->file->rows_count;
            table->bytes += segment->file->bytes;
        }
    }
    return table;
}

RosTable *ros_table_ref(RosTable *table)
{
    atomic_fetch_add_explicit(&table->references, 1, memory_order_relaxed);
    return table;
}

void ros_table_unref(RosTable *table)
{
    if (!table || atomic_fetch_sub_explicit(&table->references, 1, memory_order_acq_rel) != 1)
        return;
    for (uint32_t i = 0; i < table->segments_count; i++)
        ros_file_unref(table->segments[i].file);
    scope_close(table->scope);
}

uint32_t ros_table_find(const RosTable *table, Str key)
{
    uint32_t low = 0, high = table->segments_count;

    while (high - low > 1) {
        uint32_t middle = (low + high) / 2;

        if (str_compare(table->segments[middle].low, key) <= 0)
            low = middle;
        else
            high = middle;
    }
    return low;
}

bool ros_table_high(const RosTable *table, uint32_t segment, Str *high)
{
    if (segment + 1 == table->segments_count)
        return false;
    *high = table->segments[segment + 1].low;
    return true;
}

/* --- loads ---------------------------------------------------------------------------------- */

typedef struct Overlay {
    Scope *scope;
    const RosTable *table; /* what lies below; NULL: nothing */
    ARRAY(Segment) segments;
} Overlay;

/* What `from` has of the range, which lies in it. */
static void put_part(Overlay *overlay, const Segment *from, const KeyRange *range)
{
    Segment part = *from;

    part.low = range->low;
    if (part.file &&
        (str_compare(part.file->last_key, range->low) < 0 ||
         (range->has_high && str_compare(part.file->groups[0].first_key, range->high) >= 0)))
        part.file = NULL;
    part.part =
        part.file && (from->part || str_compare(part.file->groups[0].first_key, range->low) < 0 ||
                      (range->has_high && str_compare(part.file->last_key, range->high) >= 0));
    array_push(overlay->scope, &overlay->segments, part);
}

/* What the table below has of the range. */
static void put_below(Overlay *overlay, const KeyRange *range)
{
    const RosTable *table = overlay->table;
    KeyRange part = *range;

    if (range->has_high && str_compare(range->low, range->high) >= 0)
        return;
    if (!table) {
        put_part(overlay, &(Segment){0}, range);
        return;
    }
    for (uint32_t i = ros_table_find(table, range->low); i < table->segments_count; i++) {
        if (range->has_high && str_compare(part.low, range->high) >= 0)
            return;
        part.has_high = ros_table_high(table, i, &part.high);
        if (range->has_high && (!part.has_high || str_compare(range->high, part.high) < 0)) {
            part.high = range->high;
            part.has_high = true;
        }
        put_part(overlay, &table->segments[i], &part);
        part.low = part.high;
    }
}

RosTable *ros_table_overlay(const RosTable *table, const RosTable *loaded, LoadTime time)
{
    Scope *scope = scope_open(NULL, "overlay");
    Overlay overlay = {.scope = scope, .table = table};
    KeyRange below = {.has_high = true}; /* from where the last file ends to where one begins */
    bool open = true;

    for (uint32_t i = 0; i < loaded->segments_count; i++) {
        Segment segment = loaded->segments[i];

        if (segment.since <= time.after || !segment.file)
            continue;
        below.high = segment.low;
        put_below(&overlay, &below);
        if (time.through) {
            segment.through = time.through;
            segment.since = time.since;
        }
        array_push(scope, &overlay.segments, segment);
        open = ros_table_high(loaded, i, &below.low);
    }
    below.has_high = false;
    if (open)
        put_below(&overlay, &below);
    RosTable *laid = ros_table_new(loaded->relation, overlay.segments.data, overlay.segments.count);
    laid->loaded_ts = MAX(time.since, MAX(loaded->loaded_ts, table ? table->loaded_ts : 0));
    scope_close(scope);
    return laid;
}

/* --- bytes ---------------------------------------------------------------------------------- */

static void put_u32(StrBuf *out, uint32_t value)
{
    strbuf_append(out, &value, sizeof value);
}

static void put_u64(StrBuf *out, uint64_t value)
{
    strbuf_append(out, &value, sizeof value);
}

static void put_str(StrBuf *out, Str value)
{
    put_u32(out, (uint32_t)value.len);
    strbuf_append_str(out, value);
}

static void put_file(StrBuf *out, const RosFile *file)
{
    put_u64(out, file->id);
    put_u64(out, file->bytes);
    put_u32(out, file->tail.bytes);
    put_u32(out, file->tail.crc);
    put_u32(out, file->schema.version);
    put_u32(out, file->schema.columns_count);
    for (uint32_t i = 0; i < file->schema.columns_count; i++) {
        put_u32(out, file->schema.columns[i].column_id);
        put_u32(out, file->schema.columns[i].type.oid);
        put_u32(out, (uint32_t)file->schema.columns[i].type.typmod);
    }
    put_u32(out, file->groups_count);
    for (uint32_t i = 0; i < file->groups_count; i++) {
        put_u32(out, file->groups[i].rows_count);
        put_str(out, file->groups[i].first_key);
    }
    put_str(out, file->last_key);
}

void ros_table_encode(StrBuf *out, const RosTable *table)
{
    put_u32(out, ros_table_entries_schema(table) ? ENTRIES_FORMAT : TABLE_FORMAT);
    put_u32(out, table->segments_count);
    put_u64(out, table->loaded_ts);
    for (uint32_t i = 0; i < table->segments_count; i++) {
        const Segment *segment = &table->segments[i];

        put_str(out, segment->low);
        put_u64(out, segment->through);
        put_u64(out, segment->since);
        put_u32(out, segment->file ? 1 + segment->part : 0);
        if (segment->file)
            put_file(out, segment->file);
    }
}

/* What is left to read; `bad` once something did not fit. */
typedef struct Reader {
    Str rest;
    uint32_t format;
    bool bad;
} Reader;

static const char *take(Reader *reader, size_t bytes)
{
    const char *at = reader->rest.ptr;

    if (reader->bad || bytes > reader->rest.len) {
        reader->bad = true;
        return NULL;
    }
    reader->rest = str_make(at + bytes, reader->rest.len - bytes);
    return at;
}

static uint32_t take_u32(Reader *reader)
{
    uint32_t value = 0;
    const char *at = take(reader, sizeof value);

    if (at)
        memcpy(&value, at, sizeof value);
    return value;
}

static uint64_t take_u64(Reader *reader)
{
    uint64_t value = 0;
    const char *at = take(reader, sizeof value);

    if (at)
        memcpy(&value, at, sizeof value);
    return value;
}

static Str take_str(Reader *reader)
{
    size_t len = take_u32(reader);
    const char *at = take(reader, len);

    return str_make(at, at ? len : 0);
}

/* A number of things that take at least `bytes` each. */
static uint32_t take_count(Reader *reader, size_t bytes)
{
    uint32_t count = take_u32(reader);

    if (count > reader->rest.len / bytes)
        reader->bad = true;
    return reader->bad ? 0 : count;
}

static RosFile *take_file(Scope *scope, Reader *reader, RosStore *store, RelationId relation)
{
    RosFileSpec spec = {.relation = relation};
    RowSchema schema = {0};
    uint32_t row = 0;

    spec.id = take_u64(reader);
    spec.bytes = take_u64(reader);
    if (reader->format > 1) {
        spec.tail.bytes = take_u32(reader);
        spec.tail.crc = take_u32(reader);
        reader->bad = reader->bad || spec.tail.bytes > spec.bytes;
    }
    schema.version = (uint16_t)take_u32(reader);
    schema.columns_count = take_count(reader, 12);
    RowColumn *columns = scope_new_array(scope, RowColumn, schema.columns_count);
    for (uint32_t i = 0; i < schema.columns_count; i++) {
        columns[i].column_id = take_u32(reader);
        columns[i].type.oid = take_u32(reader);
        columns[i].type.typmod = (int32_t)take_u32(reader);
        reader->bad = reader->bad || !type_info(columns[i].type.oid);
    }
    schema.columns = columns;
    spec.schema = &schema;
    spec.groups_count = take_count(reader, 8);
    RosGroup *groups = scope_new_array(scope, RosGroup, spec.groups_count);
    for (uint32_t i = 0; i < spec.groups_count; i++) {
        groups[i].first_row = row;
        groups[i].rows_count = take_u32(reader);
        groups[i].first_key = take_str(reader);
        row += groups[i].rows_count;
    }
    spec.groups = groups;
    spec.last_key = take_str(reader);
    if (reader->bad || spec.groups_count == 0)
        return NULL;
    return ros_file_new(store, &spec);
}

/* A file that an earlier segment has too is the same one. */
static void share_file(Segment *segments, uint32_t at)
{
    RosFile *file = segments[at].file;

    for (uint32_t i = 0; i < at; i++) {
        if (segments[i].file && segments[i].file->id == file->id) {
            segments[at].file = ros_file_ref(segments[i].file);
            ros_file_unref(file);
            return;
        }
    }
}

Status ros_table_decode(Ctx *ctx, RosStore *store, RelationId relation, Str bytes, RosTable **out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "decode");
    Reader reader = {.rest = bytes};

    reader.format = take_u32(&reader);
    uint32_t count = take_count(&reader, 16);
    Segment *segments = scope_new_array(scope, Segment, count);
    Timestamp loaded_ts = reader.format > 2 ? take_u64(&reader) : 0;

    if (reader.format < 1 || reader.format > ENTRIES_FORMAT)
        reader.bad = true;
    for (uint32_t i = 0; i < count && !reader.bad; i++) {
        segments[i].low = take_str(&reader);
        segments[i].through = take_u64(&reader);
        segments[i].since = reader.format > 2 ? take_u64(&reader) : 0;
        uint32_t file = take_u32(&reader);
        segments[i].part = file > 1;
        if (file) {
            segments[i].file = take_file(scope, &reader, store, relation);
            reader.bad = reader.bad || !segments[i].file;
        }
        if (segments[i].file)
            share_file(segments, i);
        if (i > 0 && str_compare(segments[i - 1].low, segments[i].low) >= 0)
            reader.bad = true;
    }
    if (reader.bad || count == 0 || segments[0].low.len)
        FAIL(ctx, E_DATA_CORRUPTED, "the manifest of relation %u is not readable", relation);
    *out = ros_table_new(relation, segments, count);
    (*out)->loaded_ts = loaded_ts;
done:
    for (uint32_t i = 0; i < count; i++)
        ros_file_unref(segments[i].file);
    scope_close(scope);
    return st;
}

/* --- manifests ------------------------------------------------------------------------------ */

Manifest *manifest_new(void)
{
    Manifest *manifest = mem_alloc_zero(sizeof *manifest);

    atomic_init(&manifest->references, 1);
    return manifest;
}

Manifest *manifest_ref(Manifest *manifest)
{
    atomic_fetch_add_explicit(&manifest->references, 1, memory_order_relaxed);
    return manifest;
}

void manifest_unref(Manifest *manifest)
{
    if (!manifest || atomic_fetch_sub_explicit(&manifest->references, 1, memory_order_acq_rel) != 1)
        return;
    for (uint32_t i = 0; i < manifest->tables_count; i++)
        ros_table_unref(manifest->tables[i]);
    mem_free(manifest->tables);
    mem_free(manifest);
}

const RosTable *manifest_table(const Manifest *manifest, RelationId relation)
{
    uint32_t low = 0, high = manifest->tables_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (manifest->tables[middle]->relation == relation)
            return manifest->tables[middle];
        if (manifest->tables[middle]->relation < relation)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

Manifest *manifest_replace(const Manifest *manifest, RelationId relation, RosTable *table)
{
    Manifest *changed = manifest_new();
    uint32_t count = 0;

    changed->number = manifest->number + 1;
    changed->tables = mem_alloc((manifest->tables_count + 1) * sizeof(RosTable *));
    for (uint32_t i = 0; i < manifest->tables_count; i++) {
        RosTable *kept = manifest->tables[i];

        if (table && kept->relation > relation) {
            changed->tables[count++] = table;
            table = NULL;
        }
        if (kept->relation != relation)
            changed->tables[count++] = ros_table_ref(kept);
    }
    if (table)
        changed->tables[count++] = table;
    changed->tables_count = count;
    return changed;
}
