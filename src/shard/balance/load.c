// SPDX-License-Identifier: Apache-2.0
//
// A task costs its node's load, more on a follower, which must first catch up with its leader and
// has colder caches, and more across regions or without the GPU that it asks for. See load.h.
#include "shard/balance/load.h"

#define FOLLOWER_COST  (LOAD_UNIT / 2)
#define REGION_COST    (4 * LOAD_UNIT)
#define NO_DEVICE_COST (3 * LOAD_UNIT)
#define SAMPLE_NS_MIN  INT64_C(50000000)

uint32_t load_measure(LoadMeter *meter, int64_t now_ns, int64_t busy_ns, uint32_t fragments)
{
    int64_t elapsed_ns = now_ns - meter->at_ns;

    if (elapsed_ns < SAMPLE_NS_MIN)
        return meter->load;
    double used = MIN((double)(busy_ns - meter->busy_ns) / (double)elapsed_ns, 1.0);
    *meter = (LoadMeter){now_ns, busy_ns,
                         (3 * meter->load + (uint32_t)((used + fragments) * LOAD_UNIT)) / 4};
    return meter->load;
}

static NodeLoad *find(NodeLoads *loads, NodeId id)
{
    for (uint32_t i = 0; i < loads->count; i++) {
        if (loads->nodes[i].id == id)
            return &loads->nodes[i];
    }
    return NULL;
}

static uint32_t cost_of(const NodeLoad *node, const NodeLoad *coordinator, const TaskPlace *task)
{
    return node->load + (node->id == task->node ? 0 : FOLLOWER_COST) +
           (task->wants_device && !node->has_device ? NO_DEVICE_COST : 0) +
           (node->region == coordinator->region ? 0 : REGION_COST);
}

void load_place(NodeLoads *loads, NodeId coordinator, TaskPlace *tasks, uint32_t count)
{
    const NodeLoad *own = find(loads, coordinator);

    for (uint32_t i = 0; i < count; i++) {
        NodeLoad *leader = find(loads, tasks[i].node);
        if (leader)
            leader->load += LOAD_UNIT;
    }
    for (TaskPlace *task = tasks; own && task < tasks + count; task++) {
        NodeLoad *best = find(loads, task->node);
        if (!best)
            continue;
        best->load -= LOAD_UNIT;
        for (uint32_t i = 0; i < task->replicas.count; i++) {
            NodeLoad *node = find(loads, task->replicas.ids[i]);
            best = node && cost_of(node, own, task) < cost_of(best, own, task) ? node : best;
        }
        best->load += LOAD_UNIT;
        task->node = best->id;
    }
}

void loads_encode(StrBuf *out, const NodeLoads *loads)
{
    static_assert(sizeof(NodeLoad) == 12, "sent as it is");
    bytes_put_str(out, str_make((const char *)loads->nodes, loads->count * sizeof(NodeLoad)));
}

void loads_decode(ByteReader *reader, NodeLoads *out)
{
    Str bytes = bytes_take_str(reader);

    out->count = (uint32_t)MIN(bytes.len / sizeof(NodeLoad), MEMBERS_MAX);
    if (out->count)
        memcpy(out->nodes, bytes.ptr, out->count * sizeof(NodeLoad));
}
