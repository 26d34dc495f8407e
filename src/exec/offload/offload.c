// SPDX-License-Identifier: Apache-2.0
//
// Decides which pipelines go to the device, and falls back. A pipeline is one step, which builds
// the steps that follow it only when it knows where the rows come from. See offload.h.
#include "exec/offload/offload.h"

#include "base/hash.h"
#include "exec/eval/own_error.h"
#include "exec/offload/choice.h"
#include "exec/offload/run.h"
#include "os/clock.h"

#include <math.h>

#define AUTO_ROWS_MIN 100000
#define HISTORIES_MAX 1024

typedef struct Offload {
    const Fused *fused;
    GpuDevice *device;
    Stage *to;
    ExecCounter *counter;
    bool below_limit;
} Offload;

static struct {
    Mutex mutex;
    struct {
        uint64_t key;
        PipelineHistory history;
    } slots[HISTORIES_MAX];
} histories = {.mutex = MUTEX_INIT};

// --- which pipelines ----------------------------------------------------------------------------

/* Of the largest scan below; -1 if it reads no table beyond single rows. */
static double rows_scanned(const Plan *plan)
{
    if (plan == NULL)
        return -1;
    if (plan->kind == PLAN_SCAN)
        return plan->scan.unique_match ? -1 : MAX(plan->scan.rows_read, 0);
    if (plan->kind == PLAN_VIRTUAL)
        return plan->virtual_table.files ? plan->rows_estimate : -1;
    double left = rows_scanned(plan->children[0]), right = rows_scanned(plan->children[1]);
    return MAX(left, right);
}

/* Filters and joins hold all their rows back, which a LIMIT above them does not want. */
static Fused *find_pipeline(Scope *scope, const ExecEnv *env, const Plan *plan, bool below_limit,
                            GpuDevice **device)
{
    bool is_forced = env->gpu == GPU_FORCE;
    bool streams = plan->kind == PLAN_SCAN || plan->kind == PLAN_FILTER || plan->kind == PLAN_JOIN;

    if (!(plan->kind == PLAN_AGGREGATE || (streams && !below_limit)) ||
        rows_scanned(plan) < (is_forced ? 0 : AUTO_ROWS_MIN) || plan_is_volatile(plan))
        return NULL;
    *device = gpu_device(is_forced);
    return *device ? fuse(scope, plan) : NULL;
}

static bool is_among(const Fused *fused, const Plan *plan)
{
    for (uint32_t i = 0; fused && i < fused->nodes.count; i++) {
        if (fused->nodes.data[i] == plan)
            return true;
    }
    return false;
}

static void mark(const ExecCounters *counters, const Fused *fused, DeviceUse use)
{
    for (uint32_t i = 0; counters && i < fused->nodes.count; i++) {
        const Plan *node = fused->nodes.data[i];

        if (node->node_id < counters->count && (use == DEVICE_USED || node == fused->root))
            counters->nodes[node->node_id].device = use;
    }
}

// --- auto ---------------------------------------------------------------------------------------

static PipelineWork describe_work(Scope *parent, const ExecEnv *env, const Fused *fused,
                                  const GpuDevice *device)
{
    Scope *scope = scope_open(parent, "cached columns");
    const FusedInput *inputs = fused->inputs.data;
    double rows = MAX(inputs->is_table ? inputs->plan->scan.rows_read : inputs->plan->rows_estimate,
                      1),
           input_cost = 0, table_bytes = 0;
    PipelineWork work = {.rows = rows,
                         .launches =
                             1 + rows / inputs_chunk_rows(device) + 2 * (fused->inputs.count - 1),
                         .operations = fused->operations,
                         .needs_compiling = !gpu_kernel_is_compiled(fused->source)};
    CachedColumn *cached[FUSED_COLUMNS_MAX] = {0};
    bool reads_table = !inputs_find_cached(scope, fused, env, cached);

    for (uint32_t i = 0; i < fused->columns.count; i++)
        table_bytes += fused->columns.data[i].input == 0 ? fused->columns.data[i].width * rows : 0;
    for (uint32_t i = 0; i < fused->columns.count; i++) {
        const FusedColumn *column = &fused->columns.data[i];

        work.version = cached[i] ? cached[i]->version.ts : work.version;
        if (column->input)
            work.streamed_bytes += column->width * inputs[column->input].plan->rows_estimate / rows;
        else if (!cached[i] || table_bytes > (double)device->budget_bytes / 2)
            work.streamed_bytes += column->width, reads_table = true;
        else if (!cached[i]->is_listed)
            work.missing_bytes += column->width;
    }
    work.streamed_bytes +=
        fused->root->rows_estimate / rows * fused_entry_words(fused) * sizeof(uint64_t);
    for (uint32_t i = !reads_table; i < fused->inputs.count; i++)
        input_cost += inputs[i].plan->cost;
    work.cpu_share = MIN(input_cost / MAX(fused->root->cost, 1), 1);
    scope_close(scope);
    return work;
}

/* REQUIRES(histories.mutex). */
static PipelineHistory *history_of(const Fused *fused)
{
    const FusedInput *input = fused->inputs.data;
    uint64_t key = hash_combine(input->is_table ? input->plan->scan.table->relation_id : 0,
                                hash_str(fused->source));
    size_t at = key % HISTORIES_MAX;

    if (histories.slots[at].key != key)
        histories.slots[at].history = (PipelineHistory){0};
    histories.slots[at].key = key;
    return &histories.slots[at].history;
}

static bool prefers_device(const Fused *fused, const GpuDevice *device, const PipelineWork *work)
{
    mutex_lock(&histories.mutex);
    bool prefers =
        device->is_measured && choice_takes_device(history_of(fused), &device->costs, work);
    mutex_unlock(&histories.mutex);
    return prefers;
}

// --- running ------------------------------------------------------------------------------------

/* Errors of the data count too: the device may have met a row that the CPU never evaluates. */
static bool count_fallback(GpuDevice *device, Status status)
{
    GpuCounter counter = status == E_DEVICE_FAILED   ? GPU_DEVICE_FALLBACKS
                         : status == E_OUT_OF_MEMORY ? GPU_MEMORY_FALLBACKS
                                                     : GPU_VALUE_FALLBACKS;

    if (counter == GPU_VALUE_FALLBACKS && (!eval_is_own_error(status) || status == E_INTERNAL))
        return false;
    device->counters[counter]++;
    return true;
}

/* *rows stays NULL if the CPU must take over. */
static Status try_device(Query *query, const Offload *self, RowStore **rows)
{
    Scope *scope = scope_open(query->scope, "device rows");
    Status st = inputs_run(query, scope, self->fused, self->device, rows);

    if (st == OK) {
        self->device->counters[GPU_PIPELINES]++;
        mark(query->env->counters, self->fused, DEVICE_USED);
        return OK;
    }
    scope_close(scope);
    if (!count_fallback(self->device, st))
        return st;
    error_clear(query->ctx);
    mark(query->env->counters, self->fused, DEVICE_FAILED);
    return OK;
}

static Status run_rest(Query *query, const Offload *self, RowStore *rows, bool has_failed)
{
    Status st = OK;
    Query before = {.steps = query->steps,
                    .steps_end = query->steps_end,
                    .below_limit = query->below_limit,
                    .declined = query->declined,
                    .avoids_device = query->avoids_device};

    query->steps = NULL;
    query->steps_end = &query->steps;
    query->below_limit = self->below_limit;
    query->declined = self->fused;
    query->avoids_device = has_failed; /* or each level of nested pipelines would double the work */
    TRY(rows ? output_build(query, self->fused, rows, self->to)
             : build_node(query, self->fused->root, self->to));
    TRY(query_execute(query));
done:
    query->steps = before.steps;
    query->steps_end = before.steps_end;
    query->below_limit = before.below_limit;
    query->declined = before.declined;
    query->avoids_device = before.avoids_device;
    return st;
}

static Status offload_run(Query *query, void *arg)
{
    Status st = OK;
    const Offload *self = arg;
    bool is_auto = query->env->gpu == GPU_AUTO;
    ExecCounter *counted = query->counted;
    PipelineWork work = {0};
    RowStore *rows = NULL;

    if (is_auto && !self->device->is_measured &&
        count_fallback(self->device, gpu_measure(query->ctx, self->device)))
        error_clear(query->ctx);
    if (is_auto)
        work = describe_work(query->scope, query->env, self->fused, self->device);
    bool on_device = !is_auto || prefers_device(self->fused, self->device, &work);
    int64_t begin_ns = clock_mono_ns();
    query->counted = self->counter;
    if (on_device)
        TRY(try_device(query, self, &rows));
    TRY(run_rest(query, self, rows, on_device && !rows));
    if (is_auto) {
        mutex_lock(&histories.mutex);
        choice_note_run(history_of(self->fused), &self->device->costs, &work, on_device,
                        on_device && !rows ? INFINITY : (double)(clock_mono_ns() - begin_ns));
        mutex_unlock(&histories.mutex);
    }
done:
    query->counted = counted;
    return st;
}

Status offload_build(Query *query, const Plan *plan, Stage *to, bool *built)
{
    const ExecEnv *env = query->env;
    Offload self = {.to = to, .counter = query->counted, .below_limit = query->below_limit};

    if (query->outer || query->avoids_device || env->written || to->key_prefix ||
        is_among(query->declined, plan))
        return OK;
    /* An event loop must not wait for a driver. */
    if (env->rows_sent)
        return env->gpu == GPU_FORCE && !*env->rows_sent && rows_scanned(plan) >= 0 ? STATUS_TO_POOL
                                                                                    : OK;
    self.fused = find_pipeline(query->scope, env, plan, query->below_limit, &self.device);
    *built = self.fused != NULL;
    if (*built)
        query_add_step(query, offload_run,
                       memcpy(scope_new(query->scope, Offload), &self, sizeof self));
    return OK;
}

// --- EXPLAIN ------------------------------------------------------------------------------------

static void mark_tree(Scope *scope, const ExecEnv *env, const Plan *plan, const Fused *above,
                      bool below_limit, ExecCounters *marks)
{
    GpuDevice *device = NULL;
    const Fused *fused =
        is_among(above, plan) ? NULL : find_pipeline(scope, env, plan, below_limit, &device);

    if (fused && env->gpu == GPU_AUTO) {
        PipelineWork work = describe_work(scope, env, fused, device);
        device = prefers_device(fused, device, &work) ? device : NULL;
    }
    if (fused && device)
        mark(marks, fused, DEVICE_USED);
    below_limit = !fused && (below_limit || plan->kind == PLAN_LIMIT);
    bool runs_per_row =
        plan->kind == PLAN_JOIN && (plan->join.dependent || plan->join.method == JOIN_INDEX);
    for (int i = 0; i < 2 - runs_per_row; i++) {
        if (plan->children[i])
            mark_tree(scope, env, plan->children[i], fused ? fused : above, below_limit, marks);
    }
}

void offload_mark_plan(Scope *scope, const PlannedStatement *statement, const ExecEnv *env,
                       ExecCounters *marks)
{
    if (env->gpu != GPU_OFF && !statement->runs_routines)
        mark_tree(scope, env, statement->plan, NULL, false, marks);
}
