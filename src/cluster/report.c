// SPDX-License-Identifier: Apache-2.0
//
// Sending and keeping reports, and what follows from their arrival: whether a link works in both
// directions, and which time the majority has. See report.h.
#include "cluster/report.h"

#include "cluster/cluster_int.h"
#include "os/clock.h"
#include "os/steady_clock.h"

#include <stdlib.h>

#define REPEAT_TICKS 5

static bool hears(const Peer *peer)
{
    return peer->silent_ticks < 2 * ELECTION_TICKS;
}

static bool is_cut_off(const Peer *peer)
{
    return peer && (peer->is_cut_off || peer->is_deaf || !hears(peer));
}

static int64_t boot_us(void)
{
    return clock_boot_ns() / 1000;
}

// --- the majority's clock -----------------------------------------------------------------------

static int compare_offsets(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

/* Of two medians, the one that is nearer to the time so far, or at the start the earlier one. */
static void agree_on_time(Cluster *cluster)
{
    const MemberTable *table = &cluster->shared.members;
    int64_t offsets_us[MEMBERS_MAX + 1] = {clock_wall_us() - boot_us()};
    int64_t steady_us = clock_steady_us() - boot_us();
    uint32_t count = 1, agreeing = 0;

    for (uint32_t i = 0; i < table->count; i++) {
        const Peer *peer = peers_find(cluster, table->members[i].id);

        if (peer && peer->clock_offset_us && hears(peer) && !peer->is_absent)
            offsets_us[count++] = peer->clock_offset_us;
    }
    qsort(offsets_us, count, sizeof *offsets_us, compare_offsets);
    int64_t median_us = offsets_us[(count - 1) / 2], upper_us = offsets_us[count / 2];
    if (cluster->has_agreed_on_time && llabs(upper_us - steady_us) < llabs(median_us - steady_us))
        median_us = upper_us;
    for (uint32_t i = 0; i < count; i++)
        agreeing += llabs(offsets_us[i] - median_us) <= STEADY_TOLERANCE_US;
    if (cluster->has_agreed_on_time && agreeing * 2 <= count)
        median_us = steady_us; /* no two clocks agree */
    clock_steady_agree(median_us, !cluster->has_agreed_on_time);
    cluster->has_agreed_on_time |= agreeing * 2 > members_count_voters(table);
}

// --- the Raft thread ----------------------------------------------------------------------------

uint32_t reports_count_cuts(Cluster *cluster)
{
    const ClusterShared *shared = &cluster->shared;
    uint32_t count = 0;

    for (uint32_t i = 0; i < shared->members.count; i++)
        count += shared->health[i] >= HEALTH_BEHIND &&
                 is_cut_off(peers_find(cluster, shared->members.members[i].id));
    return count;
}

static void send_report(Cluster *cluster, Peer *peer, uint32_t cuts_count)
{
    StrBuf *out = cluster->home ? NULL : peers_output(cluster, peer->id, LINK_CONTROL);

    if (!out)
        return;
    size_t start = frame_open(out, FRAME_REPORT);
    bytes_put_u8(out, hears(peer));
    bytes_put_u64(out, (uint64_t)clock_wall_us());
    bytes_put_u8(out, cluster->is_unfit);
    bytes_put_u8(out, (uint8_t)cuts_count);

    mutex_lock(&cluster->shared.mutex);
    strbuf_append_str(out, strbuf_str(&cluster->shared.report));
    mutex_unlock(&cluster->shared.mutex);
    frame_close(out, start);
}

void reports_send(Cluster *cluster, Peer *peer)
{
    send_report(cluster, peer, reports_count_cuts(cluster));
}

void reports_send_all(Cluster *cluster)
{
    uint32_t cuts_count = reports_count_cuts(cluster);

    cluster->has_new_report = false;
    cluster->reported_tick = cluster->ticks;
    for (size_t i = 0; i < ARRAY_COUNT(cluster->peers); i++)
        send_report(cluster, &cluster->peers[i], cuts_count);
}

void reports_note_frame(Cluster *cluster, Peer *from)
{
    bool was_heard = hears(from);

    from->heard_ns = clock_boot_ns();
    from->silent_ticks = 0;
    if (!was_heard)
        reports_send(cluster, from);
}

void reports_receive(Cluster *cluster, Peer *from, ByteReader *payload)
{
    from->is_deaf = !bytes_take_u8(payload);
    uint64_t wall_us = bytes_take_u64(payload);
    from->is_unfit = bytes_take_u8(payload);
    from->cuts_count = bytes_take_u8(payload);

    payload->bad |= wall_us > (TIMESTAMP_MAX >> TIMESTAMP_COUNTER_BITS) || cluster->home;
    if (payload->bad)
        return;
    mutex_lock(&cluster->shared.mutex);
    from->clock_offset_us = (int64_t)wall_us - boot_us();
    from->is_report_current = true;
    strbuf_clear(&from->report);
    strbuf_append_str(&from->report, payload->rest);
    mutex_unlock(&cluster->shared.mutex);
    if (!cluster->has_agreed_on_time)
        agree_on_time(cluster);
}

void reports_tick(Cluster *cluster)
{
    for (size_t i = 0; i < ARRAY_COUNT(cluster->peers); i++) {
        Peer *peer = &cluster->peers[i];
        bool was_heard = hears(peer);

        if (!peer->id)
            continue;
        peer->silent_ticks += was_heard;
        if (was_heard && !hears(peer) && !peer->is_absent && !cluster->home)
            cluster_complain(cluster, "node %u at %s has gone silent", peer->id, peer->address);
    }
    if (cluster->home)
        return;
    agree_on_time(cluster);
    if (cluster->ticks >= cluster->reported_tick + REPEAT_TICKS)
        reports_send_all(cluster);
}

// --- any thread ---------------------------------------------------------------------------------

bool cluster_is_reachable(Cluster *cluster, NodeId id)
{
    mutex_lock(&cluster->shared.mutex);
    bool is_cut = is_cut_off(peers_find(cluster, id));
    mutex_unlock(&cluster->shared.mutex);
    return !is_cut && cluster_is_live(cluster, id);
}

static void describe_locked(Cluster *group, Scope *scope, GroupState *out)
{
    const ClusterShared *shared = &group->shared;
    ClusterView view = cluster_view(group);
    bool omits_learners = !group->home && !cluster_role_leads(view.role) &&
                          cluster_protocol(group) >= PROTOCOL_DIRECTORY_FORMAT_6;

    *out = (GroupState){.set = group->opening.set,
                        .term = view.term,
                        .members_version = shared->members.version,
                        .is_leading = cluster_role_leads(view.role),
                        .has_caught_up = cluster_has_caught_up(group),
                        .applied_index = view.self ? engine_applied_index(group->engine) : 0,
                        .last = shared->last,
                        .seats = scope_new_array(scope, SeatState, shared->members.count + 1)};
    for (uint32_t i = 0; i < shared->members.count; i++) {
        const Member *member = &shared->members.members[i];
        NodeId node = group->home ? cluster_set_member_node(member) : member->id;

        if (member->is_voter || !omits_learners)
            out->seats[out->seats_count++] =
                (SeatState){node, member->is_voter, shared->health[i], shared->lag[i]};
        if (member->id == view.leader)
            out->leader = node;
    }
}

uint32_t cluster_describe_groups(Cluster *home, Scope *scope, GroupState **out)
{
    uint32_t count = 1;

    mutex_lock(&home->shared.mutex);
    for (const Cluster *set = home->shared.sets; set; set = set->next_set)
        count++;
    *out = scope_new_array(scope, GroupState, count);
    describe_locked(home, scope, *out);
    count = 1;
    for (Cluster *set = home->shared.sets; set; set = set->next_set) {
        mutex_lock(&set->shared.mutex);
        if (set->id && !set->stopping && !set->failed)
            describe_locked(set, scope, &(*out)[count++]);
        mutex_unlock(&set->shared.mutex);
    }
    mutex_unlock(&home->shared.mutex);
    return count;
}

void cluster_publish(Cluster *home, bool is_unfit, Str report)
{
    ASSERT(!home->home && report.len < FRAME_PAYLOAD_MAX / 2);
    mutex_lock(&home->shared.mutex);
    strbuf_clear(&home->shared.report);
    strbuf_append_str(&home->shared.report, report);
    mutex_unlock(&home->shared.mutex);
    home->is_unfit = is_unfit;
    home->has_new_report = true;
    waker_set(&home->waker);
}

uint32_t cluster_reports(Cluster *home, Scope *scope, ReceivedReport **out)
{
    ClusterShared *shared = &home->shared;
    int64_t own_us = clock_wall_us() - boot_us(), steady_us = clock_steady_us() - boot_us();

    mutex_lock(&shared->mutex);
    uint32_t count = shared->members.count;
    *out = scope_new_array(scope, ReceivedReport, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        ReceivedReport *received = &(*out)[i];
        const Peer *peer = peers_find(home, shared->members.members[i].id);

        received->member = shared->members.members[i];
        received->health = shared->health[i];
        received->is_current =
            !peer || (peer->is_report_current && hears(peer) && received->health >= HEALTH_BEHIND);
        received->report = str_copy(scope, strbuf_str(peer ? &peer->report : &shared->report));
        if (received->is_current)
            received->clock_error_us = (peer ? peer->clock_offset_us : own_us) - steady_us;
    }
    mutex_unlock(&shared->mutex);
    return count;
}

const char *cluster_own_address(const Cluster *home)
{
    return home->self.profile.cluster_address;
}
