// SPDX-License-Identifier: Apache-2.0
//
// Built-in functions that are written in SQL or PL/pgSQL (builtin.def). They behave like routines
// in pg_catalog, but are not stored and cannot be changed. Any thread.
#ifndef DBASPOT_CATALOG_ROUTINE_BUILTIN_H
#define DBASPOT_CATALOG_ROUTINE_BUILTIN_H

#include "catalog/routine/routine.h"

const Routine *builtin_routines(uint32_t *count);
/* NULL if there is none. */
const Object *builtin_routine_by_oid(Oid oid);
/* Whether PostgreSQL has a function of this name that dbaspot leaves out. */
bool builtin_is_left_out(Str name);

#endif
