// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot gateway`: its options, and a check of those that it passes on to its servers, so that a
// mistake shows now rather than at the first wake.
#include "cli/cli.h"
#include "cli/workload/flags.h"
#include "gateway/gateway.h"
#include "os/host.h"
#include "os/tls.h"
#include "server/log.h"

#include <signal.h>
#include <stdio.h>

static const char usage[] =
    "Usage: dbaspot gateway --object-store URL --data DIR [OPTION ...] [-- SERVER-SETTING ...]\n"
    "       dbaspot gateway --object-store URL --launcher COMMAND [OPTION ...]\n\n"
    "Accepts PostgreSQL clients for all branches in URL. It starts a branch's server when a "
    "client\n"
    "connects, and that server exits when it is idle. A client chooses its branch with the option\n"
    "\"-c branch=NAME\", or under TLS with the host name NAME.DOMAIN.\n\n"
    "  --object-store URL      A directory or s3://bucket/prefix. [$DBASPOT_OBJECT_STORE]\n"
    "  --data DIR              Start servers on this machine, with their directories below DIR.\n"
    "  --launcher COMMAND      Instead run \"COMMAND NAME\", which starts one with "
    "--behind-gateway.\n"
    "  --listen ADDR:PORT      [127.0.0.1:5432]\n"
    "  --branch NAME           The branch of clients that name none. [the only one]\n"
    "  --domain DOMAIN         [localhost]\n"
    "  --tls                   Require TLS; implied by a certificate, also the servers'.\n"
    "  --tls-cert FILE         With --tls-key FILE, for its errors to TLS clients. [the servers']\n"
    "  --allow-plaintext       With TLS, also accept other clients if they name their branch.\n"
    "  --suspend-after TIME    How long a server that it starts stays idle. [5min]\n"
    "  --wake-timeout TIME     How long a client waits for its server. [60s]\n"
    "  --look-interval TIME    How often it looks for sleeping branches with work to do. [1min]\n"
    "  --max-connections N     [1000]\n"
    "  --max-servers N         Of those that it starts itself. [64]\n"
    "  --wakes-per-second N    On average; twice as many may come at once. [10]\n"
    "  --max-readers N         Read-only nodes that a branch gets as its load grows. [0]\n"
    "  --min-readers N         Those that it has whenever it has read-only clients. [0]\n"
    "  --quiet-after TIME      How long the load must be low before a reader is drained. [1min]\n";

static _Atomic bool is_stopped;
static Log *gateway_log;

static void stop(int number UNUSED)
{
    is_stopped = true;
}

static void write_line(void *arg UNUSED, Str line)
{
    fwrite(line.ptr, 1, line.len, stderr);
    fflush(stderr);
}

static void say(const char *message)
{
    log_write(gateway_log, &(LogRecord){.level = LOG_LEVEL_LOG, .message = message});
}

static Status parse_time(Ctx *ctx, const char *flag, const char *text, int64_t *ms)
{
    return setting_parse_int(
        ctx, &(SettingInfo){.name = flag, .unit = SETTING_UNIT_MS, .low = 1, .high = INT32_MAX},
        str_from(text), ms);
}

static Status parse(Ctx *ctx, Scope *scope, char **arguments, GatewayOptions *out)
{
    Status st = OK;
    const char *wake_timeout = "60s", *look_interval = "1min", *quiet_after = "1min";
    const Flag flags[] = {
        {"--object-store", .text = &out->object_store},
        {"--data", .text = &out->dir},
        {"--launcher", .text = &out->launcher},
        {"--listen", .text = &out->listen},
        {"--branch", .text = &out->default_branch},
        {"--domain", .text = &out->domain},
        {"--tls", .is_given = &out->offers_tls},
        {"--tls-cert", .text = &out->cert_file},
        {"--tls-key", .text = &out->key_file},
        {"--allow-plaintext", .is_given = &out->allows_plaintext},
        {"--suspend-after", .text = &out->suspend_after},
        {"--wake-timeout", .text = &wake_timeout},
        {"--look-interval", .text = &look_interval},
        {"--max-connections", .number = &out->connections_max, .low = 1, .high = 100000},
        {"--max-servers", .number = &out->servers_max, .low = 1, .high = 100000},
        {"--wakes-per-second", .number = &out->wakes_per_second, .low = 1, .high = 100000},
        {"--max-readers", .number = &out->readers_max, .low = 0, .high = GATEWAY_READERS_MAX},
        {"--min-readers", .number = &out->readers_min, .low = 0, .high = GATEWAY_READERS_MAX},
        {"--quiet-after", .text = &quiet_after},
    };

    TRY(flags_parse(ctx, scope, flags, ARRAY_COUNT(flags), arguments));
    if (!out->object_store)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "--object-store is required");
    if (!out->dir == !out->launcher)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "give either --data or --launcher");
    if (out->launcher && *out->server_arguments)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "with --launcher, that command chooses the servers' settings");
    if (!out->cert_file != !out->key_file)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "give both --tls-cert and --tls-key");
    if (out->readers_min > out->readers_max)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "--min-readers must not exceed --max-readers");
    TRY(parse_time(ctx, "--quiet-after", quiet_after, &out->quiet_ms));
    TRY(parse_time(ctx, "--wake-timeout", wake_timeout, &out->wake_timeout_ms));
    TRY(parse_time(ctx, "--look-interval", look_interval, &out->look_ms));
done:
    return st;
}

static Status choose_certificate(Ctx *ctx, Scope *scope, const Settings *settings,
                                 GatewayOptions *out)
{
    Status st = OK;
    Str cert_file = settings_string(settings, SETTING_SSL_CERT_FILE);
    TlsContext *context;

    if (!out->cert_file && cert_file.len) {
        out->cert_file = str_to_c(scope, cert_file);
        out->key_file = str_to_c(scope, settings_string(settings, SETTING_SSL_KEY_FILE));
    }
    if (!out->cert_file)
        return OK;
    out->offers_tls = true;
    out->allows_tls_1_2 = settings_int(settings, SETTING_SSL_MIN_PROTOCOL_VERSION) == 0;
    TRY(tls_context_new(ctx, &(TlsOptions){.cert_file = out->cert_file, .key_file = out->key_file},
                        &context));
    tls_context_unref(context);
done:
    return st;
}

/* `arguments[0]` stands for the command's name. */
static Status read_server_settings(Ctx *ctx, Scope *scope, int count, char **arguments,
                                   GatewayOptions *out)
{
    Status st = OK;
    Settings *settings = settings_new();
    char **copy =
        memcpy(scope_new_array(scope, char *, count + 1), arguments, (size_t)count * sizeof *copy);

    TRY(cli_settings(ctx, settings, NULL, &count, copy));
    if (count > 1)
        FAIL(ctx, E_CONFIG_FILE, "unexpected argument \"%s\"", copy[1]);
    if (settings_bool(settings, SETTING_OBJECT_STORE_FORCE))
        FAIL(ctx, E_CONFIG_FILE,
             "a gateway's servers must not take branches by force; run \"dbaspot server --force\" "
             "once");
    if (settings_string(settings, SETTING_HTTP_LISTEN).len)
        FAIL(ctx, E_CONFIG_FILE, "a gateway's servers cannot share an HTTP port");
    if (out->readers_max && out->dir &&
        !str_is(settings_show(settings, scope, SETTING_COMMIT_TO), "disk"))
        FAIL(ctx, E_CONFIG_FILE,
             "a server with readers cannot commit to the store, so the loss of its disk loses the "
             "last commits; give it \"--commit-to disk\" to accept that");
    Str audit_dir = settings_string(settings, SETTING_AUDIT_DIR),
        archive = settings_string(settings, SETTING_ARCHIVE);
    out->audit_dir = audit_dir.len && !str_is(audit_dir, "off") ? str_to_c(scope, audit_dir) : NULL;
    out->archive = archive.len ? str_to_c(scope, archive) : NULL;
    TRY(settings_set(ctx, settings, SETTING_SUSPEND_AFTER, str_from(out->suspend_after)));
    TRY(log_configure(ctx, gateway_log, settings));
    TRY(choose_certificate(ctx, scope, settings, out));
    out->collect_ms = settings_int(settings, SETTING_OBJECT_STORE_COLLECT_INTERVAL);
done:
    settings_free(settings);
    return st;
}

int gateway_main(int argc, char **argv)
{
    Status st = OK;
    GatewayOptions options = {.object_store = host_variable("DBASPOT_OBJECT_STORE"),
                              .listen = "127.0.0.1:5432",
                              .domain = "localhost",
                              .suspend_after = "5min",
                              .connections_max = 1000,
                              .servers_max = 64,
                              .wakes_per_second = 10,
                              .log = say,
                              .stop = &is_stopped};
    int own_count = 1, failure = 2;
    Ctx ctx = {0};

    for (; own_count < argc && strcmp(argv[own_count], "--") != 0; own_count++) {
        if (strcmp(argv[own_count], "--help") == 0)
            return fputs(usage, stdout) < 0;
    }
    Scope *scope = scope_open(NULL, "command line");
    gateway_log = log_new(write_line, NULL);
    options.server_arguments = (const char *const *)argv + MIN(own_count + 1, argc);
    argv[own_count] = NULL;
    TRY(parse(&ctx, scope, argv + 1, &options));
    failure = 1;
    argv[own_count] = own_count < argc ? argv[0] : NULL;
    TRY(read_server_settings(&ctx, scope, MAX(argc - own_count, 1), argv + own_count, &options));
    signal(SIGINT, stop);
    signal(SIGTERM, stop);
    signal(SIGPIPE, SIG_IGN);
    TRY(gateway_run(&ctx, &options));
done:
    if (st != OK)
        cli_fail(&ctx);
    if (st != OK && failure == 2)
        fprintf(stderr, "\n%s", usage);
    ctx_free(&ctx);
    log_free(gateway_log);
    scope_close(scope);
    return st == OK ? 0 : failure;
}
