// SPDX-License-Identifier: Apache-2.0
//
// The leader lease, which lets a leader answer reads without asking a quorum. A follower that
// receives a heartbeat promises not to vote for the lease's duration. When a quorum has answered a
// read-index round, nobody else can be elected until that long after the round began (CLUSTER-2).
//
// A leader releases the promises for a planned transfer by moving to an odd epoch. Times are
// clock_boot_ns. That clock can stand still while a virtual machine is frozen, and only the wall
// clock is corrected afterwards, so a lease ends when either says so. A promise never ends early.
// A pure state machine for one thread; others call only lease_is_held and lease_left_ns.
#ifndef DBASPOT_CLUSTER_LEASE_H
#define DBASPOT_CLUSTER_LEASE_H

#include "base/base.h"

/* Part of the protocol. The least cluster_election_timeout is longer, so that a promise ends before
 * its maker campaigns. */
#define LEASE_NS INT64_C(300000000)

typedef struct Lease {
    _Atomic int64_t until_ns; /* 0: none */
    _Atomic int64_t until_wall_us;
    uint64_t epoch; /* rounds of another epoch grant nothing */
    /* As a follower. */
    int64_t promised_until_ns;
    uint64_t promised_term, promised_epoch;
} Lease;

/* A node that starts may have promised just before it stopped. */
void lease_init(Lease *lease, int64_t now_ns);
/* A round that began in `epoch` has been answered by a quorum. */
void lease_extend(Lease *lease, uint64_t epoch, int64_t began_ns, int64_t began_wall_us);
bool lease_is_held(const Lease *lease, int64_t now_ns, int64_t now_wall_us);
/* By the clock that leaves less; 0: it is not held. */
int64_t lease_left_ns(const Lease *lease, int64_t now_ns, int64_t now_wall_us);
/* Ends the lease and voids the rounds under way. While `released`, none is taken again. */
void lease_revoke(Lease *lease, bool released);
/* A message of the leader of `term` is about to be answered. */
void lease_promise(Lease *lease, uint64_t term, uint64_t epoch, int64_t now_ns);
bool lease_allows_vote(const Lease *lease, int64_t now_ns);

#endif
