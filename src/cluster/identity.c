// SPDX-License-Identifier: Apache-2.0
//
// Keeps a directory from acting as a node that it is not: an empty one as the founder of a second
// cluster, and a copy as a member whose votes and entries it has forgotten (CLUSTER-7).
// The Raft thread, or before it starts.
#include "cluster/cluster_int.h"
#include "node/role.h"
#include "os/clock.h"

/* Members dial a missing peer in every tick, and TCP repeats a lost request after a second. */
#define LISTEN_TICKS  3
#define LISTEN_NS_MIN (1000 * MS_NS)
#define REJOIN_HINT   "Empty the directory, and start the node with --join."

Status identity_check_directory(Ctx *ctx, Cluster *cluster, bool is_member)
{
    Status st = OK;
    const char *dir = cluster->disk.dir;
    const DirectoryRole *role = &cluster->role;

    TRY(node_role_find(ctx, cluster->scope, dir, &cluster->role));
    if (role->is_standby) {
        st = error_raise(ctx, E_CONFIG_FILE, "data directory \"%s\" belongs to a standby", dir);
        error_hint(ctx, "Run \"dbaspot promote\" before it founds a cluster.");
    } else if (role->is_member && !is_member) {
        st = error_raise(ctx, E_DATA_CORRUPTED, "file \"%s/" NODE_RAFT_STATE "\" is missing", dir);
        error_hint(ctx, REJOIN_HINT);
    } else if (is_member && role->is_copy) {
        st = error_raise(ctx, E_CONFIG_FILE, "data directory \"%s\" is a copy of a cluster node's",
                         dir);
        error_detail(ctx, "It may lack votes and commits that the node has acknowledged.");
        error_hint(ctx, REJOIN_HINT " If it was only moved, and the node has not run since, run "
                                    "\"dbaspot attach --data DIR\".");
    }
done:
    return st;
}

// --- founding -----------------------------------------------------------------------------------

void identity_listen(Cluster *cluster)
{
    Joiner *joiner = &cluster->joiner;
    int64_t until_ns = clock_boot_ns() + MAX(LISTEN_TICKS * cluster->tick_ns, LISTEN_NS_MIN);

    joiner->is_listening = true;
    uv_update_time(&cluster->loop);
    while (joiner->seeds.count == 0 && clock_boot_ns() < until_ns) {
        cluster_wake_at(cluster, until_ns);
        uv_run(&cluster->loop, UV_RUN_ONCE);
    }
    joiner->is_listening = false;
}

/* The members were all down while this node listened. */
static void fail_second_cluster(Cluster *cluster, const Hello *hello)
{
    Ctx ctx = {0};

    error_raise(&ctx, E_CONFIG_FILE,
                "this node founded a cluster on an empty directory, but its address is that of "
                "node %u in the cluster of %s",
                hello->to, hello->address);
    error_hint(&ctx, "Set the directory aside, and start the node on an empty one with --join. If "
                     "that cluster is obsolete, stop its nodes instead.");
    cluster_fail(cluster, &ctx);
}

void identity_meet_stranger(Cluster *cluster, const Hello *hello)
{
    Joiner *joiner = &cluster->joiner;

    if (cluster->home || hello->purpose != LINK_CONTROL)
        return;
    if (joiner->is_listening && joiner->seeds.count == 0) {
        cluster_log(cluster, "node %u at %s knows this address: joining its cluster", hello->node,
                    hello->address);
        array_push(cluster->scope, &joiner->seeds, scope_strdup(cluster->scope, hello->address));
    } else if (cluster->consensus && cluster->role.was_founded_empty &&
               cluster->shared.members.last_id == 1) {
        fail_second_cluster(cluster, hello);
    }
}

// --- starts -------------------------------------------------------------------------------------

Status identity_start(Ctx *ctx, Cluster *cluster)
{
    DirectoryRole *role = &cluster->role;

    if (role->runs_count == ROLE_RUNS_MAX)
        memmove(role->runs, role->runs + 1, --role->runs_count * sizeof *role->runs);
    role->runs[role->runs_count++] = cluster->self.run;
    role->is_member = true;
    return role_write(ctx, cluster->disk.dir, role);
}

void identity_put_welcome(const Cluster *cluster, NodeId caller, StrBuf *out)
{
    const Member *member = members_find(&cluster->shared.members, caller);

    if (cluster->home || !member)
        return;
    bytes_put_u64(out, cluster->shared.members.version);
    bytes_put_u64(out, member->run);
}

static bool has_run(const DirectoryRole *role, uint64_t run)
{
    for (uint32_t i = 0; i < role->runs_count; i++) {
        if (role->runs[i] == run)
            return true;
    }
    return false;
}

/* A newer member table can name only the start in this node's table, or a later one. The role has
   all of those if it has the first. */
void identity_check_welcome(Cluster *cluster, ByteReader payload)
{
    const MemberTable *table = &cluster->shared.members;
    const Member *self = members_find(table, cluster->id);
    uint64_t version = bytes_take_u64(&payload), run = bytes_take_u64(&payload);
    Ctx ctx = {0};

    if (payload.bad || !self || version <= table->version || !has_run(&cluster->role, self->run) ||
        has_run(&cluster->role, run))
        return;
    error_raise(&ctx, E_DATA_CORRUPTED, "data directory \"%s\" is an old copy of this node's",
                cluster->disk.dir);
    error_detail(&ctx, "The other nodes know of a later start of this node.");
    error_hint(&ctx, REJOIN_HINT);
    cluster_fail(cluster, &ctx);
}
