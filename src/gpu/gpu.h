// SPDX-License-Identifier: Apache-2.0
//
// Compute devices behind one interface: discovery, a memory budget, compiled kernels and launches.
// Drivers are loaded on first use, and devices belong to the process. A failing driver call is
// E_DEVICE_FAILED. Any thread.
#ifndef DBASPOT_GPU_GPU_H
#define DBASPOT_GPU_GPU_H

#include "base/str.h"
#include "os/thread.h"

/* Launches use a multiple of this many threads. */
#define GPU_BLOCK_THREADS 64
#define GPU_BUFFERS_MAX   64

typedef enum GpuCounter {
    GPU_PIPELINES,
    GPU_LAUNCHES,
    GPU_BYTES_SENT,
    GPU_CACHE_HITS,
    GPU_COMPILATIONS,
    GPU_DEVICE_FALLBACKS,
    GPU_MEMORY_FALLBACKS,
    GPU_VALUE_FALLBACKS,
    GPU_COUNTERS,
} GpuCounter;

/* Measured, in nanoseconds. */
typedef struct GpuCosts {
    double compile, launch, per_byte, per_operation;
} GpuCosts;

typedef struct GpuDevice {
    const struct GpuBackend *backend;
    char name[128];
    bool is_cpu;
    uint32_t units; /* multiprocessors, or cores */
    uint64_t memory_bytes;
    uint64_t budget_bytes; /* what dbaspot may use */
    _Atomic uint64_t used_bytes;
    _Atomic uint64_t counters[GPU_COUNTERS];
    _Atomic bool is_measured;
    GpuCosts costs;
    Mutex mutex; /* one transfer or launch at a time */
    uintptr_t id;
    void *context, *queue;
} GpuDevice;

typedef struct GpuBuffer {
    uintptr_t handle; /* 0: none */
    size_t bytes;
} GpuBuffer;

typedef struct GpuKernel GpuKernel;

/* The settings gpu_device and gpu_memory_limit. Ignored once devices have been discovered. */
void gpu_configure(Str device, uint64_t memory_limit);
GpuDevice *gpu_devices(uint32_t *count);
const char *gpu_backend_name(const GpuDevice *device);
/* The device that queries use, opened; NULL if there is none. A CPU device counts only if it is
   allowed here or named by the setting. */
GpuDevice *gpu_device(bool allows_cpu);
/* What gpu_device has opened so far, without loading a driver. */
GpuDevice *gpu_device_if_open(void);
/* Fills device->costs, once. */
Status gpu_measure(Ctx *ctx, GpuDevice *device);
/* How many threads keep it busy. */
uint32_t gpu_threads(const GpuDevice *device);

/* Takes bytes from the budget; false if they do not fit. */
bool gpu_reserve(GpuDevice *device, size_t bytes);
void gpu_release(GpuDevice *device, size_t bytes);
/* REQUIRES: the bytes are reserved. They are released on failure, or by gpu_buffer_free. */
Status gpu_buffer_new(Ctx *ctx, GpuDevice *device, size_t bytes, GpuBuffer *out);
void gpu_buffer_free(GpuDevice *device, GpuBuffer *buffer);
Status gpu_write(Ctx *ctx, GpuDevice *device, GpuBuffer buffer, size_t at, Str bytes);
Status gpu_read(Ctx *ctx, GpuDevice *device, GpuBuffer buffer, size_t at, void *to, size_t bytes);
Status gpu_clear(Ctx *ctx, GpuDevice *device, GpuBuffer buffer, size_t bytes);

/* Compiles a source in the dialect of README.md whose entry is `run`, or finds it compiled. The
   kernel is held until `scope` ends. */
Status gpu_kernel(Ctx *ctx, Scope *scope, GpuDevice *device, Str source, GpuKernel **out);
bool gpu_kernel_is_compiled(Str source);
/* Waits until the kernel has ended. */
Status gpu_launch(Ctx *ctx, GpuKernel *kernel, const GpuBuffer *buffers, uint32_t count,
                  uint32_t threads);

#endif
