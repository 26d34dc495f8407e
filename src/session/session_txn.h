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
    bool read_only;
    /* As they were when it was made; NULL: not changed since, or an inner one has them. */
    Settings *settings;
    Settings *settings_after;
};

#define CHOICE_READ_UNCOMMITTED 3 /* among the values of transaction_isolation */

/* As in PostgreSQL, a setting of the user's own that goes is empty from then on, not unknown. */
void session_keep_custom_names(const Settings *from, Settings *to);

#endif
