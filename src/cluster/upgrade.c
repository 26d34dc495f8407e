// SPDX-License-Identifier: Apache-2.0
//
// Rolling upgrades: which programs may take part under the active protocol, and when the next one
// can be activated. See protocol.h.
#include "base/memory.h"
#include "cluster/cluster_int.h"

uint32_t cluster_protocol(const Cluster *cluster)
{
    return atomic_load(&(cluster->home ? cluster->home : cluster)->protocol);
}

bool cluster_has_one_build(const Cluster *cluster)
{
    return !atomic_load(&cluster->has_other_build);
}

Status upgrade_offer(Ctx *ctx, Cluster *cluster)
{
    int64_t limit = settings_int(cluster->settings, SETTING_CLUSTER_PROTOCOL_MAX);

    if (limit && limit < PROTOCOL_OLDEST)
        return error_raise(ctx, E_CONFIG_FILE, "cluster_protocol_max must be 0, or at least %u",
                           PROTOCOL_OLDEST);
    cluster->self.profile.protocols = (ProtocolRange){
        PROTOCOL_OLDEST, (uint8_t)(limit ? MIN(limit, PROTOCOL_NEWEST) : PROTOCOL_NEWEST)};
    return OK;
}

Status upgrade_check_table(Ctx *ctx, const Cluster *cluster, const MemberTable *table)
{
    ProtocolRange own = cluster->self.profile.protocols;

    if (cluster->home || protocol_range_has(own, table->protocol))
        return OK;
    error_raise(
        ctx, E_CONFIG_FILE,
        "the cluster uses protocol %u, but this node runs dbaspot %s with protocols %u to %u",
        table->protocol, DBASPOT_VERSION, own.oldest, own.newest);
    error_hint(ctx, table->protocol > own.newest
                        ? "The upgrade has been finalized. Run the newer program."
                        : "Upgrade to the release before this one first, and finalize that.");
    return E_CONFIG_FILE;
}

char *upgrade_find_conflict(const Cluster *cluster, const Hello *hello)
{
    ProtocolRange own = cluster->self.profile.protocols;
    /* A caller uses its active protocol, even if it offers ours. One that is older than all of ours
       must be refused here, since members_decode has raised the protocol that this node stored. */
    bool is_outdated = hello->protocol && hello->protocol < own.oldest;
    uint32_t active =
        is_outdated ? hello->protocol : MAX(cluster_protocol(cluster), hello->protocol);

    if (!active ||
        (protocol_range_has(own, active) && protocol_range_has(hello->protocols, active)))
        return NULL;
    return mem_printf(
        "incompatible versions: the cluster uses protocol %u, the caller runs dbaspot "
        "%s with protocols %u to %u, and the node at %s runs dbaspot %s with "
        "protocols %u to %u",
        active, hello->release, hello->protocols.oldest, hello->protocols.newest,
        cluster->self.profile.cluster_address, DBASPOT_VERSION, own.oldest, own.newest);
}

const Member *upgrade_find_oldest(const MemberTable *table)
{
    const Member *oldest = table->members;

    for (const Member *member = oldest; member < table->members + table->count; member++) {
        if (member->profile.protocols.newest < oldest->profile.protocols.newest)
            oldest = member;
    }
    return oldest;
}

Status upgrade_check_finalize(Ctx *ctx, const MemberTable *table)
{
    const Member *oldest = upgrade_find_oldest(table);

    for (uint32_t i = 0; i < table->count; i++) {
        const Member *newer = &table->members[i];

        if (newer->profile.protocols.newest == oldest->profile.protocols.newest)
            continue;
        error_raise(
            ctx, E_NOT_IN_PREREQUISITE_STATE,
            "cannot finalize the upgrade: node %u does not offer protocol %u, as node %u does",
            oldest->id, newer->profile.protocols.newest, newer->id);
        error_hint(ctx, "Start that node with the new program, or remove it.");
        return E_NOT_IN_PREREQUISITE_STATE;
    }
    return OK;
}
