// SPDX-License-Identifier: Apache-2.0
//
// Parts of json and jsonb: members, elements, paths, kinds; jsonb's comparisons and tests. One
// kernel serves both types. What there is not is NULL. See kernel.h and types/json.h.
#include "func/elements.h"
#include "func/rows.h"
#include "types/jsonb.h"
#include "types/numeric.h"

#include <stdlib.h>

static JsonValue value_at(const Vector *v, uint32_t row)
{
    return json_value(strview_str(&vector_at(v, StrView, row)), v->type.oid == OID_JSONB);
}

/* A jsonb string or short integer as text, without a buffer. False for other values. */
static inline bool put_scalar(Vector *out, uint32_t row, Str value)
{
    StrView *view = &vector_flat(out, StrView)[row];
    char *inline_bytes = (char *)view + sizeof view->len, digits[24];
    int64_t integer;
    Str text;

    if (jsonb_kind(value) == JSON_STRING)
        text = jsonb_string(value);
    else if (jsonb_integer(value, &integer) && integer >= INT32_MIN && integer <= INT32_MAX)
        text = str_make(digits, int64_format(digits, integer));
    else
        return false;
    if (text.len > STRVIEW_INLINE_MAX) {
        kernel_share_text(out, row, jsonb_string(value));
        return true;
    }
    *view = (StrView){.len = (uint32_t)text.len}; /* in place: a copy would wait for the stores */
    for (size_t i = 0; i < text.len; i++)
        inline_bytes[i] = text.ptr[i];
    return true;
}

/* The text of a json value that is a part of it already. False for null and for escapes. */
static bool share_plain(Vector *out, uint32_t row, Str value)
{
    if (value.ptr[0] == 'n')
        return false;
    if (value.ptr[0] == '"') {
        value = (Str){value.ptr + 1, value.len - 2};
        if (memchr(value.ptr, '\\', value.len))
            return false;
    }
    kernel_share_text(out, row, value);
    return true;
}

/* Sets the row to the value as text, or NULL for null. */
static Status put_plain(FuncCall *call, Vector *out, uint32_t row, uint32_t rows, JsonValue value)
{
    Status st = OK;
    StrBuf text;

    strbuf_init(&text);
    if (value.binary ? put_scalar(out, row, value.bytes) : share_plain(out, row, value.bytes))
        return OK;
    if (json_kind(value) == JSON_NULL) {
        kernel_set_null(call, out, row, rows);
        goto done;
    }
    TRY(json_print_plain(call->ctx, &text, value));
    TRY(kernel_put_text(call, out, row, strbuf_str(&text)));
done:
    strbuf_free(&text);
    return st;
}

/* `find` looks for a part of `from` in row i: it sets `value` and `found`. */
#define PART_KERNELS(name, find)                             \
    KERNEL_TRY_ROWS(name, {                                  \
        JsonValue from = value_at(args[0], i), value = from; \
        bool found = false;                                  \
        find;                                                \
        if (found)                                           \
            kernel_share_text(out, i, value.bytes);          \
        else                                                 \
            KERNEL_NULL(i);                                  \
    })                                                       \
    KERNEL_TRY_ROWS(name##_text, {                           \
        JsonValue from = value_at(args[0], i), value = from; \
        bool found = false;                                  \
        find;                                                \
        if (found)                                           \
            TRY(put_plain(call, out, i, rows, value));       \
        else                                                 \
            KERNEL_NULL(i);                                  \
    })

/* A scalar jsonb is an array of one here, as in PostgreSQL. */
static bool element_of(JsonValue from, int32_t at, JsonValue *out)
{
    if (from.binary && json_kind(from) < JSON_ARRAY) {
        *out = from;
        return at == 0 || at == -1;
    }
    return json_element(from, at, out);
}

static ALWAYS_INLINE Status take_fields(KERNEL_PARAMS, bool as_text)
{
    Status st = OK;
    uint32_t hint = 0;

    for (uint32_t i = 0; i < rows; i++) {
        JsonValue value = {.binary = args[0]->type.oid == OID_JSONB};
        bool found;
        if (!kernel_row_valid(out, i))
            continue;
        if (value.binary) {
            value.bytes = jsonb_member(KERNEL_STR(0), KERNEL_STR(1), &hint);
            found = value.bytes.ptr != NULL;
        } else {
            TRY(kernel_check_cancel(call));
            TRY(json_member(call->ctx, value_at(args[0], i), KERNEL_STR(1), &value, &found));
        }
        if (!found)
            KERNEL_NULL(i);
        else if (!as_text)
            kernel_share_text(out, i, value.bytes);
        else if (!value.binary || !put_scalar(out, i, value.bytes))
            TRY(put_plain(call, out, i, rows, value));
    }
done:
    return st;
}

Status func_json_field(KERNEL_PARAMS)
{
    return take_fields(call, args, rows, out, false);
}

Status func_json_field_text(KERNEL_PARAMS)
{
    return take_fields(call, args, rows, out, true);
}

PART_KERNELS(func_json_element, found = element_of(from, KERNEL_ARG(int32_t, 1), &value))

/* One step of a path: a member's name or an element's place. */
static Status take_step(Ctx *ctx, JsonValue *value, Str step, bool *found)
{
    char digits[24];
    char *end;

    if (json_kind(*value) == JSON_OBJECT)
        return json_member(ctx, *value, step, value, found);
    *found = false;
    if (json_kind(*value) != JSON_ARRAY || step.len == 0 || step.len >= sizeof digits)
        return OK;
    memcpy(digits, step.ptr, step.len);
    digits[step.len] = '\0';
    long long at = strtoll(digits, &end, 10);
    if (*end == '\0' && at >= INT32_MIN && at <= INT32_MAX)
        *found = json_element(*value, at, value);
    return OK;
}

static Status follow_array(Ctx *ctx, JsonValue *value, Str path, bool *found)
{
    Status st = OK;
    ArrayView steps;

    array_view(path, &steps);
    *found = true;
    for (uint32_t i = 0; i < steps.count && *found; i++) {
        Datum step = array_get(&steps, i);
        if (step.is_null)
            *found = false;
        else
            TRY(take_step(ctx, value, strview_str(&step.string), found));
    }
done:
    return st;
}

static Status follow_arguments(FuncCall *call, const Vector *const *args, uint32_t row,
                               JsonValue *value, bool *found)
{
    Status st = OK;

    *found = true;
    for (uint32_t k = 1; k < call->args_count && *found; k++)
        TRY(take_step(call->ctx, value, strview_str(&vector_at(args[k], StrView, row)), found));
done:
    return st;
}

PART_KERNELS(func_json_path_array, TRY(follow_array(call->ctx, &value, KERNEL_STR(1), &found)))
PART_KERNELS(func_json_path, TRY(follow_arguments(call, args, i, &value, &found)))

KERNEL_TRY_ROWS(func_json_array_length, {
    JsonValue value = value_at(args[0], i);
    if (json_kind(value) != JSON_ARRAY)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "cannot get array length of a %s",
             json_kind(value) == JSON_OBJECT ? "non-array" : "scalar");
    KERNEL_RESULT(int32_t) = (int32_t)json_count(value);
})

KERNEL_ROWS(func_json_typeof, {
    static const char *const names[] = {"null", "string", "number", "boolean", "array", "object"};
    kernel_share_text(out, i, str_from(names[json_kind(value_at(args[0], i))]));
})

KERNEL_TEXT_ROWS(func_jsonb_pretty,
                 { TRY(jsonb_print_cancellable(call->ctx, &buf, KERNEL_STR(0), true)); })

#define COMPARE(name, op) \
    KERNEL_ROWS(name, KERNEL_RESULT(uint8_t) = jsonb_compare(KERNEL_STR(0), KERNEL_STR(1)) op 0;)
COMPARE(func_jsonb_eq, ==)
COMPARE(func_jsonb_ne, !=)
COMPARE(func_jsonb_lt, <)
COMPARE(func_jsonb_le, <=)
COMPARE(func_jsonb_gt, >)
COMPARE(func_jsonb_ge, >=)

/* The path to the first member of a constant pattern, which rules out most documents. */
typedef struct Probe {
    Str keys[4], string; /* `string` has an address if the path ends at one */
    uint32_t hints[4], depth;
} Probe;

static Probe probe_of(Str pattern)
{
    Probe probe = {0};

    while (probe.depth < ARRAY_COUNT(probe.keys) && jsonb_kind(pattern) == JSON_OBJECT &&
           jsonb_count(pattern)) {
        probe.keys[probe.depth++] = jsonb_key_at(pattern, 0);
        pattern = jsonb_at(pattern, 0);
    }
    if (probe.depth && jsonb_kind(pattern) == JSON_STRING)
        probe.string = pattern;
    return probe;
}

static bool probe_passes(Probe *probe, Str value)
{
    for (uint32_t i = 0; i < probe->depth && value.ptr; i++)
        value = jsonb_member(value, probe->keys[i], &probe->hints[i]);
    return value.ptr && (!probe->string.ptr || str_equal(value, probe->string));
}

Status func_jsonb_contains(KERNEL_PARAMS)
{
    Probe probe = {0};

    if (args[1]->form == VECTOR_CONST && !vector_is_null(args[1], 0))
        probe = probe_of(strview_str(&vector_at(args[1], StrView, 0)));
    for (uint32_t i = 0;
         i < rows && call->ctx->error.status == OK && kernel_check_cancel(call) == OK; i++) {
        if (kernel_row_valid(out, i))
            KERNEL_RESULT(uint8_t) = probe_passes(&probe, KERNEL_STR(0)) &&
                                     jsonb_contains(call->ctx, KERNEL_STR(0), KERNEL_STR(1));
    }
    return call->ctx->error.status;
}

KERNEL_ROWS(func_jsonb_contained, {
    KERNEL_RESULT(uint8_t) = jsonb_contains(call->ctx, KERNEL_STR(1), KERNEL_STR(0));
    if (call->ctx->error.status != OK)
        return call->ctx->error.status;
})

/* A key of the object, or a string of the array; a string is an array of one. */
static bool has_key(Str value, Str key)
{
    uint32_t at;

    if (jsonb_kind(value) == JSON_OBJECT)
        return jsonb_find(value, key, &at);
    if (jsonb_kind(value) == JSON_STRING)
        return str_equal(jsonb_string(value), key);
    for (uint32_t i = 0; i < jsonb_count(value); i++) {
        Str element = jsonb_at(value, i);
        if (jsonb_kind(element) == JSON_STRING && str_equal(jsonb_string(element), key))
            return true;
    }
    return false;
}

/* Whether any, or each, of the keys is there; NULLs among them do not count. */
static bool has_keys(Str value, Str keys, bool all)
{
    ArrayView view;

    array_view(keys, &view);
    for (uint32_t i = 0; i < view.count; i++) {
        Datum key = array_get(&view, i);
        if (!key.is_null && has_key(value, strview_str(&key.string)) != all)
            return !all;
    }
    return all;
}

KERNEL_ROWS(func_jsonb_exists, KERNEL_RESULT(uint8_t) = has_key(KERNEL_STR(0), KERNEL_STR(1));)
KERNEL_ROWS(func_jsonb_exists_any,
            KERNEL_RESULT(uint8_t) = has_keys(KERNEL_STR(0), KERNEL_STR(1), false);)
KERNEL_ROWS(func_jsonb_exists_all,
            KERNEL_RESULT(uint8_t) = has_keys(KERNEL_STR(0), KERNEL_STR(1), true);)
