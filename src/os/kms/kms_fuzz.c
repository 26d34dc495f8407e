// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as a master key URI and as a wrapped key. Only the parsers
// run: no file is opened and no request is made.
#include "os/kms/kms.h"
#include "os/kms/service.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str input = {(const char *)data, size};
    Ctx ctx = {0};
    KeyUri uri;

    if (key_uri_parse(&ctx, scope, input, &uri) == OK &&
        key_uri_add_options(&ctx, &uri, uri.path, ';') == OK)
        ASSERT(uri.options_count <= KEY_URI_OPTIONS_MAX);
    ASSERT(!kms_needs_service(input) || size > KEY_WRAPPED_BYTES);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
