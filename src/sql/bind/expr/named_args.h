// SPDX-License-Identifier: Apache-2.0
//
// Calls of built-in functions in named notation. They are turned into positional calls before the
// overload is chosen. One thread.
#ifndef DBASPOT_SQL_BIND_EXPR_NAMED_ARGS_H
#define DBASPOT_SQL_BIND_EXPR_NAMED_ARGS_H

#include "sql/bind/expr/expr_int.h"

/* The arguments by position, with the defaults of those that are skipped. 42883 if a name is not
   the function's, or if a parameter without a default has no argument. */
Status bind_order_named_args(Binder *b, Level *level, const AstFuncCall *ast, AstList *out);
bool bind_has_named_params(Str function);

#endif
