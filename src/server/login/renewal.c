// SPDX-License-Identifier: Apache-2.0
//
// Loads certificates again when their files change, since the tools that renew them send no signal.
// Settings and rules stay as they are: their files may be half edited. First loop's thread.
#include "cluster/cluster.h"
#include "server/loop.h"
#include "server/route/route.h"

#define LOOK_MS 2000

static Status renew(Ctx *ctx, Server *server, const Config *old)
{
    Status st = OK;
    Config *config = NULL;
    TlsContext *peer_tls = NULL;

    TRY(config_renew_certificates(ctx, old, &config));
    if (server->cluster)
        TRY(cluster_load_certificate(ctx, config->settings, &peer_tls));
    if (peer_tls)
        tls_context_replace(server_cluster_tls(server), peer_tls);
    mutex_lock(&server->config_mutex);
    Config *replaced = server->config;
    server->config = config;
    mutex_unlock(&server->config_mutex);
    config = replaced;
done:
    config_unref(config);
    return st;
}

/* Files count once they are the same at two looks in a row, because a key and its certificate are
   not written at once. Each state of them is tried once. */
static void look(uv_timer_t *timer)
{
    Server *server = timer->data;
    Renewal *renewal = &server->renewal;
    Config *config = server_config(server);
    uint64_t digest = config_digest_certificates(config->settings);
    Ctx ctx;

    ctx_init(&ctx);
    renewal->looks_count = digest == renewal->digest ? renewal->looks_count + 1 : 1;
    renewal->digest = digest;
    if (renewal->looks_count == 2 && digest != config->certificates_digest) {
        if (renew(&ctx, server, config) == OK)
            server_say(server, LOG_LEVEL_LOG, "certificates reloaded");
        else
            server_say(server, LOG_LEVEL_WARNING, "changed certificates were not loaded: %s",
                       ctx.error.message);
    }
    ctx_free(&ctx);
    config_unref(config);
}

void renewal_watch(Server *server)
{
    uv_timer_t *timer = &server->renewal.timer;

    uv_timer_init(&server->loops[0].uv, timer);
    timer->data = server;
    uv_timer_start(timer, look, LOOK_MS, LOOK_MS);
    uv_unref((uv_handle_t *)timer);
}
