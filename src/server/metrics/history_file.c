// SPDX-License-Identifier: Apache-2.0
//
// The samples in a file: a CRC-32C of the rest, the version, the names of the metrics, and for each
// resolution its samples, oldest first. Values are matched by name, so another release can read it.
// Key rotation passes it over, because each save rewrites it. A second file of the same format has
// the samples that are newer; it is small, and is not synced. See history_int.h.
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/file.h"
#include "server/metrics/history_int.h"

#define FORMAT_VERSION   1
#define SAVE_INTERVAL_NS INT64_C(60000000000)

static void put_double(StrBuf *out, double value)
{
    strbuf_append(out, &value, sizeof value);
}

static double take_double(ByteReader *reader)
{
    uint64_t bits = bytes_take_u64(reader);
    double value;

    memcpy(&value, &bits, sizeof value);
    return value;
}

static void put_ring(StrBuf *out, Ring *ring, double after_s)
{
    uint64_t count = MIN(ring->count, (uint64_t)ARRAY_COUNT(ring->samples));

    while (count && sample_at(ring, ring->count - count)->time_s <= after_s)
        count--;
    bytes_put_u32(out, (uint32_t)count);
    for (uint64_t at = ring->count - count; at < ring->count; at++) {
        const MetricSample *sample = sample_at(ring, at);

        put_double(out, sample->time_s);
        for (int id = 0; id < METRICS_COUNT; id++)
            put_double(out, sample->values[id]);
        for (int i = 0; i < LATENCY_BUCKETS; i++)
            bytes_put_u64(out, (uint64_t)sample->latency[i]);
    }
}

/* Returns the time of the newest sample. */
static double put_file(StrBuf *out, MetricHistory *history, double after_s)
{
    bytes_put_u32(out, 0);
    bytes_put_u32(out, FORMAT_VERSION);
    bytes_put_u32(out, METRICS_COUNT);
    for (int id = 0; id < METRICS_COUNT; id++)
        bytes_put_str(out, str_from(metric_infos[id].name));
    mutex_lock(&history->mutex);
    for (size_t level = 0; level < LEVELS; level++)
        put_ring(out, &history->rings[level], after_s);
    double newest_s = newest_sample(history)->time_s;
    mutex_unlock(&history->mutex);
    uint32_t crc = crc32c(0, out->ptr + sizeof crc, out->len - sizeof crc);
    memcpy(out->ptr, &crc, sizeof crc);
    return newest_s;
}

/* REQUIRES(file_mutex) */
static Status save_all_locked(Ctx *ctx, MetricHistory *history)
{
    StrBuf bytes = {0};
    double newest_s = put_file(&bytes, history, 0);
    Status st = files_replace(ctx, history->files, history->path, strbuf_str(&bytes));

    if (st == OK)
        history->saved_s = newest_s;
    history->save_ns = clock_mono_ns() + SAVE_INTERVAL_NS;
    strbuf_free(&bytes);
    return st;
}

/* A failure passes in silence, since saving all samples reports it too. REQUIRES(file_mutex) */
static void save_recent_locked(MetricHistory *history)
{
    Files *files = history->files;
    char *draft = mem_printf("%s.new", history->recent_path);
    StrBuf bytes = {0};
    File *file = NULL;
    Ctx ctx = {0};

    (void)put_file(&bytes, history, history->saved_s);
    (void)files->ops->unlink(files, draft);
    Status st = file_open(&ctx, files, draft, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &file);
    if (st == OK)
        st = file_write(&ctx, file, bytes.ptr, bytes.len, 0);
    file_close(file);
    if (st != OK || files_rename(&ctx, files, draft, history->recent_path) != OK)
        (void)files->ops->unlink(files, draft);
    ctx_free(&ctx);
    strbuf_free(&bytes);
    mem_free(draft);
}

Status metric_history_save(Ctx *ctx, MetricHistory *history)
{
    Status st = OK;

    mutex_lock(&history->file_mutex);
    if (history->path && (history->is_stopped || clock_mono_ns() >= history->save_ns))
        st = save_all_locked(ctx, history);
    else if (history->path)
        save_recent_locked(history);
    mutex_unlock(&history->file_mutex);
    return st;
}

void metric_history_stop(MetricHistory *history)
{
    mutex_lock(&history->file_mutex);
    history->is_stopped = true;
    if (history->recent_path)
        (void)files_os()->ops->unlink(files_os(), history->recent_path);
    mutex_unlock(&history->file_mutex);
}

/* `ids`: of the file's metrics; METRICS_COUNT for one that this program lacks. */
static void take_ring(ByteReader *reader, const int *ids, uint32_t ids_count, Ring *ring)
{
    for (uint32_t left = bytes_take_count(reader, sizeof(double)); left && !reader->bad; left--) {
        MetricSample sample = {.time_s = take_double(reader)};

        for (uint32_t i = 0; i < ids_count; i++) {
            double value = take_double(reader);
            if (ids[i] < METRICS_COUNT)
                sample.values[ids[i]] = value;
        }
        for (int i = 0; i < LATENCY_BUCKETS; i++)
            sample.latency[i] = (int64_t)bytes_take_u64(reader);
        if (!reader->bad &&
            (ring->count == 0 || sample.time_s > sample_at(ring, ring->count - 1)->time_s))
            *sample_at(ring, ring->count++) = sample;
    }
}

static void take_file(Scope *scope, ByteReader *reader, MetricHistory *history)
{
    uint32_t crc = bytes_take_u32(reader);

    if (reader->bad || crc != crc32c(0, reader->rest.ptr, reader->rest.len) ||
        bytes_take_u32(reader) != FORMAT_VERSION)
        return;
    uint32_t count = bytes_take_count(reader, sizeof(uint32_t));
    int *ids = scope_new_array(scope, int, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        Str name = bytes_take_str(reader);
        while (ids[i] < METRICS_COUNT && !str_is(name, metric_infos[ids[i]].name))
            ids[i]++;
    }
    for (size_t level = 0; level < LEVELS; level++)
        take_ring(reader, ids, count, &history->rings[level]);
}

/* Returns the time of the newest sample that is known then. */
static double load_file(MetricHistory *history, const char *path)
{
    Scope *scope = scope_open(NULL, "saved metrics");
    ByteReader reader = {0};
    Ctx ctx = {0};
    bool is_read = files_read_all(&ctx, scope, history->files, path, &reader.rest) == OK;

    mutex_lock(&history->mutex);
    if (is_read)
        take_file(scope, &reader, history);
    double newest_s = newest_sample(history)->time_s;
    mutex_unlock(&history->mutex);
    ctx_free(&ctx);
    scope_close(scope);
    return newest_s;
}

int64_t metric_history_load_locked(MetricHistory *history)
{
    bool has_crashed = false;

    history->saved_s = load_file(history, history->path);
    history->save_ns = clock_mono_ns() + SAVE_INTERVAL_NS;
    (void)files_os()->ops->exists(files_os(), history->recent_path, &has_crashed);
    double newest_s = has_crashed ? load_file(history, history->recent_path) : 0;
    save_recent_locked(history);
    if (!has_crashed)
        return 0;
    return newest_s > 0 ? (int64_t)(newest_s * 1e6) : clock_wall_us();
}
