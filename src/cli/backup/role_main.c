// SPDX-License-Identifier: Apache-2.0
//
// The commands that change the role of a database: `dbaspot promote` and `dbaspot attach`. Each
// acts on a running server or on a closed directory. One thread.
#include "cli/backup/command.h"
#include "cli/cli.h"
#include "node/role.h"
#include "server/replication/client.h"

#include <stdio.h>

static const char promote_usage[] =
    "Usage: dbaspot promote URL [--force]\n"
    "       dbaspot promote --data DIR [--force]\n\n"
    "Makes the standby at URL a primary, as SELECT pg_promote() does. Needs a superuser.\n"
    "It is refused while the old primary runs, and for the standby of a cluster with shards.\n\n"
    "  --force     Promote it all the same, and lose the commits that it cannot fetch. If the old\n"
    "              primary runs, this server is a detached copy until \"dbaspot attach\".\n"
    "  --data DIR  Promote a stopped standby, which also makes it a detached copy.\n";

static const char attach_usage[] =
    "Usage: dbaspot attach URL\n"
    "       dbaspot attach --data DIR\n\n"
    "A restored or copied database is detached: it does not archive, follow subscriptions, expire\n"
    "rows or sync. This lets it take the place of its original, which must be gone for good.\n"
    "The first form does what SELECT dbaspot_attach() does, and needs a superuser.\n\n"
    "  --data DIR  Attach a closed directory. Use this after moving any data directory, also a\n"
    "              standby's or a cluster node's, to another file system.\n";

static Status check_target(Ctx *ctx, const BackupCommand *command)
{
    if ((command->url == NULL) == (command->dir == NULL))
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "give either a URL or --data DIR");
    return OK;
}

static Status promote(Ctx *ctx, BackupCommand *command)
{
    Status st = OK;
    bool is_promoted = true, is_detached = true;

    TRY(check_target(ctx, command));
    if (command->dir)
        TRY(node_promote_directory(ctx, command->dir, command->is_forced));
    else
        TRY(upstream_call(ctx, command->url,
                          command->is_forced ? "dbaspot_force_promote" : "pg_promote",
                          &is_promoted));
    if (!is_promoted)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "the standby is not promoted yet; see its log");
    if (command->url && command->is_forced)
        TRY(upstream_call(ctx, command->url, "dbaspot_is_detached", &is_detached));
    puts("promoted");
    if (is_detached && (command->dir || command->is_forced))
        puts("it is a detached copy; when the old primary is gone, run \"dbaspot attach\"");
done:
    return st;
}

static Status attach(Ctx *ctx, BackupCommand *command)
{
    Status st = OK;
    bool was_detached = true;

    TRY(check_target(ctx, command));
    if (command->dir)
        TRY(node_attach_directory(ctx, command->dir));
    else
        TRY(upstream_call(ctx, command->url, "dbaspot_attach", &was_detached));
    puts(was_detached ? "attached" : "it was not detached");
done:
    return st;
}

int promote_main(int argc UNUSED, char **argv)
{
    static const BackupCommandSpec spec = {promote_usage, "", "URL --data --force ", promote};

    return backup_command_main(&spec, argv + 1);
}

int attach_main(int argc UNUSED, char **argv)
{
    static const BackupCommandSpec spec = {attach_usage, "", "URL --data ", attach};

    return backup_command_main(&spec, argv + 1);
}
