// SPDX-License-Identifier: Apache-2.0
//
// pg_ts_config, pg_ts_dict and pg_ts_template, from the built-in text search configurations.
// Columns in the order of system_views.def.
#include "catalog/external/external.h"
#include "catalog/external/members.h"
#include "catalog/types/text_search.h"
#include "catalog/view_int.h"
#include "types/search/config.h"

static const char *const has_stop_words[] = {
#define STOP_WORDS(language, words) language,
#include "func/search/stop_words.def"
#undef STOP_WORDS
};

Status view_pg_ts_config(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog UNUSED)
{
    uint32_t count;
    const TsConfig *configs = ts_configs(&count);

    for (uint32_t i = 0; i < count; i++) {
        writer_int(writer, configs[i].oid);
        writer_c(writer, configs[i].name);
        writer_end(writer);
    }
    return OK;
}

static const char *snowball_options(Scope *scope, const char *language)
{
    for (size_t i = 0; i < ARRAY_COUNT(has_stop_words); i++) {
        if (strcmp(has_stop_words[i], language) == 0)
            return scope_printf(scope, "language = '%s', stopwords = '%s'", language, language);
    }
    return scope_printf(scope, "language = '%s'", language);
}

static void write_dictionary(RowWriter *writer, Member dictionary, Oid template,
                             const char *options)
{
    writer_int(writer, dictionary.oid);
    writer_c(writer, dictionary.name);
    writer_extension(writer, dictionary.extension, "dictnamespace", "dictowner");
    writer_int(writer_override(writer, "dicttemplate"), template);
    if (options)
        writer_c(writer_override(writer, "dictinitoption"), options);
    writer_end(writer);
}

Status view_pg_ts_dict(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog)
{
    uint32_t count;
    const TsConfig *configs = ts_configs(&count);
    Member unaccent = member_find(MEMBER_DICTIONARY, TS_DICTIONARY_UNACCENT);

    for (const TsConfig *c = configs; c < configs + count; c++) {
        bool stems = c->oid != TS_CONFIG_SIMPLE;

        write_dictionary(writer, (Member){.oid = c->dictionary_oid, .name = c->dictionary},
                         stems ? OID_TEMPLATE_SNOWBALL : OID_TEMPLATE_SIMPLE,
                         stems ? snowball_options(writer_scope(writer), c->name) : NULL);
    }
    if (catalog_extension(catalog, unaccent.extension))
        write_dictionary(writer, unaccent, OID_TEMPLATE_UNACCENT, "rules = 'unaccent'");
    return OK;
}

Status view_pg_ts_template(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog)
{
    uint32_t count;
    const Member *rows = member_rows(&count);

    for (const Member *m = rows; m < rows + count; m++) {
        const Object *extension = m->extension ? catalog_extension(catalog, m->extension) : NULL;

        if (m->class != MEMBER_TEMPLATE || (m->extension && extension == NULL))
            continue;
        const char *prefix =
            scope_printf(writer_scope(writer), "%s%s", extension ? "" : "d", m->name);

        writer_int(writer, m->oid);
        writer_c(writer, m->name);
        writer_int(writer, extension ? extension->schema : OID_SCHEMA_PG_CATALOG);
        writer_int(writer, member_function(prefix, "init"));
        writer_int(writer, member_function(prefix, "lexize"));
        writer_end(writer);
    }
    return OK;
}
