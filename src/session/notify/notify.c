// SPDX-License-Identifier: Apache-2.0
//
// A session joins the node's hub with its first command.
// See notify.h.
#include "session/notify/notify.h"

#include "session/session_int.h"

#define PAYLOAD_BYTES_MAX 7999

static Status check_command(Session *session, const AstNotify *command)
{
    Status st = OK;
    Ctx *ctx = &session->ctx;

    if (command->kind == AST_NOTIFY_UNLISTEN)
        return OK;
    if (node_is_replica(session->node))
        FAIL(ctx, E_READ_ONLY_TRANSACTION, "cannot execute %s on a read-only replica",
             command->kind == AST_NOTIFY_LISTEN ? "LISTEN" : "NOTIFY");
    if (command->kind == AST_NOTIFY_LISTEN && session->options.sink.parameter == NULL)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "LISTEN is not supported in an embedded session");
    if (command->channel.len == 0 || command->channel.len > NAME_BYTES_MAX)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "channel name %s",
             command->channel.len ? "too long" : "cannot be empty");
    if (command->payload.len > PAYLOAD_BYTES_MAX)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "payload string too long");
done:
    return st;
}

Status notify_command(Session *session, const AstNotify *command)
{
    Status st = OK;
    NotifyOwner owner = {session->database, session->info.backend_pid, session->options.wake,
                         session->options.wake_arg};

    TRY(check_command(session, command));
    if (command->kind == AST_NOTIFY_UNLISTEN && !notify_is_listening(session->notify) &&
        !notify_is_pending(session->notify))
        return OK;
    if (session->request.on_loop)
        return STATUS_TO_POOL;
    if (session->txn == NULL)
        TRY(session_txn_ensure(session));
    if (session->notify == NULL)
        session->notify = notify_join(session->node->notify, session->scope, &owner);
    TRY(notify_add(&session->ctx, session->notify, session->txn, command));
done:
    return st;
}

void notify_deliver(Session *session, NotifyReceiver receive, void *arg)
{
    if (session->notify && !session->txn && session->block == BLOCK_NONE)
        notify_take(session->notify, session->node->storage, receive, arg);
}

Status notify_channels(Session *session, FuncCall *call, const Datum *arg UNUSED, FuncRows *out)
{
    *out = notify_list_channels(call->state_scope, session->notify);
    return OK;
}

Status notify_send(Session *session, FuncCall *call, const Datum *arg, Datum *out UNUSED)
{
    AstNotify command = {.kind = AST_NOTIFY_NOTIFY,
                         .channel = arg[0].is_null ? STR("") : datum_str(&arg[0]),
                         .payload = arg[1].is_null ? STR("") : datum_str(&arg[1])};

    return session_pass_error(session, call, notify_command(session, &command));
}

Status notify_usage(Session *session, FuncCall *call UNUSED, const Datum *arg UNUSED, Datum *out)
{
    *out = (Datum){.type = sql_type(OID_FLOAT8), .float64 = notify_fullness(session->node->notify)};
    return OK;
}
