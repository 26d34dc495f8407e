// SPDX-License-Identifier: Apache-2.0
//
// What the executor counts per plan node for EXPLAIN ANALYZE, indexed by Plan.node_id. Workers add
// to the atomics; the printer reads them when the statement has ended.
#ifndef DBASPOT_SQL_PLAN_COUNTERS_H
#define DBASPOT_SQL_PLAN_COUNTERS_H

#include "storage/table/table.h"

typedef enum DeviceUse { DEVICE_UNUSED, DEVICE_USED, DEVICE_FAILED } DeviceUse;

typedef struct ExecCounter {
    _Atomic uint64_t rows, batches, loops;
    _Atomic uint64_t own_ns; /* of all threads, at this node */
    uint64_t ns;             /* elapsed, with what is below; known at the end */
    _Atomic(struct ExecCounter *) above;
    TierCounts tiers;               /* of a scan: rows that it read, before its filters */
    _Atomic uint64_t spilled_bytes; /* written to temporary files */
    _Atomic uint64_t remote_ns;     /* in a fragment: as `ns`, on the slowest data node */
    _Atomic uint64_t sent_bytes, received_bytes; /* of a gather, as are these: */
    _Atomic uint64_t exchanged_bytes;            /* directly between data nodes */
    _Atomic uint32_t nodes, shards;              /* 0: it ran on the coordinator */
    _Atomic uint8_t device;                      /* a DeviceUse */
} ExecCounter;

typedef struct ExecCounters {
    uint32_t count;
    ExecCounter *nodes;
    bool is_forecast; /* nothing has run, and only `device` is set */
} ExecCounters;

#endif
