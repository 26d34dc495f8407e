// SPDX-License-Identifier: Apache-2.0
//
// Measures what a tenant stores: rows, index entries, the state of incremental views, the versions
// of multi-writer tables, large objects, prepared transactions and definitions. Any thread.
#ifndef DBASPOT_MONITOR_STORAGE_USE_H
#define DBASPOT_MONITOR_STORAGE_USE_H

#include "monitor/activity.h"

typedef struct StorageUse {
    Oid tenant;
    _Atomic int64_t temporary_bytes; /* the sum of storage_use_temporary over its sessions */
    Mutex mutex;                     /* guards the rest */
    uint64_t catalog_version;
    int64_t definitions_bytes; /* in that version */
} StorageUse;

typedef struct StorageQuestion {
    bool asks_shards; /* which blocks; else their sizes are those of their last report */
    /* Small relations are read, to leave out deleted rows: storage reclaims those only much later,
       and the tenant cannot hasten that. */
    bool counts_rows;
} StorageQuestion;

Status storage_use_measure(Ctx *ctx, const MonitoredNode *node, StorageUse *use,
                           StorageQuestion question, int64_t *bytes);
/* The temporary tables of the handle's session. */
int64_t storage_use_temporary(const Catalog *catalog);

#endif
