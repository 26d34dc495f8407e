// SPDX-License-Identifier: Apache-2.0
//
// A node has slots for an eighth of max_connections, since the leader of a cluster also holds the
// sessions of its followers. See admission.h.
#include "http/query/admission.h"

#define CONNECTIONS_PER_SLOT 8
#define LOOP_SLOTS_MIN       2

static bool take_slot(Query *query)
{
    HttpLoop *loop = query->loop;
    int64_t slots = http_setting(loop, SETTING_MAX_CONNECTIONS) / CONNECTIONS_PER_SLOT /
                    loop->base->server->loops_count;

    if (loop->admitted_count >= MAX(slots, LOOP_SLOTS_MIN))
        return false;
    loop->admitted_count++;
    query->slot_ends = loop->ticks + 1;
    return true;
}

static void admit_waiting(HttpLoop *loop)
{
    for (Query *query; (query = TAILQ_FIRST(&loop->waiting)) && take_slot(query);) {
        TAILQ_REMOVE(&loop->waiting, query, link);
        query->is_waiting = false;
        http_schedule(loop, &query->task);
    }
}

bool admission_enter(Query *query)
{
    query->is_waiting = !take_slot(query);
    if (query->is_waiting)
        TAILQ_INSERT_TAIL(&query->loop->waiting, query, link);
    return !query->is_waiting;
}

void admission_leave(Query *query)
{
    HttpLoop *loop = query->loop;

    if (query->is_waiting)
        TAILQ_REMOVE(&loop->waiting, query, link);
    loop->admitted_count -= query->slot_ends > loop->ticks;
    query->is_waiting = false;
    query->slot_ends = 0;
    admit_waiting(loop);
}

void admission_tick(HttpLoop *loop)
{
    loop->ticks++;
    loop->admitted_count = 0;
    admit_waiting(loop);
}
