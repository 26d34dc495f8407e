// SPDX-License-Identifier: Apache-2.0
//
// New jsonb out of old: ||, -, #-, jsonb_set, jsonb_insert, strip_nulls. What does not change is
// copied as it lies. See types/jsonb.h and kernel.h.
#include "func/elements.h"
#include "func/rows.h"
#include "types/jsonb.h"

#include <stdlib.h>

/* A statement that puts the row's result into `b`. */
#define KERNEL_BUILD_ROWS(name, ...)                                             \
    Status name(KERNEL_PARAMS)                                                   \
    {                                                                            \
        Status st = OK;                                                          \
        JsonbBuilder *b = jsonb_builder_new(call->scope);                        \
        for (uint32_t i = 0; i < rows; i++) {                                    \
            if (!kernel_row_valid(out, i))                                       \
                continue;                                                        \
            TRY(kernel_check_cancel(call));                                      \
            __VA_ARGS__                                                          \
            TRY(jsonb_take(call->ctx, b, call->scope, &KERNEL_RESULT(StrView))); \
        }                                                                        \
        goto done;                                                               \
done:                                                                            \
        return st;                                                               \
    }

static bool is_object(Str value)
{
    return jsonb_kind(value) == JSON_OBJECT;
}

static void put_pair(JsonbBuilder *b, Str container, uint32_t at)
{
    if (is_object(container))
        jsonb_put_key(b, jsonb_key_at(container, at));
    jsonb_put(b, jsonb_at(container, at));
}

/* Its pairs or elements; a scalar is one element, and so is an object in an array. */
static void put_parts(JsonbBuilder *b, Str value, bool into_object)
{
    if (jsonb_kind(value) < JSON_ARRAY || (is_object(value) && !into_object)) {
        jsonb_put(b, value);
        return;
    }
    for (uint32_t i = 0; i < jsonb_count(value); i++)
        put_pair(b, value, i);
}

KERNEL_BUILD_ROWS(func_jsonb_concat, {
    Str left = KERNEL_STR(0);
    Str right = KERNEL_STR(1);
    bool objects = is_object(left) && is_object(right);
    jsonb_put_open(b, objects);
    put_parts(b, left, objects);
    put_parts(b, right, objects);
    jsonb_put_close(b);
})

/* --- taking keys and elements out --- */

static Status check_container(Ctx *ctx, Str value, const char *what)
{
    if (jsonb_kind(value) >= JSON_ARRAY)
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "cannot %s scalar", what);
}

static bool is_named(Str container, uint32_t at, Str name)
{
    if (is_object(container))
        return str_equal(jsonb_key_at(container, at), name);
    Str element = jsonb_at(container, at);
    return jsonb_kind(element) == JSON_STRING && str_equal(jsonb_string(element), name);
}

KERNEL_BUILD_ROWS(func_jsonb_delete_key, {
    Str value = KERNEL_STR(0);
    Str name = KERNEL_STR(1);
    TRY(check_container(call->ctx, value, "delete from"));
    jsonb_put_open(b, is_object(value));
    for (uint32_t k = 0; k < jsonb_count(value); k++) {
        if (!is_named(value, k, name))
            put_pair(b, value, k);
    }
    jsonb_put_close(b);
})

static bool is_listed(Str container, uint32_t at, const ArrayView *names)
{
    for (uint32_t i = 0; i < names->count; i++) {
        Datum name = array_get(names, i);
        if (!name.is_null && is_named(container, at, strview_str(&name.string)))
            return true;
    }
    return false;
}

KERNEL_BUILD_ROWS(func_jsonb_delete_keys, {
    Str value = KERNEL_STR(0);
    ArrayView names;
    array_view(KERNEL_STR(1), &names);
    if (names.dimensions > 1)
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "wrong number of array subscripts");
    TRY(check_container(call->ctx, value, "delete from"));
    jsonb_put_open(b, is_object(value));
    for (uint32_t k = 0; k < jsonb_count(value); k++) {
        TRY(ctx_charge(call->ctx, names.count));
        if (!is_listed(value, k, &names))
            put_pair(b, value, k);
    }
    jsonb_put_close(b);
})

KERNEL_BUILD_ROWS(func_jsonb_delete_index, {
    Str value = KERNEL_STR(0);
    int64_t at = KERNEL_ARG(int32_t, 1);
    TRY(check_container(call->ctx, value, "delete from"));
    if (is_object(value))
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "cannot delete from object using integer index");
    if (at < 0)
        at += jsonb_count(value);
    jsonb_put_open(b, false);
    for (uint32_t k = 0; k < jsonb_count(value); k++) {
        if (k != at)
            put_pair(b, value, k);
    }
    jsonb_put_close(b);
})

/* --- changes at a path --- */

typedef enum EditKind { EDIT_SET, EDIT_INSERT_BEFORE, EDIT_INSERT_AFTER, EDIT_DELETE } EditKind;

typedef struct Edit {
    Ctx *ctx;
    JsonbBuilder *b;
    EditKind kind;
    bool create; /* what the path's last step names, if it is not there */
    ArrayView path;
    Str value;
} Edit;

static Status edit_value(Edit *e, Str value, uint32_t level);

static Status edit_object(Edit *e, Str object, Str name, uint32_t level)
{
    Status st = OK;
    bool last = level + 1 == e->path.count;
    uint32_t at = UINT32_MAX;
    bool found = jsonb_find(object, name, &at);

    if (found && last && (e->kind == EDIT_INSERT_BEFORE || e->kind == EDIT_INSERT_AFTER)) {
        st = error_raise(e->ctx, E_INVALID_PARAMETER_VALUE, "cannot replace existing key");
        error_hint(e->ctx, "Try using the function jsonb_set to replace key value.");
        goto done;
    }
    for (uint32_t i = 0; i < jsonb_count(object); i++) {
        if (i != at) {
            put_pair(e->b, object, i);
        } else if (!last) {
            jsonb_put_key(e->b, name);
            TRY(edit_value(e, jsonb_at(object, i), level + 1));
        }
    }
    if (last && e->kind != EDIT_DELETE && (found || e->create)) {
        jsonb_put_key(e->b, name);
        jsonb_put(e->b, e->value);
    }
done:
    return st;
}

/* The element that a step names: below 0 before all, at `count` or beyond behind them. */
static Status place_of(Edit *e, Str step, uint32_t level, uint32_t count, int64_t *out)
{
    Status st = OK;
    char digits[24] = "";
    char *end = digits;

    if (step.len < sizeof digits && step.len) {
        memcpy(digits, step.ptr, step.len);
        *out = strtoll(digits, &end, 10);
    }
    if (end == digits || *end || *out < INT32_MIN || *out > INT32_MAX)
        FAIL(e->ctx, E_INVALID_TEXT, "path element at position %u is not an integer: \"%.*s\"",
             level + 1, (int)step.len, step.ptr);
    if (*out < 0)
        *out += count;
done:
    return st;
}

static Status edit_array(Edit *e, Str array, Str step, uint32_t level)
{
    Status st = OK;
    bool last = level + 1 == e->path.count;
    uint32_t count = jsonb_count(array);
    int64_t at;

    TRY(place_of(e, step, level, count, &at));
    bool adds = last && e->kind != EDIT_DELETE && e->create;
    if (adds && at < 0)
        jsonb_put(e->b, e->value);
    for (uint32_t i = 0; i < count; i++) {
        Str element = jsonb_at(array, i);
        if (i != at) {
            jsonb_put(e->b, element);
            continue;
        }
        if (!last) {
            TRY(edit_value(e, element, level + 1));
            continue;
        }
        if (e->kind == EDIT_INSERT_AFTER)
            jsonb_put(e->b, element);
        if (e->kind != EDIT_DELETE)
            jsonb_put(e->b, e->value);
        if (e->kind == EDIT_INSERT_BEFORE)
            jsonb_put(e->b, element);
    }
    if (adds && at >= count)
        jsonb_put(e->b, e->value);
done:
    return st;
}

static Status edit_value(Edit *e, Str value, uint32_t level)
{
    Status st = OK;
    Datum step = array_get(&e->path, level);

    if (step.is_null)
        FAIL(e->ctx, E_NULL_VALUE_NOT_ALLOWED, "path element at position %u is null", level + 1);
    if (jsonb_kind(value) < JSON_ARRAY) {
        jsonb_put(e->b, value);
        goto done;
    }
    jsonb_put_open(e->b, is_object(value));
    if (is_object(value))
        TRY(edit_object(e, value, strview_str(&step.string), level));
    else
        TRY(edit_array(e, value, strview_str(&step.string), level));
    jsonb_put_close(e->b);
done:
    return st;
}

static Status edit(Edit *e, Str value, Str path)
{
    Status st = OK;

    array_view(path, &e->path);
    if (e->path.dimensions > 1)
        FAIL(e->ctx, E_ARRAY_SUBSCRIPT, "wrong number of array subscripts");
    TRY(check_container(e->ctx, value, e->kind == EDIT_DELETE ? "delete path in" : "set path in"));
    if (e->path.count == 0 || (jsonb_count(value) == 0 && !e->create))
        jsonb_put(e->b, value);
    else
        TRY(edit_value(e, value, 0));
done:
    return st;
}

KERNEL_BUILD_ROWS(func_jsonb_set, {
    Edit e = {.ctx = call->ctx, .b = b, .kind = EDIT_SET, .value = KERNEL_STR(2)};
    e.create = call->args_count < 4 || KERNEL_ARG(uint8_t, 3);
    TRY(edit(&e, KERNEL_STR(0), KERNEL_STR(1)));
})

KERNEL_BUILD_ROWS(func_jsonb_insert, {
    Edit e = {.ctx = call->ctx, .b = b, .create = true, .value = KERNEL_STR(2)};
    e.kind =
        call->args_count > 3 && KERNEL_ARG(uint8_t, 3) ? EDIT_INSERT_AFTER : EDIT_INSERT_BEFORE;
    TRY(edit(&e, KERNEL_STR(0), KERNEL_STR(1)));
})

KERNEL_BUILD_ROWS(func_jsonb_delete_path, {
    Edit e = {.ctx = call->ctx, .b = b, .kind = EDIT_DELETE};
    TRY(edit(&e, KERNEL_STR(0), KERNEL_STR(1)));
})

/* --- without nulls --- */

static void strip(JsonbBuilder *b, Str value, bool in_arrays)
{
    if (jsonb_kind(value) < JSON_ARRAY) {
        jsonb_put(b, value);
        return;
    }
    jsonb_put_open(b, is_object(value));
    for (uint32_t i = 0; i < jsonb_count(value); i++) {
        Str part = jsonb_at(value, i);
        if ((is_object(value) || in_arrays) && jsonb_kind(part) == JSON_NULL)
            continue;
        if (is_object(value))
            jsonb_put_key(b, jsonb_key_at(value, i));
        strip(b, part, in_arrays);
    }
    jsonb_put_close(b);
}

KERNEL_BUILD_ROWS(func_jsonb_strip_nulls,
                  { strip(b, KERNEL_STR(0), call->args_count > 1 && KERNEL_ARG(uint8_t, 1)); })

/* A text is copied token by token, blanks left out; the stack is the text's own nesting. */
static Status strip_text(Ctx *ctx, StrBuf *out, JsonValue value, bool in_arrays, uint32_t depth)
{
    Status st = OK;
    JsonWalk walk;
    JsonValue part;
    StrBuf key;
    bool more, first = true;
    bool object = json_kind(value) == JSON_OBJECT;

    strbuf_init(&key);
    if (json_kind(value) == JSON_STRING) {
        TRY(json_print_plain(ctx, &key, value));
        json_append_string(out, strbuf_str(&key));
        goto done;
    }
    if (json_kind(value) < JSON_ARRAY) {
        strbuf_append_str(out, value.bytes);
        goto done;
    }
    if (depth > JSONB_DEPTH_MAX)
        FAIL(ctx, E_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
    strbuf_append_char(out, object ? '{' : '[');
    for (json_walk(&walk, value);;) {
        strbuf_clear(&key);
        TRY(json_next(ctx, &walk, &key, &part, &more));
        if (!more)
            break;
        if ((object || in_arrays) && json_kind(part) == JSON_NULL)
            continue;
        if (!first)
            strbuf_append_char(out, ',');
        first = false;
        if (object) {
            json_append_string(out, strbuf_str(&key));
            strbuf_append_char(out, ':');
        }
        TRY(strip_text(ctx, out, part, in_arrays, depth + 1));
    }
    strbuf_append_char(out, object ? '}' : ']');
done:
    strbuf_free(&key);
    return st;
}

KERNEL_TEXT_ROWS(func_json_strip_nulls, {
    bool in_arrays = call->args_count > 1 && KERNEL_ARG(uint8_t, 1);
    TRY(strip_text(call->ctx, &buf, json_value(KERNEL_STR(0), false), in_arrays, 0));
})
