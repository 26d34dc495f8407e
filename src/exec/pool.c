// SPDX-License-Identifier: Apache-2.0
//
// A queue of tasks, first in first out, and the threads that serve it. Statements handed over by
// exec_pool_submit and the helpers of parallel queries share it. A thread that waits for something
// outside is away: it is replaced for as long, and who is one too many afterwards ends. So is one
// that has been at a task for long while others wait: a few endless statements may not keep all the
// rest from beginning, and the system shares the cores among those that have begun.
#include "exec/pool.h"

#include "base/memory.h"
#include "exec/share/cpu_share.h"
#include "os/clock.h"
#include "os/crash.h"
#include "os/host.h"

/* A task that waits longer than this gets a thread of its own, if there are not too many. */
#define PATIENCE_NS    10000000
#define LONG_TASKS_MAX 64
/* A surplus thread is kept so long for the next wait. */
#define PARKED_NS      1000000000
/* For each short statement a thread gives way this long. That is far more than it takes, so that
   statements which the pool has slowed down still earn enough to recover. */
#define SHORT_NS       500000
/* Up to so many short statements in SHORT_NS could not use a core that a pause leaves them. */
#define LIGHT_SHORTS   2
/* A burst of so many is still a light load. */
#define BURST_SHORTS   16
#define OWED_NS_MAX    100000000
/* A yield that takes longer has let another thread run. */
#define CONTENDED_NS   20000
/* A younger task may be a transaction's statement, so it only yields. */
#define PAUSE_AGE_NS   5000000
/* A thread that gives way pauses for at most so many times as long as it has worked. */
enum { PAUSE_FACTOR = 8 };

typedef struct Submitted {
    PoolTask task;
    void (*fn)(void *arg);
    void *arg;
} Submitted;

typedef struct PoolThread {
    struct PoolThread *next;
    WorkerPool *pool;
    Thread thread;
    int64_t since_ns;   /* when its task began; 0: it has none */
    int64_t resumed_ns; /* when it last gave way, or its task began; its own */
    int64_t owed_ns;    /* to short statements; its own */
    uint32_t shorts_seen;
    bool waits;   /* between wait_begin and wait_end */
    bool is_long; /* its task */
    bool ended;
} PoolThread;

static _Thread_local PoolThread *pool_self;

struct WorkerPool {
    _Atomic uint32_t references;
    _Atomic uint32_t submitted_count; /* queued or running */
    _Atomic uint32_t shorts_count;    /* short statements while a thread had a task; it wraps */
    _Atomic uint32_t busy_count;      /* threads with a task */
    Mutex lock;
    Condition work;
    Condition late; /* wakes the watch: tasks may have to wait */
    PoolTask *first;
    PoolTask **end;
    bool closing;
    uint32_t threads_wanted;
    uint32_t threads_count; /* that have not ended */
    uint32_t queued_count;
    uint32_t idle_count; /* threads without a task, also if one is on its way to them */
    uint32_t long_count;
    uint32_t away_count; /* that wait, or are at a long task */
    PoolThread *threads;
    Condition recall;
    uint32_t parked_count, recalled_count;
    Thread watch;
    bool watches; /* it waits for the patience to end, not for work */
};

static uint32_t present_locked(const WorkerPool *pool)
{
    return pool->threads_count - pool->away_count;
}

/* More threads work than the pool should have: those that were away are back. */
static bool has_surplus_locked(const WorkerPool *pool)
{
    return present_locked(pool) > pool->threads_wanted;
}

static void set_state_locked(PoolThread *thread, bool waits, bool is_long)
{
    WorkerPool *pool = thread->pool;

    pool->away_count -= thread->waits || thread->is_long;
    pool->long_count -= thread->is_long;
    thread->waits = waits;
    thread->is_long = is_long;
    pool->away_count += waits || is_long;
    pool->long_count += is_long;
}

/* A surplus thread leaves the pool for a while; true: it is needed again. */
static bool park_locked(WorkerPool *pool)
{
    int64_t deadline_ns = clock_mono_ns() + PARKED_NS;

    pool->threads_count--;
    pool->parked_count++;
    while (!pool->recalled_count && !pool->closing &&
           condition_wait_until(&pool->recall, &pool->lock, deadline_ns))
        ;
    if (pool->recalled_count == 0) {
        pool->parked_count--;
        return false;
    }
    pool->recalled_count--;
    return true;
}

/* NULL: the thread was parked, and may have ended. */
static PoolTask *take_task(PoolThread *self)
{
    WorkerPool *pool = self->pool;
    PoolTask *task = NULL;

    if (self->since_ns)
        atomic_fetch_sub_explicit(&pool->busy_count, 1, memory_order_relaxed);
    mutex_lock(&pool->lock);
    set_state_locked(self, false, false);
    self->since_ns = 0;
    pool->idle_count++;
    while (pool->first == NULL && !pool->closing && !has_surplus_locked(pool))
        condition_wait(&pool->work, &pool->lock);
    pool->idle_count--;
    if (has_surplus_locked(pool) && !pool->closing) {
        if (pool->first)
            condition_signal(&pool->work); /* the signal was meant for one that stays */
    } else if (pool->first) {
        task = pool->first;
        pool->first = task->next;
        if (pool->first == NULL)
            pool->end = &pool->first;
        task->queued = false;
        pool->queued_count--;
        self->since_ns = clock_mono_ns();
        self->shorts_seen = atomic_load_explicit(&pool->shorts_count, memory_order_relaxed);
        self->owed_ns = (int64_t)-BURST_SHORTS * SHORT_NS;
        self->resumed_ns = self->since_ns;
        atomic_fetch_add_explicit(&pool->busy_count, 1, memory_order_relaxed);
    }
    if (task == NULL)
        self->ended = !park_locked(pool);
    mutex_unlock(&pool->lock);
    return task;
}

static void pool_thread(void *arg)
{
    PoolTask *task;

    pool_self = arg;
    while (!pool_self->ended) {
        task = take_task(arg);
        if (task == NULL)
            continue;
        bool detached = task->detached;
        cpu_share_switch(task->account);
        crash_statement = task->statement;
        task->fn(task->arg);
        crash_statement = NULL;
        cpu_share_switch(NULL);
        if (detached)
            atomic_fetch_sub(&pool_self->pool->submitted_count, 1);
        else
            event_set(&task->done);
    }
}

static Status start_thread_locked(Ctx *ctx, WorkerPool *pool)
{
    Status st = OK;
    PoolThread *thread = mem_alloc_zero(sizeof *thread);

    thread->pool = pool;
    TRY(thread_start(ctx, &thread->thread, "dbaspot-pool", pool_thread, thread));
    thread->next = pool->threads;
    pool->threads = thread;
    pool->threads_count++;
    thread = NULL;
done:
    mem_free(thread);
    return st;
}

/* More threads, as far as they are missing; one less for a while if the system has none. */
static void fill_locked(WorkerPool *pool)
{
    Ctx ctx;

    ctx_init(&ctx);
    for (; present_locked(pool) < pool->threads_wanted && pool->parked_count;
         pool->parked_count--) {
        pool->threads_count++;
        pool->recalled_count++;
        condition_signal(&pool->recall);
    }
    while (present_locked(pool) < pool->threads_wanted && start_thread_locked(&ctx, pool) == OK)
        ;
    ctx_free(&ctx);
}

/* Threads that have ended, or all. They are joined without the lock that they end under. */
static void join_threads(WorkerPool *pool, bool all)
{
    PoolThread *gone = NULL;

    mutex_lock(&pool->lock);
    for (PoolThread **at = &pool->threads; *at;) {
        PoolThread *thread = *at;
        if (!all && !thread->ended) {
            at = &thread->next;
            continue;
        }
        *at = thread->next;
        thread->next = gone;
        gone = thread;
    }
    mutex_unlock(&pool->lock);
    while (gone) {
        PoolThread *next = gone->next;
        thread_join(&gone->thread);
        mem_free(gone);
        gone = next;
    }
}

/* Threads that have been at their task for long are away. */
static void relieve_locked(WorkerPool *pool)
{
    int64_t now = clock_mono_ns();

    for (PoolThread *thread = pool->threads; thread; thread = thread->next) {
        if (thread->since_ns && !thread->is_long && now - thread->since_ns >= PATIENCE_NS &&
            pool->long_count < LONG_TASKS_MAX)
            set_state_locked(thread, thread->waits, true);
    }
    fill_locked(pool);
}

/* Sleeps but when tasks wait and nobody is free. */
static void watch(void *arg)
{
    WorkerPool *pool = arg;

    mutex_lock(&pool->lock);
    while (!pool->closing) {
        if (pool->queued_count <= pool->idle_count) {
            condition_wait(&pool->late, &pool->lock);
            continue;
        }
        const PoolTask *first = pool->first;
        int64_t deadline_ns = clock_mono_ns() + PATIENCE_NS;
        pool->watches = true;
        while (!pool->closing && condition_wait_until(&pool->late, &pool->lock, deadline_ns))
            ;
        pool->watches = false;
        if (pool->first == first && !pool->closing)
            relieve_locked(pool);
        mutex_unlock(&pool->lock);
        join_threads(pool, false);
        mutex_lock(&pool->lock);
    }
    mutex_unlock(&pool->lock);
}

Status exec_pool_open(Ctx *ctx, uint32_t threads, WorkerPool **out)
{
    Status st = OK;
    WorkerPool *pool = mem_alloc_zero(sizeof *pool);

    pool->references = 1;
    pool->end = &pool->first;
    pool->threads_wanted = MAX(threads, 1);
    mutex_init(&pool->lock);
    condition_init(&pool->work);
    condition_init(&pool->recall);
    condition_init(&pool->late);
    TRY(thread_start(ctx, &pool->watch, "dbaspot-watch", watch, pool));
    mutex_lock(&pool->lock);
    for (uint32_t i = 0; i < pool->threads_wanted && st == OK; i++)
        st = start_thread_locked(ctx, pool);
    mutex_unlock(&pool->lock);
    TRY(st);
    *out = pool;
    pool = NULL;
done:
    exec_pool_close(pool);
    return st;
}

WorkerPool *pool_share(WorkerPool *pool)
{
    atomic_fetch_add(&pool->references, 1);
    return pool;
}

void pool_await_submitted(WorkerPool *pool)
{
    while (pool->submitted_count)
        thread_yield();
}

void exec_pool_close(WorkerPool *pool)
{
    if (pool == NULL || atomic_fetch_sub(&pool->references, 1) > 1)
        return;
    mutex_lock(&pool->lock);
    pool->closing = true;
    condition_broadcast(&pool->work);
    condition_broadcast(&pool->recall);
    condition_signal(&pool->late);
    mutex_unlock(&pool->lock);
    thread_join(&pool->watch);
    join_threads(pool, true);
    ASSERT(pool->first == NULL && pool->threads_count == 0 && pool->away_count == 0);
    condition_free(&pool->work);
    condition_free(&pool->recall);
    condition_free(&pool->late);
    mutex_free(&pool->lock);
    mem_free(pool);
}

void exec_pool_wait_begin(WorkerPool *pool)
{
    if (pool_self == NULL)
        return;
    join_threads(pool, false);
    mutex_lock(&pool->lock);
    set_state_locked(pool_self, true, pool_self->is_long);
    if (pool->queued_count > pool->idle_count)
        fill_locked(pool);
    mutex_unlock(&pool->lock);
}

void exec_pool_wait_end(WorkerPool *pool)
{
    if (pool_self == NULL)
        return;
    mutex_lock(&pool->lock);
    set_state_locked(pool_self, false, pool_self->is_long);
    if (has_surplus_locked(pool))
        condition_signal(&pool->work);
    mutex_unlock(&pool->lock);
}

bool pool_has_this_thread(void)
{
    return pool_self != NULL;
}

void pool_set_waiting(bool waits)
{
    (waits ? exec_pool_wait_begin : exec_pool_wait_end)(pool_self->pool);
}

bool pool_is_full(WorkerPool *pool)
{
    mutex_lock(&pool->lock);
    uint32_t tasks = atomic_load_explicit(&pool->busy_count, memory_order_relaxed);
    bool is_full = tasks + pool->queued_count >= pool->threads_wanted + pool->away_count;
    mutex_unlock(&pool->lock);
    return is_full;
}

void exec_pool_note_short(WorkerPool *pool)
{
    /* An idle pool costs the event loops no write to a shared cache line. */
    if (exec_pool_is_busy(pool))
        atomic_fetch_add_explicit(&pool->shorts_count, 1, memory_order_relaxed);
}

bool exec_pool_is_busy(const WorkerPool *pool)
{
    return atomic_load_explicit(&pool->busy_count, memory_order_relaxed) > 0;
}

/* Pauses are too short to need cancelling. */
static void pause_until(int64_t deadline_ns)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (host_sleep_until(&ctx, deadline_ns) != OK)
        error_clear(&ctx);
    ctx_free(&ctx);
}

/* A lower priority would rank the pool below other programs too, and a yield alone leaves it a fair
   share. So a thread whose core is in demand pauses, but only for as long as the short statements
   of this node have earned. Under a light load of them it only yields. */
bool pool_give_way(void)
{
    PoolThread *self = pool_self;

    if (self == NULL)
        return false;
    uint32_t shorts = atomic_load_explicit(&self->pool->shorts_count, memory_order_relaxed);
    if (shorts == self->shorts_seen && self->owed_ns <= 0)
        return false;
    int64_t now_ns = clock_mono_ns();
    self->owed_ns += (int64_t)(shorts - self->shorts_seen) * SHORT_NS -
                     (now_ns - self->resumed_ns) * LIGHT_SHORTS;
    self->owed_ns =
        MIN(MAX(self->owed_ns, (int64_t)-BURST_SHORTS * SHORT_NS), (int64_t)OWED_NS_MAX);
    self->shorts_seen = shorts;
    int64_t pause_ns = MIN(self->owed_ns, (now_ns - self->resumed_ns) * PAUSE_FACTOR);
    thread_yield();
    int64_t away_ns = clock_mono_ns() - now_ns;
    if (away_ns > CONTENDED_NS && away_ns < pause_ns && now_ns - self->since_ns > PAUSE_AGE_NS)
        pause_until(now_ns + pause_ns);
    self->resumed_ns = clock_mono_ns();
    if (self->owed_ns > 0)
        self->owed_ns -= MAX(self->resumed_ns - now_ns, SHORT_NS);
    return true;
}

static void enqueue(WorkerPool *pool, PoolTask *task)
{
    task->next = NULL;
    task->queued = true;
    mutex_lock(&pool->lock);
    *pool->end = task;
    pool->end = &task->next;
    pool->queued_count++;
    if (pool->queued_count > pool->idle_count && !pool->closing)
        fill_locked(pool);
    if (pool->queued_count > pool->idle_count && !pool->watches)
        condition_signal(&pool->late);
    mutex_unlock(&pool->lock);
    /* A thread that was woken under the lock would at once sleep on it again. */
    condition_signal(&pool->work);
}

static void run_submitted(void *arg)
{
    Submitted submitted = *(Submitted *)arg;

    mem_free(arg);
    submitted.fn(submitted.arg);
}

void exec_pool_submit(WorkerPool *pool, void (*fn)(void *arg), void *arg)
{
    Submitted *submitted = mem_alloc_zero(sizeof *submitted);

    submitted->fn = fn;
    submitted->arg = arg;
    submitted->task.fn = run_submitted;
    submitted->task.arg = submitted;
    submitted->task.detached = true;
    atomic_fetch_add(&pool->submitted_count, 1);
    enqueue(pool, &submitted->task);
}

void pool_task_start(WorkerPool *pool, PoolTask *task, void (*fn)(void *arg), void *arg)
{
    task->fn = fn;
    task->arg = arg;
    task->detached = false;
    task->account = cpu_share_current();
    task->statement = task->detached ? NULL : crash_statement;
    event_init(&task->done);
    enqueue(pool, task);
}

void pool_task_finish(WorkerPool *pool, PoolTask *task)
{
    bool withdrawn;

    mutex_lock(&pool->lock);
    withdrawn = task->queued;
    if (withdrawn) {
        PoolTask **link = &pool->first;
        while (*link != task)
            link = &(*link)->next;
        *link = task->next;
        if (task->next == NULL)
            pool->end = link;
        task->queued = false;
        pool->queued_count--;
    }
    mutex_unlock(&pool->lock);
    if (!withdrawn)
        event_wait(&task->done);
}

/* Such a task may outlive its statement, so it names none for a crash report. */
static void *start_lent_task(void *pool, void (*fn)(void *arg), void *arg)
{
    PoolTask *task = mem_alloc(sizeof *task);

    *task = (PoolTask){.fn = fn, .arg = arg, .account = cpu_share_current()};
    event_init(&task->done);
    enqueue(pool, task);
    return task;
}

static void finish_lent_task(void *pool, void *task)
{
    pool_task_finish(pool, task);
    mem_free(task);
}

TaskRunner pool_task_runner(WorkerPool *pool, uint32_t threads)
{
    uint32_t tasks_max = pool && threads ? threads - 1 : 0;

    return (TaskRunner){start_lent_task, finish_lent_task, pool, tasks_max};
}
