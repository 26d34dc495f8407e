// SPDX-License-Identifier: Apache-2.0
//
// A login opens a session with the password, so it passes every check that a wire client's does.
// A logout records the token's id with its role, which replicates like any DDL. A browser
// signs in with an identity provider by itself, and only learns here how. See api.h.
#include "http/api/api.h"
#include "http/auth/jwt.h"
#include "http/auth/provider.h"

static void put_token(ApiCall *call)
{
    if (call->query.failure == NULL)
        strbuf_printf(api_replace_output(call), "{\"token\":\"%s\",\"expires_at\":%lld}\n",
                      call->query.access.token.ptr, (long long)call->query.lease.until_s);
}

Status api_login(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    Access *access = &call->query.access;
    Fields fields;

    TRY(api_read_body(ctx, call, WITH(USER) | WITH(PASSWORD), WITH(DATABASE), &fields));
    access->user = fields.text[FIELD_USER];
    access->password = fields.text[FIELD_PASSWORD];
    if (access->password.len > PASSWORD_BYTES_MAX)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "a password has at most %d bytes", PASSWORD_BYTES_MAX);
    if (access->database.len == 0)
        access->database = STR("postgres");
    call->finish = put_token;
    api_run(call);
done:
    return st;
}

static void put_nothing(ApiCall *call)
{
    strbuf_append_c(api_replace_output(call), "{}\n");
}

Status api_logout(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    Query *query = &call->query;
    Token token;

    if (jwt_is_one(query->access.token))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "a provider's token is valid until it expires");
    TRY(token_parse(ctx, query->scope, query->access.token, &token));
    query->is_script = true; /* the role's defaults may make it read-only, or another role */
    query_add(query, str_from(scope_printf(
                         query->scope,
                         "BEGIN READ WRITE; SET LOCAL ROLE NONE; ALTER ROLE SESSION_USER "
                         "SET dbaspot.revoke_token = '%.*s'; COMMIT",
                         (int)token.id.len, token.id.ptr)));
    call->finish = put_nothing;
    api_run(call);
done:
    return st;
}

static bool offers_sign_in(const HttpLoop *loop)
{
    return settings_string(loop->config->settings, SETTING_OIDC_ISSUER).len &&
           settings_string(loop->config->settings, SETTING_OIDC_CLIENT_ID).len;
}

static void put_setting(StrBuf *out, const HttpLoop *loop, const char *member, SettingId id)
{
    strbuf_printf(out, "\"%s\":", member);
    json_append_string(out, settings_string(loop->config->settings, id));
    strbuf_append_char(out, ',');
}

Status api_describe_sign_in(Ctx *ctx, ApiCall *call)
{
    const HttpLoop *loop = call->connection->loop;
    StrBuf *out = api_replace_output(call);
    ProviderEndpoints endpoints;

    strbuf_append_char(out, '{');
    if (offers_sign_in(loop)) {
        if (!provider_endpoints(loop, call->query.scope, &endpoints))
            return error_raise(ctx, E_CANNOT_CONNECT_NOW,
                               "oidc_issuer has not answered, or its endpoints lack HTTPS");
        put_setting(out, loop, "client_id", SETTING_OIDC_CLIENT_ID);
        put_setting(out, loop, "scope", SETTING_OIDC_SCOPES);
        put_setting(out, loop, "audience", SETTING_OIDC_AUDIENCE);
        strbuf_append_c(out, "\"provider\":");
        strbuf_append_str(out, endpoints.discovery);
    }
    strbuf_append_c(out, "}\n");
    http_respond(call->connection, 200, MEDIA_JSON, NULL, strbuf_str(out));
    return OK;
}

const char *api_sign_in_origin(const ApiCall *call)
{
    const HttpLoop *loop = call->connection->loop;
    ProviderEndpoints endpoints;

    if (!offers_sign_in(loop) || !provider_endpoints(loop, call->query.scope, &endpoints))
        return "";
    return str_to_c(call->query.scope, endpoints.token_origin);
}
