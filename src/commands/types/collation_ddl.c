// SPDX-License-Identifier: Apache-2.0
//
// CREATE COLLATION. The other statements on collations are those of every object class.
// One thread.
#include "catalog/property/property.h"
#include "catalog/types/collation.h"
#include "commands/class/class_ddl.h"
#include "commands/type_ddl.h"
#include "types/collation/icu.h"

const ClassCommands collation_commands = {.types = AST_OBJ_BIT(AST_OBJ_COLLATION)};

enum {
    OPTION_PROVIDER,
    OPTION_LOCALE,
    OPTION_LC_COLLATE,
    OPTION_LC_CTYPE,
    OPTION_DETERMINISTIC,
    OPTION_VERSION,
    OPTIONS_COUNT
};

static Status read_options(Ddl *d, const AstList *options, Str *out)
{
    static const char *const names[OPTIONS_COUNT] = {"provider", "locale",        "lc_collate",
                                                     "lc_ctype", "deterministic", "version"};
    Status st = OK;

    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        int at = 0;
        while (at < OPTIONS_COUNT && !str_is(option->name, names[at]))
            at++;
        if (at == OPTIONS_COUNT)
            FAIL(d->ctx, E_SYNTAX, "collation attribute \"%.*s\" not recognized",
                 STR_ARGS(option->name));
        if (out[at].ptr)
            FAIL(d->ctx, E_SYNTAX, "conflicting or redundant options");
        if (option->value || at != OPTION_DETERMINISTIC)
            TRY(ast_option_string(d->ctx, d->scope, option, &out[at]));
    }
done:
    return st;
}

static Status choose_locale(Ddl *d, const AstList *list, Str *out, bool *is_ascii)
{
    Status st = OK;
    Str options[OPTIONS_COUNT] = {0};
    Datum deterministic = {.boolean = true};
    Collator *collator;

    TRY(read_options(d, list, options));
    Str provider = options[OPTION_PROVIDER];
    bool icu = str_equal_nocase(provider, STR("icu"));
    Str locale = options[icu || options[OPTION_LOCALE].ptr ? OPTION_LOCALE : OPTION_LC_COLLATE];
    if (provider.ptr && !icu && !str_equal_nocase(provider, STR("libc")))
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "unrecognized collation provider: %.*s",
             STR_ARGS(provider));
    if (locale.ptr == NULL)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "parameter \"locale\" must be specified");
    if (options[OPTION_DETERMINISTIC].ptr)
        TRY(type_input(d->ctx, d->scope, sql_type(OID_BOOL), options[OPTION_DETERMINISTIC], NULL,
                       &deterministic));
    if (!deterministic.boolean && !icu)
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
             "nondeterministic collations not supported with this provider");
    if (locale_is_nondeterministic(locale))
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "invalid locale \"%.*s\"", STR_ARGS(locale));
    Str ctype = options[OPTION_LC_CTYPE].ptr ? options[OPTION_LC_CTYPE] : locale;

    *is_ascii = !icu && (str_is(ctype, "C") || str_is(ctype, "POSIX"));
    const Collation *plain =
        catalog_find_collation(d->catalog, d->scope, OID_SCHEMA_PG_CATALOG, locale);
    if (!icu && plain && plain->locale.len == 0)
        return OK;
    const Collation *mapped = icu ? NULL : collation_of_libc_name(d->scope, locale);
    if (!icu && mapped == NULL)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "could not create locale \"%.*s\"",
             STR_ARGS(locale));
    locale = mapped ? mapped->locale : locale;
    *out = locale.len ? locale : STR("und");
    if (!deterministic.boolean)
        *out = str_from(scope_printf(d->scope, "%c%.*s", LOCALE_NONDETERMINISTIC, STR_ARGS(*out)));
    TRY(collator_open(d->ctx, d->scope, str_to_c(d->scope, *out), &collator));
done:
    return st;
}

Status ddl_create_collation(Ddl *d, const AstCreateCollation *ast)
{
    Status st = OK;
    Collation collation = {0};
    Oid schema, from;
    bool is_ascii;

    TRY(ddl_creation_schema(d, &ast->name, AST_PERMANENT, &schema));
    TRY(sql_bind_collation(d->ctx, d->scope, d->bind, &ast->from, OID_TEXT, &from));
    if (from) {
        collation.locale = catalog_collation(d->catalog, from)->locale;
        is_ascii = catalog_collation_is_ascii(d->catalog, from);
    } else {
        TRY(choose_locale(d, &ast->options, &collation.locale, &is_ascii));
    }
    if (ast->if_not_exists &&
        catalog_find_collation(d->catalog, d->scope, schema, ast->name.name)) {
        ddl_notice(d, "42710", "collation \"%.*s\" already exists, skipping",
                   STR_ARGS(ast->name.name));
        return OK;
    }
    collation.head.object = ddl_new_object(d, OBJECT_COLLATION, schema, ast->name.name);
    if (is_ascii && collation.locale.len == 0)
        property_set(d->scope, &collation.head.object, "",
                     (Property){PROPERTY_ASCII_CTYPE, "true"});
    TRY(ddl_class_put(d, &collation.head));
done:
    return st;
}
