// SPDX-License-Identifier: Apache-2.0
//
// Arbitrary bytes as an Avro file, as table metadata, and as a deletion vector with a valid frame.
// Each reader must end, and give an error for what it refuses.
#include "base/bytes.h"
#include "base/crc32.h"
#include "foreign/iceberg/avro_input.h"
#include "foreign/iceberg/table.h"

#define VECTOR_ROWS (1u << 18)
#define RECORDS_MAX 100

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static void check(Ctx *ctx, Status st)
{
    ASSERT(st == ctx->error.status);
    error_clear(ctx);
}

static Status read_avro(Ctx *ctx, Scope *scope, Str text)
{
    const AvroDatum *record;
    AvroInput *input;
    Status st = avro_input_open(ctx, scope, text, &input);

    for (int i = 0; st == OK && i < RECORDS_MAX; i++) {
        st = avro_input_next(ctx, input, &record);
        if (record)
            avro_input_field(avro_input_field(record, "data_file"), "partition");
    }
    return st;
}

static Status read_vector(Ctx *ctx, Scope *scope, Str text)
{
    StrBuf *blob = scope_new(scope, StrBuf);

    strbuf_init_in(blob, scope);
    bytes_put_u32(blob, __builtin_bswap32((uint32_t)text.len));
    strbuf_append_str(blob, text);
    bytes_put_u32(blob, __builtin_bswap32(crc32_of(0, text.ptr, text.len)));
    return iceberg_read_vector(ctx, strbuf_str(blob), VECTOR_ROWS,
                               scope_new_array(scope, uint64_t, VECTOR_ROWS / 64));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str text = count ? str_make((const char *)bytes, count) : STR("");
    SnapshotChoice choice = {.has_time = count % 2, .time_ms = INT64_MAX};
    Ctx ctx;

    ctx_init(&ctx);
    scope_set_budget(scope, (size_t)64 << 20);
    check(&ctx, read_avro(&ctx, scope, text));
    check(&ctx, iceberg_read_metadata(&ctx, scope, text, choice, scope_new(scope, IcebergTable)));
    check(&ctx, read_vector(&ctx, scope, text));
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
