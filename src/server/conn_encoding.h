// SPDX-License-Identifier: Apache-2.0
//
// Conversion of protocol messages from and to client_encoding. Messages are built in UTF-8 and
// then rewritten, so that UTF-8 clients pay one comparison. Called by the thread that owns `out`.
#ifndef DBASPOT_SERVER_CONN_ENCODING_H
#define DBASPOT_SERVER_CONN_ENCODING_H

#include "server/conn.h"

/* Converts a statement to UTF-8, using `buffer` if needed. An error goes to the session. */
Status conn_decode_text(Conn *conn, Str *text, StrBuf *buffer);
/* Rewrites the last message, at `start` of `out`: a RowDescription, or one of strings only. */
void conn_encode_message(Conn *conn, size_t start);
/* Rewrites the batch's DataRow messages, from `start` on; on error those from the bad row on are
 * removed. */
Status conn_encode_rows(Ctx *ctx, Conn *conn, size_t start, const Batch *batch);

#endif
