// SPDX-License-Identifier: Apache-2.0
//
// The lines from other nodes, and the threads that serve their calls. A thread that receives a
// request serves it. Calls may block, so another thread always stays free for the next one. A
// branch between two calls has no thread. A line is cut when its caller is down, and a stream is
// ended when it holds state for a coordinator that has been replaced. An event loop receives the
// requests of another node's loop, and leaves those that would block to the threads.
#include "cluster/net/line.h"
#include "os/poller.h"
#include "shard/set/participant.h"

#define BUCKETS_COUNT 64u
#define SWEEP_NS      (LINE_POLL_MS * SHARD_MS_NS)
/* A thread ends after this long without work, unless it is the last free one. */
#define IDLE_NS       (5000 * SHARD_MS_NS)

typedef struct Inlets Inlets;

/* The serving end of a channel. */
typedef struct Endpoint {
    struct Endpoint *next, *next_ready;
    struct Inlet *inlet;
    uint32_t stream;
    bool is_busy;              /* it is ready or being served, so only that thread uses the rest */
    bool is_closed;            /* it is in no bucket, and is only to be freed */
    bool is_waiting, is_woken; /* its call awaits its turn in a set; and that has come already */
    StrBuf request;
    Branch *branch;
} Endpoint;

typedef struct Inlet {
    struct Inlet *next;
    Inlets *inlets;
    NodeId from;
    Line *line;
    uint64_t key;                     /* in the threads' poller */
    ShardLoop *loop;                  /* that receives; NULL: the threads */
    LoopSocket socket;                /* for that loop */
    Endpoint **arrived_end;           /* of the loop's list of requests, while it receives */
    bool is_receiving, has_news;      /* the latter came while a thread was receiving */
    uint32_t references;              /* its endpoints, and one until it has ended */
    Endpoint *buckets[BUCKETS_COUNT]; /* by stream */
} Inlet;

typedef struct CallThread {
    struct CallThread *next;
    Inlets *inlets;
    Thread thread;
    bool has_ended;
    StrBuf reply;
} CallThread;

struct Inlets {
    ShardService *service;
    Poller poller;
    Mutex mutex; /* guards the rest, and what that points to */
    Inlet *first;
    Endpoint *ready, **ready_end;
    CallThread *threads;
    uint32_t free_count; /* threads that are not serving */
    uint64_t last_number;
    ShardLoop **loops; /* NULL where one is not running */
    uint32_t loops_count;
    int64_t sweep_ns;
};

// --- endpoints ----------------------------------------------------------------------------------

static Endpoint **find_locked(Inlet *inlet, uint32_t stream)
{
    Endpoint **at = &inlet->buckets[stream % BUCKETS_COUNT];

    while (*at && (*at)->stream != stream)
        at = &(*at)->next;
    return at;
}

static void make_ready_locked(Endpoint *endpoint)
{
    Inlets *self = endpoint->inlet->inlets;

    endpoint->is_busy = true;
    endpoint->next_ready = NULL;
    *self->ready_end = endpoint;
    self->ready_end = &endpoint->next_ready;
}

static void resume_locked(Endpoint *endpoint)
{
    ShardLoop *loop = endpoint->inlet->loop;

    endpoint->is_waiting = endpoint->is_woken = false;
    if (!loop || loop->has_left) {
        make_ready_locked(endpoint);
        poller_wake(&endpoint->inlet->inlets->poller);
        return;
    }
    endpoint->next_ready = loop->resumed;
    loop->resumed = endpoint;
    if (loop != shard_own_loop() && !endpoint->next_ready)
        loop->host.wake(loop->host.arg);
}

static void wake_endpoint(void *arg)
{
    Endpoint *endpoint = arg;
    Inlets *self = endpoint->inlet->inlets;

    mutex_lock(&self->mutex);
    if (endpoint->is_waiting)
        resume_locked(endpoint);
    else
        endpoint->is_woken = true;
    mutex_unlock(&self->mutex);
}

/* Ending its branch may block, so that is work like a call. */
static void close_locked(Endpoint **at)
{
    Endpoint *endpoint = *at;

    *at = endpoint->next;
    endpoint->is_closed = true;
    if (!endpoint->is_busy)
        make_ready_locked(endpoint);
}

static void unref_locked(Inlet *inlet)
{
    if (--inlet->references > 0)
        return;
    line_free(inlet->line);
    mem_free(inlet);
}

static void end_inlet_locked(Inlet *inlet)
{
    Inlet **at = &inlet->inlets->first;

    while (*at != inlet)
        at = &(*at)->next;
    *at = inlet->next;
    for (uint32_t i = 0; i < BUCKETS_COUNT; i++) {
        while (inlet->buckets[i])
            close_locked(&inlet->buckets[i]);
    }
    loop_socket_close(&inlet->socket);
    line_cut(inlet->line);
    unref_locked(inlet);
}

static bool take_piece_locked(Inlet *inlet, const Piece *piece)
{
    Endpoint **at = find_locked(inlet, piece->head.stream);

    if (piece->head.flags & PIECE_CLOSES) {
        if (*at)
            close_locked(at);
        return true;
    }
    if (!*at && !(piece->head.flags & PIECE_OPENS)) { /* its state is gone */
        if (!(piece->head.flags & PIECE_MORE))
            line_send_close(inlet->line, piece->head.stream);
        return true;
    }
    if (!*at) {
        *at = mem_alloc(sizeof **at);
        **at = (Endpoint){.inlet = inlet, .stream = piece->head.stream, .branch = branch_new()};
        (*at)->branch->waker = (TxnWaker){wake_endpoint, *at};
        inlet->references++;
    }
    if ((*at)->is_busy || (*at)->request.len + piece->bytes.len > MESSAGE_BYTES_MAX)
        return false;
    strbuf_append_str(&(*at)->request, piece->bytes);
    if (piece->head.flags & PIECE_MORE)
        return true;
    if (!inlet->arrived_end) {
        make_ready_locked(*at);
        return true;
    }
    (*at)->is_busy = true;
    (*at)->next_ready = NULL;
    *inlet->arrived_end = *at;
    inlet->arrived_end = &(*at)->next_ready;
    return true;
}

static bool take_piece(void *arg, const Piece *piece)
{
    Inlet *inlet = arg;

    mutex_lock(&inlet->inlets->mutex);
    bool is_right = take_piece_locked(inlet, piece);
    mutex_unlock(&inlet->inlets->mutex);
    return is_right;
}

static bool is_wanted(void *arg)
{
    const Inlet *inlet = arg;
    const ShardService *service = inlet->inlets->service;

    return !service->stopping && cluster_is_reachable(*service->home, inlet->from);
}

static void sweep_bucket_locked(Endpoint **at, uint64_t term)
{
    while (*at) {
        const Branch *branch = (*at)->branch;
        bool is_stale = !(*at)->is_busy && branch->participant && branch->home_term < term;

        if (is_stale)
            close_locked(at);
        else
            at = &(*at)->next;
    }
}

/* The thread that finds a line cut ends its inlet. */
static void sweep_locked(Inlets *self)
{
    uint64_t term = shard_home_view(self->service).term;

    for (Inlet *inlet = self->first; inlet; inlet = inlet->next) {
        if (!is_wanted(inlet))
            line_cut(inlet->line);
        line_flush(inlet->line);
        for (uint32_t i = 0; i < BUCKETS_COUNT; i++)
            sweep_bucket_locked(&inlet->buckets[i], term);
    }
}

// --- threads: each step is entered and left with the mutex held ---------------------------------

static void free_endpoint_locked(Inlets *self, Endpoint *endpoint)
{
    mutex_unlock(&self->mutex);
    branch_free(endpoint->branch);
    strbuf_free(&endpoint->request);
    mutex_lock(&self->mutex);
    unref_locked(endpoint->inlet);
    mem_free(endpoint);
}

static void recycle(StrBuf *buffer)
{
    strbuf_clear(buffer);
    if (buffer->cap > CALL_BYTES_TARGET)
        strbuf_free(buffer);
}

/* The endpoint is free again before its reply goes out, since the next request follows at once. */
static void serve_locked(Inlets *self, Endpoint *endpoint, StrBuf *reply)
{
    Inlet *inlet = endpoint->inlet;
    PieceHead head = {.stream = endpoint->stream};

    mutex_unlock(&self->mutex);
    Str request = strbuf_str(&endpoint->request);
    if (endpoint_serve(self->service, endpoint->branch, request, reply) == STATUS_TO_POOL) {
        ASSERT(shard_on_event_loop());
        mutex_lock(&self->mutex);
        if (endpoint->branch->turn == TURN_NOT_AWAITED)
            make_ready_locked(endpoint);
        else if (endpoint->is_woken)
            resume_locked(endpoint);
        else
            endpoint->is_waiting = true;
        return;
    }
    bool is_open = reply->ptr[REPLY_IS_OPEN_AT];
    recycle(&endpoint->request);
    mutex_lock(&self->mutex);
    bool is_awaited = !endpoint->is_closed;
    if (is_awaited && !is_open)
        close_locked(find_locked(inlet, head.stream));
    bool is_done = endpoint->is_busy = endpoint->is_closed;
    inlet->references++;
    mutex_unlock(&self->mutex);
    if (is_awaited && shard_on_event_loop())
        line_post(inlet->line, head, strbuf_str(reply));
    else if (is_awaited)
        (void)line_send(inlet->line, head, strbuf_str(reply), (Patience){is_wanted, inlet});
    recycle(reply);
    mutex_lock(&self->mutex);
    if (is_done)
        free_endpoint_locked(self, endpoint);
    unref_locked(inlet);
}

static Endpoint *take_ready_locked(Inlets *self)
{
    Endpoint *endpoint = self->ready;

    self->ready = endpoint->next_ready;
    if (!self->ready)
        self->ready_end = &self->ready;
    return endpoint;
}

/* NULL: it has ended, or another thread is receiving and will see the input. */
static Inlet *take_event_locked(Inlets *self, PollerEvent event)
{
    Inlet *inlet = self->first;

    while (inlet && inlet->key != event.key)
        inlet = inlet->next;
    if (!inlet)
        return NULL;
    inlet->has_news = inlet->is_receiving || event.has_ended;
    return inlet->is_receiving ? NULL : inlet;
}

/* A short read has emptied the socket, so it usually needs no system call to be watched again. */
static void receive_locked(Inlets *self, Inlet *inlet)
{
    inlet->is_receiving = true;
    mutex_unlock(&self->mutex);
    bool is_open = line_receive(inlet->line, false, take_piece, inlet);
    mutex_lock(&self->mutex);
    inlet->is_receiving = false;
    if (is_open && !inlet->loop && (inlet->has_news || line_may_have_more(inlet->line)))
        is_open = poller_watch(&self->poller, line_fd(inlet->line), inlet->key, false);
    if (!is_open)
        end_inlet_locked(inlet);
}

static void await_input_locked(Inlets *self)
{
    PollerEvent event;

    mutex_unlock(&self->mutex);
    uint32_t count = poller_wait(&self->poller, LINE_POLL_MS, &event, 1);
    mutex_lock(&self->mutex);
    Inlet *inlet = count ? take_event_locked(self, event) : NULL;
    if (inlet)
        receive_locked(self, inlet);
}

static void reap_locked(Inlets *self)
{
    for (CallThread **at = &self->threads; *at;) {
        CallThread *thread = *at;

        if (!thread->has_ended) {
            at = &thread->next;
            continue;
        }
        *at = thread->next;
        thread_join(&thread->thread);
        mem_free(thread);
    }
}

static void thread_main(void *arg);

/* If none can be started, the next call waits for one that ends. */
static void keep_one_free_locked(Inlets *self)
{
    Ctx ctx;

    if (self->free_count > 0 || self->service->stopping)
        return;
    CallThread *thread = mem_alloc(sizeof *thread);
    *thread = (CallThread){.next = self->threads, .inlets = self};
    ctx_init(&ctx);
    if (thread_start(&ctx, &thread->thread, "shard-calls", thread_main, thread) == OK) {
        self->threads = thread;
        self->free_count++;
    } else {
        mem_free(thread);
    }
    ctx_free(&ctx);
}

static void work_locked(Inlets *self, StrBuf *reply)
{
    Endpoint *endpoint = take_ready_locked(self);

    self->free_count--;
    if (self->ready && self->free_count)
        poller_wake(&self->poller);
    keep_one_free_locked(self);
    if (endpoint->is_closed)
        free_endpoint_locked(self, endpoint);
    else
        serve_locked(self, endpoint, reply);
    self->free_count++;
}

static void thread_main(void *arg)
{
    CallThread *thread = arg;
    Inlets *self = thread->inlets;

    mutex_lock(&self->mutex);
    for (int64_t worked_ns = clock_mono_ns(); !self->service->stopping;) {
        int64_t now_ns = clock_mono_ns();

        if (self->ready) {
            work_locked(self, &thread->reply);
            worked_ns = clock_mono_ns();
        } else if (now_ns >= self->sweep_ns) {
            self->sweep_ns = now_ns + SWEEP_NS;
            sweep_locked(self);
            reap_locked(self);
        } else if (self->free_count > 1 && now_ns - worked_ns > IDLE_NS) {
            break;
        } else {
            await_input_locked(self);
        }
    }
    self->free_count--;
    strbuf_free(&thread->reply);
    thread->has_ended = true;
    poller_wake(&self->poller); /* the next one may have to stop too */
    mutex_unlock(&self->mutex);
}

// --- event loops --------------------------------------------------------------------------------

/* Serves a list of calls, and releases the mutex. Replies to one node go out together. */
static void serve_all_and_unlock(Inlets *self, ShardLoop *loop, Endpoint *list)
{
    while (list) {
        Inlet *inlet = list->inlet;

        inlet->references++;
        while (list && list->inlet == inlet) {
            Endpoint *endpoint = list;

            list = endpoint->next_ready;
            if (endpoint->is_closed)
                make_ready_locked(endpoint);
            else
                serve_locked(self, endpoint, &loop->reply);
        }
        mutex_unlock(&self->mutex);
        line_flush(inlet->line);
        mutex_lock(&self->mutex);
        unref_locked(inlet);
    }
    bool needs_thread = self->ready != NULL;
    mutex_unlock(&self->mutex);
    if (needs_thread)
        poller_wake(&self->poller);
}

static void serve_on_loop(void *arg)
{
    Inlet *inlet = arg;
    Inlets *self = inlet->inlets;
    Endpoint *arrived = NULL;

    mutex_lock(&self->mutex);
    inlet->references++;
    inlet->arrived_end = &arrived;
    receive_locked(self, inlet);
    inlet->arrived_end = NULL;
    unref_locked(inlet);
    serve_all_and_unlock(self, shard_own_loop(), arrived);
}

static void give_to_threads_locked(Inlets *self, Inlet *inlet)
{
    loop_socket_close(&inlet->socket);
    inlet->loop = NULL;
    if (!poller_watch(&self->poller, line_fd(inlet->line), inlet->key, true))
        end_inlet_locked(inlet);
}

void inlets_review_on_loop(Inlets *self, ShardLoop *loop)
{
    mutex_lock(&self->mutex);
    for (Inlet *inlet = self->first, *next; inlet; inlet = next) {
        next = inlet->next;
        if (inlet->loop != loop || inlet->socket.watch)
            continue;
        if (loop_socket_open(&inlet->socket, line_fd(inlet->line)))
            loop_socket_switch(&inlet->socket, true);
        else
            give_to_threads_locked(self, inlet);
    }
    mutex_unlock(&self->mutex);
}

void inlets_resume_on_loop(Inlets *self, ShardLoop *loop)
{
    while (loop->resumed) {
        mutex_lock(&self->mutex);
        serve_all_and_unlock(self, loop, atomic_exchange(&loop->resumed, NULL));
    }
}

void inlets_add_loop(Inlets *self, ShardLoop *loop, uint32_t index)
{
    mutex_lock(&self->mutex);
    self->loops = mem_realloc(self->loops, MAX(self->loops_count, index + 1) * sizeof(ShardLoop *));
    while (self->loops_count <= index)
        self->loops[self->loops_count++] = NULL;
    self->loops[index] = loop;
    mutex_unlock(&self->mutex);
}

void inlets_remove_loop(Inlets *self, ShardLoop *loop)
{
    mutex_lock(&self->mutex);
    for (uint32_t i = 0; i < self->loops_count; i++)
        self->loops[i] = self->loops[i] == loop ? NULL : self->loops[i];
    for (Inlet *inlet = self->first, *next; inlet; inlet = next) {
        next = inlet->next;
        if (inlet->loop == loop)
            give_to_threads_locked(self, inlet);
    }
    loop->has_left = true;
    for (Endpoint *endpoint = atomic_exchange(&loop->resumed, NULL), *next; endpoint;
         endpoint = next) {
        next = endpoint->next_ready;
        resume_locked(endpoint);
    }
    mutex_unlock(&self->mutex);
}

/* A node under little load uses only its first loop, and then so does this one. */
static ShardLoop *choose_loop_locked(const Inlets *self, NodeId from)
{
    uint32_t count = 0;

    for (const Inlet *inlet = self->first; inlet; inlet = inlet->next)
        count += inlet->from == from && inlet->loop;
    return self->loops_count ? self->loops[count % self->loops_count] : NULL;
}

// --- the service --------------------------------------------------------------------------------

void shard_accept(ShardService *service, LinkSocket socket, NodeId from, bool is_for_loop)
{
    Inlets *self = service->inlets;
    Inlet *inlet = mem_alloc(sizeof *inlet);

    mutex_lock(&self->mutex);
    *inlet = (Inlet){.next = self->first,
                     .inlets = self,
                     .from = from,
                     .line = line_adopt(socket),
                     .key = ++self->last_number,
                     .loop = is_for_loop ? choose_loop_locked(self, from) : NULL,
                     .socket = {.on_input = serve_on_loop, .arg = inlet},
                     .references = 1};
    self->first = inlet;
    if (service->stopping)
        end_inlet_locked(inlet);
    else if (inlet->loop)
        shard_loop_request_review(inlet->loop);
    else
        give_to_threads_locked(self, inlet);
    keep_one_free_locked(self);
    mutex_unlock(&self->mutex);
}

Inlets *inlets_new(ShardService *service)
{
    Inlets *self = mem_alloc_zero(sizeof *self);
    bool has_poller = poller_open(&self->poller);

    ASSERT(has_poller);
    self->service = service;
    self->ready_end = &self->ready;
    mutex_init(&self->mutex);
    return self;
}

void inlets_stop(Inlets *self)
{
    mutex_lock(&self->mutex);
    CallThread *threads = self->threads;
    self->threads = NULL;
    for (Inlet *inlet = self->first; inlet; inlet = inlet->next)
        line_cut(inlet->line);
    poller_wake(&self->poller);
    mutex_unlock(&self->mutex);
    for (CallThread *next; threads; threads = next) {
        next = threads->next;
        thread_join(&threads->thread);
        mem_free(threads);
    }
    mutex_lock(&self->mutex);
    while (self->first)
        end_inlet_locked(self->first);
    while (self->ready)
        free_endpoint_locked(self, take_ready_locked(self));
    mutex_unlock(&self->mutex);
}

void inlets_free(Inlets *self)
{
    ASSERT(!self->first && !self->threads);
    poller_close(&self->poller);
    mutex_free(&self->mutex);
    mem_free(self->loops);
    mem_free(self);
}
