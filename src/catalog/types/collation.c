// SPDX-License-Identifier: Apache-2.0
//
// The object class of collations, the built-in ones, and pg_collation; see collation.h. The oid of
// an ICU collation is a checksum of its name, so that it is the same with every version of ICU.
#include "catalog/types/collation.h"

#include "base/crc32c.h"
#include "base/map.h"
#include "catalog/property/property.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"
#include "os/thread.h"
#include "types/collation/icu.h"
#include "types/collation/key_collation.h"

#define ICU_OID_MIN  0x30000000u
#define ICU_OID_MASK 0x0fffffffu

const ObjectClass collation_class = {.noun = "collation",
                                     .catalog = 3456,
                                     .bytes = sizeof(Collation),
                                     .fields =
                                         (const ClassField[]){CLASS_FIELD(Collation, locale), {0}},
                                     .in_schema = true};

static struct {
    Once once;
    Scope *scope; /* never closed */
    ARRAY(Collation *) all;
    U64Map *by_oid;
    StrMap *by_name;
} built_in = {.once = ONCE_INIT};

static void add(Oid oid, const char *name, const char *locale)
{
    Collation *collation = scope_new(built_in.scope, Collation);

    collation->head.object = (Object){.kind = OBJECT_COLLATION,
                                      .oid = oid,
                                      .schema = OID_SCHEMA_PG_CATALOG,
                                      .owner = OID_ROLE_POSTGRES,
                                      .name = str_from(name)};
    collation->locale = str_from(locale);
    if (u64map_get(built_in.by_oid, oid))
        return;
    array_push(built_in.scope, &built_in.all, collation);
    u64map_put(built_in.by_oid, oid, collation);
    strmap_put(built_in.by_name, str_from(name), collation);
}

static void list_built_in(void)
{
    const char *locale;

    built_in.scope = scope_open(NULL, "collations");
    built_in.by_oid = u64map_new(built_in.scope);
    built_in.by_name = strmap_new(built_in.scope);
    add(OID_COLLATION_DEFAULT, "default", NULL);
    add(OID_COLLATION_C, "C", NULL);
    add(OID_COLLATION_POSIX, "POSIX", NULL);
    add(OID_COLLATION_UCS_BASIC, "ucs_basic", NULL);
    add(9251, "C.utf8", NULL);
    add(9252, "C.UTF-8", NULL);
    for (uint32_t i = 0; (locale = icu_locale_at(built_in.scope, i)); i++)
        add(ICU_OID_MIN | (crc32c(0, locale, strlen(locale)) & ICU_OID_MASK),
            scope_printf(built_in.scope, "%s-x-icu", locale), locale);
}

const Collation *catalog_collation(const Catalog *catalog, Oid oid)
{
    const Object *object = catalog_by_oid(catalog, oid);

    if (object && object->kind == OBJECT_COLLATION)
        return (const Collation *)object;
    once_run(&built_in.once, list_built_in);
    return oid ? u64map_get(built_in.by_oid, oid) : NULL;
}

const Collation *catalog_find_collation(const Catalog *catalog, Scope *scope, Oid schema, Str name)
{
    ClassObjects named = catalog_named(catalog, scope, OBJECT_COLLATION, name);

    for (uint32_t i = 0; i < named.count; i++) {
        if (named.data[i]->object.schema == schema)
            return (const Collation *)named.data[i];
    }
    once_run(&built_in.once, list_built_in);
    return schema == OID_SCHEMA_PG_CATALOG ? strmap_get(built_in.by_name, name) : NULL;
}

const Collation *collation_of_libc_name(Scope *scope, Str name)
{
    char *locale = str_to_c(scope, name), *encoding = strchr(locale, '.'),
         *region = strchr(locale, '_');

    if (region == NULL || (encoding && !str_equal_nocase(str_from(encoding), STR(".utf8")) &&
                           !str_equal_nocase(str_from(encoding), STR(".UTF-8"))))
        return NULL;
    *region = '-';
    const char *icu = scope_printf(scope, "%.*s-x-icu", (int)strcspn(locale, "."), locale);

    once_run(&built_in.once, list_built_in);
    const Collation *found = strmap_get(built_in.by_name, str_from(icu));

    /* ICU lists some regions only under a script, as in zh-Hans-CN. */
    return found ? found
                 : strmap_get(
                       built_in.by_name,
                       str_from(scope_printf(scope, "%.*s-x-icu", (int)(region - locale), locale)));
}

Str catalog_collation_locale(const Catalog *catalog, Oid collation)
{
    if (collation != OID_INVALID && collation != OID_COLLATION_DEFAULT) {
        const Collation *found = catalog_collation(catalog, collation);
        return found ? found->locale : (Str){0};
    }
    const Object *database = catalog_by_oid(catalog, catalog_database_oid(catalog));
    if (database == NULL || database->properties.len == 0)
        return (Str){0};
    return str_from(property_get(database, PROPERTY_ICU_LOCALE));
}

bool catalog_is_nondeterministic(const Catalog *catalog, Oid collation)
{
    return collation >= OID_USER_MIN &&
           locale_is_nondeterministic(catalog_collation_locale(catalog, collation));
}

static bool is_ascii_collation(const Object *object)
{
    return object->oid == OID_COLLATION_C || object->oid == OID_COLLATION_POSIX ||
           object->oid == OID_COLLATION_UCS_BASIC || property_is_true(object, PROPERTY_ASCII_CTYPE);
}

bool catalog_collation_is_ascii(const Catalog *catalog, Oid collation)
{
    if (collation != OID_INVALID && collation != OID_COLLATION_DEFAULT) {
        const Collation *found = catalog_collation(catalog, collation);
        return found && is_ascii_collation(&found->head.object);
    }
    DatabaseLocale locale = database_locale(catalog_by_oid(catalog, catalog_database_oid(catalog)));

    return locale.icu.len == 0 && (str_is(locale.ctype, "C") || str_is(locale.ctype, "POSIX"));
}

DatabaseLocale database_locale(const Object *database)
{
    const char *collate = database ? property_get(database, PROPERTY_LC_COLLATE) : NULL;
    const char *ctype = database ? property_get(database, PROPERTY_LC_CTYPE) : NULL;
    const char *icu = database ? property_get(database, PROPERTY_ICU_LOCALE) : NULL;

    return (DatabaseLocale){str_from(collate ? collate : "C"), str_from(ctype ? ctype : "C.UTF-8"),
                            str_from(icu ? icu : "")};
}

bool index_is_collated(const Index *index)
{
    for (uint32_t i = 0; i < index->columns_count; i++) {
        if (key_column_collation(&index->columns[i].key))
            return true;
    }
    return false;
}

bool index_is_nondeterministic(const Index *index)
{
    for (uint32_t i = 0; i < index->columns_count; i++) {
        const KeyCollation *collation = key_column_collation(&index->columns[i].key);
        if (collation && locale_is_nondeterministic(collation->locale))
            return true;
    }
    return false;
}

bool index_order_is_current(const Index *index)
{
    for (uint32_t i = 0; i < index->columns_count; i++) {
        const KeyColumn *key = &index->columns[i].key;
        if (key->collation && key_column_collation(key) && !key->collation->is_current)
            return false;
    }
    return true;
}

Status index_check_order(Ctx *ctx, const Index *index)
{
    if (index_order_is_current(index))
        return OK;
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                "index \"%s\" was built with another version of ICU", index->object.name.ptr);
    error_hint(ctx, "Rebuild it with REINDEX (UPGRADE) INDEX.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

static bool write_collation(void *writer, const Object *object)
{
    Str locale = ((const Collation *)object)->locale;
    bool is_default = object->oid == OID_COLLATION_DEFAULT;

    writer_int(writer, object->oid);
    if (locale_is_nondeterministic(locale)) {
        writer_bool(writer_override(writer, "collisdeterministic"), false);
        locale = str_make(locale.ptr + 1, locale.len - 1);
    }
    writer_text(writer, object->name);
    writer_int(writer, object->schema);
    writer_int(writer, object->owner);
    writer_c(writer, is_default ? "d" : locale.len ? "i" : "c");
    for (int i = 0; i < 2; i++) {
        if (is_default || locale.len)
            writer_null(writer);
        else if (i == 1 && !is_ascii_collation(object))
            writer_c(writer, "C.utf8");
        else
            writer_c(writer, str_is(object->name, "POSIX") ? "POSIX" : "C");
    }
    if (locale.len)
        writer_text(writer, locale);
    else
        writer_null(writer);
    writer_end(writer);
    return true;
}

Status view_pg_collation(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog)
{
    once_run(&built_in.once, list_built_in);
    for (uint32_t i = 0; i < built_in.all.count; i++) {
        const Object *object = &built_in.all.data[i]->head.object;
        if (view_wants(writer, object->oid, object->name.ptr))
            write_collation(writer, object);
    }
    catalog_each(catalog, OBJECT_COLLATION, write_collation, writer);
    return OK;
}
