// SPDX-License-Identifier: Apache-2.0
//
// How busy the nodes are, and which replica should run each part of a query. Each node measures
// its own load, and the directives spread the figures. Pure functions.
#ifndef DBASPOT_SHARD_BALANCE_LOAD_H
#define DBASPOT_SHARD_BALANCE_LOAD_H

#include "shard/balance/set_table.h"

/* The load of a running fragment, and that of a process which uses all its cores. */
#define LOAD_UNIT 100u

typedef struct NodeLoad {
    NodeId id;
    uint32_t load;
    uint16_t region; /* equal for the nodes of one region */
    uint16_t has_device;
} NodeLoad;

/* Of the live nodes. */
typedef struct NodeLoads {
    uint32_t count;
    NodeLoad nodes[MEMBERS_MAX];
} NodeLoads;

/* A moving average; zeros at first. */
typedef struct LoadMeter {
    int64_t at_ns, busy_ns;
    uint32_t load;
} LoadMeter;

typedef struct TaskPlace {
    NodeList replicas;
    NodeId node; /* at first the set's leader */
    bool wants_device;
} TaskPlace;

/* `busy_ns` is the process's processor time so far, per core. */
uint32_t load_measure(LoadMeter *meter, int64_t now_ns, int64_t busy_ns, uint32_t fragments);
/* Moves a task to a follower where that costs less. Adds the tasks to the loads. */
void load_place(NodeLoads *loads, NodeId coordinator, TaskPlace *tasks, uint32_t count);
void loads_encode(StrBuf *out, const NodeLoads *loads);
void loads_decode(ByteReader *reader, NodeLoads *out);

#endif
