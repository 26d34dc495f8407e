// SPDX-License-Identifier: Apache-2.0
//
// The handlers of admin.def. Private to this layer.
// The thread that runs the statement.
#ifndef DBASPOT_ADMIN_ADMIN_INT_H
#define DBASPOT_ADMIN_ADMIN_INT_H

#include "features/admin/admin.h"
#include "func/datum_kernel.h"

/* The variants of admin_log_position. */
enum { POSITION_INSERT, POSITION_FLUSH, POSITION_REPLAY, POSITION_PAUSED };

#define DECLARATIONS "features/admin/admin.def"
#include "catalog/declare/prototypes.def"

bool admin_attribute_is_constant(const Datum *name);
bool admin_may_have_rules_file(const Node *node);
Status admin_store_rules_start(Job *job);
Status admin_store_rules_finish(Job *job, bool saves);
bool admin_metrics_are_kept(const Node *node);
Status admin_metrics_start(Job *job);
Status admin_metrics_finish(Job *job, bool saves);
/* Writes microseconds since 1970 as a timestamptz, and 0 as NULL. */
void admin_write_time(RowWriter *writer, int64_t us);

void admin_write_ids(RowWriter *writer, NodeIds nodes);
/* Why the latest backup failed. NULL if it succeeded, or if none is known. */
const char *admin_last_backup_failure(Scope *scope, const Node *node);

#endif
