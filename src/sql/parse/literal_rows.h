// SPDX-License-Identifier: Apache-2.0
//
// The rows of a long INSERT of literals, found in the text without the grammar, which costs ten
// times as much. For parse.c alone; any thread.
#ifndef DBASPOT_SQL_PARSE_LITERAL_ROWS_H
#define DBASPOT_SQL_PARSE_LITERAL_ROWS_H

#include "base/error.h"
#include "sql/ast.h"

/* Where the rows after the first lie in the text. */
typedef struct LiteralCut {
    size_t start, end;
    bool at_end; /* only blanks follow */
} LiteralCut;

/* Looks at the statement that begins at `start`. False: it is of another kind, has few rows, or is
 * cancelled. */
bool literal_rows_find(Ctx *ctx, Scope *scope, Str text, size_t start, AstLiteralRows *out,
                       LiteralCut *cut);

#endif
