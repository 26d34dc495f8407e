// SPDX-License-Identifier: Apache-2.0
//
// CREATE OR REPLACE TABLE: dropping the table that has the name, with the checks of DROP TABLE.
// One thread.
#ifndef DBASPOT_COMMANDS_TABLE_REPLACE_TABLE_H
#define DBASPOT_COMMANDS_TABLE_REPLACE_TABLE_H

#include "commands/ddl_int.h"

/* Does nothing if the schema has no relation of that name. */
Status ddl_drop_replaced(Ddl *d, Oid schema, Str name);
/* For a table whose query may read the one that it replaces. Locks that one, and returns the name
   under which to create and fill the new table. */
Status ddl_begin_replace(Ddl *d, Oid schema, Str name, Str *out);
/* Drops the old table, and gives the new one its name. */
Status ddl_finish_replace(Ddl *d, Oid table, Str name);

#endif
