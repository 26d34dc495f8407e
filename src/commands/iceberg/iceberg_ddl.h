// SPDX-License-Identifier: Apache-2.0
//
// DDL for tables that are published to Iceberg readers: who may publish what, and the rule that no
// row is both published and under row security. The statement's thread.
#ifndef DBASPOT_COMMANDS_ICEBERG_ICEBERG_DDL_H
#define DBASPOT_COMMANDS_ICEBERG_ICEBERG_DDL_H

#include "commands/ddl_int.h"

/* Turns the value of one of the Iceberg options into its stored form; leaves others alone. */
Status iceberg_stored_value(Ddl *d, const AstOption *option, Str *value);
/* A CatalogGuard. REQUIRES: `after` is not NULL. */
Status ddl_guard_iceberg(Ddl *d, const Object *before, const Object *after);

#endif
