// SPDX-License-Identifier: Apache-2.0
//
// Applies row-level security: conditions on the rows that a statement finds, and checks of the rows
// that it writes. The functions for data changes run last, because the SELECT policies count only
// if the statement reads the target. Private to the binder; one thread.
#ifndef DBASPOT_SQL_BIND_SECURITY_POLICIES_H
#define DBASPOT_SQL_BIND_SECURITY_POLICIES_H

#include "sql/bind/view_target.h"

/* For a table in FROM, before its columns demand privileges. The item's plan changes in place. */
Status bind_select_policies(Binder *b, const RangeItem *item);
/* For a table under FOR UPDATE or FOR SHARE. */
Status bind_lock_policies(Binder *b, const RangeItem *item);
/* For INSERT, UPDATE and DELETE. `scanned` is NULL for INSERT; `view` may be NULL. */
Status bind_change_policies(Binder *b, const ViewTarget *view, const RangeItem *scanned,
                            ModifyPlan *modify);
Status bind_merge_policies(Binder *b, const RangeItem *scanned, ModifyPlan *merge);

#endif
