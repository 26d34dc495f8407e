// SPDX-License-Identifier: Apache-2.0
//
// A reservation says that a restore will read the repository later, after its command has ended.
// It is named after the timeline of the restored directory. A repository that has one must not be
// pruned (BACKUP-10). One thread.
#ifndef DBASPOT_BACKUP_RESERVATION_H
#define DBASPOT_BACKUP_RESERVATION_H

#include "backup/repository.h"

/* Waits for a running prune, so what the repository has afterwards stays. */
Status reservation_add(Ctx *ctx, const char *location, uint64_t timeline);
/* Removes those of the history's timelines. It writes nothing if there are none. */
Status reservation_remove(Ctx *ctx, const char *location, const TimelineHistory *history);
/* Takes the repository's exclusive lock. E_OBJECT_IN_USE if there is a reservation. */
Status reservation_check(Ctx *ctx, Repository *repository);
Status reservation_remove_all(Ctx *ctx, Repository *repository);

#endif
