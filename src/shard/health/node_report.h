// SPDX-License-Identifier: Apache-2.0
//
// What a node tells all others about itself, several times a second (cluster/report.h). It lets
// each node judge the cluster's health without a leader. Plain data.
#ifndef DBASPOT_SHARD_HEALTH_NODE_REPORT_H
#define DBASPOT_SHARD_HEALTH_NODE_REPORT_H

#include "cluster/report.h"
#include "os/resources.h"
#include "shard/balance/set_table.h"
#include "shard/health/notes.h"

typedef struct NodeReport {
    DiskSpace disk;
    int64_t unfit_ms;      /* for how long it has been unable to write; 0: it is able */
    Timestamp standby_ts;  /* the oldest slot of a standby; TIMESTAMP_MAX: none; 0: not known */
    uint64_t archive_hash; /* of the location of its log archive; 0: it has none */
    NodeSet cut_off;       /* live nodes that it cannot reach */
    uint32_t groups_count, notes_count;
    GroupState *groups;
    Note *notes;
} NodeReport;

/* Without `with_figures` it leaves out what changes all the time, and serves only to be compared.
 */
void node_report_encode(StrBuf *out, const NodeReport *report, bool with_figures);
/* False, and zeros, if it is malformed. */
bool node_report_decode(Scope *scope, Str encoded, NodeReport *out);

#endif
