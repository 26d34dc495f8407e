// SPDX-License-Identifier: Apache-2.0
//
// Checks options by options.def; see options.h. The values of our own parameters are checked by
// catalog/table_layout.c.
#include "commands/options.h"

#include "types/io.h"

#include <math.h>

typedef enum ValueKind {
    VALUE_TEXT,
    VALUE_BOOL,
    VALUE_BOOL_OR_AUTO,
    VALUE_NUMBER,
    VALUE_INTEGER,
    VALUE_TABLESPACE
} ValueKind;

typedef struct OptionInfo {
    const char *name;
    unsigned uses;
    ValueKind kind;
    double low, high;
} OptionInfo;

static const OptionInfo known_options[] = {
#define IGNORED(name, uses, kind, low, high)               {name, uses, kind, low, high},
#define OPTION(name, uses, kind, low, high, initial, help) IGNORED(name, uses, kind, low, high)
#include "commands/options.def"
#undef OPTION
#undef IGNORED
};

static const OptionInfo *find_option(const AstOption *option, OptionUse use)
{
    if (option->space.len && (use != OPTION_TABLE || !str_is(option->space, "toast")))
        return NULL;
    for (size_t i = 0; i < ARRAY_COUNT(known_options); i++) {
        if ((known_options[i].uses & use) && str_is(option->name, known_options[i].name))
            return &known_options[i];
    }
    return NULL;
}

static bool is_valid(Scope *scope, const OptionInfo *info, Str text)
{
    bool is_number = info->kind == VALUE_NUMBER || info->kind == VALUE_INTEGER;
    Datum value;
    Ctx ctx;

    if (info->kind == VALUE_TABLESPACE)
        return str_is(text, "pg_default");
    for (size_t i = 0; info->kind == VALUE_INTEGER && i < text.len; i++) {
        if (text.ptr[i] < '0' || text.ptr[i] > '9')
            return false;
    }
    if (info->kind == VALUE_TEXT ||
        (info->kind == VALUE_BOOL_OR_AUTO && str_equal_nocase(text, STR("auto"))))
        return true;
    ctx_init(&ctx);
    Status st =
        type_input(&ctx, scope, sql_type(is_number ? OID_FLOAT8 : OID_BOOL), text, NULL, &value);
    ctx_free(&ctx);
    return st == OK && (!is_number || (value.float64 >= info->low && value.float64 <= info->high));
}

static bool is_repeated(const AstList *options, uint32_t at)
{
    const AstOption *option = (const AstOption *)options->items[at];

    for (uint32_t i = 0; i < at; i++) {
        const AstOption *earlier = (const AstOption *)options->items[i];

        if (str_equal(earlier->name, option->name) && str_equal(earlier->space, option->space))
            return true;
    }
    return false;
}

Status options_check(Ctx *ctx, Scope *scope, const AstList *options, OptionUse use)
{
    Status st = OK;
    bool of_command = use >= OPTION_VACUUM;
    Status invalid = of_command ? E_SYNTAX : E_INVALID_PARAMETER_VALUE;

    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        const OptionInfo *info = find_option(option, use);
        Str text = STR("true");
        bool enabled = false;
        if (info == NULL)
            FAIL(ctx, invalid, "unrecognized %s \"%.*s\"", of_command ? "option" : "parameter",
                 (int)option->name.len, option->name.ptr);
        if (!of_command && is_repeated(options, i))
            FAIL(ctx, invalid, "parameter \"%s\" specified more than once", info->name);
        if (option->value)
            TRY(ast_option_string(ctx, scope, option, &text));
        if (!is_valid(scope, info, text))
            FAIL(ctx, invalid, "invalid value for option \"%s\": %.*s", info->name, (int)text.len,
                 text.ptr);
        if (str_is(option->name, "oids"))
            TRY(ast_option_bool(ctx, option, &enabled));
        if (enabled)
            FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "tables declared WITH OIDS are not supported");
    }
done:
    return st;
}

Status options_check_compression(Ctx *ctx, Str name)
{
    if (name.ptr == NULL || str_is(name, "default") || str_is(name, "pglz") || str_is(name, "lz4"))
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "invalid compression method \"%.*s\"",
                       (int)name.len, name.ptr);
}

Status options_check_storage(Ctx *ctx, Str name)
{
    static const char *const known[] = {"plain", "external", "extended", "main", "default"};
    bool found = name.ptr == NULL;

    for (size_t i = 0; i < ARRAY_COUNT(known) && !found; i++)
        found = str_equal_nocase(name, str_from(known[i]));
    if (found)
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "invalid storage type \"%.*s\"",
                       (int)name.len, name.ptr);
}
