// SPDX-License-Identifier: Apache-2.0
//
// LISTEN and NOTIFY. A transaction's commands take effect when it commits; notifications reach each
// listener's inbox in commit order and leave it once that commit is durable. In a cluster listeners
// and senders run on the leader. The session's thread, unless noted.
#ifndef DBASPOT_SESSION_NOTIFY_NOTIFY_H
#define DBASPOT_SESSION_NOTIFY_NOTIFY_H

#include "session/session.h"

typedef struct NotifyHub NotifyHub;

/* One per node; lives in `scope`. Thread-safe. */
NotifyHub *notify_hub_new(Scope *scope);
/* Records a command in the current transaction. */
Status notify_command(Session *session, const AstNotify *command);
bool notify_is_pending(const Session *session);
bool notify_is_listening(const Session *session);
/* txn_try_commit for a transaction with commands. `early`: synchronous_commit is off. */
Status notify_commit(Session *session, bool early, Timestamp *durable_ts);
/* 54000 if a listener has too much unread; 0A000 for PREPARE TRANSACTION. */
Status notify_check(Session *session, bool prepares);
/* After the commit is durable. */
void notify_wake_listeners(Session *session);
/* Forgets the transaction's commands. */
void notify_reset(Session *session);
void notify_close(Session *session);

typedef void (*NotifyReceiver)(void *arg, int32_t pid, Str channel, Str payload);

/* Passes on what has arrived, unless a transaction is open. The session's `wake` announces it. */
void notify_deliver(Session *session, NotifyReceiver receive, void *arg);

#endif
