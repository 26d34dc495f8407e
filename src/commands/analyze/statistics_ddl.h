// SPDX-License-Identifier: Apache-2.0
//
// CREATE and ALTER STATISTICS. The other statements on statistics objects are those of every object
// class. One thread.
#ifndef DBASPOT_COMMANDS_ANALYZE_STATISTICS_DDL_H
#define DBASPOT_COMMANDS_ANALYZE_STATISTICS_DDL_H

#include "commands/ddl_int.h"
#include "sql/ast_define.h"

Status ddl_statistics(Ddl *d, const AstStatistics *ast);
/* For LIKE: gives `to` the statistics objects of `from`, under new names. */
Status ddl_copy_statistics(Ddl *d, Oid from, Oid to, bool with_comments);
/* The statement that creates the object, or only its list of columns. */
void statistics_append_definition(StrBuf *out, const BindEnv *env, const Object *object,
                                  bool only_columns);

/* After a column of the table has been renamed. */
Status ddl_rename_in_statistics(Ddl *d, Oid table, Str from, Str to);

#endif
