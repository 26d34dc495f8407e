// SPDX-License-Identifier: Apache-2.0
//
// See lease.h. The leader gives up a share of each lease, so the guarantee holds while the clocks
// of two nodes differ in rate by less than that share.
#include "cluster/lease.h"

#define DRIFT_SHARE 10

static bool is_released(uint64_t epoch)
{
    return epoch % 2 == 1;
}

void lease_init(Lease *lease, int64_t now_ns)
{
    *lease = (Lease){.promised_until_ns = now_ns + LEASE_NS};
}

void lease_extend(Lease *lease, uint64_t epoch, int64_t began_ns, int64_t began_wall_us)
{
    int64_t length_ns = LEASE_NS - LEASE_NS / DRIFT_SHARE;

    if (epoch != lease->epoch || is_released(epoch))
        return;
    atomic_store(&lease->until_wall_us, began_wall_us + length_ns / 1000);
    atomic_store(&lease->until_ns, began_ns + length_ns);
}

bool lease_is_held(const Lease *lease, int64_t now_ns, int64_t now_wall_us)
{
    return now_ns < atomic_load(&lease->until_ns) &&
           now_wall_us < atomic_load(&lease->until_wall_us);
}

int64_t lease_left_ns(const Lease *lease, int64_t now_ns, int64_t now_wall_us)
{
    int64_t left_ns = atomic_load(&lease->until_ns) - now_ns;
    int64_t wall_left_us = atomic_load(&lease->until_wall_us) - now_wall_us;

    return left_ns > 0 && wall_left_us > 0 ? MIN(left_ns, wall_left_us * 1000) : 0;
}

void lease_revoke(Lease *lease, bool released)
{
    atomic_store(&lease->until_ns, 0);
    lease->epoch += is_released(lease->epoch) == released ? 2 : 1;
}

void lease_promise(Lease *lease, uint64_t term, uint64_t epoch, int64_t now_ns)
{
    if (term < lease->promised_term ||
        (term == lease->promised_term && epoch < lease->promised_epoch))
        return;
    lease->promised_term = term;
    lease->promised_epoch = epoch;
    lease->promised_until_ns = is_released(epoch) ? 0 : now_ns + LEASE_NS;
}

bool lease_allows_vote(const Lease *lease, int64_t now_ns)
{
    return now_ns >= lease->promised_until_ns;
}
