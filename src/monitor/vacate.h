// SPDX-License-Identifier: Apache-2.0
//
// Waiting until no prepared transaction, and no other session of any node, uses a database, before
// it is dropped, renamed or copied. Blocks the calling pool thread.
#ifndef DBASPOT_MONITOR_VACATE_H
#define DBASPOT_MONITOR_VACATE_H

#include "monitor/activity.h"

/* With `force` it ends those sessions. 55006 if any is left after a few seconds. */
Status vacate_database(Ctx *ctx, Scope *parent, const Observer *asks, const Object *database,
                       bool force);

#endif
