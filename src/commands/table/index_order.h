// SPDX-License-Identifier: Apache-2.0
//
// Decides which ICU collation orders each column of an index. The choice is stored with the index,
// so its entries stay readable whatever happens to the column's collation. One thread.
#ifndef DBASPOT_COMMANDS_TABLE_INDEX_ORDER_H
#define DBASPOT_COMMANDS_TABLE_INDEX_ORDER_H

#include "commands/ddl_int.h"

/* Gives the index new columns with today's collations. True if its entries must be made anew. */
bool ddl_settle_index_order(Ddl *d, const Table *table, Index *index);
/* A deferrable primary key may hold duplicates, and equal values of a nondeterministic collation
   differ in their bytes. Neither can order the rows. */
bool ddl_key_can_cluster(Ddl *d, const TableDraft *draft, const IndexSpec *key);
/* Refuses a table or index that would compare values of a nondeterministic collation as bytes. */
Status ddl_check_nondeterministic(Ddl *d, const Object *object);

#endif
