// SPDX-License-Identifier: Apache-2.0
//
// Applies pgoutput's messages through a session, with a prepared statement for each form of change.
// The subscription's thread.
#ifndef DBASPOT_STREAM_APPLY_H
#define DBASPOT_STREAM_APPLY_H

#include "features/stream/origins.h"

typedef struct Applier Applier;

Applier *applier_new(Scope *scope, OwnSession *own, Oid subscription, Origins *origins);
/* Any message but Begin and Commit, of the transaction with this final position. Errors are left in
   the session's context. REQUIRES: a transaction block is open. */
Status applier_apply(Applier *self, Str message, uint64_t final_lsn);

#endif
