// SPDX-License-Identifier: Apache-2.0
//
// Savepoints and transaction modes, as the files of a session share them. Private to this layer;
// the session's thread.
#ifndef DBASPOT_SESSION_SESSION_TXN_H
#define DBASPOT_SESSION_SESSION_TXN_H

#include "session/session.h"
#include "sql/sql.h"

typedef struct Savepoint Savepoint;
struct Savepoint {
    Savepoint *outer;
    Str name;
    TxnSavepoint mark;
    uint32_t depth; /* 1 for the outermost */
    bool read_only;
    /* As they were when it was made; NULL: not changed since, or an inner one has them. */
    Settings *settings;
    Settings *settings_after;
};

/* Fills in a new savepoint, apart from its name, and makes it the innermost. */
void session_push_savepoint(Session *session, Savepoint *savepoint);
/* Releases those inside it. NULL releases all. */
void session_set_savepoints(Session *session, Savepoint *innermost);
/* Undoes the writes to foreign tables since the savepoint. session_set_savepoints must follow. */
void session_undo_remote_writes(Session *session, Savepoint *savepoint);

#define CHOICE_READ_UNCOMMITTED 3 /* among the values of transaction_isolation */

/* As in PostgreSQL, a setting of the user's own that goes is empty from then on, not unknown. */
void session_keep_custom_names(const Settings *from, Settings *to);

#endif
