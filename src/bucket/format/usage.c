// SPDX-License-Identifier: Apache-2.0
//
// Tenants are numbers here, so the record of an encrypted database reveals no name.
// See usage.h.
#include "bucket/format/usage.h"

#define DAY_MAX   1000000
#define ROW_BYTES (2 * sizeof(uint32_t) + USED_FIELDS_COUNT * sizeof(uint64_t))

void usage_encode(StrBuf *out, const UsageRows *rows)
{
    size_t start = envelope_begin(out, ENVELOPE_USAGE);

    bytes_put_u32(out, rows->count);
    for (uint32_t i = 0; i < rows->count; i++) {
        bytes_put_u32(out, rows->data[i].tenant);
        bytes_put_u32(out, (uint32_t)rows->data[i].day);
        for (UsageField field = 0; field < USED_FIELDS_COUNT; field++)
            bytes_put_u64(out, (uint64_t)rows->data[i].values[field]);
    }
    bytes_put_u64(out, rows->count ? (uint64_t)rows->data[0].measured_us : 0);
    envelope_end(out, start);
}

Status usage_decode(Ctx *ctx, Scope *scope, const char *name, Str bytes, UsageRows *out)
{
    Status st = OK;
    uint32_t first = out->count;
    ByteReader reader;

    TRY(envelope_open(ctx, ENVELOPE_USAGE, name, &bytes, &reader));
    for (uint32_t left = bytes_take_count(&reader, ROW_BYTES); left > 0; left--) {
        UsageRow row = {.tenant = bytes_take_u32(&reader)};

        row.day = (int32_t)bytes_take_u32(&reader);
        for (UsageField field = 0; field < USED_FIELDS_COUNT; field++)
            row.values[field] = (int64_t)bytes_take_u64(&reader);
        reader.bad |= row.day < 0 || row.day > DAY_MAX;
        array_push(scope, out, row);
    }
    int64_t measured_us = reader.rest.len ? (int64_t)bytes_take_u64(&reader) : 0;
    for (uint32_t i = first; i < out->count; i++)
        out->data[i].measured_us = measured_us;
    TRY(envelope_close(ctx, name, &reader));
done:
    return st;
}

void tenant_origins_encode(StrBuf *out, const TenantOrigins *origins)
{
    size_t start = envelope_begin(out, ENVELOPE_TENANTS);

    bytes_put_u32(out, origins->count);
    for (uint32_t i = 0; i < origins->count; i++) {
        bytes_put_u32(out, origins->data[i].tenant);
        bytes_put_u32(out, origins->data[i].origin);
    }
    envelope_end(out, start);
}

Status tenant_origins_decode(Ctx *ctx, Scope *scope, const char *name, Str bytes,
                             TenantOrigins *out)
{
    Status st = OK;
    ByteReader reader;

    TRY(envelope_open(ctx, ENVELOPE_TENANTS, name, &bytes, &reader));
    for (uint32_t left = bytes_take_count(&reader, 2 * sizeof(uint32_t)); left > 0; left--) {
        TenantOrigin entry = {.tenant = bytes_take_u32(&reader)};

        entry.origin = bytes_take_u32(&reader);
        array_push(scope, out, entry);
    }
    TRY(envelope_close(ctx, name, &reader));
done:
    return st;
}
