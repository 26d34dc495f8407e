// SPDX-License-Identifier: Apache-2.0
//
// Commands on foreign servers. A local transaction has one connection and one REPEATABLE READ
// transaction for each connection string, so all its scans see one remote snapshot and its own
// writes. Each scan is a cursor in that transaction. Any thread; one at a time for each cursor.
#ifndef DBASPOT_FOREIGN_REMOTE_H
#define DBASPOT_FOREIGN_REMOTE_H

#include "foreign/connection.h"

typedef struct RemoteTransactions RemoteTransactions;
typedef struct RemoteCursor RemoteCursor;

/* An empty set. Its transactions end with `scope`, or with their last cursor if that is later. */
RemoteTransactions *remote_transactions_new(Scope *scope);
/* Rolls them back earlier; later scans begin new ones. REQUIRES: no scan is being opened. */
void remote_transactions_end(RemoteTransactions *all);

/* The functions from here to remote_write are for the session's thread. */

/* Counts what the local transaction has done on other servers. Work that has raised the count must
   not run again. `all` may be NULL. */
uint64_t remote_transactions_effects(const RemoteTransactions *all);
void remote_transactions_note_effect(RemoteTransactions *all);
/* Whether remote_transactions_commit has work, and so would block. `all` may be NULL. */
bool remote_transactions_have_writes(const RemoteTransactions *all);
/* Commits those that have written, one after the other. */
Status remote_transactions_commit(Ctx *ctx, RemoteTransactions *all);
/* From now on the local transaction has `depth` savepoints. With `undoes`, the writes since the one
   after those are undone. This does not block: the servers learn it with their next command. */
void remote_transactions_set_depth(RemoteTransactions *all, uint32_t depth, bool undoes);
/* Runs a command that changes at most one row, and that returns it. *out is as for
   remote_cursor_next, and lies in `scope`. */
Status remote_write(Ctx *ctx, Scope *scope, const ConnectionOptions *options, const char *command,
                    uint32_t columns_count, const Str **out);

/* Runs a SELECT in the transaction of `options->session`, or outside one on a connection of its
   own. The cursor ends with `scope`. */
Status remote_cursor_open(Ctx *ctx, Scope *scope, const ConnectionOptions *options,
                          const char *query, RemoteCursor **out);
/* The texts of the next row, without a pointer for NULL, and valid until the next call. *out is
   NULL at the end. E_PROTOCOL_VIOLATION if the row has fewer than `columns_count`. */
Status remote_cursor_next(Ctx *ctx, RemoteCursor *self, uint32_t columns_count, const Str **out);

#endif
