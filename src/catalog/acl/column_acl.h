// SPDX-License-Identifier: Apache-2.0
//
// Privileges on single columns. Each column's list is a part of its table, named by the attribute
// number and owned by the table's owner. Any thread.
#ifndef DBASPOT_CATALOG_ACL_COLUMN_ACL_H
#define DBASPOT_CATALOG_ACL_COLUMN_ACL_H

#include "catalog/acl.h"
#include "catalog/class/class.h"

/* NULL if nothing is granted on the column. */
const Object *column_acl_find(const Catalog *catalog, Scope *scope, Oid table, int attnum);
/* What the role holds, or may grant, by grants on that column; attnum 0: on any column. */
uint32_t column_acl_held(const Catalog *catalog, Oid role, Oid table, int attnum, bool grantable);

#endif
