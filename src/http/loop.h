// SPDX-License-Identifier: Apache-2.0
//
// The front end's state, for the process and for each loop, and its task queue. Objects call each
// other through tasks wherever a direct call could free the caller (HTTP-1).
#ifndef DBASPOT_HTTP_LOOP_H
#define DBASPOT_HTTP_LOOP_H

#include "base/map.h"
#include "server/inner/inner.h"

#include <sys/queue.h>

#define OWNER_OF(pointer, Type, member) ((Type *)((char *)(pointer)-offsetof(Type, member)))
/* Iterates over a list that is linked by `link`; the body may free the item. */
#define EACH_SAFELY(Type, item, list)                  \
    for (Type *item = TAILQ_FIRST(list), *item##_next; \
         item && (item##_next = TAILQ_NEXT(item, link), true); item = item##_next)

typedef struct HttpLoop HttpLoop;
typedef struct HttpConnection HttpConnection;

typedef struct HttpTask {
    TAILQ_ENTRY(HttpTask) link;
    void (*run)(struct HttpTask *task);
    bool is_queued;
} HttpTask;

typedef struct HttpServer {
    Server *server;
    uv_tcp_t listener;
    bool uses_tls;
    HttpLoop *loops;
    uint32_t next_loop;
    int64_t connections_max;
    _Atomic int64_t connections_count;
    _Atomic size_t body_bytes; /* of all requests in memory */
    struct Throttle *throttle;
    struct Provider *provider;
} HttpServer;

struct HttpLoop {
    HttpServer *http;
    Loop *base;
    Config *config; /* follows reloads within a tick */
    TAILQ_HEAD(, HttpTask) tasks;
    uv_check_t runner;
    uv_idle_t awake; /* keeps the loop from sleeping while tasks are queued */
    uv_timer_t tick;
    uv_async_t arrived;
    Mutex mutex; /* guards `arrivals` */
    TAILQ_HEAD(, HttpConnection) arrivals, connections;
    TAILQ_HEAD(BackendList, Backend) idle_backends; /* most recently used first */
    uint32_t idle_count;
    TAILQ_HEAD(, Query) waiting; /* see query/admission.h */
    TAILQ_HEAD(, Query) awaiting_keys;
    int64_t admitted_count, ticks, stalled_ticks;
    TAILQ_HEAD(, HttpTransaction) transactions;
    struct Topics *topics;
};

/* Queues the task, unless it is queued already. */
void http_schedule(HttpLoop *loop, HttpTask *task);
/* Ahead of the others, so that a short query frees its session before the next needs one. */
void http_schedule_first(HttpLoop *loop, HttpTask *task);
void http_unschedule(HttpLoop *loop, HttpTask *task);
/* Gives the loop a connection that has no handle. Any thread. */
void http_hand_over(HttpLoop *loop, HttpConnection *connection);

static inline int64_t http_now_ms(const HttpLoop *loop)
{
    return (int64_t)uv_now(&loop->base->uv);
}

static inline int64_t http_setting(const HttpLoop *loop, SettingId id)
{
    return settings_int(loop->config->settings, id);
}

/* NULL while a cluster node joins or reopens its database. */
static inline Node *http_node(const HttpLoop *loop)
{
    return loop->base->has_node ? loop->base->server->node : NULL;
}

#endif
