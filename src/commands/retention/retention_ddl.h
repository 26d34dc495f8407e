// SPDX-License-Identifier: Apache-2.0
//
// What DDL must respect of retention policies and legal holds (catalog/retention/policy.h).
// One thread.
#ifndef DBASPOT_COMMANDS_RETENTION_RETENTION_DDL_H
#define DBASPOT_COMMANDS_RETENTION_RETENTION_DDL_H

#include "catalog/retention/policy.h"
#include "commands/ddl_int.h"

/* Checks *value if the option is part of a policy, and replaces it by its stored form. */
Status retention_stored_value(Ddl *d, const TableDraft *draft, Str name, Str *value);
/* For each change of the catalog; either object may be NULL. */
Status ddl_guard_retention(Ddl *d, const Object *before, const Object *after);
/* An SQL expression over the row `old` with the value of the hold's WHEN condition. */
Status ddl_hold_condition(Ctx *ctx, Scope *scope, BindEnv *env, const Trigger *hold, Oid table,
                          Str *out);

#endif
