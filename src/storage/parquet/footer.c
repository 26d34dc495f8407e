// SPDX-License-Identifier: Apache-2.0
//
// The file's metadata, read in two rounds: first the schema and what else the row groups need to be
// understood, then these. Nothing is copied but what changes its form. Called when a file is
// opened.
#include "storage/parquet/convert.h"
#include "storage/parquet/nested.h"
#include "storage/parquet/thrift.h"
#include "types/blanks.h"

/* The metadata as it is being read. */
typedef struct Footer {
    ParquetFile *file;
    Scope *scope;
    ThriftReader in;
    const uint8_t *groups; /* where the list of row groups begins */
    ThriftField groups_field;
    SchemaNode *nodes;
    uint32_t nodes_count;

    int32_t *columns;    /* by leaf: the column it is, or -1 */
    bool orders_unknown; /* a column's order is none that we know: trust no bounds */
    bool has_orders;
    bool has_nested;
} Footer;

/* ConvertedType, which older files have alone. */
static void apply_converted(Leaf *leaf, int64_t converted)
{
    static const struct {
        uint8_t logical;
        uint8_t unit;
        uint8_t bits;
        bool is_signed;
    } meanings[] = {
        {LOGICAL_STRING, 0, 0, false},
        {LOGICAL_MAP, 0, 0, false},
        {LOGICAL_MAP, 0, 0, false},
        {LOGICAL_LIST, 0, 0, false},
        {LOGICAL_ENUM, 0, 0, false},
        {LOGICAL_DECIMAL, 0, 0, false},
        {LOGICAL_DATE, 0, 0, false},
        {LOGICAL_TIME, UNIT_MILLIS, 0, false},
        {LOGICAL_TIME, UNIT_MICROS, 0, false},
        {LOGICAL_TIMESTAMP, UNIT_MILLIS, 0, false},
        {LOGICAL_TIMESTAMP, UNIT_MICROS, 0, false},
        {LOGICAL_INTEGER, 0, 8, false},
        {LOGICAL_INTEGER, 0, 16, false},
        {LOGICAL_INTEGER, 0, 32, false},
        {LOGICAL_INTEGER, 0, 64, false},
        {LOGICAL_INTEGER, 0, 8, true},
        {LOGICAL_INTEGER, 0, 16, true},
        {LOGICAL_INTEGER, 0, 32, true},
        {LOGICAL_INTEGER, 0, 64, true},
        {LOGICAL_JSON, 0, 0, false},
        {LOGICAL_BSON, 0, 0, false},
        {LOGICAL_INTERVAL, 0, 0, false},
    };

    if (converted < 0 || converted >= (int64_t)ARRAY_COUNT(meanings))
        return;
    leaf->logical = meanings[converted].logical;
    leaf->unit = meanings[converted].unit;
    leaf->bits = meanings[converted].bits;
    leaf->is_signed = meanings[converted].is_signed;
    /* Converted timestamps are instants. */
    leaf->utc = leaf->logical == LOGICAL_TIMESTAMP;
}

static void read_unit(ThriftReader *in, Leaf *leaf)
{
    ThriftField field = {0};

    while (thrift_next(in, &field)) {
        leaf->unit = (uint8_t)field.id;
        thrift_skip(in, &field);
    }
    if (leaf->unit < UNIT_MILLIS || leaf->unit > UNIT_NANOS)
        in->bad = true;
}

/* The struct in the union LogicalType: all that have fields have them numbered alike enough. */
static void read_logical_struct(ThriftReader *in, Leaf *leaf)
{
    ThriftField field = {0};

    while (thrift_next(in, &field)) {
        if (leaf->logical == LOGICAL_DECIMAL && field.id == 1)
            leaf->scale = (int32_t)thrift_int(in, &field);
        else if (leaf->logical == LOGICAL_DECIMAL && field.id == 2)
            leaf->precision = (int32_t)thrift_int(in, &field);
        else if (leaf->logical == LOGICAL_INTEGER && field.id == 1)
            leaf->bits = (uint8_t)thrift_int(in, &field);
        else if (leaf->logical == LOGICAL_INTEGER && field.id == 2)
            leaf->is_signed = thrift_bool(in, &field);
        else if ((leaf->logical == LOGICAL_TIME || leaf->logical == LOGICAL_TIMESTAMP) &&
                 field.id == 1)
            leaf->utc = thrift_bool(in, &field);
        else if ((leaf->logical == LOGICAL_TIME || leaf->logical == LOGICAL_TIMESTAMP) &&
                 field.id == 2)
            read_unit(in, leaf);
        else
            thrift_skip(in, &field);
    }
}

static void read_logical(ThriftReader *in, Leaf *leaf)
{
    ThriftField field = {0};

    while (thrift_next(in, &field)) {
        leaf->logical =
            field.id > 0 && field.id < LOGICAL_OTHER ? (uint8_t)field.id : LOGICAL_OTHER;
        if (field.type == THRIFT_STRUCT)
            read_logical_struct(in, leaf);
        else
            thrift_skip(in, &field);
    }
}

static void read_node(ThriftReader *in, SchemaNode *node)
{
    ThriftField field = {0};
    Leaf *leaf = &node->leaf;

    *node = (SchemaNode){.field_id = PARQUET_NO_FIELD_ID};
    int64_t physical = PHYSICAL_GROUP;
    while (thrift_next(in, &field)) {
        switch (field.id) {
        case 1: physical = thrift_int(in, &field); break;
        case 2: leaf->width = (uint32_t)thrift_int(in, &field); break;
        case 3: node->repetition = (uint8_t)thrift_int(in, &field); break;
        case 4: node->name = thrift_bytes(in, &field); break;
        case 5: node->children = (int32_t)thrift_int(in, &field); break;
        case 6: apply_converted(leaf, thrift_int(in, &field)); break;
        case 7: leaf->scale = (int32_t)thrift_int(in, &field); break;
        case 8: leaf->precision = (int32_t)thrift_int(in, &field); break;
        case 9: node->field_id = (int32_t)thrift_int(in, &field); break;
        case 10: read_logical(in, leaf); break;
        default: thrift_skip(in, &field);
        }
    }
    leaf->physical = (uint8_t)physical;
    if (physical < 0 || physical > PHYSICAL_GROUP || node->children < 0 ||
        leaf->width > INT32_MAX || node->repetition > REPETITION_REPEATED)
        in->bad = true;
}

static Status read_schema(Ctx *ctx, Footer *footer, const ThriftField *field)
{
    Status st = OK;
    ThriftField element;
    void *nodes;

    footer->nodes_count = thrift_list(&footer->in, field, &element);
    TRY(scope_alloc_data(ctx, footer->scope, footer->nodes_count * sizeof(SchemaNode), &nodes));
    footer->nodes = nodes;
    for (uint32_t i = 0; i < footer->nodes_count; i++)
        read_node(&footer->in, &footer->nodes[i]);
done:
    return st;
}

static Status read_pairs(Ctx *ctx, Footer *footer, const ThriftField *field)
{
    Status st = OK;
    ParquetInfo *info = &footer->file->info;
    ThriftField element;
    void *pairs;

    info->pairs_count = thrift_list(&footer->in, field, &element);
    TRY(scope_alloc_data(ctx, footer->scope, info->pairs_count * sizeof(ParquetPair), &pairs));
    info->pairs = pairs;
    for (uint32_t i = 0; i < info->pairs_count; i++) {
        ParquetPair pair = {0};
        ThriftField inner = {0};
        while (thrift_next(&footer->in, &inner)) {
            if (inner.id == 1)
                pair.key = thrift_bytes(&footer->in, &inner);
            else if (inner.id == 2)
                pair.value = thrift_bytes(&footer->in, &inner);
            else
                thrift_skip(&footer->in, &inner);
        }
        ((ParquetPair *)pairs)[i] = pair;
    }
done:
    return st;
}

static void read_orders(Footer *footer, const ThriftField *field)
{
    ThriftField element;
    uint32_t count = thrift_list(&footer->in, field, &element);

    footer->has_orders = true;
    for (uint32_t i = 0; i < count; i++) {
        ThriftField order = {0};
        while (thrift_next(&footer->in, &order)) {
            footer->orders_unknown |= order.id != 1;
            thrift_skip(&footer->in, &order);
        }
    }
}

/* The first round. */
static Status read_file_fields(Ctx *ctx, Footer *footer)
{
    Status st = OK;
    ThriftReader *in = &footer->in;
    ThriftField field = {0};

    while (thrift_next(in, &field)) {
        if (field.id == 2) {
            TRY(read_schema(ctx, footer, &field));
        } else if (field.id == 4) {
            footer->groups = in->at;
            footer->groups_field = field;
            thrift_skip(in, &field);
        } else if (field.id == 5) {
            TRY(read_pairs(ctx, footer, &field));
        } else if (field.id == 6) {
            footer->file->creator = thrift_bytes(in, &field);
        } else if (field.id == 7) {
            read_orders(footer, &field);
        } else {
            thrift_skip(in, &field);
        }
    }
done:
    return st;
}

/* What struct Statistics says. */
typedef struct Bounds {
    Str old_min, old_max, min, max;
    int64_t nulls_count;
    int64_t distinct_count;
    int64_t nans_count;
    /* Strings may be cut short where nothing is said; numbers are not. */
    bool min_exact, max_exact;
} Bounds;

static const Bounds unknown_bounds = {.nulls_count = -1, .distinct_count = -1, .nans_count = -1};

static void read_bounds(ThriftReader *in, Bounds *bounds)
{
    ThriftField field = {0};

    *bounds = unknown_bounds;
    while (thrift_next(in, &field)) {
        switch (field.id) {
        case 1: bounds->old_max = thrift_bytes(in, &field); break;
        case 2: bounds->old_min = thrift_bytes(in, &field); break;
        case 3: bounds->nulls_count = thrift_int(in, &field); break;
        case 4: bounds->distinct_count = thrift_int(in, &field); break;
        case 5: bounds->max = thrift_bytes(in, &field); break;
        case 6: bounds->min = thrift_bytes(in, &field); break;
        case 7: bounds->max_exact = thrift_bool(in, &field); break;
        case 8: bounds->min_exact = thrift_bool(in, &field); break;
        case 9: bounds->nans_count = thrift_int(in, &field); break;
        default: thrift_skip(in, &field);
        }
    }
}

/* The old fields are in the order of signed numbers, whatever the type. */
static bool old_bounds_hold(const Leaf *leaf)
{
    return leaf->physical != PHYSICAL_BYTES && leaf->physical != PHYSICAL_FIXED &&
           leaf->form != FORM_UINT32 && leaf->form != FORM_UINT64;
}

static void apply_bounds(const Footer *footer, const Leaf *leaf, const Bounds *bounds, Chunk *chunk)
{
    ParquetStats *stats = &chunk->stats;
    Str min = bounds->min;
    Str max = bounds->max;

    /* Of lists, NULL elements are counted, too. */
    stats->nulls_count = leaf->is_list ? -1 : bounds->nulls_count;
    stats->distinct_count = leaf->is_list ? -1 : bounds->distinct_count;
    chunk->may_have_nans = bounds->nans_count != 0;
    if (leaf->is_list || leaf->reason || footer->orders_unknown)
        return;
    if (type_holds_blanks(leaf->type)) /* Its order is not that of its bytes. */
        return;
    chunk->bounds_hold = footer->has_orders;
    if (min.ptr == NULL || max.ptr == NULL || !footer->has_orders) {
        if (!old_bounds_hold(leaf))
            return;
        min = bounds->min.ptr ? bounds->min : bounds->old_min;
        max = bounds->max.ptr ? bounds->max : bounds->old_max;
    }
    if (min.ptr == NULL || max.ptr == NULL || !value_from_bound(leaf, min, &stats->min) ||
        !value_from_bound(leaf, max, &stats->max))
        return;
    if (chunk->may_have_nans)
        bound_admit_nan(&stats->max);
    stats->has_bounds = true;
    stats->exact = leaf->physical != PHYSICAL_BYTES || (bounds->min_exact && bounds->max_exact);
}

static uint16_t read_encodings(ThriftReader *in, const ThriftField *field)
{
    ThriftField element;
    uint16_t encodings = 0;

    for (uint32_t left = thrift_list(in, field, &element); left > 0; left--) {
        uint64_t encoding = (uint64_t)thrift_int(in, &element);
        if (encoding < 16)
            encodings |= (uint16_t)(1u << encoding);
    }
    return encodings;
}

static void read_chunk_data(ThriftReader *in, Chunk *chunk, Bounds *bounds)
{
    ThriftField field = {0};
    int64_t dictionary = 0;

    while (thrift_next(in, &field)) {
        switch (field.id) {
        case 2: chunk->encodings = read_encodings(in, &field); break;
        case 4: chunk->codec = (int8_t)thrift_int(in, &field); break;
        case 5: chunk->values_count = (uint64_t)thrift_int(in, &field); break;
        case 7: chunk->bytes = (uint64_t)thrift_int(in, &field); break;
        case 9: chunk->offset = (uint64_t)thrift_int(in, &field); break;
        case 11: dictionary = thrift_int(in, &field); break;
        case 12: read_bounds(in, bounds); break;
        case 14: chunk->bloom_offset = (uint64_t)thrift_int(in, &field); break;
        case 15: chunk->bloom_bytes = (uint32_t)thrift_int(in, &field); break;
        default: thrift_skip(in, &field);
        }
    }
    if (dictionary > 0 && (uint64_t)dictionary < chunk->offset)
        chunk->offset = (uint64_t)dictionary;
}

static void read_chunk(ThriftReader *in, Chunk *chunk, Bounds *bounds)
{
    ThriftField field = {0};

    *chunk = (Chunk){.codec = -1, .stats = {.nulls_count = -1, .distinct_count = -1}};
    *bounds = unknown_bounds;
    while (thrift_next(in, &field)) {
        switch (field.id) {
        case 1: chunk->elsewhere = thrift_bytes(in, &field).len > 0; break;
        case 3:
            if (field.type == THRIFT_STRUCT)
                read_chunk_data(in, chunk, bounds);
            else
                thrift_skip(in, &field);
            break;
        case 4: chunk->pages_offset = (uint64_t)thrift_int(in, &field); break;
        case 5: chunk->pages_bytes = (uint32_t)thrift_int(in, &field); break;
        case 6: chunk->bounds_offset = (uint64_t)thrift_int(in, &field); break;
        case 7: chunk->bounds_bytes = (uint32_t)thrift_int(in, &field); break;
        case 8:
            chunk->elsewhere = true;
            thrift_skip(in, &field);
            break;
        default: thrift_skip(in, &field);
        }
    }
}

/* Early parquet-mr left the dictionary page's header out of a chunk's size, at a time when
   it did not yet record its version. */
static void repair_chunk_size(const ParquetFile *file, Chunk *chunk)
{
    const uint64_t header_bytes_max = 100;

    if (str_is(file->creator, "parquet-mr"))
        chunk->bytes = MIN(chunk->bytes + header_bytes_max, file->bytes - chunk->offset);
}

/* The columns of row group `group`. */
static Status read_chunks(Ctx *ctx, Footer *footer, const ThriftField *field, uint32_t group)
{
    ParquetFile *file = footer->file;
    ThriftField element;
    uint32_t count = thrift_list(&footer->in, field, &element);

    if (count != file->leaves_count)
        return parquet_corrupted(ctx, file->file, file->bytes,
                                 "a row group has another number of columns than the schema");
    for (uint32_t i = 0; i < count && !footer->in.bad; i++) {
        Chunk chunk;
        Bounds bounds;
        read_chunk(&footer->in, &chunk, &bounds);
        int32_t column = footer->columns[i];
        if (column < 0)
            continue;
        if (chunk.offset > file->bytes || chunk.bytes > file->bytes - chunk.offset)
            return parquet_corrupted(ctx, file->file, chunk.offset,
                                     "a column lies beyond the file's end");
        repair_chunk_size(file, &chunk);
        if (file->leaves[column].nested) {
            Chunk *whole = file_chunk(file, group, (uint32_t)column);
            whole->bytes += chunk.bytes;
            whole->stats = chunk.stats;
            file->nested_chunks[(size_t)group * file->leaves_count + i] = chunk;
            continue;
        }
        apply_bounds(footer, &file->leaves[column], &bounds, &chunk);
        *file_chunk(file, group, (uint32_t)column) = chunk;
    }
    return OK;
}

static Status read_group(Ctx *ctx, Footer *footer, uint32_t group, ParquetGroup *out)
{
    Status st = OK;
    ParquetFile *file = footer->file;
    ThriftField field = {0};
    int64_t rows = -1;
    bool has_chunks = false;

    while (thrift_next(&footer->in, &field)) {
        if (field.id == 1) {
            TRY(read_chunks(ctx, footer, &field, group));
            has_chunks = true;
        } else if (field.id == 3) {
            rows = thrift_int(&footer->in, &field);
        } else {
            thrift_skip(&footer->in, &field);
        }
    }
    if (!footer->in.bad && (rows < 0 || rows > INT32_MAX || !has_chunks))
        return parquet_corrupted(ctx, file->file, file->bytes, "a row group makes no sense");
    *out = (ParquetGroup){file->info.rows_count, (uint32_t)rows};
    file->info.rows_count += (uint32_t)rows;
done:
    return st;
}

/* The second round. */
static Status read_groups(Ctx *ctx, Footer *footer)
{
    Status st = OK;
    ParquetFile *file = footer->file;
    ThriftField element;
    void *groups, *chunks;

    footer->in.at = footer->groups;
    uint32_t count = thrift_list(&footer->in, &footer->groups_field, &element);
    size_t each = file->info.columns_count * sizeof(Chunk);
    /* Each chunk takes a byte at least, so this is bounded by the footer's size. */
    if (each && (uint64_t)count * file->leaves_count > (uint64_t)(footer->in.end - footer->in.at))
        return parquet_corrupted(ctx, file->file, file->bytes, "the row groups end too early");
    TRY(scope_alloc_data(ctx, footer->scope, count * sizeof(ParquetGroup), &groups));
    TRY(scope_alloc_data(ctx, footer->scope, count * each, &chunks));
    memset(chunks, 0, count * each);
    file->info.groups = groups;
    file->info.groups_count = count;
    file->chunks = chunks;
    if (footer->has_nested) {
        TRY(scope_alloc_data(ctx, footer->scope, sizeof(Chunk) * count * file->leaves_count,
                             &chunks));
        file->nested_chunks = chunks;
    }
    for (uint32_t i = 0; i < count && !footer->in.bad; i++)
        TRY(read_group(ctx, footer, i, &((ParquetGroup *)groups)[i]));
done:
    return st;
}

static Status map_leaves(Ctx *ctx, Footer *footer)
{
    Status st = OK;
    const ParquetFile *file = footer->file;
    void *columns;

    TRY(scope_alloc_data(ctx, footer->scope, file->leaves_count * sizeof(int32_t), &columns));
    memset(columns, 0xff, file->leaves_count * sizeof(int32_t));
    footer->columns = columns;
    for (uint32_t i = 0; i < file->info.columns_count; i++) {
        const Leaf *leaf = &file->leaves[i];
        uint32_t count = leaf->nested ? leaf->nested->leaves.count : leaf->reason == NULL;
        footer->has_nested |= leaf->nested != NULL;
        for (uint32_t k = 0; k < count; k++)
            footer->columns[leaf->chunk + k] = (int32_t)i;
    }
done:
    return st;
}

Status footer_read(Ctx *ctx, Scope *scope, ParquetFile *file, Str metadata)
{
    Status st = OK;
    Footer footer = {.file = file, .scope = scope};

    thrift_read(&footer.in, metadata);
    TRY(read_file_fields(ctx, &footer));
    if (footer.in.bad || footer.groups == NULL)
        return parquet_corrupted(ctx, file->file, file->bytes, "the metadata makes no sense");
    for (uint32_t i = 0; i < footer.nodes_count; i++)
        footer.nodes[i].leaf.truncates = file->truncates;
    TRY(schema_read_columns(ctx, scope, file, footer.nodes, footer.nodes_count));
    schema_apply_types(file);
    arrow_schema_apply(scope, file);
    TRY(map_leaves(ctx, &footer));
    TRY(read_groups(ctx, &footer));
    if (footer.in.bad)
        return parquet_corrupted(ctx, file->file, file->bytes, "the metadata makes no sense");
done:
    return st;
}
