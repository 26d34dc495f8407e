// SPDX-License-Identifier: Apache-2.0
//
// Chooses where an event is kept, and words that of a crash.
// See events.h.
#include "server/metrics/events.h"

#include "base/memory.h"
#include "os/clock.h"
#include "server/route/route.h"
#include "session/node_state.h"
#include "shard/shard.h"

void server_record_event(Server *server, Node *node, ClusterEvent event)
{
    ShardService *shards = server_shards(server);
    Ctx ctx = {0};

    if (shards)
        shard_add_event(shards, event);
    else if (node->dir &&
             local_events_add(&ctx, storage_files(node->storage), node->dir, &event) != OK)
        server_say(server, LOG_LEVEL_WARNING, "could not record an event: %s", ctx.error.message);
    ctx_free(&ctx);
}

void server_record_crash(Server *server, Node *node, int64_t last_us)
{
    int64_t down_s = MAX(clock_wall_us() - last_us, 0) / 1000000;
    char *message = mem_printf("the server crashed or was killed, and started again within %lld s",
                               (long long)down_s + 1);

    server_record_event(
        server, node,
        (ClusterEvent){.kind = EVENT_PROBLEM, .time_us = last_us, .message = str_from(message)});
    mem_free(message);
}
