// SPDX-License-Identifier: Apache-2.0
//
// Tables that a query fills, and materialized views among them, which know that query: CREATE TABLE
// AS makes them, and REFRESH runs the query again. Private to this room; one thread.
#ifndef DBASPOT_EXEC_DDL_MATERIALIZED_H
#define DBASPOT_EXEC_DDL_MATERIALIZED_H

#include "catalog/class/class.h"
#include "commands/ddl_int.h"

/* Binds the query and keeps what its names mean (view_ddl.c). */
Status ddl_define_view(Ddl *d, const AstNode *ast, View *out, PlannedStatement *query);
/* The same without the restrictions of materialized views. */
Status ddl_define_query(Ddl *d, const AstNode *ast, View *out, PlannedStatement *query);
/* Records where the query's columns come from. `holder` is the view, or the table that it defines.
 */
void ddl_note_origins(Ddl *d, const View *view, const PlannedStatement *query, Object *holder);
/* Gives the table and its indexes new, empty relations (drop.c). */
Status ddl_empty_table(Ddl *d, const Table *table);
/* A sink that casts what it gets, as assignments do, and inserts it into the table, which is new:
   only the clustered key is looked at. How many rows went in. */
Status ddl_copy_sink(Ddl *d, const Table *table, ExecSink *out);
uint64_t ddl_copied_rows(const ExecSink *sink);
/* Gives whole rows of `from`, sorted by the AstSortKeys `order`, to `filter`, which passes rows on
   to `copy`, a sink of ddl_copy_sink. */
Status ddl_copy_through(Ddl *d, const Table *from, const AstList *order, const ExecSink *filter,
                        const ExecSink *copy);

Status ddl_refresh(Ddl *d, const AstRefresh *ast);
/* As ddl_kind_words, of an object that may be a materialized view. */
const char *ddl_object_words(const Object *object);

#endif
