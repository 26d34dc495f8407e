// SPDX-License-Identifier: Apache-2.0
//
// A rebase reopens the node, which would fail its open transactions. So the host first holds new
// ones back for a moment. If the open ones do not end within it, all go on, and the next attempt
// waits longer. Only a disk that fills, or an erasure, finally ends them. See rebase.h.
#include "cluster/rebase.h"

#include "cluster/cluster_int.h"
#include "os/clock.h"
#include "session/node_state.h"
#include "storage/export/retention.h"
#include "storage/keys/rotation.h"
#include "storage/remote_files.h"
#include "storage/storage_key.h"

#define LOOK_NS            (250 * MS_NS)
#define POLL_NS            (2 * MS_NS)
#define PATIENCE_NS_MIN    (50 * MS_NS)
#define PATIENCE_NS_MAX    (2000 * MS_NS)
/* Between attempts it rests so many times as long as it has drained. */
#define REST_FACTOR        20
#define URGENT_FORCE_NS    (60000 * MS_NS)
#define ERASURE_FORCE_NS   (300000 * MS_NS)
/* It serves nobody while it applies the log after the checkpoint, so it waits for a fresh one. */
#define CATCH_UP_BYTES_MAX ((uint64_t)8 << 20)

static void set_draining(Rebase *self, int64_t until_ns)
{
    const ClusterHost *host = &self->cluster->host;

    if (self->drain_ns && !until_ns)
        (void)host->drain(host->arg, false);
    self->drain_ns = until_ns;
}

static void allow_store(const Rebase *self, Node *node)
{
    const ClusterHost *host = &self->cluster->host;

    if (!host->may_use_store || host->may_use_store(host->arg))
        member_allow(node->bucket);
}

void rebase_note_open(Rebase *self, Node *node)
{
    set_draining(self, 0);
    *self = (Rebase){.cluster = self->cluster, .step_ns = node->bucket ? 0 : INT64_MAX};
    if (node->bucket)
        allow_store(self, node);
}

static void note_members(Cluster *cluster, Node *node)
{
    const MemberTable *table = &cluster->shared.members;
    uint32_t ids[MEMBERS_MAX], count;

    mutex_lock(&cluster->shared.mutex);
    uint32_t last_id = table->last_id;
    for (count = 0; count < table->count; count++)
        ids[count] = table->members[count].id;
    mutex_unlock(&cluster->shared.mutex);
    member_note_others(node->bucket, ids, count, last_id);
}

void rebase_note_lead(Rebase *self, Node *node, uint64_t term)
{
    set_draining(self, 0);
    if (!node->bucket)
        return;
    note_members(self->cluster, node);
    member_lead(node->bucket, term);
}

Status rebase_upkeep(Ctx *ctx, Rebase *self, Node *node)
{
    if (!node->bucket)
        return OK;
    allow_store(self, node);
    note_members(self->cluster, node);
    member_note_term(node->bucket, self->cluster->leader ? self->cluster->term : 0);
    return bucket_check_ownership(ctx, node->bucket);
}

Timestamp rebase_log_needed_ts(Node *node)
{
    return node->bucket ? member_log_needed_ts(node->bucket) : TIMESTAMP_MAX;
}

/* The new directory has no WAL from before its checkpoint, so that must not end after any slot. The
   store's own slot has passed every checkpoint that the store has. */
static Timestamp oldest_slot_ts(Node *node)
{
    Timestamp ts = TIMESTAMP_MAX;
    RetentionStatus status;

    retention_status(node_storage(node), &status);
    for (uint32_t i = 0; i < status.slots_count; i++) {
        if (strcmp(status.slots[i].name, REMOTE_SLOT) != 0)
            ts = MIN(ts, status.slots[i].ts);
    }
    return ts;
}

static RebaseNeed find_need(const Rebase *self, Node *node, uint64_t applied_index)
{
    RaftLog *log = self->cluster->log;
    Timestamp end_ts;
    RebaseNeed need = member_rebase_need(node->bucket, &end_ts);

    if (need == REBASE_NONE || end_ts < raftlog_base(log).commit_ts || self->cluster->retiring)
        return REBASE_NONE;
    uint64_t index = raftlog_restart_point(log, end_ts, applied_index).index;
    uint64_t bytes = raftlog_bytes_after(log, index);
    bytes -= MIN(bytes, raftlog_bytes_after(log, applied_index));
    return need == REBASE_WANTED && bytes > CATCH_UP_BYTES_MAX ? REBASE_NONE : need;
}

bool rebase_step(Rebase *self, Node *node, uint64_t applied_index)
{
    const ClusterHost *host = &self->cluster->host;
    RebaseNeed need = find_need(self, node, applied_index);
    int64_t now_ns = clock_mono_ns();
    Timestamp end_ts;

    self->step_ns = now_ns + LOOK_NS;
    if (need == REBASE_NONE) {
        set_draining(self, 0);
        return false;
    }
    if (!self->wanted_ns)
        self->wanted_ns = now_ns;
    bool is_forced =
        need != REBASE_WANTED &&
        now_ns - self->wanted_ns > (need == REBASE_URGENT ? URGENT_FORCE_NS : ERASURE_FORCE_NS);
    (void)member_rebase_need(node->bucket, &end_ts);
    self->slots_ts = is_forced ? TIMESTAMP_MAX : oldest_slot_ts(node);
    if (!self->drain_ns && self->slots_ts < end_ts)
        return false;
    if (!self->drain_ns) {
        self->patience_ns = MIN(MAX(2 * self->patience_ns, PATIENCE_NS_MIN), PATIENCE_NS_MAX);
        set_draining(self, now_ns + self->patience_ns);
    }
    bool is_idle = host->drain(host->arg, true) == 0 &&
                   rotation_try_unregister(storage_keyring(node_storage(node)));
    if (is_idle || (is_forced && now_ns >= self->drain_ns))
        return true;
    self->step_ns = now_ns + POLL_NS;
    if (now_ns >= self->drain_ns) {
        set_draining(self, 0);
        self->step_ns = now_ns + REST_FACTOR * self->patience_ns;
    }
    return false;
}
