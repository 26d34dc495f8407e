// SPDX-License-Identifier: Apache-2.0
//
// Finds what is wrong in a Standing; problems.def says what to do about it. The view
// dbaspot.problems and the metrics show the result. Pure functions.
#include "shard/health/health.h"

#include <stdlib.h>

/* Well above the delay of a report. */
#define CLOCK_ERROR_US_MAX INT64_C(2000000)

typedef struct Finder {
    const Standing *standing;
    Scope *scope;
    Problems found;
} Finder;

static void add(Finder *finder, ProblemKind kind, NodeId node, uint32_t subject,
                const char *message)
{
    array_push(finder->scope, &finder->found, ((Problem){{kind, subject, message, NULL}, node}));
}

const char *health_name_nodes(Scope *scope, const NodeSet *nodes)
{
    const char *text = nodes->count == 1 ? "node" : "nodes";

    for (uint32_t i = 0; i < nodes->count; i++)
        text = scope_printf(scope, "%s%s %u", text, i ? "," : "", nodes->ids[i]);
    return text;
}

/* "; it lacks nodes 2, 3", or nothing. */
static const char *name_missing(Scope *scope, const GroupStanding *group, const NodeSet *present)
{
    NodeSet missing = {0};

    for (uint32_t i = 0; i < group->voters.count; i++) {
        if (!node_set_has(present, group->voters.ids[i]))
            missing.ids[missing.count++] = group->voters.ids[i];
    }
    return missing.count ? scope_printf(scope, "; it lacks %s", health_name_nodes(scope, &missing))
                         : "";
}

static void check_links(Finder *finder, const NodeStanding *node)
{
    for (uint32_t i = 0; i < node->report.cut_off.count; i++) {
        const NodeStanding *other = health_node(finder->standing, node->report.cut_off.ids[i]);

        if (!other || other->received.health < HEALTH_BEHIND ||
            (other->id < node->id && other->received.is_current &&
             node_set_has(&other->report.cut_off, node->id)))
            continue;
        NodeId low = MIN(node->id, other->id), high = MAX(node->id, other->id);
        NodeId leader = finder->standing->groups[0].leader;
        add(finder, PROBLEM_LINK_CUT, low, high,
            scope_printf(finder->scope, "nodes %u and %u cannot reach each other", low, high));
        if (leader == low || leader == high)
            add(finder, PROBLEM_LEADER_CUT_OFF, low + high - leader, 0,
                scope_printf(finder->scope, "node %u cannot reach the leader, node %u",
                             low + high - leader, leader));
    }
}

static void check_node(Finder *finder, const NodeStanding *node)
{
    Scope *scope = finder->scope;
    const DiskSpace *disk = &node->report.disk;
    int64_t error_us = node->received.clock_error_us;

    if (node->received.health < HEALTH_BEHIND) {
        add(finder, PROBLEM_NODE_DOWN, node->id, 0,
            scope_printf(scope, "node %u is down%s", node->id,
                         node->report.unfit_ms || disk_space_is_low(*disk)
                             ? "; its disk was failing or nearly full"
                             : ""));
        return;
    }
    if (!node->received.is_current)
        return;
    check_links(finder, node);
    if (disk_space_is_low(*disk))
        add(finder, PROBLEM_DISK_LOW, node->id, 0,
            scope_printf(scope, "node %u has %llu MB of its %llu MB of disk left", node->id,
                         (unsigned long long)(disk->available_bytes >> 20),
                         (unsigned long long)(disk->total_bytes >> 20)));
    if (llabs(error_us) > CLOCK_ERROR_US_MAX)
        add(finder, PROBLEM_CLOCK_WRONG, node->id, 0,
            scope_printf(scope, "the clock of node %u is %lld s %s the cluster's", node->id,
                         llabs(error_us) / 1000000, error_us > 0 ? "ahead of" : "behind"));
    for (uint32_t i = 0; i < node->report.notes_count; i++)
        array_push(scope, &finder->found, ((Problem){node->report.notes[i], node->id}));
}

/* A read-only replica without shards never archives. */
static bool may_lead(const NodeStanding *node)
{
    for (const GroupState *group = node->report.groups;
         group < node->report.groups + node->report.groups_count; group++) {
        for (uint32_t i = 0; i < group->seats_count; i++) {
            if (group->seats[i].node == node->id && group->seats[i].is_voter)
                return node->received.is_current;
        }
    }
    return false;
}

static uint32_t count_sharers(const Standing *standing, const NodeStanding *node)
{
    uint32_t count = 0;

    for (uint32_t i = 0; node->report.archive_hash && may_lead(node) && i < standing->nodes_count;
         i++)
        count += may_lead(&standing->nodes[i]) &&
                 standing->nodes[i].report.archive_hash == node->report.archive_hash;
    return count;
}

/* The location that most nodes have is taken to be the right one. */
static void check_archives(Finder *finder)
{
    const Standing *standing = finder->standing;
    const NodeStanding *end = standing->nodes + standing->nodes_count, *usual = NULL;

    for (const NodeStanding *node = standing->nodes; node < end; node++) {
        if (count_sharers(standing, node) > (usual ? count_sharers(standing, usual) : 0))
            usual = node;
    }
    for (const NodeStanding *node = standing->nodes; usual && node < end; node++) {
        if (may_lead(node) && node->report.archive_hash != usual->report.archive_hash)
            add(finder, PROBLEM_ARCHIVE_DIFFERS, node->id, 0,
                scope_printf(finder->scope,
                             node->report.archive_hash
                                 ? "node %u has another log archive than node %u"
                                 : "node %u has no log archive, but node %u has one",
                             node->id, usual->id));
    }
}

static void check_set(Finder *finder, SetId id)
{
    Scope *scope = finder->scope;
    const SetInfo *set = &finder->standing->facts.table.sets[id];
    const GroupStanding *group = &finder->standing->groups[id];
    bool is_refounding = set->phase == SET_REPAIRING && !set->is_founded;

    if (set_awaits_restore(set) && !set->founder)
        add(finder, PROBLEM_SET_REPAIRING, 0, id,
            scope_printf(
                scope,
                "the restore of set %u waits for %u data nodes, and for one that its regions allow",
                id, MAX(finder->standing->facts.table.restore_nodes, 1)));
    else if (is_refounding && !set->founder)
        add(finder, PROBLEM_REPAIR_FAILING, 0, id,
            scope_printf(scope, "the repair of set %u waits for a live node that its regions allow",
                         id));
    else if (set->phase == SET_REPAIRING)
        add(finder, PROBLEM_SET_REPAIRING, 0, id,
            scope_printf(scope, "set %u is being %s", id,
                         set->restore_ts ? "restored" : "repaired"));
    if (group->condition == GROUP_UNAVAILABLE && group->is_used)
        add(finder, PROBLEM_SET_UNAVAILABLE, 0, id,
            scope_printf(scope, "the shards in set %u are unavailable%s", id,
                         set_awaits_restore(set) ? " until it is restored"
                         : is_refounding         ? " until it is repaired"
                                                 : name_missing(scope, group, &group->up)));
    else if (group->condition == GROUP_UNAVAILABLE && !is_refounding)
        add(finder, PROBLEM_SET_ABANDONED, 0, id,
            scope_printf(scope, "set %u %s no quorum", id,
                         set->policy.is_log ? "is a commit log and has" : "has no shards and"));
    else if (group->condition == GROUP_DEGRADED && group->is_used)
        add(finder, PROBLEM_SET_DEGRADED, 0, id,
            scope_printf(scope, "the shards in set %u have too few healthy replicas: %u%s", id,
                         group->healthy.count, name_missing(scope, group, &group->healthy)));
}

static int compare_problems(const void *a, const void *b)
{
    const Problem *first = a, *second = b;

    if (first->note.kind != second->note.kind)
        return (int)first->note.kind - (int)second->note.kind;
    if (first->node != second->node)
        return first->node < second->node ? -1 : 1;
    return (first->note.subject > second->note.subject) -
           (first->note.subject < second->note.subject);
}

/* Several shards of a table can have the same trouble. */
static void drop_repetitions(Problems *found)
{
    uint32_t kept = 0;

    for (const Problem *next = found->data; next < found->data + found->count; next++) {
        const Problem *last = kept ? &found->data[kept - 1] : NULL;

        if (!last || (problem_infos[next->note.kind].flags & IS_ABOUT_SET) ||
            last->node != next->node || strcmp(last->note.message, next->note.message) != 0 ||
            !str_equal(str_from(last->note.detail), str_from(next->note.detail)))
            found->data[kept++] = *next;
    }
    found->count = kept;
}

Problems health_find_problems(const Standing *standing, Scope *scope)
{
    Finder finder = {.standing = standing, .scope = scope};
    const GroupStanding *home = standing->groups;

    if (home->condition == GROUP_UNAVAILABLE)
        add(&finder, PROBLEM_NO_QUORUM, 0, 0,
            scope_printf(scope, "the cluster has no leader with a quorum%s",
                         name_missing(scope, home, &home->up)));
    for (uint32_t i = 0; i < standing->nodes_count; i++)
        check_node(&finder, &standing->nodes[i]);
    check_archives(&finder);
    for (SetId id = 1; id <= standing->facts.table.last; id++) {
        if (set_may_have_rows(&standing->facts.table.sets[id]))
            check_set(&finder, id);
    }
    if (finder.found.count) {
        qsort(finder.found.data, finder.found.count, sizeof(Problem), compare_problems);
        drop_repetitions(&finder.found);
    }

    return finder.found;
}
