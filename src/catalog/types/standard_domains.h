// SPDX-License-Identifier: Apache-2.0
//
// The domains of information_schema. They behave like stored ones, but cannot be changed.
// Immutable; any thread.
#ifndef DBASPOT_CATALOG_TYPES_STANDARD_DOMAINS_H
#define DBASPOT_CATALOG_TYPES_STANDARD_DOMAINS_H

#include "catalog/catalog.h"

/* Each returns NULL if there is none. */
const UserType *standard_domain_at(uint32_t at);
const UserType *standard_domain_by_name(Str name);
const Object *standard_domain_by_oid(Oid oid);

#endif
