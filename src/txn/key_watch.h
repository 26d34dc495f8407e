// SPDX-License-Identifier: Apache-2.0
//
// Collects the keys that commits write into some relations, for a copy that is made beside the
// writers. A transaction manager has at most one watch. Thread-safe.
#ifndef DBASPOT_TXN_KEY_WATCH_H
#define DBASPOT_TXN_KEY_WATCH_H

#include "txn/txn.h"

/* `relations` must stay until the watch ends; a count of 0 ends it. */
void key_watch_set(TxnManager *manager, const RelationId *relations, uint32_t count);
/* Replaces `out` by (position in `relations`, key) of each write since the last call; a snapshot
   taken afterwards sees them. False: some are missing, after a bulk load or too many writes. */
bool key_watch_drain(TxnManager *manager, StrBuf *out);

#endif
