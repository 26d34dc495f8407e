// SPDX-License-Identifier: Apache-2.0
//
// The table of object classes and operations common to their objects. The codec, the system views
// and DDL read the table; see class.h.
#include "catalog/class/class.h"

#include "catalog/lookup.h"

const ClassField class_str_element[] = {{.kind = FIELD_STR, .bytes = sizeof(Str)}, {0}};
const ClassField class_uint32_element[] = {{.kind = FIELD_OID, .bytes = sizeof(uint32_t)}, {0}};

static const ClassField dependency_fields[] = {
    CLASS_FIELD(Dependency, oid),
    CLASS_FIELD(Dependency, attnum),
    CLASS_FIELD(Dependency, automatic),
    {0},
};

const ClassField class_common_fields[] = {
    CLASS_FIELD(ClassObject, parent),
    CLASS_FIELD(ClassObject, signature),
    CLASS_ARRAY(ClassObject, depends, dependency_fields),
    {0},
};

const ObjectClass *object_class(ObjectKind kind)
{
    switch (kind) {
#define OBJECT_CLASS(kind, number, descriptor, commands) \
    case kind:                                           \
        return &(descriptor);
#include "catalog/class/classes.def"
#undef OBJECT_CLASS
    default: return NULL;
    }
}

ClassObject *class_copy(Scope *scope, const Object *object)
{
    size_t bytes = object_class(object->kind)->bytes;

    return memcpy(scope_alloc(scope, bytes), object, bytes);
}

void class_depend(Scope *scope, ClassObject *object, Dependency on)
{
    if (on.oid < OID_USER_MIN || on.oid == object->object.oid)
        return;
    Dependency *list = scope_new_array(scope, Dependency, object->depends_count + 1);
    for (uint32_t i = 0; i < object->depends_count; i++) {
        list[i] = object->depends[i];
        if (list[i].oid == on.oid && list[i].attnum == on.attnum)
            return;
    }
    list[object->depends_count++] = on;
    object->depends = list;
}

const ClassObject *catalog_same_identity(const Catalog *catalog, Scope *scope,
                                         const ClassObject *like)
{
    const Object *head = &like->object;
    ClassObjects found = like->parent ? catalog_parts(catalog, scope, head->kind, like->parent)
                                      : catalog_named(catalog, scope, head->kind, head->name);

    for (uint32_t i = 0; i < found.count; i++) {
        const ClassObject *other = found.data[i];
        if (other->object.schema == head->schema && str_equal(other->object.name, head->name) &&
            str_equal(other->signature, like->signature))
            return other;
    }
    return NULL;
}

typedef struct DependentSearch {
    Scope *scope;
    Oid on;
    ClassObjects found;
} DependentSearch;

static bool collect_dependent(void *arg, const Object *object)
{
    DependentSearch *search = arg;
    const ClassObject *candidate = (const ClassObject *)object;

    if (candidate->depends_count && candidate->depends[0].oid == search->on)
        array_push(search->scope, &search->found, candidate);
    return true;
}

ClassObjects class_dependents(const Catalog *catalog, Scope *scope, ObjectKind kind, Oid on)
{
    DependentSearch search = {.scope = scope, .on = on};
    ObjectList users = catalog_possible_users(catalog, scope, on);

    object_list_each(&users, kind, collect_dependent, &search);
    return search.found;
}
