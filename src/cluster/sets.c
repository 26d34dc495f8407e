// SPDX-License-Identifier: Apache-2.0
//
// Further Raft groups of a node, the sets that store shards. Each is a Cluster of its own that
// shares the home group's listener and credentials: the home group's Raft thread reads the hello
// and passes the connection on.
#include <stdio.h>
#include <stdlib.h>

#include "base/memory.h"
#include "cluster/cluster_int.h"

typedef struct Handover {
    struct Handover *next;
    LinkSocket socket;
    StrBuf hello;
} Handover;

void sets_inherit(Cluster *cluster)
{
    Cluster *home = cluster->home;
    MemberProfile *profile = &cluster->self.profile;

    cluster->links = home->links;
    tls_context_ref(cluster->links.tls);
    resolver_ref(cluster->links.resolver);
    *profile = home->self.profile;
    profile->read_only = false;
    memset(profile->address, 0, sizeof profile->address);
    snprintf(profile->address, sizeof profile->address, "%u", home->id);
    mutex_lock(&home->shared.mutex);
    cluster->next_set = home->shared.sets;
    home->shared.sets = cluster;
    mutex_unlock(&home->shared.mutex);
}

NodeId cluster_set_member_node(const Member *member)
{
    return (NodeId)strtoul(member->profile.address, NULL, 10);
}

Status cluster_read_incarnation(Ctx *ctx, const char *dir, uint32_t *out)
{
    Scope *scope = scope_open(NULL, "state file");
    NodeState state;
    Status st = state_file_read(ctx, scope, files_os(), dir, &state);

    if (st == OK)
        *out = cluster_incarnation(state.base.term);
    scope_close(scope);
    return st;
}

void sets_take_handovers(Cluster *cluster, bool accepts)
{
    mutex_lock(&cluster->home->shared.mutex);
    Handover *handover = cluster->handovers;
    cluster->handovers = NULL;
    mutex_unlock(&cluster->home->shared.mutex);
    for (Handover *next; handover; handover = next) {
        next = handover->next;
        if (accepts)
            inbound_adopt(cluster, handover->socket, strbuf_str(&handover->hello));
        else
            link_socket_close(handover->socket);
        strbuf_free(&handover->hello);
        mem_free(handover);
    }
}

void sets_leave(Cluster *cluster)
{
    ClusterShared *shared = &cluster->home->shared;
    Cluster **at = &shared->sets;

    mutex_lock(&shared->mutex);
    while (*at && *at != cluster)
        at = &(*at)->next_set;
    if (*at)
        *at = cluster->next_set;
    mutex_unlock(&shared->mutex);
    sets_take_handovers(cluster, false);
}

void sets_hand_over(Cluster *home, Link *link, ByteReader *payload)
{
    uint32_t id = bytes_take_u32(payload);
    LinkSocket socket;

    mutex_lock(&home->shared.mutex);
    Cluster *set = home->shared.sets;
    while (set && (set->opening.set != id || atomic_load(&set->stopping)))
        set = set->next_set;
    if (!set) {
        bool joins = bytes_take_u8(payload) == LINK_JOIN;
        frame_put(&link->output, joins ? FRAME_REDIRECT : FRAME_REFUSE,
                  joins ? STR("") : STR("the node has no replica of this set"));
        link_flush(link);
    } else if (link_detach(link, &socket)) {
        Handover *handover = mem_alloc(sizeof *handover);
        *handover = (Handover){.next = set->handovers, .socket = socket};
        strbuf_append_str(&handover->hello, payload->rest);
        set->handovers = handover;
        waker_set(&set->waker);
    }
    mutex_unlock(&home->shared.mutex);
}

/* The likely leader and each other node in turn, since the set's members may all be new. */
void sets_next_seed(Cluster *cluster, char out[MEMBER_ADDRESS_BYTES])
{
    Cluster *home = cluster->home;
    uint32_t attempt = cluster->joiner.attempts++;
    NodeId node = cluster->opening.first_seed;

    mutex_lock(&home->shared.mutex);
    const MemberTable *table = &home->shared.members;
    if (attempt % 2 || !peers_find(home, node))
        node = table->members[attempt / 2 % table->count].id;
    mutex_unlock(&home->shared.mutex);
    peers_address(home, node, out);
}
