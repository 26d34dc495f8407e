// SPDX-License-Identifier: Apache-2.0
//
// Greedy steps, each of which lowers the crowding of zones or the spread of the load.
// See planner.h.
#include "shard/balance/planner.h"

#define SHARDS_DEFAULT      12u
/* With so many shards in each set, one more or less makes a difference of at most 20 %. */
#define SHARDS_PER_SET_EVEN 5u

typedef struct Planner {
    SetTable *table;
    const ShardPolicy *policy;
    const DataNodes *nodes; /* that it allows */
    int leader_rank;        /* of the first of its regions that has any */
    /* By position in `nodes`: the sets that it is a member of, and those that it should lead. A
       step ends with its first change, so they are counted once. */
    uint32_t replicas[MEMBERS_MAX], leaderships[MEMBERS_MAX];
} Planner;

int planner_region_rank(const ShardPolicy *policy, const char *region)
{
    int rank = 0;

    for (const char *at = policy->regions; *at; rank++) {
        size_t length = strcspn(at, " ");
        if (str_is(str_make(at, length), region))
            return rank;
        at += length + (at[length] == ' ');
    }
    return rank ? -1 : 0;
}

static bool may_lead(const Planner *planner, const DataNode *node)
{
    return node && planner_region_rank(planner->policy, node->region) == planner->leader_rank;
}

static const DataNode *find_node(const Planner *planner, NodeId id)
{
    for (uint32_t i = 0; i < planner->nodes->count; i++) {
        if (planner->nodes->nodes[i].id == id)
            return &planner->nodes->nodes[i];
    }
    return NULL;
}

static bool is_looked_after(const Planner *planner, const SetInfo *set)
{
    return shard_policy_equal(&set->policy, planner->policy) &&
           (set_may_have_rows(set) ||
            (set->phase == SET_FOUNDING && find_node(planner, set->founder)));
}

/* A set whose founder went away before it was ready is abandoned (SHARD-5). */
static bool counts(const Planner *planner, const SetInfo *set)
{
    return is_looked_after(planner, set) && set->phase != SET_RETIRING;
}

static void count_loads(Planner *planner)
{
    for (SetId id = 1; id <= planner->table->last; id++) {
        const SetInfo *set = &planner->table->sets[id];

        if (!counts(planner, set))
            continue;
        for (uint32_t i = 0; i < set->members.count; i++) {
            const DataNode *node = find_node(planner, set->members.ids[i]);

            if (!node)
                continue;
            planner->replicas[node - planner->nodes->nodes]++;
            planner->leaderships[node - planner->nodes->nodes] += i == 0;
        }
    }
}

static uint32_t leaderships_of(const Planner *planner, const DataNode *node)
{
    return planner->leaderships[node - planner->nodes->nodes];
}

/* The members of a set that stay when one is replaced. */
typedef struct Others {
    uint32_t count;
    const DataNode *nodes[NODE_LIST_MAX];
} Others;

/* What the node would cost as a member beside the others; lower is better. */
static uint32_t cost_of(const Planner *planner, const SetInfo *set, const Others *others,
                        const DataNode *node)
{
    uint32_t crowding = 0;

    for (uint32_t i = 0; i < others->count; i++) {
        if (strcmp(others->nodes[i]->region, node->region) == 0)
            crowding += 1 + (strcmp(others->nodes[i]->zone, node->zone) == 0);
    }
    return crowding * SETS_MAX + planner->replicas[node - planner->nodes->nodes] -
           node_list_has(&set->members, node->id);
}

/* Puts a better node at `place`, if there is one. */
static bool improve(const Planner *planner, SetInfo *set, uint32_t place)
{
    const DataNode *now = NULL;
    Others others = {0};

    for (uint32_t i = 0; i < set->members.count; i++) {
        const DataNode *member = find_node(planner, set->members.ids[i]);

        if (i == place)
            now = member;
        else if (member)
            others.nodes[others.count++] = member;
    }
    const DataNode *best = now;
    uint32_t best_cost = now ? cost_of(planner, set, &others, now) : UINT32_MAX;
    for (uint32_t i = 0; i < planner->nodes->count; i++) {
        const DataNode *node = &planner->nodes->nodes[i];

        if (!node->is_live || node_list_has(&set->members, node->id))
            continue;
        uint32_t cost = cost_of(planner, set, &others, node);
        if (cost < best_cost) {
            best = node;
            best_cost = cost;
        }
    }
    if (best == now)
        return false;
    set->members.ids[place] = best->id;
    set->members.count = MAX(set->members.count, place + 1);
    return true;
}

static void make_leader(SetInfo *set, NodeId id)
{
    for (uint32_t i = 1; i < set->members.count; i++) {
        if (set->members.ids[i] == id)
            set->members.ids[i] = set->members.ids[0];
    }
    set->members.ids[0] = id;
}

static bool repair(const Planner *planner, SetInfo *set)
{
    const NodeList *members = &set->members;

    for (uint32_t i = 0; i < members->count; i++) {
        bool stays = find_node(planner, members->ids[i]) != NULL;
        if (!stays && improve(planner, set, i))
            return true;
        if (stays && !find_node(planner, members->ids[0])) {
            make_leader(set, members->ids[i]);
            return true;
        }
    }
    return members->count < set->policy.replicas && improve(planner, set, members->count);
}

static const DataNode *idlest_leader(const Planner *planner)
{
    const DataNode *best = NULL;

    for (uint32_t i = 0; i < planner->nodes->count; i++) {
        const DataNode *node = &planner->nodes->nodes[i];
        if (node->is_live && may_lead(planner, node) &&
            (!best || leaderships_of(planner, node) < leaderships_of(planner, best)))
            best = node;
    }
    return best;
}

static bool even_out(const Planner *planner, SetInfo *set, const DataNode *idlest)
{
    const DataNode *leader = find_node(planner, set->members.ids[0]);

    if (!may_lead(planner, leader) ||
        leaderships_of(planner, leader) > leaderships_of(planner, idlest) + 1) {
        make_leader(set, idlest->id);
        return true;
    }
    for (uint32_t i = 1; i < set->members.count; i++) {
        if (improve(planner, set, i))
            return true;
    }
    return false;
}

/* In the place of a retired one, if there is any. */
static bool add_set(SetTable *table, const ShardPolicy *policy, NodeId founder)
{
    SetId id = 1;

    while (id <= table->last && table->sets[id].phase != SET_RETIRED)
        id++;
    if (id == SETS_MAX)
        return false;
    table->sets[id] = (SetInfo){.policy = *policy,
                                .born = table->version + 1,
                                .incarnation = table->sets[id].incarnation,
                                .founder = founder,
                                .members = {1, {founder}}};
    if (id <= table->last)
        set_table_refound(table, id, ORIGIN_NOTHING, founder);
    table->last = MAX(table->last, id);
    return true;
}

bool planner_step(SetTable *table, const ShardPolicy *policy, const DataNodes *nodes, bool grows,
                  bool evens_out)
{
    DataNodes allowed = {0};
    Planner planner = {
        .table = table, .policy = policy, .nodes = &allowed, .leader_rank = INT32_MAX};
    uint32_t count = 0, leaders = 0;

    for (uint32_t i = 0; i < nodes->count; i++) {
        int rank = planner_region_rank(policy, nodes->nodes[i].region);
        if (rank < 0)
            continue;
        allowed.nodes[allowed.count++] = nodes->nodes[i];
        leaders = rank < planner.leader_rank ? 1 : leaders + (rank == planner.leader_rank);
        planner.leader_rank = MIN(planner.leader_rank, rank);
    }
    count_loads(&planner);
    const DataNode *idlest = idlest_leader(&planner);
    if (!idlest)
        return false;
    for (SetId id = 1; id <= table->last; id++)
        count += counts(&planner, &table->sets[id]);
    if (grows && count < leaders && leaderships_of(&planner, idlest) == 0 &&
        add_set(table, policy, idlest->id))
        return true;
    for (SetId id = 1; id <= table->last; id++) {
        SetInfo *set = &table->sets[id];

        if (!is_looked_after(&planner, set) ||
            (!set->founder && set->restore_ts && nodes->count < table->restore_nodes))
            continue;
        if (!set->founder) {
            set->founder = idlest->id;
            set->members = (NodeList){1, {idlest->id}};
            return true;
        }
        if (!nodes->is_stuck[id] && repair(&planner, set))
            return true;
    }
    for (SetId id = 1; id <= table->last; id++) {
        SetInfo *set = &table->sets[id];

        if (counts(&planner, set) && !nodes->is_stuck[id] && (evens_out || !set->founded_ts) &&
            even_out(&planner, set, idlest))
            return true;
    }
    return false;
}

/* The set takes its share, one shard at a time from a set that has the most. */
static void take_share(SetId id, uint32_t share, uint32_t shards, SetId *owners, uint32_t *loads)
{
    while (loads[id] < share) {
        uint32_t taken = 0;
        for (uint32_t i = 1; i < shards; i++)
            taken =
                owners[taken] == id || (owners[i] != id && loads[owners[i]] >= loads[owners[taken]])
                    ? i
                    : taken;
        loads[owners[taken]]--;
        loads[id]++;
        owners[taken] = id;
    }
}

uint8_t planner_splits(const SetTable *table, const ShardPolicy *policy)
{
    uint8_t splits = 0;

    for (SetId id = 1; id <= table->last; id++) {
        if (shard_policy_equal(&table->sets[id].policy, policy) &&
            table->sets[id].phase != SET_RETIRED)
            splits = MAX(splits, table->sets[id].splits);
    }
    return splits;
}

uint32_t planner_assign(const SetTable *table, const ShardSpec *spec, SetId out[SHARDS_MAX])
{
    uint32_t shards = spec->shards ? spec->shards : SHARDS_DEFAULT;
    uint32_t loads[SETS_MAX] = {0}, count = 0;
    SetId ready[SETS_MAX];

    for (SetId id = 1; id <= table->last; id++) {
        if (!shard_policy_equal(&table->sets[id].policy, &spec->policy) ||
            !set_takes_shards(&table->sets[id]))
            continue;
        uint32_t at = count++; /* by age, so that a new set comes last */
        for (; at && table->sets[ready[at - 1]].born > table->sets[id].born; at--)
            ready[at] = ready[at - 1];
        ready[at] = id;
        while (!spec->shards && shards % count && shards < count * SHARDS_PER_SET_EVEN)
            shards *= 2;
    }
    if (count == 0)
        return 0;
    for (uint32_t i = 0; i < shards; i++)
        out[i] = ready[0];
    loads[ready[0]] = shards;
    for (uint32_t i = 1; i < count; i++)
        take_share(ready[i], shards / (i + 1), shards, out, loads);
    uint8_t splits = spec->shards ? 0 : planner_splits(table, &spec->policy);
    for (; splits && 2 * shards <= SHARDS_MAX;
         splits--, shards *= 2) { /* both halves stay in the set */
        for (uint32_t i = 2 * shards; i-- > 0;)
            out[i] = out[i / 2];
    }
    return shards;
}
