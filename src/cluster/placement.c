// SPDX-License-Identifier: Apache-2.0
//
// See placement.h. A vote moves in two steps, promotion before demotion, so the number of copies
// never falls on the way. A voter that is gone has no copy to offer, so it is demoted first.
#include "cluster/placement.h"

bool placement_is_eligible(const Member *member)
{
    return !member->profile.read_only && !member->is_draining && !member->is_leaving;
}

static bool keeps_vote(const Member *member, Health health)
{
    return member->is_voter && placement_is_eligible(member) && health != HEALTH_LOST;
}

/* How many other lasting voters are in the member's zone. */
static uint32_t crowding(const MemberTable *table, const Health *health, const Member *member)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < table->count; i++) {
        const Member *other = &table->members[i];

        count += other != member && keeps_vote(other, health[i]) &&
                 strcmp(other->profile.region, member->profile.region) == 0 &&
                 strcmp(other->profile.zone, member->profile.zone) == 0;
    }
    return count;
}

bool placement_survives_without(const MemberTable *table, const Health *health, NodeId id)
{
    uint32_t voters = 0, live = 0;

    for (uint32_t i = 0; i < table->count; i++) {
        bool counts = table->members[i].is_voter && table->members[i].id != id;

        voters += counts;
        live += counts && health[i] >= HEALTH_BEHIND;
    }
    return live > voters / 2;
}

/* The learner to promote first; NULL: none is fit. */
static Member *best_spare(MemberTable *table, const Health *health)
{
    Member *best = NULL;

    for (uint32_t i = 0; i < table->count; i++) {
        Member *member = &table->members[i];

        if (!member->is_voter && placement_is_eligible(member) && health[i] == HEALTH_GOOD &&
            (!best || crowding(table, health, member) < crowding(table, health, best)))
            best = member;
    }
    return best;
}

/* The voter to demote first; NULL: none can go. */
static Member *worst_voter(MemberTable *table, const Health *health, NodeId leader)
{
    Member *worst = NULL;
    uint32_t worst_score = 0;

    for (uint32_t i = 0; i < table->count; i++) {
        Member *member = &table->members[i];
        uint32_t rank =
            keeps_vote(member, health[i]) ? crowding(table, health, member) : MEMBERS_MAX;
        uint32_t score = rank * (HEALTH_GOOD + 1) + HEALTH_GOOD - health[i];

        if (member->is_voter && member->id != leader && score >= worst_score) {
            worst = member;
            worst_score = score;
        }
    }
    return worst && placement_survives_without(table, health, worst->id) ? worst : NULL;
}

/* Members that leave or have become read-only go even if nobody replaces them. */
static bool release_one(MemberTable *table, const Health *health, NodeId leader)
{
    for (uint32_t i = 0; i < table->count; i++) {
        Member *member = &table->members[i];

        if (member->id == leader || !placement_survives_without(table, health, member->id))
            continue;
        if (member->is_leaving) {
            members_remove(table, member->id);
            return true;
        }
        if (member->is_voter && member->profile.read_only) {
            member->is_voter = false;
            return true;
        }
    }
    return false;
}

/* With it among four voters, the loss of the new one would leave no quorum, and for good. */
static bool demote_one_gone(MemberTable *table, const Health *health, NodeId leader)
{
    for (uint32_t i = 0; i < table->count; i++) {
        Member *member = &table->members[i];
        bool is_gone =
            health[i] == HEALTH_LOST || (member->is_leaving && health[i] < HEALTH_BEHIND);

        if (member->is_voter && is_gone && member->id != leader &&
            placement_survives_without(table, health, member->id)) {
            member->is_voter = false;
            return true;
        }
    }
    return false;
}

bool placement_step(MemberTable *table, const Health *health, NodeId leader)
{
    Member *spare = best_spare(table, health);
    Member *worst = worst_voter(table, health, leader);
    uint32_t voters = members_count_voters(table), lasting = 0;

    for (uint32_t i = 0; i < table->count; i++)
        lasting += keeps_vote(&table->members[i], health[i]);
    bool spreads = spare && worst && voters == table->replication_factor &&
                   crowding(table, health, spare) < crowding(table, health, worst);
    if (spare && (lasting < table->replication_factor || spreads)) {
        spare->is_voter = !demote_one_gone(table, health, leader);
        return true;
    }
    if (release_one(table, health, leader))
        return true;
    if (!worst || voters <= table->replication_factor ||
        (keeps_vote(worst, health[worst - table->members]) && lasting <= table->replication_factor))
        return false;
    worst->is_voter = false;
    return true;
}

NodeId placement_successor(const MemberTable *table, const Health *health, NodeId leader)
{
    const char *region = members_find(table, leader)->profile.region;
    NodeId found = 0;

    for (uint32_t i = 0; i < table->count; i++) {
        const Member *member = &table->members[i];

        if (member->id == leader || !keeps_vote(member, health[i]) || health[i] != HEALTH_GOOD)
            continue;
        if (strcmp(member->profile.region, region) == 0)
            return member->id;
        found = member->id;
    }
    return found;
}
