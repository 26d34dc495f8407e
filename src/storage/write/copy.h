// SPDX-License-Identifier: Apache-2.0
//
// Copies between write sets, so that another thread can read a transaction's writes while it goes
// on. For query fragments at shards. Implemented in writeset.c.
#ifndef DBASPOT_STORAGE_WRITE_COPY_H
#define DBASPOT_STORAGE_WRITE_COPY_H

#include "storage/write/writeset.h"

/* Adds the rows and deletions that `from` had in the relation at the mark. */
Status writeset_copy_relation(Ctx *ctx, WriteSet *to, const WriteSet *from, RelationId relation,
                              WriteMark mark);

#endif
