// SPDX-License-Identifier: Apache-2.0
//
// Arithmetic and the item methods of SQL/JSON paths.
// See path.h.
#include "func/json/path.h"
#include "types/datetime.h"
#include "types/float.h"

#include <math.h>

static Status apply_sign(PathRun *run, PathNode *node, const PathItems *operands, PathItems *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < operands->count; i++) {
        if (!path_is(operands->data[i], JSON_NUMBER)) {
            if (out == NULL && node->next == NULL)
                continue;
            FAIL(run->call->ctx, E_JSON_NUMBER_NOT_FOUND,
                 "operand of unary jsonpath operator %s is not a numeric value",
                 jsonpath_syntax[node->kind].text);
        }
        Numeric value = jsonb_number(operands->data[i].json), result = value;
        if (node->kind == PATH_MINUS)
            TRY(numeric_negate(run->call->ctx, run->call->scope, &value, &result));
        TRY(path_number(run, node->next, result, out));
    }
done:
    return st;
}

Status path_arithmetic(PathRun *run, PathNode *node, PathItem item, PathItems *out)
{
    static __typeof__(numeric_add) *const operations[] = {numeric_add, numeric_sub, numeric_mul,
                                                          numeric_div, numeric_mod};
    Status st = OK;
    PathItem firsts[2];
    PathItems sides[2] = {{&firsts[0], 0, 1}, {&firsts[1], 0, 1}};
    Numeric values[2], result;

    TRY(path_operands(run, node->left, item, &sides[0]));
    if (node->right == NULL)
        return apply_sign(run, node, &sides[0], out);
    TRY(path_operands(run, node->right, item, &sides[1]));
    for (int i = 0; i < 2; i++) {
        if (sides[i].count != 1 || !path_is(firsts[i], JSON_NUMBER))
            FAIL(run->call->ctx, E_JSON_SINGLETON_REQUIRED,
                 "%s operand of jsonpath operator %s is not a single numeric value",
                 i ? "right" : "left", jsonpath_syntax[node->kind].text);
        values[i] = jsonb_number(firsts[i].json);
    }
    TRY(operations[node->kind - PATH_ADD](run->call->ctx, run->call->scope, &values[0], &values[1],
                                          &result));
    TRY(path_number(run, node->next, result, out));
done:
    return st;
}

Status path_wrong_item(PathRun *run, const PathNode *node, Status status, const char *wanted)
{
    return error_raise(run->call->ctx, status,
                       "jsonpath item method .%s() can only be applied to %s",
                       jsonpath_syntax[node->kind].text, wanted);
}

static Status numeric_method(PathRun *run, PathNode *node, PathItem item, PathItems *out)
{
    Status st = OK;
    Ctx *ctx = run->call->ctx;
    Numeric value, result;
    double real;

    if (node->kind == PATH_DOUBLE && path_is(item, JSON_STRING)) {
        if (float_parse(jsonb_string(item.json), &real) != FLOAT_OK || !isfinite(real))
            FAIL(ctx, E_JSON_NON_NUMERIC_ITEM,
                 "string argument of jsonpath item method .double() is not a valid representation "
                 "of a double precision number");
        TRY(numeric_from_double(ctx, run->call->scope, real, &result));
        return path_number(run, node->next, result, out);
    }
    if (!path_is(item, JSON_NUMBER))
        return path_wrong_item(run, node, E_JSON_NON_NUMERIC_ITEM,
                               node->kind == PATH_DOUBLE ? "a string or numeric value"
                                                         : "a numeric value");
    result = value = jsonb_number(item.json);
    if (node->kind == PATH_ABS)
        result = numeric_abs(value);
    else if (node->kind != PATH_DOUBLE)
        TRY((node->kind == PATH_FLOOR ? numeric_floor : numeric_ceil)(ctx, run->call->scope, &value,
                                                                      &result));
    else if (isinf(numeric_to_double(&value)))
        FAIL(ctx, E_JSON_NON_NUMERIC_ITEM,
             "numeric argument of jsonpath item method .double() is out of range for type double "
             "precision");
    TRY(path_number(run, node->next, result, out));
done:
    return st;
}

/* An object's id is its offset in the document; a computed object's follows from its content. */
static Status keyvalue(PathRun *run, PathNode *node, PathItem item, PathItems *out)
{
    Status st = OK;
    uintptr_t offset = (uintptr_t)item.json.ptr - (uintptr_t)run->root.ptr;
    Numeric id = numeric_from_int64(
        (int64_t)(offset < run->root.len ? offset
                                         : run->root.len + (uint32_t)jsonb_hash(item.json)));
    JsonbBuilder *builder = path_builder(run);

    if (!path_is(item, JSON_OBJECT))
        return path_wrong_item(run, node, E_JSON_OBJECT_NOT_FOUND, "an object");
    for (uint32_t i = 0; i < jsonb_count(item.json) && st == OK; i++) {
        jsonb_put_open(builder, true);
        jsonb_put_key(builder, STR("id"));
        jsonb_put_number(builder, &id);
        jsonb_put_key(builder, STR("key"));
        jsonb_put_string(builder, jsonb_key_at(item.json, i));
        jsonb_put_key(builder, STR("value"));
        jsonb_put(builder, jsonb_at(item.json, i));
        jsonb_put_close(builder);
        st = path_built(run, node->next, out);
    }
    return st;
}

/* The ISO 8601 template that the shape of the text suggests. */
static Str iso_template(Scope *scope, Str given)
{
    const char *text = str_to_c(scope, given), *time = strchr(text, ':'), *dash = strchr(text, '-');

    if (time == NULL)
        return STR("yyyy-mm-dd");
    const char *zone = strpbrk(time, "+-");
    const char *date = dash == NULL || dash > time ? ""
                       : strchr(text, 'T')         ? "yyyy-mm-dd\"T\""
                                                   : "yyyy-mm-dd ";
    return str_from(scope_printf(scope, "%sHH24:MI:SS%s%s", date, strchr(time, '.') ? ".US" : "",
                                 zone == NULL        ? ""
                                 : strchr(zone, ':') ? "TZH:TZM"
                                                     : "TZH"));
}

static void print_datetime(StrBuf *out, const PathItem *value)
{
    bool has_date = value->datetime != OID_TIME && value->datetime != OID_TIMETZ;

    if (value->datetime == OID_DATE) {
        date_print(out, (int32_t)(value->local_us / US_PER_DAY), NULL);
        return;
    }
    if (has_date)
        date_print(out, timestamp_to_date((int64_t)value->local_us), NULL);
    strbuf_append_c(out, has_date ? "T" : "");
    time_print(out, timestamp_time_of_day((int64_t)value->local_us));
    if (value->datetime == OID_TIMETZ || value->datetime == OID_TIMESTAMPTZ) {
        datetime_print_offset(out, value->offset_s);
        strbuf_append_c(out, value->offset_s % 3600 ? "" : ":00");
    }
}

static Status datetime(PathRun *run, PathNode *node, PathItem item, PathItems *out)
{
    FuncCall scratch = *run->call;
    PathItem value, shown = {0};

    if (!path_is(item, JSON_STRING))
        return path_wrong_item(run, node, E_JSON_DATETIME_ARGUMENT, "a string");
    Str text = jsonb_string(item.json);
    scratch.scope = scope_open(scratch.scope, "datetime");
    Str read = text;

    if (node->text.ptr == NULL && text.len && text.ptr[text.len - 1] == 'Z') /* UTC */
        read = str_from(scope_printf(scratch.scope, "%.*s+00", (int)text.len - 1, text.ptr));
    Status st = format_read_datetime(
        &scratch, read, node->text.ptr ? node->text : iso_template(scratch.scope, read), &value);
    if (node->text.ptr == NULL && path_suppress(run, st))
        FAIL(scratch.ctx, E_JSON_DATETIME_ARGUMENT, "%s format is not recognized: \"%.*s\"",
             jsonpath_syntax[node->kind].text, (int)text.len, text.ptr);
    TRY(st);
    if (value.datetime == OID_TIME ||
        value.datetime == OID_TIMETZ) /* without the template's date */
        value.local_us = timestamp_time_of_day((int64_t)value.local_us);
    if (node->kind != PATH_DATETIME)
        TRY(path_convert_datetime(run, node, text, &value));
    StrBuf *buffer = kernel_buffer(&scratch);
    print_datetime(buffer, &value);
    jsonb_put_string(path_builder(run), strbuf_str(buffer));
    TRY(path_built(run, NULL, &(PathItems){&shown, 0, 1}));
    value.json = shown.json;
    TRY(path_execute(run, node->next, value, out));
done:
    scope_close(scratch.scope);
    return st;
}

Status path_method(PathRun *run, PathNode *node, PathItem item, PathItems *out)
{
    static const char *const kinds[] = {"null", "string", "number", "boolean", "array", "object"};
    bool is_array = path_is(item, JSON_ARRAY);

    switch (node->kind) {
    case PATH_TYPE:
        jsonb_put_string(path_builder(run),
                         str_from(item.datetime ? type_info(item.datetime)->sql_name
                                                : kinds[jsonb_kind(item.json)]));
        return path_built(run, node->next, out);
    case PATH_SIZE:
        if (!is_array && run->path->strict)
            return run->lenient ? OK
                                : path_wrong_item(run, node, E_JSON_ARRAY_NOT_FOUND, "an array");
        return path_number(run, node->next,
                           numeric_from_int64(is_array ? jsonb_count(item.json) : 1), out);
    case PATH_KEYVALUE: return keyvalue(run, node, item, out);
    case PATH_ABS:
    case PATH_FLOOR:
    case PATH_CEILING:
    case PATH_DOUBLE: return numeric_method(run, node, item, out);
    default: return (node->kind >= PATH_DATETIME ? datetime : path_convert)(run, node, item, out);
    }
}
