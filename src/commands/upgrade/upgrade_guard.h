// SPDX-License-Identifier: Apache-2.0
//
// During a rolling upgrade, refuses the catalog objects that the older program cannot read or would
// misread. The statement's thread.
#ifndef DBASPOT_COMMANDS_UPGRADE_UPGRADE_GUARD_H
#define DBASPOT_COMMANDS_UPGRADE_UPGRADE_GUARD_H

#include "catalog/object.h"

/* The first protocol (cluster/protocol.h) whose programs read all that the guard knows. */
#define UPGRADE_GUARD_PROTOCOL 9

struct Ddl;

/* 55000 until the upgrade is finalized. `before` is NULL for a new object. */
Status ddl_guard_upgrade(struct Ddl *d, const Object *before, const Object *after);
/* The same for a feature that no object shows. */
Status ddl_require_upgrade(struct Ddl *d, const char *feature);

#endif
