// SPDX-License-Identifier: Apache-2.0
//
// Large objects in DROP ROLE and DROP DATABASE. OWNER TO, GRANT and COMMENT reach them as an object
// class. One thread.
#ifndef DBASPOT_COMMANDS_LARGE_LARGE_DDL_H
#define DBASPOT_COMMANDS_LARGE_LARGE_DDL_H

#include "commands/ddl_int.h"

/* 2BP01 if the role owns a large object or has privileges on one. */
Status ddl_check_large_objects(Ddl *d, const Role *role);
Status ddl_copy_large_objects(Ddl *d, Oid from, Oid to);
Status ddl_drop_large_objects(Ddl *d, Oid database);

#endif
