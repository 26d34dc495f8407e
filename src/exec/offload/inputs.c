// SPDX-License-Identifier: Apache-2.0
//
// Feeds a kernel. The executor runs each input as a nested query into a stage that encodes its
// rows. A build side becomes one chunk; input 0 is cut into chunks, each launched when it is full.
// Only the columns that the cache lacks are read from a table. See run.h.
#include "exec/offload/run.h"

#include "exec/scan.h"

#define CHUNK_ROWS_MIN 64u
#define CHUNK_ROWS_MAX (1u << 21)

typedef struct Loader {
    Stage stage;
    DeviceRun *run;
    uint32_t input;
    const Plan *plan;
    ChunkBuilder *builders[FUSED_COLUMNS_MAX]; /* NULL: of another input, or in the cache */
    Eval *evals[FUSED_COLUMNS_MAX];
    uint32_t rows, rows_max, chunks_count;
    size_t kept_bytes;
} Loader;

uint32_t inputs_chunk_rows(const GpuDevice *device)
{
    return (uint32_t)MIN(MAX(device->budget_bytes / 1024, CHUNK_ROWS_MIN), CHUNK_ROWS_MAX);
}

bool inputs_find_cached(Scope *scope, const Fused *fused, const ExecEnv *env, CachedColumn **out)
{
    const FusedInput *input = fused->inputs.data;
    TableVersion version;

    if (!input->is_table ||
        !table_version(env->snapshot, input->plan->scan.table->relation_id, &version))
        return false;
    for (uint32_t i = 0; i < fused->columns.count; i++) {
        if (fused->columns.data[i].input == 0)
            out[i] =
                cache_column(scope, input->plan, version, &fused->columns.data[i], env->params);
    }
    return true;
}

static bool is_resident(const DeviceRun *run, uint32_t column)
{
    return run->cached[column] && run->cached[column]->is_listed;
}

// --- chunks -------------------------------------------------------------------------------------

/* New columns go to the cache while they take at most half of the budget; else they stream. */
static void keep_or_drop_chunks(Loader *self)
{
    DeviceRun *run = self->run;

    for (uint32_t i = 0; i < run->fused->columns.count; i++)
        self->kept_bytes += self->builders[i] && run->cached[i]
                                ? run->own[i].buffer.bytes + run->own[i].host_bytes
                                : 0;
    for (uint32_t i = 0; i < run->fused->columns.count; i++) {
        if (self->builders[i] && run->cached[i] &&
            self->kept_bytes > run->device->budget_bytes / 2) {
            cache_drop_chunks(run->cached[i]);
            run->cached[i] = NULL;
        }
        if (self->builders[i] && run->cached[i]) {
            array_push(run->cached[i]->scope, &run->cached[i]->chunks, run->own[i]);
            run->own[i] = (DeviceChunk){0};
        } else if (self->builders[i]) {
            chunk_free(&run->own[i]);
        }
    }
}

static Status finish_chunk(Ctx *ctx, Loader *self)
{
    Status st = OK;
    DeviceRun *run = self->run;

    for (uint32_t i = 0; i < run->fused->columns.count; i++) {
        if (self->builders[i]) {
            TRY(chunk_finish(ctx, self->builders[i], &run->own[i]));
            run->chunks[i] = &run->own[i];
        } else if (self->input == 0 && is_resident(run, i)) {
            ASSERT(self->chunks_count < run->cached[i]->chunks.count); /* OFFLOAD-3 */
            run->chunks[i] = &run->cached[i]->chunks.data[self->chunks_count];
            ASSERT(run->chunks[i]->rows == self->rows);
        }
    }
    TRY(self->input ? launch_build(run, self->input, self->rows) : launch_chunk(run, self->rows));
    if (self->input == 0)
        keep_or_drop_chunks(self);
    self->chunks_count++;
    self->rows = 0;
done:
    return st;
}

static Status loader_push(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    Status st = OK;
    Loader *self = (Loader *)stage;
    const Vector *v;
    Batch part;

    for (uint32_t first = 0; first < in->rows_count; first += part.rows_count) {
        batch_range(&part, worker->batch, in, first,
                    MIN(in->rows_count - first, self->rows_max - self->rows));
        for (uint32_t i = 0; i < self->run->fused->columns.count; i++) {
            if (!self->builders[i])
                continue;
            TRY(eval_run(worker, self->evals[i], &part, &v));
            TRY(chunk_append(worker->ctx, self->builders[i], v, part.rows_count));
        }
        self->rows += part.rows_count;
        if (self->rows == self->rows_max)
            TRY(finish_chunk(worker->ctx, self));
    }
done:
    return st;
}

// --- reading an input ---------------------------------------------------------------------------

typedef struct Slots {
    const Plan *from;
    Plan *narrowed; /* gets the columns that are used; NULL: `from` is read as it is */
    uint32_t *column_at;
} Slots;

static int32_t position_of(const Plan *plan, ColumnId id)
{
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        if (plan->columns[i].id == id)
            return (int32_t)i;
    }
    return -1;
}

static Expr *assign_slot(void *arg, Expr *expr)
{
    Slots *s = arg;

    if (expr->kind != EXPR_COLUMN)
        return expr;
    int32_t at = position_of(s->from, expr->column.id);
    ASSERT(at >= 0);
    expr->column.slot = s->narrowed ? position_of(s->narrowed, expr->column.id) : at;
    if (s->narrowed && expr->column.slot < 0) {
        expr->column.slot = (int32_t)s->narrowed->columns_count++;
        s->narrowed->columns[expr->column.slot] = s->from->columns[at];
        s->column_at[expr->column.slot] = s->from->scan.column_at[at];
    }
    return expr;
}

/* A scan without filters and, so far, without columns. */
static Slots narrow_scan(Scope *scope, const Plan *scan)
{
    Slots slots = {scan, scope_new(scope, Plan),
                   scope_new_array(scope, uint32_t, scan->columns_count + 1)};

    *slots.narrowed = *scan;
    slots.narrowed->columns = scope_new_array(scope, PlanColumn, scan->columns_count + 1);
    slots.narrowed->columns_count = 0;
    slots.narrowed->node_id = UINT32_MAX;
    slots.narrowed->scan.column_at = slots.column_at;
    slots.narrowed->scan.filters = (ExprList){0};
    return slots;
}

/* Sets self->plan unless all columns are in the cache. */
static Status add_builders(Query *query, Loader *self)
{
    Status st = OK;
    DeviceRun *run = self->run;
    const FusedInput *input = &run->fused->inputs.data[self->input];
    Slots slots =
        input->is_table ? narrow_scan(query->scope, input->plan) : (Slots){.from = input->plan};

    self->plan = self->input ? input->plan : NULL;
    for (uint32_t i = 0; i < run->fused->columns.count; i++) {
        const FusedColumn *column = &run->fused->columns.data[i];

        if (column->input != self->input || is_resident(run, i))
            continue;
        self->plan = slots.narrowed ? slots.narrowed : slots.from;
        self->builders[i] = chunk_builder_new(query->scope, run->device, column,
                                              run->dictionaries[column->dictionary]);
        Expr *expr = expr_rewrite(query->scope, column->expr, assign_slot, &slots);
        TRY(eval_compile(query->caller, expr, NULL, &self->evals[i]));
    }
done:
    return st;
}

static Status run_resident(Ctx *ctx, Loader *self)
{
    Status st = OK;
    DeviceRun *run = self->run;
    uint32_t column = 0;
    uint64_t rows = 0;

    while (!is_resident(run, column))
        column++;
    for (uint32_t i = 0; i < run->cached[column]->chunks.count; i++) {
        rows += self->rows = run->cached[column]->chunks.data[i].rows;
        TRY(finish_chunk(ctx, self));
    }
    scan_count_usage(run->query, &run->fused->inputs.data->plan->scan, 1, rows);
    run->device->counters[GPU_CACHE_HITS]++;
done:
    return st;
}

static Status read_input(DeviceRun *run, uint32_t input)
{
    static const StageOps ops = {.name = "device input", .push = loader_push};
    Status st = OK;
    Scope *scope = scope_open(run->scope, "device input");
    Query *query = query_new(run->query->ctx, scope, run->query->env, run->query, NULL);
    Loader *self = scope_new(scope, Loader);

    query->depth = run->query->depth;
    query->counted = run->query->counted;
    *self = (Loader){.run = run,
                     .input = input,
                     .rows_max = input ? UINT32_MAX : inputs_chunk_rows(run->device)};
    TRY(add_builders(query, self));
    if (self->plan == NULL) {
        st = run_resident(query->ctx, self);
        goto done;
    }
    TRY(build_plan(query, self->plan, stage_init(query, &self->stage, &ops, NULL, true)));
    TRY(query_execute(query));
    if (self->rows || input)
        TRY(finish_chunk(query->ctx, self));
    for (uint32_t i = 0; input == 0 && i < run->fused->columns.count; i++) {
        if (self->builders[i] && run->cached[i])
            cache_publish(run->cached[i]);
    }
done:
    scope_close(scope);
    return st;
}

// --- a run --------------------------------------------------------------------------------------

static Status evaluate_constants(DeviceRun *run)
{
    Status st = OK;
    Worker *worker = run->query->caller;

    for (uint32_t i = 0; i < run->fused->constants.count; i++) {
        const FusedConstant *constant = &run->fused->constants.data[i];
        uint64_t *param = &run->params[constant->param];
        const Vector *v;
        Eval *eval;

        TRY(eval_compile(worker, constant->expr, NULL, &eval));
        TRY(eval_run(worker, eval, &(Batch){.rows_count = 1}, &v));
        param[1] = vector_is_null(v, 0);
        if (!param[1] && !chunk_number_word(v, 0, constant->scale, param))
            return chunk_refuse_value(worker->ctx);
    }
done:
    return st;
}

static void free_run(void *arg)
{
    DeviceRun *run = arg;

    gpu_buffer_free(run->device, &run->params_buffer);
    gpu_buffer_free(run->device, &run->output);
    for (uint32_t i = 0; i < run->fused->inputs.count; i++)
        gpu_buffer_free(run->device, &run->tables[i]);
    for (uint32_t i = 0; i < run->fused->columns.count; i++)
        chunk_free(&run->own[i]);
}

Status inputs_run(Query *query, Scope *scope, const Fused *fused, GpuDevice *device, RowStore **out)
{
    Status st = OK;
    Scope *own = scope_open(scope, "device run");
    DeviceRun *run = scope_new(own, DeviceRun);

    *run = (DeviceRun){.query = query,
                       .scope = own,
                       .fused = fused,
                       .device = device,
                       .params = scope_new_array(own, uint64_t, fused->params_count),
                       .dictionaries =
                           scope_new_array(own, Dictionary *, fused->dictionaries_count + 1),
                       .span = UINT32_MAX,
                       .rows = output_store_new(scope, fused)};
    scope_defer(own, free_run, run);
    for (uint32_t i = 1; i <= fused->dictionaries_count; i++)
        scope_defer(own, dictionary_free, run->dictionaries[i] = dictionary_new());
    run->params[P_STRATEGY] = query->env->gpu_hash;
    TRY(evaluate_constants(run));
    TRY(gpu_kernel(query->ctx, own, device, fused->source, &run->kernel));
    TRY(cache_buffer_new(query->ctx, device, fused->params_count * sizeof(uint64_t),
                         &run->params_buffer));
    for (uint32_t input = 1; input < fused->inputs.count; input++)
        TRY(read_input(run, input));
    inputs_find_cached(own, fused, query->env, run->cached);
    TRY(read_input(run, 0));
    *out = run->rows;
done:
    scope_close(own);
    return st;
}
