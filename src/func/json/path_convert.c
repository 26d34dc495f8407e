// SPDX-License-Identifier: Apache-2.0
//
// The item methods of SQL/JSON paths that convert to an SQL type, which PostgreSQL 17 added.
// See path.h.
#include "func/json/path.h"
#include "types/datetime.h"
#include "types/timezone.h"

#define DECIMAL_DIGITS_MAX 1000
#define SECOND_DIGITS_MAX  6

/* Replaces a data error by the method's own. */
static Status invalid(PathRun *run, const PathNode *node, Status st, Str text, Oid type)
{
    if (!path_suppress(run, st))
        return st;
    return error_raise(run->call->ctx, E_JSON_NON_NUMERIC_ITEM,
                       "argument \"%.*s\" of jsonpath item method .%s() is invalid for type %s",
                       (int)text.len, text.ptr, jsonpath_syntax[node->kind].text,
                       type_info(type)->sql_name);
}

static Status read_as(PathRun *run, Oid type, Str text, Datum *out)
{
    return type_input(run->call->ctx, run->call->scope, sql_type(type), text, NULL, out);
}

static Status to_integer(PathRun *run, PathItem item, Str text, Oid type, Numeric *out)
{
    Status st = OK;
    Datum value;
    int64_t whole;

    if (path_is(item, JSON_STRING)) {
        TRY(read_as(run, type, text, &value));
        whole = type == OID_INT4 ? value.int32 : value.int64;
    } else {
        Numeric number = jsonb_number(item.json);
        if (!numeric_to_int64(&number, &whole) || (type == OID_INT4 && whole != (int32_t)whole))
            FAIL(run->call->ctx, E_NUMERIC_OUT_OF_RANGE, "integer out of range");
    }
    *out = numeric_from_int64(whole);
done:
    return st;
}

static Status to_decimal(PathRun *run, const PathNode *node, Str text, Numeric *out)
{
    Status st = OK;
    Ctx *ctx = run->call->ctx;
    int32_t precision = node->args[0], scale = node->args[1];

    st = numeric_parse(ctx, run->call->scope, text, out);
    TRY(invalid(run, node, st, text, OID_NUMERIC));
    if (numeric_is_special(out))
        FAIL(ctx, E_JSON_NON_NUMERIC_ITEM,
             "NaN or Infinity is not allowed for jsonpath item method .%s()",
             jsonpath_syntax[node->kind].text);
    if (node->args_count == 0)
        return OK;
    if (precision < 1 || precision > DECIMAL_DIGITS_MAX)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "NUMERIC precision %d must be between 1 and %d",
             precision, DECIMAL_DIGITS_MAX);
    if (scale < -DECIMAL_DIGITS_MAX || scale > DECIMAL_DIGITS_MAX)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "NUMERIC scale %d must be between %d and %d", scale,
             -DECIMAL_DIGITS_MAX, DECIMAL_DIGITS_MAX);
    st = numeric_apply_typmod(ctx, run->call->scope, out, type_numeric(precision, scale));
    TRY(invalid(run, node, st, text, OID_NUMERIC));
done:
    return st;
}

static Status to_boolean(PathRun *run, PathNode *node, PathItem item, Str text, PathItems *out)
{
    Status st = OK;
    bool is_number = path_is(item, JSON_NUMBER);
    Datum value;

    if (!is_number && !path_is(item, JSON_STRING) && !path_is(item, JSON_BOOL))
        return path_wrong_item(run, node, E_JSON_NON_NUMERIC_ITEM,
                               "a boolean, string, or numeric value");
    st = read_as(run, is_number ? OID_INT4 : OID_BOOL, text, &value);
    TRY(invalid(run, node, st, text, OID_BOOL));
    jsonb_put_bool(path_builder(run), is_number ? value.int32 != 0 : value.boolean);
    TRY(path_built(run, node->next, out));
done:
    return st;
}

Status path_convert(PathRun *run, PathNode *node, PathItem item, PathItems *out)
{
    Status st = OK;
    JsonKind kind = jsonb_kind(item.json);
    StrBuf *printed = kernel_buffer(run->call);
    Numeric number;

    if (kind == JSON_NUMBER || kind == JSON_BOOL)
        jsonb_print(printed, item.json, false);
    Str text = kind == JSON_STRING ? jsonb_string(item.json) : strbuf_str(printed);
    if (node->kind == PATH_BOOLEAN)
        return to_boolean(run, node, item, text, out);
    if (node->kind == PATH_STRING) {
        if (kind == JSON_NULL || kind >= JSON_ARRAY)
            return path_wrong_item(run, node, E_JSON_NON_NUMERIC_ITEM,
                                   "a boolean, string, numeric, or datetime value");
        jsonb_put_string(path_builder(run), text);
        return path_built(run, node->next, out);
    }
    if (!path_is(item, JSON_NUMBER) && !path_is(item, JSON_STRING))
        return path_wrong_item(run, node, E_JSON_NON_NUMERIC_ITEM, "a string or numeric value");
    if (node->kind == PATH_NUMBER || node->kind == PATH_DECIMAL) {
        TRY(to_decimal(run, node, text, &number));
    } else {
        Oid type = node->kind == PATH_INTEGER ? OID_INT4 : OID_INT8;
        st = to_integer(run, item, text, type, &number);
        TRY(invalid(run, node, st, text, type));
    }
    TRY(path_number(run, node->next, number, out));
done:
    return st;
}

// --- datetimes ---------------------------------------------------------------------------------

static bool is_time(Oid type)
{
    return type == OID_TIME || type == OID_TIMETZ;
}

static bool has_zone(Oid type)
{
    return type == OID_TIMETZ || type == OID_TIMESTAMPTZ;
}

/* Takes the value to the session's time zone, or gives it that zone. */
static void change_zone(const TypeIoContext *io, PathItem *value)
{
    int64_t local = (int64_t)MIN(value->local_us, INT64_MAX / 2);

    if (value->datetime == OID_TIMESTAMPTZ) {
        int64_t instant = local - value->offset_s * US_PER_SECOND;
        value->offset_s = timezone_offset(io->zone, instant);
        value->local_us = instant + value->offset_s * US_PER_SECOND;
    } else if (value->datetime != OID_TIMETZ) {
        value->offset_s = value->datetime == OID_TIME ? timezone_offset(io->zone, io->now_us)
                                                      : timezone_offset_local(io->zone, local);
    }
}

/* Halves go away from the epoch, as in PostgreSQL. */
static int128_t round_seconds(int128_t us, int32_t digits)
{
    int128_t unit = int128_pow10[SECOND_DIGITS_MAX - MIN(digits, SECOND_DIGITS_MAX)];

    return (us + (us < 0 ? -unit : unit) / 2) / unit * unit;
}

Status path_convert_datetime(PathRun *run, const PathNode *node, Str text, PathItem *value)
{
    static const Oid types[] = {[PATH_DATE] = OID_DATE,
                                [PATH_TIME] = OID_TIME,
                                [PATH_TIME_TZ] = OID_TIMETZ,
                                [PATH_TIMESTAMP] = OID_TIMESTAMP,
                                [PATH_TIMESTAMP_TZ] = OID_TIMESTAMPTZ};
    Ctx *ctx = run->call->ctx;
    Oid from = value->datetime, to = types[node->kind];

    if (is_time(to) ? from == OID_DATE || (from == OID_TIMESTAMP && to == OID_TIMETZ)
                    : is_time(from))
        return error_raise(ctx, E_JSON_DATETIME_ARGUMENT, "%s format is not recognized: \"%.*s\"",
                           jsonpath_syntax[node->kind].text, (int)text.len, text.ptr);
    if (has_zone(from) != has_zone(to) && run->call->func->variant != JSONPATH_CALL_TZ) {
        error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                    "cannot convert value from %s to %s without time zone usage",
                    type_info(from)->name, type_info(to)->name);
        error_hint(ctx, "Use *_tz() function for time zone support.");
        return E_FEATURE_NOT_SUPPORTED;
    }
    if (from != to && (has_zone(from) || has_zone(to)))
        change_zone(kernel_io(run->call), value);
    if (!has_zone(to))
        value->offset_s = 0;
    if (to == OID_DATE && from != OID_DATE)
        value->local_us = (int128_t)timestamp_to_date((int64_t)value->local_us) * US_PER_DAY;
    if (is_time(to) && !is_time(from))
        value->local_us = timestamp_time_of_day((int64_t)value->local_us);
    if (node->args_count)
        value->local_us = round_seconds(value->local_us, node->args[0]);
    value->datetime = to;
    return OK;
}
