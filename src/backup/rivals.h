// SPDX-License-Identifier: Apache-2.0
//
// Rival timelines: those of a repository that have commits which its newest timeline lacks. They
// arise when an original goes on writing beside the database that has replaced it. One thread, that
// of the repository.
#ifndef DBASPOT_BACKUP_RIVALS_H
#define DBASPOT_BACKUP_RIVALS_H

#include "backup/archive.h"

typedef struct Rival {
    const TimelineHistory *history;
    Timestamp last_ts; /* its last commit, in its log or in a backup */
    bool has_backup;   /* so it can be restored */
} Rival;
typedef ARRAY(Rival) Rivals;

/* The timelines that have a commit up to `at_ts` which `chosen` lacks, in the repository's scope.
 */
Status rivals_list(Ctx *ctx, const Archive *archive, const TimelineHistory *chosen, Timestamp at_ts,
                   Rivals *out);
/* Fails if one of them was written at the same time as `chosen`, or later. */
Status rivals_check(Ctx *ctx, const Archive *archive, const TimelineHistory *chosen,
                    Timestamp at_ts);

#endif
