// SPDX-License-Identifier: Apache-2.0
//
// DDL for partitioned tables: keys, bounds, and passing changes of a table on to its partitions.
// Everything here does nothing for ordinary tables. One thread.
#ifndef DBASPOT_COMMANDS_PARTITION_PARTITION_DDL_H
#define DBASPOT_COMMANDS_PARTITION_PARTITION_DDL_H

#include "catalog/partition/partition.h"
#include "commands/introspect/describe.h"
#include "commands/routine/definition.h"
#include "commands/routine/routine_ddl.h"
#include "sql/ast_partition.h"

/* PARTITION BY and PARTITION OF of a table that has just been created. */
Status ddl_create_partitioning(Ddl *d, Oid table, const AstCreateTable *ast);
/* ATTACH and DETACH PARTITION, of a table or an index. */
Status ddl_attach_partition(Ddl *d, Oid parent, const AstPartitionBound *ast);
Status ddl_detach_partition(Ddl *d, Oid parent, const AstPartitionBound *ast);
/* 55000 for a partition whose concurrent DETACH has not finished. */
Status ddl_check_not_pending(Ddl *d, const Object *table);
/* Appends the table's partitions, locked, and permits the statement to change them. */
Status ddl_open_partitions(Ddl *d, Oid table, TableLock lock, OidList *out);
Status ddl_open_partition(Ddl *d, Oid partition, TableLock lock, OidList *out);
/* Checks the table's unique keys and, unless `only`, gives its partitions the indexes and
 * constraints that they lack. */
Status ddl_propagate(Ddl *d, Oid table, OidList older, bool only);
/* Leaves out the `older` indexes: one that was made with ONLY gets its partitions' indexes by
   statements of their own, as in a restore. */
Status ddl_inherit(Ddl *d, Oid parent, Oid partition, OidList older);
OidList ddl_index_oids(Ddl *d, Oid table);
Status ddl_inherit_triggers(Ddl *d, Oid parent, Oid partition);
/* Parses a definition that `function` (pg_get_indexdef ...) prints, after `prefix`. */
Status ddl_parse_definition(Ddl *d, DefinitionKind kind, Oid object, const char *prefix,
                            AstNode **out);

/* Makes ADD COLUMN, which has run on `parent`, fit for its partitions or children. */
Status ddl_pass_on_column(Ddl *d, Oid parent, AstAlterCommand *command);

typedef Status (*AlterAction)(Ddl *d, Oid table, const AstAlterCommand *command);

/* These run the command on the table and, where it is inherited, on its partitions. */
Status ddl_alter_hierarchy(Ddl *d, Oid table, const AstAlterCommand *command, bool only,
                           AlterAction action);
Status ddl_rename_hierarchy(Ddl *d, const AstRename *ast,
                            Status (*rename_one)(Ddl *d, const AstRename *ast));
/* pg_get_partkeydef, pg_get_partition_constraintdef, and pg_get_expr of relpartbound. They append
   nothing for other objects. */
void partition_describe_key(DefinitionRequest *request);
void partition_describe_constraint(DefinitionRequest *request);
void partition_describe_bound(DefinitionRequest *request);
/* The rows of pg_partition_tree or pg_partition_ancestors. */
Datum *partition_tree_rows(const Catalog *catalog, Scope *scope, Oid root, bool ancestors,
                           uint32_t *count);

#endif
