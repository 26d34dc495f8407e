// SPDX-License-Identifier: Apache-2.0
//
// Object classes: catalog object kinds that are described by tables. A class is a struct that
// starts with a ClassObject, an ObjectClass and a row in classes.def. Serialization, look-up,
// dependencies, DROP, RENAME, SET SCHEMA, OWNER TO, COMMENT and GRANT follow from those. Any
// thread.
#ifndef DBASPOT_CATALOG_CLASS_CLASS_H
#define DBASPOT_CATALOG_CLASS_CLASS_H

#include "base/array.h"
#include "catalog/catalog.h"

#include <stddef.h>

typedef struct Dependency {
    Oid oid;
    uint32_t attnum; /* column id + 1; 0: the whole object */
    bool automatic;  /* the dependent is dropped without CASCADE */
} Dependency;

/* (kind, schema, parent, name, signature) is unique in a database. */
typedef struct ClassObject {
    Object object;
    Oid parent;    /* the object it is a part of, which owns it and takes it along; 0: none */
    Str signature; /* bytes that distinguish overloads */
    uint32_t depends_count;
    const Dependency *depends;
} ClassObject;

/* FIELD_OID is renumbered when a database is copied. C cannot tell an Oid from a uint32_t, so a
 * number that may exceed 2,000 needs another type or CLASS_NUMBER. */
typedef enum FieldKind { FIELD_PLAIN, FIELD_OID, FIELD_BOOL, FIELD_STR, FIELD_ARRAY } FieldKind;

/* A stored member of a struct. Field lists end with {0}. Fields may be appended to a released list:
 * older rows read them as zero. */
typedef struct ClassField {
    FieldKind kind;
    size_t offset;
    size_t bytes; /* of the member, or of an array's element */
    size_t count_offset;
    const struct ClassField *element;
} ClassField;

// clang-format off
#define CLASS_FIELD(T, member)                                                                   \
    {_Generic(((T *)0)->member, bool: FIELD_BOOL, Str: FIELD_STR, Oid: FIELD_OID,       \
              SqlType: FIELD_OID, default: FIELD_PLAIN),                                \
     offsetof(T, member), sizeof(((T *)0)->member), 0, NULL}
#define CLASS_NUMBER(T, member) {FIELD_PLAIN, offsetof(T, member), sizeof(uint32_t), 0, NULL}
/* A pointer `member` with a uint32_t `member_count`. */
#define CLASS_ARRAY(T, member, element)                                                          \
    {FIELD_ARRAY, offsetof(T, member), sizeof(*((T *)0)->member), offsetof(T, member##_count),   \
     (element)}
// clang-format on

extern const ClassField class_str_element[], class_uint32_element[], class_common_fields[];

typedef struct ObjectClass {
    const char *noun; /* for messages */
    Oid catalog;      /* its system catalog, as in pg_depend.classid; 0: not listed there */
    size_t bytes;
    const ClassField *fields; /* those after the ClassObject */
    bool in_schema;
    uint32_t privileges, public_privileges; /* all that exist; those of PUBLIC by default */
} ObjectClass;
#define OBJECT_CLASS(kind, number, descriptor, commands) extern const ObjectClass descriptor;
#include "catalog/class/classes.def"
#undef OBJECT_CLASS

/* NULL for the kinds that are not in classes.def. */
const ObjectClass *object_class(ObjectKind kind);
/* A shallow copy. */
ClassObject *class_copy(Scope *scope, const Object *object);
/* Records a dependency once. Built-in objects are ignored. */
void class_depend(Scope *scope, ClassObject *object, Dependency on);

typedef ARRAY(const ClassObject *) ClassObjects;

/* The objects of that name, in any schema or parent. A hash look-up. */
ClassObjects catalog_named(const Catalog *catalog, Scope *scope, ObjectKind kind, Str name);
/* The parts of `parent`, ordered by name. A hash look-up. */
ClassObjects catalog_parts(const Catalog *catalog, Scope *scope, ObjectKind kind, Oid parent);
/* The object that has the same identity as `like`, or NULL. */
const ClassObject *catalog_same_identity(const Catalog *catalog, Scope *scope,
                                         const ClassObject *like);

/* The objects of a kind whose first dependency is `on`. Goes through all of that kind. */
ClassObjects class_dependents(const Catalog *catalog, Scope *scope, ObjectKind kind, Oid on);

#endif
