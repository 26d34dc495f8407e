// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as the contents of each record of an object store, in a valid envelope, so that the
// checksum hides no parser. Accepted roots, heads and images are safe to use.
#include "bucket/format/addition.h"
#include "bucket/format/block.h"
#include "bucket/format/envelope.h"
#include "bucket/format/head.h"
#include "bucket/format/image.h"
#include "bucket/format/root.h"
#include "bucket/format/usage.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static Str enveloped(StrBuf *out, EnvelopeKind kind, Str contents)
{
    strbuf_clear(out);
    size_t start = envelope_begin(out, kind);
    strbuf_append_str(out, contents);
    envelope_end(out, start);
    return strbuf_str(out);
}

static void use_head(Ctx *ctx, Scope *scope, Str bytes)
{
    Head *head = scope_new(scope, Head);
    StrBuf again = {0};

    if (head_decode(ctx, 1, bytes, head) != OK)
        return;
    (void)head_segment(head, head->next_segment - 1);
    (void)head_expire(head, INT64_MAX / 2);
    head_encode(&again, head);
    ASSERT(head_decode(ctx, 1, strbuf_str(&again), head) == OK);
    strbuf_free(&again);
}

static void use_additions(Ctx *ctx, Scope *scope, StrBuf *buffer, Str input)
{
    Head *head = scope_new(scope, Head);

    (void)additions_apply(ctx, "head", enveloped(buffer, ENVELOPE_ADDITION, input), head);
    (void)additions_apply(ctx, "head", input, head);
    ASSERT(head->tail_bytes <= sizeof head->tail);
}

static void use_sealed(Ctx *ctx, Scope *scope, StrBuf *buffer, Str input)
{
    Sealer sealer = {0};
    StrBuf records = {0};
    LogBlock block;
    Image image;

    if (image_decode(ctx, scope, &sealer, object_id_take(&(ByteReader){.rest = input}),
                     enveloped(buffer, ENVELOPE_IMAGE, input), &image) == OK) {
        for (uint32_t i = 0; i < image.files.count; i++)
            ASSERT(image.files.data[i].path[0] != '/' && !strstr(image.files.data[i].path, "../"));
    }
    Str rest = enveloped(buffer, ENVELOPE_BLOCK, input);
    if (log_block_take(ctx, "block", &rest, &block) == OK)
        (void)log_block_open(ctx, &sealer, "block", &block, &records);
    strbuf_free(&records);
    sealer_free(&sealer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str input = {(const char *)data, size};
    StrBuf buffer = {0};
    UsageRows usage = {0};
    ObjectIds ids = {0};
    uint32_t required_count;
    Ctx ctx = {0};
    Root root;

    if (root_decode(&ctx, scope, enveloped(&buffer, ENVELOPE_ROOT, input), &root) == OK) {
        for (uint32_t i = 0; i < root.branches.count; i++)
            ASSERT(branch_name_is_valid(str_from(root.branches.data[i].name)));
        root_prune(&root);
        for (uint32_t i = 0; i < root.holds.count; i++)
            ASSERT(root_has_group(&root, root.holds.data[i].group));
        if (root.loans.count)
            (void)root_end_loans(&root, root.loans.data[0].from);
    }
    use_head(&ctx, scope, enveloped(&buffer, ENVELOPE_HEAD, input));
    use_additions(&ctx, scope, &buffer, input);
    use_sealed(&ctx, scope, &buffer, input);
    if (names_decode(&ctx, scope, "names", enveloped(&buffer, ENVELOPE_NAMES, input), &ids,
                     &required_count) == OK)
        ASSERT(required_count <= ids.count);
    (void)usage_decode(&ctx, scope, "usage", enveloped(&buffer, ENVELOPE_USAGE, input), &usage);
    (void)tenant_origins_decode(&ctx, scope, "tenants", enveloped(&buffer, ENVELOPE_TENANTS, input),
                                &(TenantOrigins){0});
    (void)root_decode(&ctx, scope, input, &root);
    strbuf_free(&buffer);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
