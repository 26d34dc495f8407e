// SPDX-License-Identifier: Apache-2.0
//
// Keeps each session's pending commands, channels and inbox. The hub's commit mutex orders
// notifying commits; its other mutex guards channels and inboxes. See hub.h.
#include "notify/hub.h"

#include "base/bytes.h"
#include "base/map.h"
#include "base/memory.h"
#include "os/thread.h"

#define INBOX_BYTES_MAX ((size_t)64 << 20)

typedef struct Command {
    struct Command *next;
    struct NotifyState *state;
    AstNotifyKind kind;
    Str channel, payload;
    bool undone;
    char text[];
} Command;

struct NotifyState {
    struct NotifyState *next; /* in the hub */
    NotifyHub *hub;
    NotifyOwner owner;
    StrMap *channels; /* the keys are the values, on the heap */
    StrBuf inbox;     /* records of commit timestamp, pid, channel and payload */
    Scope *scope;     /* of the transaction's commands */
    Command *first, *last;
    StrMap *sent; /* Command by channel and payload */
    bool committing;
};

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

NotifyState *notify_join(NotifyHub *hub, Scope *scope, const NotifyOwner *owner)
{
    NotifyState *state = scope_new(scope, NotifyState);

    *state = (NotifyState){.hub = hub,
                           .owner = *owner,
                           .channels = strmap_new(scope),
                           .scope = scope_open(scope, "notifications")};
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

Status notify_add(Ctx *ctx, NotifyState *state, Txn *txn, const AstNotify *command)
{
    Status st = OK;
    Str channel = command->channel, payload = command->payload;
    size_t bytes = channel.len + 1 + payload.len;
    void *memory;

    TRY(scope_alloc_data(ctx, state->scope, sizeof(Command) + bytes, &memory));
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
    txn_on_end(txn, undo, added);
done:
    return st;
}

bool notify_is_pending(const NotifyState *state)
{
    return state && state->first;
}

bool notify_is_listening(const NotifyState *state)
{
    return state && strmap_count(state->channels) > 0;
}

static bool receives(const NotifyState *listener, const Command *command)
{
    return command->kind == AST_NOTIFY_NOTIFY && !command->undone &&
           listener->owner.database == command->state->owner.database &&
           strmap_get(listener->channels, command->channel);
}

Status notify_check(Ctx *ctx, const NotifyState *state, bool prepares)
{
    Status st = OK;
    bool full = false;

    if (!notify_is_pending(state))
        return OK;
    if (prepares)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "cannot PREPARE a transaction that has executed LISTEN, UNLISTEN, or NOTIFY");
    NotifyHub *hub = state->hub;
    mutex_lock(&hub->mutex);
    for (const NotifyState *listener = hub->sessions; listener && !full;
         listener = listener->next) {
        size_t bytes = listener->inbox.len;
        for (const Command *c = state->first; c && !full; c = c->next)
            full = receives(listener, c) &&
                   (bytes += c->channel.len + c->payload.len) > INBOX_BYTES_MAX;
    }
    mutex_unlock(&hub->mutex);
    if (full)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "too many notifications in the NOTIFY queue");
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
            bytes_put_u32(&listener->inbox, (uint32_t)state->owner.pid);
            bytes_put_str(&listener->inbox, c->channel);
            bytes_put_str(&listener->inbox, c->payload);
        }
    }
    mutex_unlock(&hub->mutex);
}

Status notify_commit(Ctx *ctx, NotifyState *state, const NotifyCommit *commit,
                     Timestamp *durable_ts)
{
    NotifyHub *hub = state->hub;

    exec_pool_wait_begin(commit->pool);
    mutex_lock(&hub->commit_mutex);
    exec_pool_wait_end(commit->pool);
    state->committing = true;
    Status st = txn_try_commit(ctx, commit->txn, durable_ts);
    state->committing = false;
    if (st == OK && commit->is_early)
        txn_acknowledge_early(commit->txns, *durable_ts);
    if (st == OK)
        publish(hub, state, commit->is_early ? 0 : *durable_ts);
    mutex_unlock(&hub->commit_mutex);
    return st;
}

void notify_wake_listeners(const NotifyState *state)
{
    NotifyHub *hub = state->hub;

    mutex_lock(&hub->mutex);
    for (const NotifyState *listener = hub->sessions; listener; listener = listener->next) {
        if (listener->inbox.len && listener != state && listener->owner.wake)
            listener->owner.wake(listener->owner.wake_arg);
    }
    mutex_unlock(&hub->mutex);
}

void notify_reset(NotifyState *state)
{
    if (!notify_is_pending(state))
        return;
    scope_reset(state->scope);
    state->first = state->last = NULL;
    state->sent = NULL;
}

void notify_leave(NotifyState *state)
{
    if (state == NULL)
        return;
    NotifyHub *hub = state->hub;
    NotifyState **link = &hub->sessions;

    mutex_lock(&hub->mutex);
    while (*link != state)
        link = &(*link)->next;
    *link = state->next;
    mutex_unlock(&hub->mutex);
    unlisten(state, STR(""));
    strbuf_free(&state->inbox);
}

FuncRows notify_list_channels(Scope *scope, const NotifyState *state)
{
    ARRAY(Datum) rows = {0};
    void *value;
    Str channel;

    for (uint32_t at = 0; state && strmap_next(state->channels, &at, &channel, &value);)
        array_push(scope, &rows, datum_string(OID_TEXT, str_copy(scope, channel)));
    return (FuncRows){rows.data, rows.count};
}

void notify_take(NotifyState *state, Storage *storage, NotifyReceiver receive, void *arg)
{
    mutex_lock(&state->hub->mutex);
    Timestamp durable_ts = storage_durable_ts(storage);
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
    mutex_unlock(&state->hub->mutex);
}

double notify_fullness(NotifyHub *hub)
{
    size_t bytes = 0;

    mutex_lock(&hub->mutex);
    for (const NotifyState *listener = hub->sessions; listener; listener = listener->next)
        bytes = MAX(bytes, listener->inbox.len);
    mutex_unlock(&hub->mutex);
    return (double)MIN(bytes, INBOX_BYTES_MAX) / INBOX_BYTES_MAX;
}
