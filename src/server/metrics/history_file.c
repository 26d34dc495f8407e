// SPDX-License-Identifier: Apache-2.0
//
// The samples in a file: a CRC-32C of the rest, the version, the names of the metrics, and for each
// resolution its samples, oldest first. Values are matched by name, so another release can read it.
// Key rotation passes it over, because each save rewrites it. See history_int.h.
#include "base/bytes.h"
#include "base/crc32c.h"
#include "os/file.h"
#include "server/metrics/history_int.h"

#define FORMAT_VERSION 1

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

static void put_ring(StrBuf *out, Ring *ring)
{
    uint64_t count = MIN(ring->count, (uint64_t)ARRAY_COUNT(ring->samples));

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

Status metric_history_save(Ctx *ctx, MetricHistory *history)
{
    StrBuf file = {0};

    if (history->path == NULL)
        return OK;
    bytes_put_u32(&file, 0);
    bytes_put_u32(&file, FORMAT_VERSION);
    bytes_put_u32(&file, METRICS_COUNT);
    for (int id = 0; id < METRICS_COUNT; id++)
        bytes_put_str(&file, str_from(metric_infos[id].name));
    mutex_lock(&history->mutex);
    for (size_t level = 0; level < LEVELS; level++)
        put_ring(&file, &history->rings[level]);
    mutex_unlock(&history->mutex);
    uint32_t crc = crc32c(0, file.ptr + sizeof crc, file.len - sizeof crc);
    memcpy(file.ptr, &crc, sizeof crc);
    Status st = files_replace(ctx, history->files, history->path, strbuf_str(&file));
    strbuf_free(&file);
    return st;
}

/* `ids`: of the file's metrics; METRICS_COUNT for one that this program lacks. */
static void take_ring(ByteReader *reader, const int *ids, uint32_t ids_count, Ring *ring)
{
    ring->count = 0;
    for (uint32_t left = bytes_take_count(reader, sizeof(double)); left && !reader->bad; left--) {
        MetricSample sample = {.time_s = take_double(reader)};

        for (uint32_t i = 0; i < ids_count; i++) {
            double value = take_double(reader);
            if (ids[i] < METRICS_COUNT)
                sample.values[ids[i]] = value;
        }
        for (int i = 0; i < LATENCY_BUCKETS; i++)
            sample.latency[i] = (int64_t)bytes_take_u64(reader);
        if (!reader->bad)
            *sample_at(ring, ring->count++) = sample;
    }
}

static bool take_file(Scope *scope, ByteReader *reader, MetricHistory *history)
{
    uint32_t crc = bytes_take_u32(reader);

    if (reader->bad || crc != crc32c(0, reader->rest.ptr, reader->rest.len) ||
        bytes_take_u32(reader) != FORMAT_VERSION)
        return false;
    uint32_t count = bytes_take_count(reader, sizeof(uint32_t));
    int *ids = scope_new_array(scope, int, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        Str name = bytes_take_str(reader);
        while (ids[i] < METRICS_COUNT && !str_is(name, metric_infos[ids[i]].name))
            ids[i]++;
    }
    for (size_t level = 0; level < LEVELS; level++)
        take_ring(reader, ids, count, &history->rings[level]);
    return true;
}

bool metric_history_load(MetricHistory *history)
{
    Scope *scope = scope_open(NULL, "saved metrics");
    ByteReader reader = {0};
    Ctx ctx;

    ctx_init(&ctx);
    bool is_loaded =
        files_read_all(&ctx, scope, history->files, history->path, &reader.rest) == OK &&
        take_file(scope, &reader, history);
    ctx_free(&ctx);
    scope_close(scope);
    return is_loaded;
}
