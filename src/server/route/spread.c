// SPDX-License-Identifier: Apache-2.0
//
// Which event loop takes a connection. Sessions of a sharded cluster mostly wait for other nodes,
// and each further loop needs its own wake-ups and its own trunks. So a few of them share the first
// loop, as do the first trunks from the other nodes. All others are dealt out in turn.
#include "server/route/route_int.h"
#include "session/node_state.h"
#include "txn/delegated.h"

#define SHARING_CLIENTS_MAX 4u

bool spread_prefers_first_loop(Server *server)
{
    Loop *first = server->loops;

    if (!first->cluster || !first->cluster->trunks || !first->has_node ||
        !txn_manager_has_shards(server->node->txns))
        return false;
    mutex_lock(&first->mutex);
    uint32_t clients = server->sockets_count + first->accepted_count;
    mutex_unlock(&first->mutex);
    return clients < SHARING_CLIENTS_MAX + server->relayed_sockets_count;
}

static _Atomic uint32_t *trunks_count(Server *server, NodeId from)
{
    return &server->cluster->trunks_counts[from % MEMBERS_MAX];
}

Loop *spread_add_trunk(Server *server, NodeId from)
{
    if (atomic_fetch_add(trunks_count(server, from), 1) == 0 || server->loops_count == 1)
        return server->loops;
    return &server->loops[1 + server->cluster->next_loop++ % (server->loops_count - 1)];
}

void spread_remove_trunk(Server *server, NodeId from)
{
    atomic_fetch_sub(trunks_count(server, from), 1);
}
