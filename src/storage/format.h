// SPDX-License-Identifier: Apache-2.0
//
// The format of a data directory. A storage opens in the format of the last release, to which a
// cluster can still go back, and is raised to the current one by its owner. Any thread.
#ifndef DBASPOT_STORAGE_FORMAT_H
#define DBASPOT_STORAGE_FORMAT_H

#include "storage/storage.h"

/* Marks the directory, which earlier releases refuse from then on. May be repeated. */
Status storage_raise_format(Ctx *ctx, Storage *storage);
/* Whether it has been raised since it was opened. Until then, indexes must get neither files
   nor pending deletions, and tier 3 no packed rows or diffs. */
bool storage_has_current_format(const Storage *storage);

#endif
