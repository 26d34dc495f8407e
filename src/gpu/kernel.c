// SPDX-License-Identifier: Apache-2.0
//
// The cache of compiled kernels, by source; launches; and the measurement of a device's costs.
// Only one device is ever opened (GPU-1), so the source identifies a kernel. See gpu.h.
#include "base/memory.h"
#include "gpu/backend.h"
#include "os/clock.h"

#define KERNELS_MAX    256
#define MEASURED_BYTES ((size_t)16 << 20)

struct GpuKernel {
    GpuDevice *device; /* NULL: a free slot */
    char *source;
    GpuProgram program;
    uint32_t holders;
    uint64_t used_at;
};

static struct {
    Mutex mutex;
    uint64_t clock;
    GpuKernel kernels[KERNELS_MAX];
} cache = {.mutex = MUTEX_INIT};

/* REQUIRES(cache.mutex). */
static GpuKernel *find(Str source)
{
    for (GpuKernel *kernel = cache.kernels; kernel < cache.kernels + KERNELS_MAX; kernel++) {
        if (kernel->device && str_is(source, kernel->source))
            return kernel;
    }
    return NULL;
}

bool gpu_kernel_is_compiled(Str source)
{
    mutex_lock(&cache.mutex);
    bool is_found = find(source) != NULL;
    mutex_unlock(&cache.mutex);
    return is_found;
}

/* Replaces the least recently used kernel; NULL if all are held. REQUIRES(cache.mutex). */
static GpuKernel *add(GpuDevice *device, Str source, GpuProgram program)
{
    GpuKernel *slot = NULL;

    for (GpuKernel *kernel = cache.kernels; kernel < cache.kernels + KERNELS_MAX; kernel++) {
        if (kernel->holders == 0 && (!slot || kernel->used_at < slot->used_at))
            slot = kernel;
    }
    if (slot && slot->device) {
        device->backend->discard(device, slot->program);
        mem_free(slot->source);
    }
    if (slot)
        *slot = (GpuKernel){device, mem_printf("%.*s", (int)source.len, source.ptr), program, 0, 0};
    else
        device->backend->discard(device, program);
    return slot;
}

static void let_go(void *arg)
{
    mutex_lock(&cache.mutex);
    ((GpuKernel *)arg)->holders--;
    mutex_unlock(&cache.mutex);
}

static Status compile(Ctx *ctx, Scope *scope, GpuDevice *device, Str source, GpuProgram *out)
{
    const char *text =
        scope_printf(scope, "%s%.*s", device->backend->dialect, (int)source.len, source.ptr);
    StrBuf log = {0};
    Status st = gpu_check(ctx, device, "compile a kernel",
                          device->backend->compile(device, text, &log, out));

    if (st != OK)
        error_detail(ctx, "%.1000s", strbuf_c(&log));
    device->counters[GPU_COMPILATIONS] += st == OK;
    strbuf_free(&log);
    return st;
}

Status gpu_kernel(Ctx *ctx, Scope *scope, GpuDevice *device, Str source, GpuKernel **out)
{
    Status st = OK;
    GpuProgram program = {0};

    mutex_lock(&cache.mutex);
    *out = find(source);
    if (*out == NULL) {
        mutex_unlock(&cache.mutex);
        st = compile(ctx, scope, device, source, &program);
        mutex_lock(&cache.mutex);
        *out = st == OK ? add(device, source, program) : NULL;
    }
    if (*out) {
        (*out)->holders++;
        (*out)->used_at = ++cache.clock;
        scope_defer(scope, let_go, *out);
    }
    mutex_unlock(&cache.mutex);
    if (*out == NULL && st == OK)
        st = error_raise(ctx, E_OUT_OF_MEMORY, "too many kernels are in use");
    return st;
}

Status gpu_launch(Ctx *ctx, GpuKernel *kernel, const GpuBuffer *buffers, uint32_t count,
                  uint32_t threads)
{
    GpuDevice *device = kernel->device;

    ASSERT(count <= GPU_BUFFERS_MAX && threads > 0 && threads % GPU_BLOCK_THREADS == 0);
    mutex_lock(&device->mutex);
    int code = device->backend->launch(device, kernel->program, buffers, count, threads);
    mutex_unlock(&device->mutex);
    device->counters[GPU_LAUNCHES]++;
    return gpu_check(ctx, device, "run a kernel", code);
}

// --- measuring ----------------------------------------------------------------------------------

/* Word 0 is the number of words to read, and word 1 the number of threads. */
#define SAMPLE_OPERATIONS 3
static const char sample[] = "KERNEL void run(GLOBAL u64 *in) {\n"
                             "  u64 sum = 0;\n"
                             "  for (u64 i = 3 + THREAD_ID; i < in[0]; i += in[1])\n"
                             "    sum += in[i] < 9 ? in[i] * i : 1;\n"
                             "  ATOMIC_ADD(in + 2, sum);\n"
                             "}\n";

static Status time_sample(Ctx *ctx, GpuKernel *kernel, GpuBuffer buffer, uint64_t words, double *ns)
{
    Status st = OK;
    const uint64_t head[] = {words, gpu_threads(kernel->device)};
    int64_t begin_ns = clock_mono_ns();

    TRY(gpu_write(ctx, kernel->device, buffer, 0, str_make((const char *)head, sizeof head)));
    TRY(gpu_launch(ctx, kernel, &buffer, 1, (uint32_t)head[1]));
    *ns = (double)(clock_mono_ns() - begin_ns);
done:
    return st;
}

Status gpu_measure(Ctx *ctx, GpuDevice *device)
{
    static Mutex mutex = MUTEX_INIT;
    Status st = OK;
    Scope *scope = scope_open(NULL, "device costs");
    size_t bytes = MIN(MEASURED_BYTES, device->budget_bytes / 32 * 8), words = bytes / 8;
    GpuCosts *costs = &device->costs;
    GpuBuffer buffer = {0};
    GpuKernel *kernel;
    double ns;

    mutex_lock(&mutex);
    if (device->is_measured)
        goto done;
    if (words < 3 || !gpu_reserve(device, bytes))
        FAIL(ctx, E_OUT_OF_MEMORY, "the device has no free memory");
    TRY(gpu_buffer_new(ctx, device, bytes, &buffer));
    Str zeros = {scope_alloc(scope, bytes), bytes};
    for (int round = 0; round < 2; round++) { /* the first one faults pages in */
        int64_t begin_ns = clock_mono_ns();
        TRY(gpu_write(ctx, device, buffer, 0, zeros));
        costs->per_byte = (double)(clock_mono_ns() - begin_ns) / (double)bytes;
    }
    int64_t begin_ns = clock_mono_ns();
    TRY(gpu_kernel(ctx, scope, device, str_from(sample), &kernel));
    TRY(time_sample(ctx, kernel, buffer, 0, &ns));
    costs->compile = (double)(clock_mono_ns() - begin_ns);
    TRY(time_sample(ctx, kernel, buffer, 0, &costs->launch));
    TRY(time_sample(ctx, kernel, buffer, words, &ns));
    costs->per_operation = ns / (double)words / SAMPLE_OPERATIONS;
    device->is_measured = true;
done:
    mutex_unlock(&mutex);
    gpu_buffer_free(device, &buffer);
    scope_close(scope);
    return st;
}
