// SPDX-License-Identifier: Apache-2.0
//
// Reads and edits property lists, and writes pg_db_role_setting from them.
// See property.h.
#include "catalog/property/property.h"

#include "base/array.h"
#include "catalog/view_int.h"

static const char *take(Str *rest)
{
    const char *text = rest->ptr;
    size_t bytes = MIN(strnlen(text, rest->len) + 1, rest->len);

    *rest = str_make(text + bytes, rest->len - bytes);
    return text;
}

bool property_next(Str *rest, const char *prefix, Property *out)
{
    while (rest->len) {
        const char *name = take(rest), *value = take(rest);
        if (strncmp(name, prefix, strlen(prefix)) == 0) {
            *out = (Property){name + strlen(prefix), value};
            return true;
        }
    }
    return false;
}

const char *property_get(const Object *object, const char *name)
{
    Property found;

    for (Str rest = object->properties; property_next(&rest, name, &found);) {
        if (*found.name == 0)
            return found.value;
    }
    return NULL;
}

bool property_is_true(const Object *object, const char *name)
{
    const char *value = property_get(object, name);

    return value && strcmp(value, "true") == 0;
}

void property_set(Scope *scope, Object *object, const char *prefix, Property property)
{
    const char *name = scope_printf(scope, "%s%s", prefix, property.name);
    StrBuf list = {0};
    Property old;

    for (Str rest = object->properties; property_next(&rest, "", &old);) {
        if (strcmp(old.name, name) == 0) {
            old.value = property.value;
            property.value = NULL;
        }
        if (old.value)
            strbuf_printf(&list, "%s%c%s%c", old.name, 0, old.value, 0);
    }
    if (property.value)
        strbuf_printf(&list, "%s%c%s%c", name, 0, property.value, 0);
    object->properties = str_copy(scope, strbuf_str(&list));
    strbuf_free(&list);
}

void writer_properties(RowWriter *writer, const Object *object, const char *prefix)
{
    Scope *scope = writer_scope(writer);
    ARRAY(Datum) items = {0};
    Property property;

    for (Str rest = object->properties; property_next(&rest, prefix, &property);) {
        const char *text = scope_printf(scope, "%s=%s", property.name, property.value);
        array_push(scope, &items,
                   (Datum){.type = sql_type(OID_TEXT), .string = strview_make(text, strlen(text))});
    }
    if (items.count)
        writer_array(writer, OID_TEXT, items.data, items.count);
    else
        writer_null(writer);
}

const char *relation_persistence(const Catalog *catalog, const Object *relation)
{
    Oid owner = relation->kind == OBJECT_INDEX      ? ((const Index *)relation)->table
                : relation->kind == OBJECT_SEQUENCE ? ((const Sequence *)relation)->owned_by_table
                                                    : 0;
    const Object *table = owner ? catalog_by_oid(catalog, owner) : NULL;

    if (catalog_is_temp(catalog, relation))
        return "t";
    return property_is_true(table ? table : relation, PROPERTY_UNLOGGED) ? "u" : "p";
}

typedef struct SettingsWalk {
    ViewWalk view;
    Oid database;
} SettingsWalk;

static bool write_settings(void *arg, const Object *object)
{
    const SettingsWalk *walk = arg;
    RowWriter *w = walk->view.writer;
    bool is_role = object->kind == OBJECT_ROLE;
    const char *prefix = scope_printf(writer_scope(w), PROPERTY_SETTING, walk->database);
    Str rest = object->properties;

    if (property_next(&rest, prefix, &(Property){0})) {
        Oid database = object->oid == GLOBAL_SETTINGS_HOLDER ? 0 : object->oid;

        writer_int(w, is_role ? walk->database : database);
        writer_int(w, is_role ? object->oid : 0);
        writer_properties(w, object, prefix);
        writer_end(w);
    }
    if (!is_role)
        catalog_each(walk->view.catalog, OBJECT_ROLE, write_settings,
                     &(SettingsWalk){walk->view, object->oid});
    return true;
}

Status view_pg_db_role_setting(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    SettingsWalk walk = {{ctx, writer, catalog}, 0};

    catalog_each(catalog, OBJECT_ROLE, write_settings, &walk);
    catalog_each(catalog, OBJECT_DATABASE, write_settings, &walk);
    return ctx->error.status;
}

bool database_is_template(const Object *database)
{
    return database->oid == OID_DATABASE_TEMPLATE0 || database->oid == OID_DATABASE_TEMPLATE1 ||
           property_get(database, PROPERTY_TEMPLATE);
}

bool database_allows_connections(const Object *database)
{
    return database->oid != OID_DATABASE_TEMPLATE0 &&
           !property_get(database, PROPERTY_NO_CONNECTIONS);
}
