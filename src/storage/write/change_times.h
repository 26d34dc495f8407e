// SPDX-License-Identifier: Apache-2.0
//
// When each relation was last written, for caches of whole tables. Relations share slots, so a time
// may be too late but never too early. Commits note theirs; any thread.
#ifndef DBASPOT_STORAGE_WRITE_CHANGE_TIMES_H
#define DBASPOT_STORAGE_WRITE_CHANGE_TIMES_H

#include "storage/write/writeset.h"

typedef struct ChangeTimes {
    uint64_t serial;     /* of the open storage, unique in the process */
    Timestamp opened_ts; /* the newest commit that recovery found */
    _Atomic Timestamp slots[1021];
} ChangeTimes;

void change_times_open(ChangeTimes *times, Timestamp installed_ts);
/* Must run before a snapshot can include the commit. */
void change_times_note(ChangeTimes *times, const WriteSet *set, Timestamp ts);

#endif
