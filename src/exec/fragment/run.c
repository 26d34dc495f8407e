// SPDX-License-Identifier: Apache-2.0
//
// A fragment on a data node. Its lower part is repeated for each shard of the set, on that shard's
// pieces, and the copies are put together by UNION ALL. What is above runs once: the joins with a
// broadcast, so that their hash tables are built once, and a partial aggregate or a top-N.
#include "exec/fragment/fragment_int.h"
#include "exec/join/join_filter.h"
#include "exec/node_time.h"
#include "exec/scan.h"
#include "exec/temp_file.h"
#include "os/clock.h"
#include "sql/plan/counters.h"
#include "sql/plan/shard_limit.h"

#define PLAN_NODES_MAX 1000000u

typedef struct Run {
    Stage stage; /* of the output */
    Query *query;
    const FragmentHost *host;
    StrBuf output;
    Routes routes;
    Plan *plan;
    FragmentParts parts;
    const JoinFilter *filters;
    Str pieces;
    uint32_t shards_count;
    double share; /* of one shard in the plan's estimates, which size hash tables */
} Run;

// --- a copy for each shard ----------------------------------------------------------------------

static RelationId piece_of(const Run *run, RelationId relation, uint32_t shard)
{
    size_t at =
        (size_t)shard * run->parts.relations.count + fragment_relation_at(&run->parts, relation);
    RelationId piece;

    memcpy(&piece, run->pieces.ptr + at * sizeof piece, sizeof piece);
    return piece;
}

static void aim_scan(const Run *run, const Plan *original, Plan *scan, uint32_t shard)
{
    Query *query = run->query;
    Table *table = scope_new(query->scope, Table);

    *table = *scan->scan.table;
    table->relation_id = table->relation.id = piece_of(run, table->relation_id, shard);
    scan->scan.table = table;
    table->rows_estimate *= run->share;
    scan->scan.rows_read *= run->share;
    if (scan->scan.method == SCAN_INDEX) {
        Index *index = scope_new(query->scope, Index);
        *index = *scan->scan.index;
        index->relation_id = piece_of(run, index->relation_id, shard);
        scan->scan.index = index;
    }
    for (const JoinFilter *filter = run->filters; filter; filter = filter->next) {
        if (filter->scan != original)
            continue;
        JoinFilter *copy = scope_new(query->scope, JoinFilter);
        *copy = *filter;
        copy->scan = scan;
        copy->next = query->join_filters;
        query->join_filters = copy;
    }
}

static Plan *copy_for(const Run *run, const Plan *plan, uint32_t shard)
{
    Plan *copy = scope_new(run->query->scope, Plan);

    *copy = *plan;
    copy->rows_estimate *= run->share;
    if (plan->kind == PLAN_SCAN)
        aim_scan(run, plan, copy, shard);
    if (plan->kind == PLAN_EXCHANGE && plan->exchange.kind == EXCHANGE_SHUFFLE)
        copy->exchange.rows += shard;
    for (int i = 0; i < 2 && plan->children[i]; i++)
        copy->children[i] = copy_for(run, plan->children[i], shard);
    return copy;
}

static Plan *union_of(const Run *run, const Plan *plan, uint32_t first, uint32_t count)
{
    if (count == 1)
        return copy_for(run, plan, first);
    Plan *both = scope_new(run->query->scope, Plan);
    *both = (Plan){.kind = PLAN_SETOP,
                   .setop.op = SETOP_UNION_ALL,
                   .node_id = UINT32_MAX,
                   .rows_estimate = plan->rows_estimate * run->share * count,
                   .columns = plan->columns,
                   .columns_count = plan->columns_count,
                   .children = {union_of(run, plan, first, count / 2),
                                union_of(run, plan, first + count / 2, count - count / 2)}};
    return both;
}

static bool runs_once(const Plan *plan)
{
    if (!plan || (plan->kind == PLAN_JOIN && plan->join.method == JOIN_INDEX) ||
        plan_limits_each_shard(plan))
        return false;
    return (plan->kind == PLAN_EXCHANGE && plan->exchange.kind == EXCHANGE_BROADCAST) ||
           (plan->kind == PLAN_AGGREGATE && plan->aggregate.is_partial) ||
           plan->kind == PLAN_SORT || plan->kind == PLAN_LIMIT || plan->kind == PLAN_DISTINCT ||
           runs_once(plan->children[0]) || runs_once(plan->children[1]);
}

static Plan *expand(const Run *run, Plan *plan)
{
    if (!runs_once(plan))
        return union_of(run, plan, 0, run->shards_count);
    if (plan->kind != PLAN_EXCHANGE &&
        !(plan->kind == PLAN_AGGREGATE && plan->aggregate.is_partial))
        plan->rows_estimate *= run->share * run->shards_count;
    for (int i = 0; i < 2 && plan->children[i]; i++)
        plan->children[i] = expand(run, plan->children[i]);
    return plan;
}

// --- running ------------------------------------------------------------------------------------

static void take_inputs(const Run *run, ByteReader *reader, ExchangeKind kind, uint32_t list)
{
    for (uint32_t i = 0; i < run->parts.inputs.count; i++) {
        Plan *input = run->parts.inputs.data[i];
        input->node_id = UINT32_MAX; /* the coordinator has counted its rows */
        if (!input->exchange.rows)
            input->exchange.rows = scope_new_array(run->query->scope, Str, run->shards_count + 1);
        if (input->exchange.kind == kind)
            input->exchange.rows[list] = bytes_take_str(reader);
    }
}

static Status decode(Run *run, ByteReader *reader)
{
    Status st = OK;
    Query *query = run->query;

    uint32_t all_shards = bytes_take_u32(reader);
    run->share = 1.0 / MAX(all_shards, 1);
    TRY(fragment_decode_plan(query->ctx, query->scope, reader, &run->plan));
    fragment_find_parts(query->scope, run->plan, &run->parts);
    run->filters = filters_decode(query->scope, reader, &run->parts);
    TRY(routes_decode(query->ctx, query->scope, reader, &run->routes));
    run->shards_count =
        (uint32_t)(run->pieces.len / sizeof(RelationId) / MAX(run->parts.relations.count, 1));
    take_inputs(run, reader, EXCHANGE_BROADCAST, 0);
    for (uint32_t shard = 0; shard < run->shards_count; shard++)
        take_inputs(run, reader, EXCHANGE_SHUFFLE, shard);
    reader->bad |= run->shards_count == 0 || reader->rest.len;
    TRY(fragment_check(query->ctx, reader));
done:
    return st;
}

static Status output_push(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    Run *run = (Run *)stage;

    if (in->rows_count == 0)
        return OK;
    strbuf_clear(&run->output);
    bytes_put_u8(&run->output, OUTPUT_BATCH);
    Status st =
        batch_encode(worker->ctx, worker->batch, in, run->plan->columns_count, &run->output);
    return st == OK ? run->host->put(run->host->arg, worker->ctx, strbuf_str(&run->output)) : st;
}

static Status put_counters(Ctx *ctx, Run *run, const ExecCounters *counters)
{
    StrBuf *out = &run->output;

    strbuf_clear(out);
    for (uint32_t id = 0; id < counters->count; id++) {
        const ExecCounter *counter = &counters->nodes[id];
        if (counter->loops == 0 && counter->device == DEVICE_UNUSED)
            continue;
        bytes_put_u8(out, OUTPUT_COUNTER);
        bytes_put_u32(out, id);
        bytes_put_u8(out, counter->device);
        bytes_put_u8(out, counter->loops > 0);
        bytes_put_u64(out, counter->rows);
        bytes_put_u64(out, counter->spilled_bytes);
        bytes_put_u64(out, counter->ns);
        for (int i = 0; i < TIER_COUNTS; i++)
            bytes_put_u64(out, counter->tiers[i]);
    }
    return run->host->put(run->host->arg, ctx, strbuf_str(out));
}

static Status send_rows(Run *run, const Plan *plan)
{
    static const StageOps ops = {.name = "fragment output", .push = output_push};
    Status st = build_plan(run->query, plan, stage_init(run->query, &run->stage, &ops, NULL, true));

    return st == OK ? query_execute(run->query) : st;
}

static Status fill_outbox(Run *run, const Plan *plan, Scope *scope)
{
    Status st = OK;
    Query *query = run->query;
    FragmentOutbox *outbox = fragment_outbox_new(scope, run->routes.lists_count);

    TRY(build_plan(
        query, plan,
        routes_stage_new(query, plan, &run->routes, fragment_outbox_put, outbox, false)));
    TRY(query_execute(query));
    bytes_put_u8(&run->output, OUTPUT_OUTBOX);
    bytes_put_u64(&run->output, run->host->offer(run->host->arg, outbox));
    TRY(fragment_outbox_finish(query->caller, outbox, &run->output));
    TRY(run->host->put(run->host->arg, query->ctx, strbuf_str(&run->output)));
done:
    return st;
}

Status fragment_run(Ctx *ctx, Scope *scope, const ExecEnv *env, Str pieces, Str request,
                    const FragmentHost *host)
{
    static const TypeIoContext no_settings;
    Status st = OK;
    Scope *own = scope_open(scope, "fragment");
    ByteReader reader = {.rest = request};
    ExecEnv limited = *env;
    Run run = {.query = query_new(ctx, own, &limited, NULL, NULL), .host = host, .pieces = pieces};
    uint8_t format = bytes_take_u8(&reader);
    size_t work_mem = bytes_take_u64(&reader);
    int64_t temp_bytes_max = (int64_t)bytes_take_u64(&reader);
    ExecCounters counters = {.count = bytes_take_u32(&reader)};
    int64_t begin_ns = clock_mono_ns();

    limited.gpu = bytes_take_u8(&reader);
    limited.gpu_hash = bytes_take_u8(&reader);
    reader.bad |=
        format != FRAGMENT_FORMAT || limited.gpu > GPU_FORCE || counters.count > PLAN_NODES_MAX;
    TRY(decode(&run, &reader));
    counters.nodes = scope_new_array(own, ExecCounter, counters.count + 1);
    limited.counters = counters.count ? &counters : NULL;
    limited.work_mem = MIN(env->work_mem, work_mem);
    limited.temp_space = scope_new(scope, TempSpace); /* the outbox outlives `own` */
    limited.temp_space->bytes_max = temp_bytes_max;
    limited.io = &no_settings;
    limited.host = host;
    const Plan *plan = expand(&run, run.plan);
    TRY(run.routes.lists_count ? fill_outbox(&run, plan, scope) : send_rows(&run, plan));
    node_time_finish(&counters, clock_mono_ns() - begin_ns);
    TRY(put_counters(ctx, &run, &counters));
done:
    scope_close(own);
    strbuf_free(&run.output);
    return st;
}
