// SPDX-License-Identifier: Apache-2.0
//
// Credentials from the host: the agent of an ECS task or an EKS pod, and EC2's instance metadata.
// See aws_int.h.
#include "os/aws/aws_int.h"

#include "os/host.h"
#include "os/web/url.h"

#define ECS_HOST       "169.254.170.2"
#define INSTANCE_URL   "http://169.254.169.254"
#define INSTANCE_URL_6 "http://[fd00:ec2::254]"
#define ROLES_PATH     "/latest/meta-data/iam/security-credentials/"
/* Outside EC2 nothing answers, and the user waits for each of these before the error. */
#define TOKEN_SECONDS  1
#define TOKEN_ATTEMPTS 2
#define PROBE_SECONDS  2
#define ANSWER_SECONDS 5
#define ATTEMPTS_MAX   3

static const AwsCredentials no_signer;
/* Then this is an instance, and silence is an outage. */
static _Atomic bool has_instance_answered;

static AwsRequest request_to(const char *url)
{
    return (AwsRequest){
        .call = {.method = "GET", .url = url, .timeout_seconds = ANSWER_SECONDS, .is_secret = true},
        .attempts_max = ATTEMPTS_MAX,
        .credentials = &no_signer};
}

static Status add_token(Ctx *ctx, Scope *scope, HttpCall *call, const char *name, const char *token)
{
    if (strpbrk(token, "\r\n"))
        return error_raise(ctx, E_CONFIG_FILE, "the token for %s contains a line break", call->url);
    http_call_add_header(call, scope_printf(scope, "%s: %s", name, token));
    return OK;
}

bool aws_is_container_url(const char *url)
{
    Scope *scope = scope_open(NULL, "URL");
    WebUrl parts = web_url_split(scope, url);
    Str host = str_from(parts.host);
    bool is_agent = strcmp(parts.scheme, "http") == 0 && !parts.has_user &&
                    (str_is(host, ECS_HOST) || str_is(host, "169.254.170.23") ||
                     str_is(host, "[fd00:ec2::23]"));

    scope_close(scope);
    return is_agent || web_url_is_private(url);
}

Status aws_container_fetch(Ctx *ctx, Scope *scope, AwsCredentials *out)
{
    Status st = OK;
    const char *path = host_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    const char *url = path ? scope_printf(scope, "http://" ECS_HOST "%s", path)
                           : host_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI");
    const char *token = host_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
    const char *token_file = host_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    AwsRequest request = request_to(url);
    Str reply = {0};

    if (!url)
        return OK;
    if (!aws_is_container_url(url))
        FAIL(ctx, E_CONFIG_FILE,
             "the address of container credentials must be https://, or http:// on loopback or at "
             "the agent of ECS or EKS");
    if (token_file)
        TRY(aws_read_token(ctx, scope, token_file, &token));
    if (token)
        TRY(add_token(ctx, scope, &request.call, "Authorization", token));
    TRY(aws_source_ask(ctx, scope, &request, &reply));
    TRY(aws_credentials_parse(ctx, scope, url, reply, out));
done:
    return st;
}

static bool variable_is(const char *name, const char *value)
{
    return str_equal_nocase(str_from(host_variable(name)), str_from(value));
}

static const char *instance_url(Scope *scope, const char *path)
{
    Str base = str_from(host_variable("AWS_EC2_METADATA_SERVICE_ENDPOINT"));

    if (base.len == 0)
        base = variable_is("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "ipv6") ? STR(INSTANCE_URL_6)
                                                                             : STR(INSTANCE_URL);
    base.len -= base.ptr[base.len - 1] == '/';
    return scope_printf(scope, "%.*s%s", (int)base.len, base.ptr, path);
}

/* Version 2 of the protocol, with a session token. A service that lacks it is asked without. So is
   one whose reply does not arrive, as in a container beyond the instance's hop limit. *is_usable:
   `request` can be sent. */
static Status open_session(Ctx *ctx, Scope *scope, AwsRequest *request, bool *is_usable)
{
    Status st = OK;
    AwsRequest session = request_to(instance_url(scope, "/latest/api/token"));
    HttpReply reply = {.has_timed_out = true};
    HttpClient *client;

    session.call.method = "PUT";
    session.call.timeout_seconds = TOKEN_SECONDS;
    http_call_add_header(&session.call, "x-aws-ec2-metadata-token-ttl-seconds: 300");
    TRY(http_open(ctx, scope, &client));
    for (int attempt = 0; reply.has_timed_out && attempt < TOKEN_ATTEMPTS; attempt++)
        TRY(aws_send(ctx, client, &session, &reply));
    *is_usable = true;
    if (reply.status == 200)
        return add_token(ctx, scope, &request->call, "x-aws-ec2-metadata-token",
                         str_to_c(scope, str_trim(reply.body)));
    *is_usable = !variable_is("AWS_EC2_METADATA_V1_DISABLED", "true") &&
                 (!reply.failure || reply.has_timed_out);
    if (*is_usable && reply.failure) {
        AwsRequest probe = *request;

        probe.call.timeout_seconds = PROBE_SECONDS;
        TRY(aws_send(ctx, client, &probe, &reply));
        *is_usable = reply.status == 200;
    }
    if (!*is_usable && has_instance_answered)
        FAIL(ctx, E_IO, "could not get AWS credentials from %s: %s", session.call.url,
             reply.failure ? reply.failure : "it gives no token");
done:
    return st;
}

Status aws_instance_fetch(Ctx *ctx, Scope *scope, AwsCredentials *out)
{
    Status st = OK;
    AwsRequest request = request_to(instance_url(scope, ROLES_PATH));
    bool is_usable = false;
    Str text = {0};

    if (!variable_is("AWS_EC2_METADATA_DISABLED", "true"))
        TRY(open_session(ctx, scope, &request, &is_usable));
    if (!is_usable)
        return OK;
    st = aws_source_ask(ctx, scope, &request, &text);
    if (st == E_CONFIG_FILE) { /* the instance has no role, or belongs to another cloud */
        error_clear(ctx);
        return OK;
    }
    TRY(st);
    text = str_trim(str_make(text.ptr, strcspn(text.ptr, "\n")));
    request.call.url = scope_printf(scope, "%s%.*s", request.call.url, (int)text.len, text.ptr);
    TRY(aws_source_ask(ctx, scope, &request, &text));
    TRY(aws_credentials_parse(ctx, scope, request.call.url, text, out));
    out->may_be_overdue = true;
    has_instance_answered = true;
done:
    return st;
}
