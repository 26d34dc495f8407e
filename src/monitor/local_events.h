// SPDX-License-Identifier: Apache-2.0
//
// The backups and crashes of a server outside a cluster, in a file of its data directory. They are
// not committed, so a standby has its own, and taking a backup does not change the database.
// Any thread.
#ifndef DBASPOT_MONITOR_LOCAL_EVENTS_H
#define DBASPOT_MONITOR_LOCAL_EVENTS_H

#include "monitor/events.h"
#include "os/file.h"

#define LOCAL_EVENTS_FILE "events"

/* A failed backup is an EVENT_PROBLEM whose message begins so, in a cluster too. */
#define BACKUP_FAILURE_PREFIX "a backup failed: "

typedef void (*EventVisitor)(void *arg, const ClusterEvent *event);

/* Durably adds the event, and drops the oldest ones if there are too many. */
Status local_events_add(Ctx *ctx, Files *files, const char *dir, const ClusterEvent *event);
/* Reads the file, if there is one, through `from`, and atomically replaces it through `to`. That
   encrypts it with the newest key of `to`. */
Status local_events_rewrite(Ctx *ctx, Files *from, Files *to, const char *dir);
/* Visits them, oldest first, with their texts in `scope`. An unreadable file has none. */
void local_events_each(Scope *scope, Files *files, const char *dir, EventVisitor visit, void *arg);

#endif
