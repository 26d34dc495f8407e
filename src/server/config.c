// SPDX-License-Identifier: Apache-2.0
//
// Reads the file of rules and the certificates; see config.h.
// The contract, and which thread may call, stands in the header.
#include "server/config.h"

#include "base/hash.h"
#include "base/memory.h"
#include "os/file.h"

/* The file that is named, or pg_hba.conf in the data directory if it exists; else none. */
static Status find_hba(Ctx *ctx, Scope *scope, const Settings *settings, const char **out)
{
    Status st = OK;
    Str path = settings_string(settings, SETTING_HBA_FILE);
    Str dir = settings_string(settings, SETTING_DATA_DIRECTORY);
    bool exists = false;

    *out = NULL;
    if (path.len) {
        *out = str_to_c(scope, path);
        return OK;
    }
    const char *usual = scope_printf(scope, "%.*s/pg_hba.conf", (int)dir.len, dir.ptr);
    TRY(files_exists(ctx, files_os(), usual, &exists));
    if (exists)
        *out = usual;
done:
    return st;
}

static Status use_rules(Ctx *ctx, Config *config, Str text)
{
    Hba *hba = NULL;
    Status st = hba_parse(ctx, config->scope, text, &hba);

    config->hba = hba;
    config->hba_text = text;
    return st;
}

static Status load_hba(Ctx *ctx, Config *config)
{
    Status st = OK;
    const char *path;
    Str text;

    TRY(find_hba(ctx, config->scope, config->settings, &path));
    if (path == NULL)
        return OK;
    TRY(files_read_all(ctx, config->scope, files_os(), path, &text));
    TRY(use_rules(ctx, config, text));
    if (!hba_admits_anybody(config->hba)) {
        st = error_raise(ctx, E_CONFIG_FILE, "the authentication rules in \"%s\" admit nobody",
                         path);
        error_hint(ctx, "The first matching rule applies. Add one that admits a client, or remove "
                        "the file.");
    }
done:
    return st;
}

uint64_t config_digest_certificates(const Settings *settings)
{
    static const SettingId files[] = {SETTING_SSL_CERT_FILE,     SETTING_SSL_KEY_FILE,
                                      SETTING_SSL_CA_FILE,       SETTING_SSL_CRL_FILE,
                                      SETTING_CLUSTER_CERT_FILE, SETTING_CLUSTER_KEY_FILE,
                                      SETTING_CLUSTER_CA_FILE,   SETTING_CLUSTER_CRL_FILE};
    Scope *scope = scope_open(NULL, "certificates");
    uint64_t digest = 0;
    Ctx ctx;

    ctx_init(&ctx);
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        Str path = settings_string(settings, files[i]), content;

        if (path.len && files_read_all(&ctx, scope, files_os(), path.ptr, &content) == OK)
            digest = hash_combine(digest, hash_str(content));
        error_clear(&ctx); /* loading reports a file that cannot be read */
    }
    ctx_free(&ctx);
    scope_close(scope);
    return digest;
}

static Status load_tls(Ctx *ctx, Config *config)
{
    const Settings *settings = config->settings;
    Str cert = settings_string(settings, SETTING_SSL_CERT_FILE);
    Str key = settings_string(settings, SETTING_SSL_KEY_FILE);
    Str authorities = settings_string(settings, SETTING_SSL_CA_FILE);
    Str revocations = settings_string(settings, SETTING_SSL_CRL_FILE);
    bool is_mutual = settings_bool(settings, SETTING_SSL_MUTUAL);

    if (is_mutual && authorities.len == 0)
        return error_raise(ctx, E_CONFIG_FILE, "ssl_mutual needs ssl_ca_file");
    if (revocations.len && authorities.len == 0)
        return error_raise(ctx, E_CONFIG_FILE, "ssl_crl_file needs ssl_ca_file");
    if (is_mutual && settings_string(settings, SETTING_HTTP_LISTEN).len &&
        settings_int(settings, SETTING_HTTP_TLS) != 0)
        return error_raise(ctx, E_CONFIG_FILE, "ssl_mutual cannot be combined with http_tls = off");
    if (cert.len == 0 && key.len == 0 && authorities.len == 0)
        return OK;
    if (cert.len == 0 || key.len == 0)
        return error_raise(ctx, E_CONFIG_FILE,
                           "TLS needs both ssl_cert_file and ssl_key_file: %s is missing",
                           cert.len ? "ssl_key_file" : "ssl_cert_file");
    TlsOptions options = {
        .cert_file = cert.ptr,
        .key_file = key.ptr,
        .ca_file = authorities.len ? authorities.ptr : NULL,
        .crl_file = revocations.len ? revocations.ptr : NULL,
        .allow_1_2 = !is_mutual && settings_int(settings, SETTING_SSL_MIN_PROTOCOL_VERSION) == 0,
        .requires_peer = is_mutual,
    };
    return tls_context_new(ctx, &options, &config->tls);
}

static Config *new_config(const Settings *settings)
{
    Config *config = mem_alloc_zero(sizeof *config);

    atomic_init(&config->refs, 1);
    config->scope = scope_open(NULL, "server config");
    config->settings = settings_copy(settings);
    config->authentication_ms = settings_int(settings, SETTING_AUTHENTICATION_TIMEOUT);
    config->tracks_metrics = settings_bool(settings, SETTING_TRACK_METRICS);
    config->certificates_digest = config_digest_certificates(settings);
    return config;
}

Status config_renew_certificates(Ctx *ctx, const Config *old, Config **out)
{
    Status st = OK;
    Config *config = new_config(old->settings);

    if (old->hba)
        TRY(use_rules(ctx, config, str_copy(config->scope, old->hba_text)));
    TRY(load_tls(ctx, config));
    *out = config;
done:
    if (st != OK)
        config_unref(config);
    return st;
}

Status config_load(Ctx *ctx, const Settings *settings, Config **out)
{
    Status st = OK;
    Config *config = new_config(settings);

    TRY(load_hba(ctx, config));
    TRY(load_tls(ctx, config));
    *out = config;
done:
    if (st != OK)
        config_unref(config);
    return st;
}

Config *config_ref(Config *config)
{
    atomic_fetch_add(&config->refs, 1);
    return config;
}

void config_unref(Config *config)
{
    if (config == NULL || atomic_fetch_sub(&config->refs, 1) != 1)
        return;
    tls_context_unref(config->tls);
    settings_free(config->settings);
    scope_close(config->scope);
    mem_free(config);
}
