// SPDX-License-Identifier: Apache-2.0
//
// Launches of a kernel. One that stops early is discarded whole, and repeated with a larger output
// or with fewer rows. That bounds its time and memory, so a statement can be cancelled between
// launches. See run.h.
#include "exec/offload/run.h"

#include "exec/share/cpu_share.h"

/* Join candidates a launch. Halves of sums must not overflow, which allows 2^31. */
#define GPU_STEPS_MAX   (UINT64_C(1) << 30)
#define CPU_STEPS_MAX   (UINT64_C(1) << 25)
#define CAPACITY_MIN    256
#define CAPACITY_MAX    (UINT64_C(1) << 23)
#define BUILD_ATTEMPTS  4
#define THREAD_ROWS_MIN 16

/* Loaded to at most 40 %, below which cuckoo hashing succeeds. */
static uint64_t table_slots(uint64_t entries)
{
    uint64_t slots = 16;

    while (slots < entries * 5 / 2)
        slots *= 2;
    return slots;
}

static uint64_t index_slots(const DeviceRun *run)
{
    return fused_aggregates(run->fused) ? table_slots(run->capacity) : 1;
}

static size_t entry_bytes(const DeviceRun *run)
{
    return fused_entry_words(run->fused) * sizeof(uint64_t);
}

/* An entry may need five slots of the index. */
static uint64_t capacity_max(const DeviceRun *run)
{
    return MAX(MIN(run->device->budget_bytes / 8 / (entry_bytes(run) + 5 * sizeof(uint64_t)),
                   CAPACITY_MAX),
               1);
}

static Status resize_output(DeviceRun *run, uint64_t capacity)
{
    run->capacity = MIN(MAX(capacity, CAPACITY_MIN), capacity_max(run));
    run->params[P_CAPACITY] = run->capacity;
    run->params[P_INDEX_MASK] = index_slots(run) - 1;
    gpu_buffer_free(run->device, &run->output);
    return cache_buffer_new(run->query->ctx, run->device,
                            (OUT_INDEX + index_slots(run)) * sizeof(uint64_t) +
                                run->capacity * entry_bytes(run),
                            &run->output);
}

static Status ensure_output(DeviceRun *run)
{
    double expected = MIN(run->fused->root->rows_estimate, inputs_chunk_rows(run->device));

    return run->output.handle ? OK
                              : resize_output(run, expected > 0 ? (uint64_t)(expected * 1.25) : 0);
}

/* A GPU's threads read adjacent rows, and a CPU's read runs of rows. */
static uint32_t share_rows(DeviceRun *run, uint32_t begin, uint32_t end)
{
    uint32_t rows = end - begin;
    uint32_t threads = MIN(gpu_threads(run->device),
                           (uint32_t)align_up(rows / THREAD_ROWS_MIN + 1, GPU_BLOCK_THREADS));
    uint64_t *p = run->params, each = (rows + threads - 1) / threads;

    p[P_BEGIN] = begin;
    p[P_END] = end;
    p[P_PER_THREAD] = each;
    p[P_THREAD_STEP] = run->device->is_cpu ? each : 1;
    p[P_ROW_STEP] = run->device->is_cpu ? 1 : threads;
    p[P_STEPS_MAX] = (run->device->is_cpu ? CPU_STEPS_MAX : GPU_STEPS_MAX) / threads;
    return threads;
}

/* `head` gets the first words of the output. */
static Status launch(DeviceRun *run, uint32_t begin, uint32_t end, uint64_t head[OUT_INDEX])
{
    Status st = OK;
    Ctx *ctx = run->query->ctx;
    const Fused *fused = run->fused;
    GpuBuffer buffers[GPU_BUFFERS_MAX] = {run->params_buffer, run->output};
    uint32_t count = 2, threads = share_rows(run, begin, end);
    bool has_groups = run->params[P_PHASE] == 0 && fused_aggregates(fused);

    static_assert(2 + FUSED_JOINS_MAX + FUSED_COLUMNS_MAX <= GPU_BUFFERS_MAX, "the arguments fit");
    /* A build phase does not touch the buffers that do not exist yet. */
    for (uint32_t i = 1; i < fused->inputs.count; i++)
        buffers[count++] = run->tables[i].handle ? run->tables[i] : run->params_buffer;
    for (uint32_t i = 0; i < fused->columns.count; i++) {
        buffers[count++] = run->chunks[i] ? run->chunks[i]->buffer : run->params_buffer;
        run->params[fused->columns.data[i].nulls_param] =
            run->chunks[i] ? run->chunks[i]->nulls_at : 0;
    }
    TRY(ctx_check_cancel(ctx));
    TRY(cpu_share_wait(ctx));
    TRY(gpu_write(ctx, run->device, run->params_buffer, 0,
                  str_make((const char *)run->params, run->params_buffer.bytes)));
    TRY(gpu_clear(ctx, run->device, run->output,
                  has_groups ? run->output.bytes : OUT_INDEX * sizeof *head));
    TRY(gpu_launch(ctx, run->kernel, buffers, count, threads));
    TRY(gpu_read(ctx, run->device, run->output, 0, head, OUT_INDEX * sizeof *head));
    if (head[OUT_STOP] == STOP_VALUE)
        st = chunk_refuse_value(ctx);
done:
    return st;
}

Status launch_build(DeviceRun *run, uint32_t input, uint32_t rows)
{
    Status st = OK;
    Ctx *ctx = run->query->ctx;
    uint64_t *params = &run->params[run->fused->inputs.data[input].mask_param],
             head[OUT_INDEX] = {STOP_FULL};
    GpuBuffer *table = &run->tables[input];

    TRY(ensure_output(run));
    for (int attempt = 0; head[OUT_STOP]; attempt++) {
        uint64_t slots = table_slots(rows) << attempt;

        if (attempt == BUILD_ATTEMPTS)
            FAIL(ctx, E_OUT_OF_MEMORY, "a hash table on the device is full");
        gpu_buffer_free(run->device, table);
        TRY(cache_buffer_new(ctx, run->device, (2 * slots + rows) * sizeof slots, table));
        TRY(gpu_clear(ctx, run->device, *table, 2 * slots * sizeof slots));
        params[0] = slots - 1;
        params[1] = (uint64_t)attempt;
        for (uint32_t phase = 2 * input - 1; phase <= 2 * input; phase++) {
            run->params[P_PHASE] = phase;
            TRY(launch(run, 0, rows, head));
        }
    }
done:
    return st;
}

static Status read_entries(DeviceRun *run, uint32_t count)
{
    Status st = OK;
    Ctx *ctx = run->query->ctx;
    Scope *scope = scope_open(run->scope, "device output");
    size_t bytes = count * entry_bytes(run);
    void *entries;

    TRY(scope_alloc_data(ctx, scope, bytes + 1, &entries));
    TRY(gpu_read(ctx, run->device, run->output, (OUT_INDEX + index_slots(run)) * sizeof(uint64_t),
                 entries, bytes));
    TRY(output_add(run, entries, count));
done:
    scope_close(scope);
    return st;
}

Status launch_chunk(DeviceRun *run, uint32_t rows)
{
    Status st = OK;
    Ctx *ctx = run->query->ctx;
    uint64_t head[OUT_INDEX];

    run->params[P_PHASE] = 0;
    TRY(ensure_output(run));
    for (uint32_t begin = 0; begin < rows;) {
        uint32_t span = MIN(run->span, rows - begin);

        TRY(launch(run, begin, begin + span, head));
        if (head[OUT_STOP] == STOP_FULL && run->capacity < capacity_max(run)) {
            TRY(resize_output(run, run->capacity * 8));
        } else if (head[OUT_STOP] && span == 1) {
            FAIL(ctx, E_OUT_OF_MEMORY, "one row has too many matches for the device");
        } else if (head[OUT_STOP]) {
            run->span = span / 2;
        } else if (head[OUT_COUNT] > run->capacity) {
            FAIL(ctx, E_DEVICE_FAILED, "the device returned an invalid result");
        } else {
            TRY(read_entries(run, (uint32_t)head[OUT_COUNT]));
            begin += span;
            /* Skew is often local. */
            run->span += head[OUT_COUNT] < run->capacity / 2
                             ? MIN(run->span / 8 + 1, UINT32_MAX - run->span)
                             : 0;
        }
    }
done:
    return st;
}
