// SPDX-License-Identifier: Apache-2.0
//
// Reading the view loads the drivers, so it has rows only for members of pg_read_all_stats.
// The view is dbaspot.devices.
#include "features/admin/admin_int.h"
#include "gpu/gpu.h"

static void write_cost(RowWriter *writer, const GpuDevice *device, double value)
{
    if (device->is_measured)
        writer_real(writer, value);
    else
        writer_null(writer);
}

Status admin_write_devices(Session *session UNUSED, Ctx *ctx UNUSED, RowWriter *writer)
{
    uint32_t count = 0;
    const GpuDevice *devices = gpu_devices(&count);

    for (uint32_t i = 0; i < count; i++) {
        const GpuDevice *device = &devices[i];
        GpuCosts costs = device->is_measured ? device->costs : (GpuCosts){.per_byte = 1};

        writer_int(writer, i + 1);
        writer_c(writer, gpu_backend_name(device));
        writer_c(writer, device->name);
        writer_c(writer, device->is_cpu ? "cpu" : "gpu");
        writer_bool(writer, device == gpu_device_if_open());
        writer_int(writer, (int64_t)device->memory_bytes);
        writer_int(writer, (int64_t)device->budget_bytes);
        writer_int(writer, (int64_t)device->used_bytes);
        for (int k = 0; k < GPU_COUNTERS; k++)
            writer_int(writer, (int64_t)device->counters[k]);
        write_cost(writer, device, 1 / costs.per_byte);
        write_cost(writer, device, costs.launch / 1000);
        writer_end(writer);
    }
    return OK;
}
