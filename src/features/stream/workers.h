// SPDX-License-Identifier: Apache-2.0
//
// A thread for each enabled subscription, on a server that accepts writes.
// The thread of the job "subscriptions".
#ifndef DBASPOT_STREAM_WORKERS_H
#define DBASPOT_STREAM_WORKERS_H

#include "session/session.h"

typedef struct SubscriptionWorkers SubscriptionWorkers;

SubscriptionWorkers *workers_new(Scope *scope, Node *node);
/* Starts and stops them as the catalog says; returns how many subscriptions there are. */
uint32_t workers_supervise(SubscriptionWorkers *self);
void workers_stop(SubscriptionWorkers *self);

#endif
