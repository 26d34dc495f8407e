// SPDX-License-Identifier: Apache-2.0
//
// The parts of `dbaspot cluster` that look at the cluster's health, or repair it. They are SQL
// clients at the consistency level eventual, so only a repair needs a quorum. One thread.
#ifndef DBASPOT_CLI_ADMIN_CLUSTER_COMMAND_H
#define DBASPOT_CLI_ADMIN_CLUSTER_COMMAND_H

#include "base/scope.h"
#include "cli/workload/pg_client.h"

typedef struct ClusterArguments {
    const char *action, *url, *id, *dir, *key, *key_file, *from, *backup, *wait, *stale_sets;
    int64_t deadline_ns; /* the end of --wait, on the monotonic clock */
    bool json, force;
} ClusterArguments;

/* cluster_status.c */
Status cluster_print_status(Ctx *ctx, Scope *scope, PgClient *client, bool json);
/* Of the last statement, under the headings, which end with NULL. */
void cluster_print_table(Scope *scope, const PgClient *client, const char *const *headings);
/* Appends the problems and the advice for them, as lines. False: there are none, or the server does
   not show them to this role. */
bool cluster_describe_problems(Scope *scope, PgClient *client, StrBuf *out);
Status cluster_check_stop(Ctx *ctx, Scope *scope, PgClient *client,
                          const ClusterArguments *arguments);

/* cluster_repair.c */
Status cluster_run_repair(Ctx *ctx, Scope *scope, PgClient *client,
                          const ClusterArguments *arguments);

#endif
