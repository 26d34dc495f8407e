// SPDX-License-Identifier: Apache-2.0
//
// Foreign keys as objects, for the statements that make, change and drop them. See foreign_key.c;
// one thread.
#ifndef DBASPOT_EXEC_DDL_FOREIGN_KEY_H
#define DBASPOT_EXEC_DDL_FOREIGN_KEY_H

#include "commands/ddl_int.h"

/* FOREIGN KEY (…) REFERENCES …, or a column's REFERENCES. No rows are checked; without `has_rows`
   the key is valid even if it says NOT VALID. */
Status ddl_add_foreign_key(Ddl *d, Oid table, const AstConstraint *ast, Str column, bool has_rows);
/* 42804 unless each column can be compared with the one that it references. */
Status ddl_check_foreign_key_types(Ddl *d, const Table *table, const ForeignKey *key);
/* 23503 if a row has no match. */
Status ddl_validate_foreign_key(Ddl *d, const Table *table, const ForeignKey *key);
/* The same for only those rows that reference `detached`, which has left the referenced table. */
Status ddl_check_detached_references(Ddl *d, const Table *table, const ForeignKey *key,
                                     const Table *detached);
/* Puts a changed one back into its table. */
Status ddl_put_foreign_key(Ddl *d, Oid table, const ForeignKey *key);
Status ddl_drop_foreign_key(Ddl *d, Oid table, Oid key);
/* Before a table goes: those that it references no longer list it. */
Status ddl_forget_references(Ddl *d, const Table *table);
/* By name; NULL if there is none. */
const ForeignKey *ddl_find_foreign_key(const Table *table, Str name);

#endif
