// SPDX-License-Identifier: Apache-2.0
//
// DDL of publications and subscriptions, and what other DDL owes to published tables.
// One thread.
#ifndef DBASPOT_COMMANDS_STREAM_STREAM_DDL_H
#define DBASPOT_COMMANDS_STREAM_STREAM_DDL_H

#include "commands/ddl_int.h"

Status ddl_publication(Ddl *d, const AstReplication *ast);
Status ddl_subscription(Ddl *d, const AstReplication *ast);
/* 42601 for an option that is not in `valid`, a list separated by ", ", or that is repeated. */
Status ddl_check_parameters(Ddl *d, const AstList *options, const char *noun, const char *valid);
/* Leaves *value as it is without that option. */
Status ddl_bool_parameter(Ddl *d, const AstList *options, const char *name, bool *value);

/* published_table.c */
Status ddl_publish_truncate(Ddl *d, const Table *table, const AstTruncate *ast);
Status ddl_rename_in_publications(Ddl *d, Oid table, Str from, Str to);
/* Refuses a change of the table that its publications cannot follow. */
Status ddl_guard_published(Ddl *d, const Object *before, const Object *after);

/* 55006 if the database has a subscription. */
Status ddl_check_unsubscribed(Ddl *d, const Object *database);

/* multi_writer.c. The guard notes changed tables, which are checked when the statement ends. */
Status ddl_guard_multi_writer(Ddl *d, const Object *before, const Object *after);
Status ddl_check_multi_writer_action(Ddl *d, Oid oid, const AstAlterCommand *command);
Status ddl_finish_multi_writers(Ddl *d);
/* Deletes the versions that the table has kept since RESET (multi_writer). */
Status ddl_drop_kept_versions(Ddl *d, Table table);
/* 0A000 "... cannot `what`" for a multi-writer table. */
Status ddl_refuse_multi_writer(Ddl *d, const Table *table, const char *what);

#endif
