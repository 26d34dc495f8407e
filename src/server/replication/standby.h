// SPDX-License-Identifier: Apache-2.0
//
// A standby: a server whose node is a replica of the one in the setting `standby_of`. A thread
// applies the primary's commits, reconnects after errors, and promotes the node on request. Without
// that setting a standby follows nobody.
#ifndef DBASPOT_SERVER_REPLICATION_STANDBY_H
#define DBASPOT_SERVER_REPLICATION_STANDBY_H

#include "server/loop.h"

typedef struct Standby Standby;

/* Before the node opens: copies the primary's database unless the directory already has one. */
Status standby_seed(Ctx *ctx, Server *server);
/* Fails if the directory cannot follow this primary. One that was a standby or a restored backup
   before starts even while the primary is down. */
Status standby_start(Ctx *ctx, Server *server, Standby **out);
/* NULL allowed. */
void standby_stop(Standby *standby);

#endif
