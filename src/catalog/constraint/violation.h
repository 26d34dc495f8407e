// SPDX-License-Identifier: Apache-2.0
//
// The names that go with an integrity error. Drivers and exception handlers decide by them which
// constraint was violated. Any thread.
#ifndef DBASPOT_CATALOG_CONSTRAINT_VIOLATION_H
#define DBASPOT_CATALOG_CONSTRAINT_VIOLATION_H

#include "catalog/catalog.h"

/* Adds the table, its schema, a column and a constraint to the error just raised. `catalog`,
   `column` and `constraint` may be NULL. */
static inline void violation_in_table(Ctx *ctx, const Catalog *catalog, const Object *table,
                                      const char *column, const char *constraint)
{
    const Object *schema = catalog ? catalog_by_oid(catalog, table->schema) : NULL;

    error_object(ctx, schema ? schema->name.ptr : NULL, table->name.ptr, column, constraint);
}

#endif
