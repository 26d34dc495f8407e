// SPDX-License-Identifier: Apache-2.0
//
// Decides from a range of values, or of their partition transform, whether a manifest or a file can
// be skipped. A query's constants are transformed in the same way and compared with the range. In
// doubt nothing is skipped, since the executor filters the rows anyway. See table.h.
#include "base/bytes.h"
#include "foreign/iceberg/table.h"
#include "types/compare.h"
#include "types/datetime.h"

#define EPOCH_US_1970 (EPOCH_DAYS_1970 * US_PER_DAY)

// --- the binary form ----------------------------------------------------------------------------

static bool decode_decimal(Str bytes, Datum *out)
{
    if (bytes.len == 0 || bytes.len > sizeof(int128_t))
        return false;
    uint128_t digits = (int8_t)bytes.ptr[0] < 0 ? ~(uint128_t)0 : 0;
    for (size_t i = 0; i < bytes.len; i++)
        digits = digits << 8 | (uint8_t)bytes.ptr[i];
    if (type_phys(out->type) == PHYS_INT128) {
        out->int128 = (int128_t)digits;
        return true;
    }
    out->int64 = (int64_t)digits;
    return out->int64 == (int128_t)digits;
}

/* A value may have been written before its field was promoted to a wider type. */
static bool decode_number(Str bytes, Datum *out)
{
    bool is_narrow = bytes.len == sizeof(int32_t);
    uint64_t raw = bytes_take_uint(&(ByteReader){.rest = bytes}, is_narrow ? 4 : 8);
    int128_t number = is_narrow ? (int32_t)raw : (int64_t)raw;
    Oid type = out->type.oid;

    if (!is_narrow && bytes.len != sizeof(int64_t))
        return false;
    if (type == OID_TIMESTAMP || type == OID_TIMESTAMPTZ) {
        number = (is_narrow ? number * US_PER_DAY : number) - EPOCH_US_1970;
        out->int64 = (int64_t)number;
        return number >= TIMESTAMP_FIRST && number < TIMESTAMP_END;
    }
    if (type == OID_DATE) {
        number -= EPOCH_DAYS_1970;
        out->int32 = (int32_t)number;
        return number >= DATE_FIRST && number < DATE_END;
    }
    if (type == OID_INT4) {
        out->int32 = (int32_t)number;
        return out->int32 == number;
    }
    out->int64 = (int64_t)number;
    return type == OID_INT8 || (number >= 0 && number <= US_PER_DAY);
}

static bool decode_as(SqlType type, Str bytes, Datum *out)
{
    float narrow;

    *out = (Datum){.type = type};
    switch (type.oid) {
    case OID_INT4:
    case OID_INT8:
    case OID_DATE:
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return decode_number(bytes, out);
    case OID_NUMERIC: return decode_decimal(bytes, out);
    case OID_TEXT:
    case OID_BYTEA:
        *out = datum_string(type.oid, bytes);
        return type.oid == OID_BYTEA || str_utf8_valid(bytes, NULL);
    case OID_BOOL: out->boolean = bytes.len == 1 && bytes.ptr[0]; return bytes.len == 1;
    case OID_FLOAT4:
    case OID_FLOAT8:
    case OID_UUID: break;
    default: return false;
    }
    if (type.oid == OID_FLOAT8 && bytes.len == sizeof narrow) {
        memcpy(&narrow, bytes.ptr, sizeof narrow);
        out->float64 = narrow;
        return true;
    }
    if (bytes.len != phys_size[type_phys(type)])
        return false;
    memcpy(out->bytes, bytes.ptr, bytes.len);
    return true;
}

bool iceberg_decode_partition(const PartitionField *field, Str bytes, Datum *out)
{
    const IcebergField *source = field->source;

    if (bytes.ptr == NULL || field->transform <= TRANSFORM_VOID)
        return false;
    if (field->transform >= TRANSFORM_BUCKET)
        return decode_as(sql_type(OID_INT4), bytes, out);
    return source && !source->has_nanoseconds && decode_as(source->type, bytes, out);
}

// --- transforms ---------------------------------------------------------------------------------

static uint32_t rotate_left(uint32_t value, int bits)
{
    return value << bits | value >> (32 - bits);
}

/* MurmurHash3 for x86 with 32 bits and seed 0, which the specification prescribes for buckets. */
static uint32_t murmur3(Str bytes)
{
    ByteReader in = {.rest = bytes};
    uint32_t hash = 0;

    while (in.rest.len) {
        size_t width = MIN(in.rest.len, sizeof(uint32_t));
        uint32_t word = (uint32_t)bytes_take_uint(&in, width);

        hash ^= rotate_left(word * 0xcc9e2d51, 15) * 0x1b873593;
        if (width == sizeof(uint32_t))
            hash = rotate_left(hash, 13) * 5 + 0xe6546b64;
    }
    hash ^= (uint32_t)bytes.len;
    hash = (hash ^ hash >> 16) * 0x85ebca6b;
    hash = (hash ^ hash >> 13) * 0xc2b2ae35;
    return hash ^ hash >> 16;
}

/* The integer that Iceberg has for the value, if it has one. */
static bool number_of(const Datum *value, int64_t *out)
{
    switch (value->type.oid) {
    case OID_INT4: *out = value->int32; return true;
    case OID_DATE:
        *out = (int64_t)value->int32 + EPOCH_DAYS_1970;
        return date_is_finite(value->int32);
    case OID_INT8:
    case OID_TIME: *out = value->int64; return true;
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
        return timestamp_is_finite(value->int64) &&
               !__builtin_add_overflow(value->int64, EPOCH_US_1970, out);
    default: return false;
    }
}

static bool to_bucket(const Datum *value, uint32_t buckets, Datum *out)
{
    int64_t number;
    Str bytes = {(const char *)&number, sizeof number};

    if (value->type.oid == OID_UUID)
        bytes = str_make((const char *)value->bytes, sizeof(Uuid));
    else if (type_phys(value->type) == PHYS_STRING)
        bytes = datum_str(value);
    else if (!number_of(value, &number))
        return false;
    *out = (Datum){.type = sql_type(OID_INT4),
                   .int32 = (int32_t)((murmur3(bytes) & INT32_MAX) % buckets)};
    return true;
}

static bool to_truncated(const Datum *value, uint32_t width, Datum *out)
{
    int64_t number;

    *out = *value;
    if (type_phys(value->type) == PHYS_STRING) {
        Str text = datum_str(value);
        size_t length = 0;
        for (uint32_t taken = 0; taken < width && length < text.len; taken++) {
            do
                length++;
            while (value->type.oid != OID_BYTEA && length < text.len &&
                   ((uint8_t)text.ptr[length] & 0xc0) == 0x80);
        }
        out->string = strview_make(text.ptr, length);
        return true;
    }
    if ((value->type.oid != OID_INT4 && value->type.oid != OID_INT8) || !number_of(value, &number))
        return false;
    /* Writers wrap around below the least integer, also of a field that has been promoted since. */
    int128_t floor = (int128_t)number - (number % width + width) % width;
    if (value->type.oid == OID_INT4)
        out->int32 = (int32_t)floor;
    else
        out->int64 = (int64_t)floor;
    return floor >= (number >= INT32_MIN ? INT32_MIN : INT64_MIN);
}

/* Old writers were off by one before 1970, so earlier values are not used. */
static bool to_period(const Datum *value, Transform transform, Datum *out)
{
    bool is_date = value->type.oid == OID_DATE;
    bool is_timestamp = value->type.oid == OID_TIMESTAMP || value->type.oid == OID_TIMESTAMPTZ;
    int32_t year, month, day;
    int64_t number;

    if (!(is_timestamp || (is_date && transform != TRANSFORM_HOUR)) || !number_of(value, &number) ||
        number < 0)
        return false;
    int64_t days = is_date ? number : number / US_PER_DAY, period = days;
    date_to_ymd((int32_t)(days - EPOCH_DAYS_1970), &year, &month, &day);
    if (transform == TRANSFORM_YEAR)
        period = year - 1970;
    else if (transform == TRANSFORM_MONTH)
        period = (year - 1970) * 12 + month - 1;
    else if (transform == TRANSFORM_HOUR)
        period = number / US_PER_HOUR;
    *out = (Datum){.type = sql_type(OID_INT4), .int32 = (int32_t)period};
    return period <= INT32_MAX;
}

/* False if the comparison says nothing about the transformed values. */
static bool project(const PartitionField *field, CompareOp op, const Datum *value, Datum *out)
{
    *out = *value;
    switch (field->transform) {
    case TRANSFORM_IDENTITY: return true;
    case TRANSFORM_BUCKET: return op == COMPARE_EQ && to_bucket(value, field->parameter, out);
    case TRANSFORM_TRUNCATE: return op == COMPARE_EQ && to_truncated(value, field->parameter, out);
    default: return to_period(value, field->transform, out);
    }
}

static bool bound_admits(const FileBound *bound, const PartitionField *field, const Datum *lower,
                         const Datum *upper)
{
    CompareOp op = bound->op;
    bool is_strict =
        field->transform == TRANSFORM_IDENTITY && (op == COMPARE_LT || op == COMPARE_GT);

    for (uint32_t i = 0; i < bound->values_count; i++) {
        Datum value;
        if (!project(field, op, &bound->values[i], &value))
            return true;
        int below = datum_compare(lower, &value), above = datum_compare(upper, &value);
        bool reaches_down =
            op == COMPARE_GT || op == COMPARE_GE || (is_strict ? below < 0 : below <= 0);
        bool reaches_up =
            op == COMPARE_LT || op == COMPARE_LE || (is_strict ? above > 0 : above >= 0);
        if (reaches_down && reaches_up)
            return true;
    }
    return false;
}

/* Ranges leave out NaN, which is the greatest number in SQL, and Java orders UUIDs as signed. */
static bool has_sql_order(const PartitionField *field)
{
    Oid type = field->source->type.oid;

    return field->transform == TRANSFORM_BUCKET ||
           (type != OID_FLOAT4 && type != OID_FLOAT8 && type != OID_UUID);
}

bool iceberg_range_admits(const IcebergScan *scan, const PartitionField *field, Str lower,
                          Str upper)
{
    const IcebergFields *columns = &scan->table->columns;
    Datum least, greatest;

    for (uint32_t i = 0; i < scan->bounds.count; i++) {
        const FileBound *bound = &scan->bounds.data[i];
        uint32_t at = scan->column_at[bound->column];

        if (at < columns->count && field->source == &columns->data[at] && has_sql_order(field) &&
            iceberg_decode_partition(field, lower, &least) &&
            iceberg_decode_partition(field, upper, &greatest) &&
            !bound_admits(bound, field, &least, &greatest))
            return false;
    }
    return true;
}
