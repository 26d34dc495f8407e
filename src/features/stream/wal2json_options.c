// SPDX-License-Identifier: Apache-2.0
//
// Options about origins and logical messages select nothing here, and pretty-print changes no
// value, so these are accepted without effect. See wal2json_options.h.
#include "features/stream/wal2json_options.h"

#include "catalog/stream/publication.h"
#include "foreign/foreign.h"
#include "sql/ident.h"
#include "types/io.h"

static const struct {
    const char *name;
    size_t offset;
} flags[] = {
    {"include-xids", offsetof(JsonOptions, has_xids)},
    {"include-timestamp", offsetof(JsonOptions, has_timestamp)},
    {"include-lsn", offsetof(JsonOptions, has_lsn)},
    {"include-transaction", offsetof(JsonOptions, has_transaction)},
    {"include-schemas", offsetof(JsonOptions, has_schemas)},
    {"include-types", offsetof(JsonOptions, has_types)},
    {"include-typmod", offsetof(JsonOptions, has_typmod)},
    {"include-type-oids", offsetof(JsonOptions, has_type_oids)},
    {"include-not-null", offsetof(JsonOptions, has_not_null)},
    {"include-pk", offsetof(JsonOptions, has_primary_key)},
    {"numeric-data-types-as-string", offsetof(JsonOptions, quotes_numbers)},
    {"write-in-chunks", offsetof(JsonOptions, in_chunks)},
};

static Status bad_value(Ctx *ctx, AstSenderOption option)
{
    return error_raise(
        ctx, E_INVALID_PARAMETER_VALUE, "could not parse value \"%.*s\" for parameter \"%.*s\"",
        (int)option.value.len, option.value.ptr, (int)option.name.len, option.name.ptr);
}

/* An option without a value is true. */
static Status read_flag(Ctx *ctx, Scope *scope, AstSenderOption option, bool *out)
{
    Datum value = {.boolean = true};

    if (option.value.len &&
        type_input(ctx, scope, sql_type(OID_BOOL), option.value, NULL, &value) != OK) {
        error_clear(ctx);
        return bad_value(ctx, option);
    }
    *out = value.boolean;
    return OK;
}

/* Up to the next `end` that has no backslash before it. Blanks around the name are skipped. */
static Str take_name(Scope *scope, Str *text, char end)
{
    char *name = scope_alloc(scope, text->len + 1);
    size_t at = 0, length = 0, kept = 0;
    bool is_any = false;

    for (; at < text->len && text->ptr[at] != end && text->ptr[at] != ','; at++) {
        bool is_escaped = text->ptr[at] == '\\' && at + 1 < text->len;
        char c = text->ptr[at += is_escaped];

        if (c == ' ' && !is_escaped && length == 0)
            continue;
        is_any |= c == '*' && !is_escaped;
        name[length++] = c;
        kept = c != ' ' || is_escaped ? length : kept;
    }
    *text = str_make(text->ptr + at, text->len - at);
    return is_any && kept == 1 ? (Str){0} : str_copy(scope, str_make(name, kept));
}

static Status read_patterns(Ctx *ctx, Scope *scope, AstSenderOption option, TablePatterns *out)
{
    Scope *scratch = scope_open(scope, "names");
    Status st = OK;

    *out = (TablePatterns){0};
    for (Str text = option.value; text.len; scope_reset(scratch)) {
        Str schema = take_name(scratch, &text, '.');

        if (text.len == 0 || *text.ptr != '.')
            TRY(bad_value(ctx, option));
        text = str_make(text.ptr + 1, text.len - 1);
        Str name = take_name(scratch, &text, ',');

        if (text.len)
            text = str_make(text.ptr + 1, text.len - 1);
        array_push(scope, out,
                   ((TablePattern){schema.ptr ? str_copy(scope, schema) : schema,
                                   name.ptr ? str_copy(scope, name) : name}));
    }
done:
    scope_close(scratch);
    return st;
}

static Status read_actions(Ctx *ctx, Scope *scope, AstSenderOption option, uint8_t *out)
{
    Str list = option.value, word;

    for (*out = 0; ident_next(scope, &list, &word); *out |= change_kind_named(word)) {
        if (change_kind_named(word) == 0)
            return bad_value(ctx, option);
    }
    return OK;
}

static Status read_option(Ctx *ctx, Scope *scope, AstSenderOption option, JsonOptions *out)
{
    const char *name = str_to_c(scope, option.name);
    bool is_on = false;

    for (size_t i = 0; i < ARRAY_COUNT(flags); i++) {
        if (strcmp(name, flags[i].name) == 0)
            return read_flag(ctx, scope, option, (bool *)((char *)out + flags[i].offset));
    }
    if (strcmp(name, "format-version") == 0) {
        out->is_version_2 = str_is(option.value, "2");
        return out->is_version_2 || str_is(option.value, "1") ? OK : bad_value(ctx, option);
    }
    if (strcmp(name, "add-tables") == 0)
        return read_patterns(ctx, scope, option, &out->added);
    if (strcmp(name, "filter-tables") == 0)
        return read_patterns(ctx, scope, option, &out->filtered);
    if (strcmp(name, "actions") == 0)
        return read_actions(ctx, scope, option, &out->kinds);
    if (foreign_lists_option("pretty-print, filter-origins, add-msg-prefixes, filter-msg-prefixes",
                             name))
        return OK;
    if (!foreign_lists_option(
            "include-column-positions, include-default, include-domain-data-type, include-origin",
            name))
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "option \"%s\" = \"%.*s\" is unknown",
                           name, (int)option.value.len, option.value.ptr);
    Status st = read_flag(ctx, scope, option, &is_on);

    if (is_on)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "option \"%s\" is not supported", name);
    return st;
}

Status json_options_read(Ctx *ctx, Scope *scope, const AstSenderCommand *command, JsonOptions *out)
{
    Status st = OK;

    *out = (JsonOptions){.has_transaction = true,
                         .has_schemas = true,
                         .has_types = true,
                         .has_typmod = true,
                         .kinds = CHANGE_ALL};
    array_push(scope, &out->added, (TablePattern){0});
    for (uint32_t i = 0; i < command->options_count; i++)
        TRY(read_option(ctx, scope, command->options[i], out));
    if (!out->is_version_2) /* it has no form for this */
        out->kinds &= ~CHANGE_TRUNCATE;
done:
    return st;
}

static bool matches(const TablePatterns *patterns, Str schema, Str name)
{
    for (uint32_t i = 0; i < patterns->count; i++) {
        TablePattern one = patterns->data[i];
        if ((!one.schema.ptr || str_equal(one.schema, schema)) &&
            (!one.name.ptr || str_equal(one.name, name)))
            return true;
    }
    return false;
}

bool json_options_select(const JsonOptions *options, Str schema, Str name)
{
    return matches(&options->added, schema, name) && !matches(&options->filtered, schema, name);
}
