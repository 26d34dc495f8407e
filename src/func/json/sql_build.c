// SPDX-License-Identifier: Apache-2.0
//
// The constructors of SQL/JSON, IS JSON, and the aggregates that leave out NULLs or want unique
// keys. See sql_json.h for the arguments.
#include "func/agg_values.h"
#include "func/datum_kernel.h"
#include "func/json/sql_json.h"
#include "func/json_out.h"

#include <stdlib.h>

/* These cannot occur in JSON text. A list of members is MEMBER [key] [VALUE value] for each, where
   a key is quoted, and a NULL that is left out has no value. */
#define MEMBER '\x01'
#define VALUE  '\x02'

static Status append_member(Ctx *ctx, const TypeIoContext *io, const Datum *key, const Datum *value,
                            int32_t options, StrBuf *out)
{
    Status st = OK;

    strbuf_append_char(out, MEMBER);
    if (key && key->is_null)
        FAIL(ctx, E_NULL_VALUE_NOT_ALLOWED, "null value not allowed for object key");
    if (key)
        TRY(json_append_key(ctx, out, io, key));
    if (value->is_null && options & JSON_SKIPS_NULLS)
        return OK;
    strbuf_append_char(out, VALUE);
    json_append_datum(out, io, value);
done:
    return st;
}

/* Takes the next member off the list. `value` has no address if it is left out. */
static void next_member(Str *list, Str *key, Str *value)
{
    const char *start = list->ptr + 1, *end = memchr(start, MEMBER, list->len - 1);

    if (end == NULL)
        end = list->ptr + list->len;
    const char *mark = memchr(start, VALUE, (size_t)(end - start));
    *key = str_make(start, (size_t)((mark ? mark : end) - start));
    *value = mark ? str_make(mark + 1, (size_t)(end - mark - 1)) : (Str){0};
    *list = str_make(end, list->len - (size_t)(end - list->ptr));
}

static int by_bytes(const void *a, const void *b)
{
    return str_compare(*(const Str *)a, *(const Str *)b);
}

static Status check_unique(Ctx *ctx, Scope *scope, Str list)
{
    Status st = OK;
    size_t count = 0;
    void *memory;
    Str value;

    for (size_t i = 0; i < list.len; i++)
        count += list.ptr[i] == MEMBER;
    TRY(scope_alloc_data(ctx, scope, (count + 1) * sizeof(Str), &memory));
    Str *keys = memory;
    for (size_t i = 0; i < count; i++)
        next_member(&list, &keys[i], &value);
    qsort(keys, count, sizeof *keys, by_bytes);
    for (size_t i = 1; i < count; i++) {
        if (str_equal(keys[i - 1], keys[i]))
            FAIL(ctx, E_JSON_DUPLICATE_KEY, "duplicate JSON object key value: %.*s",
                 (int)keys[i].len, keys[i].ptr);
    }
done:
    return st;
}

/* How the members become a value of type json or jsonb. */
typedef struct Assembly {
    int32_t options;
    const char *open, *close;
    bool is_binary;
    bool breaks_lines; /* as json_agg does between arrays and rows */
} Assembly;

static Status assemble(Ctx *ctx, Scope *scope, Str list, Assembly how, StrView *out)
{
    Status st = OK;
    Scope *work = scope_open(scope, "json");
    const char *comma = "";
    StrBuf text;
    Str key, value;
    /* In a jsonb object, PostgreSQL takes JSON's null for absent too. */
    bool skips_json_nulls = how.is_binary && (how.options & JSON_SKIPS_NULLS);

    strbuf_init_in(&text, work);
    if (how.options & JSON_UNIQUE_KEYS)
        TRY(check_unique(ctx, work, list));
    strbuf_append_c(&text, how.open);
    while (list.len > 0) {
        next_member(&list, &key, &value);
        if (value.ptr == NULL || (skips_json_nulls && key.len && str_is(value, "null")))
            continue;
        strbuf_append_c(&text, comma);
        comma = how.breaks_lines ? ", \n " : ", ";
        strbuf_append_str(&text, key);
        strbuf_append_c(&text, key.len ? " : " : "");
        strbuf_append_str(&text, value);
    }
    strbuf_append_c(&text, how.close);
    if (text.len > TEXT_BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "requested length too large");
    if (how.is_binary) {
        JsonbBuilder *builder = jsonb_builder_new(work);
        TRY(jsonb_put_text(ctx, builder, strbuf_str(&text)));
        TRY(jsonb_take(ctx, builder, scope, out));
    } else {
        *out = strview_make(text.ptr, text.len);
        TRY(value_own(ctx, scope, PHYS_STRING, out));
    }
done:
    scope_close(work);
    return st;
}

DATUM_KERNEL(func_json_build)
{
    Status st = OK;
    StrBuf *list = kernel_buffer(call);
    Assembly how = {.options = arg[0].int32,
                    .open = "[",
                    .close = "]",
                    .is_binary = out->type.oid == OID_JSONB};
    bool has_keys = how.options & JSON_AN_OBJECT;

    for (uint32_t i = 1 + has_keys; i < call->args_count; i += 1 + has_keys)
        TRY(append_member(call->ctx, kernel_io(call), has_keys ? &arg[i - 1] : NULL, &arg[i],
                          how.options, list));
    if (has_keys) {
        how.open = "{";
        how.close = "}";
    }
    TRY(assemble(call->ctx, call->scope, strbuf_str(list), how, &out->string));
done:
    return st;
}

// --- aggregates --------------------------------------------------------------------------------

static Status add_member(AggCall *call, AggText *state, const Vector *const *in, uint32_t row,
                         int32_t options)
{
    bool has_key = options & JSON_AN_OBJECT;
    Datum key = element_from_vector(in[0], row), value = element_from_vector(in[has_key], row);
    StrBuf member = {0};
    Status st = append_member(call->ctx, call->io, has_key ? &key : NULL, &value, options, &member);

    if (st == OK)
        st = agg_text_append(call, state, strbuf_str(&member));
    strbuf_free(&member);
    return st;
}

static Status finish(AggCall *call, void *const *states, uint32_t count, Vector *out,
                     int32_t options)
{
    Status st = OK;
    bool has_keys = options & JSON_AN_OBJECT;
    Oid element = call->arg_types[0].oid;
    Assembly how = {.options = options,
                    .open = has_keys ? "{ " : "[",
                    .close = has_keys ? " }" : "]",
                    .is_binary = call->result_type.oid == OID_JSONB,
                    .breaks_lines =
                        !has_keys && (type_is_row(element) || type_is_array(type_info(element)))};

    for (uint32_t i = 0; i < count; i++) {
        const AggText *state = states[i];
        TRY(ctx_check_cancel(call->ctx));
        if (state->count == 0)
            bitmap_clear(vector_make_validity(out, call->scope, count), i);
        else
            TRY(assemble(call->ctx, call->scope, (Str){state->bytes, state->count}, how,
                         &vector_flat(out, StrView)[i]));
    }
done:
    return st;
}

#define MEMBERS_AGG(prefix, options)                                                               \
    static Status add_##prefix(AggCall *call, AggText *state, const Vector *const *in,             \
                               uint32_t row)                                                       \
    {                                                                                              \
        return add_member(call, state, in, row, (options));                                        \
    }                                                                                              \
    AGG_BYTES(prefix, AggText)                                                                     \
    AGG_UPDATE_BY_ROW(prefix, add_##prefix)                                                        \
    Status agg_##prefix##_combine(AggCall *call, void *into, const void *from)                     \
    {                                                                                              \
        const AggText *other = from;                                                               \
        return other->count ? agg_text_append(call, into, (Str){other->bytes, other->count}) : OK; \
    }                                                                                              \
    Status agg_##prefix##_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)  \
    {                                                                                              \
        return finish(call, states, count, out, (options));                                        \
    }

MEMBERS_AGG(json_strict, JSON_SKIPS_NULLS)
MEMBERS_AGG(json_object_strict, JSON_AN_OBJECT | JSON_SKIPS_NULLS)
MEMBERS_AGG(json_object_unique, JSON_AN_OBJECT | JSON_UNIQUE_KEYS)
MEMBERS_AGG(json_object_unique_strict, JSON_AN_OBJECT | JSON_SKIPS_NULLS | JSON_UNIQUE_KEYS)

// --- IS JSON -----------------------------------------------------------------------------------

/* Recursion is bounded by JSONB_DEPTH_MAX. */
static size_t count_pairs(Str value)
{
    size_t count = jsonb_kind(value) == JSON_OBJECT ? jsonb_count(value) : 0;

    for (uint32_t i = 0; i < jsonb_count(value); i++)
        count += count_pairs(jsonb_at(value, i));
    return count;
}

/* jsonb keeps one pair for each key, so it has as many as the checked text only if they differ. */
static Status has_unique_keys(FuncCall *call, Str text, bool *out)
{
    Status st = OK;
    JsonbBuilder *builder = jsonb_builder_new(call->scope);
    size_t colons = 0;
    bool in_string = false;
    StrView binary;

    for (size_t i = 0; i < text.len; i++) {
        colons += !in_string && text.ptr[i] == ':';
        in_string ^= text.ptr[i] == '"';
        i += text.ptr[i] == '\\';
    }
    TRY(jsonb_put_text(call->ctx, builder, text));
    TRY(jsonb_take(call->ctx, builder, call->scope, &binary));
    *out = count_pairs(strview_str(&binary)) == colons;
done:
    return st;
}

DATUM_KERNEL(func_is_json)
{
    int32_t options = arg[0].int32,
            kinds = options & (JSON_AN_OBJECT | JSON_AN_ARRAY | JSON_A_SCALAR);
    Str text = datum_str(&arg[1]);
    Status st = json_check(call->ctx, text);

    if (st == OK) {
        JsonKind kind = json_kind(json_value(text, false));
        out->boolean = !kinds || kinds == (kind == JSON_OBJECT  ? JSON_AN_OBJECT
                                           : kind == JSON_ARRAY ? JSON_AN_ARRAY
                                                                : JSON_A_SCALAR);
    }
    if (out->boolean && options & JSON_UNIQUE_KEYS)
        st = has_unique_keys(call, text, &out->boolean);
    if (st == OK || strncmp(error_sqlstate(st), "22", 2) != 0)
        return st;
    error_clear(call->ctx);
    out->boolean = false;
    return OK;
}

DATUM_KERNEL(func_json_unique)
{
    bool is_unique;
    Status st = has_unique_keys(call, datum_str(arg), &is_unique);

    if (st == OK && !is_unique)
        return error_raise(call->ctx, E_JSON_DUPLICATE_KEY, "duplicate JSON object key value");
    *out = *arg;
    return st;
}
