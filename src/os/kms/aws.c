// SPDX-License-Identifier: Apache-2.0
//
// AWS KMS: awskms:KEY, where KEY is an id, an ARN or alias/NAME. Requests are JSON, signed
// with the process's credentials. See service.h.
#include "os/aws/aws.h"
#include "os/host.h"
#include "os/kms/service.h"

typedef enum Operation { ENCRYPT, DECRYPT, DECRYPT_WITH_ANY_KEY } Operation;

/* The option, the ARN's fourth field or the environment; NULL if none has it. */
static const char *find_region(const KeyUri *uri, const char *key)
{
    const char *region = key_uri_option(uri, "region");
    const char *service = strncmp(key, "arn:", 4) == 0 ? strstr(key, ":kms:") : NULL;

    if (!region && service)
        region = scope_strndup(uri->scope, service + 5, strcspn(service + 5, ":"));
    return region ? region : aws_region(uri->scope);
}

static Status post(Ctx *ctx, const KeyUri *uri, Operation operation, Str input, Str *out)
{
    Status st = OK;
    const char *key = str_to_c(uri->scope, uri->path), *url = key_uri_option(uri, "endpoint");
    bool encrypts = operation == ENCRYPT;
    StrBuf *body = key_service_buffer(uri);
    AwsRequest request = {.call.headers = {"content-type: application/x-amz-json-1.1",
                                           encrypts ? "x-amz-target: TrentService.Encrypt"
                                                    : "x-amz-target: TrentService.Decrypt"},
                          .service = "kms",
                          .region = find_region(uri, key),
                          .attempts_max = KEY_SERVICE_ATTEMPTS_MAX};
    HttpClient *client;
    HttpReply reply;
    Str encoded = {0};

    if (!key_uri_is_word(key, ":/-_"))
        return key_uri_invalid(ctx, uri, "expected a key id, an ARN or alias/NAME");
    if (!request.region || !key_uri_is_word(request.region, "-"))
        return key_uri_invalid(ctx, uri, "it needs a region");
    url = url ? url : aws_configured_endpoint(uri->scope, "kms");
    request.call.url = url ? url : aws_endpoint(uri->scope, "kms", request.region);
    strbuf_append_char(body, '{');
    if (operation != DECRYPT_WITH_ANY_KEY)
        strbuf_printf(body, "\"KeyId\":\"%s\",", key);
    strbuf_append_c(body, "\"EncryptionContext\":{\"application\":\"dbaspot\"},");
    strbuf_append_c(body, encrypts ? "\"Plaintext\":" : "\"CiphertextBlob\":");
    key_service_append_base64(body, input);
    strbuf_append_char(body, '}');
    request.call.body = strbuf_str(body);
    TRY(key_service_prepare(ctx, uri, &request.call));
    TRY(http_open(ctx, uri->scope, &client));
    TRY(aws_send(ctx, client, &request, &reply));
    TRY(key_service_result(ctx, uri, &reply, aws_is_transient(&reply),
                           encrypts ? "CiphertextBlob" : "Plaintext", &encoded));
    TRY(key_service_decode_base64(ctx, uri, encoded, out));
done:
    return st;
}

static Status encrypt_key(Ctx *ctx, const KeyUri *uri, Str plaintext, Str *out)
{
    return post(ctx, uri, ENCRYPT, plaintext, out);
}

static Status decrypt_key(Ctx *ctx, const KeyUri *uri, Str ciphertext, Str *out)
{
    return post(ctx, uri, DECRYPT, ciphertext, out);
}

/* A key is rotated by hand by moving its alias. The ciphertext itself names the old key. */
static Status decrypt_former(Ctx *ctx, const KeyUri *uri, Str ciphertext, Str *out)
{
    return strstr(str_to_c(uri->scope, uri->path), "alias/")
               ? post(ctx, uri, DECRYPT_WITH_ANY_KEY, ciphertext, out)
               : STATUS_ENOUGH;
}

const KeyService aws_service = {"awskms",    2,           " region endpoint ca-file ",
                                encrypt_key, decrypt_key, decrypt_former};
