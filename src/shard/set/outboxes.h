// SPDX-License-Identifier: Apache-2.0
//
// The outboxes that this node's fragments offer, and pulling their chunks from any node.
// Thread-safe.
#ifndef DBASPOT_SHARD_SET_OUTBOXES_H
#define DBASPOT_SHARD_SET_OUTBOXES_H

#include "exec/fragment/fragment.h"
#include "shard/shard_int.h"

typedef struct Outboxes Outboxes;

Outboxes *outboxes_new(void);
void outboxes_free(Outboxes *outboxes);
/* Returns an id that is not 0, and that this node has never used. */
uint64_t outboxes_add(Outboxes *outboxes, FragmentOutbox *outbox);
/* Returns when nobody reads it any more. */
void outboxes_remove(Outboxes *outboxes, uint64_t id);
/* E_LEADER_CHANGED if the outbox or its node is gone, or if `*is_wanted` turns false. */
Status outboxes_pull(Ctx *ctx, ShardService *service, const ChunkAddress *chunk,
                     const _Atomic bool *is_wanted, StrBuf *out);

#endif
