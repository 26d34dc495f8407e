// SPDX-License-Identifier: Apache-2.0
//
// What the backup, restore, promote and attach commands share: one table of options, the progress
// bar, and cancellation by SIGINT or SIGTERM. One command per process.
#ifndef DBASPOT_CLI_BACKUP_COMMAND_H
#define DBASPOT_CLI_BACKUP_COMMAND_H

#include "backup/backup.h"

typedef struct BackupCommand {
    Scope *scope;
    const char *url, *location, *dir, *at, *backup_id, *timeline, *rate, *memory_limit;
    const char *key, *key_file, *stale_sets, *region;
    const char *object_store, *branch, *parent;
    int64_t keep, nodes;
    bool full, quiet, progress, json, dry_run, allows_partial, keeps_shards;
    bool attaches, is_forced, rolls_back_prepared;
    Repository *repository; /* at `location`, if the command has one */
    Meter meter;
    int64_t started_ns, drawn_ns;
    bool has_bar; /* on the screen now */
} BackupCommand;

typedef struct BackupCommandSpec {
    const char *usage;
    /* Its options, each followed by a space. An argument that is not an option is the value of the
       first required one. */
    const char *required, *optional;
    Status (*run)(Ctx *ctx, BackupCommand *command);
} BackupCommandSpec;

/* `arguments` follow the command's name and end with NULL. Returns the exit status. */
int backup_command_main(const BackupCommandSpec *spec, char **arguments);
/* Before printing anything else. */
void backup_command_clear_bar(BackupCommand *command);

typedef struct SizeText {
    char text[32];
} SizeText;
/* "12.3 MiB" */
SizeText size_text(uint64_t bytes);

/* listing.c */
Status backup_print_list(Ctx *ctx, BackupCommand *command);
Status backup_print_log(Ctx *ctx, BackupCommand *command);

/* New settings with the command's master keys and object store; they live as long as its scope. */
Status backup_command_settings(Ctx *ctx, const BackupCommand *command, Settings **out);

#endif
