// SPDX-License-Identifier: Apache-2.0
//
// The history of the metrics: rings of samples, and copies of those of other nodes. Private to
// history.c, history_file.c and history_copies.c. Any thread, under the mutex.
#ifndef DBASPOT_SERVER_METRICS_HISTORY_INT_H
#define DBASPOT_SERVER_METRICS_HISTORY_INT_H

#include "server/loop.h"

#define POINTS_MAX 150
#define LEVELS     3
/* Beyond so many nodes, the copy that was renewed longest ago is replaced. */
#define COPIES_MAX 64

typedef struct Ring {
    MetricSample samples[POINTS_MAX + 1];
    uint64_t count; /* ever added */
} Ring;

/* Another node's series at one resolution. */
typedef struct HistoryCopy {
    int64_t node;   /* 0: unused */
    int64_t last_s; /* the time of its last point */
    StrBuf json;
} HistoryCopy;

struct MetricHistory {
    Loop *loop;
    uv_timer_t timer;
    int64_t warned_ns; /* about the disk; 0: it is not low */
    char *path;        /* of the saved samples; NULL: there is no data directory */
    Files *files;      /* those of the open node */
    Mutex mutex;       /* guards the rest */
    uint32_t node;
    Ring rings[LEVELS];
    HistoryCopy copies[LEVELS][COPIES_MAX];
};

static inline MetricSample *sample_at(Ring *ring, uint64_t at)
{
    return &ring->samples[at % ARRAY_COUNT(ring->samples)];
}

/* The finest resolution that covers so many seconds. */
size_t metric_history_level(int32_t seconds);
/* Replaces the rings with the saved samples. False if the file is missing or damaged. */
bool metric_history_load(MetricHistory *history);

#endif
