// SPDX-License-Identifier: Apache-2.0
//
// The decoders of fragment plans and batches on arbitrary bytes. Plans are not run: they come only
// from authenticated nodes, which are trusted to send well-typed ones.
#include "exec/fragment/fragment_int.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    ByteReader reader = {.rest = str_make((const char *)bytes, count)};
    Scope *scope = scope_open(NULL, "fuzz");
    Batch batch;
    Plan *plan;
    Ctx ctx;

    ctx_init(&ctx);
    Status st = bytes_take_u8(&reader) % 2 ? batch_decode(&ctx, scope, &reader, &batch)
                                           : fragment_decode_plan(&ctx, scope, &reader, &plan);
    ASSERT(st == ctx.error.status);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
