// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as AWS's two files, and as the answer of a source of credentials. Only the parsers run.
#include "os/aws/aws_int.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str input = str_copy(scope, str_make((const char *)data, size));
    AwsCredentials credentials;
    Ctx ctx = {0};

    for (int is_config = 0; is_config < 2; is_config++) {
        const char *value = aws_profile_find(scope, input, is_config, "a", "b");
        ASSERT(!value || !strchr(value, '\n'));
    }
    (void)aws_profile_find_endpoint(scope, input, "a", "b");
    if (size && aws_credentials_parse(&ctx, scope, "fuzz", input, &credentials) == OK)
        ASSERT(*credentials.key_id && *credentials.secret && credentials.expiry_s >= 0);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
