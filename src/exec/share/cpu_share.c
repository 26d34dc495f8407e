// SPDX-License-Identifier: Apache-2.0
//
// A feedback controller sets each account's rate limit from the use that was measured in the last
// period. It lowers limits only under contention, so idle cores are never withheld. A limit is
// enforced as a token bucket. See cpu_share.h.
#include "exec/share/cpu_share.h"

#include "exec/pool.h"
#include "os/clock.h"
#include "os/helper/helper.h"
#include "os/host.h"
#include "os/sysinfo.h"

#define PERIOD_NS   100000000
#define BURST_NS    2000000 /* of unused time that an account may save up */
#define DEBT_NS_MAX 2000000000
#define NAP_NS      5000000 /* a waiter looks again after this, in case the limit has gone */
#define CHARGE_NS   250000  /* reading a thread's clock is a system call */
#define READING_NS  1000000 /* so threads outside the pool read it at most this often */
#define SATURATED   0.9     /* of the cores */
#define LEAD        1.2     /* by which an account may be ahead */
#define DECREASE    0.7
#define INCREASE    1.1
/* Of its fair part: other programs can saturate the machine too. */
#define FLOOR       0.25

struct CpuAccount {
    CpuShares *shares;
    CpuAccount *next;
    _Atomic uint32_t share;
    _Atomic uint32_t limit; /* thousandths of a core; 0: none */
    _Atomic int64_t used_ns;
    _Atomic int64_t free_ns; /* when its use so far is paid for */
    int64_t seen_ns;         /* used_ns at the start of the period */
    double cores;            /* used in the last period */
    bool is_exempt;
    AccountCounts counts;
};

struct CpuShares {
    Mutex mutex; /* guards the list and the controller's state */
    CpuAccount *first;
    uint32_t cores;
    _Atomic int64_t period_ns; /* its start */
    int64_t process_ns;
    CpuTicks machine;
};

static _Thread_local struct {
    CpuAccount *account;
    int64_t mono_ns;            /* at the last charge */
    int64_t thread_ns, read_ns; /* the thread's CPU time, and when it was last read */
} meter;

static void free_shares(void *shares)
{
    mutex_free(&((CpuShares *)shares)->mutex);
}

CpuShares *cpu_shares_new(Scope *scope, uint32_t cores)
{
    CpuShares *shares = scope_new(scope, CpuShares);

    mutex_init(&shares->mutex);
    scope_defer(scope, free_shares, shares);
    shares->cores = cores;
    return shares;
}

CpuAccount *cpu_account_new(Scope *scope, CpuShares *shares)
{
    CpuAccount *account = scope_new(scope, CpuAccount);

    account->shares = shares;
    account->share = 1;
    mutex_lock(&shares->mutex);
    account->next = shares->first;
    shares->first = account;
    mutex_unlock(&shares->mutex);
    return account;
}

void cpu_account_set_share(CpuAccount *account, uint32_t share)
{
    ASSERT(share > 0);
    account->share = share;
}

void cpu_account_exempt(CpuAccount *account)
{
    account->is_exempt = true;
}

int64_t cpu_account_used_ns(const CpuAccount *account)
{
    return account->used_ns;
}

// --- the controller -----------------------------------------------------------------------------

uint32_t cpu_share_next_limit(const CpuRound *round, uint32_t limit)
{
    double cores = limit / 1000.0;

    if (round->least < 0)
        return 0;
    if (round->is_saturated && round->used > round->least * round->share * LEAD)
        cores = MAX(round->used * DECREASE, round->least * round->share);
    else if (limit == 0 || (cores *= INCREASE) >= round->cores)
        return 0;
    return (uint32_t)(1000 * MAX(cores, FLOOR * round->cores * round->share / round->shares)) + 1;
}

static bool is_saturated_locked(CpuShares *shares, int64_t elapsed_ns)
{
    CpuTicks before = shares->machine;
    int64_t process_ns = clock_processor_ns() - shares->process_ns;

    shares->process_ns += process_ns;
    shares->machine = sysinfo_cpu_ticks();
    return (double)process_ns > SATURATED * shares->cores * (double)elapsed_ns ||
           (double)(shares->machine.busy - before.busy) >
               SATURATED * (double)(shares->machine.all - before.all);
}

static void adjust_locked(CpuShares *shares, int64_t elapsed_ns)
{
    CpuRound round = {.cores = shares->cores};
    const CpuAccount *least = NULL, *second = NULL;

    for (CpuAccount *a = shares->first; a; a = a->next) {
        int64_t used_ns = a->used_ns;
        a->cores = (double)(used_ns - a->seen_ns) / (double)elapsed_ns;
        a->seen_ns = used_ns;
        if (a->cores == 0)
            continue;
        round.shares += a->share;
        if (least == NULL || a->cores / a->share < least->cores / least->share) {
            second = least;
            least = a;
        } else if (second == NULL || a->cores / a->share < second->cores / second->share) {
            second = a;
        }
    }
    /* An account that is held back must not hold the others back in turn. */
    bool is_least_limited = least && least->limit;
    round.is_saturated = second && is_saturated_locked(shares, elapsed_ns) && !is_least_limited;
    for (CpuAccount *a = shares->first; a; a = a->next) {
        const CpuAccount *other = a == least ? second : least;
        round.used = a->cores;
        round.share = a->share;
        round.least = other ? other->cores / other->share : -1;
        a->limit = a->is_exempt ? 0 : cpu_share_next_limit(&round, a->limit);
    }
}

static void adjust(CpuShares *shares, int64_t now_ns)
{
    int64_t start_ns = shares->period_ns;

    if (now_ns - start_ns < PERIOD_NS ||
        !atomic_compare_exchange_strong(&shares->period_ns, &start_ns, now_ns))
        return;
    mutex_lock(&shares->mutex);
    adjust_locked(shares, now_ns - start_ns);
    mutex_unlock(&shares->mutex);
}

// --- metering -----------------------------------------------------------------------------------

/* This thread's CPU time since the last charge. An event loop cannot afford a system call for each
   statement, so outside the pool the elapsed time counts while the last reading is recent. A
   thread that has waited or was preempted is thus charged at most READING_NS too much. */
static int64_t take_used_ns(int64_t now_ns)
{
    int64_t elapsed_ns = now_ns - meter.mono_ns;
    bool is_pool = pool_has_this_thread();

    meter.mono_ns = now_ns;
    if (!is_pool && now_ns - meter.read_ns < READING_NS)
        return elapsed_ns;
    int64_t thread_ns = clock_thread_ns() + helper_used_ns();
    int64_t used_ns = thread_ns - meter.thread_ns;
    meter.thread_ns = thread_ns;
    meter.read_ns = now_ns;
    return is_pool ? used_ns : MIN(used_ns, elapsed_ns);
}

static void charge(int64_t now_ns)
{
    CpuAccount *account = meter.account;
    int64_t used_ns = take_used_ns(now_ns);

    if (account == NULL)
        return;
    account->used_ns += used_ns;
    uint32_t limit = account->limit;
    int64_t free_ns = account->free_ns, next_ns;
    do {
        next_ns = limit ? MAX(free_ns, now_ns - BURST_NS) + used_ns * 1000 / limit : 0;
        next_ns = MIN(next_ns, now_ns + DEBT_NS_MAX);
    } while (next_ns != free_ns &&
             !atomic_compare_exchange_weak(&account->free_ns, &free_ns, next_ns));
    adjust(account->shares, now_ns);
}

CpuAccount *cpu_share_switch(CpuAccount *account)
{
    CpuAccount *before = meter.account;

    if (account != before) {
        charge(clock_mono_ns());
        meter.account = account;
    }
    return before;
}

CpuAccount *cpu_share_current(void)
{
    return meter.account;
}

bool cpu_account_is_ahead(const CpuAccount *account)
{
    return account->limit && account->free_ns > clock_mono_ns();
}

Status cpu_share_wait(Ctx *ctx)
{
    Status st = OK;
    CpuAccount *account = meter.account;

    if (LIKELY(account == NULL) || !pool_has_this_thread())
        return OK;
    int64_t now_ns = clock_mono_ns();
    if (now_ns - meter.mono_ns >= CHARGE_NS)
        charge(now_ns);
    if (!cpu_account_is_ahead(account))
        return OK;
    pool_set_waiting(true);
    for (; st == OK && cpu_account_is_ahead(account); now_ns = clock_mono_ns()) {
        st = host_sleep_until(ctx, MIN(account->free_ns, now_ns + NAP_NS));
        adjust(account->shares, now_ns);
    }
    pool_set_waiting(false);
    return st;
}

AccountCounts *cpu_account_counts(CpuAccount *account)
{
    return &account->counts;
}

void cpu_share_count_request(void)
{
    if (meter.account)
        meter.account->counts.store_requests++;
}
