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

void parquet_writer_avoid_prefixes(ParquetWriter *writer)
{
    writer->avoids_prefixes = true;
}
