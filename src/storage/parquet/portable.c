// SPDX-License-Identifier: Apache-2.0
//
// An integer that stands for something else, such as an enum's label or an amount of money, counts
// as a private form. See portable.h.
#include "storage/parquet/portable.h"

#include "storage/parquet/writer_int.h"

SqlType parquet_portable_type(SqlType type)
{
    Leaf leaf;

    if (type_is_user(type.oid))
        return sql_type(OID_INVALID);
    leaf_from_type(type, true, &leaf);
    if (leaf.logical == LOGICAL_STRING)
        return sql_type(OID_TEXT);
    if (leaf.logical == LOGICAL_DECIMAL)
        return type_numeric(leaf.precision, leaf.scale);
    switch (type.oid) {
    case OID_BOOL:
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
    case OID_FLOAT4:
    case OID_FLOAT8:
    case OID_DATE:
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
    case OID_UUID:
    case OID_BYTEA: return sql_type(type.oid);
    default: return sql_type(OID_INVALID);
    }
}

static uint32_t least_decimal_bytes(int precision)
{
    uint128_t largest = 0;
    uint32_t bytes = 1;

    for (int i = 0; i < precision; i++)
        largest = largest * 10 + 9;
    while (largest >> (8 * bytes - 1))
        bytes++;
    return bytes;
}

void parquet_writer_suit_iceberg(ParquetWriter *writer)
{
    writer->omits_uuid_bounds = true;
    for (uint32_t i = 0; i < writer->options.columns_count; i++) {
        if (writer->leaves[i].form == FORM_DECIMAL)
            writer->leaves[i].width = least_decimal_bytes(writer->leaves[i].precision);
    }
}

bool parquet_column_suits_iceberg(const ParquetFile *file, uint32_t column)
{
    const Leaf *leaf = &file->leaves[column];
    bool is_too_wide =
        leaf->form == FORM_DECIMAL && leaf->width > least_decimal_bytes(leaf->precision);

    for (uint32_t group = 0; is_too_wide && group < file->info.groups_count; group++) {
        if (parquet_has_bloom(file, group, column))
            return false;
    }
    return leaf->logical != LOGICAL_UUID;
}

void parquet_writer_avoid_prefixes(ParquetWriter *writer)
{
    writer->avoids_prefixes = true;
}
