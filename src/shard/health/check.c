// SPDX-License-Identifier: Apache-2.0
//
// The cluster's part of dbaspot_check(): the leader has every replica of every group verify its
// table files. A call checks the files after a name for a short time and keeps no state, so a check
// can be cancelled between calls and delays no repair. The replicas of a group work at the same
// time.
#include "shard/coord/coordinator.h"
#include "shard/health/health.h"
#include "shard/set/participant.h"
#include "storage/verify.h"

#define STEP_NS     (200 * SHARD_MS_NS)
#define CALL_NS     (600000 * SHARD_MS_NS)
/* For a replica that refuses, as it does while it is being reopened. */
#define PATIENCE_NS (10000 * SHARD_MS_NS)
#define RETRY_NS    (100 * SHARD_MS_NS)

// --- a replica ----------------------------------------------------------------------------------

static Status serve(Ctx *ctx, Served *call, Storage *storage)
{
    Status st = OK;
    Str after = bytes_take_str(&call->body);
    int64_t until_ns = clock_mono_ns() + STEP_NS;
    TableFileNames names;

    TRY(call_check(ctx, &call->body));
    TRY(storage_list_table_files(ctx, call->scope, storage, &names, NULL));
    for (uint32_t i = 0; i < names.count; i++) {
        if (str_compare(str_from(names.data[i]), after) <= 0)
            continue;
        (void)!storage_check_file(ctx, storage, names.data[i], true, (VerifyPace){0});
        bytes_put_str(call->reply, str_from(names.data[i]));
        bytes_put_str(call->reply, str_from(ctx->error.message));
        bytes_put_str(call->reply, str_from(ctx->error.detail));
        error_clear(ctx);
        if (clock_mono_ns() >= until_ns)
            return OK;
    }
    bytes_put_str(call->reply, STR(""));
done:
    return st;
}

Status check_serve_home(Ctx *ctx, Served *call)
{
    return serve(ctx, call, call->coordinator->node->storage);
}

Status check_serve_set(Ctx *ctx, Served *call)
{
    return serve(ctx, call, call->participant->node->storage);
}

// --- the leader ---------------------------------------------------------------------------------

typedef struct ReplicaCheck {
    NodeId node;
    Str after;
    int64_t answered_ns;
    bool is_done;
    Call call;
} ReplicaCheck;

typedef struct GroupCheck {
    Coordinator *coordinator;
    Scope *scope;
    SetHeader header; /* set 0: the home group */
    CheckFound found;
    void *found_arg;
} GroupCheck;

static void ask(const GroupCheck *group, ReplicaCheck *replica)
{
    replica->call = coordinator_call(group->coordinator, CALL_NS);
    StrBuf *request =
        call_begin(&replica->call, group->header.set ? CALL_CHECK_SET : CALL_CHECK_HOME);
    if (group->header.set)
        set_header_encode(request, &group->header);
    bytes_put_str(request, replica->after);
    call_send(&replica->call, replica->node);
}

static void report(const GroupCheck *group, NodeId node, const char *message, const char *detail)
{
    group->found(group->found_arg, &(CheckFinding){node, group->header.set, message, detail});
}

static void take_files(const GroupCheck *group, ReplicaCheck *replica, ByteReader *reply)
{
    Str name = {0};

    while (reply->rest.len && !reply->bad && (name = bytes_take_str(reply)).len) {
        Str message = bytes_take_str(reply), detail = bytes_take_str(reply);

        if (message.len)
            report(group, replica->node, str_to_c(group->scope, message),
                   str_to_c(group->scope, detail));
    }
    replica->after = str_copy(group->scope, name);
    replica->is_done = name.len == 0;
    replica->answered_ns = clock_mono_ns();
}

/* False if it has to be asked again after a pause. */
static bool take_answer(const GroupCheck *group, ReplicaCheck *replica)
{
    Ctx ctx = {0};
    CallResult result = call_receive(&ctx, &replica->call);

    if (result == CALL_OK) {
        take_files(group, replica, &replica->call.reply);
    } else if (result != CALL_REFUSED || clock_mono_ns() - replica->answered_ns > PATIENCE_NS) {
        report(group, replica->node, "the replica could not be checked",
               result == CALL_FAILED    ? ctx.error.message
               : result == CALL_REFUSED ? "It is not open."
                                        : "Its node does not answer.");
        replica->is_done = true;
    }
    call_close(&replica->call);
    ctx_free(&ctx);
    return result == CALL_OK || replica->is_done;
}

static NodeSet find_replicas(const Standing *standing, SetId set)
{
    const GroupState *view = standing->groups[set].view;
    NodeSet nodes = {0};

    if (set == 0) {
        for (uint32_t i = 0; i < standing->nodes_count; i++)
            nodes.ids[nodes.count++] = standing->nodes[i].id;
    } else if (view) {
        for (uint32_t i = 0; i < view->seats_count; i++)
            nodes.ids[nodes.count++] = view->seats[i].node;
    }
    return nodes;
}

static Status check_group(Ctx *ctx, const GroupCheck *group, NodeSet nodes)
{
    Status st = OK;
    uint32_t count = nodes.count;
    ReplicaCheck *replicas = scope_new_array(group->scope, ReplicaCheck, count + 1);

    if (count == 0)
        report(group, 0, "the set could not be checked", "No node has reported a replica of it.");
    for (uint32_t i = 0; i < count; i++)
        replicas[i] = (ReplicaCheck){.node = nodes.ids[i], .answered_ns = clock_mono_ns()};
    while (count) {
        bool pauses = false;

        TRY(ctx_check_cancel(ctx));
        for (uint32_t i = 0; i < count; i++)
            ask(group, &replicas[i]);
        for (uint32_t i = count; i-- > 0;) {
            pauses |= !take_answer(group, &replicas[i]);
            if (replicas[i].is_done)
                replicas[i] = replicas[--count];
        }
        if (pauses)
            shard_sleep(RETRY_NS);
    }
done:
    return st;
}

Status health_check_files(void *arg, Ctx *ctx, CheckFound found, void *found_arg)
{
    Status st = OK;
    Coordinator *coordinator = arg;
    GroupCheck group = {coordinator, scope_open(NULL, "check"), .found = found,
                        .found_arg = found_arg};
    const Standing *standing = health_assess(coordinator->service, group.scope);
    const SetTable *table = &standing->facts.table;

    /* The home group comes last, since a leader that finds damage there hands over. */
    for (SetId id = table->last + 1; id-- > 0;) {
        if (id && !set_may_have_rows(&table->sets[id]))
            continue;
        group.header = (SetHeader){
            .set = id, .incarnation = table->sets[id].incarnation, .flags = HEADER_ANY_REPLICA};
        TRY(check_group(ctx, &group, find_replicas(standing, id)));
    }
done:
    scope_close(group.scope);
    return st;
}
