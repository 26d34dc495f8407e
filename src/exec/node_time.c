// SPDX-License-Identifier: Apache-2.0
//
// See node_time.h. How the nodes' own times become what PostgreSQL shows: elapsed time that
// includes the nodes below. All threads' work together may be longer than the statement took, so it
// is scaled to that.
#include "exec/node_time.h"

#include "os/clock.h"

static _Thread_local struct {
    ExecCounter *node;
    int64_t since_ns;
} now_at;

ExecCounter *node_time_switch(ExecCounter *node)
{
    int64_t now = clock_mono_ns();
    ExecCounter *before = now_at.node;

    if (before)
        atomic_fetch_add_explicit(&before->own_ns, (uint64_t)(now - now_at.since_ns),
                                  memory_order_relaxed);
    now_at.node = node;
    now_at.since_ns = now;
    return before;
}

ExecCounter *node_time_current(void)
{
    return now_at.node;
}

void node_time_finish(ExecCounters *counters, int64_t elapsed_ns)
{
    uint64_t work = 0;

    for (uint32_t i = 0; i < counters->count; i++)
        work += counters->nodes[i].own_ns;
    double scale = work > (uint64_t)elapsed_ns ? (double)elapsed_ns / (double)work : 1.0;
    /* A node's number is smaller than those below it. */
    for (uint32_t i = counters->count; i-- > 0;) {
        ExecCounter *node = &counters->nodes[i];
        node->ns += (uint64_t)((double)node->own_ns * scale) + node->remote_ns;
        if (node->above)
            node->above->ns += node->ns;
    }
}
