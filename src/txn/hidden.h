// SPDX-License-Identifier: Apache-2.0
//
// A transaction has one version of each key: its own write hides the snapshot's. Normally the write
// removed that version's index entries. It did not if the key was reinserted after a concurrent
// delete, or if an optimistic write has lost to a commit that a later snapshot includes. The table
// and its indexes then disagree for this transaction, so reads through them fail with 40001.
#ifndef DBASPOT_TXN_HIDDEN_H
#define DBASPOT_TXN_HIDDEN_H

#include "storage/storage.h"
#include "txn/txn.h"

typedef struct HiddenVersions {
    uint64_t reinserted, lost; /* sets of relation_bit */
    Timestamp checked_ts;      /* `lost` accounts for the commits up to here */
} HiddenVersions;

/* Whether the snapshot, without the transaction's writes, has a row with the key. */
Status txn_sees_key(Ctx *ctx, Txn *txn, const KeyPlace *at, bool *out);
/* After inserting a key whose newest version is a deletion that the snapshot does not see. */
Status hidden_note_reinsert(Ctx *ctx, Txn *txn, const KeyPlace *at);
/* Sets `hidden` in the transaction's snapshot, which has a view. */
Status hidden_refresh(Ctx *ctx, Txn *txn);
Status hidden_failure(Ctx *ctx);

static inline Status hidden_check(Ctx *ctx, const Snapshot *snapshot, uint64_t relations)
{
    return snapshot->hidden & relations ? hidden_failure(ctx) : OK;
}

#endif
