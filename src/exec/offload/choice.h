// SPDX-License-Identifier: Apache-2.0
//
// The policy of dbaspot.gpu = auto, as pure functions over what one pipeline has cost so far. Times
// are in nanoseconds for each row of input 0. Any thread.
#ifndef DBASPOT_EXEC_OFFLOAD_CHOICE_H
#define DBASPOT_EXEC_OFFLOAD_CHOICE_H

#include "gpu/gpu.h"

typedef struct PipelineHistory {
    double cpu, device; /* the last measured runs; 0: there was none */
    double credit;      /* what the device would have saved on this version of the table */
    uint64_t version;
} PipelineHistory;

/* What a run on the device would involve. */
typedef struct PipelineWork {
    double rows, launches, operations;
    double streamed_bytes; /* for each row, in every run */
    double missing_bytes;  /* for each row, once, to fill the cache */
    double cpu_share;      /* of the CPU's time, the part that still produces the inputs */
    bool needs_compiling;
    uint64_t version;
} PipelineWork;

bool choice_takes_device(const PipelineHistory *history, const GpuCosts *costs,
                         const PipelineWork *work);
/* `ns` is the whole run's time; INFINITY if the device failed. */
void choice_note_run(PipelineHistory *history, const GpuCosts *costs, const PipelineWork *work,
                     bool on_device, double ns);

#endif
