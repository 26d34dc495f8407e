// SPDX-License-Identifier: Apache-2.0
//
// What the workloads share as programs: a main each, called by workload_main with the words behind
// its name, ended by NULL; exit codes with the error written to stderr.
#ifndef DBASPOT_CLI_WORKLOAD_WORKLOAD_INT_H
#define DBASPOT_CLI_WORKLOAD_WORKLOAD_INT_H

#include "base/scope.h"

int tpch_main(Ctx *ctx, Scope *scope, char **argv);
int hits_main(Ctx *ctx, Scope *scope, char **argv);
int joins_main(Ctx *ctx, Scope *scope, char **argv);
int retail_main(Ctx *ctx, Scope *scope, char **argv);
int tpcc_main(Ctx *ctx, Scope *scope, char **argv);

int workload_failed(const Ctx *ctx);      /* 1 */
int workload_wrong_usage(const Ctx *ctx); /* 2 */

/* Adds sharding options to a CREATE TABLE, unless `replicas` is 0 or `key` NULL. The first column
   of `key` is the shard key; an empty one makes a reference table. */
const char *workload_shard(Scope *scope, const char *sql, const char *key, int replicas);

#endif
