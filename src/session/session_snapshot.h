// SPDX-License-Identifier: Apache-2.0
//
// Exported snapshots, with which parallel pg_dump workers read one consistent state. Private to
// this layer; one thread at a time.
#ifndef DBASPOT_SESSION_SESSION_SNAPSHOT_H
#define DBASPOT_SESSION_SESSION_SNAPSHOT_H

#include "session/session.h"

const char *session_snapshot_name(Scope *scope, const Txn *txn);
/* SET TRANSACTION SNAPSHOT. The transaction becomes read-only. */
Status session_import_snapshot(Session *session, Str identifier);

#endif
