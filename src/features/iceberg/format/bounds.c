// SPDX-License-Identifier: Apache-2.0
//
// A range is given only where SQL's order is Iceberg's, and where every reader can convert its
// ends. That leaves out floats (NaN), long strings, and times outside the years 1 to 9999. See
// bounds.h.
#include "features/iceberg/format/bounds.h"

#include "os/clock.h"
#include "types/datetime.h"

#define BOUND_BYTES_MAX 64u
/* Since 2000. */
#define YEAR_1_DAYS     (-730119)
#define YEAR_10000_DAYS 2921940

typedef struct Bound {
    int128_t number; /* orders all but strings */
    char bytes[BOUND_BYTES_MAX];
    size_t length;
    bool is_string;
} Bound;

void bounds_put(StrBuf *out, const FieldBounds *field)
{
    bytes_put_u32(out, field->id);
    bytes_put_u64(out, field->nulls);
    bytes_put_u8(out, field->has_range);
    if (field->has_range) {
        bytes_put_str(out, field->lower);
        bytes_put_str(out, field->upper);
    }
}

bool bounds_next(ByteReader *reader, FieldBounds *out)
{
    if (reader->rest.len == 0)
        return false;
    *out = (FieldBounds){.id = bytes_take_u32(reader)};
    out->nulls = bytes_take_u64(reader);
    out->has_range = bytes_take_u8(reader);
    if (out->has_range) {
        out->lower = bytes_take_str(reader);
        out->upper = bytes_take_str(reader);
    }
    return !reader->bad;
}

static bool set_integer(Bound *out, int64_t value, size_t width)
{
    out->number = value;
    out->length = width;
    memcpy(out->bytes, &value, width);
    return true;
}

/* Big-endian, in as few bytes as keep the sign. */
static bool set_decimal(Bound *out, int128_t value)
{
    out->number = value;
    for (out->length = 1; out->length < sizeof value; out->length++) {
        int128_t rest = value >> (8 * out->length - 1);
        if (rest == 0 || rest == -1)
            break;
    }
    for (size_t i = 0; i < out->length; i++)
        out->bytes[i] = (char)(value >> (8 * (out->length - 1 - i)));
    return true;
}

static bool set_string(Bound *out, Str text)
{
    size_t bad_at;

    if (text.len > BOUND_BYTES_MAX || !str_utf8_valid(text, &bad_at))
        return false;
    out->is_string = true;
    out->length = text.len;
    memcpy(out->bytes, text.ptr, text.len);
    return true;
}

static bool read_bound(const Datum *value, Bound *out)
{
    *out = (Bound){0};
    switch (value->type.oid) {
    case OID_INT2: return set_integer(out, value->int16, sizeof(int32_t));
    case OID_INT4: return set_integer(out, value->int32, sizeof(int32_t));
    case OID_INT8: return set_integer(out, value->int64, sizeof(int64_t));
    case OID_DATE:
        return value->int32 >= YEAR_1_DAYS && value->int32 < YEAR_10000_DAYS &&
               set_integer(out, value->int32 + EPOCH_DAYS_1970, sizeof(int32_t));
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
        return value->int64 >= YEAR_1_DAYS * US_PER_DAY &&
               value->int64 < YEAR_10000_DAYS * US_PER_DAY &&
               set_integer(out, value->int64 + EPOCH_2000_US, sizeof(int64_t));
    case OID_NUMERIC:
        return type_is_scaled(value->type) &&
               set_decimal(out,
                           type_phys(value->type) == PHYS_INT64 ? value->int64 : value->int128);
    case OID_TEXT:
    case OID_VARCHAR: return set_string(out, datum_str(value));
    default: return false;
    }
}

static Str bound_bytes(const Bound *bound)
{
    return str_make(bound->bytes, bound->length);
}

static bool precedes(const Bound *a, const Bound *b)
{
    return a->is_string ? str_compare(bound_bytes(a), bound_bytes(b)) < 0 : a->number < b->number;
}

void bounds_put_from_file(StrBuf *out, const ParquetFile *file, uint32_t field_id)
{
    const ParquetInfo *info = parquet_info(file);
    int32_t column = parquet_column_by_id(file, (int32_t)field_id);
    FieldBounds field = {.id = field_id};
    Bound lower = {0}, upper = {0}, least, greatest;
    bool is_known = true;

    if (column < 0)
        return;
    for (uint32_t group = 0; group < info->groups_count; group++) {
        const ParquetStats *stats = parquet_stats(file, group, (uint32_t)column);
        if (stats->nulls_count < 0)
            return;
        field.nulls += (uint64_t)stats->nulls_count;
        if (stats->nulls_count == info->groups[group].rows_count)
            continue;
        is_known = is_known && stats->has_bounds && read_bound(&stats->min, &least) &&
                   read_bound(&stats->max, &greatest);
        if (is_known && (!field.has_range || precedes(&least, &lower)))
            lower = least;
        if (is_known && (!field.has_range || precedes(&upper, &greatest)))
            upper = greatest;
        field.has_range = is_known;
    }
    field.lower = bound_bytes(&lower);
    field.upper = bound_bytes(&upper);
    bounds_put(out, &field);
}
