// SPDX-License-Identifier: Apache-2.0
//
// DDL for table inheritance (catalog/partition/inheritance.h): making and cutting links, and
// passing changes of a table on to its children. One thread.
#ifndef DBASPOT_COMMANDS_PARTITION_INHERITANCE_DDL_H
#define DBASPOT_COMMANDS_PARTITION_INHERITANCE_DDL_H

#include "catalog/partition/inheritance.h"
#include "commands/partition/partition_ddl.h"

// --- child_create.c ------------------------------------------------------------------------------

/* What a new table gets from its parents. */
typedef struct Heritage {
    Tables parents;
    StrList unsettled; /* columns for which the parents have different defaults */
} Heritage;

/* Locks the parents, and gives the empty draft their columns and checks. */
Status ddl_inherit_definition(Ddl *d, const AstCreateTable *ast, TableDraft *draft, Heritage *out);
/* Merges the table's own definition of a column into the inherited one. `has_default` tells DEFAULT
 * NULL from none. */
Status ddl_merge_own_column(Ddl *d, Heritage *heritage, Column *inherited, const Column *own,
                            bool has_default);
/* Links the table, which is in the catalog now, to its parents. */
Status ddl_link_new_child(Ddl *d, const Heritage *heritage, Oid table);

// --- child_link.c --------------------------------------------------------------------------------

/* Finds and locks a table that the role owns and that may get `child` as a child. */
Status ddl_open_parent(Ddl *d, const AstTableRef *ref, const Object *child, const Table **out);
Status ddl_link_child(Ddl *d, const Table *parent, const Object *child);
/* ALTER TABLE … INHERIT and NO INHERIT. */
Status ddl_add_parent(Ddl *d, Oid table, const AstTableRef *ref);
Status ddl_drop_parent(Ddl *d, Oid table, const AstTableRef *ref);
/* Appends the table's children, locked, and permits the statement to change them. */
Status ddl_open_children(Ddl *d, Oid table, TableLock lock, OidList *out);
/* The same for all its descendants, each once. */
Status ddl_open_descendants(Ddl *d, Oid table, TableLock lock, OidList *out);
/* 42804 or 42P21 unless the child's column has the type and collation of the parent's. */
Status ddl_check_child_column(Ddl *d, const Table *child, const Column *own, const Column *wanted);
/* 42804 or 42P17 unless the child's column of that name is as much NOT NULL as the parent's. */
Status ddl_check_child_not_null(Ddl *d, const Table *parent, const Column *wanted,
                                const Table *child);
/* The same for each check of the parent. A partition gets those that it lacks. */
Status ddl_check_child_checks(Ddl *d, const Table *parent, const Table *child, bool is_partition);
/* 42P17 if the two have the same foreign key, and only one enforces it. In inherit.c. */
Status ddl_check_partition_foreign_keys(Ddl *d, const Table *parent, const Table *partition);
bool ddl_same_check(Ddl *d, const Table *a, Str a_sql, const Table *b, Str b_sql);
/* 42P17 unless the child's check, which has the same condition, can stand for the parent's. */
Status ddl_check_child_check(Ddl *d, const Table *child, const CheckConstraint *own,
                             const CheckConstraint *wanted);

// --- child_alter.c -------------------------------------------------------------------------------

/* True if the table has parents or children. */
bool ddl_is_in_family(Ddl *d, Oid table);
/* Whether dropping the column from `top` drops it from `table`: itself, a partition or an heir. */
bool ddl_loses_column_with(Ddl *d, const Table *table, const Table *top, Str name);
/* These run the command on such a table and, where it is inherited, on its descendants. */
Status ddl_alter_family(Ddl *d, Oid table, const AstAlterCommand *command, bool only,
                        AlterAction action);
Status ddl_rename_family(Ddl *d, const Table *table, const AstRename *ast,
                         Status (*rename_one)(Ddl *d, const AstRename *ast));

#endif
