// SPDX-License-Identifier: Apache-2.0
//
// The table option order_by. Its columns precede those of the primary key in the key of each row,
// and the primary key becomes a separate index. A draft's key_ids never include them. One thread.
#ifndef DBASPOT_COMMANDS_TABLE_DECLARED_ORDER_H
#define DBASPOT_COMMANDS_TABLE_DECLARED_ORDER_H

#include "commands/ddl_int.h"

/* The column ids of the whole key, in the statement's scope; none for a hidden row id. Fails if a
   column of order_by cannot be in a key. */
Status declared_order_key(Ddl *d, const TableDraft *draft, const uint32_t **ids, uint32_t *count);
/* After a statement has set the option: tells the client if it has no effect. */
void declared_order_notify(Ddl *d, const Table *table);

#endif
