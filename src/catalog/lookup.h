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

/* The objects that lie in, belong to or use the object `oid` or its row type, in oid order. There
   may be others among them, so the caller tests each. Foreign keys are not followed: see
   Table.referrers. For a built-in object or an extension, these are all objects that have a schema
   or a class. */
ObjectList catalog_possible_users(const Catalog *catalog, Scope *scope, Oid oid);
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
