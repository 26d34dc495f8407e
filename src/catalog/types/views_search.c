// SPDX-License-Identifier: Apache-2.0
//
// The classes of text search configurations and dictionaries, and the pg_ts_* catalogs.
// Columns in the order of system_views.def.
#include "catalog/external/external.h"
#include "catalog/external/members.h"
#include "catalog/types/text_search.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"
#include "func/search/token_types.h"
#include "types/search/config.h"

static const ClassField mapping_fields[] = {
    CLASS_FIELD(TsMapping, token), CLASS_FIELD(TsMapping, dictionary), {0}};

static const ClassField config_fields[] = {
    CLASS_ARRAY(SearchObject, definition.mappings, mapping_fields), {0}};

static const ClassField dictionary_fields[] = {
    CLASS_FIELD(SearchObject, definition.template),
    CLASS_FIELD(SearchObject, definition.language),
    CLASS_FIELD(SearchObject, definition.stop_words),
    CLASS_FIELD(SearchObject, definition.passes_on),
    {0},
};

const ObjectClass search_config_class = {.noun = "text search configuration",
                                         .catalog = 3602,
                                         .bytes = sizeof(SearchObject),
                                         .fields = config_fields,
                                         .in_schema = true};
const ObjectClass dictionary_class = {.noun = "text search dictionary",
                                      .catalog = 3600,
                                      .bytes = sizeof(SearchObject),
                                      .fields = dictionary_fields,
                                      .in_schema = true};

const TsDefinition *catalog_search_definition(const Catalog *catalog, Oid oid)
{
    const Object *object = catalog_by_oid(catalog, oid);

    if (object == NULL ||
        (object->kind != OBJECT_SEARCH_CONFIG && object->kind != OBJECT_DICTIONARY))
        return NULL;
    return &((const SearchObject *)object)->definition;
}

static bool write_user_config(void *writer, const Object *object)
{
    writer_int(writer, object->oid);
    writer_text(writer, object->name);
    writer_int(writer_override(writer, "cfgnamespace"), object->schema);
    writer_int(writer_override(writer, "cfgowner"), object->owner);
    writer_end(writer);
    return true;
}

Status view_pg_ts_config(Ctx *ctx, RowWriter *writer, const Catalog *catalog UNUSED)
{
    uint32_t count;
    const TsConfig *configs = ts_configs(&count);

    for (uint32_t i = 0; i < count; i++) {
        writer_int(writer, configs[i].oid);
        writer_c(writer, configs[i].name);
        writer_end(writer);
    }
    view_each(writer, OBJECT_SEARCH_CONFIG, write_user_config, writer);
    return ctx->error.status;
}

static void write_mapping(RowWriter *writer, Oid config, TsMapping mapping, int place)
{
    writer_int(writer, config);
    writer_int(writer, mapping.token);
    writer_int(writer, place);
    writer_int(writer, mapping.dictionary);
    writer_end(writer);
}

static bool write_user_mappings(void *writer, const Object *object)
{
    const TsDefinition *config = &((const SearchObject *)object)->definition;
    int place = 0;

    for (uint32_t i = 0; i < config->mappings_count; i++) {
        place = i > 0 && config->mappings[i].token == config->mappings[i - 1].token ? place + 1 : 1;
        write_mapping(writer, object->oid, config->mappings[i], place);
    }
    return true;
}

Status view_pg_ts_config_map(Ctx *ctx, RowWriter *writer, const Catalog *catalog UNUSED)
{
    uint32_t count;
    const TsConfig *configs = ts_configs(&count);

    for (const TsConfig *c = configs; c < configs + count; c++) {
        for (TokenType type = TYPE_ASCIIWORD; type < TOKEN_TYPES_END; type++) {
            TsMapping mapping = {(uint8_t)type, ts_built_in_mapping(c, type)};
            if (mapping.dictionary)
                write_mapping(writer, c->oid, mapping, 1);
        }
    }
    view_each(writer, OBJECT_SEARCH_CONFIG, write_user_mappings, writer);
    return ctx->error.status;
}

static const char *snowball_options(Scope *scope, const char *language)
{
    if (ts_has_stop_words(str_from(language)))
        return scope_printf(scope, "language = '%s', stopwords = '%s'", language, language);
    return scope_printf(scope, "language = '%s'", language);
}

/* The values of options have been checked, and hold no quotes. */
static bool write_user_dictionary(void *writer, const Object *object)
{
    const char *options = NULL;
    Property option;

    for (Str rest = object->properties; property_next(&rest, PROPERTY_OPTION, &option);)
        options = scope_printf(writer_scope(writer), "%s%s%s = '%s'", options ? options : "",
                               options ? ", " : "", option.name, option.value);
    writer_int(writer, object->oid);
    writer_text(writer, object->name);
    writer_int(writer_override(writer, "dictnamespace"), object->schema);
    writer_int(writer_override(writer, "dictowner"), object->owner);
    writer_int(writer_override(writer, "dicttemplate"),
               ((const SearchObject *)object)->definition.template);
    if (options)
        writer_c(writer_override(writer, "dictinitoption"), options);
    writer_end(writer);
    return true;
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
                         stems ? TS_TEMPLATE_SNOWBALL : TS_TEMPLATE_SIMPLE,
                         stems ? snowball_options(writer_scope(writer), c->name) : NULL);
    }
    if (catalog_extension(catalog, unaccent.extension))
        write_dictionary(writer, unaccent, TS_TEMPLATE_UNACCENT, "rules = 'unaccent'");
    view_each(writer, OBJECT_DICTIONARY, write_user_dictionary, writer);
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
