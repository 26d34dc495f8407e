// SPDX-License-Identifier: Apache-2.0
//
// A stand-in for libcuda.so.1 on machines without a GPU. It reports one device and accepts the
// machine code that the real NVRTC makes. Like an older driver, it refuses PTX. But a launch does
// nothing; with STUB_FAILS set, it fails with that code.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#pragma GCC diagnostic ignored "-Wmissing-prototypes"
#pragma GCC visibility push(default)

enum { INVALID_VALUE = 1, NO_CONTEXT = 201, UNSUPPORTED_PTX = 222 };

static int context;
static _Thread_local void *current;

static int in_context(void)
{
    return current == &context ? 0 : NO_CONTEXT;
}

int cuInit(unsigned flags)
{
    return flags ? INVALID_VALUE : 0;
}
int cuDeviceGetCount(int *count)
{
    *count = 1;
    return 0;
}
int cuDeviceGet(int *device, int ordinal)
{
    *device = ordinal;
    return 0;
}
int cuDeviceGetName(char *name, int size, int device)
{
    snprintf(name, (size_t)size, "Stub %d", device);
    return 0;
}
/* Multiprocessors, and the major and minor compute capability. */
int cuDeviceGetAttribute(int *out, int attribute, int device)
{
    *out = attribute == 16 ? 4 : attribute == 75 ? 8 : 6;
    return device;
}
int cuDeviceTotalMem_v2(size_t *bytes, int device)
{
    *bytes = (size_t)1 << 30;
    return device;
}
int cuDevicePrimaryCtxRetain(void **out, int device)
{
    *out = &context;
    return device;
}
int cuCtxSetCurrent(void *wanted)
{
    current = wanted;
    return 0;
}
int cuCtxSynchronize(void)
{
    const char *code = getenv("STUB_FAILS");

    return code ? (int)strtol(code, NULL, 10) : in_context();
}
int cuMemAlloc_v2(void **out, size_t bytes)
{
    *out = malloc(bytes);
    return in_context();
}
int cuMemFree_v2(void *buffer)
{
    free(buffer);
    return in_context();
}
int cuMemcpyHtoD_v2(void *to, const void *from, size_t bytes)
{
    memcpy(to, from, bytes);
    return in_context();
}
int cuMemcpyDtoH_v2(void *to, const void *from, size_t bytes)
{
    memcpy(to, from, bytes);
    return in_context();
}
int cuMemsetD8_v2(void *to, unsigned char byte, size_t bytes)
{
    memset(to, byte, bytes);
    return in_context();
}
int cuDriverGetVersion(int *version)
{
    *version = 12020;
    return 0;
}
int cuModuleLoadData(void **module, const char *image)
{
    *module = &context;
    return memcmp(image, "\177ELF", 4) == 0 ? in_context() : UNSUPPORTED_PTX;
}
int cuModuleGetFunction(void **function, void *module, const char *name)
{
    *function = module;
    return strcmp(name, "run") ? INVALID_VALUE : 0;
}
int cuModuleUnload(void *module)
{
    return module ? in_context() : INVALID_VALUE;
}
int cuLaunchKernel(void *function)
{
    return function ? in_context() : INVALID_VALUE;
}
/* NVRTC looks for the driver's cache in a table whose first word is its size. */
int cuGetExportTable(const void **table)
{
    static const size_t empty[16];
    *table = empty;
    return 0;
}
