// SPDX-License-Identifier: Apache-2.0
//
// What VACUUM does for the whole storage, after it has moved its tables to tier 5. The work is
// done by the flusher and the merger (storage_reclaim.c), and the caller waits for it. Any thread.
#ifndef DBASPOT_STORAGE_COMPACTION_STORAGE_VACUUM_H
#define DBASPOT_STORAGE_COMPACTION_STORAGE_VACUUM_H

#include "storage/storage.h"

/* A checkpoint. Then waits until tier 3 has returned the space of deleted rows that no snapshot
   sees, also where there are too few for background work. */
Status storage_vacuum(Ctx *ctx, Storage *storage);

#endif
