// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot restore`: from a repository, or from a branch in an object store. One thread, apart from
// the workers of a transfer.
#include "backup/commit_time.h"
#include "backup/staging.h"
#include "bucket/branch.h"
#include "cli/backup/command.h"
#include "cli/cli.h"
#include "node/role.h"
#include "shard/backup/cluster_backup.h"
#include "shard/backup/stored.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static const char restore_usage[] =
    "Usage: dbaspot restore --from DEST --data DIR [--at TIMESTAMP] [OPTION ...]\n"
    "       dbaspot restore --object-store URL [--branch NAME] --data DIR [--at TIMESTAMP]\n\n"
    "Restores the newest backup in DEST and the archived log after it into DIR, which must be\n"
    "missing or empty. After a failure DIR is as it was. The second form makes DIR an ordinary\n"
    "data directory with the whole of a branch. DIR is a detached copy: it does not archive,\n"
    "follow subscriptions, expire rows or sync until \"dbaspot attach\".\n\n"
    "  --attach                    DIR replaces its original, which is gone for good.\n"
    "  --at TIMESTAMP              Stop at this time (UTC unless it names a zone), or at this\n"
    "                              commit number from \"dbaspot backup log\"; inclusive.\n"
    "  --backup ID                 Start from this backup; given alone, apply no log.\n"
    "  --timeline ID               Follow this timeline instead of the newest.\n"
    "  --stale-sets ID,...         Restore these sets of a sharded cluster only as far as\n"
    "                              their own archives reach, and the others further.\n"
    "                              From a branch, leave them empty.\n"
    "  --roll-back-prepared        Give up the prepared transactions that have used shards.\n"
    "  --keep-shards               Leave the shards in DEST, for the nodes of a new cluster\n"
    "                              to restore side by side. DIR founds that cluster.\n"
    "  --nodes N                   They begin when N data nodes have joined.\n"
    "  --encryption-key URIS       The master keys of an encrypted database and its archive.\n"
    "  --encryption-key-file FILE  A master key in a file.\n"
    "  --memory-limit SIZE         Memory for applying the log.\n"
    "  --max-rate RATE             Bytes per second, such as 20MB; a bare number is kB.\n"
    "  --progress, --quiet         Always report progress; print only errors.\n";

static Attachment attachment_of(const BackupCommand *command)
{
    return command->attaches ? ATTACHMENT_ATTACH : ATTACHMENT_DETACH;
}

static void explain_attachment(const BackupCommand *command)
{
    if (!command->quiet && !command->attaches)
        printf(
            "it is a detached copy; if it replaces its original, run: dbaspot attach --data %s\n",
            command->dir);
}

static void warn(void *command, const char *message)
{
    backup_command_clear_bar(command);
    fprintf(stderr, "dbaspot: warning: %s\n", message);
}

static Status restore(Ctx *ctx, BackupCommand *command)
{
    Status st = OK;
    Settings *settings;
    RestoreOptions options = {.dir = command->dir,
                              .backup_id = command->backup_id,
                              .attachment = attachment_of(command),
                              .abandons_rest = command->at || command->backup_id};
    ShardRestore shards = {.keeps_prepared = !command->rolls_back_prepared,
                           .keeps_shards = command->keeps_shards,
                           .nodes = (uint32_t)command->nodes,
                           .warn = warn,
                           .arg = command};
    RestoreResult result;
    char *end;

    if (command->keeps_shards && command->stale_sets)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "--keep-shards cannot be used with --stale-sets");
    if (command->nodes && !command->keeps_shards)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "--nodes needs --keep-shards");
    TRY(backup_command_settings(ctx, command, &settings));
    options.settings = settings;
    if (command->memory_limit)
        TRY(settings_set(ctx, settings, SETTING_MEMORY_LIMIT, str_from(command->memory_limit)));
    if (command->at)
        TRY(commit_time_parse(ctx, command->at, &options.at_ts));
    if (command->timeline) {
        options.timeline = strtoull(command->timeline, &end, 16);
        if (*end || !options.timeline)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "invalid timeline \"%s\"", command->timeline);
    }
    TRY(shard_restore_parse_sets(ctx, command->stale_sets, &shards));
    TRY(shard_restore(ctx, command->repository, &options, &shards, &command->meter, &result));
    backup_command_clear_bar(command);
    if (!command->quiet)
        printf("restored backup %s and %" PRIu64 " commits of timeline %016" PRIx64
               ": last commit %s\n",
               result.backup_id, result.commits_count, result.timeline,
               commit_time_text(result.end_ts).text);
    explain_attachment(command);
done:
    return st;
}

typedef struct BranchRestore {
    const ShardRestore *shards;
    Settings *settings;
} BranchRestore;

static Status merge_sets(Ctx *ctx, void *arg, const char *dir, struct BucketCommons *store)
{
    const BranchRestore *self = arg;

    return shard_merge_export(ctx, self->settings, dir, store, self->shards);
}

static Status restore_branch(Ctx *ctx, BackupCommand *command)
{
    Status st = OK;
    BranchRequest request = {.parent = command->branch};
    ShardRestore shards = {
        .keeps_prepared = !command->rolls_back_prepared, .warn = warn, .arg = command};
    char omitted[SETS_MAX];
    Settings *settings;
    Staging *staging;
    Timestamp end_ts;

    TRY(backup_command_settings(ctx, command, &settings));
    if (command->memory_limit)
        TRY(settings_set(ctx, settings, SETTING_MEMORY_LIMIT, str_from(command->memory_limit)));
    if (command->at)
        TRY(commit_time_parse(ctx, command->at, &request.at_ts));
    TRY(shard_restore_parse_sets(ctx, command->stale_sets, &shards));
    request.omitted_sets.ptr = omitted;
    for (SetId id = 1; id < SETS_MAX; id++) {
        if (shards.is_stale[id])
            omitted[request.omitted_sets.len++] = (char)id;
    }
    TRY(staging_open(ctx, command->scope, command->dir, false, &staging));
    TRY(branch_export(ctx, settings, &request, staging->dir,
                      &(ExportFinish){merge_sets, &(BranchRestore){&shards, settings}}, &end_ts));
    TRY(role_write(ctx, staging->dir,
                   &(DirectoryRole){.pending.attachment = attachment_of(command)}));
    TRY(staging_commit(ctx, staging));
    if (!command->quiet)
        printf("restored branch %s: last commit %s\n",
               command->branch ? command->branch : BRANCH_MAIN, commit_time_text(end_ts).text);
    explain_attachment(command);
done:
    return st;
}

int restore_main(int argc UNUSED, char **argv)
{
    static const BackupCommandSpec spec = {
        restore_usage, "--from --data ",
        "--attach --roll-back-prepared --at --backup --timeline --stale-sets --keep-shards --nodes "
        "--encryption-key-file "
        "--encryption-key --memory-limit --max-rate --progress --quiet ",
        restore};
    static const BackupCommandSpec branch_spec = {
        restore_usage, "--object-store --data ",
        "--attach --roll-back-prepared --branch --at --stale-sets --encryption-key-file "
        "--encryption-key --memory-limit --quiet ",
        restore_branch};

    for (char **argument = argv + 1; *argument; argument++) {
        if (str_is(str_make(*argument, strcspn(*argument, "=")), "--object-store"))
            return backup_command_main(&branch_spec, argv + 1);
    }
    return backup_command_main(&spec, argv + 1);
}
