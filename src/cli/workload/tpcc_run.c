// SPDX-License-Identifier: Apache-2.0
//
// Terminals at work (see tpcc.h): each draws transactions in the specification's shares, runs them,
// repeats those that lost to another one, and notes how long each took until it was committed.
#include "cli/workload/tpcc.h"

#include <math.h>
#include <stdio.h>

#include "os/clock.h"
#include "os/thread.h"

#define NS_PER_US     1000
#define NS_PER_SECOND INT64_C(1000000000)
/* Latencies by their logarithm, eight steps a doubling. */
#define STEPS         8
#define BUCKETS       (STEPS * 40)

/* Of each hundred transactions; the rest are new orders. */
static const int SHARES[TPCC_KINDS] = {
    [TPCC_PAYMENT] = 43, [TPCC_ORDER_STATUS] = 4, [TPCC_DELIVERY] = 4, [TPCC_STOCK_LEVEL] = 4};

static const char *const NAMES[TPCC_KINDS] = {"new order", "payment", "order status", "delivery",
                                              "stock level"};

typedef struct Tally {
    int64_t done, rolled_back, repeated;
    int64_t total_us, slowest_us;
    int64_t buckets[BUCKETS];
} Tally;

typedef struct Worker {
    const TpccRun *run;
    TpccTerminal terminal;
    Thread thread;
    Ctx ctx;
    Status status;
    Scope *scope;
    int64_t until_ns;
    Tally tallies[TPCC_KINDS];
} Worker;

static TpccKind draw_kind(Random *random)
{
    int at = tpcc_between(random, 1, 100);

    for (int kind = TPCC_PAYMENT; kind < TPCC_KINDS; kind++) {
        at -= SHARES[kind];
        if (at <= 0)
            return (TpccKind)kind;
    }
    return TPCC_NEW_ORDER;
}

static void note(Tally *tally, int64_t us, bool rolled_back)
{
    int bucket = (int)(log2((double)us + 1) * STEPS);

    tally->done++;
    tally->rolled_back += rolled_back;
    tally->total_us += us;
    tally->slowest_us = MAX(tally->slowest_us, us);
    tally->buckets[MIN(bucket, BUCKETS - 1)]++;
}

/* One transaction, again and again until it is committed, or is meant not to be. */
static Status complete(Worker *worker)
{
    Random before;
    TpccKind kind = draw_kind(&worker->terminal.random);
    Tally *tally = &worker->tallies[kind];
    int64_t begun_ns = clock_mono_ns();
    bool rolled_back;
    Status st;

    for (before = worker->terminal.random;; worker->terminal.random = before) {
        st = tpcc_run_transaction(&worker->ctx, &worker->terminal, kind, &rolled_back);
        if (st != E_SERIALIZATION_FAILURE && st != E_DEADLOCK)
            break;
        error_clear(&worker->ctx);
        tally->repeated++;
    }
    if (st == OK)
        note(tally, (clock_mono_ns() - begun_ns) / NS_PER_US, rolled_back);
    return st;
}

static void work(void *arg)
{
    Worker *worker = arg;
    Status st = OK;

    while (st == OK && clock_mono_ns() < worker->until_ns)
        st = complete(worker);
    worker->status = st;
}

// --- the report --------------------------------------------------------------------------------

/* The latency that `share` of the transactions kept to, in ms. */
static double quantile_ms(const Tally *tally, double share)
{
    int64_t left = (int64_t)ceil((double)tally->done * share);
    int bucket = 0;

    for (; bucket < BUCKETS - 1; bucket++) {
        left -= tally->buckets[bucket];
        if (left <= 0)
            break;
    }
    return MIN(exp2((bucket + 1.0) / STEPS), (double)tally->slowest_us) / 1000;
}

static void add_tally(Tally *sum, const Tally *tally)
{
    sum->done += tally->done;
    sum->rolled_back += tally->rolled_back;
    sum->repeated += tally->repeated;
    sum->total_us += tally->total_us;
    sum->slowest_us = MAX(sum->slowest_us, tally->slowest_us);
    for (int i = 0; i < BUCKETS; i++)
        sum->buckets[i] += tally->buckets[i];
}

static void report(const Worker *workers, const TpccRun *run, double seconds)
{
    int64_t new_orders = 0;

    printf("%-14s%10s%12s%10s%10s%10s%10s%10s\n", "transaction", "count", "a minute", "mean ms",
           "p50 ms", "p99 ms", "max ms", "repeated");
    for (int kind = 0; kind < TPCC_KINDS; kind++) {
        Tally sum = {0};

        for (int i = 0; i < run->terminals; i++)
            add_tally(&sum, &workers[i].tallies[kind]);
        if (kind == TPCC_NEW_ORDER)
            new_orders = sum.done - sum.rolled_back;
        printf("%-14s%10lld%12.0f%10.2f%10.2f%10.2f%10.2f%10lld\n", NAMES[kind],
               (long long)sum.done, (double)sum.done * 60 / seconds,
               (double)sum.total_us / (double)MAX(sum.done, 1) / 1000, quantile_ms(&sum, 0.5),
               quantile_ms(&sum, 0.99), (double)sum.slowest_us / 1000, (long long)sum.repeated);
    }
    printf("%lld new orders committed, %.0f a minute\n", (long long)new_orders,
           (double)new_orders * 60 / seconds);
}

// --- the run -----------------------------------------------------------------------------------

static const char *url_of(Scope *scope, const TpccRun *run, int warehouse)
{
    const char *at = run->nodes;

    if (!at)
        return run->url;
    while (--warehouse > 0)
        at = strchr(at, ' ') ? strchr(at, ' ') + 1 : run->nodes;
    return scope_printf(scope, "%.*s", (int)strcspn(at, " "), at);
}

static Status open_worker(Ctx *ctx, Scope *scope, const Tpcc *tpcc, Worker *worker, int number)
{
    Status st = OK;
    TpccTerminal *terminal = &worker->terminal;

    terminal->tpcc = tpcc;
    terminal->warehouse = number % tpcc->warehouses + 1;
    terminal->district = number / tpcc->warehouses % TPCC_DISTRICTS + 1;
    random_seed(&terminal->random, worker->run->seed + (uint64_t)number);
    TRY(pg_client_open(ctx, scope, url_of(scope, worker->run, terminal->warehouse),
                       &terminal->client));
    TRY(tpcc_terminal_open(ctx, terminal));
done:
    return st;
}

Status tpcc_run(Ctx *ctx, const Tpcc *tpcc, const TpccRun *run)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "tpcc run");
    Worker *workers = scope_new_array(scope, Worker, run->terminals);
    int started = 0;

    for (int i = 0; i < run->terminals; i++) {
        workers[i].run = run;
        ctx_init(&workers[i].ctx);
        if (st == OK)
            st = open_worker(ctx, scope, tpcc, &workers[i], i);
    }
    int64_t begun_ns = clock_mono_ns();
    for (; st == OK && started < run->terminals; started++) {
        workers[started].until_ns = begun_ns + run->seconds * NS_PER_SECOND;
        st = thread_start(ctx, &workers[started].thread, "terminal", work, &workers[started]);
    }
    for (int i = 0; i < run->terminals; i++) {
        thread_join(&workers[i].thread);
        if (workers[i].status != OK && st == OK) {
            st = workers[i].status;
            error_adopt(ctx, &workers[i].ctx);
        }
        ctx_free(&workers[i].ctx);
    }
    if (started)
        report(workers, run, (double)(clock_mono_ns() - begun_ns) / (double)NS_PER_SECOND);
    scope_close(scope);
    return st;
}
