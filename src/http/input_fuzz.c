// SPDX-License-Identifier: Apache-2.0
//
// Fuzzes what a client controls: an HTTP request that arrives in two pieces, then its token, its
// URL as a row route, and its body as a statement.
#include "http/api/row_request.h"
#include "http/query/fields.h"
#include "http/request.h"

#define BODY_BYTES_MAX 65536

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static void interpret(Ctx *ctx, const HttpRequest *request)
{
    Scope *scope = request->scope;
    RowRequest rows;
    JsonValue body;
    Fields fields;
    Query query;
    Token token;

    query_init(&query, scope, NULL, NULL);
    if (token_parse(ctx, scope, request->headers[HEADER_AUTHORIZATION], &token) != OK)
        error_clear(ctx);
    if (row_request_parse(ctx, scope, request->path, request->query, &rows) == OK &&
        fields_check_json(ctx, strbuf_str(&request->body), &body) == OK &&
        fields_read(ctx, scope, body, &fields) == OK &&
        fields_add_statement(ctx, &fields, &query) == OK)
        return;
    const Failure *failure = failure_of_error(scope, &ctx->error);
    error_clear(ctx);
    ASSERT(fields_check_json(ctx, str_from(failure->json), &body) == OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    HttpRequest *request = http_request_new();
    const char *text = (const char *)bytes;
    size_t half = count / 2;
    Ctx ctx;

    ctx_init(&ctx);
    ASSERT(http_request_parse(request, str_make(text, half), BODY_BYTES_MAX) <= half);
    if (!request->is_complete && !request->refusal)
        http_request_parse(request, str_make(text + half, count - half), BODY_BYTES_MAX);
    interpret(&ctx, request);
    http_request_free(request);
    ctx_free(&ctx);
    return 0;
}
