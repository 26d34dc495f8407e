// SPDX-License-Identifier: Apache-2.0
//
// dbaspot_backup: an online backup of an embedded database, in the format of `dbaspot backup`. It
// occupies its connection; the other connections go on reading and writing.
#include "capi/capi_int.h"

#include "backup/backup.h"
#include "session/monitor/observed.h"

typedef struct BackupCallback {
    dbaspot_backup_fn progress;
    void *arg;
} BackupCallback;

static bool report(void *arg, uint64_t done_bytes, uint64_t total_bytes)
{
    const BackupCallback *callback = arg;

    return !callback->progress || callback->progress(callback->arg, done_bytes, total_bytes) == 0;
}

static Status run(Ctx *ctx, dbaspot_conn *conn, const char *destination, Meter *meter)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "backup");
    Repository *repository;
    BackupSource *source;
    const char *id;

    TRY(session_check_replication(ctx, conn->session));
    TRY(repository_open(ctx, scope, destination ? destination : "", &repository));
    TRY(backup_source_open(ctx, scope, node_storage(conn->node), &source));
    TRY(backup_check_destination(ctx, repository, source));
    TRY(backup_create(ctx, repository, source, false, meter, &id));
done:
    scope_close(scope);
    return st;
}

int dbaspot_backup(dbaspot_conn *conn, const char *destination, uint64_t bytes_per_second,
                   dbaspot_backup_fn progress, void *arg)
{
    BackupCallback callback = {progress, arg};
    Meter meter = {.bytes_per_second = bytes_per_second, .report = report, .arg = &callback};

    conn_enter(conn);
    Ctx *ctx = session_ctx(conn->session);
    atomic_store(ctx->cancel, false);
    Status st = run(ctx, conn, destination, &meter);
    ASSERT(st == ctx->error.status);
    atomic_store(ctx->cancel, false);
    return conn_leave(conn);
}
