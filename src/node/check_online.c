// SPDX-License-Identifier: Apache-2.0
//
// dbaspot_check(): the check of a running database. It verifies the table files, in a cluster those
// of all replicas of all groups, and then compares each index with its table. It runs on the
// leader.
#include "node/node_int.h"

#include "exec/exec.h"
#include "func/kernel.h"
#include "node/index_check.h"
#include "storage/replica/replica.h"
#include "storage/verify.h"

#define FINDINGS_MAX 1000u

enum { COLUMN_NODE, COLUMN_SET, COLUMN_MESSAGE, COLUMN_DETAIL, COLUMNS };

typedef struct Findings {
    Scope *scope;
    ARRAY(Datum) values;
} Findings;

static void add_id(Findings *self, uint32_t id)
{
    array_push(self->scope, &self->values,
               ((Datum){.type = sql_type(OID_INT4), .is_null = id == 0, .int32 = (int32_t)id}));
}

/* A message may quote damaged bytes. */
static void add_text(Findings *self, const char *text)
{
    Str copy = str_copy(self->scope, str_from(text));
    size_t bad_at;

    if (!str_utf8_valid(copy, &bad_at))
        copy.len = bad_at;
    array_push(
        self->scope, &self->values,
        ((Datum){.type = sql_type(OID_TEXT), .is_null = !copy.len, .string = kernel_string(copy)}));
}

static void add_finding(void *arg, const CheckFinding *finding)
{
    Findings *self = arg;

    if (self->values.count == FINDINGS_MAX * COLUMNS)
        return;
    add_id(self, finding->node);
    add_id(self, finding->set);
    add_text(self, finding->message);
    add_text(self, finding->detail);
}

/* Takes the context's error as a finding, unless the statement has been cancelled. */
static Status take_error(Ctx *ctx, Findings *self)
{
    if (ctx->error.status == E_QUERY_CANCELED)
        return E_QUERY_CANCELED;
    add_finding(self, &(CheckFinding){.message = ctx->error.message, .detail = ctx->error.detail});
    error_clear(ctx);
    return OK;
}

static Status check_own_files(Ctx *ctx, Scope *scope, Storage *storage, Findings *findings)
{
    Status st = OK;
    TableFileNames names;

    TRY(storage_list_table_files(ctx, scope, storage, &names, NULL));
    for (uint32_t i = 0; i < names.count; i++) {
        if (storage_check_file(ctx, storage, names.data[i], true, (VerifyPace){0}) != OK)
            TRY(take_error(ctx, findings));
    }
done:
    return st;
}

/* An index of a damaged table cannot be compared, and a cluster is about to reopen the database. */
static Status check_all(Ctx *ctx, Scope *scope, Node *node, Findings *findings)
{
    Status st = OK;
    const ShardControl *shards = &node->control.cluster.shards;

    if (shards->arg)
        TRY(shards->check_files(shards->arg, ctx, add_finding, findings));
    else
        TRY(check_own_files(ctx, scope, node->storage, findings));
    if (findings->values.count || storage_is_replica(node->storage))
        goto done;
    ListedIndexes indexes = index_check_list(scope, node);
    for (uint32_t i = 0; i < indexes.count; i++) {
        if (index_check_run(ctx, node, &indexes.data[i], false) != OK)
            TRY(take_error(ctx, findings));
    }
done:
    return st;
}

Status check_online(Session *session, FuncCall *call, const Datum *arg UNUSED, FuncRows *out)
{
    Node *node = session_node(session);
    Findings findings = {.scope = call->state_scope};

    if (session_is_on_loop(session))
        return error_raise(call->ctx, STATUS_TO_POOL, "a check cannot run on an event loop");
    Scope *scope = scope_open(NULL, "check");
    exec_pool_wait_begin(node->pool);
    Status st = check_all(call->ctx, scope, node, &findings);
    exec_pool_wait_end(node->pool);
    scope_close(scope);
    *out = (FuncRows){findings.values.data, findings.values.count / COLUMNS};
    return st;
}
