// SPDX-License-Identifier: Apache-2.0
//
// Vault's transit engine: vault:https://HOST:PORT/MOUNT/KEY. The token is read for each request, so
// an agent can renew it. Vault encrypts with the key's newest version and names that version in the
// ciphertext. See service.h.
#include "os/host.h"
#include "os/kms/service.h"
#include "os/web/json.h"
#include "os/web/url.h"

static Status make_url(Ctx *ctx, const KeyUri *uri, const char *action, const char **out)
{
    WebUrl url = web_url_split(uri->scope, str_to_c(uri->scope, uri->path));
    const char *mount = url.path, *key = strrchr(mount, '/');

    if (url.has_user)
        return key_uri_invalid(ctx, uri, "it must not hold credentials");
    if (!key || key <= mount + 1 || !key[1] || !key_uri_is_word(mount, "/-_."))
        return key_uri_invalid(ctx, uri, "expected vault:https://HOST:PORT/MOUNT/KEY");
    *out = scope_printf(uri->scope, "%s/v1%.*s/%s%s", url.origin, (int)(key - mount), mount, action,
                        key);
    return OK;
}

/* Vault answers 412 while a standby has not caught up. */
static bool is_transient(const HttpReply *reply)
{
    return http_is_transient(reply) || reply->status == 412;
}

/* A standby that cannot forward a request redirects it to the active node. The token goes along, so
   the new address must be as well protected as the first. */
static bool may_follow(Scope *scope, const char *from, const char *to)
{
    return web_url_is_private(to) && (strcmp(web_url_split(scope, to).scheme, "https") == 0 ||
                                      strcmp(web_url_split(scope, from).scheme, "http") == 0);
}

static Status send_call(Ctx *ctx, const KeyUri *uri, const HttpCall *call, HttpReply *out)
{
    Status st = OK;
    HttpClient *client;

    TRY(http_open(ctx, uri->scope, &client));
    for (int attempt = 1;; attempt++) {
        HttpCall redirected = *call;

        TRY(http_send(ctx, client, call, out));
        redirected.url = scope_strdup(uri->scope, http_reply_header(client, "Location"));
        if ((out->status == 307 || out->status == 308) &&
            may_follow(uri->scope, call->url, redirected.url))
            TRY(http_send(ctx, client, &redirected, out));
        if (!is_transient(out) || out->has_timed_out || attempt == KEY_SERVICE_ATTEMPTS_MAX)
            break;
        TRY(http_back_off(ctx, attempt));
    }
done:
    return st;
}

static Status post(Ctx *ctx, const KeyUri *uri, const char *action, Str body, const char *field,
                   Str *out)
{
    Status st = OK;
    const char *token = host_variable("VAULT_TOKEN");
    const char *token_file = key_uri_option(uri, "token-file");
    const char *namespace = key_uri_option(uri, "namespace");
    StrBuf *header = key_service_buffer(uri);
    HttpCall call = {.body = body, .ca_file = host_variable("VAULT_CACERT")};
    HttpReply reply;

    TRY(http_require_library(ctx));
    TRY(web_json_require_library(ctx));
    TRY(make_url(ctx, uri, action, &call.url));
    if (token_file)
        TRY(key_service_read_secret(ctx, uri, token_file, &token));
    if (!token || strpbrk(token, "\r\n"))
        FAIL(ctx, E_CONFIG_FILE, "master key \"%s\" needs the option token-file, or VAULT_TOKEN",
             uri->text);
    strbuf_printf(header, "X-Vault-Token: %s", token);
    call.headers[0] = "Content-Type: application/json";
    call.headers[1] = strbuf_c(header);
    if (namespace)
        call.headers[2] = scope_printf(uri->scope, "X-Vault-Namespace: %s", namespace);
    TRY(key_service_prepare(ctx, uri, &call));
    TRY(send_call(ctx, uri, &call, &reply));
    TRY(key_service_result(ctx, uri, &reply, is_transient(&reply), field, out));
done:
    return st;
}

static Status encrypt_key(Ctx *ctx, const KeyUri *uri, Str plaintext, Str *out)
{
    StrBuf *body = key_service_buffer(uri);

    strbuf_append_c(body, "{\"plaintext\":");
    key_service_append_base64(body, plaintext);
    strbuf_append_char(body, '}');
    return post(ctx, uri, "encrypt", strbuf_str(body), "data.ciphertext", out);
}

static Status decrypt_key(Ctx *ctx, const KeyUri *uri, Str ciphertext, Str *out)
{
    Status st = OK;
    const char *text = str_to_c(uri->scope, ciphertext);
    Str encoded;

    if (!key_uri_is_word(text, ":+/="))
        FAIL(ctx, E_CONFIG_FILE, "the wrapped key is not a ciphertext of Vault");
    TRY(post(ctx, uri, "decrypt",
             str_from(scope_printf(uri->scope, "{\"ciphertext\":\"%s\"}", text)), "data.plaintext",
             &encoded));
    TRY(key_service_decode_base64(ctx, uri, encoded, out));
done:
    return st;
}

const KeyService vault_service = {
    "vault",     1,           " token-file namespace ca-file cert-file key-file ",
    encrypt_key, decrypt_key, NULL};
