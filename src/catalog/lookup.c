// SPDX-License-Identifier: Apache-2.0
//
// The look-ups that give several objects. Each joins the lists of the handle's three versions: the
// committed one, the session's temporary objects and the transaction's overlay. One thread a
// handle.
#include "catalog/lookup.h"

#include "catalog/handle_int.h"
#include "catalog/predefined_roles.h"
#include "catalog/routine/builtin.h"
#include "catalog/routine/cast_marks.h"
#include "catalog/types/row_type.h"

#include <stdlib.h>

static int by_oid(const void *a, const void *b)
{
    Oid x = (*(const Object *const *)a)->oid;
    Oid y = (*(const Object *const *)b)->oid;
    return (x > y) - (x < y);
}

static int by_name_and_oid(const void *a, const void *b)
{
    int order = str_compare((*(const Object *const *)a)->name, (*(const Object *const *)b)->name);

    return order ? order : by_oid(a, b);
}

static void collect_from(const Catalog *catalog, const CatalogVersion *version, ObjectGroup group,
                         Scope *scope, ObjectList *out)
{
    uint32_t kept = out->count;

    version_collect(version, group, scope, out);
    for (uint32_t i = kept; i < out->count; i++) {
        const Object *object = out->data[i];

        if (handle_sees(catalog, object) &&
            (version == catalog->overlay || !handle_find_change(catalog, object->oid)))
            out->data[kept++] = object;
    }
    out->count = kept;
}

static void collect(const Catalog *catalog, ObjectGroup group, Scope *scope, ObjectList *out)
{
    collect_from(catalog, catalog->base, group, scope, out);
    if (catalog->local)
        collect_from(catalog, catalog->local, group, scope, out);
    if (catalog->overlay)
        collect_from(catalog, catalog->overlay, group, scope, out);
}

static void sort_distinct(ObjectList *list, int (*order)(const void *, const void *))
{
    uint32_t kept = 1;

    if (list->count < 2)
        return;
    qsort(list->data, list->count, sizeof *list->data, order);
    for (uint32_t i = 1; i < list->count; i++) {
        if (list->data[i] != list->data[kept - 1])
            list->data[kept++] = list->data[i];
    }
    list->count = kept;
}

static ClassObjects find_group(const Catalog *catalog, Scope *scope, ObjectKind kind, Oid parent,
                               Str name)
{
    ObjectGroup group = {kind, catalog->database, parent, name, 0};
    ObjectList found = {0};
    ClassObjects kept = {0};

    collect(catalog, group, scope, &found);
    sort_distinct(&found, by_name_and_oid);
    for (uint32_t i = 0; i < found.count; i++) {
        const ClassObject *object = (const ClassObject *)found.data[i];
        if (parent ? object->parent == parent : str_equal(object->object.name, name))
            array_push(scope, &kept, object);
    }
    return kept;
}

ClassObjects catalog_named(const Catalog *catalog, Scope *scope, ObjectKind kind, Str name)
{
    ClassObjects found = find_group(catalog, scope, kind, 0, name);

    if (kind == OBJECT_ROUTINE)
        builtin_routines_named(scope, name, &found);
    return found;
}

ClassObjects catalog_parts(const Catalog *catalog, Scope *scope, ObjectKind kind, Oid parent)
{
    return find_group(catalog, scope, kind, parent, STR(""));
}

static ObjectGroup all_of_kind(const Catalog *catalog, ObjectKind kind)
{
    return (ObjectGroup){.kind = kind, .database = catalog->database, .parent = GROUP_ALL};
}

void catalog_each(const Catalog *catalog, ObjectKind kind, bool (*visit)(void *arg, const Object *),
                  void *arg)
{
    Scope *scope = scope_open(NULL, "catalog_each");
    ObjectList found = {0};

    collect(catalog, all_of_kind(catalog, kind), scope, &found);
    for (uint32_t i = 0; kind == OBJECT_ROLE && predefined_role_at(i); i++)
        array_push(scope, &found, predefined_role_at(i));
    sort_distinct(&found, by_oid);
    for (uint32_t i = 0; i < found.count; i++) {
        if (!visit(arg, found.data[i]))
            break;
    }
    scope_close(scope);
}

ObjectList catalog_possible_users(const Catalog *catalog, Scope *scope, Oid oid)
{
    static const ObjectKind kinds[] = {OBJECT_DATABASE, OBJECT_SCHEMA,   OBJECT_TABLE,
                                       OBJECT_INDEX,    OBJECT_VIEW,     OBJECT_SEQUENCE,
                                       OBJECT_TYPE,     OBJECT_ANY_CLASS};
    const Object *object = catalog_by_oid(catalog, oid);
    Oid type = catalog_object_type(object);
    ObjectList found = {0};

    if (oid < OID_USER_MIN) {
        for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
            collect(catalog, all_of_kind(catalog, kinds[i]), scope, &found);
    } else {
        collect(catalog, (ObjectGroup){.key = reference_key(oid)}, scope, &found);
        if (type && type != oid)
            collect(catalog, (ObjectGroup){.key = reference_key(type)}, scope, &found);
        if (object && object->kind == OBJECT_EXTENSION)
            collect(catalog, (ObjectGroup){.key = EXTENSION_USER_KEY}, scope, &found);
    }
    sort_distinct(&found, by_oid);
    return found;
}

/* The users of `oid`, the users of those among them that `passes_on` accepts, and so on. */
static ObjectList transitive_users(const Catalog *catalog, Scope *scope, Oid oid,
                                   bool (*passes_on)(const Object *))
{
    ObjectList found = {0};
    U64Map *seen = u64map_new(scope);

    for (uint32_t next = 0;;) {
        ObjectList users = catalog_possible_users(catalog, scope, oid);

        for (uint32_t i = 0; i < users.count; i++) {
            if (u64map_get(seen, users.data[i]->oid))
                continue;
            u64map_put(seen, users.data[i]->oid, seen);
            array_push(scope, &found, users.data[i]);
        }
        while (next < found.count && !passes_on(found.data[next]))
            next++;
        if (next == found.count || oid < OID_USER_MIN) /* then all objects are found */
            break;
        oid = found.data[next++]->oid;
    }
    object_list_sort(&found);
    return found;
}

static bool defines_type(const Object *object)
{
    return catalog_object_type(object) != OID_INVALID;
}

static bool gives_values(const Object *object)
{
    return defines_type(object) || object->kind == OBJECT_ROUTINE ||
           object->kind == OBJECT_OPERATOR;
}

ObjectList catalog_possible_holders(const Catalog *catalog, Scope *scope, Oid oid)
{
    return transitive_users(catalog, scope, oid, defines_type);
}

static void add_indexes(const Catalog *catalog, Scope *scope, const Table *table, ObjectList *out)
{
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Object *index = catalog_by_oid(catalog, table->indexes[i]->object.oid);

        if (index)
            array_push(scope, out, index);
    }
}

ObjectList catalog_possible_value_users(const Catalog *catalog, Scope *scope, const Object *owner)
{
    ObjectList found = transitive_users(catalog, scope, owner->oid, gives_values);

    array_push(scope, &found, owner);
    for (uint32_t i = 0, count = found.count; i < count; i++) {
        if (found.data[i]->kind == OBJECT_TABLE)
            add_indexes(catalog, scope, (const Table *)found.data[i], &found);
    }
    object_list_sort(&found);
    return found;
}

const Object *catalog_by_relation_id(const Catalog *catalog, Scope *scope, RelationId relation)
{
    ObjectList found = {0};
    const Object *index = NULL;

    collect(catalog, (ObjectGroup){.key = relation_id_key(relation)}, scope, &found);
    for (uint32_t i = 0; i < found.count; i++) {
        const Object *object = found.data[i];

        if (object->kind == OBJECT_TABLE && ((const Table *)object)->relation_id == relation)
            return object;
        if (object->kind == OBJECT_INDEX && ((const Index *)object)->relation_id == relation)
            index = object;
    }
    return index;
}

static ObjectList listed_under(const Catalog *catalog, Scope *scope, uint64_t key)
{
    ObjectList found = {0};

    collect(catalog, (ObjectGroup){.key = key}, scope, &found);
    object_list_sort(&found);
    return found;
}

ObjectList catalog_possible_field_readers(const Catalog *catalog, Scope *scope)
{
    return listed_under(catalog, scope, FIELD_READER_KEY);
}

ObjectList catalog_tracked_casts(const Catalog *catalog, Scope *scope)
{
    return listed_under(catalog, scope, TRACKED_CAST_KEY);
}

ObjectList catalog_possible_cast_users(const Catalog *catalog, Scope *scope)
{
    ObjectList marked = listed_under(catalog, scope, CAST_USER_KEY);
    ObjectList found = catalog_temporary_objects(catalog, scope);

    for (uint32_t i = 0; i < marked.count; i++) {
        const Object *object = marked.data[i];
        ObjectList users = {&object, 1, 1};

        if (object->kind == OBJECT_TABLE || object->kind == OBJECT_TYPE)
            users = catalog_possible_value_users(catalog, scope, object);
        for (uint32_t k = 0; k < users.count; k++)
            array_push(scope, &found, users.data[k]);
    }
    object_list_sort(&found);
    return found;
}

ObjectList catalog_standard_bodies(const Catalog *catalog, Scope *scope)
{
    return listed_under(catalog, scope, STANDARD_BODY_KEY);
}

ObjectList catalog_temporary_objects(const Catalog *catalog, Scope *scope)
{
    ObjectList found = {0};
    VersionWalk walk = {.version = catalog->local};

    for (const Entry *entry; catalog->local && (entry = version_next(&walk));) {
        if (!handle_find_change(catalog, entry->object->oid) &&
            catalog_is_temp(catalog, entry->object))
            array_push(scope, &found, entry->object);
    }
    for (uint32_t i = 0; i < catalog->changes.count; i++) {
        const Entry *entry = catalog->changes.data[i].entry;

        if (entry && catalog_is_temp(catalog, entry->object))
            array_push(scope, &found, entry->object);
    }
    object_list_sort(&found);
    return found;
}

void object_list_each(const ObjectList *list, ObjectKind kind,
                      bool (*visit)(void *arg, const Object *), void *arg)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (object_is_kind(list->data[i], kind) && !visit(arg, list->data[i]))
            break;
    }
}

void object_list_sort(ObjectList *list)
{
    sort_distinct(list, by_oid);
}

ObjectList catalog_possible_constraint_owners(const Catalog *catalog, Scope *scope, Oid schema,
                                              Str name)
{
    ObjectList found = {0};

    collect(catalog, (ObjectGroup){.key = constraint_key(schema, name)}, scope, &found);
    return found;
}

const void *catalog_parts_summary(const Catalog *catalog, Scope *scope, Oid parent,
                                  PartsSummarizer summarize)
{
    Summaries *summaries = &catalog->base->summaries;
    uint64_t stamp = 0;

    if (catalog->overlay && u64map_get(catalog->changed_parents, parent)) {
        summaries = &catalog->overlay->summaries;
        stamp = catalog_version(catalog);
    } else if (catalog->local && version_find(catalog->local, parent)) {
        summaries = &catalog->local->summaries;
    }
    const void *value = summaries_find(summaries, scope, parent, stamp);

    if (value)
        return value;
    Scope *own = scope_open(NULL, "catalog summary");

    value = summarize(catalog, own, parent);
    summaries_put(summaries, scope, parent, (SummaryValue){own, value, stamp});
    return value;
}
