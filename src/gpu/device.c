// SPDX-License-Identifier: Apache-2.0
//
// The list of devices, the choice of one, its memory budget and its transfers. The list is made
// once and never changes. See gpu.h.
#include "gpu/backend.h"
#include "os/host.h"

#include <stdio.h>

#define DEVICES_MAX      32
/* A CPU device takes the server's own memory. */
#define CPU_BUDGET_BYTES ((uint64_t)1 << 30)

static struct {
    Mutex mutex; /* guards all but `has_failed` and `open` */
    char wanted[128];
    uint64_t memory_limit;
    bool is_discovered;
    _Atomic bool has_failed;
    uint32_t count;
    GpuDevice devices[DEVICES_MAX];
    GpuDevice *chosen;
    _Atomic(GpuDevice *) open;
} all = {.mutex = MUTEX_INIT};

void gpu_configure(Str device, uint64_t memory_limit)
{
    mutex_lock(&all.mutex);
    if (!all.is_discovered) {
        snprintf(all.wanted, sizeof all.wanted, "%.*s", (int)device.len,
                 device.len ? device.ptr : "");
        all.memory_limit = memory_limit;
    }
    mutex_unlock(&all.mutex);
}

static bool is_wanted(const GpuDevice *device, uint32_t number)
{
    char text[16];

    snprintf(text, sizeof text, "%u", number);
    if (all.wanted[strspn(all.wanted, "0123456789")] == '\0')
        return all.wanted[0] == '\0' || strcmp(all.wanted, text) == 0;
    return strcmp(all.wanted, device->backend->name) == 0 || strstr(device->name, all.wanted);
}

static void load_drivers(void *arg UNUSED)
{
    all.count = gpu_cuda.discover(all.devices, DEVICES_MAX);
    all.count += gpu_opencl.discover(all.devices + all.count, DEVICES_MAX - all.count);
}

/* REQUIRES(all.mutex). */
static void discover(void)
{
    if (all.is_discovered)
        return;
    all.is_discovered = true;
    host_keep_signals(load_drivers, NULL);
    for (uint32_t i = 0; i < all.count; i++) {
        GpuDevice *device = &all.devices[i];
        uint64_t usual = device->memory_bytes / 4 * 3;

        mutex_init(&device->mutex);
        usual = device->is_cpu ? MIN(usual, CPU_BUDGET_BYTES) : usual;
        device->budget_bytes =
            all.memory_limit ? MIN(all.memory_limit, device->memory_bytes) : usual;
        if (is_wanted(device, i + 1) && (!all.chosen || (all.chosen->is_cpu && !device->is_cpu)))
            all.chosen = device;
    }
}

GpuDevice *gpu_devices(uint32_t *count)
{
    mutex_lock(&all.mutex);
    discover();
    *count = all.count;
    mutex_unlock(&all.mutex);
    return all.devices;
}

const char *gpu_backend_name(const GpuDevice *device)
{
    return device->backend->name;
}

GpuDevice *gpu_device(bool allows_cpu)
{
    mutex_lock(&all.mutex);
    discover();
    GpuDevice *device = all.has_failed ? NULL : all.chosen;
    if (device && device->is_cpu && !allows_cpu && all.wanted[0] == '\0')
        device = NULL;
    if (device && !all.open) {
        all.has_failed = device->backend->open(device) != 0;
        device->counters[GPU_DEVICE_FALLBACKS] += all.has_failed;
        all.open = device = all.has_failed ? NULL : device;
    }
    mutex_unlock(&all.mutex);
    return device;
}

GpuDevice *gpu_device_if_open(void)
{
    return all.has_failed ? NULL : all.open;
}

uint32_t gpu_threads(const GpuDevice *device)
{
    return MAX(device->units, 1) * GPU_BLOCK_THREADS * (device->is_cpu ? 2 : 8);
}

Status gpu_check(Ctx *ctx, const GpuDevice *device, const char *action, int code)
{
    if (code && device->backend->is_fatal && device->backend->is_fatal(code))
        all.has_failed = true;
    return code == 0 ? OK
                     : error_raise(ctx, E_DEVICE_FAILED, "could not %s: %s error %d", action,
                                   device->backend->name, code);
}

// --- memory -------------------------------------------------------------------------------------

bool gpu_reserve(GpuDevice *device, size_t bytes)
{
    if (atomic_fetch_add(&device->used_bytes, bytes) + bytes <= device->budget_bytes)
        return true;
    gpu_release(device, bytes);
    return false;
}

void gpu_release(GpuDevice *device, size_t bytes)
{
    uint64_t before = atomic_fetch_sub(&device->used_bytes, bytes);

    ASSERT(before >= bytes);
}

Status gpu_buffer_new(Ctx *ctx, GpuDevice *device, size_t bytes, GpuBuffer *out)
{
    *out = (GpuBuffer){.bytes = bytes};
    int code = device->backend->allocate(device, MAX(bytes, sizeof(uint64_t)), &out->handle);
    if (code == 0)
        return OK;
    gpu_release(device, bytes);
    *out = (GpuBuffer){0};
    if (!device->backend->is_out_of_memory(code))
        return gpu_check(ctx, device, "allocate device memory", code);
    return error_raise(ctx, E_OUT_OF_MEMORY, "the device could not allocate %zu bytes", bytes);
}

void gpu_buffer_free(GpuDevice *device, GpuBuffer *buffer)
{
    if (buffer->handle == 0)
        return;
    device->backend->release(device, buffer->handle);
    gpu_release(device, buffer->bytes);
    *buffer = (GpuBuffer){0};
}

Status gpu_write(Ctx *ctx, GpuDevice *device, GpuBuffer buffer, size_t at, Str bytes)
{
    ASSERT(at + bytes.len <= buffer.bytes);
    mutex_lock(&device->mutex);
    int code = bytes.len ? device->backend->write(device, buffer.handle, at, bytes) : 0;
    mutex_unlock(&device->mutex);
    device->counters[GPU_BYTES_SENT] += bytes.len;
    return gpu_check(ctx, device, "write to the device", code);
}

Status gpu_read(Ctx *ctx, GpuDevice *device, GpuBuffer buffer, size_t at, void *to, size_t bytes)
{
    ASSERT(at + bytes <= buffer.bytes);
    mutex_lock(&device->mutex);
    int code = bytes ? device->backend->read(device, buffer.handle, at, to, bytes) : 0;
    mutex_unlock(&device->mutex);
    return gpu_check(ctx, device, "read from the device", code);
}

Status gpu_clear(Ctx *ctx, GpuDevice *device, GpuBuffer buffer, size_t bytes)
{
    ASSERT(bytes > 0 && bytes <= buffer.bytes && bytes % sizeof(uint64_t) == 0);
    mutex_lock(&device->mutex);
    int code = device->backend->clear(device, buffer.handle, bytes);
    mutex_unlock(&device->mutex);
    return gpu_check(ctx, device, "clear device memory", code);
}
