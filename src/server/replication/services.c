// SPDX-License-Identifier: Apache-2.0
//
// Starts the threads that the settings and the role of the directory ask for. A server that neither
// archives nor is a standby starts none. See services.h.
#include "server/replication/services.h"

#include "backup/archiver.h"
#include "base/memory.h"
#include "monitor/replication.h"
#include "server/replication/standby.h"
#include "session/node_state.h"
#include "storage/export/attachment.h"
#include "storage/export/retention.h"

void replication_warn(Server *server, const char *service, const Error *error)
{
    if (!log_wants(server->log, LOG_LEVEL_LOG))
        return;
    char *message = mem_printf("%s: %s", service, error->message);
    log_write(server->log, &(LogRecord){.level = LOG_LEVEL_LOG,
                                        .is_shareable = true,
                                        .message = message,
                                        .sqlstate = error_sqlstate(error->status),
                                        .detail = error->detail,
                                        .hint = error->hint});
    mem_free(message);
}

static void warn_of_archive(void *server, const Error *error)
{
    replication_warn(server, "archiver", error);
}

Status replication_prepare(Ctx *ctx, Server *server, NodeOptions *options)
{
    if (settings_string(server->settings, SETTING_STANDBY_OF).len == 0)
        return OK;
    options->replica = true;
    return standby_seed(ctx, server);
}

/* A directory of an earlier release does not know its archive, but shows that it has one. */
static Status check_forgotten_archive(Ctx *ctx, Server *server)
{
    RetentionStatus retention;

    if (server->options->ends_archive || settings_string(server->settings, SETTING_ARCHIVE).len)
        return OK;
    retention_status(node_storage(server->node), &retention);
    for (uint32_t i = 0; i < retention.slots_count; i++) {
        if (strcmp(retention.slots[i].name, ARCHIVE_SLOT) != 0)
            continue;
        error_raise(ctx, E_CONFIG_FILE, "data directory \"%s\" keeps its log for an archive",
                    server->node->dir);
        error_hint(ctx, "Give --archive DEST, or --archive off to discard that log.");
        return E_CONFIG_FILE;
    }
    return OK;
}

static Status warn_if_detached(Ctx *ctx, Server *server)
{
    bool is_detached = false;
    Status st = attachment_is_detached(ctx, node_storage(server->node), &is_detached);

    if (is_detached)
        server_say(server, LOG_LEVEL_LOG,
                   "this database is a detached copy: it does not archive, follow subscriptions, "
                   "expire rows or sync; if it replaces its original, run \"dbaspot attach\"");
    return st;
}

Status replication_start(Ctx *ctx, Server *server)
{
    Status st = OK;
    Node *node = server->node;
    int64_t limit = settings_int(server->settings, SETTING_MAX_SLOT_WAL_KEEP_SIZE);
    ArchiverOptions archiving = {.settings = server->settings,
                                 .checks_start = !node->is_clustered,
                                 .warn = warn_of_archive,
                                 .arg = server};

    TRY(warn_if_detached(ctx, server));
    TRY(check_forgotten_archive(ctx, server));
    retention_set_limit(node_storage(node), (uint64_t)limit);
    TRY(archiver_start(ctx, node, &archiving, &server->archiver));
    if (!node->is_clustered && node_is_replica(node))
        TRY(standby_start(ctx, server, &server->standby));
done:
    return st;
}

Status replication_stop(Ctx *ctx, Server *server, bool drains)
{
    standby_stop(server->standby);
    Status st = archiver_stop(ctx, server->archiver, drains);
    server->standby = NULL;
    server->archiver = NULL;
    return st;
}
