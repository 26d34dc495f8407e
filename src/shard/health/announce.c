// SPDX-License-Identifier: Apache-2.0
//
// Compares each Standing with the last one. Every node logs the problems that last. Events come
// from one node each: an election's from the winner, and the others from the cluster's leader.
#include "os/steady_clock.h"
#include "shard/health/events.h"
#include "shard/health/monitor.h"

/* A problem is announced when it has lasted this long, and its end likewise. */
#define LASTING_NS (2000 * SHARD_MS_NS)
#define KNOWN_MAX  512u

typedef struct KnownProblem {
    ProblemKind kind;
    NodeId node;
    uint32_t subject;
    int64_t first_ns, last_ns;
    char *message;  /* NULL: it has not been logged */
    bool has_event; /* from this node or from the leader of that time */
} KnownProblem;

typedef struct KnownMember {
    NodeId id;
    bool is_draining;
} KnownMember;

struct Announcer {
    ShardService *service;
    uint64_t won_terms[SETS_MAX];
    uint32_t members_count, problems_count;
    KnownMember members[MEMBERS_MAX];
    KnownProblem problems[KNOWN_MAX];
};

Announcer *announcer_new(ShardService *service)
{
    Announcer *self = mem_alloc_zero(sizeof *self);

    self->service = service;
    return self;
}

void announcer_free(Announcer *self)
{
    for (uint32_t i = 0; i < self->problems_count; i++)
        mem_free(self->problems[i].message);
    mem_free(self);
}

static void announce_elections(Announcer *self, const Standing *standing)
{
    for (SetId id = 0; id <= standing->facts.table.last; id++) {
        const GroupState *own = health_replica(standing, standing->self, id);
        ClusterEvent event = {.kind = EVENT_ELECTION, .node = standing->self, .set = id};

        if (!own || !own->is_leading || own->term == self->won_terms[id])
            continue;
        self->won_terms[id] = own->term;
        if (id)
            events_add(self->service->events, event, "node %u leads set %u", standing->self, id);
        else
            events_add(self->service->events, event, "node %u leads the cluster in term %llu",
                       standing->self, (unsigned long long)own->term);
    }
}

static void announce_members(Announcer *self, const Standing *standing, bool leads)
{
    Events *events = self->service->events;
    NodeId newest = 0;

    for (uint32_t i = 0; leads && i < self->members_count; i++) {
        KnownMember known = self->members[i];
        const NodeStanding *node = health_node(standing, known.id);

        newest = MAX(newest, known.id);
        if (!node)
            events_add(events, (ClusterEvent){.kind = EVENT_REMOVAL, .node = known.id},
                       "node %u was removed", known.id);
        else if (node->received.member.is_draining != known.is_draining)
            events_add(events, (ClusterEvent){.kind = EVENT_DRAIN, .node = known.id},
                       "node %u is %s", known.id,
                       known.is_draining ? "no longer draining" : "draining");
    }
    self->members_count = standing->nodes_count;
    for (uint32_t i = 0; i < standing->nodes_count; i++) {
        const Member *member = &standing->nodes[i].received.member;

        if (newest && member->id > newest)
            events_add(events, (ClusterEvent){.kind = EVENT_JOIN, .node = member->id},
                       "node %u has joined from %s", member->id, member->profile.cluster_address);
        self->members[i] = (KnownMember){member->id, member->is_draining};
    }
}

static KnownProblem *find_known(Announcer *self, const Problem *problem, int64_t now_ns)
{
    for (KnownProblem *known = self->problems; known < self->problems + self->problems_count;
         known++) {
        if (known->kind == problem->note.kind && known->node == problem->node &&
            known->subject == problem->note.subject)
            return known;
    }
    if (self->problems_count == KNOWN_MAX)
        return NULL;
    self->problems[self->problems_count] = (KnownProblem){
        problem->note.kind, problem->node, problem->note.subject, .first_ns = now_ns};
    return &self->problems[self->problems_count++];
}

/* It bears the time when the problem was first or last seen, not that of the announcement. */
static ClusterEvent event_of(const KnownProblem *known, ClusterEventKind kind)
{
    int64_t seen_ns = kind == EVENT_PROBLEM ? known->first_ns : known->last_ns;

    return (ClusterEvent){.kind = kind,
                          .time_us = clock_steady_us() - (clock_mono_ns() - seen_ns) / 1000,
                          .node = known->node,
                          .set =
                              problem_infos[known->kind].flags & IS_ABOUT_SET ? known->subject : 0};
}

static void announce_problem(Announcer *self, const Standing *standing, const Problem *problem,
                             int64_t now_ns)
{
    const Note *note = &problem->note;
    KnownProblem *known =
        problem_infos[note->kind].flags & IS_QUIET ? NULL : find_known(self, problem, now_ns);

    if (!known)
        return;
    known->last_ns = now_ns;
    if (!known->message && now_ns - known->first_ns >= LASTING_NS) {
        known->message = note->detail && note->detail[0]
                             ? mem_printf("%s (%s)", note->message, note->detail)
                             : mem_strdup(note->message);
        shard_log(self->service, "problem %s: %s", problem_infos[note->kind].name, known->message);
    }
    if (!known->message || known->has_event || !standing->groups->leader)
        return;
    known->has_event = true;
    if (standing->groups->leader == standing->self)
        events_add(self->service->events, event_of(known, EVENT_PROBLEM), "%s", known->message);
}

static void announce_resolutions(Announcer *self, bool leads, int64_t now_ns)
{
    for (uint32_t i = self->problems_count; i-- > 0;) {
        KnownProblem *known = &self->problems[i];

        if (known->last_ns == now_ns || (known->message && now_ns - known->last_ns < LASTING_NS))
            continue;
        if (known->message)
            shard_log(self->service, "problem %s has ended: %s", problem_infos[known->kind].name,
                      known->message);
        /* While there was no leader, nobody could record its beginning. */
        if (known->message && leads && !known->has_event)
            events_add(self->service->events, event_of(known, EVENT_PROBLEM), "%s", known->message);
        if (known->message && leads)
            events_add(self->service->events, event_of(known, EVENT_RESOLUTION),
                       "no longer true: %s", known->message);
        mem_free(known->message);
        *known = self->problems[--self->problems_count];
    }
}

void announcer_step(Announcer *self, const Standing *standing, Scope *scope)
{
    Problems problems = health_find_problems(standing, scope);
    bool leads = standing->groups->leader == standing->self;
    int64_t now_ns = clock_mono_ns();

    if (self->service->retiring)
        return;
    announce_elections(self, standing);
    announce_members(self, standing, leads);
    for (uint32_t i = 0; i < problems.count; i++)
        announce_problem(self, standing, &problems.data[i], now_ns);
    announce_resolutions(self, leads, now_ns);
}
