// SPDX-License-Identifier: Apache-2.0
//
// Scheduled jobs, as a feature. The extension pg_cron keeps them in tables of a database, and a
// background job of the node that accepts writes starts them.
#ifndef DBASPOT_FEATURES_CRON_CRON_H
#define DBASPOT_FEATURES_CRON_CRON_H

#include "commands/external/package.h"
#include "session/feature/feature.h"

extern Feature cron_feature;
extern const BuiltInPackage cron_package;

/* When a job is due next, as a clock_wall_us time; INT64_MAX: never. Any thread. */
int64_t cron_next_run_us(Node *node);

#endif
