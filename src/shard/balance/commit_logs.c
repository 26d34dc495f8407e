// SPDX-License-Identifier: Apache-2.0
//
// Each value of `regions` has its own logs, so that a commit stays in the regions of its rows.
// See commit_logs.h.
#include "shard/balance/commit_logs.h"

static bool have_same_regions(const SetInfo *a, const SetInfo *b)
{
    return strcmp(a->policy.regions, b->policy.regions) == 0;
}

bool set_can_anchor(const SetInfo *anchor, const SetInfo *other)
{
    return anchor->policy.replicas >= ANCHOR_REPLICAS_MIN &&
           shard_policy_equal(&anchor->policy, &other->policy);
}

bool commit_logs_wanted(const SetTable *table, const bool is_used[SETS_MAX], SetId id,
                        const DataNodes *nodes, ShardPolicy *out)
{
    const SetInfo *set = &table->sets[id];
    uint32_t nodes_count = 0;
    bool is_needed = false;

    *out = set->policy;
    out->replicas = MAX(out->replicas, ANCHOR_REPLICAS_MIN);
    out->is_log = true;
    for (SetId other = 1; is_used[id] && other <= table->last; other++) {
        if (other == id || !is_used[other] || !have_same_regions(set, &table->sets[other]))
            continue;
        is_needed = true;
        out->replicas = MAX(out->replicas, table->sets[other].policy.replicas);
    }
    for (uint32_t i = 0; i < nodes->count; i++)
        nodes_count += planner_region_rank(out, nodes->nodes[i].region) >= 0;
    return is_needed && nodes_count >= ANCHOR_REPLICAS_MIN;
}

bool commit_log_serves(const SetInfo *log, const SetInfo *other)
{
    return log->policy.is_log && log->phase == SET_READY && have_same_regions(log, other) &&
           log->members.count >= MAX(ANCHOR_REPLICAS_MIN, other->members.count);
}
