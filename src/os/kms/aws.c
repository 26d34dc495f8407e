// SPDX-License-Identifier: Apache-2.0
//
// AWS KMS: awskms:KEY, where KEY is an id, an ARN or alias/NAME. Credentials come from the AWS_*
// environment variables only; no instance or container metadata is ever requested. See service.h.
#include "os/host.h"
#include "os/kms/service.h"

/* The option, the ARN's fourth field or the environment; NULL if none has it. */
static const char *find_region(const KeyUri *uri, const char *key)
{
    const char *region = key_uri_option(uri, "region");
    const char *service = strncmp(key, "arn:", 4) == 0 ? strstr(key, ":kms:") : NULL;

    if (!region && service)
        region = scope_strndup(uri->scope, service + 5, strcspn(service + 5, ":"));
    if (!region)
        region = host_variable("AWS_REGION");
    return region ? region : host_variable("AWS_DEFAULT_REGION");
}

static Status post(Ctx *ctx, const KeyUri *uri, bool encrypts, Str input, Str *out)
{
    Status st = OK;
    const char *key = str_to_c(uri->scope, uri->path), *region = find_region(uri, key);
    const char *endpoint = key_uri_option(uri, "endpoint");
    const char *token = host_variable("AWS_SESSION_TOKEN");
    StrBuf *body = key_service_buffer(uri), *header = key_service_buffer(uri);
    HttpCall call = {.headers = {"Content-Type: application/x-amz-json-1.1",
                                 encrypts ? "X-Amz-Target: TrentService.Encrypt"
                                          : "X-Amz-Target: TrentService.Decrypt"},
                     .aws_key_id = host_variable("AWS_ACCESS_KEY_ID"),
                     .aws_secret = host_variable("AWS_SECRET_ACCESS_KEY"),
                     .ca_file = host_variable("AWS_CA_BUNDLE")};
    Str encoded;

    if (!key_uri_is_word(key, ":/-_"))
        return key_uri_invalid(ctx, uri, "expected a key id, an ARN or alias/NAME");
    if (!region || !key_uri_is_word(region, "-"))
        return key_uri_invalid(ctx, uri, "it needs a region");
    if (!call.aws_key_id || !call.aws_secret)
        FAIL(ctx, E_CONFIG_FILE,
             "AWS KMS needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment");
    if (token) {
        strbuf_printf(header, "X-Amz-Security-Token: %s", token);
        call.headers[2] = strbuf_c(header);
    }
    call.aws_signature = scope_printf(uri->scope, "aws:amz:%s:kms", region);
    call.url =
        endpoint ? endpoint : scope_printf(uri->scope, "https://kms.%s.amazonaws.com/", region);
    strbuf_printf(body, "{\"KeyId\":\"%s\",\"EncryptionContext\":{\"application\":\"dbaspot\"},",
                  key);
    strbuf_append_c(body, encrypts ? "\"Plaintext\":" : "\"CiphertextBlob\":");
    key_service_append_base64(body, input);
    strbuf_append_char(body, '}');
    call.body = strbuf_str(body);
    TRY(key_service_post(ctx, uri, &call, encrypts ? "CiphertextBlob" : "Plaintext", &encoded));
    TRY(key_service_decode_base64(ctx, uri, encoded, out));
done:
    return st;
}

static Status encrypt_key(Ctx *ctx, const KeyUri *uri, Str plaintext, Str *out)
{
    return post(ctx, uri, true, plaintext, out);
}

static Status decrypt_key(Ctx *ctx, const KeyUri *uri, Str ciphertext, Str *out)
{
    return post(ctx, uri, false, ciphertext, out);
}

const KeyService aws_service = {"awskms", 2, " region endpoint ca-file ", encrypt_key, decrypt_key};
