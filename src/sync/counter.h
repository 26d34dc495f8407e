// SPDX-License-Identifier: Apache-2.0
//
// Columns that merge by adding. Beside its text, such a value has an epoch and a share for each
// site: the sum of that site's changes. Of two epochs only the later counts. Pure functions.
#ifndef DBASPOT_SYNC_COUNTER_H
#define DBASPOT_SYNC_COUNTER_H

#include "sync/record.h"

#define COUNTER_DIGITS_MAX 30

/* Whether it is a decimal number without an exponent, and short enough. */
bool counter_is_number(Str text);
/* For a value with shares from another site. */
bool counter_is_valid(const SyncValue *value);
/* The shares after the write `dot` has set the total to `text`, which has the column's fixed scale.
   `epoch` counts only if there were no shares before. */
Str counter_write(Scope *scope, Str before, Str text, Dot dot, uint64_t epoch);
/* Takes each site's later share, and prints their sum. */
SyncValue counter_merge(Scope *scope, const SyncValue *a, const SyncValue *b);

#endif
