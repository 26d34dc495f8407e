// SPDX-License-Identifier: Apache-2.0
//
// A set function's state ends with each call. The functions on regular expressions need their
// compiled patterns for longer, so their caller provides a second FuncCall that lasts.
#ifndef DBASPOT_FUNC_SET_STATE_H
#define DBASPOT_FUNC_SET_STATE_H

#include "func/func.h"

/* The first `state` for one call of the set function lasting->func, in `scope`; mostly NULL.
   `lasting` has a ctx and a state_scope, and is the same for all calls of an expression. */
void *set_initial_state(FuncCall *lasting, Scope *scope);

#endif
