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
/* Adds those of that name. */
void builtin_routines_named(Scope *scope, Str name, ClassObjects *out);
/* The signature of a function, aggregate, window function or handler that is written in C. It has
 * no name if there is none. */
FuncInfo builtin_function_info(Oid oid);
/* The parameters of a function that is written in C, as a routine would declare them. */
const RoutineParam *builtin_function_params(Scope *scope, const FuncInfo *func, uint32_t *count);
/* Whether PostgreSQL has a function of this name that dbaspot leaves out. */
bool builtin_is_left_out(Str name);

#endif
