// SPDX-License-Identifier: Apache-2.0
//
// A pipeline starts on the CPU, which gives its time there. The device's time is estimated from its
// measured costs until it has been measured too. Compiling and filling the cache are paid only when
// the runs so far would have saved as much, as in ski rental. See choice.h.
#include "exec/offload/choice.h"

#include <math.h>

/* The device must win by this factor, because single measurements are noisy. */
#define MARGIN             1.25
#define ENCODE_NS_PER_BYTE 0.25

static double transfer(const GpuCosts *costs, double bytes)
{
    return bytes * (costs->per_byte + ENCODE_NS_PER_BYTE);
}

static double device_time(const PipelineHistory *history, const GpuCosts *costs,
                          const PipelineWork *work)
{
    if (history->device > 0)
        return history->device;
    return history->cpu * work->cpu_share + transfer(costs, work->streamed_bytes) +
           work->operations * costs->per_operation + work->launches * costs->launch / work->rows;
}

static double setup_time(const PipelineHistory *history, const GpuCosts *costs,
                         const PipelineWork *work)
{
    double loading =
        work->missing_bytes > 0 ? history->cpu + transfer(costs, work->missing_bytes) : 0;

    return loading + (work->needs_compiling ? costs->compile / work->rows : 0);
}

bool choice_takes_device(const PipelineHistory *history, const GpuCosts *costs,
                         const PipelineWork *work)
{
    double credit = history->version == work->version ? history->credit : 0;

    return device_time(history, costs, work) * MARGIN < history->cpu &&
           credit >= setup_time(history, costs, work);
}

void choice_note_run(PipelineHistory *history, const GpuCosts *costs, const PipelineWork *work,
                     bool on_device, double ns)
{
    if (on_device || history->version != work->version)
        history->credit = 0;
    history->version = work->version;
    if (!on_device) {
        history->cpu = ns / work->rows;
        history->credit += fmax(history->cpu - device_time(history, costs, work), 0);
    } else if (isinf(ns) || setup_time(history, costs, work) == 0) {
        history->device = ns / work->rows;
    }
}
