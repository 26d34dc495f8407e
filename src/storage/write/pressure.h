// SPDX-License-Identifier: Apache-2.0
//
// What a background writer needs to know to stay out of the way of other commits.
// Any thread.
#ifndef DBASPOT_STORAGE_WRITE_PRESSURE_H
#define DBASPOT_STORAGE_WRITE_PRESSURE_H

#include "storage/storage.h"

/* A write set of this size is installed in constant time, as a generation of its own. */
size_t storage_own_generation_bytes(const StorageView *view);
/* Waits while flushes are so far behind that more writes would soon throttle all commits. */
Status storage_yield_to_flush(Ctx *ctx, const StorageView *view);

#endif
