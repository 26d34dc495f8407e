// SPDX-License-Identifier: Apache-2.0
//
// Cursors and named portals of a transaction that a follower coordinates. Their rows are computed
// at once and also kept in encoded form, so that they can go along when the transaction moves to
// the leader. A routine's cursors stay only if they end with it. The session's thread.
#ifndef DBASPOT_SESSION_ROUTE_CURSORS_H
#define DBASPOT_SESSION_ROUTE_CURSORS_H

#include "base/bytes.h"
#include "session/session_int.h"

/* True if nobody can tell that the query's rows were computed before they were fetched. */
bool cursors_suit_plan(const PlannedStatement *plan);
/* Before the first row of a cursor or portal on a follower. */
void cursors_make_portable(Portal *portal);
/* STATUS_MOVE if the session's cursors have grown too large to go along. */
Status cursors_pack_rows(Session *session, Ctx *ctx, Portal *portal, const Batch *batch);
/* A row's error belongs to the FETCH that reaches it, so the leader declares that cursor again. */
Status cursors_defer_error(Session *session, Status outcome);
/* True if no portal with a name ties the session to this node. */
bool cursors_are_portable(const Session *session);

/* Whether it is a FETCH or CLOSE of a cursor that the innermost routine has opened. Whatever is
   undone and run again then includes all uses of that cursor, or none. */
bool cursors_is_own(const Session *session, const AstNode *ast);
/* When that routine ends. Its statement moves to the leader if it leaves one open. */
Status cursors_settle_own(Session *session, Status outcome);

/* REQUIRES: cursors_are_portable. The savepoints are imported first. */
void cursors_export(const Session *session, StrBuf *out);
void cursors_import(Session *session, ByteReader *reader);
/* Before a cursor's rows are read. A node that only passes them on may not know their types. */
Status cursors_unpack_rows(Session *session, Ctx *ctx, Portal *portal);

#endif
