// SPDX-License-Identifier: Apache-2.0
//
// Running and queued tickets are in one list, oldest first. A statement that ends admits its
// successor, so a newcomer cannot overtake. See statement_queue.h.
#include "exec/share/statement_queue.h"

struct StatementQueue {
    Mutex mutex;
    QueueTicket *first;
    _Atomic uint32_t limit;
    QueueCounts counts;
};

static void free_queue(void *arg)
{
    StatementQueue *queue = arg;

    ASSERT(queue->first == NULL);
    mutex_free(&queue->mutex);
}

StatementQueue *statement_queue_new(Scope *scope)
{
    StatementQueue *queue = scope_new(scope, StatementQueue);

    mutex_init(&queue->mutex);
    scope_defer(scope, free_queue, queue);
    return queue;
}

static bool has_room(const StatementQueue *queue, uint32_t running)
{
    return queue->limit == 0 || running < queue->limit;
}

static void admit_locked(StatementQueue *queue, QueueTicket *ticket)
{
    queue->counts.queued--;
    queue->counts.running++;
    event_set(&ticket->admitted);
}

static void fill_locked(StatementQueue *queue)
{
    for (QueueTicket *at = queue->first; at && has_room(queue, queue->counts.running);
         at = at->next) {
        if (!event_is_set(&at->admitted))
            admit_locked(queue, at);
    }
}

void statement_queue_set_limit(StatementQueue *queue, uint32_t limit)
{
    if (queue->limit == limit)
        return;
    mutex_lock(&queue->mutex);
    queue->limit = limit;
    fill_locked(queue);
    mutex_unlock(&queue->mutex);
}

QueueCounts statement_queue_counts(StatementQueue *queue)
{
    mutex_lock(&queue->mutex);
    QueueCounts counts = queue->counts;
    mutex_unlock(&queue->mutex);
    return counts;
}

bool statement_queue_enter(StatementQueue *queue, QueueTicket *ticket, int32_t pid, bool may_wait)
{
    ASSERT(ticket->queue == NULL);
    mutex_lock(&queue->mutex);
    bool may_run = has_room(queue, queue->counts.running);

    if (may_run || may_wait) {
        QueueTicket **end = &queue->first;

        while (*end)
            end = &(*end)->next;
        *ticket = (QueueTicket){.queue = queue, .pid = pid};
        event_init(&ticket->admitted);
        *end = ticket;
        queue->counts.queued++;
        queue->counts.waits += !may_run;
    }
    if (may_run)
        admit_locked(queue, ticket);
    mutex_unlock(&queue->mutex);
    return may_run;
}

void statement_queue_pass(QueueTicket *ticket, bool (*is_blocked)(void *arg, int32_t pid),
                          void *arg)
{
    StatementQueue *queue = ticket->queue;
    uint32_t working = 0;

    mutex_lock(&queue->mutex);
    for (QueueTicket *at = queue->first; at; at = at->next)
        working += event_is_set(&at->admitted) && !is_blocked(arg, at->pid);
    if (!event_is_set(&ticket->admitted) && has_room(queue, working))
        admit_locked(queue, ticket);
    mutex_unlock(&queue->mutex);
}

void statement_queue_leave(QueueTicket *ticket)
{
    StatementQueue *queue = ticket->queue;
    QueueTicket **link = &queue->first;

    mutex_lock(&queue->mutex);
    while (*link != ticket)
        link = &(*link)->next;
    *link = ticket->next;
    if (event_is_set(&ticket->admitted))
        queue->counts.running--;
    else
        queue->counts.queued--;
    fill_locked(queue);
    mutex_unlock(&queue->mutex);
    ticket->queue = NULL;
}
