// SPDX-License-Identifier: Apache-2.0
//
// Locks the rows of an UPDATE, DELETE or MERGE before they are written, and rechecks those that
// another transaction has changed. Rows are passed on in their order, and all before a row are
// written before its lock is waited for. One thread.
#ifndef DBASPOT_EXEC_MODIFY_ROW_CLAIM_H
#define DBASPOT_EXEC_MODIFY_ROW_CLAIM_H

#include "exec/modify/row_writer.h"

typedef struct RowClaims RowClaims;

typedef struct ClaimSink {
    Status (*write)(Worker *worker, void *arg, const Batch *rows);
    void *arg;
    RowWriter **writers; /* by clause of MERGE, else one */
    bool may_repeat;     /* `write` remembers nothing of rows that it has failed to write */
} ClaimSink;

/* NULL if the rows are to be locked as they are written, or later. */
RowClaims *row_claims_new(Worker *worker, const Plan *modify, const ClaimSink *sink);
Status row_claims_push(RowClaims *self, const Batch *in);

#endif
