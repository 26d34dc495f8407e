// SPDX-License-Identifier: Apache-2.0
//
// Limits how many statements of a tenant or resource group run at once. The others wait in the
// order of their arrival. Any thread; a ticket belongs to one at a time.
#ifndef DBASPOT_EXEC_SHARE_STATEMENT_QUEUE_H
#define DBASPOT_EXEC_SHARE_STATEMENT_QUEUE_H

#include "base/scope.h"
#include "os/thread.h"

typedef struct StatementQueue StatementQueue;

/* A statement's place. Zeroed, it has none. */
typedef struct QueueTicket {
    StatementQueue *queue;
    struct QueueTicket *next;
    int32_t pid;
    Event admitted;
} QueueTicket;

typedef struct QueueCounts {
    uint32_t running, queued;
    uint64_t waits; /* statements that were ever queued */
} QueueCounts;

/* Lives as long as `scope`. */
StatementQueue *statement_queue_new(Scope *scope);
/* 0: none. */
void statement_queue_set_limit(StatementQueue *queue, uint32_t limit);
QueueCounts statement_queue_counts(StatementQueue *queue);

/* True if the statement may run. Otherwise, with `may_wait`, it is queued until ticket->admitted is
   set. */
bool statement_queue_enter(StatementQueue *queue, QueueTicket *ticket, int32_t pid, bool may_wait);
/* Admits a queued statement out of turn, if there is room without the running ones that
   `is_blocked` names. That runs under the queue's mutex. */
void statement_queue_pass(QueueTicket *ticket, bool (*is_blocked)(void *arg, int32_t pid),
                          void *arg);
/* REQUIRES: the ticket has a place, running or queued. */
void statement_queue_leave(QueueTicket *ticket);

#endif
