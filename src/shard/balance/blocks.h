// SPDX-License-Identifier: Apache-2.0
//
// The relations whose moves have been set aside, so that the others go on: a transaction keeps the
// lock that the switch needs, or the move has failed. Thread-safe.
#ifndef DBASPOT_SHARD_BALANCE_BLOCKS_H
#define DBASPOT_SHARD_BALANCE_BLOCKS_H

#include "shard/coord/coordinator.h"
#include "txn/lock.h"

typedef struct Blocks Blocks;

/* A transaction that holds a lock in the way of a switch. The tag has no key. */
typedef struct Blocker {
    LockTag tag;
    uint8_t mode; /* that the switch needs */
    LockOwnerName owner;
} Blocker;

/* It lives as long as the coordinator. */
Blocks *blocks_new(Coordinator *coordinator);
/* These two tell the log and dbaspot.problems. */
void blocks_add(Blocks *self, RelationId relation, const Blocker *blocker);
void blocks_add_failure(Blocks *self, RelationId relation, const Error *error);
/* Forgets the blockers that have ended. True: one has, or a failed move is due again. */
bool blocks_expire(Blocks *self);
/* A move of the relation has succeeded. */
void blocks_remove(Blocks *self, RelationId relation);
/* *pid, unless NULL, gets the blocker's session; 0: it has none. */
bool blocks_has(Blocks *self, RelationId relation, int32_t *pid);

#endif
