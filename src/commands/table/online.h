// SPDX-License-Identifier: Apache-2.0
//
// Schema changes that let writers go on. The caller holds SHARE UPDATE EXCLUSIVE and has put the
// new definitions into its own catalog; filling their relations is the statement's last step.
#ifndef DBASPOT_COMMANDS_TABLE_ONLINE_H
#define DBASPOT_COMMANDS_TABLE_ONLINE_H

#include "commands/ddl_int.h"
#include "exec/insert.h"

/* False inside a transaction block, and for temporary and partitioned tables. */
bool online_is_possible(Ddl *d, const Object *table);
/* Waits for the transactions that have the table locked now, and lets new ones pass. */
Status online_await_lockers(Ddl *d, Oid table);
Status online_build_index(Ddl *d, const Table *table, const Index *index);
/* Fills the table and its indexes after a ddl_rewrite with `defers_copy`, and drops the old ones.
 */
Status online_rewrite(Ddl *d, const Table *from, const Table *to);

/* Whether the command needs a rewrite that keeps every value, and so every constraint. */
Status alter_is_widening(Ddl *d, const Table *table, const AstAlterCommand *command, bool *out);
/* Calls `fn` as the object's owner, whose functions must not gain the caller's privileges. */
Status ddl_run_as_owner(Ddl *d, const Object *object, Status (*fn)(void *arg), void *arg);
/* Binds the index's expressions and runs the build as the table's owner. */
Status ddl_run_index_build(Ddl *d, const IndexBuild *build, const Snapshot *snapshot);

#endif
