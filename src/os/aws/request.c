// SPDX-License-Identifier: Apache-2.0
//
// Each attempt is signed anew, with the credentials and the time of that moment. The error's code
// decides on another attempt, since AWS gives many transient errors the status 400. See aws.h.
#include "os/aws/aws_int.h"

#include "os/clock.h"
#include "os/host.h"
#include "os/web/json.h"
#include "os/web/xml.h"

/* Those that come with a status which http_is_transient does not cover. */
static const char *const transient_codes[] = {
    "BadDigest",
    "ConditionalRequestConflict",
    "DependencyTimeoutException",
    "IDPCommunicationError",
    "IncompleteBody",
    "InternalError",
    "KMS.ThrottlingException",
    "KMSInternalException",
    "KeyUnavailableException",
    "LimitExceededException",
    "OperationAborted",
    "PriorRequestNotComplete",
    "RequestLimitExceeded",
    "RequestThrottled",
    "RequestThrottledException",
    "RequestTimeout",
    "RequestTimeoutException",
    "ServiceUnavailable",
    "SlowDown",
    "ThrottledException",
    "Throttling",
    "ThrottlingException",
    "TooManyRequestsException",
    "XAmzContentSHA256Mismatch",
    NULL,
};

static const char *const credential_codes[] = {
    "ExpiredToken",
    "ExpiredTokenException",
    "InvalidAccessKeyId",
    "InvalidClientTokenId",
    "InvalidSignatureException",
    "InvalidToken",
    "SignatureDoesNotMatch",
    "TokenRefreshRequired",
    "UnrecognizedClientException",
    NULL,
};

/* A JSON code may have a namespace and '#' before it. */
static bool has_code(const HttpReply *reply, const char *const *codes)
{
    Scope *scope = scope_open(NULL, "AWS error");
    Str code = web_xml_element(scope, reply->body, "Code");
    StrBuf type = {0};

    if (code.len == 0 && web_json_string(reply->body, "__type", &type)) {
        const char *mark = strrchr(strbuf_c(&type), '#');
        code = mark ? str_from(mark + 1) : strbuf_str(&type);
    }
    while (*codes && !str_is(code, *codes))
        codes++;
    strbuf_free(&type);
    scope_close(scope);
    return *codes != NULL;
}

bool aws_is_transient(const HttpReply *reply)
{
    return http_is_transient(reply) || (reply->status >= 400 && has_code(reply, transient_codes));
}

/* A long operation, such as completing an upload, gets its status before it can fail. Only a GET
   returns a user's bytes, which may look like an error. */
static bool wants_retry(const HttpCall *call, const HttpReply *reply)
{
    if (reply->status == 200 && strcmp(call->method, "GET") != 0)
        return has_code(reply, transient_codes);
    if (reply->has_timed_out && call->timeout_seconds) /* the caller wants an answer soon */
        return false;
    return aws_is_transient(reply);
}

static bool are_equal(const AwsCredentials *a, const AwsCredentials *b)
{
    return strcmp(a->key_id, b->key_id) == 0 && strcmp(a->secret, b->secret) == 0 &&
           str_equal(str_from(a->token), str_from(b->token));
}

static Status send_once(Ctx *ctx, Scope *scope, HttpClient *client, const AwsRequest *request,
                        HttpReply *out)
{
    Status st = OK;
    HttpCall call = request->call;

    if (!call.ca_file)
        call.ca_file = host_variable("AWS_CA_BUNDLE");
    if (request->credentials->key_id)
        TRY(aws_sign(ctx, scope, request, clock_wall_us() / 1000000, &call));
    TRY(http_send(ctx, client, &call, out));
done:
    return st;
}

Status aws_send(Ctx *ctx, HttpClient *client, const AwsRequest *request, HttpReply *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "AWS request");
    AwsRequest current = *request;
    AwsCredentials used, renewed;
    bool is_own = request->credentials == NULL;

    if (is_own)
        current.credentials = &used;
    for (int attempt = 1;; attempt++) {
        if (is_own)
            TRY(aws_credentials(ctx, scope, NULL, &used));
        TRY(send_once(ctx, scope, client, &current, out));
        if (attempt >= request->attempts_max)
            break;
        if (is_own && out->status / 100 == 4 && has_code(out, credential_codes)) {
            TRY(aws_credentials(ctx, scope, &used, &renewed));
            if (are_equal(&used, &renewed))
                break;
        } else if (wants_retry(&request->call, out)) {
            TRY(http_back_off(ctx, attempt));
        } else {
            break;
        }
    }
done:
    scope_close(scope);
    return st;
}

bool aws_is_region(Str text)
{
    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];

        if (!(c >= 'a' && c <= 'z') && !(c >= '0' && c <= '9') && c != '-')
            return false;
    }
    return text.len > 0;
}

const char *aws_endpoint(Scope *scope, const char *service, const char *region)
{
    static const struct {
        const char *prefix, *domain;
    } partitions[] = {{"cn-", "amazonaws.com.cn"},    {"eusc-", "amazonaws.eu"},
                      {"us-iso-", "c2s.ic.gov"},      {"us-isob-", "sc2s.sgov.gov"},
                      {"us-isof-", "csp.hci.ic.gov"}, {"eu-isoe-", "cloud.adc-e.uk"}};
    const char *domain = "amazonaws.com";

    for (size_t i = 0; i < ARRAY_COUNT(partitions); i++) {
        if (strncmp(region, partitions[i].prefix, strlen(partitions[i].prefix)) == 0)
            domain = partitions[i].domain;
    }
    return scope_printf(scope, "https://%s.%s.%s", service, region, domain);
}
