// SPDX-License-Identifier: Apache-2.0
//
// Dropped relations within storage: when their rows may go, and how that survives a crash.
// Private to storage/; any thread.
#ifndef DBASPOT_STORAGE_COMPACTION_STORAGE_DROP_H
#define DBASPOT_STORAGE_COMPACTION_STORAGE_DROP_H

#include "storage/storage_int.h"

bool storage_is_dropped(Storage *storage, RelationId relation);
/* Bytes of dropped relations in a generation. */
size_t storage_dropped_bytes(Storage *storage, const DeltaGeneration *generation);
/* Makes those effective whose time has come; true if there are some to be recorded. */
bool storage_ripen_drops(Storage *storage);
/* Deletes their rows from tier 3, and says so in meta. */
Status storage_record_drops(Ctx *ctx, Storage *storage);
Status storage_read_drops(Ctx *ctx, Storage *storage);
/* Schedules the drops that a commit has in RELATION_DROPS, or that the replayed log has. */
void storage_commit_drops(Storage *storage, const WriteSet *set, Timestamp commit_ts);
void storage_replay_drops(Storage *storage);
/* Persists the pending drops up to `ts`, before the log that has them is trimmed. */
Status storage_save_drops(Ctx *ctx, Storage *storage, Timestamp ts);
bool storage_has_unripe_drops(Storage *storage);

#endif
