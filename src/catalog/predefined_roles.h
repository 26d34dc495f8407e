// SPDX-License-Identifier: Apache-2.0
//
// PostgreSQL's predefined roles. They are constants that catalog look-ups fall back on, so that
// existing data directories have them without a migration. Any thread.
#ifndef DBASPOT_CATALOG_PREDEFINED_ROLES_H
#define DBASPOT_CATALOG_PREDEFINED_ROLES_H

#include "catalog/object.h"

enum {
    ROLE_MONITOR = 3373,
    ROLE_READ_ALL_SETTINGS = 3374,
    ROLE_READ_ALL_STATS = 3375,
    ROLE_STAT_SCAN_TABLES = 3377,
    ROLE_SIGNAL_BACKEND = 4200,
    ROLE_CHECKPOINT = 4544,
    ROLE_READ_SERVER_FILES = 4569,
    ROLE_WRITE_SERVER_FILES = 4570,
    ROLE_EXECUTE_SERVER_PROGRAM = 4571, /* allows nothing: there is no COPY PROGRAM */
    ROLE_DATABASE_OWNER = 6171,         /* its only member is the owner of the current database */
    ROLE_READ_ALL_DATA = 6181,
    ROLE_WRITE_ALL_DATA = 6182,
    ROLE_MAINTAIN = 6337,
};

/* Each returns NULL if there is no such role. */
const Object *predefined_role_at(uint32_t index);
const Object *predefined_role_by_oid(Oid oid);
const Object *predefined_role_by_name(Str name);

#endif
