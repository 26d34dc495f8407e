// SPDX-License-Identifier: Apache-2.0
//
// The statements that keep a foreign key, as SQL text over the tables' present names: they are
// planned like any other, so that indexes, hash joins and spilling serve them. Any thread.
#ifndef DBASPOT_EXEC_REFERENTIAL_FOREIGN_KEY_SQL_H
#define DBASPOT_EXEC_REFERENTIAL_FOREIGN_KEY_SQL_H

#include "catalog/catalog.h"

/* `keys`: the parameters $1 … $n, an array for each column of the key. Its type is the
   referenced column's, except that new references have that of the referencing column. */
typedef enum ForeignKeyStatement {
    FOREIGN_KEY_VALIDATE,  /* a row's referencing columns that have no match; no parameters */
    FOREIGN_KEY_ORPHANS,   /* one of the keys that is referenced but does not exist */
    FOREIGN_KEY_MIXED,     /* a row's referencing columns of which only some are NULL; any keys */
    FOREIGN_KEY_USERS,     /* one of the keys that is referenced */
    FOREIGN_KEY_UNCOVERED, /* one of the keys, in whose period a reference now has a gap */
    FOREIGN_KEY_DELETE,    /* deletes the rows that reference the keys */
    FOREIGN_KEY_NULLIFY,   /* sets their columns NULL; after a deletion those named by it */
    FOREIGN_KEY_DEFAULT,   /* or to their defaults */
    FOREIGN_KEY_FOLLOW,    /* gives them the new keys $n+1 … $2n */
} ForeignKeyStatement;

typedef struct ForeignKeyTables {
    const Catalog *catalog;
    const Table *table;      /* that references */
    const Table *referenced; /* may be the same */
    const Table *detached;   /* a validation takes only the references to its rows; may be NULL */
    bool of_one_writer;      /* a search takes only the referencing rows whose xmin is $n+1 */
    bool lists_rows; /* a search returns a key for each referencing row, and then its ctid */
} ForeignKeyTables;

/* The text lies in `scope`. `deleted`: the keys' rows were deleted, not updated. */
Str foreign_key_sql(Scope *scope, const ForeignKeyTables *tables, const ForeignKey *key,
                    ForeignKeyStatement kind, bool deleted);
/* The column of an id. */
const Column *foreign_key_column(const Table *table, uint32_t column_id);
/* "(a, b)": names of columns. */
void foreign_key_names(StrBuf *out, const Table *table, const uint32_t *columns, uint32_t count);
/* The types are equal or of one B-tree operator family. */
bool foreign_key_compares_directly(Oid own, Oid referenced);
/* A referencing value is cast to the referenced type before it is compared. */
bool foreign_key_converts(Oid own, Oid referenced);
/* The types can be compared, but not by the referenced index's own operators, as PostgreSQL
 * demands. */
bool foreign_key_is_lax(Oid own, Oid referenced);
/* There are no arrays of arrays, so the statements of such a key take a single key, not arrays. */
bool foreign_key_has_array(const Table *table, const ForeignKey *key);

#endif
