// SPDX-License-Identifier: Apache-2.0
//
// The server's metrics (metrics.def) and their history. Each loop counts in memory of its own,
// without locked instructions; everything else is read when a sample is taken.
#ifndef DBASPOT_SERVER_METRICS_METRICS_H
#define DBASPOT_SERVER_METRICS_METRICS_H

#include "base/str.h"
#include "os/file.h"

#include <stdatomic.h>

/* Upper bounds double from 16 us to 67 s; the last bucket has none. */
#define LATENCY_BUCKETS  24
#define LATENCY_FIRST_NS 16000

typedef enum MetricId {
#define METRIC(id, name, kind, source, help) id,
#include "server/metrics/metrics.def"
#undef METRIC
    METRICS_COUNT
} MetricId;

typedef struct MetricInfo {
    const char *name, *help;
    enum { METRIC_KIND_COUNTER, METRIC_KIND_GAUGE } kind;
} MetricInfo;

extern const MetricInfo metric_infos[METRICS_COUNT];

/* Written by one loop, read by any. */
typedef struct LoopMetrics {
    _Atomic int64_t values[METRICS_COUNT];
    _Atomic int64_t latency[LATENCY_BUCKETS], latency_ns;
} LoopMetrics;

typedef struct MetricSample {
    double time_s; /* Unix time */
    uint32_t node; /* 0 outside a cluster */
    double values[METRICS_COUNT];
    int64_t latency[LATENCY_BUCKETS], latency_ns;
} MetricSample;

typedef struct Loop Loop;
typedef struct Server Server;
typedef struct MetricHistory MetricHistory;

/* These run on the loop's thread. */
void metrics_add(Loop *loop, MetricId id, int64_t amount);
void metrics_note_query(Loop *loop, int64_t ns);
void metrics_sample(Loop *loop, MetricSample *out);
/* Appends Prometheus's text format. */
void metrics_expose(Loop *loop, StrBuf *out);
/* Why the node cannot run statements; NULL if it can. Shards without a quorum count only
   `with_shards`. */
const char *metrics_unready_reason(const Loop *loop, bool with_shards);

/* The saved history, in the data directory. */
#define METRICS_FILE        "metrics"
/* The samples since that was written. A shutdown removes it, so at a start it shows a crash. */
#define RECENT_METRICS_FILE "metrics.recent"

MetricHistory *metric_history_new(void);
/* With each node that the server opens; the first call loads the saved samples. `files` encrypt if
   the directory does, and must be valid whenever that node saves the history. If the previous
   run crashed, that call returns the last time when it was seen running, in microseconds since
   1970. Otherwise the result is 0. */
int64_t metric_history_attach(MetricHistory *history, Server *server, Files *files);
/* Takes samples until the loop closes its handles. */
void metric_history_start(MetricHistory *history, Loop *loop);
/* The server shuts down in order. Call it before the node closes. */
void metric_history_stop(MetricHistory *history);
void metric_history_free(MetricHistory *history);
/* Appends a JSON object with an array per metric; counters become rates. Any thread. */
void metric_history_write(MetricHistory *history, int32_t seconds, StrBuf *out);
/* Writes the samples to the data directory, for the next start: all of them once a minute and after
   metric_history_stop, and otherwise the recent ones. Any thread, like the rest. */
Status metric_history_save(Ctx *ctx, MetricHistory *history);
/* Keeps copies of a JSON array of objects that metric_history_write has made on other nodes. */
void metric_history_keep(MetricHistory *history, int32_t seconds, Str nodes);
/* Appends, each after a comma, the copies whose nodes the JSON array `present` lacks. */
void metric_history_write_absent(MetricHistory *history, int32_t seconds, Str present, StrBuf *out);

#endif
