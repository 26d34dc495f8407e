// SPDX-License-Identifier: Apache-2.0
//
// What access methods add to index DDL: the method's abilities, operator classes, storage
// parameters, and the operators of exclusion constraints. One thread.
#ifndef DBASPOT_COMMANDS_TABLE_INDEX_METHOD_H
#define DBASPOT_COMMANDS_TABLE_INDEX_METHOD_H

#include "catalog/types/index_method.h"
#include "commands/ddl_int.h"

/* Sets spec->method (btree if `name` is absent) and spec->options. */
Status ddl_index_method(Ddl *d, Str name, const AstList *options, IndexSpec *spec);
/* Sets column->opclass, and checks the key's options against the method. */
Status ddl_index_opclass(Ddl *d, IndexMethod method, const AstIndexKey *key, IndexColumn *column);
/* Checks a complete spec against the abilities of its method. */
Status ddl_check_index_spec(Ddl *d, const IndexSpec *spec);
/* Whether the column's operator class and exclusion operator apply to its type, which may be new.
 */
Status ddl_check_index_column(Ddl *d, IndexMethod method, const IndexColumn *column);

/* create_index.c: adds the keys and the predicate of an exclusion constraint. */
Status ddl_exclusion_spec(Ddl *d, const Table *table, const AstExclusion *ast, IndexSpec *spec);

#endif
