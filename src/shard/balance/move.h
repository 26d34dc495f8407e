// SPDX-License-Identifier: Apache-2.0
//
// One move: a run of a relation's shards is replaced by others over the same slots, which covers
// moving, splitting and merging. The mover's thread.
#ifndef DBASPOT_SHARD_BALANCE_MOVE_H
#define DBASPOT_SHARD_BALANCE_MOVE_H

#include "shard/balance/step.h"

typedef struct MovePlan {
    RelationId relation;
    const ShardMap *map;
    uint32_t first, count; /* the sources, in `map` */
    Shard *targets;        /* their pieces are chosen by the move */
    uint32_t targets_count;
} MovePlan;

Status move_run(Ctx *ctx, Scope *scope, Coordinator *coordinator, const MovePlan *plan);
/* Drops the copies of a move that failed, under this leader or an earlier one. */
Status move_clean_up(Ctx *ctx, Scope *scope, Coordinator *coordinator);
/* Any thread, while it counts in `erasures_count`: until no move has copies. */
Status move_await_none(Ctx *ctx, Coordinator *coordinator);

/* convert.c: shards one table of the home group, if any needs it. */
Status convert_next(Ctx *ctx, Scope *scope, Coordinator *coordinator);
/* Drops a relation that was being filled, unless a transaction still holds it. */
Status convert_clean_up(Ctx *ctx, Scope *scope, Coordinator *coordinator, RelationId relation);

#endif
