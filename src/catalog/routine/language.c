// SPDX-License-Identifier: Apache-2.0
//
// The table of languages, and pg_language.
// See language.h.
#include "catalog/routine/language.h"

#include "catalog/acl.h"
#include "catalog/external/external.h"
#include "catalog/view_int.h"

const ObjectClass language_class = {.noun = "language",
                                    .bytes = sizeof(ClassObject),
                                    .fields = (const ClassField[]){{0}},
                                    .privileges = ACL_USAGE,
                                    .public_privileges = ACL_USAGE};

static const LanguageInfo languages[] = {
    {LANGUAGE_INTERNAL, "internal", false, 0, 0, 2246},
    {LANGUAGE_C, "c", false, 0, 0, 2247},
    {LANGUAGE_SQL, "sql", true, 0, 0, 2248},
    {LANGUAGE_PLPGSQL, "plpgsql", true, 13497, 13495, 13496},
};

const LanguageInfo *language_by_name(Str name)
{
    for (size_t i = 0; i < ARRAY_COUNT(languages); i++) {
        if (str_is(name, languages[i].name))
            return &languages[i];
    }
    return NULL;
}

const LanguageInfo *language_by_oid(Oid oid)
{
    for (size_t i = 0; i < ARRAY_COUNT(languages); i++) {
        if (languages[i].oid == oid)
            return &languages[i];
    }
    return NULL;
}

ClassObject language_privileges(const Catalog *catalog, const LanguageInfo *language)
{
    const Object *stored = catalog_global(catalog, OBJECT_LANGUAGE, str_from(language->name));

    if (stored)
        return *(const ClassObject *)stored;
    return (ClassObject){.object = {.kind = OBJECT_LANGUAGE,
                                    .database = catalog_database_oid(catalog),
                                    .owner = OID_ROLE_POSTGRES,
                                    .name = str_from(language->name)}};
}

Status language_check_usage(Ctx *ctx, const Catalog *catalog, Oid role, RoutineLanguage oid)
{
    ClassObject language = language_privileges(catalog, language_by_oid(oid));

    if (language.object.acl == NULL ||
        (acl_privileges(catalog, role, &language.object) & ACL_USAGE))
        return OK;
    return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for language %s",
                       language.object.name.ptr);
}

Status view_pg_language(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    for (const LanguageInfo *at = languages; at < languages + ARRAY_COUNT(languages); at++) {
        ClassObject language = language_privileges(catalog, at);

        writer_int(writer, at->oid);
        writer_c(writer, at->name);
        writer_bool(writer, at->call_handler != OID_INVALID);
        writer_bool(writer, at->is_trusted);
        writer_int(writer, at->call_handler);
        writer_int(writer, at->inline_handler);
        writer_int(writer, at->validator);
        writer_acl(writer, &language.object);
        writer_end(writer);
    }
    return ctx->error.status;
}
