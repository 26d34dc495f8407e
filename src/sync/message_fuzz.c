// SPDX-License-Identifier: Apache-2.0
//
// Arbitrary bytes as a message, and as two records. Whatever decodes must merge to a record that
// absorbs both.
#include "sync/message.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static Status merge(Ctx *ctx, Scope *scope, Str bytes)
{
    Status st = OK;
    ByteReader reader = {.rest = bytes};
    SyncRecord a, b;

    TRY(sync_record_decode(ctx, scope, bytes_take(&reader, bytes_take_u8(&reader)), &a));
    TRY(sync_record_decode(ctx, scope, reader.rest, &b));
    SyncRecord once = sync_record_merge(scope, &a, &b), twice = sync_record_merge(scope, &once, &b);
    ASSERT(str_equal(sync_record_encode(scope, &once), sync_record_encode(scope, &twice)));
    twice = sync_record_write(scope, &once, sync_record_visible(scope, &a, true),
                              (SyncRules){.by_column = true, .fill = FILL_IF_ONLY_UNSET});
    Status written = sync_record_decode(ctx, scope, sync_record_encode(scope, &twice), &a);
    ASSERT(written == OK);
done:
    return st;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str input = str_make((const char *)bytes, count);
    SyncMessage message;
    Ctx ctx;

    ctx_init(&ctx);
    Status st = count && *bytes == 1 ? sync_message_decode(&ctx, scope, input, &message)
                                     : merge(&ctx, scope, input);
    ASSERT(st == ctx.error.status);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
