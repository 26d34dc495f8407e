// SPDX-License-Identifier: Apache-2.0
//
// How a publication's state advances: a snapshot is added, and old ones expire. The state that is
// changed is a working copy, whose arrays are replaced and never written. One thread at a time.
#ifndef DBASPOT_ICEBERG_HISTORY_H
#define DBASPOT_ICEBERG_HISTORY_H

#include "features/iceberg/collect.h"

/* Adds one or two snapshots with spec->version and writes their files, unless readers would see no
   difference. REQUIRES: state->version is spec->version, and spec->known are the state's files. */
Status history_add_snapshot(Ctx *ctx, const CollectSpec *spec, PublishedState *state,
                            bool *is_added);
/* When the oldest snapshot was replaced; INT64_MAX if it is the only one. */
int64_t history_replaced_us(const PublishedState *state);
/* Forgets the snapshots that were replaced at or before that time, and the files that only they
   need. False if there are none. */
bool history_expire(Scope *scope, PublishedState *state, int64_t replaced_us);

#endif
