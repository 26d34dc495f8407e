// SPDX-License-Identifier: Apache-2.0
//
// The service that the parts of this layer share, and their common helpers.
// Thread-safe.
#ifndef DBASPOT_SHARD_SHARD_INT_H
#define DBASPOT_SHARD_SHARD_INT_H

#include "base/array.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/steady_clock.h"
#include "session/node_state.h"
#include "shard/balance/load.h"
#include "shard/balance/set_table.h"
#include "shard/shard.h"
#include "storage/sharded/shard_storage.h"
#include "txn/remote.h"

#define SHARD_MS_NS INT64_C(1000000)

typedef struct Coordinator Coordinator;

struct ShardService {
    const Settings *settings;
    Cluster *const *home;
    ClusterHost host;
    int64_t timeout_ns; /* cluster_timeout */
    uint32_t cores;
    _Atomic bool retiring, stopping;
    _Atomic Timestamp horizon; /* no snapshot of the cluster is older */
    /* From the monitor: all standbys have the commits up to here. TIMESTAMP_MAX: there is none; 0:
     * not known. */
    _Atomic Timestamp standby_ts;
    _Atomic Timestamp local_ts; /* at or above all commits that this node has made in sets */
    _Atomic NodeId set_leaders[SETS_MAX]; /* from the last directive */
    _Atomic Timestamp set_durable_ts[SETS_MAX];
    _Atomic uint32_t incarnations[SETS_MAX];
    _Atomic Timestamp erase_requests[UINT8_MAX + 1]; /* see NodeRetention */
    /* From the monitor: the set has had no quorum for a while. */
    _Atomic bool is_down[SETS_MAX];
    _Atomic uint32_t fragments_count;    /* running here */
    _Atomic uint64_t row_calls_count;    /* sent to other nodes */
    _Atomic uint64_t leader_calls_count; /* served for followers' transactions */
    _Atomic bool has_cut_link;           /* from the monitor: between any two live nodes */
    _Atomic bool is_attached;            /* the cluster is known not to be a detached copy */
    struct Lines *lines;
    struct Outboxes *outboxes;
    struct Inlets *inlets;
    struct Replicas *replicas;
    struct Monitor *monitor;
    struct Notes *notes;
    struct Events *events;

    Mutex mutex; /* guards the rest */
    Condition returned;
    Coordinator *coordinator; /* of the attached node */
    uint32_t borrowers;
    struct ShardLoop *loops;
    LoadMeter meter;
    NodeLoads loads; /* of the last directive */
};

static inline ClusterView shard_home_view(const ShardService *service)
{
    return cluster_view(*service->home);
}

static inline NodeId shard_own_id(const ShardService *service)
{
    return cluster_own_id(*service->home);
}

static inline Timestamp shard_wall_ts(void)
{
    return (Timestamp)clock_steady_us() << TIMESTAMP_COUNTER_BITS;
}

/* NULL unless this node leads the home group. */
Coordinator *shard_borrow_coordinator(ShardService *service);
/* The same in any role; NULL while no database is open. */
Coordinator *shard_borrow_node(ShardService *service);
void shard_return_coordinator(ShardService *service);

void shard_log(const ShardService *service, const char *format, ...) PRINTF_LIKE(2, 3);
bool shard_on_event_loop(void);
/* Before a local call waits, so that the pool can replace its caller's thread meanwhile. */
void shard_note_wait(void);
/* Raises STATUS_TO_POOL. */
Status shard_to_pool(Ctx *ctx);
void shard_sleep(int64_t ns);
void shard_raise(_Atomic Timestamp *value, Timestamp ts);
void shard_learn_incarnations(ShardService *service, const SetTable *table);
/* Waits while failpoint_directory has a file of this name, unless `*active` turns false. */
void shard_failpoint(const ShardService *service, const char *name, const _Atomic bool *active);
bool shard_failpoint_is_set(const ShardService *service, const char *name);
/* True if no other node could have led the group at some moment during the call. */
bool shard_confirm_leadership(const ShardService *service, Cluster *group);

/* rows.c: the newest state of a system relation, outside transactions. */
Status rows_get(Ctx *ctx, Scope *scope, Storage *storage, const KeyPlace *at, Str *row,
                bool *found);
/* From the key `from` on, until `visit` fails or returns STATUS_ENOUGH. */
Status rows_each(Ctx *ctx, Storage *storage, const KeyPlace *from,
                 Status (*visit)(Ctx *ctx, void *arg, Str key, Str row), void *arg);
/* Commits the set, frees it, and waits until it is durable. For the home group. */
Status rows_commit(Ctx *ctx, Storage *storage, WriteSet *set);
/* Which sets the newest shard maps name. `policies`, if not NULL, gets the sets whose policy any
 * has. */
Status rows_find_used_sets(Ctx *ctx, Storage *storage, const SetTable *table,
                           bool is_used[SETS_MAX], bool policies[SETS_MAX]);
extern const KeyPlace rows_sets_place;
Status rows_read_sets(Ctx *ctx, Storage *storage, SetTable *out);
Status rows_write_sets(Ctx *ctx, Storage *storage, const SetTable *table);

static inline Str relation_key(const RelationId *relation)
{
    return str_make((const char *)relation, sizeof *relation);
}

#endif
