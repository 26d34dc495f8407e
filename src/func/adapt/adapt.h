// SPDX-License-Identifier: Apache-2.0
//
// Functions made at bind time around a built-in one, for ways of calling it that its kernel does
// not know. Any thread.
#ifndef DBASPOT_FUNC_ADAPT_ADAPT_H
#define DBASPOT_FUNC_ADAPT_ADAPT_H

#include "func/func.h"

/* A set function with several columns, as one that returns a record per row. */
const FuncInfo *func_as_record_set(Scope *scope, const FuncInfo *func, uint32_t width,
                                   const Str *names);
/* A VARIADIC "any" function, as one whose last argument is an array of the variadic values. */
const FuncInfo *func_with_spread_array(Scope *scope, const FuncInfo *func);

#endif
