// SPDX-License-Identifier: Apache-2.0
//
// Leaky buckets, each stored as the time at which it will be empty. Keys that collide share a
// bucket; the hash is seeded so that clients cannot choose collisions. See throttle.h.
#include "http/auth/throttle.h"

#include "base/hash.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/random.h"

#define BUCKETS   16384
#define SECOND_NS INT64_C(1000000000)

typedef struct Limit {
    enum { REQUESTS, USER_FAILURES, HOST_FAILURES, LIMITS_COUNT } kind;
    int64_t count, period_ns;
} Limit;

static const Limit user_failures = {USER_FAILURES, 10, 60 * SECOND_NS};
static const Limit host_failures = {HOST_FAILURES, 100, 60 * SECOND_NS};

struct Throttle {
    Mutex mutex;
    uint64_t seed;
    int64_t empty_ns[LIMITS_COUNT][BUCKETS];
};

Throttle *throttle_new(void)
{
    Throttle *throttle = mem_alloc_zero(sizeof *throttle);
    Random random;

    mutex_init(&throttle->mutex);
    random_seed_entropy(&random);
    throttle->seed = random_u64(&random);
    return throttle;
}

void throttle_free(Throttle *throttle)
{
    mutex_free(&throttle->mutex);
    mem_free(throttle);
}

static bool has_room(HttpLoop *loop, Limit limit, const char *host, Str user, bool takes)
{
    Throttle *throttle = loop->http->throttle;
    uint64_t seed = (uint64_t)hash_xxh128(host, strlen(host), throttle->seed);
    int64_t *bucket =
        &throttle->empty_ns[limit.kind][hash_xxh128(user.ptr, user.len, seed) % BUCKETS];
    int64_t now_ns = clock_mono_ns();

    mutex_lock(&throttle->mutex);
    int64_t empty_ns = MAX(*bucket, now_ns) + limit.period_ns / limit.count;
    bool fits = empty_ns <= now_ns + limit.period_ns;
    if (fits && takes)
        *bucket = empty_ns;
    mutex_unlock(&throttle->mutex);
    return fits;
}

Status throttle_request(Ctx *ctx, HttpLoop *loop, const char *host)
{
    Limit limit = {REQUESTS, http_setting(loop, SETTING_HTTP_RATE_LIMIT), SECOND_NS};

    if (limit.count && !has_room(loop, limit, host, STR(""), true))
        return error_raise(ctx, E_TOO_MANY_CONNECTIONS,
                           "more requests than http_rate_limit allows");
    return OK;
}

Status throttle_login(Ctx *ctx, HttpLoop *loop, const char *host, Str user)
{
    if (has_room(loop, user_failures, host, user, false) &&
        has_room(loop, host_failures, host, STR(""), false))
        return OK;
    return error_raise(ctx, E_TOO_MANY_CONNECTIONS, "too many failed logins; try again later");
}

void throttle_note_failed_login(HttpLoop *loop, const char *host, Str user)
{
    metrics_add(loop->base, METRIC_HTTP_FAILED_LOGINS, 1);
    has_room(loop, user_failures, host, user, true);
    has_room(loop, host_failures, host, STR(""), true);
}
