// SPDX-License-Identifier: Apache-2.0
//
// A restore goes only as far as the archives of all groups reach, and an idle set's reaches only to
// its last tick. A node that is told to stop therefore first waits until every group has logged a
// record beyond the commits so far. Their leaders upload those when they stop.
// The owner serializes the calls.
#ifndef DBASPOT_SHARD_BACKUP_LAST_CUT_H
#define DBASPOT_SHARD_BACKUP_LAST_CUT_H

#include "shard/balance/directive.h"

typedef struct LastCut {
    int64_t directed_ns; /* when the last directive came; 0: none has */
    int64_t begun_ns;    /* 0: the node has not been told to stop */
    uint32_t directives_count;
    Timestamp ts; /* at or above all commits before begun_ns; 0: not known yet */
    bool is_reached;
} LastCut;

/* False if there is nothing to wait for: the node does not archive, has no sets or no leader, or
   has been told to stop before. */
bool last_cut_begin(LastCut *self, const ShardService *service);
/* For each directive. `table` is the newest that the node knows. */
void last_cut_note(LastCut *self, const ShardService *service, const Directive *directive,
                   const SetTable *table);
/* Whether the wait has begun, and has now succeeded or been given up. */
bool last_cut_is_over(const LastCut *self, const ShardService *service);

#endif
