// SPDX-License-Identifier: Apache-2.0
//
// Group commit for an object store. A client whose commit was just acknowledged usually sends the
// next one soon. If the next request began at once, it would miss those, so the clients would form
// two alternating groups and each commit would wait for two requests. The uploader therefore waits
// for them, for at most half a request's time. If a request is about as quick as the clients, two
// groups are better, since one runs while the other commits. So it waits more rarely the more often
// that has not paid. Quick requests still cost processor time, so a group of very few commits
// waits for more, for one request's time. That is no slower than two alternating groups.
// Only the uploader's thread calls it. See bucket_int.h.
#include "bucket/bucket_int.h"

#include "os/clock.h"

#define WAIT_NS_MAX (SECOND_NS / 50)
#define SKIPS_MAX   256u
#define GAIN_MIN    1.25
/* A group with fewer commits waits for more, but no longer than this. */
#define SMALL_GROUP 4u
#define FILL_NS_MAX (SECOND_NS / 1000)

/* Commits that wait for the next round. */
typedef struct Waiting {
    uint64_t earlier; /* those that came before the last round had written the head */
    uint64_t all;
} Waiting;

/* `ticket` is that of the last round. REQUIRES(bucket->mutex). */
static Waiting count_waiting_locked(const Bucket *bucket, uint64_t ticket)
{
    return (Waiting){MAX(bucket->asked_before_stored, ticket) - ticket,
                     bucket->shipper.asked - ticket};
}

/* Waits until `count` commits have come since the last round began. REQUIRES(bucket->mutex). */
static void await_commits_locked(Bucket *bucket, uint64_t ticket, uint64_t count,
                                 int64_t deadline_ns)
{
    Service *shipper = &bucket->shipper;

    shipper->awaited = ticket + count;
    while (!bucket->is_stopping && shipper->asked < shipper->awaited &&
           condition_wait_until(&shipper->wakes, &bucket->mutex, deadline_ns)) {
    }
    shipper->awaited = 0;
}

/* REQUIRES(bucket->mutex). */
static void await_served_locked(Bucket *bucket, Gathering *self, uint64_t served)
{
    int64_t start_ns = clock_mono_ns();
    uint64_t earlier = count_waiting_locked(bucket, self->ticket).earlier;

    /* The slowest eighth would keep all others waiting. */
    await_commits_locked(bucket, self->ticket, earlier + served - served / 8,
                         start_ns + MIN(self->round_ns / 2, WAIT_NS_MAX));
    double rate = (double)count_waiting_locked(bucket, self->ticket).all /
                  (double)(self->round_ns + clock_mono_ns() - start_ns);
    /* Without waiting, each round would serve half of the clients. */
    double rate_in_turns = (double)(served + earlier) / 2 / (double)self->round_ns;
    bool has_paid = rate > GAIN_MIN * rate_in_turns;

    self->skips_max = has_paid ? self->skips_max / 2 : MIN(2 * self->skips_max + 1, SKIPS_MAX);
    self->skips = has_paid ? 0 : self->skips_max / 2;
}

void gather_commits(Bucket *bucket, Gathering *self, uint64_t ticket, int64_t round_ns)
{
    uint64_t served = ticket - self->ticket;

    self->ticket = ticket;
    if (served == 0)
        return;
    self->round_ns += self->round_ns ? (round_ns - self->round_ns) / 8 : round_ns;
    mutex_lock(&bucket->mutex);
    if (self->skips == 0) {
        await_served_locked(bucket, self, served);
    } else {
        self->skips--;
        /* A lone client never waits. */
        if (count_waiting_locked(bucket, ticket).earlier > 0)
            await_commits_locked(bucket, ticket, SMALL_GROUP,
                                 clock_mono_ns() + MIN(self->round_ns, FILL_NS_MAX));
    }
    mutex_unlock(&bucket->mutex);
}
