// SPDX-License-Identifier: Apache-2.0
//
// The sources of credentials, in the order of AWS's SDKs: keys in the environment, a web identity,
// a profile, the container's agent, instance metadata. Files are read again at each call. See
// aws_int.h.
#include "os/aws/aws_int.h"

#include "os/file.h"
#include "os/host.h"
#include "os/subprocess.h"
#include "os/web/url.h"
#include "os/web/xml.h"

#include <ctype.h>

#define STS_SECONDS        10
#define STS_ATTEMPTS_MAX   4
#define PROCESS_SECONDS    60
#define PROFILES_DEPTH_MAX 8

typedef struct Profiles {
    Scope *scope;
    Str credentials, config; /* the files' texts */
} Profiles;

typedef struct Role {
    const char *arn, *session_name, *external_id, *duration_seconds;
    const char *token_file; /* of a web identity */
} Role;

typedef Status (*Source)(Ctx *ctx, Scope *scope, AwsCredentials *out);

const char *aws_source_identity(Scope *scope)
{
    static const char *const names[] = {"AWS_ACCESS_KEY_ID",
                                        "AWS_SECRET_ACCESS_KEY",
                                        "AWS_SESSION_TOKEN",
                                        "AWS_ROLE_ARN",
                                        "AWS_WEB_IDENTITY_TOKEN_FILE",
                                        "AWS_PROFILE",
                                        "AWS_SHARED_CREDENTIALS_FILE",
                                        "AWS_CONFIG_FILE",
                                        "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
                                        "AWS_CONTAINER_CREDENTIALS_FULL_URI",
                                        "AWS_EC2_METADATA_SERVICE_ENDPOINT"};
    StrBuf all = {0};

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const char *value = host_variable(names[i]);

        strbuf_printf(&all, "%s\n", value ? value : "");
    }
    const char *identity = str_to_c(scope, strbuf_str(&all));
    strbuf_free(&all);
    return identity;
}

Status aws_read_token(Ctx *ctx, Scope *scope, const char *path, const char **out)
{
    Ctx reading = {0};
    Str text = STR("");
    Status st = files_read_all(&reading, scope, files_os(), path, &text);

    /* Not the file's own status: a store's caller would take that for a missing object. */
    if (st != OK)
        st = error_raise(ctx, E_CONFIG_FILE, "could not read the token for AWS credentials: %s",
                         reading.error.message);
    ctx_free(&reading);
    *out = str_to_c(scope, str_trim(text));
    return st;
}

Status aws_source_ask(Ctx *ctx, Scope *scope, const AwsRequest *request, Str *out)
{
    Status st = OK;
    HttpClient *client;
    HttpReply reply;

    TRY(http_open(ctx, scope, &client));
    TRY(aws_send(ctx, client, request, &reply));
    if (reply.failure)
        FAIL(ctx, E_IO, "could not get AWS credentials from %s: %s", request->call.url,
             reply.failure);
    *out = reply.body;
    if (reply.status == 200)
        goto done;
    Str code = web_xml_element(scope, reply.body, "Code");
    Str message = web_xml_element(scope, reply.body, "Message");
    st = error_raise(ctx, aws_is_transient(&reply) ? E_IO : E_CONFIG_FILE,
                     "could not get AWS credentials from %s: HTTP %ld %.*s", request->call.url,
                     reply.status, (int)code.len, code.ptr);
    if (message.len)
        error_detail(ctx, "%.*s", (int)message.len, message.ptr);
done:
    return st;
}

/* --- roles ----------------------------------------------------------------------------------- */

static void append_parameter(StrBuf *form, const char *name, const char *value)
{
    if (!value)
        return;
    strbuf_printf(form, "&%s=", name);
    web_append_encoded(form, str_from(value), false);
}

/* `signer` has no key for a web identity, whose token is its proof. */
static Status assume_role(Ctx *ctx, Scope *scope, const Role *role, const AwsCredentials *signer,
                          AwsCredentials *out)
{
    Status st = OK;
    const char *region = aws_region(scope), *url = aws_configured_endpoint(scope, "sts");
    const char *token = NULL;
    StrBuf form = {0};
    Str reply = {0};

    region = region ? region : "us-east-1";
    if (role->token_file)
        TRY(aws_read_token(ctx, scope, role->token_file, &token));
    strbuf_printf(&form, "Action=AssumeRole%s&Version=2011-06-15", token ? "WithWebIdentity" : "");
    append_parameter(&form, "RoleArn", role->arn);
    append_parameter(&form, "RoleSessionName", role->session_name ? role->session_name : "dbaspot");
    append_parameter(&form, "DurationSeconds", role->duration_seconds);
    append_parameter(&form, "ExternalId", token ? NULL : role->external_id);
    append_parameter(&form, "WebIdentityToken", token);
    AwsRequest request = {.call = {.method = "POST",
                                   .url = url ? url : aws_endpoint(scope, "sts", region),
                                   .headers = {"content-type: application/x-www-form-urlencoded"},
                                   .body = strbuf_str(&form),
                                   .timeout_seconds = STS_SECONDS,
                                   .is_secret = true},
                          .service = "sts",
                          .region = region,
                          .attempts_max = STS_ATTEMPTS_MAX,
                          .credentials = signer};
    TRY(aws_source_ask(ctx, scope, &request, &reply));
    TRY(aws_credentials_parse(ctx, scope, request.call.url, reply, out));
done:
    strbuf_free(&form);
    return st;
}

/* --- the environment ------------------------------------------------------------------------- */

static Status from_keys(Ctx *ctx, Scope *scope UNUSED, AwsCredentials *out)
{
    *out = (AwsCredentials){.key_id = host_variable("AWS_ACCESS_KEY_ID"),
                            .secret = host_variable("AWS_SECRET_ACCESS_KEY"),
                            .token = host_variable("AWS_SESSION_TOKEN")};
    if (!out->key_id != !out->secret)
        return error_raise(ctx, E_CONFIG_FILE,
                           "access to AWS needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY "
                           "together, but only one is set");
    return OK;
}

static Status from_web_identity(Ctx *ctx, Scope *scope, AwsCredentials *out)
{
    Role role = {.arn = host_variable("AWS_ROLE_ARN"),
                 .session_name = host_variable("AWS_ROLE_SESSION_NAME"),
                 .token_file = host_variable("AWS_WEB_IDENTITY_TOKEN_FILE")};

    if (!role.token_file)
        return OK;
    if (!role.arn)
        return error_raise(ctx, E_CONFIG_FILE, "AWS_WEB_IDENTITY_TOKEN_FILE needs AWS_ROLE_ARN");
    return assume_role(ctx, scope, &role, &(AwsCredentials){0}, out);
}

/* --- profiles -------------------------------------------------------------------------------- */

/* A missing file is empty. So is one in a home directory that the process may not enter. */
static Status read_file(Ctx *ctx, Scope *scope, const char *variable, const char *name, Str *out)
{
    const char *given = host_variable(variable), *home = host_variable("HOME");
    const char *path = given ? given : scope_printf(scope, "~/.aws/%s", name);

    *out = STR("");
    if (strncmp(path, "~/", 2) == 0 && !home)
        return OK;
    if (strncmp(path, "~/", 2) == 0)
        path = scope_printf(scope, "%s%s", home, path + 1);
    Status st = files_read_all(ctx, scope, files_os(), path, out);
    if (st == OK || (given && st != E_UNDEFINED_FILE))
        return st;
    error_clear(ctx);
    *out = STR("");
    return OK;
}

static Status read_profiles(Ctx *ctx, Scope *scope, Profiles *out)
{
    Status st =
        read_file(ctx, scope, "AWS_SHARED_CREDENTIALS_FILE", "credentials", &out->credentials);

    out->scope = scope;
    return st == OK ? read_file(ctx, scope, "AWS_CONFIG_FILE", "config", &out->config) : st;
}

static const char *setting(const Profiles *files, const char *profile, const char *name)
{
    const char *value = aws_profile_find(files->scope, files->credentials, false, profile, name);

    return value ? value : aws_profile_find(files->scope, files->config, true, profile, name);
}

static const char *chosen_profile(void)
{
    const char *name = host_variable("AWS_PROFILE");

    return name ? name : "default";
}

static Status from_own_settings(Ctx *ctx, const Profiles *files, const char *profile,
                                AwsCredentials *out)
{
    Status st = OK;
    const char *command = setting(files, profile, "credential_process");
    const char *name =
        scope_printf(files->scope, "the credential_process of profile \"%s\"", profile);
    Str output;

    *out = (AwsCredentials){.key_id = setting(files, profile, "aws_access_key_id"),
                            .secret = setting(files, profile, "aws_secret_access_key"),
                            .token = setting(files, profile, "aws_session_token")};
    if (!out->key_id != !out->secret)
        FAIL(ctx, E_CONFIG_FILE, "AWS profile \"%s\" has only one of its two keys", profile);
    if (out->key_id)
        return OK;
    if (command) {
        TRY(subprocess_run(ctx, files->scope, name, command, PROCESS_SECONDS, &output));
        TRY(aws_credentials_parse(ctx, files->scope, name, output, out));
    } else if (setting(files, profile, "sso_session") || setting(files, profile, "sso_start_url")) {
        st = error_raise(ctx, E_CONFIG_FILE,
                         "AWS profile \"%s\" uses single sign-on, which is not supported", profile);
        error_hint(ctx,
                   "Use another profile with credential_process = aws configure "
                   "export-credentials --profile %s.",
                   profile);
    }
done:
    return st;
}

static Source named_source(const char *name)
{
    static const struct {
        const char *name;
        Source fetch;
    } sources[] = {{"Environment", from_keys},
                   {"EcsContainer", aws_container_fetch},
                   {"Ec2InstanceMetadata", aws_instance_fetch}};

    for (size_t i = 0; name && i < ARRAY_COUNT(sources); i++) {
        if (strcmp(name, sources[i].name) == 0)
            return sources[i].fetch;
    }
    return NULL;
}

/* `depth`: how many profiles have led to this one through source_profile. */
static Status from_named_profile(Ctx *ctx, const Profiles *files, const char *profile, int depth,
                                 AwsCredentials *out)
{
    Status st = OK;
    Role role = {.arn = setting(files, profile, "role_arn"),
                 .session_name = setting(files, profile, "role_session_name"),
                 .external_id = setting(files, profile, "external_id"),
                 .duration_seconds = setting(files, profile, "duration_seconds"),
                 .token_file = setting(files, profile, "web_identity_token_file")};
    const char *parent = setting(files, profile, "source_profile");
    Source source = named_source(setting(files, profile, "credential_source"));
    AwsCredentials signer = {0};

    if (!role.arn || (depth > 0 && setting(files, profile, "aws_access_key_id")))
        return from_own_settings(ctx, files, profile, out);
    if (depth == PROFILES_DEPTH_MAX)
        FAIL(ctx, E_CONFIG_FILE, "the source_profile of AWS profile \"%s\" forms a cycle", profile);
    if (parent && !role.token_file)
        TRY(from_named_profile(ctx, files, parent, depth + 1, &signer));
    else if (source && !role.token_file)
        TRY(source(ctx, files->scope, &signer));
    if (!signer.key_id && !role.token_file)
        FAIL(ctx, E_CONFIG_FILE, "AWS profile \"%s\" has no credentials to assume its role with",
             profile);
    TRY(assume_role(ctx, files->scope, &role, &signer, out));
done:
    return st;
}

static Status from_profile(Ctx *ctx, Scope *scope, AwsCredentials *out)
{
    Status st = OK;
    Profiles files;

    TRY(read_profiles(ctx, scope, &files));
    TRY(from_named_profile(ctx, &files, chosen_profile(), 0, out));
    if (!out->key_id && host_variable("AWS_PROFILE") &&
        !setting(&files, chosen_profile(), "region"))
        FAIL(ctx, E_CONFIG_FILE, "AWS profile \"%s\" is missing or has no credentials",
             chosen_profile());
done:
    return st;
}

/* Keys in the environment have always been used without any profile. */
const char *aws_region(Scope *scope)
{
    const char *region = host_variable("AWS_REGION");
    Profiles files;
    Ctx ignored = {0};

    region = region ? region : host_variable("AWS_DEFAULT_REGION");
    if (!region && !host_variable("AWS_ACCESS_KEY_ID") &&
        read_profiles(&ignored, scope, &files) == OK)
        region = setting(&files, chosen_profile(), "region");
    ctx_free(&ignored);
    return region;
}

static const char *find_endpoint(const Profiles *files, const char *service)
{
    char *variable = scope_printf(files->scope, "AWS_ENDPOINT_URL_%s", service);
    const char *ignores = host_variable("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS");
    const char *profile = chosen_profile(), *services = setting(files, profile, "services");

    if (!ignores)
        ignores = setting(files, profile, "ignore_configured_endpoint_urls");
    if (str_equal_nocase(str_from(ignores), STR("true")))
        return NULL;
    for (char *at = variable; *at; at++)
        *at = (char)toupper((unsigned char)*at);
    const char *url = host_variable(variable);
    if (!url)
        url = host_variable("AWS_ENDPOINT_URL");
    if (!url && services)
        url = aws_profile_find_endpoint(files->scope, files->config, services, service);
    return url ? url : setting(files, profile, "endpoint_url");
}

const char *aws_configured_endpoint(Scope *scope, const char *service)
{
    Profiles files = {.credentials = STR(""), .config = STR("")};
    Ctx ignored = {0};

    if (read_profiles(&ignored, scope, &files) != OK)
        error_clear(&ignored); /* looking for credentials reports it */
    ctx_free(&ignored);
    Str url = str_from(find_endpoint(&files, service));
    return url.len ? scope_strndup(scope, url.ptr, url.len - (url.ptr[url.len - 1] == '/')) : NULL;
}

Status aws_source_fetch(Ctx *ctx, Scope *scope, AwsCredentials *out)
{
    static const Source sources[] = {from_keys, from_web_identity, from_profile,
                                     aws_container_fetch, aws_instance_fetch};
    Status st = OK;

    for (size_t i = 0; i < ARRAY_COUNT(sources); i++) {
        *out = (AwsCredentials){0};
        TRY(sources[i](ctx, scope, out)); /* AWS-1 */
        if (out->key_id)
            return OK;
    }
    FAIL(ctx, E_CONFIG_FILE,
         "access to AWS needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment, "
         "a profile or a role");
done:
    return st;
}
