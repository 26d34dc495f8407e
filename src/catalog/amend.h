// SPDX-License-Identifier: Apache-2.0
//
// A hook that completes each object before catalog_put stores it, whichever code has made the
// object. One thread a handle.
#ifndef DBASPOT_CATALOG_AMEND_H
#define DBASPOT_CATALOG_AMEND_H

#include "catalog/catalog.h"

/* Returns `after`, or a changed copy of it. `before` is NULL for a new object. */
typedef const Object *(*CatalogAmender)(void *arg, const Object *before, const Object *after);
/* It is called only while there is a guard, before that and with its argument. */
void catalog_set_amender(Catalog *catalog, CatalogAmender amender);

#endif
