// SPDX-License-Identifier: Apache-2.0
//
// A node has slots for an eighth of max_connections, so the sessions of a burst stay below seven
// eighths of it. See admission.h.
#include "http/query/admission.h"

#define CONNECTIONS_PER_SLOT 8
#define LOOP_SLOTS_MIN       2
#define STALLED_TICKS_MAX    50

bool admission_is_scarce(const HttpLoop *loop)
{
    Server *server = loop->base->server;

    return server_count_clients(server) >
           settings_int(server->settings, SETTING_MAX_CONNECTIONS) * 3 / 4;
}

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
    if (query->slot_ends)
        loop->stalled_ticks = 0;
    query->is_waiting = false;
    query->slot_ends = 0;
    admit_waiting(loop);
}

void admission_tick(HttpLoop *loop)
{
    if (loop->admitted_count && admission_is_scarce(loop) &&
        ++loop->stalled_ticks < STALLED_TICKS_MAX)
        return;
    loop->ticks++;
    loop->admitted_count = 0;
    admit_waiting(loop);
}
