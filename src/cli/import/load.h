// SPDX-License-Identifier: Apache-2.0
//
// The copy of a database, in stages that each commit: the definitions, every table's rows, and then
// indexes, constraints and triggers. A schema of the target records how far it has come, so that an
// interrupted import can resume. One thread.
#ifndef DBASPOT_CLI_IMPORT_LOAD_H
#define DBASPOT_CLI_IMPORT_LOAD_H

#include "cli/import/import.h"

typedef struct Progress {
    bool exists;
    const char *subscription; /* with --follow; else empty */
    bool is_built;            /* the last stage has committed */
} Progress;

/* Waits for any other import into the target to end, and reads what an interrupted one has left. */
Status progress_open(const Import *self, Progress *out);
/* Stores it, for a new import or with the name of another subscription. */
Status progress_save(const Import *self, const Progress *progress);
/* In the target's open transaction. */
Status progress_remove(const Import *self);

/* Begins the source's transaction unless one is open, exports its snapshot, and lists the tables.
 */
Status load_take_snapshot(Import *self);
/* Copies what the target still lacks of that snapshot. */
Status load_database(Import *self, Progress *progress);

#endif
