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
    Mutex file_mutex;  /* guards the members up to the next mutex, and is taken before that */
    char *path;        /* of the saved samples; NULL: there is no data directory */
    char *recent_path;
    Files *files;    /* those of the open node */
    double saved_s;  /* the time of the newest sample in the file at `path` */
    int64_t save_ns; /* when that file is due again */
    bool is_stopped;
    Mutex mutex; /* guards the rest */
    uint32_t node;
    Ring rings[LEVELS];
    HistoryCopy copies[LEVELS][COPIES_MAX];
};

static inline MetricSample *sample_at(Ring *ring, uint64_t at)
{
    return &ring->samples[at % ARRAY_COUNT(ring->samples)];
}

/* Zeros if there is none. */
static inline const MetricSample *newest_sample(MetricHistory *history)
{
    return sample_at(history->rings, MAX(history->rings->count, 1u) - 1);
}

/* The finest resolution that covers so many seconds. */
size_t metric_history_level(int32_t seconds);
/* Fills the empty rings from the files that are sound. Returns as metric_history_attach does.
   REQUIRES(file_mutex) */
int64_t metric_history_load_locked(MetricHistory *history);

#endif
