// SPDX-License-Identifier: Apache-2.0
//
// Group commit for an object store. A client whose commit was just acknowledged usually sends the
// next one soon. If the next request began at once, it would miss those, so the clients would form
// two alternating groups and each commit would wait for two requests. The uploader therefore waits
// for them, for at most half a request's time. If a request is about as quick as the clients, two
// groups are better, since one runs while the other commits. So it waits more rarely the more often
// that has not paid.
// Only the uploader's thread calls it. See bucket_int.h.
#include "bucket/bucket_int.h"

#include "os/clock.h"

#define WAIT_NS_MAX (SECOND_NS / 50)
#define SKIPS_MAX   256u
#define GAIN_MIN    1.25

/* Commits that wait for the next round. */
typedef struct Waiting {
    uint64_t earlier; /* those that came before the last round had written the head */
    uint64_t all;
} Waiting;

/* Waits for `count` commits besides the earlier ones. `ticket` is that of the last round. */
static Waiting await_commits(Bucket *bucket, uint64_t ticket, uint64_t count, int64_t deadline_ns)
{
    Service *shipper = &bucket->shipper;

    mutex_lock(&bucket->mutex);
    uint64_t before = MAX(bucket->asked_before_stored, ticket);
    shipper->awaited = before + count;
    while (!bucket->is_stopping && shipper->asked < shipper->awaited &&
           condition_wait_until(&shipper->wakes, &bucket->mutex, deadline_ns)) {
    }
    shipper->awaited = 0;
    Waiting waiting = {before - ticket, shipper->asked - ticket};
    mutex_unlock(&bucket->mutex);
    return waiting;
}

void gather_commits(Bucket *bucket, Gathering *self, uint64_t ticket, int64_t round_ns)
{
    uint64_t served = ticket - self->ticket;

    self->ticket = ticket;
    if (served == 0)
        return;
    self->round_ns += self->round_ns ? (round_ns - self->round_ns) / 8 : round_ns;
    if (self->skips > 0) {
        self->skips--;
        return;
    }
    int64_t start_ns = clock_mono_ns();
    /* The slowest eighth would keep all others waiting. */
    Waiting waiting = await_commits(bucket, ticket, served - served / 8,
                                    start_ns + MIN(self->round_ns / 2, WAIT_NS_MAX));
    double rate = (double)waiting.all / (double)(self->round_ns + clock_mono_ns() - start_ns);
    /* Without waiting, each round would serve half of the clients. */
    double rate_in_turns = (double)(served + waiting.earlier) / 2 / (double)self->round_ns;
    bool has_paid = rate > GAIN_MIN * rate_in_turns;

    self->skips_max = has_paid ? self->skips_max / 2 : MIN(2 * self->skips_max + 1, SKIPS_MAX);
    self->skips = has_paid ? 0 : self->skips_max / 2;
}
