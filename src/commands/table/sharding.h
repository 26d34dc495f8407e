// SPDX-License-Identifier: Apache-2.0
//
// Sharding in DDL: the options of a table, and the shards of its rows and indexes. A single server
// keeps the options and stores the table itself.
#ifndef DBASPOT_COMMANDS_TABLE_SHARDING_H
#define DBASPOT_COMMANDS_TABLE_SHARDING_H

#include "commands/ddl_int.h"

/* Turns the value of a sharding option, or of order_by, into its stored form, which has no commas.
 */
Status sharding_stored_value(Ddl *d, const TableDraft *draft, const AstOption *option, Str *value);
/* Adds to `options` the shards, replicas and regions of the table `name`. */
Status sharding_colocate(Ddl *d, const TableDraft *draft, Str name, StrBuf *options);
/* Sets a new partition's options: the statement's, and the sharding options and order_by of its
   parent that the statement does not override. */
Status sharding_partition_options(Ddl *d, const AstCreateTable *ast, TableDraft *draft);

/* Before a draft with a new relation is sealed: whether it is sharded, and its clustering key. */
void sharding_choose(Ddl *d, TableDraft *draft);
/* Creates or updates the shards of a table or index; does nothing for other objects. */
Status sharding_place(Ddl *d, const Object *object);
/* For a draft whose options have changed: true if its rows must be written again. Then it has a new
   relation. */
bool sharding_needs_rewrite(Ddl *d, const Table *from, TableDraft *draft);
/* Takes the column out of the shard key and of order_by. True if the rows must then be written
 * again. */
bool sharding_drop_column(Ddl *d, TableDraft *draft, uint32_t column_id);
/* A new relation for an index of the table. */
RelationId sharding_index_relation(Ddl *d, const Table *table);

/* NULL: none. It does not cluster the rows if it lacks a column of the shard key. */
const Index *table_primary_key(const Table *table);

/* Lets the nodes draw the values of a new table's serial columns in blocks, if it has sharding
   options. */
Status sharding_cache_serials(Ddl *d, const Table *table);

#endif
