// SPDX-License-Identifier: Apache-2.0
//
// Branches in SQL. These functions act at once, and a rollback does not undo them. A branch of this
// server's own one has every commit that was acknowledged before the call. See serverless.def.
#include "features/serverless/serverless_int.h"

#include "bucket/branch.h"
#include "bucket/share.h"
#include "exec/pool.h"
#include "os/host.h"
#include "txn/remote.h"

#define POLL_NS INT64_C(10000000)

static const char *text_argument(const FuncCall *call, const Datum *arg, uint32_t index)
{
    return index < call->args_count && !arg[index].is_null
               ? str_to_c(call->scope, datum_str(&arg[index]))
               : NULL;
}

/* It includes all commits of its microsecond. */
static Timestamp time_argument(const FuncCall *call, const Datum *arg, uint32_t index)
{
    const int64_t last_us = (int64_t)(TIMESTAMP_MAX >> TIMESTAMP_COUNTER_BITS) - EPOCH_2000_US;

    if (index >= call->args_count || arg[index].is_null)
        return 0;
    Timestamp us =
        (Timestamp)(MIN(MAX(arg[index].int64, -EPOCH_2000_US), last_us - 1) + EPOCH_2000_US);
    return ((us + 1) << TIMESTAMP_COUNTER_BITS) - 1;
}

static Status check_other(Ctx *ctx, const Node *node, const char *name, const char *verb)
{
    if (strcmp(name, bucket_branch(node->bucket)) != 0)
        return OK;
    error_raise(ctx, E_OBJECT_IN_USE, "cannot %s the branch that this server has open", verb);
    error_hint(ctx, "Use \"dbaspot branch %s\", or connect to another branch.", verb);
    return E_OBJECT_IN_USE;
}

/* A cluster's leader soon commits a tick above the commits of its sets. */
static Status await_tick(Ctx *ctx, Node *node, Timestamp ts)
{
    Status st = OK;

    while (st == OK && node->is_clustered && storage_durable_ts(node->storage) < ts)
        st = host_sleep_until(ctx, clock_mono_ns() + POLL_NS);
    return st;
}

/* The variant says whether it resets. */
Status branches_create(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Ctx *ctx = call->ctx;
    Node *node = session_node(session);
    BranchRequest request = {.name = text_argument(call, arg, 0),
                             .parent = text_argument(call, arg, 1),
                             .at_ts = time_argument(call, arg, 2),
                             .resets = call->func->variant};
    BranchResult result = {0};

    TRY(serverless_allow_change(session, call));
    if (!request.name)
        FAIL(ctx, E_NULL_VALUE_NOT_ALLOWED, "the name of a branch must not be null");
    if (request.resets)
        TRY(check_other(ctx, node, request.name, "reset"));
    else if (!request.parent)
        request.parent = bucket_branch(node->bucket);
    request.current_group = bucket_group(node->bucket);
    request.wake_us = serverless_branch_wake_us(node);
    request.needed_ts = txn_manager_cluster_ts(node->txns);
    exec_pool_wait_begin(node->pool);
    st = await_tick(ctx, node, request.needed_ts);
    if (st == OK)
        st = bucket_ship(ctx, node->bucket);
    if (st == OK)
        st = branch_create(ctx, bucket_stores(node->bucket), &request, &result);
    exec_pool_wait_end(node->pool);
    out->int64 = (int64_t)(result.at_ts >> TIMESTAMP_COUNTER_BITS) - EPOCH_2000_US;
done:
    return st;
}

Status branches_drop(Session *session, FuncCall *call, const Datum *arg, Datum *out UNUSED)
{
    Status st = OK;
    Node *node = session_node(session);
    const char *name = str_to_c(call->scope, datum_str(&arg[0]));

    TRY(serverless_allow_change(session, call));
    TRY(check_other(call->ctx, node, name, "drop"));
    exec_pool_wait_begin(node->pool);
    st = branch_drop(call->ctx, bucket_stores(node->bucket), name);
    exec_pool_wait_end(node->pool);
done:
    return st;
}

Status branches_write_view(Session *session, Ctx *ctx, RowWriter *writer)
{
    Node *node = session_node(session);
    BranchList list;

    if (!node->bucket)
        return OK;
    if (session_is_on_loop(session))
        return STATUS_TO_POOL;
    exec_pool_wait_begin(node->pool);
    Status st = branch_list(ctx, writer_scope(writer), bucket_stores(node->bucket), &list);
    exec_pool_wait_end(node->pool);
    for (uint32_t i = 0; st == OK && i < list.count; i++) {
        const BranchInfo *info = &list.data[i];

        writer_c(writer, info->branch.name);
        if (*info->branch.parent)
            writer_c(writer, info->branch.parent);
        else
            writer_null(writer);
        writer_c(writer, branch_state_name(info));
        writer_bool(writer, info->branch.group == bucket_group(node->bucket));
        writer_int(writer, info->branch.created_us - EPOCH_2000_US);
        serverless_write_time(writer, info->branch.at_ts);
        serverless_write_time(writer, info->oldest_ts);
        serverless_write_time(writer, info->newest_ts);
        writer_end(writer);
    }
    return st;
}
