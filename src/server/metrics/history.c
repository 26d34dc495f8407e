// SPDX-License-Identifier: Apache-2.0
//
// A day of samples in memory, in rings of three resolutions. Samples are taken when the wall clock
// enters a new interval, so the series of different nodes line up. See metrics.h.
#include "base/memory.h"
#include "os/clock.h"
#include "os/resources.h"
#include "server/metrics/history_int.h"

#define WARNING_INTERVAL_NS INT64_C(3600000000000)

static const int64_t steps_s[LEVELS] = {2, 24, 576};

size_t metric_history_level(int32_t seconds)
{
    size_t level = 0;

    while (level + 1 < LEVELS && steps_s[level] * POINTS_MAX < seconds)
        level++;
    return level;
}

static int64_t interval_start(const MetricSample *sample, int64_t step_s)
{
    return (int64_t)sample->time_s / step_s * step_s;
}

/* A cluster reports this as a problem instead. */
static void warn_of_disk(MetricHistory *history, const MetricSample *sample)
{
    DiskSpace disk = {(uint64_t)sample->values[METRIC_DISK_SIZE],
                      (uint64_t)sample->values[METRIC_DISK_AVAILABLE]};

    if (history->loop->cluster || !disk_space_is_low(disk)) {
        history->warned_ns = 0;
    } else if (!history->warned_ns || clock_mono_ns() - history->warned_ns > WARNING_INTERVAL_NS) {
        history->warned_ns = clock_mono_ns();
        server_say(history->loop->server, LOG_LEVEL_WARNING,
                   "the data directory's disk has only %llu MB left",
                   (unsigned long long)(disk.available_bytes >> 20));
    }
}

static void on_timer(uv_timer_t *timer)
{
    MetricHistory *history = timer->data;
    int64_t step_ms = steps_s[0] * 1000;
    MetricSample sample;

    metrics_sample(history->loop, &sample);
    warn_of_disk(history, &sample);
    mutex_lock(&history->mutex);
    history->node = sample.node;
    for (size_t i = 0; i < ARRAY_COUNT(steps_s); i++) {
        Ring *ring = &history->rings[i];
        int64_t last = interval_start(sample_at(ring, MAX(ring->count, 1u) - 1), steps_s[i]);

        if (interval_start(&sample, steps_s[i]) < last) /* the clock was set back */
            ring->count = 0;
        if (interval_start(&sample, steps_s[i]) != last)
            *sample_at(ring, ring->count++) = sample;
    }
    mutex_unlock(&history->mutex);
    uv_timer_start(timer, on_timer, (uint64_t)(step_ms - clock_wall_us() / 1000 % step_ms + 5), 0);
}

MetricHistory *metric_history_new(void)
{
    MetricHistory *history = mem_alloc_zero(sizeof *history);

    mutex_init(&history->file_mutex);
    mutex_init(&history->mutex);
    return history;
}

int64_t metric_history_attach(MetricHistory *history, Server *server, Files *files)
{
    Str directory = settings_string(server->settings, SETTING_DATA_DIRECTORY);
    int64_t crashed_us = 0;

    mutex_lock(&history->file_mutex);
    history->files = files;
    if (!history->path && !history->is_stopped && directory.len && !str_is(directory, ":memory:")) {
        history->path = mem_printf("%s/" METRICS_FILE, directory.ptr);
        history->recent_path = mem_printf("%s/" RECENT_METRICS_FILE, directory.ptr);
        crashed_us = metric_history_load_locked(history);
        mutex_lock(&history->mutex);
        const MetricSample *last = newest_sample(history);
        atomic_store(&server->backup_s, (int64_t)last->values[METRIC_BACKUP_TIME]);
        atomic_store(&server->backup_done_s, (int64_t)last->values[METRIC_BACKUP_DONE_TIME]);
        mutex_unlock(&history->mutex);
    }
    mutex_unlock(&history->file_mutex);
    return crashed_us;
}

void metric_history_start(MetricHistory *history, Loop *loop)
{
    history->loop = loop;
    uv_timer_init(&loop->uv, &history->timer);
    history->timer.data = history;
    uv_timer_start(&history->timer, on_timer, 0, 0);
}

void metric_history_free(MetricHistory *history)
{
    for (size_t level = 0; level < LEVELS; level++) {
        for (size_t i = 0; i < COPIES_MAX; i++)
            strbuf_free(&history->copies[level][i].json);
    }
    mem_free(history->path);
    mem_free(history->recent_path);
    mutex_free(&history->file_mutex);
    mutex_free(&history->mutex);
    mem_free(history);
}

static void put_value(StrBuf *out, int id, const MetricSample *before, const MetricSample *now)
{
    double increase = MAX(now->values[id] - before->values[id], 0.0); /* reopening resets some */

    if (metric_infos[id].kind == METRIC_KIND_COUNTER)
        strbuf_printf(out, "%.6g", increase / (now->time_s - before->time_s));
    else
        strbuf_printf(out, "%.15g", now->values[id]);
}

/* Interpolates within the bucket, as Prometheus does. */
static void put_percentile(StrBuf *out, int percent, const MetricSample *before,
                           const MetricSample *now)
{
    double rank = 0;

    for (int i = 0; i < LATENCY_BUCKETS; i++)
        rank += (double)(now->latency[i] - before->latency[i]) * percent / 100;
    for (int i = 0; i < LATENCY_BUCKETS && rank > 0; i++) {
        double count = (double)(now->latency[i] - before->latency[i]);
        double high = (double)((int64_t)LATENCY_FIRST_NS << i) / 1e9, low = i ? high / 2 : 0;

        if (rank <= count) {
            strbuf_printf(out, "%.4g", low + (high - low) * rank / count);
            return;
        }
        rank -= count;
    }
    strbuf_append_c(out, "null");
}

static void put_time(StrBuf *out, int step_s, const MetricSample *before UNUSED,
                     const MetricSample *now)
{
    strbuf_printf(out, "%lld", (long long)interval_start(now, step_s));
}

typedef void (*PutPoint)(StrBuf *out, int arg, const MetricSample *before, const MetricSample *now);

static void put_series(StrBuf *out, Ring *ring, uint64_t first, const char *name, PutPoint put,
                       int arg)
{
    strbuf_printf(out, ",\"%s\":[", name);
    for (uint64_t at = first; at < ring->count; at++) {
        const MetricSample *before = sample_at(ring, at - 1), *now = sample_at(ring, at);
        double started_s = now->values[METRIC_START_TIME];
        MetricSample zeros;

        if (before->values[METRIC_START_TIME] != started_s) { /* a restart has reset the counters */
            zeros = (MetricSample){.time_s = MIN(started_s, now->time_s - 1)};
            before = &zeros;
        }
        if (at > first)
            strbuf_append_char(out, ',');
        put(out, arg, before, now);
    }
    strbuf_append_char(out, ']');
}

void metric_history_write(MetricHistory *history, int32_t seconds, StrBuf *out)
{
    Ring *ring = mem_alloc(sizeof *ring); /* a copy, so that formatting does not block the loop */
    size_t level = metric_history_level(seconds);

    mutex_lock(&history->mutex);
    *ring = history->rings[level];
    uint32_t node = history->node;
    mutex_unlock(&history->mutex);
    uint64_t points = (uint64_t)MIN(MAX(seconds / steps_s[level], 1), POINTS_MAX);
    uint64_t first = ring->count > points ? ring->count - points : 1;
    double oldest_s =
        (double)clock_wall_us() / 1e6 - (double)((int64_t)(points + 1) * steps_s[level]);
    while (first + 1 < ring->count && sample_at(ring, first)->time_s < oldest_s) /* it was down */
        first++;
    strbuf_printf(out, "{\"node\":%u", node);
    put_series(out, ring, first, "time", put_time, (int)steps_s[level]);
    put_series(out, ring, first, "p50_seconds", put_percentile, 50);
    put_series(out, ring, first, "p95_seconds", put_percentile, 95);
    put_series(out, ring, first, "p99_seconds", put_percentile, 99);
    for (int id = 0; id < METRICS_COUNT; id++)
        put_series(out, ring, first, metric_infos[id].name, put_value, id);
    strbuf_append_char(out, '}');
    mem_free(ring);
}
