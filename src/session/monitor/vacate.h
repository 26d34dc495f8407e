// SPDX-License-Identifier: Apache-2.0
//
// Waiting until no prepared transaction, and no other session of any node, uses a database, before
// it is dropped, renamed or copied. Blocks the calling pool thread.
#ifndef DBASPOT_SESSION_MONITOR_VACATE_H
#define DBASPOT_SESSION_MONITOR_VACATE_H

#include "catalog/object.h"

/* DdlHooks.vacate_database; `arg` is the session. */
Status vacate_database(void *arg, const Object *database, bool force);

#endif
