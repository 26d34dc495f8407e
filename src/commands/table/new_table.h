// SPDX-License-Identifier: Apache-2.0
//
// The step that CREATE TABLE, CREATE TABLE AS and CREATE MATERIALIZED VIEW share once their draft
// is sealed. It is implemented in table_build.c. One thread.
#ifndef DBASPOT_COMMANDS_TABLE_NEW_TABLE_H
#define DBASPOT_COMMANDS_TABLE_NEW_TABLE_H

#include "commands/ddl_int.h"

/* Adds the table to the catalog, locked until the transaction ends. */
Status ddl_put_new_table(Ddl *d, const Table *table);

#endif
