// SPDX-License-Identifier: Apache-2.0
//
// A data directory under construction, for a restore or a new standby. It is built elsewhere and
// moved into place when it is complete; until then the target cannot be mistaken for it.
#ifndef DBASPOT_BACKUP_STAGING_H
#define DBASPOT_BACKUP_STAGING_H

#include "os/file.h"

typedef struct Staging {
    const char *dir; /* build the database here; not created yet */
    Scope *scope;
    const char *target, *root;
    bool is_inside; /* the root is in the target, which existed */
    File *lock;
} Staging;

/* E_DUPLICATE_FILE if the target is not empty; `allows_config` tolerates configuration files and
   certificates. Whatever was not committed is removed when `scope` closes. */
Status staging_open(Ctx *ctx, Scope *scope, const char *target, bool allows_config, Staging **out);
/* REQUIRES: the contents of staging->dir are durable. */
Status staging_commit(Ctx *ctx, Staging *staging);

#endif
