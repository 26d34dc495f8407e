// SPDX-License-Identifier: Apache-2.0
//
// Checks a new database's locale against its template's, by PostgreSQL 15's rules.
// See database_locale.h.
#include "commands/types/database_locale.h"

#include "catalog/property/property.h"
#include "catalog/types/collation.h"
#include "types/collation/key_collation.h"

enum { OPTION_LOCALE, OPTION_COLLATE, OPTION_CTYPE, OPTION_ICU, OPTION_PROVIDER, OPTIONS_COUNT };

static const char *const option_names[OPTIONS_COUNT] = {"locale", "lc_collate", "lc_ctype",
                                                        "icu_locale", "locale_provider"};

static uint32_t option_number(Str name)
{
    uint32_t at = 0;

    while (at < OPTIONS_COUNT && !str_is(name, option_names[at]))
        at++;
    return at;
}

bool ddl_is_locale_option(Str name)
{
    return option_number(name) < OPTIONS_COUNT;
}

static Status read_options(Ddl *d, const AstList *options, Str *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        uint32_t at = option_number(option->name);
        if (at < OPTIONS_COUNT && option->value)
            TRY(ast_option_string(d->ctx, d->scope, option, &out[at]));
    }
done:
    return st;
}

static bool is_c_locale(Str name)
{
    return str_is(name, "C") || str_is(name, "POSIX") || str_equal_nocase(name, STR("C.UTF-8")) ||
           str_equal_nocase(name, STR("C.utf8"));
}

/* *out is ICU's locale, or empty for byte order. */
static Status map_libc_name(Ddl *d, Str name, Str *out)
{
    const Collation *mapped = collation_of_libc_name(d->scope, name);

    *out = mapped ? mapped->locale : (Str){0};
    if (mapped || is_c_locale(name))
        return OK;
    return error_raise(d->ctx, E_WRONG_OBJECT_TYPE, "invalid locale name: \"%.*s\"",
                       STR_ARGS(name));
}

static Status choose_provider(Ddl *d, const Str *given, DatabaseLocale *locale)
{
    Status st = OK;
    Str provider = given[OPTION_PROVIDER];
    bool is_icu = provider.ptr ? str_equal_nocase(provider, STR("icu")) : locale->icu.len > 0;

    if (provider.ptr && !is_icu && !str_equal_nocase(provider, STR("libc")))
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "unrecognized locale provider: %.*s",
             STR_ARGS(provider));
    if (!is_icu && given[OPTION_ICU].ptr)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "ICU locale cannot be specified unless locale provider is ICU");
    if (!is_icu)
        locale->icu = (Str){0};
    else if (given[OPTION_ICU].ptr)
        locale->icu = given[OPTION_ICU].len ? given[OPTION_ICU] : STR("und");
    if (is_icu && locale->icu.len == 0)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "ICU locale must be specified");
    if (is_icu && key_collation_get(locale->icu, (Str){0}) == NULL)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "could not open collator for locale \"%.*s\"",
             STR_ARGS(locale->icu));
    /* With ICU, libc's locale decides nothing, so any name is recorded. */
    if (is_icu)
        return OK;
    TRY(map_libc_name(d, locale->ctype, &(Str){0}));
    TRY(map_libc_name(d, locale->collate, &locale->icu));
done:
    return st;
}

static void record(Ddl *d, Database *database, const char *name, Str value, Str usual)
{
    if (!str_equal(value, usual))
        property_set(d->scope, &database->object, "", (Property){name, str_to_c(d->scope, value)});
}

Status ddl_set_database_locale(Ddl *d, const AstList *options, const Database *template,
                               Database *database)
{
    Status st = OK;
    Str given[OPTIONS_COUNT] = {0};
    DatabaseLocale usual = database_locale(NULL);
    DatabaseLocale inherited = database_locale(template ? &template->object : NULL);
    DatabaseLocale locale = inherited;

    TRY(read_options(d, options, given));
    if (given[OPTION_LOCALE].ptr)
        locale.collate = locale.ctype = given[OPTION_LOCALE];
    if (given[OPTION_COLLATE].ptr)
        locale.collate = given[OPTION_COLLATE];
    if (given[OPTION_CTYPE].ptr)
        locale.ctype = given[OPTION_CTYPE];
    TRY(choose_provider(d, given, &locale));
    /* The template's indexes and partitions are ordered by its own default. */
    if (template && template->object.oid != OID_DATABASE_TEMPLATE0 &&
        !str_equal(locale.icu, inherited.icu)) {
        st = error_raise(d->ctx, E_INVALID_PARAMETER_VALUE,
                         "new ICU locale (%.*s) is incompatible with the ICU locale of the "
                         "template database (%.*s)",
                         STR_ARGS(locale.icu), STR_ARGS(inherited.icu));
        error_hint(d->ctx, "Use the same ICU locale as in the template database, or use template0 "
                           "as template.");
        return st;
    }
    record(d, database, PROPERTY_LC_COLLATE, locale.collate, usual.collate);
    record(d, database, PROPERTY_LC_CTYPE, locale.ctype, usual.ctype);
    record(d, database, PROPERTY_ICU_LOCALE, locale.icu, usual.icu);
done:
    return st;
}
