// SPDX-License-Identifier: Apache-2.0
//
// The FunctionCall message, which drivers use for large objects. It runs as a simple query that
// calls the built-in function, so privileges, routing and logging are those of SQL. The
// connection's thread.
#ifndef DBASPOT_SERVER_FASTPATH_FASTPATH_H
#define DBASPOT_SERVER_FASTPATH_FASTPATH_H

#include "server/conn.h"

/* Writes the query for the message and sets conn->call_format. Errors go to the session's Ctx. */
Status fastpath_query(Conn *conn, WireReader *reader, StrBuf *out);
/* Appends the FunctionCallResponse for the query's row. */
Status fastpath_respond(Ctx *ctx, Conn *conn, const Batch *batch);

#endif
