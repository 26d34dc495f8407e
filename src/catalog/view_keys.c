// SPDX-License-Identifier: Apache-2.0
//
// The key columns of system views, and how each leads to catalog objects: by oid, by name in
// each schema, or through the table. See view_keys.h.
#include "catalog/view_keys.h"
#include "catalog/class/class.h"
#include "catalog/types/domain.h"
#include "types/public_oid.h"

typedef struct Search {
    RowWriter *writer;
    const Catalog *catalog;
    ObjectKind kind;
    Str name;
    bool (*visit)(void *arg, const Object *);
    void *arg;
} Search;

const ViewKey *system_view_key(const SystemView *view, uint32_t column)
{
    for (const ViewKey *key = view->keys; key && key->column && column < view->columns_count;
         key++) {
        if (strcmp(key->column, view->columns[column].name) == 0)
            return key;
    }
    return NULL;
}

static Oid oid_of(const Datum *key)
{
    return type_phys(key->type) == PHYS_INT64 ? (Oid)key->int64 : (Oid)key->int32;
}

bool view_wants(const RowWriter *writer, Oid oid, const char *name)
{
    const SystemViewScan *scan = writer_scan(writer);

    if (scan->key == NULL)
        return true;
    if (scan->view->columns[scan->key_at].type != OID_NAME)
        return oid_of(scan->key) == oid || oid_of(scan->key) == type_public_oid(oid);
    Str key = datum_str(scan->key);

    return (key.len == 0 || key.ptr[0] == name[0]) && str_is(key, name);
}

bool view_wants_built_in(const RowWriter *writer)
{
    const SystemViewScan *scan = writer_scan(writer);

    return scan->key == NULL || scan->view->columns[scan->key_at].type == OID_NAME ||
           oid_of(scan->key) < OID_USER_MIN;
}

Str view_wanted_name(const RowWriter *writer)
{
    const SystemViewScan *scan = writer_scan(writer);

    return scan->key && scan->view->columns[scan->key_at].type == OID_NAME ? datum_str(scan->key)
                                                                           : (Str){0};
}

static bool visit_object(void *arg, const Object *object)
{
    const Search *search = arg;

    writer_set_object(search->writer, object);
    bool goes_on = search->visit(search->arg, object);
    writer_set_object(search->writer, NULL);
    return goes_on;
}

/* As catalog_each, it leaves out built-in routines and domains. */
static void offer(const Search *search, const Object *object)
{
    if (object == NULL || (object->oid < OID_USER_MIN &&
                           (object->kind == OBJECT_ROUTINE || object->kind == OBJECT_TYPE)))
        return;
    if (search->kind == OBJECT_ANY_CLASS ? object->kind > search->kind
                                         : object->kind == search->kind)
        visit_object((void *)search, object);
}

static void offer_all(const Search *search, ClassObjects objects)
{
    for (uint32_t i = 0; i < objects.count; i++)
        offer(search, &objects.data[i]->object);
}

static bool search_schema(void *arg, const Object *schema)
{
    const Search *search = arg;

    offer(search, search->kind == OBJECT_TYPE
                      ? (const Object *)catalog_type(search->catalog, schema->oid, search->name)
                      : catalog_relation(search->catalog, schema->oid, search->name));
    return true;
}

/* False if the key does not tell the objects. */
static bool search_oid(const Search *search, ViewKeyKind kind, Oid oid)
{
    if (kind == VIEW_KEY_TYPE && type_is_user(oid))
        oid &= ~(Oid)1;
    if (kind == VIEW_KEY_TYPE)
        oid = domain_without_array(oid);
    const Object *object = catalog_by_oid(search->catalog, oid);
    if (object == NULL && kind == VIEW_KEY_TYPE && type_is_composite(oid))
        object = catalog_by_oid(search->catalog, type_relation(oid));
    if (object == NULL && kind == VIEW_KEY_OID)
        object = catalog_by_oid(search->catalog, type_of_relation(oid));
    if (kind != VIEW_KEY_TABLE) {
        offer(search, object);
    } else if (object && object_class(search->kind)) {
        offer_all(search,
                  catalog_parts(search->catalog, writer_scope(search->writer), search->kind, oid));
    } else if (object && object->kind == OBJECT_TABLE) {
        const Table *table = (const Table *)object;
        for (uint32_t i = 0; i < table->indexes_count; i++)
            offer(search, catalog_by_oid(search->catalog, table->indexes[i]->object.oid));
    }
    return object || kind != VIEW_KEY_PART || oid < OID_USER_MIN;
}

void view_each(RowWriter *writer, ObjectKind kind, bool (*visit)(void *arg, const Object *),
               void *arg)
{
    const SystemViewScan *scan = writer_scan(writer);
    Search search = {writer, writer_catalog(writer), kind, .visit = visit, .arg = arg};
    ViewKeyKind key = scan->key ? system_view_key(scan->view, scan->key_at)->kind : VIEW_KEY_NONE;

    if (key == VIEW_KEY_NAME)
        search.name = datum_str(scan->key);
    if (key == VIEW_KEY_NAME && object_class(kind))
        offer_all(&search, catalog_named(search.catalog, writer_scope(writer), kind, search.name));
    else if (search.name.len && search.name.ptr[0] != '_') /* _name may be an array type */
        catalog_each(search.catalog, OBJECT_SCHEMA, search_schema, &search);
    else if (key == VIEW_KEY_NONE || key == VIEW_KEY_NAME ||
             !search_oid(&search, key, oid_of(scan->key)))
        catalog_each(search.catalog, kind, visit_object, &search);
}

void view_each_part(RowWriter *writer, ObjectKind kind, bool (*visit)(void *arg, const Object *),
                    void *arg)
{
    const SystemViewScan *scan = writer_scan(writer);
    Search search = {writer, writer_catalog(writer), kind, .visit = visit, .arg = arg};

    if (scan->key)
        search_oid(&search, VIEW_KEY_TABLE, oid_of(scan->key));
    else
        catalog_each(search.catalog, kind, visit_object, &search);
}
