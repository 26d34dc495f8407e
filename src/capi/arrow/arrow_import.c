// SPDX-License-Identifier: Apache-2.0
//
// Arrow arrays as vectors. A field's format says how its values are read; numbers that lie as ours
// do are not copied. Everything that the interface lets one see is checked before it is touched, so
// that a malformed array is an error. Any thread.
#include "capi/arrow/arrow.h"

#include "capi/capi_int.h"
#include "types/array.h"
#include "types/datetime.h"
#include "types/numeric.h"

#include <stdlib.h>

#define NESTING_MAX   8
#define DAY_US        INT64_C(86400000000)
#define DATE_DAYS_MAX 2145031948 /* 5874897-12-31, from 1970 */

typedef enum ValueKind {
    VALUE_NULL,
    VALUE_BITS,
    VALUE_SAME, /* as in our vectors */
    VALUE_INTEGER,
    VALUE_HALF,
    VALUE_DATE,
    VALUE_TIME,
    VALUE_TIMESTAMP,
    VALUE_DURATION,
    VALUE_INTERVAL, /* by width: months; days and milliseconds; months, days, nanoseconds */
    VALUE_DECIMAL,
    VALUE_STRING, /* `width`: of an offset */
    VALUE_VIEW,
    VALUE_FIXED,
    VALUE_LIST,
    VALUE_FIXED_LIST,
} ValueKind;

typedef struct Format {
    ValueKind kind;
    SqlType type;
    uint32_t width; /* bytes a value, or elements of a fixed list */
    bool is_unsigned;
    int64_t us_numerator, us_denominator; /* of a unit of time */
} Format;

typedef struct FormatRow {
    const char *format;
    ValueKind kind;
    Oid oid;
    uint8_t width;
    bool is_unsigned;
} FormatRow;

static const FormatRow format_rows[] = {
    {"n", VALUE_NULL, OID_TEXT, 0, false},
    {"b", VALUE_BITS, OID_BOOL, 0, false},
    {"c", VALUE_INTEGER, OID_INT2, 1, false},
    {"C", VALUE_INTEGER, OID_INT2, 1, true},
    {"s", VALUE_SAME, OID_INT2, 2, false},
    {"S", VALUE_INTEGER, OID_INT4, 2, true},
    {"i", VALUE_SAME, OID_INT4, 4, false},
    {"I", VALUE_INTEGER, OID_INT8, 4, true},
    {"l", VALUE_SAME, OID_INT8, 8, false},
    {"L", VALUE_INTEGER, OID_NUMERIC, 8, true},
    {"e", VALUE_HALF, OID_FLOAT4, 2, false},
    {"f", VALUE_SAME, OID_FLOAT4, 4, false},
    {"g", VALUE_SAME, OID_FLOAT8, 8, false},
    {"z", VALUE_STRING, OID_BYTEA, 4, false},
    {"Z", VALUE_STRING, OID_BYTEA, 8, false},
    {"vz", VALUE_VIEW, OID_BYTEA, 16, false},
    {"u", VALUE_STRING, OID_TEXT, 4, false},
    {"U", VALUE_STRING, OID_TEXT, 8, false},
    {"vu", VALUE_VIEW, OID_TEXT, 16, false},
    {"tdD", VALUE_DATE, OID_DATE, 4, false},
    {"tdm", VALUE_DATE, OID_DATE, 8, false},
    {"tts", VALUE_TIME, OID_TIME, 4, false},
    {"ttm", VALUE_TIME, OID_TIME, 4, false},
    {"ttu", VALUE_TIME, OID_TIME, 8, false},
    {"ttn", VALUE_TIME, OID_TIME, 8, false},
    {"tDs", VALUE_DURATION, OID_INTERVAL, 8, false},
    {"tDm", VALUE_DURATION, OID_INTERVAL, 8, false},
    {"tDu", VALUE_DURATION, OID_INTERVAL, 8, false},
    {"tDn", VALUE_DURATION, OID_INTERVAL, 8, false},
    {"tiM", VALUE_INTERVAL, OID_INTERVAL, 4, false},
    {"tiD", VALUE_INTERVAL, OID_INTERVAL, 8, false},
    {"tin", VALUE_INTERVAL, OID_INTERVAL, 16, false},
    {"+l", VALUE_LIST, OID_ANYARRAY, 4, false},
    {"+L", VALUE_LIST, OID_ANYARRAY, 8, false},
};

// --- formats ------------------------------------------------------------------------------------

static void set_unit(Format *format, char unit)
{
    format->us_numerator = unit == 's' ? 1000000 : unit == 'm' ? 1000 : 1;
    format->us_denominator = unit == 'n' ? 1000 : 1;
}

/* A number after a colon or comma; false if it is none or beyond `max`. */
static bool read_number(const char **at, long max, long *out)
{
    char *end;

    if ((**at < '0' || **at > '9') && **at != '-')
        return false;
    *out = strtol(*at, &end, 10);
    *at = end;
    return *out <= max && *out >= -max;
}

static bool parse_decimal(const char *text, Format *out)
{
    long precision, scale, bits = 128;

    if (!read_number(&text, NUMERIC_PRECISION_MAX, &precision) || *text++ != ',' ||
        !read_number(&text, NUMERIC_PRECISION_MAX, &scale) || precision < 1)
        return false;
    if (*text == ',' && (text++, !read_number(&text, 128, &bits)))
        return false;
    *out = (Format){.kind = VALUE_DECIMAL, .width = (uint32_t)bits / 8};
    out->type = type_numeric((int)precision, (int)scale);
    return *text == '\0' && (bits == 32 || bits == 64 || bits == 128);
}

static bool parse_parameters(const char *text, Format *out)
{
    long number;

    if (strncmp(text, "d:", 2) == 0)
        return parse_decimal(text + 2, out);
    if (strncmp(text, "ts", 2) == 0 && text[2] && strchr("smun", text[2]) && text[3] == ':') {
        *out = (Format){.kind = VALUE_TIMESTAMP, .width = 8};
        out->type = sql_type(text[4] ? OID_TIMESTAMPTZ : OID_TIMESTAMP);
        set_unit(out, text[2]);
        return true;
    }
    bool is_list = strncmp(text, "+w:", 3) == 0;
    if (!is_list && strncmp(text, "w:", 2) != 0)
        return false;
    text += is_list ? 3 : 2;
    if (!read_number(&text, INT32_MAX, &number) || number < 0 || *text)
        return false;
    *out = (Format){.kind = is_list ? VALUE_FIXED_LIST : VALUE_FIXED, .width = (uint32_t)number};
    out->type = sql_type(is_list ? OID_ANYARRAY : number == 16 ? OID_UUID : OID_BYTEA);
    return true;
}

static Status parse_format(Ctx *ctx, const struct ArrowSchema *field, Format *out)
{
    const char *text = field->release ? field->format : NULL;

    if (text == NULL)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "the Arrow schema has been released");
    for (size_t i = 0; i < ARRAY_COUNT(format_rows); i++) {
        const FormatRow *row = &format_rows[i];
        if (strcmp(row->format, text) != 0)
            continue;
        *out = (Format){row->kind, sql_type(row->oid), row->width, row->is_unsigned, 1, 1};
        if (text[0] == 't')
            set_unit(out, text[2]);
        if (row->oid == OID_NUMERIC)
            out->type = type_numeric(20, 0);
        return OK;
    }
    if (parse_parameters(text, out))
        return OK;
    return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                       "column \"%s\": Arrow's format \"%s\" is not %s",
                       field->name ? field->name : "", text, "supported");
}

static Status type_of(Ctx *ctx, const struct ArrowSchema *field, int depth, SqlType *out)
{
    Status st = OK;
    Format format;

    if (depth > NESTING_MAX)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "Arrow lists are nested too deeply");
    if (field->dictionary)
        return type_of(ctx, field->dictionary, depth + 1, out);
    TRY(parse_format(ctx, field, &format));
    *out = format.type;
    if (format.type.oid != OID_ANYARRAY)
        goto done;
    if (field->n_children != 1 || field->children == NULL)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "an Arrow list has one child, not %lld",
             (long long)field->n_children);
    TRY(type_of(ctx, field->children[0], depth + 1, out));
    *out = sql_type(type_info(out->oid)->array);
    if (out->oid == OID_INVALID)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "column \"%s\": lists of lists are not supported",
             field->name ? field->name : "");
done:
    return st;
}

Status arrow_type(Ctx *ctx, const struct ArrowSchema *field, SqlType *out)
{
    return type_of(ctx, field, 0, out);
}

// --- opening ------------------------------------------------------------------------------------

static Status malformed(Ctx *ctx, const struct ArrowSchema *field, const char *what)
{
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "malformed Arrow array \"%s\": %s",
                       field->name ? field->name : "", what);
}

static uint32_t buffers_of(const Format *format)
{
    switch (format->kind) {
    case VALUE_NULL: return 0;
    case VALUE_FIXED_LIST: return 1;
    case VALUE_STRING:
    case VALUE_VIEW: return 3;
    default: return 2;
    }
}

static Status check_array(Ctx *ctx, const struct ArrowSchema *field, const struct ArrowArray *array,
                          const Format *format, int64_t needed)
{
    Status st = OK;
    uint32_t buffers = buffers_of(format);
    int64_t end;

    if (array->release == NULL)
        return malformed(ctx, field, "it has been released");
    if (array->length < 0 || array->offset < 0 ||
        __builtin_add_overflow(array->length, array->offset, &end) || end > INT64_MAX / 64)
        return malformed(ctx, field, "its length or offset is out of range");
    if (array->length < needed)
        return malformed(ctx, field, "it is shorter than its parent");
    if (array->n_buffers < buffers || (buffers && array->buffers == NULL))
        return malformed(ctx, field, "it lacks buffers");
    if (array->null_count < -1 || array->null_count > array->length)
        return malformed(ctx, field, "its count of NULLs is out of range");
    if (buffers && array->buffers[0] == NULL && array->null_count > 0)
        return malformed(ctx, field, "it has NULLs but no validity bitmap");
    if (buffers > 1 && array->buffers[1] == NULL && array->length > 0)
        return malformed(ctx, field, "it lacks its values");
    if (format->type.oid == OID_ANYARRAY &&
        (array->n_children != 1 || array->children == NULL || array->children[0] == NULL))
        return malformed(ctx, field, "a list has one child");
    return st;
}

/* The dictionary's values and, behind them, a NULL for rows that have none. */
static Status open_dictionary(Ctx *ctx, Scope *scope, ArrowColumn *column)
{
    Status st = OK;
    const struct ArrowSchema *field = column->field->dictionary;
    const struct ArrowArray *array = column->array->dictionary;
    ArrowColumn values;
    Vector read;

    if (array == NULL)
        return malformed(ctx, column->field, "it lacks its dictionary");
    TRY(arrow_open_column(ctx, scope, field, array, 0, 0, &values));
    if (array->length >= INT32_MAX)
        return malformed(ctx, column->field, "its dictionary is too long");
    uint32_t count = (uint32_t)array->length;
    TRY(arrow_read_column(ctx, scope, &values, 0, count, &read));
    column->dictionary = scope_new(scope, Vector);
    vector_init_flat(column->dictionary, scope, read.type, count + 1);
    vector_make_validity(column->dictionary, scope, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        size_t size = phys_size[read.phys];
        uint32_t at = vector_index(&read, i);
        memcpy((char *)column->dictionary->values + i * size, (char *)read.values + at * size,
               size);
        if (vector_is_null(&read, i))
            bitmap_clear(column->dictionary->validity, i);
    }
    bitmap_clear(column->dictionary->validity, count);
done:
    return st;
}

Status arrow_open_column(Ctx *ctx, Scope *scope, const struct ArrowSchema *field,
                         const struct ArrowArray *array, int64_t offset, int64_t length,
                         ArrowColumn *out)
{
    Status st = OK;
    Format format;

    *out = (ArrowColumn){.field = field, .array = array, .offset = offset};
    TRY(arrow_type(ctx, field, &out->type));
    TRY(parse_format(ctx, field, &format));
    TRY(check_array(ctx, field, array, &format, offset + length));
    if (field->dictionary)
        TRY(open_dictionary(ctx, scope, out));
done:
    return st;
}

Status arrow_open_batch(Ctx *ctx, Scope *scope, const struct ArrowSchema *schema,
                        const struct ArrowArray *array, ArrowColumn **out)
{
    Status st = OK;

    if (schema->release == NULL || schema->format == NULL || strcmp(schema->format, "+s") != 0)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "the Arrow schema is not that of a record batch");
    if (array->release == NULL || array->length < 0 || array->offset < 0 ||
        array->length > INT64_MAX / 64 || array->offset > INT64_MAX / 64)
        return malformed(ctx, schema, "its length or offset is out of range");
    if (array->n_children != schema->n_children || (array->n_children && array->children == NULL))
        return malformed(ctx, schema, "it has not the schema's columns");
    if (array->null_count > 0)
        return malformed(ctx, schema, "a record batch has no NULLs of its own");
    *out = scope_new_array(scope, ArrowColumn, array->n_children + 1);
    for (int64_t i = 0; i < array->n_children; i++)
        TRY(arrow_open_column(ctx, scope, schema->children[i], array->children[i], array->offset,
                              array->length, &(*out)[i]));
done:
    return st;
}

// --- reading ------------------------------------------------------------------------------------

typedef struct Reader {
    Ctx *ctx;
    Scope *scope;
    const ArrowColumn *column;
    Format format;
    int64_t first; /* in the buffers */
    uint32_t rows;
    Vector *out;
} Reader;

static void read_validity(Reader *r)
{
    const uint8_t *bits = r->column->array->buffers[0];

    if (bits == NULL || r->column->array->null_count == 0)
        return;
    uint64_t *valid = vector_make_validity(r->out, r->scope, r->rows);
    for (uint32_t row = 0; row < r->rows; row++) {
        uint64_t at = (uint64_t)r->first + row;
        if (!(bits[at >> 3] >> (at & 7) & 1))
            bitmap_clear(valid, row);
    }
}

static const void *value_bytes(const Reader *r, uint32_t row)
{
    return (const char *)r->column->array->buffers[1] + ((size_t)r->first + row) * r->format.width;
}

/* Not for unsigned 64 bits. */
static int64_t integer_at(const Reader *r, uint32_t row)
{
    uint64_t value = 0;

    memcpy(&value, value_bytes(r, row), r->format.width);
    if (r->format.is_unsigned || r->format.width == 8)
        return (int64_t)value;
    uint32_t shift = 64 - r->format.width * 8;
    return (int64_t)(value << shift) >> shift;
}

static void read_integers(Reader *r)
{
    for (uint32_t row = 0; row < r->rows; row++) {
        int64_t value = integer_at(r, row);
        switch (r->out->phys) {
        case PHYS_INT16: vector_flat(r->out, int16_t)[row] = (int16_t)value; break;
        case PHYS_INT32: vector_flat(r->out, int32_t)[row] = (int32_t)value; break;
        case PHYS_INT64: vector_flat(r->out, int64_t)[row] = value; break;
        default: vector_flat(r->out, int128_t)[row] = (uint64_t)value; break;
        }
    }
}

/* IEEE's 16 bits: sign, 5 of exponent, 10 of fraction. */
static float half_to_float(uint16_t half)
{
    uint32_t sign = (uint32_t)(half & 0x8000) << 16;
    uint32_t exponent = half >> 10 & 31, fraction = half & 1023, bits;
    float value;

    if (exponent == 0) {
        value = (float)fraction / 16777216.0F;
        return sign ? -value : value;
    }
    bits = sign | (exponent == 31 ? 255 : exponent + 112) << 23 | fraction << 13;
    memcpy(&value, &bits, sizeof value);
    return value;
}

static Status read_time(Reader *r, uint32_t row)
{
    const Format *format = &r->format;
    int64_t value = integer_at(r, row), us;

    if (format->kind == VALUE_DATE) {
        int64_t days = format->width == 4 ? value : value / 86400000 - (value % 86400000 < 0);
        bool infinite = format->width == 4 && (value == INT32_MAX || value == INT32_MIN);
        if (!infinite && (days > DATE_DAYS_MAX || days < -2451507 - 1))
            return error_raise(r->ctx, E_DATETIME_OVERFLOW, "date out of range");
        vector_flat(r->out, int32_t)[row] = value_date((int32_t)days).int32;
        return OK;
    }
    if (__builtin_mul_overflow(value, format->us_numerator, &us))
        return error_raise(r->ctx, E_DATETIME_OVERFLOW, "timestamp out of range");
    us = us / format->us_denominator - (us % format->us_denominator < 0);
    if (format->kind == VALUE_TIMESTAMP) {
        int64_t stored = value_timestamp(us, r->out->type).int64;
        if (us != INT64_MIN && stored < TIMESTAMP_FIRST)
            return error_raise(r->ctx, E_DATETIME_OVERFLOW, "timestamp out of range");
        vector_flat(r->out, int64_t)[row] = stored;
    } else if (format->kind == VALUE_DURATION) {
        vector_flat(r->out, Interval)[row] = (Interval){.us = us};
    } else {
        if (us < 0 || us > DAY_US)
            return error_raise(r->ctx, E_DATETIME_OVERFLOW, "time out of range");
        vector_flat(r->out, int64_t)[row] = us;
    }
    return OK;
}

static Interval interval_at(const Reader *r, uint32_t row)
{
    struct {
        int32_t first, second;
        int64_t ns;
    } value = {0};

    memcpy(&value, value_bytes(r, row), r->format.width);
    if (r->format.width == 4)
        return (Interval){.months = value.first};
    if (r->format.width == 8)
        return (Interval){.days = value.first, .us = (int64_t)value.second * 1000};
    return (Interval){.months = value.first, .days = value.second, .us = value.ns / 1000};
}

static Status read_decimal(Reader *r, uint32_t row)
{
    int128_t value = 0;

    if (r->format.width == 16)
        memcpy(&value, value_bytes(r, row), 16);
    else
        value = integer_at(r, row);
    int128_t limit = int128_pow10[type_numeric_precision(r->out->type)];
    if (value >= limit || value <= -limit)
        return malformed(r->ctx, r->column->field, "a decimal has more digits than its type");
    if (r->out->phys == PHYS_INT64)
        vector_flat(r->out, int64_t)[row] = (int64_t)value;
    else
        vector_flat(r->out, int128_t)[row] = value;
    return OK;
}

/* [*begin, *end) of a string's bytes or a list's elements. */
static Status range_at(const Reader *r, uint32_t row, int64_t *begin, int64_t *end)
{
    const void *at = value_bytes(r, row);

    if (r->format.width == 8) {
        memcpy(begin, at, 8);
        memcpy(end, (const char *)at + 8, 8);
    } else {
        int32_t offsets[2];
        memcpy(offsets, at, 8);
        *begin = offsets[0];
        *end = offsets[1];
    }
    if (*begin < 0 || *end < *begin)
        return malformed(r->ctx, r->column->field, "its offsets go backwards");
    return OK;
}

static Status view_at(const Reader *r, uint32_t row, Str *out)
{
    const struct ArrowArray *array = r->column->array;
    const char *view = value_bytes(r, row);
    int32_t length, buffer, offset;

    memcpy(&length, view, 4);
    *out = (Str){view + 4, (size_t)length};
    if (length >= 0 && length <= STRVIEW_INLINE_MAX)
        return OK;
    memcpy(&buffer, view + 8, 4);
    memcpy(&offset, view + 12, 4);
    if (length < 0 || offset < 0 || buffer < 0 || buffer >= array->n_buffers - 3)
        return malformed(r->ctx, r->column->field, "a view points nowhere");
    const int64_t *sizes = array->buffers[array->n_buffers - 1];
    if (sizes == NULL || array->buffers[2 + buffer] == NULL ||
        (int64_t)offset + length > sizes[buffer])
        return malformed(r->ctx, r->column->field, "a view points beyond its buffer");
    out->ptr = (const char *)array->buffers[2 + buffer] + offset;
    return OK;
}

static Status read_string(Reader *r, uint32_t row)
{
    Status st = OK;
    const struct ArrowArray *array = r->column->array;
    Str text = {value_bytes(r, row), r->format.width};
    int64_t begin, end;

    if (r->format.kind == VALUE_VIEW) {
        TRY(view_at(r, row, &text));
    } else if (r->format.kind == VALUE_STRING) {
        TRY(range_at(r, row, &begin, &end));
        if (end > begin && array->buffers[2] == NULL)
            return malformed(r->ctx, r->column->field, "it lacks its values");
        text = (Str){(const char *)array->buffers[2] + begin, (size_t)(end - begin)};
    }
    if (text.len > INT32_MAX / 2)
        FAIL(r->ctx, E_PROGRAM_LIMIT_EXCEEDED, "a value of more than 1 GB");
    if (r->out->type.oid == OID_TEXT)
        TRY(type_check_utf8(r->ctx, text));
    vector_flat(r->out, StrView)[row] = strview_make(text.ptr, text.len);
done:
    return st;
}

static Status read_list(Reader *r, uint32_t row)
{
    Status st = OK;
    const ArrowColumn *column = r->column;
    const struct ArrowArray *items = column->array->children[0];
    int64_t begin = (r->first + row) * r->format.width, end = begin + r->format.width;
    ArrowColumn child;
    Vector read;

    if (r->format.kind == VALUE_LIST)
        TRY(range_at(r, row, &begin, &end));
    if (end - begin > ARRAY_ELEMENTS_MAX)
        FAIL(r->ctx, E_PROGRAM_LIMIT_EXCEEDED, "array size exceeds the maximum allowed (%d)",
             ARRAY_ELEMENTS_MAX);
    uint32_t count = (uint32_t)(end - begin);
    TRY(arrow_open_column(r->ctx, r->scope, column->field->children[0], items, 0, end, &child));
    TRY(arrow_read_column(r->ctx, r->scope, &child, begin, count, &read));
    SqlType element = sql_type(read.type.oid);
    TRY(value_convert_vector(r->ctx, r->scope, &read, count, element, NULL, &read));
    Datum *values = scope_new_array(r->scope, Datum, count + 1);
    for (uint32_t i = 0; i < count; i++)
        values[i] = datum_from_vector(&read, i);
    TRY(array_make_1d(r->ctx, r->scope, element, values, count,
                      &vector_flat(r->out, StrView)[row]));
done:
    return st;
}

static Status read_value(Reader *r, uint32_t row)
{
    uint64_t at = (uint64_t)r->first + row;
    uint16_t half;

    switch (r->format.kind) {
    case VALUE_BITS:
        vector_flat(r->out, uint8_t)[row] =
            ((const uint8_t *)r->column->array->buffers[1])[at >> 3] >> (at & 7) & 1;
        return OK;
    case VALUE_HALF:
        memcpy(&half, value_bytes(r, row), sizeof half);
        vector_flat(r->out, float)[row] = half_to_float(half);
        return OK;
    case VALUE_INTERVAL: vector_flat(r->out, Interval)[row] = interval_at(r, row); return OK;
    case VALUE_DECIMAL: return read_decimal(r, row);
    case VALUE_STRING:
    case VALUE_VIEW: return read_string(r, row);
    case VALUE_LIST:
    case VALUE_FIXED_LIST: return read_list(r, row);
    case VALUE_FIXED:
        if (r->out->phys == PHYS_STRING)
            return read_string(r, row);
        memcpy(&vector_flat(r->out, Uuid)[row], value_bytes(r, row), sizeof(Uuid));
        return OK;
    default: return read_time(r, row);
    }
}

/* Indexes into the dictionary; NULL rows show its last entry. */
static Status read_indexes(Reader *r)
{
    const Vector *dictionary = r->column->dictionary;
    uint32_t count = (uint32_t)r->column->array->dictionary->length;
    uint32_t *indexes = scope_new_array(r->scope, uint32_t, r->rows + 1);
    Vector none = {.form = VECTOR_FLAT};

    if (r->format.kind != VALUE_INTEGER && r->format.kind != VALUE_SAME)
        return malformed(r->ctx, r->column->field, "its indexes are no integers");
    *r->out = none;
    read_validity(r);
    for (uint32_t row = 0; row < r->rows; row++) {
        bool is_null = r->out->validity && !bitmap_get(r->out->validity, row);
        int64_t index = is_null ? count : integer_at(r, row);
        if (index < 0 || index > count || (index == count && !is_null))
            return malformed(r->ctx, r->column->field, "an index is beyond its dictionary");
        indexes[row] = (uint32_t)index;
    }
    vector_slice(r->out, r->scope, dictionary, indexes, r->rows);
    return OK;
}

Status arrow_read_column(Ctx *ctx, Scope *scope, const ArrowColumn *column, int64_t first,
                         uint32_t rows, Vector *out)
{
    Status st = OK;
    Reader r = {.ctx = ctx, .scope = scope, .column = column, .rows = rows, .out = out};

    r.first = column->array->offset + column->offset + first;
    TRY(parse_format(ctx, column->field, &r.format));
    if (rows == 0) {
        vector_init_flat(out, scope, column->type, 1);
        return OK;
    }
    if (column->dictionary)
        return read_indexes(&r);
    if (r.format.kind == VALUE_NULL) {
        vector_init_const(out, scope, column->type, NULL);
        return OK;
    }
    if (r.format.kind == VALUE_SAME && (uintptr_t)value_bytes(&r, 0) % r.format.width == 0) {
        *out = (Vector){.type = column->type, .phys = (uint8_t)type_phys(column->type)};
        out->values = (void *)value_bytes(&r, 0);
        read_validity(&r);
        return OK;
    }
    vector_init_flat(out, scope, column->type, rows);
    read_validity(&r);
    if (r.format.kind == VALUE_SAME)
        memcpy(out->values, value_bytes(&r, 0), (size_t)rows * r.format.width);
    else if (r.format.kind == VALUE_INTEGER)
        read_integers(&r);
    else
        for (uint32_t row = 0; row < rows; row++) {
            if (!vector_is_null(out, row))
                TRY(read_value(&r, row));
        }
done:
    return st;
}
