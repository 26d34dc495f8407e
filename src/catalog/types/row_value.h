// SPDX-License-Identifier: Apache-2.0
//
// Row values hold their fields by position. One that a variable has kept while its type gained or
// lost an attribute must not be stored. The handle's thread.
#ifndef DBASPOT_CATALOG_TYPES_ROW_VALUE_H
#define DBASPOT_CATALOG_TYPES_ROW_VALUE_H

#include "catalog/catalog.h"
#include "types/datum.h"

/* 42804 if a row in the value differs from its type, and one of the tables stores that type. Of an
   array it checks the first row, so that a loop over the array stays linear. */
Status row_value_check(Ctx *ctx, Scope *scope, const Catalog *catalog, const Datum *value,
                       const Oid *tables, uint32_t tables_count);

#endif
