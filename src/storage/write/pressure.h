// SPDX-License-Identifier: Apache-2.0
//
// Lets a background writer stay out of the way of other commits.
// Any thread.
#ifndef DBASPOT_STORAGE_WRITE_PRESSURE_H
#define DBASPOT_STORAGE_WRITE_PRESSURE_H

#include "storage/storage.h"

/* Waits while flushes are so far behind that more writes would soon throttle all commits. */
Status storage_yield_to_flush(Ctx *ctx, const StorageView *view);

#endif
