// SPDX-License-Identifier: Apache-2.0
//
// Validates JSON with the engine's own parser, which keeps numbers as text.
// See fields.h.
#include "http/query/fields.h"

#include "http/query/value.h"
#include "http/text.h"

#define DEPTH_MAX 64

static const struct {
    const char *name;
    JsonKind kind;
    const char *choices;
} infos[] = {
#define FIELD(id, name, kind, choices) {name, JSON_##kind, choices},
#include "http/query/fields.def"
#undef FIELD
};

static bool is_too_deep(Str text)
{
    bool in_string = false;
    int depth = 0;

    for (size_t i = 0; i < text.len && depth <= DEPTH_MAX; i++) {
        char c = text.ptr[i];

        if (c == '"')
            in_string = !in_string;
        else if (in_string)
            i += c == '\\';
        else
            depth += (c == '[' || c == '{') - (c == ']' || c == '}');
    }
    return depth > DEPTH_MAX;
}

Status fields_check_json(Ctx *ctx, Str text, JsonValue *out)
{
    Status st = OK;
    size_t bad_at;

    text = text.len ? text : STR("{}");
    if (!str_utf8_valid(text, &bad_at))
        FAIL(ctx, E_INVALID_TEXT, "the JSON is not UTF-8 at byte %zu", bad_at);
    if (is_too_deep(text))
        FAIL(ctx, E_STATEMENT_TOO_COMPLEX, "the JSON is nested more than %d levels deep",
             DEPTH_MAX);
    TRY(json_check(ctx, text));
    *out = json_value(text, false);
done:
    return st;
}

static Status read_choice(Ctx *ctx, FieldId id, Fields *out)
{
    for (Str rest = str_from(infos[id].choices); rest.len; out->number[id]++) {
        if (str_equal(str_trim(http_split(&rest, ',')), out->text[id]))
            return OK;
    }
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "\"%s\" must be one of: %s", infos[id].name,
                       infos[id].choices);
}

static Status read_member(Ctx *ctx, Scope *scope, FieldId id, JsonValue value, Fields *out)
{
    static const char *const kinds[] = {[JSON_STRING] = "a string",
                                        [JSON_NUMBER] = "a non-negative integer",
                                        [JSON_BOOL] = "true or false",
                                        [JSON_ARRAY] = "an array"};
    Status st = OK;
    JsonKind kind = infos[id].kind;
    StrBuf text = {0};

    if (out->present & 1u << id)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"%s\" is given twice", infos[id].name);
    if (json_kind(value) != kind ||
        (kind == JSON_NUMBER && !http_parse_count(value.bytes, &out->number[id])))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"%s\" must be %s", infos[id].name, kinds[kind]);
    out->present |= 1u << id;
    out->text[id] = value.bytes;
    if (kind == JSON_BOOL)
        out->number[id] = str_is(value.bytes, "true");
    if (kind != JSON_STRING)
        goto done;
    TRY(json_print_plain(ctx, &text, value));
    out->text[id] = str_make(str_to_c(scope, strbuf_str(&text)), text.len);
    if ((1u << id & (WITH(USER) | WITH(DATABASE) | WITH(CHANNEL))) &&
        (text.len == 0 || text.len > NAME_BYTES_MAX))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"%s\" must have 1 to %d bytes", infos[id].name,
             NAME_BYTES_MAX);
    if (infos[id].choices)
        TRY(read_choice(ctx, id, out));
done:
    strbuf_free(&text);
    return st;
}

Status fields_read(Ctx *ctx, Scope *scope, JsonValue object, Fields *out)
{
    Status st = OK;
    StrBuf name = {0};
    JsonValue value;
    JsonWalk walk;
    bool more;

    *out = (Fields){0};
    if (json_kind(object) != JSON_OBJECT)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "expected a JSON object");
    for (json_walk(&walk, object);; strbuf_clear(&name)) {
        FieldId id = 0;

        TRY(json_next(ctx, &walk, &name, &value, &more));
        if (!more)
            break;
        while (id < FIELDS_COUNT && !str_is(strbuf_str(&name), infos[id].name))
            id++;
        if (id == FIELDS_COUNT)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "unknown member \"%.64s\"", strbuf_c(&name));
        if (json_kind(value) != JSON_NULL)
            TRY(read_member(ctx, scope, id, value, out));
    }
done:
    strbuf_free(&name);
    return st;
}

Status fields_expect(Ctx *ctx, const Fields *fields, uint32_t required, uint32_t optional)
{
    uint32_t missing = required & ~fields->present,
             extra = fields->present & ~(required | optional);

    if (missing || extra)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "\"%s\" is %s",
                           infos[__builtin_ctz(missing ? missing : extra)].name,
                           missing ? "missing" : "not allowed here");
    return OK;
}

Status fields_put_parameter(Ctx *ctx, JsonValue value, StrBuf *params, StrBuf *json_params)
{
    Status st = OK;
    bool is_null = json_kind(value) == JSON_NULL;
    StrBuf text = {0};

    if (!is_null)
        TRY(value_put_parameter(ctx, &text, value));
    wire_put_int32(params, is_null ? -1 : (int32_t)text.len);
    strbuf_append_str(params, strbuf_str(&text));
    if (json_kind(value) == JSON_ARRAY) {
        strbuf_clear(&text);
        json_print(&text, value);
    }
    wire_put_int32(json_params, is_null ? -1 : (int32_t)text.len);
    strbuf_append_str(json_params, strbuf_str(&text));
done:
    strbuf_free(&text);
    return st;
}

Status fields_add_statement(Ctx *ctx, const Fields *fields, Query *query)
{
    Status st = OK;
    QueryStatement statement = {.sql = fields->text[FIELD_SQL]};
    StrBuf *params = http_buffer(query->scope), *json_params = http_buffer(query->scope);
    JsonValue value;
    JsonWalk walk;
    bool more, has_arrays = false;

    json_walk(
        &walk,
        json_value(fields->present & WITH(PARAMS) ? fields->text[FIELD_PARAMS] : STR("[]"), false));
    for (;;) {
        TRY(json_next(ctx, &walk, NULL, &value, &more));
        if (!more)
            break;
        if (++statement.params_count > PARAMS_MAX)
            FAIL(ctx, E_TOO_MANY_ARGUMENTS, "a statement has at most %d parameters", PARAMS_MAX);
        TRY(fields_put_parameter(ctx, value, params, json_params));
        has_arrays |= json_kind(value) == JSON_ARRAY;
    }
    statement.json_params = has_arrays ? strbuf_str(json_params) : STR("");
    statement.params = strbuf_str(params);
    array_push(query->scope, &query->statements, statement);
done:
    return st;
}
