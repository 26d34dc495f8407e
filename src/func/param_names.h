// SPDX-License-Identifier: Apache-2.0
//
// The names of built-in functions' parameters, for calls in named notation and for pg_proc.
// Immutable; any thread.
#ifndef DBASPOT_FUNC_PARAM_NAMES_H
#define DBASPOT_FUNC_PARAM_NAMES_H

#include "func/func.h"

typedef struct ParamNames {
    Str names[FUNC_ARGS_MAX];
    Str defaults[FUNC_ARGS_MAX]; /* SQL; empty: none */
    uint32_t count;              /* 0: the function has no names */
} ParamNames;

/* `oid` tells overloads apart; 0 stands for any that has names. */
ParamNames func_param_names(Str function, Oid oid);

/* The declared type of a VARIADIC parameter. REQUIRES: the function has one. */
static inline Oid func_variadic_array(const FuncInfo *func)
{
    Oid array = func->variadic == OID_ANYELEMENT ? OID_ANYARRAY : type_info(func->variadic)->array;

    return array ? array : func->variadic;
}

#endif
