// SPDX-License-Identifier: Apache-2.0
//
// What a commit hook (StorageCommitHook) may ask about the order of commits. It runs inside the
// commit's critical section.
#ifndef DBASPOT_STORAGE_WRITE_COMMIT_ORDER_H
#define DBASPOT_STORAGE_WRITE_COMMIT_ORDER_H

#include "storage/storage.h"

/* The commit before the one whose hook is running. REQUIRES(commit_mutex). */
Timestamp storage_previous_commit_locked(const Storage *storage);

#endif
