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

/* The column of the function xmltable in the subquery that XMLTABLE becomes. */
#define XML_TABLE_TEXTS "xmltable texts"
/* Whether the value is the text that such a subquery casts to a column's type. */
bool call_syntax_is_xml_table_text(const AstNode *value);

#endif
