// SPDX-License-Identifier: Apache-2.0
//
// A wal2json slot has every table of its database, but only published tables are journalled. So the
// database has the hidden publication SLOTS_PUBLICATION for as long as it has such a slot.
// These functions block.
#ifndef DBASPOT_STREAM_ALL_TABLES_H
#define DBASPOT_STREAM_ALL_TABLES_H

#include "session/session.h"

/* Creates the publication if there is none, which waits for the open writers. After a success, it
   stays at least until all_tables_end, by when the caller has created its slot. */
Status all_tables_begin(Ctx *ctx, Session *session, Oid *publication);
void all_tables_end(Node *node);
/* Drops those that no slot needs. `catalog` sees all databases. */
Status all_tables_drop_unused(Ctx *ctx, Scope *scope, Node *node, const Catalog *catalog);
/* 55000 if somebody has dropped or restricted the publication, so that changes may be missing. */
Status all_tables_check(Ctx *ctx, const Catalog *catalog, Oid publication);

#endif
