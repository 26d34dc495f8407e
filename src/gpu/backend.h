// SPDX-License-Identifier: Apache-2.0
//
// What a driver's adapter provides. Functions return the driver's own result code, where 0 is
// success. Transfers and launches are called under the device's mutex and wait for completion.
#ifndef DBASPOT_GPU_BACKEND_H
#define DBASPOT_GPU_BACKEND_H

#include "gpu/gpu.h"

typedef struct GpuProgram {
    void *module, *entry;
} GpuProgram;

typedef struct GpuBackend {
    const char *name;
    const char *dialect; /* defines the macros of README.md */
    /* Loads the driver and describes up to `max` devices; returns their number. */
    uint32_t (*discover)(GpuDevice *out, uint32_t max);
    int (*open)(GpuDevice *device);
    /* Whether the device is unusable after this result, until the process ends. May be NULL. */
    bool (*is_fatal)(int code);
    bool (*is_out_of_memory)(int code);
    int (*allocate)(GpuDevice *device, size_t bytes, uintptr_t *out);
    void (*release)(GpuDevice *device, uintptr_t buffer);
    int (*write)(GpuDevice *device, uintptr_t buffer, size_t at, Str bytes);
    int (*read)(GpuDevice *device, uintptr_t buffer, size_t at, void *to, size_t bytes);
    int (*clear)(GpuDevice *device, uintptr_t buffer, size_t bytes);
    int (*compile)(GpuDevice *device, const char *source, StrBuf *log, GpuProgram *out);
    void (*discard)(GpuDevice *device, GpuProgram program);
    int (*launch)(GpuDevice *device, GpuProgram program, const GpuBuffer *buffers, uint32_t count,
                  uint32_t threads);
} GpuBackend;

extern const GpuBackend gpu_cuda, gpu_opencl;

/* E_DEVICE_FAILED unless `code` is 0. A fatal code retires the device. */
Status gpu_check(Ctx *ctx, const GpuDevice *device, const char *action, int code);

#endif
