// SPDX-License-Identifier: Apache-2.0
//
// What DDL and VACUUM do for hnsw and ivfflat indexes. Their graphs are derived from committed
// column files, so building and removing them needs no rollback. Replicas build theirs in
// node/replica_graphs.c, and shards when they are first searched. One thread.
#ifndef DBASPOT_COMMANDS_TABLE_VECTOR_INDEX_H
#define DBASPOT_COMMANDS_TABLE_VECTOR_INDEX_H

#include "commands/ddl.h"

/* Of an hnsw index, once each option is known to be in its range. */
Status vector_index_check_options(Ctx *ctx, Str options);
/* Moves newer rows into files, and builds the missing graphs. Does nothing for other indexes. */
Status vector_index_build(Ctx *ctx, Scope *scope, const DdlEnv *env, const Table *table,
                          const Index *index);
/* Removes its graphs, unless an index that the table still has uses them. `table` may be NULL. */
void vector_index_drop(Scope *scope, const DdlEnv *env, const Table *table, const Index *index);

#endif
