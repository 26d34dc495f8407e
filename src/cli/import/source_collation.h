// SPDX-License-Identifier: Apache-2.0
//
// For `dbaspot import`: a dump does not carry its database's default collation, so the target must
// already have it. One thread.
#ifndef DBASPOT_CLI_IMPORT_SOURCE_COLLATION_H
#define DBASPOT_CLI_IMPORT_SOURCE_COLLATION_H

#include "cli/admin/admin.h"

/* Fails, saying how to create a fitting target, if text would sort differently there. */
Status source_collation_check(Admin *admin, PgClient *source, PgClient *target);

#endif
