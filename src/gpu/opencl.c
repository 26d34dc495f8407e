// SPDX-License-Identifier: Apache-2.0
//
// The adapter of OpenCL 1.2, through the ICD loader. The few declarations that it needs are
// repeated here from the specification, so that the build needs no SDK. See backend.h.
#include "gpu/backend.h"
#include "os/host.h"

enum {
    CL_DEVICE_TYPE_CPU = 2,
    CL_DEVICE_TYPE_GPU = 4,
    CL_MEM_READ_WRITE = 1,
    CL_DEVICE_TYPE = 0x1000,
    CL_DEVICE_MAX_COMPUTE_UNITS = 0x1002,
    CL_DEVICE_GLOBAL_MEM_SIZE = 0x101F,
    CL_DEVICE_NAME = 0x102B,
    CL_DEVICE_EXTENSIONS = 0x1030,
    CL_PROGRAM_BUILD_LOG = 0x1183,
};

#define PLATFORMS_MAX  16
#define TEXT_BYTES_MAX 16384

#define FUNCTIONS(F)                                                                               \
    F(int, GetPlatformIDs, (uint32_t, void **, uint32_t *))                                        \
    F(int, GetDeviceIDs, (void *, uint64_t, uint32_t, uintptr_t *, uint32_t *))                    \
    F(int, GetDeviceInfo, (uintptr_t, uint32_t, size_t, void *, size_t *))                         \
    F(void *, CreateContext, (void *, uint32_t, const uintptr_t *, void *, void *, int *))         \
    F(void *, CreateCommandQueue, (void *, uintptr_t, uint64_t, int *))                            \
    F(uintptr_t, CreateBuffer, (void *, uint64_t, size_t, void *, int *))                          \
    F(int, ReleaseMemObject, (uintptr_t))                                                          \
    F(int, EnqueueWriteBuffer, (void *, uintptr_t, uint32_t, size_t, size_t, const void *, WAITS)) \
    F(int, EnqueueReadBuffer, (void *, uintptr_t, uint32_t, size_t, size_t, void *, WAITS))        \
    F(int, EnqueueFillBuffer, (void *, uintptr_t, const void *, size_t, size_t, size_t, WAITS))    \
    F(void *, CreateProgramWithSource, (void *, uint32_t, const char **, const size_t *, int *))   \
    F(int, BuildProgram, (void *, uint32_t, const uintptr_t *, const char *, void *, void *))      \
    F(int, GetProgramBuildInfo, (void *, uintptr_t, uint32_t, size_t, void *, size_t *))           \
    F(int, ReleaseProgram, (void *))                                                               \
    F(void *, CreateKernel, (void *, const char *, int *))                                         \
    F(int, ReleaseKernel, (void *))                                                                \
    F(int, SetKernelArg, (void *, uint32_t, size_t, const void *))                                 \
    F(int, EnqueueNDRangeKernel, (void *, void *, uint32_t, void *, size_t *, size_t *, WAITS))    \
    F(int, Finish, (void *))
#define WAITS    uint32_t, void *, void *
#define NO_WAITS 0, NULL, NULL

static struct {
#define F(result, name, parameters) result(*name) parameters; /* NOLINT: a declarator */
    FUNCTIONS(F)
#undef F
} cl;

static bool load(void)
{
    bool is_complete = true;

#define F(result, name, parameters) \
    is_complete = is_complete && host_load_function("libOpenCL.so.1", "cl" #name, &cl.name);
    FUNCTIONS(F)
#undef F
    return is_complete;
}

/* False if the device lacks what kernels need. */
static bool describe(uintptr_t id, GpuDevice *out)
{
    char extensions[TEXT_BYTES_MAX] = "";
    uint64_t type = 0;

    *out = (GpuDevice){.backend = &gpu_opencl, .id = id};
    int code = cl.GetDeviceInfo(id, CL_DEVICE_EXTENSIONS, sizeof extensions - 1, extensions, NULL);
    code |= cl.GetDeviceInfo(id, CL_DEVICE_TYPE, sizeof type, &type, NULL);
    code |= cl.GetDeviceInfo(id, CL_DEVICE_NAME, sizeof out->name - 1, out->name, NULL);
    code |= cl.GetDeviceInfo(id, CL_DEVICE_MAX_COMPUTE_UNITS, sizeof out->units, &out->units, NULL);
    code |= cl.GetDeviceInfo(id, CL_DEVICE_GLOBAL_MEM_SIZE, sizeof out->memory_bytes,
                             &out->memory_bytes, NULL);
    out->is_cpu = type & CL_DEVICE_TYPE_CPU;
    return code == 0 && strstr(extensions, "cl_khr_fp64") &&
           strstr(extensions, "cl_khr_int64_base_atomics") &&
           strstr(extensions, "cl_khr_int64_extended_atomics");
}

static uint32_t discover(GpuDevice *out, uint32_t max)
{
    void *platforms[PLATFORMS_MAX];
    uint32_t platforms_count = 0, count = 0;

    if (!load() || cl.GetPlatformIDs(PLATFORMS_MAX, platforms, &platforms_count) != 0)
        return 0;
    for (uint32_t i = 0; i < MIN(platforms_count, PLATFORMS_MAX); i++) {
        uintptr_t ids[16];
        uint32_t found = 0;

        if (cl.GetDeviceIDs(platforms[i], CL_DEVICE_TYPE_CPU | CL_DEVICE_TYPE_GPU, ARRAY_COUNT(ids),
                            ids, &found) != 0)
            continue;
        for (uint32_t k = 0; k < MIN(found, ARRAY_COUNT(ids)) && count < max; k++)
            count += describe(ids[k], &out[count]);
    }
    return count;
}

static int open_device(GpuDevice *device)
{
    int code = 0;

    device->context = cl.CreateContext(NULL, 1, &device->id, NULL, NULL, &code);
    if (code == 0)
        device->queue = cl.CreateCommandQueue(device->context, device->id, 0, &code);
    return code;
}

static int allocate(GpuDevice *device, size_t bytes, uintptr_t *out)
{
    int code = 0;

    *out = cl.CreateBuffer(device->context, CL_MEM_READ_WRITE, bytes, NULL, &code);
    return code;
}

static void release(GpuDevice *device UNUSED, uintptr_t buffer)
{
    cl.ReleaseMemObject(buffer);
}

static int write_buffer(GpuDevice *device, uintptr_t buffer, size_t at, Str bytes)
{
    return cl.EnqueueWriteBuffer(device->queue, buffer, true, at, bytes.len, bytes.ptr, NO_WAITS);
}

static int read_buffer(GpuDevice *device, uintptr_t buffer, size_t at, void *to, size_t bytes)
{
    return cl.EnqueueReadBuffer(device->queue, buffer, true, at, bytes, to, NO_WAITS);
}

static int clear(GpuDevice *device, uintptr_t buffer, size_t bytes)
{
    const uint64_t zero = 0;
    int code = cl.EnqueueFillBuffer(device->queue, buffer, &zero, sizeof zero, 0, bytes, NO_WAITS);

    return code ? code : cl.Finish(device->queue);
}

static int compile(GpuDevice *device, const char *source, StrBuf *log, GpuProgram *out)
{
    char text[TEXT_BYTES_MAX] = "";
    int code = 0;

    out->module = cl.CreateProgramWithSource(device->context, 1, &source, NULL, &code);
    if (code)
        return code;
    code = cl.BuildProgram(out->module, 1, &device->id, "-cl-std=CL1.2 -w", NULL, NULL);
    if (code == 0)
        out->entry = cl.CreateKernel(out->module, "run", &code);
    if (code == 0)
        return 0;
    cl.GetProgramBuildInfo(out->module, device->id, CL_PROGRAM_BUILD_LOG, sizeof text - 1, text,
                           NULL);
    strbuf_append_c(log, text);
    cl.ReleaseProgram(out->module);
    return code;
}

static void discard(GpuDevice *device UNUSED, GpuProgram program)
{
    cl.ReleaseKernel(program.entry);
    cl.ReleaseProgram(program.module);
}

static int launch(GpuDevice *device, GpuProgram program, const GpuBuffer *buffers, uint32_t count,
                  uint32_t threads)
{
    size_t all = threads, block = GPU_BLOCK_THREADS;
    int code = 0;

    for (uint32_t i = 0; i < count && code == 0; i++)
        code = cl.SetKernelArg(program.entry, i, sizeof buffers[i].handle, &buffers[i].handle);
    if (code == 0)
        code =
            cl.EnqueueNDRangeKernel(device->queue, program.entry, 1, NULL, &all, &block, NO_WAITS);
    return code ? code : cl.Finish(device->queue);
}

/* CL_MEM_OBJECT_ALLOCATION_FAILURE, CL_OUT_OF_RESOURCES, CL_OUT_OF_HOST_MEMORY, and
   CL_INVALID_BUFFER_SIZE for a buffer above the device's limit. */
static bool is_out_of_memory(int code)
{
    return code == -4 || code == -5 || code == -6 || code == -61;
}

const GpuBackend gpu_opencl = {
    .name = "opencl",
    .is_out_of_memory = is_out_of_memory,
    .dialect = "#pragma OPENCL EXTENSION cl_khr_fp64 : enable\n"
               "#pragma OPENCL EXTENSION cl_khr_int64_base_atomics : enable\n"
               "#pragma OPENCL EXTENSION cl_khr_int64_extended_atomics : enable\n"
               "#pragma OPENCL FP_CONTRACT OFF\n"
               "typedef long i64; typedef ulong u64;\n"
               "#define KERNEL __kernel\n"
               "#define DEVICE static inline\n"
               "#define GLOBAL __global\n"
               "#define THREAD_ID ((u64)get_global_id(0))\n"
               "#define FENCE() mem_fence(CLK_GLOBAL_MEM_FENCE)\n"
               "#define ATOMIC_LOAD(at) atom_or(at, (u64)0)\n"
               "#define ATOMIC_ADD(at, x) atom_add(at, (u64)(x))\n"
               "#define ATOMIC_MAX(at, x) atom_max(at, (u64)(x))\n"
               "#define ATOMIC_SWAP(at, x) atom_xchg(at, (u64)(x))\n"
               "#define ATOMIC_CAS(at, old, x) atom_cmpxchg(at, (u64)(old), (u64)(x))\n"
               "#define MUL_HIGH(a, b) mul_hi(a, b)\n"
               "#define TO_DOUBLE(x) as_double((u64)(x))\n"
               "#define TO_BITS(x) as_ulong((double)(x))\n",
    .discover = discover,
    .open = open_device,
    .allocate = allocate,
    .release = release,
    .write = write_buffer,
    .read = read_buffer,
    .clear = clear,
    .compile = compile,
    .discard = discard,
    .launch = launch,
};
