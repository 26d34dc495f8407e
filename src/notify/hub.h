// SPDX-License-Identifier: Apache-2.0
//
// LISTEN and NOTIFY. A transaction's commands take effect when it commits; notifications reach each
// listener's inbox in commit order and leave it once that commit is durable. A hub is thread-safe.
// A NotifyState belongs to its session's thread.
#ifndef DBASPOT_NOTIFY_HUB_H
#define DBASPOT_NOTIFY_HUB_H

#include "catalog/declare/declare.h"
#include "exec/pool.h"
#include "sql/ast.h"
#include "txn/txn.h"

typedef struct NotifyHub NotifyHub;
/* One session's pending commands, channels and inbox. */
typedef struct NotifyState NotifyState;

typedef struct NotifyOwner {
    Oid database;
    int32_t pid;
    void (*wake)(void *arg); /* any thread announces new notifications with it; may be NULL */
    void *wake_arg;
} NotifyOwner;

typedef struct NotifyCommit {
    Txn *txn;
    TxnManager *txns;
    WorkerPool *pool;
    bool is_early; /* synchronous_commit is off */
} NotifyCommit;

typedef void (*NotifyReceiver)(void *arg, int32_t pid, Str channel, Str payload);

/* One per node; lives in `scope`. */
NotifyHub *notify_hub_new(Scope *scope);
/* How full the fullest inbox is, from 0 to 1. */
double notify_fullness(NotifyHub *hub);

NotifyState *notify_join(NotifyHub *hub, Scope *scope, const NotifyOwner *owner);
/* Records a command in the transaction. */
Status notify_add(Ctx *ctx, NotifyState *state, Txn *txn, const AstNotify *command);
/* txn_try_commit for a transaction with commands. */
Status notify_commit(Ctx *ctx, NotifyState *state, const NotifyCommit *commit,
                     Timestamp *durable_ts);
/* After that commit is durable. */
void notify_wake_listeners(const NotifyState *state);
/* Passes on what has arrived and is durable. */
void notify_take(NotifyState *state, Storage *storage, NotifyReceiver receive, void *arg);

/* These take NULL for a session that has not joined. */
bool notify_is_pending(const NotifyState *state);
bool notify_is_listening(const NotifyState *state);
FuncRows notify_list_channels(Scope *scope, const NotifyState *state);
/* 54000 if a listener has too much unread; 0A000 for PREPARE TRANSACTION. */
Status notify_check(Ctx *ctx, const NotifyState *state, bool prepares);
/* Forgets the transaction's commands. */
void notify_reset(NotifyState *state);
void notify_leave(NotifyState *state);

#endif
