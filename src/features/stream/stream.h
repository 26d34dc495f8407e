// SPDX-License-Identifier: Apache-2.0
//
// Logical replication as a feature: the commands of a connection with replication=database, slots,
// and subscriptions.
#ifndef DBASPOT_STREAM_STREAM_H
#define DBASPOT_STREAM_STREAM_H

#include "session/feature/feature.h"

extern Feature stream_feature;

/* Makes the session accept replication commands; 42501 unless its role has REPLICATION. */
Status session_allow_replication(Ctx *ctx, Session *session);
/* The size of the change journal in the whole cluster, as last measured. Any thread. */
uint64_t stream_journal_bytes(const Node *node);

#endif
