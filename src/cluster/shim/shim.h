// SPDX-License-Identifier: Apache-2.0
//
// The C interface of the Rust shim: raft-rs (consensus_) and foca (gossip_). Both are state
// machines without I/O, clocks or threads. Callbacks run inside the calls and must not call back
// into the same object. The structs mirror those in consensus.rs. One thread at a time.
#ifndef DBASPOT_CLUSTER_SHIM_SHIM_H
#define DBASPOT_CLUSTER_SHIM_SHIM_H

#include "base/str.h"

typedef struct Consensus Consensus;
typedef struct Gossip Gossip;

typedef struct RaftEntry {
    uint64_t index;
    uint64_t term;
    bool is_config; /* data is a member table, not commit stream records */
    Str data;
} RaftEntry;

/* Those of raft-rs's message types that C looks at. */
enum {
    RAFT_PROPOSE = 2,
    RAFT_APPEND = 3,
    RAFT_APPEND_RESPONSE = 4,
    RAFT_REQUEST_VOTE = 5,
    RAFT_VOTE_RESPONSE = 6,
    RAFT_HEARTBEAT = 8,
    RAFT_TIMEOUT_NOW = 14,
    RAFT_READ_INDEX = 15,
};

typedef struct RaftMessage {
    uint8_t kind;
    bool reject;
    uint64_t to, from, term, log_term, index, commit, commit_term, reject_hint;
    Str context;
    const RaftEntry *entries;
    size_t entries_count;
} RaftMessage;

typedef struct RaftSeat {
    uint64_t id;
    bool is_member;
    bool is_voter;
} RaftSeat;

typedef struct RaftSeats {
    const RaftSeat *seats;
    size_t count;
} RaftSeats;

typedef struct RaftHardState {
    uint64_t term;
    uint64_t vote;
    uint64_t commit; /* entries through it were passed to `committed` */
} RaftHardState;

typedef struct RaftStatus {
    uint64_t term, leader, commit, last_index, applied;
    bool is_leader, is_transferring, has_pending_config;
} RaftStatus;

typedef struct ConsensusHost {
    void *arg;
    uint64_t (*first_index)(void *arg);
    uint64_t (*last_index)(void *arg);
    uint64_t (*term)(void *arg, uint64_t index);   /* also of first_index - 1 */
    RaftEntry (*entry)(void *arg, uint64_t index); /* valid until the next call */
    void (*needs_snapshot)(void *arg, uint64_t id);
    /* The rest is called by consensus_process only. */
    void (*send)(void *arg, const RaftMessage *message);
    void (*restore)(void *arg); /* the snapshot of consensus_restore replaces the log */
    /* Returns when all is synced; a repeated index replaces the tail. False: it failed. */
    bool (*persist)(void *arg, const RaftHardState *state, const RaftEntry *entries, size_t count);
    /* Returns the seat that a configuration entry changes; id 0: none. */
    RaftSeat (*committed)(void *arg, const RaftEntry *entry);
    void (*read_ready)(void *arg, Str context, uint64_t index);
} ConsensusHost;

/* NULL: the configuration is invalid. A leader sends a heartbeat every tick. */
Consensus *consensus_new(const ConsensusHost *host, uint64_t id, size_t election_ticks,
                         const RaftHardState *state, RaftSeats seats);
/* NULL allowed. */
void consensus_free(Consensus *consensus);
/* False: the message was dropped. */
bool consensus_step(Consensus *consensus, const RaftMessage *message);
/* Offers a snapshot as if the leader had sent it. False: no leader is being followed. */
bool consensus_restore(Consensus *consensus, uint64_t index, uint64_t term, RaftSeats seats);
/* False: this node does not lead, or is transferring leadership. */
bool consensus_propose(Consensus *consensus, bool is_config, Str data);
/* Does all pending work. False: `persist` failed, and only consensus_free may follow. */
bool consensus_process(Consensus *consensus);
RaftStatus consensus_status(const Consensus *consensus);
/* On a leader: the last index that the node is known to have. */
uint64_t consensus_matched(const Consensus *consensus, uint64_t id);
void consensus_tick(Consensus *consensus);
/* A leader sends heartbeats, with its commit index, now. */
void consensus_ping(Consensus *consensus);
void consensus_campaign(Consensus *consensus);
/* A follower stops refusing pre-votes on behalf of its leader. */
void consensus_forget_leader(Consensus *consensus);
/* `context` must never repeat in the cluster. Without a settled leader the request is dropped. */
void consensus_read_index(Consensus *consensus, Str context);
void consensus_transfer(Consensus *consensus, uint64_t id);
/* Appends to the node may have been lost. */
void consensus_unreachable(Consensus *consensus, uint64_t id);

typedef void (*GossipSend)(void *arg, uint32_t to, Str packet);

/* `generation` should exceed that of the node's previous run. */
Gossip *gossip_new(uint32_t id, uint64_t generation, GossipSend send, void *arg);
/* NULL allowed. */
void gossip_free(Gossip *gossip);
void gossip_tick(Gossip *gossip);
void gossip_receive(Gossip *gossip, Str packet);
/* Introduces this node to one that is not live. */
void gossip_announce(Gossip *gossip, uint32_t id);
bool gossip_is_live(const Gossip *gossip, uint32_t id);

#endif
