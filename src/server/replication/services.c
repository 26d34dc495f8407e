// SPDX-License-Identifier: Apache-2.0
//
// Starts the threads that the settings `archive` and `standby_of` ask for. A server with neither
// starts none. See services.h.
#include "server/replication/services.h"

#include "backup/archiver.h"
#include "base/memory.h"
#include "server/replication/standby.h"
#include "storage/export/retention.h"

static bool is_standby(const Server *server)
{
    return settings_string(server->settings, SETTING_STANDBY_OF).len > 0;
}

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
    if (!is_standby(server))
        return OK;
    options->replica = true;
    return standby_seed(ctx, server);
}

Status replication_start(Ctx *ctx, Server *server)
{
    int64_t limit = settings_int(server->settings, SETTING_MAX_SLOT_WAL_KEEP_SIZE);

    retention_set_limit(node_storage(server->node), (uint64_t)limit);
    Status st = archiver_start(ctx, server->node, 0, server->settings, warn_of_archive, server,
                               &server->archiver);
    return st == OK && is_standby(server) ? standby_start(ctx, server, &server->standby) : st;
}

void replication_stop(Server *server, bool drains)
{
    standby_stop(server->standby);
    archiver_stop(server->archiver, drains);
    server->standby = NULL;
    server->archiver = NULL;
}
