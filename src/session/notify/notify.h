// SPDX-License-Identifier: Apache-2.0
//
// The statements LISTEN, UNLISTEN and NOTIFY, over notify/hub.h. In a cluster, listeners and
// senders run on the leader. The session's thread.
#ifndef DBASPOT_SESSION_NOTIFY_NOTIFY_H
#define DBASPOT_SESSION_NOTIFY_NOTIFY_H

#include "notify/hub.h"
#include "session/session.h"

/* Records a command in the current transaction. */
Status notify_command(Session *session, const AstNotify *command);
/* Passes on what has arrived, unless a transaction is open. The session's `wake` announces it. */
void notify_deliver(Session *session, NotifyReceiver receive, void *arg);

#endif
