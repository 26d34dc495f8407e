// SPDX-License-Identifier: Apache-2.0
//
// Keeps each session's pending commands, channels and inbox. The hub's commit mutex orders
// notifying commits; its other mutex guards channels and inboxes. See notify.h.
#include "session/notify/notify.h"

#include "base/bytes.h"
#include "base/memory.h"
#include "session/session_int.h"

#define PAYLOAD_BYTES_MAX 7999
#define INBOX_BYTES_MAX   ((size_t)64 << 20)

typedef struct Command {
    struct Command *next;
    struct NotifyState *state;
    AstNotifyKind kind;
    Str channel, payload;
    bool undone;
    char text[];
} Command;

typedef struct NotifyState {
    struct NotifyState *next; /* in the hub */
    Session *session;
    StrMap *channels; /* the keys are the values, on the heap */
    StrBuf inbox;     /* records of commit timestamp, pid, channel and payload */
    Scope *scope;     /* of the transaction's commands */
    Command *first, *last;
    StrMap *sent; /* Command by channel and payload */
    bool committing;
} NotifyState;

struct NotifyHub {
    Mutex commit_mutex, mutex;
    NotifyState *sessions;
};

static void free_hub(void *arg)
{
    NotifyHub *hub = arg;

    mutex_free(&hub->commit_mutex);
    mutex_free(&hub->mutex);
}

NotifyHub *notify_hub_new(Scope *scope)
{
    NotifyHub *hub = scope_new(scope, NotifyHub);

    mutex_init(&hub->commit_mutex);
    mutex_init(&hub->mutex);
    scope_defer(scope, free_hub, hub);
    return hub;
}

static NotifyState *state_of(Session *session)
{
    NotifyHub *hub = session->node->notify;

    if (session->notify)
        return session->notify;
    NotifyState *state = session->notify = scope_new(session->scope, NotifyState);
    *state = (NotifyState){.session = session,
                           .channels = strmap_new(session->scope),
                           .scope = scope_open(session->scope, "notifications")};
    mutex_lock(&hub->mutex);
    state->next = hub->sessions;
    hub->sessions = state;
    mutex_unlock(&hub->mutex);
    return state;
}

/* A commit without writes also runs the hooks as if it were rolled back. */
static void undo(void *arg, Timestamp commit_ts UNUSED)
{
    Command *command = arg;

    command->undone = !command->state->committing;
}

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
    Str channel = command->channel, payload = command->payload;
    size_t bytes = channel.len + 1 + payload.len;
    void *memory;

    TRY(check_command(session, command));
    if (command->kind == AST_NOTIFY_UNLISTEN && !notify_is_listening(session) &&
        !notify_is_pending(session))
        return OK;
    if (session->request.on_loop)
        return STATUS_TO_POOL;
    if (session->txn == NULL)
        TRY(session_txn_ensure(session));
    NotifyState *state = state_of(session);
    TRY(scope_alloc_data(&session->ctx, state->scope, sizeof(Command) + bytes, &memory));
    Command *added = memory;
    *added = (Command){.state = state,
                       .kind = command->kind,
                       .channel = {added->text, channel.len},
                       .payload = {added->text + channel.len + 1, payload.len}};
    memcpy(added->text, channel.len ? channel.ptr : "", channel.len);
    added->text[channel.len] = '\0';
    memcpy(added->text + channel.len + 1, payload.len ? payload.ptr : "", payload.len);
    if (command->kind == AST_NOTIFY_NOTIFY) {
        state->sent = state->sent ? state->sent : strmap_new(state->scope);
        const Command *same = strmap_get(state->sent, (Str){added->text, bytes});
        if (same && !same->undone)
            return OK;
        strmap_put(state->sent, (Str){added->text, bytes}, added);
    }
    *(state->last ? &state->last->next : &state->first) = added;
    state->last = added;
    txn_on_end(session->txn, undo, added);
done:
    return st;
}

bool notify_is_pending(const Session *session)
{
    return session->notify && session->notify->first;
}

bool notify_is_listening(const Session *session)
{
    return session->notify && strmap_count(session->notify->channels) > 0;
}

static bool receives(const NotifyState *listener, const Command *command)
{
    return command->kind == AST_NOTIFY_NOTIFY && !command->undone &&
           listener->session->database == command->state->session->database &&
           strmap_get(listener->channels, command->channel);
}

Status notify_check(Session *session, bool prepares)
{
    Status st = OK;
    NotifyHub *hub = session->node->notify;
    bool full = false;

    if (!notify_is_pending(session))
        return OK;
    if (prepares)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
             "cannot PREPARE a transaction that has executed LISTEN, UNLISTEN, or NOTIFY");
    mutex_lock(&hub->mutex);
    for (const NotifyState *listener = hub->sessions; listener && !full;
         listener = listener->next) {
        size_t bytes = listener->inbox.len;
        for (const Command *c = session->notify->first; c && !full; c = c->next)
            full = receives(listener, c) &&
                   (bytes += c->channel.len + c->payload.len) > INBOX_BYTES_MAX;
    }
    mutex_unlock(&hub->mutex);
    if (full)
        FAIL(&session->ctx, E_PROGRAM_LIMIT_EXCEEDED, "too many notifications in the NOTIFY queue");
done:
    return st;
}

/* An empty name stands for all channels. */
static void unlisten(NotifyState *state, Str name)
{
    void *value;
    Str channel;

    for (uint32_t at = 0; strmap_next(state->channels, &at, &channel, &value);) {
        if (name.len == 0 || str_equal(name, channel))
            mem_free(strmap_remove(state->channels, channel));
    }
}

static void publish(NotifyHub *hub, NotifyState *state, Timestamp durable_ts)
{
    mutex_lock(&hub->mutex);
    for (const Command *c = state->first; c; c = c->next) {
        if (c->undone || c->kind == AST_NOTIFY_NOTIFY)
            continue;
        unlisten(state, c->channel);
        if (c->kind == AST_NOTIFY_LISTEN) {
            char *name = mem_strdup(c->text);
            strmap_put(state->channels, str_from(name), name);
        }
    }
    for (NotifyState *listener = hub->sessions; listener; listener = listener->next) {
        for (const Command *c = state->first; c; c = c->next) {
            if (!receives(listener, c))
                continue;
            bytes_put_u64(&listener->inbox, durable_ts);
            bytes_put_u32(&listener->inbox, (uint32_t)state->session->info.backend_pid);
            bytes_put_str(&listener->inbox, c->channel);
            bytes_put_str(&listener->inbox, c->payload);
        }
    }
    mutex_unlock(&hub->mutex);
}

Status notify_commit(Session *session, bool early, Timestamp *durable_ts)
{
    NotifyHub *hub = session->node->notify;
    NotifyState *state = session->notify;

    exec_pool_wait_begin(session->node->pool);
    mutex_lock(&hub->commit_mutex);
    exec_pool_wait_end(session->node->pool);
    state->committing = true;
    Status st = txn_try_commit(&session->ctx, session->txn, durable_ts);
    state->committing = false;
    if (st == OK && early)
        txn_acknowledge_early(atomic_load(&session->node->txns), *durable_ts);
    if (st == OK)
        publish(hub, state, early ? 0 : *durable_ts);
    mutex_unlock(&hub->commit_mutex);
    return st;
}

void notify_wake_listeners(Session *session)
{
    NotifyHub *hub = session->node->notify;

    mutex_lock(&hub->mutex);
    for (const NotifyState *listener = hub->sessions; listener; listener = listener->next) {
        const SessionOptions *options = &listener->session->options;
        if (listener->inbox.len && listener != session->notify && options->wake)
            options->wake(options->wake_arg);
    }
    mutex_unlock(&hub->mutex);
}

void notify_reset(Session *session)
{
    NotifyState *state = session->notify;

    if (!notify_is_pending(session))
        return;
    scope_reset(state->scope);
    state->first = state->last = NULL;
    state->sent = NULL;
}

void notify_close(Session *session)
{
    NotifyHub *hub = session->node->notify;
    NotifyState *state = session->notify, **link = &hub->sessions;

    if (state == NULL)
        return;
    mutex_lock(&hub->mutex);
    while (*link != state)
        link = &(*link)->next;
    *link = state->next;
    mutex_unlock(&hub->mutex);
    unlisten(state, STR(""));
    strbuf_free(&state->inbox);
    session->notify = NULL;
}

Status notify_channels(Session *session, FuncCall *call, const Datum *arg UNUSED, FuncRows *out)
{
    Scope *scope = call->state_scope;
    ARRAY(Datum) rows = {0};
    void *value;
    Str channel;

    for (uint32_t at = 0;
         session->notify && strmap_next(session->notify->channels, &at, &channel, &value);)
        array_push(scope, &rows, datum_string(OID_TEXT, str_copy(scope, channel)));
    *out = (FuncRows){rows.data, rows.count};
    return OK;
}

void notify_deliver(Session *session, NotifyReceiver receive, void *arg)
{
    NotifyState *state = session->notify;

    if (state == NULL || session->txn || session->block != BLOCK_NONE)
        return;
    mutex_lock(&session->node->notify->mutex);
    Timestamp durable_ts = storage_durable_ts(session->node->storage);
    ByteReader reader = {.rest = strbuf_str(&state->inbox)};
    Str unread = reader.rest;
    while (unread.len && bytes_take_u64(&reader) <= durable_ts) {
        int32_t pid = (int32_t)bytes_take_u32(&reader);
        Str channel = bytes_take_str(&reader);
        receive(arg, pid, channel, bytes_take_str(&reader));
        unread = reader.rest;
    }
    if (unread.len)
        memmove(state->inbox.ptr, unread.ptr, unread.len);
    else
        strbuf_free(&state->inbox);
    state->inbox.len = unread.len;
    mutex_unlock(&session->node->notify->mutex);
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
    NotifyHub *hub = session->node->notify;
    size_t bytes = 0;

    mutex_lock(&hub->mutex);
    for (const NotifyState *listener = hub->sessions; listener; listener = listener->next)
        bytes = MAX(bytes, listener->inbox.len);
    mutex_unlock(&hub->mutex);
    *out = (Datum){.type = sql_type(OID_FLOAT8),
                   .float64 = (double)MIN(bytes, INBOX_BYTES_MAX) / INBOX_BYTES_MAX};
    return OK;
}
