// SPDX-License-Identifier: Apache-2.0
//
// A copy of a branch's writes, on its way to a query fragment. The branch makes it for
// CALL_LEND_WRITES, and the fragment takes it when it starts on its own thread.
#ifndef DBASPOT_SHARD_SET_LENT_WRITES_H
#define DBASPOT_SHARD_SET_LENT_WRITES_H

#include "shard/set/participant.h"

/* Frees a copy that no fragment has taken. The branch's thread. */
void lent_writes_drop(Branch *branch);
/* The caller frees *out. Fails with 40001 if the branch has ended. Any thread. */
Status lent_writes_take(Ctx *ctx, Participant *participant, uint64_t id, WriteSet **out);

#endif
