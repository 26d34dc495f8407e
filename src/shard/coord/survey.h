// SPDX-License-Identifier: Apache-2.0
//
// The storage tiers and column files of the shards, for dbaspot.tiers and dbaspot.files.
// Any thread that may block.
#ifndef DBASPOT_SHARD_COORD_SURVEY_H
#define DBASPOT_SHARD_COORD_SURVEY_H

#include "shard/coord/coordinator.h"

/* See txn_manager_survey_shards. */
Status survey_shards(Ctx *ctx, Coordinator *self, Scope *scope, bool lists_files, U64Map *out);

#endif
