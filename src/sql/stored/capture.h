// SPDX-License-Identifier: Apache-2.0
//
// Keeps a rename from changing what the names in a resolved definition (stored.h) mean. A
// function that returns bool tells whether it edited the tree. Any thread.
#ifndef DBASPOT_SQL_STORED_CAPTURE_H
#define DBASPOT_SQL_STORED_CAPTURE_H

#include "sql/stored/trace.h"

/* The name that an item of FROM goes by, and the place of its alias. Absent for other nodes. */
Str capture_item_name(AstNode *node);
AstAlias **capture_item_alias(AstNode *node);
/* Turns a bare whole-row reference into COALESCE(t.*), which no column hides and no list expands.
 */
void capture_spell_as_row(Scope *scope, AstNode **node);

/* After a relation was renamed: if its old or new name could mean something else in the statement,
   the old name becomes its alias. */
bool capture_keep_relation_name(Scope *scope, const Catalog *catalog, AstNode **statement);
/* Before a column is renamed to `name`: rewrites the bare uses of `name` that the column would take
   over. `trace` has the statement's nodes and columns. */
bool capture_free_column_name(Scope *scope, const BindTrace *trace, Str name, AstNode **statement);
/* Makes an expression over the table call its whole row `name`. `is_hidden`: a column will have
   that name too. */
bool capture_rename_whole_rows(Scope *scope, const Table *table, Str name, bool is_hidden,
                               AstNode **expr);

#endif
