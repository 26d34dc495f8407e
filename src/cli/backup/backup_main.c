// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot backup` and its subcommands. Results go to standard output; progress and errors go to
// standard error. One thread, apart from the workers of a transfer.
#include "backup/commit_time.h"
#include "backup/parts.h"
#include "backup/reservation.h"
#include "cli/backup/command.h"
#include "cli/cli.h"
#include "os/kms/kms.h"
#include "server/replication/client.h"
#include "server/replication/protocol.h"

#include <stdio.h>

#define ATTEMPTS_MAX 10u

static const char usage[] =
    "Usage: dbaspot backup URL --to DEST [--full] [--allow-partial] [--max-rate RATE]\n"
    "                      [--region REGION] [--progress | --quiet]\n"
    "       dbaspot backup list DEST [--json]\n"
    "       dbaspot backup log DEST [--encryption-key URIS] [--encryption-key-file FILE]\n"
    "       dbaspot backup verify DEST [--max-rate RATE] [--progress | --quiet]\n"
    "                      [--encryption-key URIS] [--encryption-key-file FILE]\n"
    "       dbaspot backup prune DEST --keep N [--dry-run] [--force]\n\n"
    "Takes a consistent backup of a running server, copying only what DEST lacks. The role in\n"
    "URL needs REPLICATION. DEST is a directory or s3://bucket/prefix; S3 is configured by\n"
    "AWS_REGION, AWS_ENDPOINT_URL, and AWS_ACCESS_KEY_ID with AWS_SECRET_ACCESS_KEY,\n"
    "a profile or a role.\n\n"
    "  list             Show the backups and the time ranges of the archived log.\n"
    "  log              Show the archived commits, except those that wrote only to shards.\n"
    "                   To undo one, give restore --at its number minus 1.\n"
    "  verify           Read everything, and name each missing or damaged piece.\n"
    "  prune            Remove all but the newest N backups, and the log before them.\n"
    "  --force          Prune even if a restore with --keep-shards has not finished.\n"
    "  --full           Copy everything again, instead of reusing sound chunks.\n"
    "  --allow-partial  Exit with 0 even if shards without a quorum had to be left out.\n"
    "  --region REGION  Where DEST is, if tenants are pinned to regions; \"any\" ignores the "
    "pins.\n"
    "  --max-rate RATE  Bytes per second, such as 20MB; a bare number is kB.\n"
    "  --progress       Report progress even if standard error is not a terminal.\n\n"
    "Exit status: 0 on success, 1 on failure or damage, 2 for wrong usage.\n";

/* The sets of a sharded cluster come first, since the last manifest makes the backup count. */
static Status create_parts(Ctx *ctx, BackupCommand *command, Upstream *upstream,
                           BackupSource *source, BackupManifest *total)
{
    Status st = OK;
    TimelineHistory history = source->manifest.history;
    bool found = false;

    TRY(upstream_select_part(ctx, upstream, 1, &found));
    if (!found)
        return OK;
    TRY(command->repository->store->ops->lock(ctx, command->repository->store, false));
    TRY(repository_claim(ctx, command->repository, &history));
    for (uint32_t next = 2; found; next++) {
        TRY(parts_create(ctx, command->repository, source, command->full, &command->meter));
        total->checkpoint.bytes += source->manifest.checkpoint.bytes;
        total->written_bytes += source->manifest.written_bytes;
        TRY(upstream_select_part(ctx, upstream, next, &found));
    }
    TRY(upstream_select_part(ctx, upstream, 0, &found));
done:
    return st;
}

/* When a set has no leader, everything else is still worth backing up. */
static Status open_source(Ctx *ctx, BackupCommand *command, Upstream **upstream,
                          BackupSource **source, const char **missing)
{
    Status st = OK;
    Ctx retry = {.cancel = ctx->cancel};
    UpstreamIdentity identity = {.region = str_from(command->region)};

    TRY(upstream_connect(ctx, command->scope, command->url, &identity, NULL, upstream));
    st = upstream_open_source(ctx, *upstream, 0, source);
    if (st == E_CANNOT_CONNECT_NOW &&
        upstream_connect(&retry, command->scope, command->url, &identity, NULL, upstream) == OK &&
        upstream_open_partial(&retry, *upstream, source, missing) == OK) {
        error_clear(ctx);
        st = OK;
    }
done:
    ctx_free(&retry);
    return st;
}

/* For the server's dbaspot.backups. If this fails too, the server sees the connection end. */
static void report_failure(const Ctx *failed, Upstream *upstream)
{
    Ctx ctx = {.cancel = failed->cancel};

    if (upstream_request(&ctx, upstream, NULL, NULL, COMMAND_FAILED " %.*s", FAILURE_BYTES_MAX,
                         failed->error.message) != OK)
        error_clear(&ctx);
    ctx_free(&ctx);
}

/* *has_begun: it has failed while it was copying. */
static Status create_once(Ctx *ctx, BackupCommand *command, bool *has_begun)
{
    Status st = OK;
    Upstream *upstream = NULL;
    BackupSource *source;
    const char *id, *missing = NULL;
    bool is_stored = false;

    TRY(open_source(ctx, command, &upstream, &source, &missing));
    TRY(backup_check_destination(ctx, command->repository, source));
    *has_begun = true;
    BackupManifest sets = {0};
    TRY(create_parts(ctx, command, upstream, source, &sets));
    if (missing)
        TRY(parts_mark_partial(ctx, command->repository, source->manifest.checkpoint.end_ts));
    TRY(backup_create(ctx, command->repository, source, command->full, &command->meter, &id));
    is_stored = true;
    *has_begun = false;
    if (upstream_request(ctx, upstream, NULL, NULL, COMMAND_KEEP) != OK)
        error_clear(ctx); /* only the event log misses it */
    backup_command_clear_bar(command);
    const Checkpoint *checkpoint = &source->manifest.checkpoint;
    if (!command->quiet)
        printf("backup %s: last commit %s, size %s, written %s\n", id,
               commit_time_text(checkpoint->end_ts).text,
               size_text(checkpoint->bytes + sets.checkpoint.bytes).text,
               size_text(source->manifest.written_bytes + sets.written_bytes).text);
    if (missing && command->allows_partial)
        fprintf(stderr, "dbaspot: warning: the backup is partial. %s\n", missing);
    else if (missing)
        FAIL(ctx, E_CANNOT_CONNECT_NOW, "the backup is stored, but it is partial. %s", missing);
done:
    if (st != OK && st != E_QUERY_CANCELED && upstream && !is_stored)
        report_failure(ctx, upstream);
    return st;
}

/* A set's leader gives its files up when it hands over. What has been copied is not sent again. */
static Status create(Ctx *ctx, BackupCommand *command)
{
    Scope *outer = command->scope;
    Repository *opened = command->repository;

    for (uint32_t attempt = 1;; attempt++) {
        bool has_begun = false;

        command->scope = scope_open(outer, "attempt"); /* closing it releases the locks */
        Status st = repository_open(ctx, command->scope, command->location, &command->repository);
        if (st == OK)
            st = create_once(ctx, command, &has_begun);
        scope_close(command->scope);
        command->scope = outer;
        command->repository = opened;
        if (st != E_CANNOT_CONNECT_NOW || !has_begun || attempt == ATTEMPTS_MAX)
            return st;
        backup_command_clear_bar(command);
        fprintf(stderr, "dbaspot: warning: %s; starting again\n", ctx->error.message);
        error_clear(ctx);
    }
}

typedef struct Problems {
    BackupCommand *command;
    uint32_t count;
} Problems;

static void print_problem(void *arg, const Error *error)
{
    Problems *problems = arg;

    problems->count++;
    backup_command_clear_bar(problems->command);
    printf("%s\n", error->message);
    if (error->detail)
        printf("  %s\n", error->detail);
}

static Status verify(Ctx *ctx, BackupCommand *command)
{
    Status st = OK;
    Problems problems = {.command = command};
    StorageReport report = {.problem = print_problem, .arg = &problems};
    BackupCounts checked;
    Settings *settings;

    TRY(backup_command_settings(ctx, command, &settings));
    TRY(backup_verify(ctx, command->repository,
                      kms_provider_from_settings(command->scope, settings), &report,
                      &command->meter, &checked));
    backup_command_clear_bar(command);
    if (!command->quiet)
        printf("%u backups, %u chunks, %u log segments: %u problems\n", checked.backups,
               checked.chunks, checked.segments, problems.count);
    if (problems.count)
        FAIL(ctx, E_DATA_CORRUPTED, "verification of \"%s\" failed", command->location);
done:
    return st;
}

static Status prune(Ctx *ctx, BackupCommand *command)
{
    Status st = OK;
    Repository *repository = command->repository;
    BackupCounts removed;
    uint64_t database_id;

    TRY(repository_identify(ctx, repository, &database_id));
    if (!command->is_forced)
        TRY(reservation_check(ctx, repository));
    else if (!command->dry_run)
        TRY(reservation_remove_all(ctx, repository));
    TRY(backup_prune(ctx, repository, (uint32_t)command->keep, command->dry_run, &removed));
    printf("%s %u backups, %u chunks, %u log segments\n",
           command->dry_run ? "would remove" : "removed", removed.backups, removed.chunks,
           removed.segments);
done:
    return st;
}

int backup_main(int argc, char **argv)
{
    static const BackupCommandSpec taking = {
        usage, "URL --to ", "--full --allow-partial --region --max-rate --progress --quiet ",
        create};
    static const struct {
        const char *name;
        BackupCommandSpec spec;
    } subcommands[] = {
        {"list", {usage, "--from ", "--json ", backup_print_list}},
        {"log", {usage, "--from ", "--encryption-key --encryption-key-file ", backup_print_log}},
        {"verify",
         {usage, "--from ", "--max-rate --progress --quiet --encryption-key --encryption-key-file ",
          verify}},
        {"prune", {usage, "--from --keep ", "--dry-run --force ", prune}},
    };

    for (size_t i = 0; argc > 1 && i < ARRAY_COUNT(subcommands); i++) {
        if (strcmp(argv[1], subcommands[i].name) == 0)
            return backup_command_main(&subcommands[i].spec, argv + 2);
    }
    return backup_command_main(&taking, argv + 1);
}
