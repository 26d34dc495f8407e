// SPDX-License-Identifier: Apache-2.0
//
// The feature's table, its SQL functions, and when a node with jobs may sleep.
// See cron.h.
#include "features/cron/cron_int.h"

#include "features/cron/schedule.h"
#include "os/clock.h"
#include "types/datetime.h"

/* A server that has decided to suspend must be gone before the next job starts. */
#define AWAKE_BEFORE_US (2 * US_PER_SECOND)

Status cron_next(Session *session UNUSED, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Str name = datum_str(&arg[2]);
    TimeZone space;
    const TimeZone *zone = timezone_lookup(name, &space);
    Schedule schedule;

    TRY(ctx_check_cancel(call->ctx));
    TRY(schedule_parse(call->ctx, datum_str(&arg[0]), &schedule));
    if (zone == NULL)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "time zone \"%.*s\" not recognized",
             (int)name.len, name.ptr);
    if (schedule.is_at_start)
        out->is_null = true;
    else
        out->int64 = schedule_next(&schedule, arg[1].int64, zone);
done:
    return st;
}

Status cron_invoker(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    const NestedFrame *frame = nested_frame(session);
    Oid oid = frame && frame->invoker ? frame->invoker : session_role(session);
    const Object *role = catalog_by_oid(session_catalog(session), oid);

    if (role == NULL)
        return error_raise(call->ctx, E_UNDEFINED_OBJECT, "role %u was concurrently dropped", oid);
    *out = datum_string(OID_NAME, str_copy(call->scope, role->name));
    return OK;
}

int64_t cron_next_run_us(Node *node)
{
    int64_t next = node_cron(node)->next_run;

    return next == INT64_MAX ? INT64_MAX : MAX(next + EPOCH_2000_US, 1);
}

static int64_t sleep_us_max(Node *node)
{
    const NodeCron *state = node_cron(node);

    if (!node->has_writers || node_is_replica(node) || !scheduler_has_databases(node))
        return INT64_MAX;
    if (state->scanned_ts != storage_installed_ts(node->storage) || state->is_busy)
        return 0;
    int64_t next_us = cron_next_run_us(node), left_us = next_us - clock_wall_us();

    if (next_us == INT64_MAX)
        return INT64_MAX;
    return left_us < AWAKE_BEFORE_US ? 0 : left_us;
}

static Status open_node(Ctx *ctx UNUSED, Node *node, void **out)
{
    NodeCron *self = *out = scope_new(node->scope, NodeCron);

    self->next_run = INT64_MAX;
    return OK;
}

static const Declaration declarations[] = {
#define DECLARATIONS "features/cron/cron.def"
#include "catalog/declare/rows.def"
};

Feature cron_feature = {
    .declarations = declarations, .open_node = open_node, .sleep_us_max = sleep_us_max};
