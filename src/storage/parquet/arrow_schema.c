// SPDX-License-Identifier: Apache-2.0
//
// Finds duration columns. Parquet has no such type: Arrow writes plain int64 and records the unit
// in a copy of its own schema, a FlatBuffer (Message.fbs and Schema.fbs of Apache Arrow). A
// malformed copy is ignored.
#include "os/crypto.h"
#include "storage/parquet/parquet_int.h"

#define IPC_CONTINUATION UINT32_MAX
#define TYPE_DURATION    18

/* Field numbers in their tables. */
#define MESSAGE_HEADER 2
#define SCHEMA_FIELDS  1
#define FIELD_NAME     0
#define FIELD_TYPE_TAG 2
#define FIELD_TYPE     3
#define DURATION_UNIT  0

/* Offset 0 is the message prefix, so it can stand for an absent field. Returns 0 out of bounds. */
static size_t load(Str buffer, size_t at, size_t bytes)
{
    uint32_t value = 0;

    if (at && at < buffer.len && bytes <= buffer.len - at)
        memcpy(&value, buffer.ptr + at, bytes);
    return value;
}

static size_t follow(Str buffer, size_t at)
{
    return at + load(buffer, at, 4);
}

static size_t field_at(Str buffer, size_t table, size_t number)
{
    size_t vtable = table - (size_t)(int32_t)load(buffer, table, 4);
    size_t slot = 4 + 2 * number;
    size_t offset = slot < load(buffer, vtable, 2) ? load(buffer, vtable + slot, 2) : 0;

    return offset ? table + offset : 0;
}

static size_t child(Str buffer, size_t table, size_t number)
{
    return follow(buffer, field_at(buffer, table, number));
}

static void apply_field(Str buffer, size_t field, Leaf *leaf, ParquetColumn *column)
{
    size_t name = child(buffer, field, FIELD_NAME), length = load(buffer, name, 4);
    size_t unit_at = field_at(buffer, child(buffer, field, FIELD_TYPE), DURATION_UNIT);
    size_t unit = unit_at ? load(buffer, unit_at, 2) : UNIT_MILLIS;

    if (column->type.oid != OID_INT8 || leaf->physical != PHYSICAL_INT64 ||
        load(buffer, field_at(buffer, field, FIELD_TYPE_TAG), 1) != TYPE_DURATION ||
        unit > UNIT_NANOS)
        return;
    if (name + 4 + length > buffer.len ||
        !str_equal(str_make(buffer.ptr + name + 4, length), column->name))
        return;
    leaf->form = FORM_DURATION;
    leaf->unit = (uint8_t)unit;
    leaf->type = column->type = sql_type(OID_INTERVAL);
}

void arrow_schema_apply(Scope *scope, ParquetFile *file)
{
    const Str *encoded = parquet_value(file, STR("ARROW:schema"));
    ParquetColumn *columns = (ParquetColumn *)(uintptr_t)file->info.columns;
    uint32_t prefix;
    Str buffer;

    if (!encoded || !encoded->len || !crypto_base64_decode(scope, *encoded, &buffer) ||
        buffer.len < sizeof prefix)
        return;
    memcpy(&prefix, buffer.ptr, sizeof prefix);
    size_t message = follow(buffer, prefix == IPC_CONTINUATION ? 8 : 4);
    size_t fields = child(buffer, child(buffer, message, MESSAGE_HEADER), SCHEMA_FIELDS);
    for (size_t i = 0; i < file->info.columns_count && i < load(buffer, fields, 4); i++)
        apply_field(buffer, follow(buffer, fields + 4 + 4 * i), &file->leaves[i], &columns[i]);
}
