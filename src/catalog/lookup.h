// SPDX-License-Identifier: Apache-2.0
//
// Look-ups whose cost does not grow with the catalog: objects by what they refer to and by the
// names of their constraints, and values that are computed once from an object's parts. One thread
// a handle.
#ifndef DBASPOT_CATALOG_LOOKUP_H
#define DBASPOT_CATALOG_LOOKUP_H

#include "base/array.h"
#include "catalog/catalog.h"

typedef ARRAY(const Object *) ObjectList;

/* The objects that lie in, belong to or use the object `oid` or its row type, in oid order; for a
   role, those that it owns or whose privileges or policies name it. There may be others among them,
   so the caller tests each. Foreign keys are not followed: see Table.referrers. For a built-in
   object, these are all objects but roles. */
ObjectList catalog_possible_users(const Catalog *catalog, Scope *scope, Oid oid);
/* The same together with the users of every type and row type that those define, and so on. These
   include all objects that hold values of the object's type, at any depth. */
ObjectList catalog_possible_holders(const Catalog *catalog, Scope *scope, Oid oid);
/* The objects in whose expressions a value of the owner's type can occur: the owner, its holders,
   the routines and operators that take or return such values, the users of those, and the indexes
   of the tables among them. */
ObjectList catalog_possible_value_users(const Catalog *catalog, Scope *scope, const Object *owner);
/* The table whose rows the relation stores, else the index; NULL if there is neither. */
const Object *catalog_by_relation_id(const Catalog *catalog, Scope *scope, RelationId relation);
/* The tables, indexes, views and types whose stored texts may select a field of a row value. */
ObjectList catalog_possible_field_readers(const Catalog *catalog, Scope *scope);
/* The routines with a RETURN or BEGIN ATOMIC body, in oid order. */
ObjectList catalog_standard_bodies(const Catalog *catalog, Scope *scope);
/* The session's temporary objects, in oid order. */
ObjectList catalog_temporary_objects(const Catalog *catalog, Scope *scope);
/* As catalog_each, for the objects of a list. */
void object_list_each(const ObjectList *list, ObjectKind kind,
                      bool (*visit)(void *arg, const Object *), void *arg);
/* Sorts by oid, and removes repetitions. */
void object_list_sort(ObjectList *list);
/* The tables and domains that have a constraint of that name in the schema, and possibly others. */
ObjectList catalog_possible_constraint_owners(const Catalog *catalog, Scope *scope, Oid schema,
                                              Str name);

/* Allocates its result in `scope`, and reads nothing but the parts of `parent`. */
typedef const void *(*PartsSummarizer)(const Catalog *catalog, Scope *scope, Oid parent);
/* The result of `summarize`, which handles share until a part of `parent` changes. It lives as long
   as `scope`, and the objects that it points to as long as any other (catalog_pin).
   REQUIRES: the handle sees `parent`, and all calls about it pass the same function. */
const void *catalog_parts_summary(const Catalog *catalog, Scope *scope, Oid parent,
                                  PartsSummarizer summarize);

#endif
