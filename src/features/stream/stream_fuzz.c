// SPDX-License-Identifier: Apache-2.0
//
// Arbitrary bytes as a replication command with wal2json's options, and as an entry of the journal.
#include "features/stream/pgoutput.h"
#include "features/stream/stream_int.h"
#include "features/stream/wal2json_options.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static Status decode(Ctx *ctx, Scope *scope, const ChangeEntry *entry)
{
    Status st = OK;
    StrBuf *messages = scope_new(scope, StrBuf);
    AstSenderOption options[] = {{STR("proto_version"), STR("1")},
                                 {STR("publication_names"), STR("p,q")}};
    Output *output;

    strbuf_init_in(messages, scope);
    TRY(pgoutput_open(
        ctx, scope, NULL,
        &(AstSenderCommand){.options = options, .options_count = ARRAY_COUNT(options)}, messages,
        &output));
    TRY(pgoutput_entry(ctx, output, entry, TIMESTAMP_MAX, 0));
    pgoutput_commit(output);
done:
    return st;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str text = str_make((const char *)bytes, count);
    AstList statements = {0};
    ChangeEntry entry;
    Ctx ctx;

    ctx_init(&ctx);
    Status st = change_entry_decode(text, &entry)
                    ? decode(&ctx, scope, &entry)
                    : stream_parse_command(&ctx, scope, text, &statements);
    if (st == OK && statements.count) {
        const AstNode *command = ((const AstStatement *)statements.items[0])->body;
        st = json_options_read(&ctx, scope, (const AstSenderCommand *)command, &(JsonOptions){0});
    }
    ASSERT(st == ctx.error.status);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
