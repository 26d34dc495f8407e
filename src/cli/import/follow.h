// SPDX-License-Identifier: Apache-2.0
//
// Logical replication for `dbaspot import`: a publication and a slot on one side, and a
// subscription on the other, all with one name. One thread.
#ifndef DBASPOT_CLI_IMPORT_FOLLOW_H
#define DBASPOT_CLI_IMPORT_FOLLOW_H

#include "cli/import/import.h"

/* A number follows each. */
#define FOLLOW_PREFIX  "dbaspot_import_"
#define REVERSE_PREFIX "dbaspot_reverse_"

/* Fails unless the target can follow the source. */
Status follow_check(const Import *self);
/* Publishes the tables, and begins the source's transaction at the snapshot of a temporary slot. */
Status follow_begin(const Import *self, const char *name);
/* Makes the slot permanent, and creates a disabled subscription in the target's transaction. */
Status follow_subscribe(const Import *self, const char *name);
/* Removes what the source has of an import without a subscription. */
Status follow_clean(const Import *self, const char *name);
/* The enabled subscription of the target whose name has the prefix; NULL if there is none. */
Status follow_find(const Import *self, const char *prefix, const char **out);
/* Waits until the target has applied the source's commits. `is_reverse`: it is PostgreSQL. */
Status follow_catch_up(const Import *self, const char *name, bool is_reverse);
/* Copies the tables that the publication lacks, where they differ. */
Status follow_sync_others(const Import *self, const char *name);
/* Removes the subscription with its slot, and the publication. */
Status follow_end(const Import *self, const char *name);

/* These take the sides swapped: `source` is dbaspot, which the old server reaches at `url`. */

/* The name of its publication for the old server; NULL if there is none. */
Status reverse_find(const Import *back, const char **out);
/* Creates that publication, and a disabled subscription. */
Status reverse_prepare(const Import *back, const char *url, const char **name);

#endif
