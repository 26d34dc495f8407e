// SPDX-License-Identifier: Apache-2.0
//
// The functions that SQL writes with a syntax of their own, which the grammar turns into calls by
// name. This resolves such a name, for the code that prints or rewrites syntax trees. Any thread.
#ifndef DBASPOT_SQL_PARSE_CALL_SYNTAX_H
#define DBASPOT_SQL_PARSE_CALL_SYNTAX_H

#include "sql/ast.h"

typedef enum CallSyntax {
    CALL_SYNTAX_NONE,
#define CALL_SYNTAX(id, name, args_min, args_max) id,
#include "sql/parse/call_syntax.def"
#undef CALL_SYNTAX
} CallSyntax;

/* By the name and the number of arguments, whether or not the call was written that way. A name in
   another schema than pg_catalog has none. */
CallSyntax call_syntax(const AstFuncCall *call);

#endif
