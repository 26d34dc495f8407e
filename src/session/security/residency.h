// SPDX-License-Identifier: Apache-2.0
//
// Tenants' regions, applied to copies of their rows: what a receiver may be sent, and what a node
// may serve. A receiver states its region in the setting replication.region. The session's thread.
#ifndef DBASPOT_SESSION_SECURITY_RESIDENCY_H
#define DBASPOT_SESSION_SECURITY_RESIDENCY_H

#include "catalog/catalog.h"
#include "session/session.h"

/* Empty if the session's client has stated none. */
Str residency_receiver(const Session *session);

/* These two use the newest catalog, which has every limit that was set before the rows were read.
   So call them after reading and before sending. 42501 if the receiver must not have the rows. */

/* For files and log, which hold all tenants. *passed_version starts at 0 and saves repeated work.
 */
Status residency_check_copy(Ctx *ctx, const Session *session, uint64_t *passed_version);
/* The same for a backup. A superuser on this machine is in the server's region unless it states
   another, and may state "any", since tenants with disjoint regions have none in common. */
Status residency_check_backup(Ctx *ctx, const Session *session, uint64_t *passed_version);
/* For changes of the session's database. */
Status residency_check_stream(Ctx *ctx, const Session *session);

/* 55000 if this node stores a table of the session's database outside the tenant's regions. */
Status residency_check_node(Ctx *ctx, const Session *session);
/* SessionHooks.check_standbys */
Status residency_check_standbys(void *arg, Ctx *ctx);

#endif
