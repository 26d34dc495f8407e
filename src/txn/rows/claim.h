// SPDX-License-Identifier: Apache-2.0
//
// Claims make the uncommitted entries of an exclusion constraint known to other transactions, which
// cannot read them. A claim is a lock whose key holds the entry. Entries with the same values in
// the equality columns form a group, and a new claim is compared with the earlier ones of its
// group. A transaction with many claims locks whole groups instead. The transaction's thread.
#ifndef DBASPOT_TXN_ROWS_CLAIM_H
#define DBASPOT_TXN_ROWS_CLAIM_H

#include "txn/txn.h"

typedef struct EntryClaim {
    KeyPlace group; /* no entry of the index has this key */
    Str entry;      /* empty: any two entries of the group conflict */
    /* Whether another transaction's entry conflicts with this one. */
    Status (*conflicts)(void *arg, Str other, bool *out);
    void *arg;
} EntryClaim;

/* Takes the claim, and waits for the transactions that have claimed conflicting entries. */
Status txn_claim_entry(Ctx *ctx, Scope *scope, Txn *txn, const EntryClaim *claim,
                       TxnVerdict *verdict);

#endif
