// SPDX-License-Identifier: Apache-2.0
//
// Reuse of a write set by another transaction, which saves four allocations. The transaction layer
// calls it when a transaction ends. Implemented in writeset.c.
#ifndef DBASPOT_STORAGE_WRITE_RECYCLE_H
#define DBASPOT_STORAGE_WRITE_RECYCLE_H

#include "storage/write/writeset.h"

/* Makes the set like a new one that already has its first blocks, about 10 kB. Returns false, and
   changes nothing, if the set has to be freed instead. */
bool writeset_recycle(WriteSet *set);

#endif
