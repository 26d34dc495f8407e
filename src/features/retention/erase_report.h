// SPDX-License-Identifier: Apache-2.0
//
// The places that may hold what an erasure is to remove, as far as this node can know.
// Any thread that may block.
#ifndef DBASPOT_RETENTION_ERASE_REPORT_H
#define DBASPOT_RETENTION_ERASE_REPORT_H

#include "base/array.h"
#include "features/retention/retention.h"

typedef struct ErasePlace {
    const char *kind, *name, *detail;
    bool is_erased;
} ErasePlace;

typedef struct EraseReport {
    ARRAY(ErasePlace) places;
    bool is_finished; /* on all nodes */
    bool is_working;  /* some node is, and not held up */
} EraseReport;

/* For the request at `ts`; in `scope`. */
Status erase_report(Ctx *ctx, Scope *scope, Node *node, Timestamp ts, EraseReport *out);
/* Only the nodes and their backups, which takes no request to the object store. */
void erase_report_nodes(Scope *scope, Node *node, Timestamp ts, EraseReport *out);

#endif
