// SPDX-License-Identifier: Apache-2.0
//
// The adapter of CUDA's driver API and NVRTC. Sources become machine code (CUBIN), because a driver
// refuses the PTX of a newer NVRTC. Only a device that NVRTC does not know gets PTX. Every call
// first makes the device's primary context current on its thread. Declarations are repeated here
// from NVIDIA's reference. See backend.h.
#include "base/memory.h"
#include "gpu/backend.h"
#include "os/host.h"

#include <stdio.h>

enum { ATTRIBUTE_MULTIPROCESSORS = 16, ATTRIBUTE_MAJOR = 75, ATTRIBUTE_MINOR = 76 };

#define DRIVER_FUNCTIONS(F)                               \
    F(Init, (unsigned))                                   \
    F(DriverGetVersion, (int *))                          \
    F(DeviceGetCount, (int *))                            \
    F(DeviceGet, (int *, int))                            \
    F(DeviceGetName, (char *, int, int))                  \
    F(DeviceGetAttribute, (int *, int, int))              \
    F(DeviceTotalMem_v2, (size_t *, int))                 \
    F(DevicePrimaryCtxRetain, (void **, int))             \
    F(CtxSetCurrent, (void *))                            \
    F(CtxSynchronize, (void))                             \
    F(MemAlloc_v2, (uintptr_t *, size_t))                 \
    F(MemFree_v2, (uintptr_t))                            \
    F(MemcpyHtoD_v2, (uintptr_t, const void *, size_t))   \
    F(MemcpyDtoH_v2, (void *, uintptr_t, size_t))         \
    F(MemsetD8_v2, (uintptr_t, unsigned char, size_t))    \
    F(ModuleLoadData, (void **, const void *))            \
    F(ModuleGetFunction, (void **, void *, const char *)) \
    F(ModuleUnload, (void *))                             \
    F(LaunchKernel, (void *, SIZES, SIZES, unsigned, void *, const void **, void **))
#define SIZES unsigned, unsigned, unsigned

#define COMPILER_FUNCTIONS(F)                                                    \
    F(GetNumSupportedArchs, (int *))                                             \
    F(GetSupportedArchs, (int *))                                                \
    F(CreateProgram, (void **, const char *, const char *, int, void *, void *)) \
    F(CompileProgram, (void *, int, const char **))                              \
    F(GetProgramLogSize, (void *, size_t *))                                     \
    F(GetProgramLog, (void *, char *))                                           \
    F(GetPTXSize, (void *, size_t *))                                            \
    F(GetPTX, (void *, char *))                                                  \
    F(GetCUBINSize, (void *, size_t *))                                          \
    F(GetCUBIN, (void *, char *))                                                \
    F(DestroyProgram, (void **))

#define F(name, parameters) int(*name) parameters; /* NOLINT: a declarator */
static struct {
    DRIVER_FUNCTIONS(F)
} cu;
static struct {
    COMPILER_FUNCTIONS(F)
} nvrtc;
#undef F

static bool load(void)
{
    static const struct {
        const char *file;
        int driver_min; /* its code needs a driver of its own major version or later */
    } compilers[] = {
        {"libnvrtc.so.13", 13000}, {"libnvrtc.so.12", 12000}, {"libnvrtc.so.11.2", 11000}};
    int version = 0;
    bool has_driver = true, has_compiler = false;

#define F(name, parameters) \
    has_driver = has_driver && host_load_function("libcuda.so.1", "cu" #name, &cu.name);
    DRIVER_FUNCTIONS(F)
#undef F
    has_driver = has_driver && cu.DriverGetVersion(&version) == 0;
    for (size_t i = 0; has_driver && !has_compiler && i < ARRAY_COUNT(compilers); i++) {
        has_compiler = version >= compilers[i].driver_min;
#define F(name, parameters) \
    has_compiler =          \
        has_compiler && host_load_function(compilers[i].file, "nvrtc" #name, &nvrtc.name);
        COMPILER_FUNCTIONS(F)
#undef F
    }
    return has_compiler;
}

/* The newest one that both the device and the compiler support, such as 86; 0: none. */
static int architecture(int id)
{
    int major = 0, minor = 0, count = 0, known[128], best = 0;

    if (cu.DeviceGetAttribute(&major, ATTRIBUTE_MAJOR, id) ||
        cu.DeviceGetAttribute(&minor, ATTRIBUTE_MINOR, id) || nvrtc.GetNumSupportedArchs(&count) ||
        count > (int)ARRAY_COUNT(known) || nvrtc.GetSupportedArchs(known))
        return 0;
    for (int i = 0; i < count; i++)
        best = known[i] <= major * 10 + minor ? MAX(best, known[i]) : best;
    return best;
}

static uint32_t discover(GpuDevice *out, uint32_t max)
{
    uint32_t count = 0;
    int found = 0;

    if (!load() || cu.Init(0) || cu.DeviceGetCount(&found))
        return 0;
    for (int i = 0; i < found && count < max; i++) {
        GpuDevice *device = &out[count];
        int id = 0, units = 0;
        size_t bytes = 0;

        *device = (GpuDevice){.backend = &gpu_cuda};
        if (cu.DeviceGet(&id, i) || cu.DeviceGetName(device->name, sizeof device->name - 1, id) ||
            cu.DeviceGetAttribute(&units, ATTRIBUTE_MULTIPROCESSORS, id) ||
            cu.DeviceTotalMem_v2(&bytes, id) || architecture(id) == 0)
            continue;
        device->id = (uintptr_t)id;
        device->units = (uint32_t)units;
        device->memory_bytes = bytes;
        count++;
    }
    return count;
}

/* A call in the device's context. */
#define IN_CONTEXT(device, call) (cu.CtxSetCurrent((device)->context) ? -1 : (call))

static int open_device(GpuDevice *device)
{
    return cu.DevicePrimaryCtxRetain(&device->context, (int)device->id);
}

static int allocate(GpuDevice *device, size_t bytes, uintptr_t *out)
{
    return IN_CONTEXT(device, cu.MemAlloc_v2(out, bytes));
}

static void release(GpuDevice *device, uintptr_t buffer)
{
    (void)IN_CONTEXT(device, cu.MemFree_v2(buffer));
}

/* All work goes to the default stream, which orders it. */
static int write_buffer(GpuDevice *device, uintptr_t buffer, size_t at, Str bytes)
{
    return IN_CONTEXT(device, cu.MemcpyHtoD_v2(buffer + at, bytes.ptr, bytes.len));
}

static int read_buffer(GpuDevice *device, uintptr_t buffer, size_t at, void *to, size_t bytes)
{
    return IN_CONTEXT(device, cu.MemcpyDtoH_v2(to, buffer + at, bytes));
}

static int clear(GpuDevice *device, uintptr_t buffer, size_t bytes)
{
    return IN_CONTEXT(device, cu.MemsetD8_v2(buffer, 0, bytes));
}

/* Machine code runs on the devices of its major version. */
static bool has_machine_code(int id)
{
    int major = 0;

    return cu.DeviceGetAttribute(&major, ATTRIBUTE_MAJOR, id) == 0 &&
           architecture(id) / 10 == major;
}

static int load_module(GpuDevice *device, void *program, bool is_cubin, GpuProgram *out)
{
    size_t bytes = 0;
    int code = (is_cubin ? nvrtc.GetCUBINSize : nvrtc.GetPTXSize)(program, &bytes);
    char *image = mem_alloc(bytes + 1);

    code = code ? code : (is_cubin ? nvrtc.GetCUBIN : nvrtc.GetPTX)(program, image);
    code = code ? code : IN_CONTEXT(device, cu.ModuleLoadData(&out->module, image));
    mem_free(image);
    if (code)
        return code;
    code = cu.ModuleGetFunction(&out->entry, out->module, "run");
    if (code)
        cu.ModuleUnload(out->module);
    return code;
}

static int compile(GpuDevice *device, const char *source, StrBuf *log, GpuProgram *out)
{
    char target[48];
    const char *options[] = {target, "--fmad=false", "-w"};
    void *program = NULL;
    size_t bytes = 0;
    bool is_cubin = has_machine_code((int)device->id);

    snprintf(target, sizeof target, "--gpu-architecture=%s_%d", is_cubin ? "sm" : "compute",
             architecture((int)device->id));
    int code = nvrtc.CreateProgram(&program, source, "pipeline.cu", 0, NULL, NULL);
    if (code)
        return code;
    code = nvrtc.CompileProgram(program, ARRAY_COUNT(options), options);
    if (code == 0) {
        code = load_module(device, program, is_cubin, out);
    } else if (nvrtc.GetProgramLogSize(program, &bytes) == 0) {
        char *text = mem_alloc(bytes + 1);
        if (nvrtc.GetProgramLog(program, text) == 0)
            strbuf_append_c(log, text);
        mem_free(text);
    }
    nvrtc.DestroyProgram(&program);
    return code;
}

static void discard(GpuDevice *device, GpuProgram program)
{
    (void)IN_CONTEXT(device, cu.ModuleUnload(program.module));
}

static int launch(GpuDevice *device, GpuProgram program, const GpuBuffer *buffers, uint32_t count,
                  uint32_t threads)
{
    const void *arguments[GPU_BUFFERS_MAX];

    for (uint32_t i = 0; i < count; i++)
        arguments[i] = &buffers[i].handle;
    int code =
        IN_CONTEXT(device, cu.LaunchKernel(program.entry, threads / GPU_BLOCK_THREADS, 1, 1,
                                           GPU_BLOCK_THREADS, 1, 1, 0, NULL, arguments, NULL));
    return code ? code : cu.CtxSynchronize();
}

/* The results that the driver's reference says leave the context unusable: an uncorrectable memory
   error, an illegal address, a timeout or an assertion in a kernel, and the exceptions from a
   hardware stack error to a failed launch. */
static bool is_fatal(int code)
{
    return code == 214 || code == 700 || code == 702 || code == 710 || (code >= 714 && code <= 719);
}

static bool is_out_of_memory(int code)
{
    return code == 2;
}

const GpuBackend gpu_cuda = {
    .name = "cuda",
    .is_fatal = is_fatal,
    .is_out_of_memory = is_out_of_memory,
    .dialect = "typedef long long i64; typedef unsigned long long u64;\n"
               "#define KERNEL extern \"C\" __global__\n"
               "#define DEVICE static __device__ inline\n"
               "#define GLOBAL\n"
               "#define THREAD_ID ((u64)blockIdx.x * blockDim.x + threadIdx.x)\n"
               "#define FENCE() __threadfence()\n"
               "#define ATOMIC_LOAD(at) (*(volatile u64 *)(at))\n"
               "#define ATOMIC_ADD(at, x) atomicAdd(at, (u64)(x))\n"
               "#define ATOMIC_MAX(at, x) atomicMax(at, (u64)(x))\n"
               "#define ATOMIC_SWAP(at, x) atomicExch(at, (u64)(x))\n"
               "#define ATOMIC_CAS(at, old, x) atomicCAS(at, (u64)(old), (u64)(x))\n"
               "#define MUL_HIGH(a, b) __mul64hi(a, b)\n"
               "#define TO_DOUBLE(x) __longlong_as_double((i64)(x))\n"
               "#define TO_BITS(x) ((u64)__double_as_longlong(x))\n",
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
