// SPDX-License-Identifier: Apache-2.0
//
// Queries on foreign servers. A local transaction has one connection and one read-only REPEATABLE
// READ transaction for each connection string, so all its scans see one remote snapshot. Each scan
// is a cursor in that transaction. Any thread; one at a time for each cursor.
#ifndef DBASPOT_FOREIGN_REMOTE_H
#define DBASPOT_FOREIGN_REMOTE_H

#include "foreign/connection.h"

typedef struct RemoteTransactions RemoteTransactions;
typedef struct RemoteCursor RemoteCursor;

/* An empty set. Its transactions end with `scope`, or with their last cursor if that is later. */
RemoteTransactions *remote_transactions_new(Scope *scope);
/* Ends them earlier; later scans begin new ones. REQUIRES: no scan is being opened. */
void remote_transactions_end(RemoteTransactions *all);

/* Runs a SELECT in the transaction of `options->session`, or outside one on a connection of its
   own. The cursor ends with `scope`. */
Status remote_cursor_open(Ctx *ctx, Scope *scope, const ConnectionOptions *options,
                          const char *query, RemoteCursor **out);
/* The texts of the next row, without a pointer for NULL, and valid until the next call. *out is
   NULL at the end. E_PROTOCOL_VIOLATION if the row has fewer than `columns_count`. */
Status remote_cursor_next(Ctx *ctx, RemoteCursor *self, uint32_t columns_count, const Str **out);

#endif
