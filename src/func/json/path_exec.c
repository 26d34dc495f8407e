// SPDX-License-Identifier: Apache-2.0
//
// The accessors of SQL/JSON paths, and the SQL functions that run a path.
// See path.h.
#include "func/json/path.h"

/* Levels of recursion: those of the path plus those that .** descends. */
#define RECURSION_MAX (JSONB_DEPTH_MAX + JSONPATH_DEPTH_MAX)
/* Units of ctx_charge for one step. */
#define STEP_WORK     16

bool path_suppress(PathRun *run, Status status)
{
    if (status == OK || status == E_INVALID_REGULAR_EXPRESSION ||
        strncmp(error_sqlstate(status), "22", 2) != 0)
        return false;
    error_clear(run->call->ctx);
    return true;
}

JsonbBuilder *path_builder(PathRun *run)
{
    if (run->builder == NULL)
        run->builder = jsonb_builder_new(run->call->scope);
    return run->builder;
}

Status path_built(PathRun *run, PathNode *next, PathItems *out)
{
    Status st = OK;
    void *value;

    TRY(scope_alloc_data(run->call->ctx, run->call->scope, sizeof(StrView), &value));
    TRY(jsonb_take(run->call->ctx, run->builder, run->call->scope, value));
    TRY(path_execute(run, next, (PathItem){.json = strview_str(value)}, out));
done:
    return st;
}

Status path_number(PathRun *run, PathNode *next, Numeric value, PathItems *out)
{
    jsonb_put_number(path_builder(run), &value);
    return path_built(run, next, out);
}

static Status structural(PathRun *run, Status status, const char *message)
{
    return run->lenient ? OK : error_raise(run->call->ctx, status, "jsonpath %s", message);
}

static Status each_child(PathRun *run, PathNode *next, PathItem item, PathItems *out)
{
    Status st = OK;

    for (uint32_t i = 0, count = jsonb_count(item.json); i < count && st == OK; i++)
        st = path_execute(run, next, path_child(item, i), out);
    return st;
}

Status path_operands(PathRun *run, PathNode *node, PathItem item, PathItems *out)
{
    Status st = OK;
    PathItem first;
    PathItems found = {&first, 0, 1};

    if (run->path->strict)
        return path_execute(run, node, item, out);
    TRY(path_execute(run, node, item, &found));
    for (uint32_t i = 0; i < found.count; i++)
        TRY((path_is(found.data[i], JSON_ARRAY) ? each_child : path_execute)(run, NULL,
                                                                             found.data[i], out));
done:
    return st;
}

static Status member(PathRun *run, PathNode *node, PathItem item, PathItems *out)
{
    uint32_t at;

    if (!path_is(item, JSON_OBJECT))
        return structural(run, E_JSON_MEMBER_NOT_FOUND,
                          "member accessor can only be applied to an object");
    if (jsonb_find(item.json, node->text, &at))
        return path_execute(run, node->next, path_child(item, at), out);
    return run->lenient ? OK
                        : error_raise(run->call->ctx, E_JSON_MEMBER_NOT_FOUND,
                                      "JSON object does not contain key \"%s\"", node->text.ptr);
}

static Status subscript_value(PathRun *run, PathNode *node, PathItem item, int64_t *out)
{
    Status st = OK;
    PathItem first;
    PathItems found = {&first, 0, 1};

    TRY(path_execute(run, node, item, &found));
    if (found.count != 1 || !path_is(first, JSON_NUMBER))
        FAIL(run->call->ctx, E_JSON_SUBSCRIPT,
             "jsonpath array subscript is not a single numeric value");
    Numeric number = jsonb_number(first.json), whole;
    TRY(numeric_trunc(run->call->ctx, run->call->scope, &number, 0, &whole));
    if (!numeric_to_int64(&whole, out) || *out != (int32_t)*out)
        FAIL(run->call->ctx, E_JSON_SUBSCRIPT, "jsonpath array subscript is out of integer range");
done:
    return st;
}

static Status subscripts(PathRun *run, PathNode *node, PathItem item, PathItems *out)
{
    Status st = OK;
    bool is_array = path_is(item, JSON_ARRAY);
    int64_t outer = run->last, from = 0, to;

    if (!is_array && run->path->strict)
        return structural(run, E_JSON_ARRAY_NOT_FOUND,
                          "array accessor can only be applied to an array");
    run->last = is_array ? (int64_t)jsonb_count(item.json) - 1 : 0;
    for (PathNode *range = node->left; range; range = range->next) {
        TRY(subscript_value(run, range->left, item, &from));
        to = from;
        if (range->right)
            TRY(subscript_value(run, range->right, item, &to));
        if (from < 0 || from > to || to > run->last)
            TRY(structural(run, E_JSON_SUBSCRIPT, "array subscript is out of bounds"));
        for (int64_t i = MAX(from, 0); i <= MIN(to, run->last); i++)
            TRY(path_execute(run, node->next, is_array ? path_child(item, (uint32_t)i) : item,
                             out));
    }
done:
    run->last = outer;
    return st;
}

static Status enter(PathRun *run)
{
    if (++run->depth > RECURSION_MAX)
        return error_raise(run->call->ctx, E_STATEMENT_TOO_COMPLEX, "jsonpath recurses too deeply");
    return ctx_charge(run->call->ctx, STEP_WORK);
}

static Status descend(PathRun *run, PathNode *node, PathItem item, uint32_t level, PathItems *out)
{
    Status st = OK;
    bool lenient = run->lenient;
    bool leaves = node->first == PATH_LEVEL_LAST && node->last == PATH_LEVEL_LAST;

    TRY(enter(run));
    run->lenient = true;
    if (level >= node->first || (leaves && level > 0 && jsonb_kind(item.json) < JSON_ARRAY))
        TRY(path_execute(run, node->next, item, out));
    for (uint32_t i = 0; level < node->last && i < jsonb_count(item.json); i++)
        TRY(descend(run, node, path_child(item, i), level + 1, out));
done:
    run->depth--;
    run->lenient = lenient;
    return st;
}

/* A filter, or a predicate as a value. */
static Status predicate(PathRun *run, PathNode *node, PathItem item, PathItems *out)
{
    bool is_filter = node->kind == PATH_FILTER;
    PathItem outer = run->current;
    PathTruth truth;

    run->current = is_filter ? item : outer;
    Status st = path_test(run, is_filter ? node->left : node, item, &truth);
    run->current = outer;
    if (st != OK)
        return st;
    if (is_filter)
        return truth == TRUTH_TRUE ? path_execute(run, node->next, item, out) : OK;
    if (truth == TRUTH_UNKNOWN)
        jsonb_put_null(path_builder(run));
    else
        jsonb_put_bool(path_builder(run), truth == TRUTH_TRUE);
    return path_built(run, node->next, out);
}

static Status variable(PathRun *run, PathNode *node, PathItems *out)
{
    uint32_t at;

    for (uint32_t i = 0; i < run->passed_count; i++) {
        if (str_equal(run->passed[i].name, node->text))
            return path_execute(run, node->next, run->passed[i].value, out);
    }
    if (run->variables.len == 0 || !jsonb_find(run->variables, node->text, &at))
        return error_raise(run->call->ctx, E_UNDEFINED_OBJECT,
                           "could not find jsonpath variable \"%s\"", node->text.ptr);
    return path_execute(run, node->next, (PathItem){.json = jsonb_at(run->variables, at)}, out);
}

static Status apply(PathRun *run, PathNode *node, PathItem item, PathItems *out)
{
    switch (node->kind) {
    case PATH_LITERAL: item = (PathItem){.json = node->text}; break;
    case PATH_ROOT: item = (PathItem){.json = run->root}; break;
    case PATH_CURRENT: item = run->current; break;
    case PATH_VARIABLE: return variable(run, node, out);
    case PATH_LAST: return path_number(run, node->next, numeric_from_int64(run->last), out);
    case PATH_KEY: return member(run, node, item, out);
    case PATH_ANY_KEY:
        if (path_is(item, JSON_OBJECT))
            return each_child(run, node->next, item, out);
        return structural(run, E_JSON_OBJECT_NOT_FOUND,
                          "wildcard member accessor can only be applied to an object");
    case PATH_ANY_INDEX:
        if (path_is(item, JSON_ARRAY))
            return each_child(run, node->next, item, out);
        if (run->path->strict)
            return structural(run, E_JSON_ARRAY_NOT_FOUND,
                              "wildcard array accessor can only be applied to an array");
        break;
    case PATH_INDEX: return subscripts(run, node, item, out);
    case PATH_DESCEND: return descend(run, node, item, 0, out);
    case PATH_FILTER: return predicate(run, node, item, out);
    default:
        return (node->kind <= PATH_EXISTS  ? predicate
                : node->kind <= PATH_MINUS ? path_arithmetic
                                           : path_method)(run, node, item, out);
    }
    return path_execute(run, node->next, item, out);
}

Status path_execute(PathRun *run, PathNode *node, PathItem item, PathItems *out)
{
    Status st = OK;

    TRY(enter(run));
    if (node == NULL && out == NULL) {
        st = STATUS_ENOUGH;
    } else if (node == NULL) {
        if (out->count >= ARRAY_ELEMENTS_MAX)
            FAIL(run->call->ctx, E_PROGRAM_LIMIT_EXCEEDED, "jsonpath has too many results");
        if (out->count == out->cap)
            TRY(scope_charge(run->call->ctx, run->call->scope, 2 * sizeof item * MAX(out->cap, 4)));
        array_push(run->call->scope, out, item);
    } else if (!run->path->strict && path_is(item, JSON_ARRAY) &&
               (node->kind == PATH_KEY || node->kind == PATH_ANY_KEY || node->kind == PATH_FILTER ||
                node->kind >= PATH_ABS)) {
        TRY(ctx_charge(run->call->ctx, jsonb_count(item.json)));
        for (uint32_t i = 0; i < jsonb_count(item.json); i++)
            TRY(apply(run, node, path_child(item, i), out));
    } else {
        st = apply(run, node, item, out);
    }
done:
    run->depth--;
    return st;
}

// --- the functions: (target, path [, vars [, silent]]) ---

Status path_compile(Ctx *ctx, Scope *scope, Str text, void **out)
{
    *out = scope_new(scope, JsonPath);
    return jsonpath_parse(ctx, scope, text, *out);
}

static bool is_silent(const FuncCall *call, const Datum *arg)
{
    return call->func->variant == JSONPATH_CALL_OPR || (call->args_count > 3 && arg[3].boolean);
}

static Status start(FuncCall *call, const Datum *arg, PathRun *out)
{
    Status st = OK;
    void *path;

    *out = (PathRun){.call = call,
                     .root = datum_str(arg),
                     .current.json = datum_str(arg),
                     .variables = call->args_count > 2 ? datum_str(&arg[2]) : (Str){0}};
    TRY(kernel_compiled(call, datum_str(&arg[1]), path_compile, &path));
    out->path = path;
    out->lenient = !out->path->strict;
    if (out->variables.len && jsonb_kind(out->variables) != JSON_OBJECT)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "\"vars\" argument is not an object");
done:
    return st;
}

static Status query(FuncCall *call, const Datum *arg, PathItems *out)
{
    PathRun run;
    Status st = start(call, arg, &run);

    *out = (PathItems){0};
    if (st != OK)
        return st;
    st = path_execute(&run, run.path->root, run.current, out);
    return is_silent(call, arg) && path_suppress(&run, st) ? OK : st;
}

DATUM_KERNEL(func_jsonb_path_exists)
{
    PathRun run;
    Status st = start(call, arg, &run);

    if (st != OK)
        return st;
    st = path_exists(&run, run.path->root, run.current, &out->boolean);
    return is_silent(call, arg) && path_suppress(&run, st) ? kernel_return_null(out) : st;
}

DATUM_KERNEL(func_jsonb_path_match)
{
    Status st = OK;
    PathItems found;

    TRY(query(call, arg, &found));
    if (found.count == 1 && path_is(found.data[0], JSON_BOOL))
        out->boolean = jsonb_bool(found.data[0].json);
    else if (is_silent(call, arg) || (found.count == 1 && path_is(found.data[0], JSON_NULL)))
        out->is_null = true;
    else
        FAIL(call->ctx, E_JSON_SINGLETON_REQUIRED, "single boolean result is expected");
done:
    return st;
}

DATUM_KERNEL(func_jsonb_path_query_first)
{
    PathItems found;
    Status st = query(call, arg, &found);

    *out = found.count ? datum_string(OID_JSONB, found.data[0].json) : datum_null(out->type);
    return st;
}

DATUM_KERNEL(func_jsonb_path_query_array)
{
    Status st = OK;
    JsonbBuilder *builder = jsonb_builder_new(call->scope);
    size_t bytes = 0;
    PathItems found;

    TRY(query(call, arg, &found));
    for (uint32_t i = 0; i < found.count; i++)
        bytes += found.data[i].json.len;
    if (bytes > TEXT_BYTES_MAX)
        FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED,
             "jsonpath results exceed the maximum size of a value");
    TRY(scope_charge(call->ctx, call->scope, bytes));
    jsonb_put_open(builder, false);
    for (uint32_t i = 0; i < found.count; i++)
        jsonb_put(builder, found.data[i].json);
    jsonb_put_close(builder);
    TRY(jsonb_take(call->ctx, builder, call->scope, &out->string));
done:
    return st;
}

DATUM_SET(set_jsonb_path_query)
{
    PathItems found;
    Status st = query(call, arg, &found);

    for (uint32_t i = 0; i < found.count && st == OK; i++)
        st = kernel_push(call, out, datum_string(OID_JSONB, found.data[i].json));
    return st;
}
