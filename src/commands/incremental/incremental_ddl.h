// SPDX-License-Identifier: Apache-2.0
//
// DDL of incremental materialized views: subscribing them to their tables, populating them, and
// refusing changes that would break their maintenance (exec/incremental/). One thread.
#ifndef DBASPOT_COMMANDS_INCREMENTAL_INCREMENTAL_DDL_H
#define DBASPOT_COMMANDS_INCREMENTAL_INCREMENTAL_DDL_H

#include "catalog/incremental/incremental.h"
#include "commands/ddl_int.h"

/* Gives a new materialized view a state relation if its options ask for one. */
void incremental_ddl_prepare(Ddl *d, Table *view);
/* After CREATE or REFRESH has left the view empty: fills it, unless it is WITH NO DATA. */
Status incremental_ddl_populate(Ddl *d, Oid oid);
/* Computes a populated view anew, so that its stored rows are those of its query. Does nothing for
   any other table. */
Status incremental_ddl_recompute(Ddl *d, Oid oid);
/* REFRESH CONCURRENTLY: locks the tables without waiting (55P03), then folds the change log. */
Status incremental_ddl_lock_sources(Ddl *d, const Table *view);
Status incremental_ddl_fold(Ddl *d, const Table *view);
/* After `table` has become a partition of `parent`, or has ceased to be one. */
Status incremental_ddl_relink(Ddl *d, Oid parent, Oid table);
/* After an ordinary view has got another query: checks and empties the views that read it. */
Status incremental_ddl_view_replaced(Ddl *d, Oid replaced);
/* The incremental views of the current database. */
OidList incremental_ddl_views(Ddl *d);
/* Before any object is dropped. */
Status incremental_ddl_drop(Ddl *d, const Object *object);
/* Before any object is stored; `before` is NULL for a new one. */
Status incremental_ddl_guard(Ddl *d, const Object *before, const Object *after);

#endif
