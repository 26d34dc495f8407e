// SPDX-License-Identifier: Apache-2.0
//
// The file's metadata as a writer leaves it: schema, row groups, pairs, who wrote it, the order of
// bounds. Types are said in both the old and the new way. Called once a file.
#include "storage/parquet/thrift.h"
#include "storage/parquet/writer_int.h"

#define FORMAT_VERSION 2
#define CONVERTED_LIST 3

/* Names that the format asks for below a list. */
#define LIST_NODE    "list"
#define ELEMENT_NODE "element"

/* ConvertedType of a column, -1: none. */
static int converted_type(const Leaf *leaf)
{
    switch (leaf->logical) {
    case LOGICAL_STRING: return 0;
    case LOGICAL_DECIMAL: return 5;
    case LOGICAL_DATE: return 6;
    case LOGICAL_TIME: return 8;
    case LOGICAL_TIMESTAMP: return 10;
    case LOGICAL_INTEGER: return leaf->bits == 16 ? 16 : -1;
    case LOGICAL_INTERVAL: return 21;
    default: return -1;
    }
}

static void write_logical(StrBuf *out, int *last, const Leaf *leaf)
{
    int type = 0, fields = 0, unit = 0;

    if (leaf->logical == LOGICAL_NONE || leaf->logical == LOGICAL_INTERVAL)
        return;
    thrift_write_struct(out, last, 10);
    thrift_write_struct(out, &type, leaf->logical);
    if (leaf->logical == LOGICAL_DECIMAL) {
        thrift_write_int(out, &fields, 1, THRIFT_I32, leaf->scale);
        thrift_write_int(out, &fields, 2, THRIFT_I32, leaf->precision);
    } else if (leaf->logical == LOGICAL_TIME || leaf->logical == LOGICAL_TIMESTAMP) {
        thrift_write_bool(out, &fields, 1, leaf->utc);
        thrift_write_struct(out, &fields, 2);
        thrift_write_struct(out, &unit, leaf->unit);
        thrift_write_stop(out);
        thrift_write_stop(out);
    } else if (leaf->logical == LOGICAL_INTEGER) {
        thrift_write_int(out, &fields, 1, THRIFT_I8, leaf->bits);
        thrift_write_bool(out, &fields, 2, leaf->is_signed);
    }
    thrift_write_stop(out);
    thrift_write_stop(out);
}

static void write_leaf(StrBuf *out, Str name, int repetition, int32_t field_id, const Leaf *leaf)
{
    int last = 0;
    int converted = converted_type(leaf);

    thrift_write_int(out, &last, 1, THRIFT_I32, leaf->physical);
    if (leaf->physical == PHYSICAL_FIXED)
        thrift_write_int(out, &last, 2, THRIFT_I32, leaf->width);
    thrift_write_int(out, &last, 3, THRIFT_I32, repetition);
    thrift_write_bytes(out, &last, 4, name);
    if (converted >= 0)
        thrift_write_int(out, &last, 6, THRIFT_I32, converted);
    if (leaf->logical == LOGICAL_DECIMAL) {
        thrift_write_int(out, &last, 7, THRIFT_I32, leaf->scale);
        thrift_write_int(out, &last, 8, THRIFT_I32, leaf->precision);
    }
    if (field_id != PARQUET_NO_FIELD_ID)
        thrift_write_int(out, &last, 9, THRIFT_I32, field_id);
    write_logical(out, &last, leaf);
    thrift_write_stop(out);
}

/* A node with one child. */
static void write_parent(StrBuf *out, Str name, int repetition, int32_t field_id, bool is_list)
{
    int last = 0, type = 0;

    thrift_write_int(out, &last, 3, THRIFT_I32, repetition);
    thrift_write_bytes(out, &last, 4, name);
    thrift_write_int(out, &last, 5, THRIFT_I32, 1);
    if (is_list)
        thrift_write_int(out, &last, 6, THRIFT_I32, CONVERTED_LIST);
    if (field_id != PARQUET_NO_FIELD_ID)
        thrift_write_int(out, &last, 9, THRIFT_I32, field_id);
    if (is_list) {
        thrift_write_struct(out, &last, 10);
        thrift_write_struct(out, &type, LOGICAL_LIST);
        thrift_write_stop(out);
        thrift_write_stop(out);
    }
    thrift_write_stop(out);
}

static void write_schema(StrBuf *out, int *last, const ParquetWriter *writer)
{
    uint32_t count = writer->options.columns_count;
    uint32_t nodes = 1;
    int root = 0;

    for (uint32_t i = 0; i < count; i++)
        nodes += writer->leaves[i].is_list ? 3 : 1;
    thrift_write_list(out, last, 2, THRIFT_STRUCT, nodes);
    thrift_write_bytes(out, &root, 4, STR("schema"));
    thrift_write_int(out, &root, 5, THRIFT_I32, count);
    thrift_write_stop(out);
    for (uint32_t i = 0; i < count; i++) {
        const ParquetColumn *column = &writer->options.columns[i];
        const Leaf *leaf = &writer->leaves[i];
        int repetition = column->not_null ? REPETITION_REQUIRED : REPETITION_OPTIONAL;
        if (leaf->is_list) {
            write_parent(out, column->name, repetition, column->field_id, true);
            write_parent(out, STR(LIST_NODE), REPETITION_REPEATED, PARQUET_NO_FIELD_ID, false);
            write_leaf(out, STR(ELEMENT_NODE), REPETITION_OPTIONAL, PARQUET_NO_FIELD_ID, leaf);
        } else {
            write_leaf(out, column->name, repetition, column->field_id, leaf);
        }
    }
}

static void write_statistics(StrBuf *out, int *last, const Leaf *leaf, const WrittenChunk *chunk)
{
    int fields = 0;

    thrift_write_struct(out, last, 12);
    thrift_write_int(out, &fields, 3, THRIFT_I64, (int64_t)chunk->nulls_count);
    if (chunk->distinct_count)
        thrift_write_int(out, &fields, 4, THRIFT_I64, chunk->distinct_count);
    if (chunk->has_bounds) {
        thrift_write_bytes(out, &fields, 5, chunk->max.bytes);
        thrift_write_bytes(out, &fields, 6, chunk->min.bytes);
        thrift_write_bool(out, &fields, 7, chunk->max.exact);
        thrift_write_bool(out, &fields, 8, chunk->min.exact);
    }
    if (leaf->physical == PHYSICAL_FLOAT || leaf->physical == PHYSICAL_DOUBLE)
        thrift_write_int(out, &fields, 9, THRIFT_I64, chunk->nans_count);
    thrift_write_stop(out);
}

static void write_chunk_data(StrBuf *out, const ParquetWriter *writer, uint32_t column,
                             const WrittenGroup *group)
{
    const WrittenChunk *chunk = &group->chunks[column];
    const Leaf *leaf = &writer->leaves[column];
    int last = 0;

    thrift_write_int(out, &last, 1, THRIFT_I32, leaf->physical);
    thrift_write_list(out, &last, 2, THRIFT_I32, chunk->dictionary_offset ? 3 : 2);
    if (chunk->dictionary_offset)
        thrift_put_int(out, ENCODING_PLAIN);
    thrift_put_int(out, chunk->encoding);
    thrift_put_int(out, ENCODING_RLE); /* levels */
    thrift_write_list(out, &last, 3, THRIFT_BINARY, leaf->is_list ? 3 : 1);
    thrift_put_bytes(out, writer->options.columns[column].name);
    if (leaf->is_list) {
        thrift_put_bytes(out, STR(LIST_NODE));
        thrift_put_bytes(out, STR(ELEMENT_NODE));
    }
    thrift_write_int(out, &last, 4, THRIFT_I32,
                     codec_from_compression((Compression)chunk->compression));
    thrift_write_int(out, &last, 5, THRIFT_I64, (int64_t)chunk->values_count);
    thrift_write_int(out, &last, 6, THRIFT_I64, (int64_t)chunk->plain_bytes);
    thrift_write_int(out, &last, 7, THRIFT_I64, (int64_t)chunk->bytes);
    thrift_write_int(out, &last, 9, THRIFT_I64, (int64_t)chunk->offset);
    if (chunk->dictionary_offset)
        thrift_write_int(out, &last, 11, THRIFT_I64, (int64_t)chunk->dictionary_offset);
    write_statistics(out, &last, leaf, chunk);
    if (chunk->bloom_bytes) {
        thrift_write_int(out, &last, 14, THRIFT_I64, (int64_t)chunk->bloom_offset);
        thrift_write_int(out, &last, 15, THRIFT_I32, chunk->bloom_bytes);
    }
    thrift_write_stop(out);
}

static void write_chunk(StrBuf *out, const ParquetWriter *writer, uint32_t column,
                        const WrittenGroup *group)
{
    const WrittenChunk *chunk = &group->chunks[column];
    int last = 0;

    thrift_write_int(out, &last, 2, THRIFT_I64, 0);
    thrift_write_struct(out, &last, 3);
    write_chunk_data(out, writer, column, group);
    thrift_write_int(out, &last, 4, THRIFT_I64, (int64_t)chunk->locations_offset);
    thrift_write_int(out, &last, 5, THRIFT_I32, (int64_t)chunk->locations.len);
    if (chunk->bounds.len) {
        thrift_write_int(out, &last, 6, THRIFT_I64, (int64_t)chunk->bounds_offset);
        thrift_write_int(out, &last, 7, THRIFT_I32, (int64_t)chunk->bounds.len);
    }
    thrift_write_stop(out);
}

static void write_sorting(StrBuf *out, int *last, const ParquetWriter *writer)
{
    uint32_t count = writer->options.sorted_columns;

    if (count == 0)
        return;
    thrift_write_list(out, last, 4, THRIFT_STRUCT, count);
    for (uint32_t i = 0; i < count; i++) {
        int fields = 0;
        thrift_write_int(out, &fields, 1, THRIFT_I32, i);
        thrift_write_bool(out, &fields, 2, false);
        thrift_write_bool(out, &fields, 3, false);
        thrift_write_stop(out);
    }
}

static void write_group(StrBuf *out, const ParquetWriter *writer, uint32_t at)
{
    const WrittenGroup *group = &writer->groups.data[at];
    uint32_t count = writer->options.columns_count;
    uint64_t bytes = 0, plain_bytes = 0;
    int last = 0;

    thrift_write_list(out, &last, 1, THRIFT_STRUCT, count);
    for (uint32_t column = 0; column < count; column++) {
        write_chunk(out, writer, column, group);
        bytes += group->chunks[column].bytes;
        plain_bytes += group->chunks[column].plain_bytes;
    }
    thrift_write_int(out, &last, 2, THRIFT_I64, (int64_t)plain_bytes);
    thrift_write_int(out, &last, 3, THRIFT_I64, group->rows);
    write_sorting(out, &last, writer);
    if (count) {
        const WrittenChunk *first = &group->chunks[0];
        uint64_t offset = first->dictionary_offset ? first->dictionary_offset : first->offset;
        thrift_write_int(out, &last, 5, THRIFT_I64, (int64_t)offset);
    }
    thrift_write_int(out, &last, 6, THRIFT_I64, (int64_t)bytes);
    if (at <= INT16_MAX)
        thrift_write_int(out, &last, 7, THRIFT_I16, at);
    thrift_write_stop(out);
}

static void write_pairs(StrBuf *out, int *last, const ParquetWriter *writer)
{
    thrift_write_list(out, last, 5, THRIFT_STRUCT, writer->pairs.count);
    for (uint32_t i = 0; i < writer->pairs.count; i++) {
        int fields = 0;
        thrift_write_bytes(out, &fields, 1, writer->pairs.data[i].key);
        thrift_write_bytes(out, &fields, 2, writer->pairs.data[i].value);
        thrift_write_stop(out);
    }
}

void footer_write(StrBuf *out, const ParquetWriter *writer)
{
    uint64_t rows = 0;
    int last = 0;

    for (uint32_t i = 0; i < writer->groups.count; i++)
        rows += writer->groups.data[i].rows;
    thrift_write_int(out, &last, 1, THRIFT_I32, FORMAT_VERSION);
    write_schema(out, &last, writer);
    thrift_write_int(out, &last, 3, THRIFT_I64, (int64_t)rows);
    thrift_write_list(out, &last, 4, THRIFT_STRUCT, writer->groups.count);
    for (uint32_t i = 0; i < writer->groups.count; i++)
        write_group(out, writer, i);
    write_pairs(out, &last, writer);
    thrift_write_bytes(out, &last, 6, STR(PARQUET_CREATOR " version " DBASPOT_VERSION));
    thrift_write_list(out, &last, 7, THRIFT_STRUCT, writer->options.columns_count);
    for (uint32_t i = 0; i < writer->options.columns_count; i++) {
        int order = 0;
        thrift_write_struct(out, &order, 1); /* the type's own */
        thrift_write_stop(out);
        thrift_write_stop(out);
    }
    thrift_write_stop(out);
}
