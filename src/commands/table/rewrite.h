// SPDX-License-Identifier: Apache-2.0
//
// Table rewrites: every row is converted and copied into a new relation, and the indexes get new
// relations too. The caller holds ACCESS EXCLUSIVE, or has set Ddl.defers_copy. One thread.
#ifndef DBASPOT_COMMANDS_TABLE_REWRITE_H
#define DBASPOT_COMMANDS_TABLE_REWRITE_H

#include "commands/ddl_int.h"

/* Copies the rows of `from`, which the catalog must hold, into the draft's new relation.
   values[i] computes the new row's i-th column from the old row, as bound by sql_bind_expr. Where
   it is NULL, an old column keeps its value and a new one gets its generated or `missing` value.
   `values` may be NULL as a whole. `keeps_values` says that only virtual columns change. Then rows
   keep their xmin and older snapshots read the old relation; otherwise those get 40001. */
Status rewrite_copy_rows(Ddl *d, const Table *from, TableDraft *to, Expr *const *values,
                         bool keeps_values);
/* Puts the copied table and its indexes, which are still empty, into the catalog. */
Status rewrite_publish(Ddl *d, const Table *to);
/* Both steps; then builds the indexes and drops the old relations. Without `values` it keeps all.
 */
Status ddl_rewrite(Ddl *d, const Table *from, TableDraft *to, Expr *const *values);

Status ddl_cluster_table(Ddl *d, const AstCluster *ast);

/* Builds the index again from the rows, under an exclusive lock on its table. */
Status ddl_rebuild_index(Ddl *d, const Index *damaged);

#endif
