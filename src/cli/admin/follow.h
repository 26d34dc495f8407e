// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot import --follow` and `--finish`: a publication and a slot at the source, and a
// subscription at the target, all with one name. One thread.
#ifndef DBASPOT_CLI_ADMIN_FOLLOW_H
#define DBASPOT_CLI_ADMIN_FOLLOW_H

#include "cli/admin/admin.h"

typedef struct Following {
    Admin *admin;
    PgClient *source, *target;
    const char *name;         /* NULL: there is nothing to undo */
    const char *subscription; /* that has caught up */
} Following;

/* Begins the source's transaction at the slot's snapshot. */
Status follow_begin(Following *self);
Status follow_subscribe(Following *self);
/* Removes what follow_begin has made, unless it is subscribed. */
void follow_undo(const Following *self);
/* Waits for the source's commits, and copies its sequences. */
Status follow_catch_up(Following *self);
Status follow_end(const Following *self);

#endif
