// SPDX-License-Identifier: Apache-2.0
//
// The catalog changes behind dbaspot.create_model() and the other functions that manage models.
// One thread.
#ifndef DBASPOT_COMMANDS_MODEL_MODEL_DDL_H
#define DBASPOT_COMMANDS_MODEL_MODEL_DDL_H

#include "commands/ddl_int.h"
#include "sql/ast_security.h"

/* model_restore.c: `label` is jsonb. */
Status ddl_restore_model(Ddl *d, Str schema, Str label);

#endif
