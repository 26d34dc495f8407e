// SPDX-License-Identifier: Apache-2.0
//
// There is one parser, and dictionaries read no files. A change rebuilds the indexes whose
// expressions name the configuration, because their entries could no longer be found, and
// recomputes the incremental views that may use it. See text_search_ddl.h.
#include "commands/types/text_search_ddl.h"

#include "catalog/external/external.h"
#include "catalog/types/row_type.h"
#include "catalog/types/text_search.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/incremental/incremental_ddl.h"
#include "commands/stored/used.h"
#include "commands/table/rewrite.h"
#include "func/search/token_types.h"
#include "sql/deparse.h"
#include "sql/stored/stored.h"

/* PostgreSQL leaves this check to a unique index, and migrations catch that error. */
static Status duplicate(Ddl *d, const Object *existing)
{
    bool is_moved = ast_is(d->statement, AST_RENAME) || ast_is(d->statement, AST_SET_SCHEMA);

    return error_raise(d->ctx, is_moved ? E_DUPLICATE_OBJECT : E_UNIQUE_VIOLATION,
                       "%s already exists", ddl_describe(d, existing));
}

const ClassCommands search_config_commands = {.types = AST_OBJ_BIT(AST_OBJ_TS_CONFIGURATION),
                                              .duplicate = duplicate};
const ClassCommands dictionary_commands = {.types = AST_OBJ_BIT(AST_OBJ_TS_DICTIONARY),
                                           .duplicate = duplicate};

typedef ARRAY(TsMapping) Mappings;

static Status require_unaccent(Ddl *d, const char *noun)
{
    return catalog_extension(d->catalog, "unaccent")
               ? OK
               : error_raise(d->ctx, E_UNDEFINED_OBJECT,
                             "text search %s \"unaccent\" does not exist", noun);
}

/* A built-in object or a user's; `type` is regconfig or regdictionary. */
static Status find_oid(Ddl *d, Oid type, const AstName *name, Oid *out)
{
    Status st = OK;
    StrBuf *text = scope_new(d->scope, StrBuf);
    Datum found;

    strbuf_init_in(text, d->scope);
    sql_quote_name(text, name);
    TRY(type_input(d->ctx, d->scope, sql_type(type), strbuf_str(text), d->bind->io, &found));
    *out = (Oid)found.int64;
    if (*out == TS_DICTIONARY_UNACCENT)
        TRY(require_unaccent(d, "dictionary"));
done:
    return st;
}

static Status option_as_name(Ddl *d, const AstOption *option, AstName *out)
{
    *out = (AstName){0};
    if (!ast_is(option->value, AST_TYPE_NAME))
        return ast_option_string(d->ctx, d->scope, option, &out->name);
    *out = ((const AstTypeName *)option->value)->name;
    return OK;
}

/* A copy of the object that the statement alters. */
static Status open_object(Ddl *d, AstObjectType type, const AstName *name, SearchObject *out)
{
    Status st = OK;
    const Object *object;
    Oid oid;

    TRY(find_oid(d, type == AST_OBJ_TS_DICTIONARY ? OID_REGDICTIONARY : OID_REGCONFIG, name, &oid));
    if (oid < OID_USER_MIN)
        return ddl_unsupported(d, -1, "changing a built-in text search object is",
                               "Create a copy, and change that.");
    TRY(ddl_class_open(d, type, &(AstObject){.name = *name}, &object));
    catalog_pin(d->catalog, d->scope);
    *out = *(const SearchObject *)object;
done:
    return st;
}

static Status new_object(Ddl *d, ObjectKind kind, const AstName *name, SearchObject *out)
{
    Oid schema;
    Status st = ddl_creation_schema(d, name, AST_PERMANENT, &schema);

    if (st == OK)
        *out = (SearchObject){.head.object = ddl_new_object(d, kind, schema, name->name)};
    return st;
}

// --- indexes ------------------------------------------------------------------------------------

typedef struct IndexSearch {
    Ddl *d;
    Oid changed;
    OidList indexes;
} IndexSearch;

static bool uses_changed(const IndexSearch *search, Str sql)
{
    StoredReferences named = {0};
    bool found = false;

    stored_references(search->d->scope, sql, &named);
    for (uint32_t i = 0; i < named.count; i++) {
        const TsDefinition *used = catalog_search_definition(search->d->catalog, named.data[i]);
        found |= named.data[i] == search->changed;
        for (uint32_t k = 0; used && k < used->mappings_count; k++)
            found |= used->mappings[k].dictionary == search->changed;
    }
    return found;
}

static bool add_index(void *arg, const Object *object)
{
    IndexSearch *search = arg;
    const Index *index = (const Index *)object;
    bool is_affected = uses_changed(search, index->predicate_sql);

    for (uint32_t i = 0; i < index->columns_count; i++)
        is_affected |= uses_changed(search, index->columns[i].expr_sql);
    if (is_affected)
        array_push(search->d->scope, &search->indexes, object->oid);
    return true;
}

static Status rebuild_indexes(Ddl *d, Oid changed)
{
    Status st = OK;
    IndexSearch search = {d, changed, {0}};

    TRY(ddl_lock_meaning(d, changed, true));
    catalog_each(d->catalog, OBJECT_INDEX, add_index, &search);
    for (uint32_t i = 0; i < search.indexes.count; i++) {
        const Index *index = (const Index *)catalog_by_oid(d->catalog, search.indexes.data[i]);
        if (index)
            TRY(ddl_lock(d, index->table, TABLE_ACCESS_EXCLUSIVE));
        index = (const Index *)catalog_by_oid(d->catalog, search.indexes.data[i]);
        if (index == NULL)
            continue;
        ddl_permit(d, index->table);
        TRY(ddl_rebuild_index(d, index));
    }
done:
    return st;
}

// --- incremental views --------------------------------------------------------------------------

/* Whether the table has a column that names configurations or dictionaries. */
static bool has_choice(const Ddl *d, const Object *table)
{
    Oid row = catalog_object_type(table);

    return row && (catalog_type_contains(d->catalog, row, OID_REGCONFIG) ||
                   catalog_type_contains(d->catalog, row, OID_REGDICTIONARY));
}

static bool view_may_use(Ddl *d, const Table *view, Oid changed)
{
    Relations sources = incremental_sources(d->catalog, d->scope, view);
    IndexSearch search = {d, changed, {0}};

    for (uint32_t i = 0; i < sources.count; i++) {
        const Object *source = sources.data[i];
        if (has_choice(d, source) || (source->kind == OBJECT_VIEW &&
                                      uses_changed(&search, ((const View *)source)->query_sql)))
            return true;
    }
    return uses_changed(&search, view->definition->query_sql);
}

static Status recompute_views(Ddl *d, Oid changed)
{
    Status st = OK;
    OidList views = incremental_ddl_views(d);

    for (uint32_t i = 0; i < views.count; i++) {
        const Table *view = (const Table *)catalog_by_oid(d->catalog, views.data[i]);
        if (view && view_may_use(d, view, changed))
            TRY(incremental_ddl_recompute(d, view->object.oid));
    }
done:
    return st;
}

static Status store(Ddl *d, SearchObject *object)
{
    const TsDefinition *definition = &object->definition;
    bool is_new = catalog_by_oid(d->catalog, object->head.object.oid) == NULL;
    bool uses_unaccent = definition->template == TS_TEMPLATE_UNACCENT;

    object->head.depends_count = 0;
    for (uint32_t i = 0; i < definition->mappings_count; i++) {
        class_depend(d->scope, &object->head,
                     (Dependency){.oid = definition->mappings[i].dictionary});
        uses_unaccent |= definition->mappings[i].dictionary == TS_DICTIONARY_UNACCENT;
    }
    if (uses_unaccent)
        class_depend(d->scope, &object->head,
                     (Dependency){.oid = catalog_extension(d->catalog, "unaccent")->oid});
    Status st = ddl_class_put(d, &object->head);

    if (st != OK || is_new)
        return st;
    TRY(rebuild_indexes(d, object->head.object.oid));
    TRY(recompute_views(d, object->head.object.oid));
done:
    return st;
}

// --- dictionaries -------------------------------------------------------------------------------

static Status find_template(Ddl *d, const AstOption *option, Oid *out)
{
    Status st = OK;
    AstName name;

    if (option == NULL)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "text search template is required");
    TRY(option_as_name(d, option, &name));
    if (str_is(name.name, "ispell") || str_is(name.name, "synonym") ||
        str_is(name.name, "thesaurus"))
        return ddl_unsupported(d, -1, "dictionaries that read files are", NULL);
    *out = str_is(name.name, "simple")     ? TS_TEMPLATE_SIMPLE
           : str_is(name.name, "snowball") ? TS_TEMPLATE_SNOWBALL
           : str_is(name.name, "unaccent") ? TS_TEMPLATE_UNACCENT
                                           : OID_INVALID;
    if (*out == OID_INVALID)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "text search template \"%s\" does not exist",
             ddl_written_name(d, &name));
    if (*out == TS_TEMPLATE_UNACCENT)
        TRY(require_unaccent(d, "template"));
done:
    return st;
}

static Status set_language(Ddl *d, Str language, TsDefinition *out)
{
    uint32_t count;
    const TsConfig *configs = ts_configs(&count);

    for (const TsConfig *c = configs; c < configs + count; c++) {
        if (c->oid != TS_CONFIG_SIMPLE && str_equal_nocase(language, str_from(c->name))) {
            out->language = str_from(c->name);
            return OK;
        }
    }
    return error_raise(d->ctx, E_UNDEFINED_OBJECT,
                       "no Snowball stemmer available for language \"%.*s\"", STR_ARGS(language));
}

static Status apply_option(Ddl *d, Property option, TsDefinition *out)
{
    Status st = OK;
    Str name = str_from(option.name), value = str_from(option.value);
    Datum accepts;

    if (out->template == TS_TEMPLATE_SNOWBALL && str_is(name, "language"))
        return set_language(d, value, out);
    if (out->template == TS_TEMPLATE_SIMPLE && str_is(name, "accept")) {
        TRY(type_input(d->ctx, d->scope, sql_type(OID_BOOL), value, NULL, &accepts));
        out->passes_on = !accepts.boolean;
    } else if (out->template != TS_TEMPLATE_UNACCENT && str_is(name, "stopwords")) {
        if (!ts_has_stop_words(value))
            FAIL(d->ctx, E_CONFIG_FILE, "there is no built-in list of stop words named \"%s\"",
                 option.value);
        out->stop_words = value;
    } else if (out->template == TS_TEMPLATE_UNACCENT && str_is(name, "rules")) {
        if (!str_is(value, "unaccent"))
            FAIL(d->ctx, E_CONFIG_FILE, "there are no built-in rules named \"%s\"", option.value);
    } else {
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "unrecognized dictionary parameter: \"%s\"",
             option.name);
    }
done:
    return st;
}

/* An option without a value is removed. */
static Status define_dictionary(Ddl *d, const AstTextSearch *ast)
{
    Status st = OK;
    const AstOption *template =
        ast->action == AST_CREATE_DICTIONARY ? ast_option_find(&ast->options, "template") : NULL;
    SearchObject object;
    Property property;

    if (ast->action == AST_CREATE_DICTIONARY) {
        TRY(new_object(d, OBJECT_DICTIONARY, &ast->name, &object));
        TRY(find_template(d, template, &object.definition.template));
    } else {
        TRY(open_object(d, AST_OBJ_TS_DICTIONARY, &ast->name, &object));
    }
    for (uint32_t i = 0; i < ast->options.count; i++) {
        const AstOption *option = (const AstOption *)ast->options.items[i];
        Str value;
        if (option == template)
            continue;
        property_set(d->scope, &object.head.object, PROPERTY_OPTION,
                     (Property){option->name.ptr, NULL});
        if (option->value == NULL)
            continue;
        TRY(ast_option_string(d->ctx, d->scope, option, &value));
        property_set(d->scope, &object.head.object, PROPERTY_OPTION,
                     (Property){option->name.ptr, str_to_c(d->scope, value)});
    }
    object.definition = (TsDefinition){.template = object.definition.template};
    for (Str rest = object.head.object.properties;
         property_next(&rest, PROPERTY_OPTION, &property);)
        TRY(apply_option(d, property, &object.definition));
    if (object.definition.template == TS_TEMPLATE_SNOWBALL && object.definition.language.len == 0)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "missing Language parameter");
    TRY(store(d, &object));
done:
    return st;
}

// --- configurations -----------------------------------------------------------------------------

static Status copy_mappings(Ddl *d, const AstName *name, TsDefinition *out)
{
    Status st = OK;
    Mappings mappings = {0};
    Oid oid;

    TRY(find_oid(d, OID_REGCONFIG, name, &oid));
    const TsConfig *built_in = ts_config_by_oid(oid);
    const TsDefinition *user = catalog_search_definition(d->catalog, oid);
    for (TokenType type = TYPE_ASCIIWORD; built_in && type < TOKEN_TYPES_END; type++) {
        if (ts_built_in_mapping(built_in, type))
            array_push(d->scope, &mappings,
                       (TsMapping){(uint8_t)type, ts_built_in_mapping(built_in, type)});
    }
    for (uint32_t i = 0; user && i < user->mappings_count; i++)
        array_push(d->scope, &mappings, user->mappings[i]);
    *out = (TsDefinition){.mappings = mappings.data, .mappings_count = mappings.count};
done:
    return st;
}

static Status create_configuration(Ddl *d, const AstTextSearch *ast)
{
    Status st = OK;
    const AstOption *parser = ast_option_find(&ast->options, "parser"),
                    *copy = ast_option_find(&ast->options, "copy");
    SearchObject object;
    AstName source;

    TRY(new_object(d, OBJECT_SEARCH_CONFIG, &ast->name, &object));
    if (ast->options.count != 1 || (parser == NULL && copy == NULL))
        FAIL(d->ctx, E_SYNTAX, "a text search configuration takes either PARSER or COPY");
    TRY(option_as_name(d, parser ? parser : copy, &source));
    if (parser && !str_is(source.name, "default"))
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "text search parser \"%s\" does not exist",
             ddl_written_name(d, &source));
    if (copy)
        TRY(copy_mappings(d, &source, &object.definition));
    TRY(store(d, &object));
done:
    return st;
}

/* No list stands for all types. */
static Status choose_tokens(Ddl *d, const AstNames *names, bool out[TOKEN_TYPES_END])
{
    for (uint32_t type = 0; type < TOKEN_TYPES_END; type++)
        out[type] = names->count == 0;
    for (uint32_t i = 0; i < names->count; i++) {
        uint32_t type = TYPE_ASCIIWORD;
        while (type < TOKEN_TYPES_END && !str_is(names->items[i], ts_token_alias(type)))
            type++;
        if (type == TOKEN_TYPES_END)
            return error_raise(d->ctx, E_INVALID_PARAMETER_VALUE,
                               "token type \"%.*s\" does not exist", STR_ARGS(names->items[i]));
        out[type] = true;
    }
    return OK;
}

/* `out` ends with the old mappings of the token type, from `first` on. */
static Status change_mappings(Ddl *d, const AstTextSearch *ast, const OidList *dictionaries,
                              TokenType type, uint32_t first, Mappings *out)
{
    bool is_mapped = out->count > first;

    if (ast->action == AST_REPLACE_DICTIONARY) {
        for (uint32_t i = first; i < out->count; i++) {
            if (out->data[i].dictionary == dictionaries->data[0])
                out->data[i].dictionary = dictionaries->data[1];
        }
        return OK;
    }
    if (ast->action == AST_ADD_TOKEN_MAPPING && is_mapped)
        return error_raise(d->ctx, E_UNIQUE_VIOLATION,
                           "mapping for token type \"%s\" already exists", ts_token_alias(type));
    if (ast->action == AST_DROP_TOKEN_MAPPING && !is_mapped) {
        if (!ast->if_exists)
            return error_raise(d->ctx, E_UNDEFINED_OBJECT,
                               "mapping for token type \"%s\" does not exist",
                               ts_token_alias(type));
        ddl_notice(d, "00000", "mapping for token type \"%s\" does not exist, skipping",
                   ts_token_alias(type));
    }
    out->count = first;
    for (uint32_t i = 0; i < dictionaries->count; i++)
        array_push(d->scope, out, (TsMapping){(uint8_t)type, dictionaries->data[i]});
    return OK;
}

static Status alter_configuration(Ddl *d, const AstTextSearch *ast)
{
    Status st = OK;
    bool is_chosen[TOKEN_TYPES_END];
    OidList dictionaries = {0};
    Mappings mappings = {0};
    SearchObject object;
    uint32_t at = 0;

    TRY(open_object(d, AST_OBJ_TS_CONFIGURATION, &ast->name, &object));
    TRY(choose_tokens(d, &ast->tokens, is_chosen));
    for (uint32_t i = 0; i < ast->dictionaries.count; i++) {
        Oid oid;
        TRY(find_oid(d, OID_REGDICTIONARY, &((const AstObject *)ast->dictionaries.items[i])->name,
                     &oid));
        array_push(d->scope, &dictionaries, oid);
    }
    const TsDefinition *old = &object.definition;
    for (TokenType type = TYPE_ASCIIWORD; type < TOKEN_TYPES_END; type++) {
        uint32_t first = mappings.count;
        for (; at < old->mappings_count && old->mappings[at].token == type; at++)
            array_push(d->scope, &mappings, old->mappings[at]);
        if (is_chosen[type])
            TRY(change_mappings(d, ast, &dictionaries, type, first, &mappings));
    }
    object.definition = (TsDefinition){.mappings = mappings.data, .mappings_count = mappings.count};
    TRY(store(d, &object));
done:
    return st;
}

Status ddl_text_search(Ddl *d, const AstTextSearch *ast)
{
    switch (ast->action) {
    case AST_CREATE_DICTIONARY:
    case AST_ALTER_DICTIONARY: return define_dictionary(d, ast);
    case AST_CREATE_CONFIGURATION: return create_configuration(d, ast);
    default: return alter_configuration(d, ast);
    }
}
