// SPDX-License-Identifier: Apache-2.0
//
// Dispatch to the shard layer. Outside a cluster there is nobody to ask.
// See remote_monitor.h.
#include "txn/remote_monitor.h"

#include "txn/txn_int.h"

Status txn_manager_measure_shards(Ctx *ctx, TxnManager *manager)
{
    const RemoteManager *remote = &manager->remote;

    return remote->ops ? remote->ops->monitor->measure(ctx, remote->arg) : OK;
}

Status txn_manager_survey_shards(Ctx *ctx, TxnManager *manager, Scope *scope, bool lists_files,
                                 U64Map **out)
{
    const RemoteManager *remote = &manager->remote;

    *out = u64map_new(scope);
    return remote->ops ? remote->ops->monitor->survey(ctx, remote->arg, scope, lists_files, *out)
                       : OK;
}

Status txn_manager_ask_coordinators(Ctx *ctx, TxnManager *manager, Scope *scope, Str request,
                                    Str *answers)
{
    const RemoteManager *remote = &manager->remote;

    *answers = STR("");
    return remote->ops
               ? remote->ops->monitor->ask_coordinators(ctx, remote->arg, scope, request, answers)
               : OK;
}
