// SPDX-License-Identifier: Apache-2.0
//
// A foreign key to a secondary unique key also locks the row that has the key, so that it meets
// those who lock that row FOR UPDATE. In shards, the entries are read in one round of calls and
// their rows locked in another. The statement's thread.
#ifndef DBASPOT_EXEC_REFERENTIAL_PARENT_ROWS_H
#define DBASPOT_EXEC_REFERENTIAL_PARENT_ROWS_H

#include "exec/referential/referential.h"

/* Those of one table or partition. */
typedef struct ParentGroup {
    const Table *table;
    const Index *index;
    ARRAY(Str) keys;
} ParentGroup;

typedef ARRAY(ParentGroup) ParentEntries;

/* Copies the key into the worker's batch, unless `table` is NULL or the index is clustered or not
 * sharded. */
void parent_entries_add(Worker *worker, ParentEntries *entries, const Table *table,
                        const Index *index, Str key);
/* Locks their rows FOR KEY SHARE. An entry that is missing is left to the caller's own check. */
Status parent_entries_lock_rows(Worker *worker, const ParentEntries *entries);

#endif
