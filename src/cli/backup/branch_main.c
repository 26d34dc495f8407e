// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot branch`: the branches of a database in an object store. It talks only to the store, so
// it needs no server and no key. One thread, apart from parallel requests.
#include "backup/commit_time.h"
#include "bucket/branch.h"
#include "bucket/collect.h"
#include "cli/backup/command.h"
#include "cli/cli.h"

#include <inttypes.h>
#include <stdio.h>

static const char usage[] =
    "Usage: dbaspot branch create NAME --object-store URL [--from BRANCH] [--at TIMESTAMP]\n"
    "       dbaspot branch reset NAME --object-store URL [--from BRANCH] [--at TIMESTAMP]\n"
    "       dbaspot branch drop NAME --object-store URL\n"
    "       dbaspot branch list --object-store URL [--json]\n"
    "       dbaspot branch collect --object-store URL [--dry-run] [--json]\n\n"
    "A branch is a database of its own that starts with the contents of another, and copies "
    "nothing.\n"
    "\"dbaspot server --branch NAME\" serves it. Reset starts it again, and keeps its contents\n"
    "under another name for history_retention. Drop removes it. Both stop its server, and refuse\n"
    "a branch that has a legal hold. Collect deletes the objects that no branch needs, as\n"
    "servers and gateways do by themselves, and shows the space that each branch takes.\n\n"
    "  --object-store URL  A directory or s3://bucket/prefix. [$DBASPOT_OBJECT_STORE]\n"
    "  --from BRANCH       The branch to start from. [main; for reset, the branch's parent]\n"
    "  --at TIMESTAMP      Start as of this time (UTC unless it names a zone). [its last commit]\n"
    "  --dry-run           Delete nothing.\n"
    "  --json              Print JSON.\n";

static Status start_branch(Ctx *ctx, BackupCommand *command, bool resets)
{
    Status st = OK;
    BranchRequest request = {.name = command->branch, .parent = command->parent, .resets = resets};
    Stores *stores;
    BranchResult result;

    if (command->at)
        TRY(commit_time_parse(ctx, command->at, &request.at_ts));
    TRY(stores_open(ctx, command->scope, command->object_store, &stores));
    TRY(branch_create(ctx, stores, &request, &result));
    printf("%s branch %s as of %s\n", resets ? "reset" : "created", request.name,
           commit_time_text(result.at_ts).text);
    if (*result.replaced)
        printf("to undo that within history_retention, reset it with --from %s\n", result.replaced);
done:
    return st;
}

static Status create(Ctx *ctx, BackupCommand *command)
{
    return start_branch(ctx, command, false);
}

static Status reset(Ctx *ctx, BackupCommand *command)
{
    return start_branch(ctx, command, true);
}

static Status drop(Ctx *ctx, BackupCommand *command)
{
    Status st = OK;
    Stores *stores;

    TRY(stores_open(ctx, command->scope, command->object_store, &stores));
    TRY(branch_drop(ctx, stores, command->branch));
    printf("dropped branch %s\n", command->branch);
done:
    return st;
}

/* Neither names of branches nor times need escaping. */
static const char *cell(const BackupCommand *command, const char *text)
{
    if (!command->json)
        return *text ? text : "-";
    return *text ? scope_printf(command->scope, "\"%s\"", text) : "null";
}

static const char *time_cell(const BackupCommand *command, Timestamp ts)
{
    return cell(command, ts ? scope_strdup(command->scope, commit_time_text(ts).text) : "");
}

static Status list(Ctx *ctx, BackupCommand *command)
{
    Status st = OK;
    int width = (int)strlen("parent");
    BranchList branches;
    Stores *stores;

    TRY(stores_open(ctx, command->scope, command->object_store, &stores));
    TRY(branch_list(ctx, command->scope, stores, &branches));
    for (uint32_t i = 0; i < branches.count; i++)
        width = MAX(width, (int)MAX(strlen(branches.data[i].branch.name),
                                    strlen(branches.data[i].branch.parent)));
    if (!command->json)
        printf("%-*s  %-*s  %-8s  %-29s  %s\n", width, "name", width, "parent", "state",
               "history from", "last commit");
    for (uint32_t i = 0; i < branches.count; i++) {
        const BranchInfo *info = &branches.data[i];

        if (command->json)
            printf(
                "%s\n  {\"name\": \"%s\", \"parent\": %s, \"state\": \"%s\", \"branched_at\": %s, "
                "\"history_from\": %s, \"last_commit\": %s}",
                i ? "," : "[", info->branch.name, cell(command, info->branch.parent),
                branch_state_name(info), time_cell(command, info->branch.at_ts),
                time_cell(command, info->oldest_ts), time_cell(command, info->newest_ts));
        else
            printf("%-*s  %-*s  %-8s  %-29s  %s\n", width, info->branch.name, width,
                   cell(command, info->branch.parent), branch_state_name(info),
                   time_cell(command, info->oldest_ts), time_cell(command, info->newest_ts));
    }
    if (command->json)
        puts(branches.count ? "\n]" : "[]");
done:
    return st;
}

static Status collect_objects(Ctx *ctx, BackupCommand *command)
{
    Status st = OK;
    Collection found;
    Stores *stores;

    TRY(stores_open(ctx, command->scope, command->object_store, &stores));
    TRY(collect(ctx, command->scope, stores, (CollectOptions){.deletes = !command->dry_run},
                &found));
    if (command->json)
        printf("{\"unused\": %" PRIu64 ", \"unused_bytes\": %" PRIu64 ", \"kept\": %" PRIu64
               ", \"kept_bytes\": %" PRIu64 ", \"unsettled\": %" PRIu64 ", \"branches\": [",
               found.garbage_count, found.garbage_bytes, found.kept_count, found.kept_bytes,
               found.unsettled_count);
    else
        printf("%s %" PRIu64 " objects (%s), and %s %" PRIu64 " (%s)\n",
               command->dry_run ? "would delete" : "deleted", found.garbage_count,
               size_text(found.garbage_bytes).text, command->dry_run ? "keep" : "kept",
               found.kept_count, size_text(found.kept_bytes).text);
    if (!command->json && found.versions.count)
        printf("the bucket keeps %" PRIu64 " old versions (%s)\n", found.versions.count,
               size_text(found.versions.bytes).text);
    for (uint32_t i = 0; i < found.branches.count; i++) {
        const BranchBytes *bytes = &found.branches.data[i];

        if (command->json)
            printf("%s\n  {\"name\": \"%s\", \"live_bytes\": %" PRIu64
                   ", \"history_bytes\": %" PRIu64 ", \"unshared_bytes\": %" PRIu64 "}",
                   i ? "," : "", bytes->name, bytes->live, bytes->history, bytes->own);
        else
            printf("%s: %s live and %s of history, of which %s are its own\n", bytes->name,
                   size_text(bytes->live).text, size_text(bytes->history).text,
                   size_text(bytes->own).text);
    }
    if (command->json)
        puts("\n]}");
done:
    return st;
}

int branch_main(int argc, char **argv)
{
    static const struct {
        const char *name;
        BackupCommandSpec spec;
    } verbs[] = {
        {"create", {usage, "NAME --object-store ", "--from --at ", create}},
        {"reset", {usage, "NAME --object-store ", "--from --at ", reset}},
        {"drop", {usage, "NAME --object-store ", "", drop}},
        {"list", {usage, "--object-store ", "--json ", list}},
        {"collect", {usage, "--object-store ", "--dry-run --json ", collect_objects}},
    };

    for (size_t i = 0; argc > 1 && i < ARRAY_COUNT(verbs); i++) {
        if (strcmp(argv[1], verbs[i].name) == 0)
            return backup_command_main(&verbs[i].spec, argv + 2);
    }
    bool asks = argc > 1 && strcmp(argv[1], "--help") == 0;
    fputs(usage, asks ? stdout : stderr);
    return asks ? 0 : 2;
}
