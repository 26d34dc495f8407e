// SPDX-License-Identifier: Apache-2.0
//
// Reads the discovery document and then the key set that it names. A fetch is due periodically,
// when the issuer changes, and when a token names an unknown key, but at most once a second, since
// anybody can send such a token. After a failure the last keys stay in use. See provider.h.
#include "http/auth/provider.h"

#include "base/memory.h"
#include "http/query/fields.h"
#include "http/text.h"
#include "os/web/http.h"

#include <ctype.h>

#define PAUSE_MS           1000
#define RETRY_MS           10000
#define TIMEOUT_S          5
#define DOCUMENT_BYTES_MAX ((size_t)1 << 20)

struct Provider {
    Server *server;
    Thread thread;          /* of the last fetch */
    char *issuer, *ca_file; /* that it was started with */
    int64_t started_ms;
    _Atomic uint64_t started, finished; /* counts of fetches */
    _Atomic bool is_wanted, has_failed, is_stopping;
    RwLock lock;  /* guards the rest */
    Scope *scope; /* of the keys; NULL: there are none */
    Str keys_issuer;
    JwtKeys *keys;
    ProviderEndpoints endpoints; /* empty: browsers cannot sign in */
};

Provider *provider_new(Server *server)
{
    Provider *provider = mem_alloc_zero(sizeof *provider);

    provider->server = server;
    rwlock_init(&provider->lock);
    return provider;
}

// --- fetching -----------------------------------------------------------------------------------

/* Whoever can change the keys in transit can sign in as anybody. */
static bool is_protected(Str url)
{
    if (http_skip(&url, "https://"))
        return true;
    if (!http_skip(&url, "http://"))
        return false;
    Str host = http_split(&url, '/');
    int64_t port;
    return (http_skip(&host, "127.0.0.1") || http_skip(&host, "localhost") ||
            http_skip(&host, "[::1]")) &&
           (host.len == 0 || (http_skip(&host, ":") && http_parse_count(host, &port)));
}

static Status get(Ctx *ctx, const Provider *provider, HttpClient *client, const char *url, Str *out)
{
    Status st = OK;
    HttpCall call = {.method = "GET",
                     .url = url,
                     .timeout_seconds = TIMEOUT_S,
                     .is_secret = true,
                     .ca_file = provider->ca_file[0] ? provider->ca_file : NULL};
    HttpReply reply;

    if (!is_protected(str_from(url)))
        FAIL(ctx, E_CONFIG_FILE, "\"%s\" is neither HTTPS nor on loopback", url);
    TRY(http_send(ctx, client, &call, &reply));
    if (reply.failure)
        FAIL(ctx, E_IO, "%s: %s", url, reply.failure);
    if (reply.status != 200 || reply.body.len > DOCUMENT_BYTES_MAX)
        FAIL(ctx, E_IO, "%s: status %ld with %zu bytes", url, reply.status, reply.body.len);
    *out = reply.body;
done:
    return st;
}

/* Empty unless the URL is protected, and its host and port have only the usual characters. */
static Str origin_of(Str url)
{
    Str rest = url;

    if (!is_protected(url) || (!http_skip(&rest, "https://") && !http_skip(&rest, "http://")))
        return STR("");
    Str host = http_split(&rest, '/');
    for (size_t i = 0; i < host.len; i++) {
        if (!isalnum((unsigned char)host.ptr[i]) && (!host.ptr[i] || !strchr(".-:[]", host.ptr[i])))
            return STR("");
    }
    return str_make(url.ptr, (size_t)(host.ptr - url.ptr) + host.len);
}

static ProviderEndpoints read_endpoints(Scope *scope, JsonValue document)
{
    Str token_origin = origin_of(jwt_string(scope, document, "token_endpoint"));

    if (!token_origin.len || !origin_of(jwt_string(scope, document, "authorization_endpoint")).len)
        return (ProviderEndpoints){0};
    return (ProviderEndpoints){str_copy(scope, document.bytes), token_origin};
}

static Status read_keys(Ctx *ctx, const Provider *provider, Scope *scope, JwtKeys **out,
                        ProviderEndpoints *endpoints)
{
    Status st = OK;
    Scope *work = scope_open(scope, "discovery");
    const char *issuer = provider->issuer;
    const char *url = scope_printf(work, "%s%s.well-known/openid-configuration", issuer,
                                   issuer[strlen(issuer) - 1] == '/' ? "" : "/");
    HttpClient *client;
    JsonValue document;
    Str text;

    TRY(http_open(ctx, work, &client));
    TRY(get(ctx, provider, client, url, &text));
    TRY(fields_check_json(ctx, text, &document));
    if (!str_is(jwt_string(work, document, "issuer"), issuer))
        FAIL(ctx, E_CONFIG_FILE, "%s names another issuer", url);
    *endpoints = read_endpoints(scope, document);
    TRY(get(ctx, provider, client, jwt_string(work, document, "jwks_uri").ptr, &text));
    TRY(jwt_read_keys(ctx, scope, text, out));
done:
    scope_close(work);
    return st;
}

static void fetch(void *arg)
{
    Provider *provider = arg;
    Scope *scope = scope_open(NULL, "provider's keys");
    JwtKeys *keys = NULL;
    ProviderEndpoints endpoints = {0};
    Ctx ctx;

    ctx_init(&ctx);
    ctx.cancel = &provider->is_stopping;
    bool has_failed = read_keys(&ctx, provider, scope, &keys, &endpoints) != OK;
    if (!has_failed) {
        rwlock_lock_write(&provider->lock);
        Scope *old = provider->scope;
        provider->scope = scope;
        provider->keys_issuer = str_copy(scope, str_from(provider->issuer));
        provider->keys = keys;
        provider->endpoints = endpoints;
        rwlock_unlock(&provider->lock);
        scope = old;
    } else if (!atomic_load(&provider->has_failed) && !atomic_load(&provider->is_stopping)) {
        server_say(provider->server, LOG_LEVEL_LOG, "could not fetch the keys of oidc_issuer: %s",
                   ctx.error.message);
    }
    if (scope)
        scope_close(scope);
    ctx_free(&ctx);
    atomic_store(&provider->has_failed, has_failed);
    atomic_fetch_add(&provider->finished, 1);
}

static void replace_text(char **text, Str value)
{
    mem_free(*text);
    *text = mem_printf("%.*s", (int)value.len, value.ptr);
}

void provider_tick(HttpLoop *loop)
{
    Provider *provider = loop->http->provider;
    Str issuer = settings_string(loop->config->settings, SETTING_OIDC_ISSUER);
    int64_t age_ms = http_now_ms(loop) - provider->started_ms;
    int64_t due_ms = http_setting(loop, SETTING_OIDC_KEYS_REFRESH);
    Ctx ctx;

    if (issuer.len == 0 || atomic_load(&provider->is_stopping) ||
        atomic_load(&provider->started) != atomic_load(&provider->finished))
        return;
    bool is_new = provider->issuer == NULL || !str_is(issuer, provider->issuer);
    if (atomic_load(&provider->is_wanted))
        due_ms = PAUSE_MS;
    else if (atomic_load(&provider->has_failed))
        due_ms = MIN(due_ms, RETRY_MS);
    if (!is_new && age_ms < due_ms)
        return;
    thread_join(&provider->thread);
    provider->thread = (Thread){0};
    if (is_new)
        atomic_store(&provider->has_failed, false);
    replace_text(&provider->issuer, issuer);
    replace_text(&provider->ca_file, settings_string(loop->config->settings, SETTING_OIDC_CA_FILE));
    provider->started_ms = http_now_ms(loop);
    /* In this order, a request for the next fetch is never forgotten. */
    atomic_store(&provider->is_wanted, false);
    atomic_fetch_add(&provider->started, 1);
    ctx_init(&ctx);
    if (thread_start(&ctx, &provider->thread, "oidc", fetch, provider) != OK)
        atomic_fetch_add(&provider->finished, 1);
    ctx_free(&ctx);
}

void provider_stop(Provider *provider)
{
    atomic_store(&provider->is_stopping, true);
    thread_join(&provider->thread);
    provider->thread = (Thread){0};
}

void provider_free(Provider *provider)
{
    provider_stop(provider);
    if (provider->scope)
        scope_close(provider->scope);
    rwlock_free(&provider->lock);
    mem_free(provider->issuer);
    mem_free(provider->ca_file);
    mem_free(provider);
}

// --- checking -----------------------------------------------------------------------------------

/* REQUIRES(provider->lock). NULL unless they are those of the present issuer. */
static const JwtKeys *keys_locked(const HttpLoop *loop)
{
    const Provider *provider = loop->http->provider;
    Str issuer = settings_string(loop->config->settings, SETTING_OIDC_ISSUER);

    return provider->keys && str_equal(provider->keys_issuer, issuer) ? provider->keys : NULL;
}

uint64_t provider_request_key(const HttpLoop *loop, const Jwt *jwt)
{
    Provider *provider = loop->http->provider;

    rwlock_lock_read(&provider->lock);
    bool is_known = keys_locked(loop) && jwt_has_key(keys_locked(loop), jwt);
    rwlock_unlock(&provider->lock);
    if (is_known)
        return 0;
    uint64_t next = atomic_load(&provider->started) + 1;
    atomic_store(&provider->is_wanted, true);
    return next;
}

bool provider_has_fetched(const HttpLoop *loop, uint64_t fetch)
{
    const Provider *provider = loop->http->provider;

    return atomic_load(&provider->finished) >= fetch || loop->base->stopping ||
           settings_string(loop->config->settings, SETTING_OIDC_ISSUER).len == 0;
}

Status provider_check_signature(Ctx *ctx, const HttpLoop *loop, const Jwt *jwt)
{
    Status st = OK;
    Provider *provider = loop->http->provider;

    rwlock_lock_read(&provider->lock);
    if (keys_locked(loop) == NULL)
        FAIL(ctx, E_CANNOT_CONNECT_NOW,
             "the keys of oidc_issuer could not be fetched; the server's log has the reason");
    if (!jwt_is_signed(keys_locked(loop), jwt))
        FAIL(ctx, E_INVALID_PASSWORD, "the token is not signed with a key of oidc_issuer");
done:
    rwlock_unlock(&provider->lock);
    return st;
}

bool provider_endpoints(const HttpLoop *loop, Scope *scope, ProviderEndpoints *out)
{
    Provider *provider = loop->http->provider;

    rwlock_lock_read(&provider->lock);
    bool are_known = keys_locked(loop) && provider->endpoints.discovery.len;
    if (are_known)
        *out = (ProviderEndpoints){str_copy(scope, provider->endpoints.discovery),
                                   str_copy(scope, provider->endpoints.token_origin)};
    rwlock_unlock(&provider->lock);
    return are_known;
}
