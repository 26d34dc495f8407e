// SPDX-License-Identifier: Apache-2.0
//
// The parts of ALTER TABLE. Its steps change only the catalog, and each sees what earlier ones did.
// The rows follow once, in alter_finish. Until then the tables under change must not be read. One
// thread.
#ifndef DBASPOT_EXEC_DDL_ALTER_INT_H
#define DBASPOT_EXEC_DDL_ALTER_INT_H

#include "commands/ddl_int.h"

/* The table as it is now. */
const Table *alter_table_now(const Ddl *d, Oid table);
/* Seals the draft and puts it into the catalog. */
Status alter_put(Ddl *d, TableDraft *draft, bool new_schema);

/* A column whose values are computed from the old row. */
typedef struct Conversion {
    uint32_t column_id;
    Expr *value;             /* bound over TableChange.before */
    const AstColumnDef *ast; /* the new type as written; NULL for an added column */
    Column typed;            /* the new type, domain and collation */
    bool keeps_bytes;        /* each stored value is already the new one */
} Conversion;

/* What the steps leave for alter_finish. Indexes to build and constraints to validate are found by
   comparing the table with `before`. */
typedef struct TableChange {
    const Table *before; /* describes the stored rows */
    bool rewrites;
    ARRAY(Conversion) conversions;
} TableChange;

/* The changes of one statement to a table and its partitions. */
typedef struct Alteration {
    ARRAY(TableChange *) tables;
} Alteration;

/* alter_rows.c */
/* Returns false if an alteration is open already; then its owner finishes it. */
bool alter_begin(Ddl *d);
/* Rewrites the tables, builds their indexes and validates their constraints, in that order. */
Status alter_finish(Ddl *d);
/* REQUIRES: an open alteration. The first call for a table must precede its first change. */
TableChange *alter_change(Ddl *d, Oid table);
bool alter_is_pending(const Ddl *d, Oid table);
/* Whether some table's definition no longer describes its stored rows. */
bool alter_any_rewrite(const Ddl *d);
/* The latest conversion to a new type of that column; NULL if there is none. */
const Conversion *alter_retyped(const TableChange *change, uint32_t column_id);
/* Whether a stored expression over the old table reads a column that gets a new type. */
Status alter_reads_retyped(Ddl *d, const TableChange *change, Str sql, SqlType type, bool *out);

/* alter_column.c */
Status alter_add_column(Ddl *d, Oid table, const AstAlterCommand *command);
Status alter_drop_column(Ddl *d, Oid table, const AstAlterCommand *command);
Status alter_set_default(Ddl *d, Oid table, const AstAlterCommand *command);
Status alter_put_view_default(Ddl *d, Oid view, uint32_t column_id, Str sql);
Status alter_set_not_null(Ddl *d, Oid table, const AstAlterCommand *command);
Status alter_drop_not_null(Ddl *d, Oid table, const AstAlterCommand *command);
Status alter_identity(Ddl *d, Oid table, const AstAlterCommand *command);
/* alter_marks.c */
Status alter_drop_expression(Ddl *d, Oid table, const AstAlterCommand *command);
Status alter_constraint_timing(Ddl *d, Oid table, const AstConstraint *ast);
Status alter_column_tuning(Ddl *d, Oid table, const AstAlterCommand *command);
Status alter_mark_index(Ddl *d, Oid table, const AstAlterCommand *command);
/* alter_type.c */
/* Binds the conversion, before any step has changed the table. */
Status alter_prepare_type(Ddl *d, Oid table, const AstAlterCommand *command);
Status alter_column_type(Ddl *d, Oid table, const AstAlterCommand *command);
/* After the last new type: defines again the checks, indexes and foreign keys over them. */
Status alter_rebind_dependents(Ddl *d, TableChange *change);
/* alter_constraint.c */
Status alter_add_constraint(Ddl *d, Oid table, const AstConstraint *ast, Str column);
Status alter_drop_constraint(Ddl *d, Oid table, const AstAlterCommand *command);
Status alter_validate_constraint(Ddl *d, Oid table, const AstAlterCommand *command);
/* Drops the primary key's index; the rows get hidden ids. */
Status alter_drop_clustering(Ddl *d, Oid table, const Index *index);

/* Forgets what ANALYZE found out about a column. */
void alter_forget_statistics(Ddl *d, TableDraft *draft, uint32_t column_id);
/* True if a stored expression over the table reads the column. */
Status alter_expr_reads(Ddl *d, const Table *table, Str sql, SqlType type, uint32_t column_id,
                        bool *out);
/* The same for an index: its columns, expressions, predicate. */
Status alter_index_reads(Ddl *d, const Table *table, const Index *index, uint32_t column_id,
                         bool *out);

#endif
