// SPDX-License-Identifier: Apache-2.0
//
// Collations: the built-in ones, with one for each ICU locale, and those of CREATE COLLATION. All
// are deterministic, so they decide order and case but never equality. Any thread.
#ifndef DBASPOT_CATALOG_TYPES_COLLATION_H
#define DBASPOT_CATALOG_TYPES_COLLATION_H

#include "catalog/class/class.h"

#define OID_COLLATION_DEFAULT 100
#define OID_COLLATION_C       950
/* The function that marks an explicit COLLATE in bound expressions. */
#define COLLATE_FUNC_OID      9250

typedef struct Collation {
    ClassObject head;
    Str locale; /* ICU's; empty: byte order */
} Collation;

/* NULL if there is none. */
const Collation *catalog_collation(const Catalog *catalog, Oid oid);
const Collation *catalog_find_collation(const Catalog *catalog, Scope *scope, Oid schema, Str name);

#endif
