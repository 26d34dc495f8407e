// SPDX-License-Identifier: Apache-2.0
//
// The TPC-H tables as SQL, and as data to be filled. Pure functions of the rows of
// tpch_schema.def; any thread.
#ifndef DBASPOT_CLI_WORKLOAD_TPCH_SCHEMA_H
#define DBASPOT_CLI_WORKLOAD_TPCH_SCHEMA_H

#include "cli/workload/fill.h"
#include "cli/workload/tpch_dist.h"

/* CREATE TABLE with its primary key, as text in `scope`. */
char *tpch_schema_create_sql(Scope *scope, TpchTable table);
/* ALTER TABLE ... ADD FOREIGN KEY, all of them in turn: NULL from the first index that is none. */
char *tpch_schema_foreign_key_sql(Scope *scope, int index);
/* The whole database; `tpch` must outlive it. */
void tpch_schema_data(Scope *scope, const Tpch *tpch, FillData *out);

/* For workload_shard. */
const char *tpch_schema_shard_key(TpchTable table);

#endif
