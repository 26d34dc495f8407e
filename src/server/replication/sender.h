// SPDX-License-Identifier: Apache-2.0
//
// The server's side of the replication protocol, for connections with `is_replication`. Called on
// the connection's loop.
#ifndef DBASPOT_SERVER_REPLICATION_SENDER_H
#define DBASPOT_SERVER_REPLICATION_SENDER_H

#include "server/conn.h"
#include "server/replication/protocol.h"

/* Handles a message of an idle connection. A command runs in phase CONN_POOL and ends like a simple
   query; session_cancel ends it and the connection. */
void sender_handle_message(Conn *conn, char type, Str payload);
/* The server stops. True: the connection is a standby's, and ends once that has the last commit. */
bool sender_shutdown(Conn *conn);
bool sender_is_draining(const Conn *conn);
/* Before the session closes. REQUIRES: the connection is not busy. */
void sender_close(Conn *conn);

#endif
