// SPDX-License-Identifier: Apache-2.0
//
// Migrations: the files VERSION_NAME.up.sql and .down.sql, merged with the database's record of
// those that were applied. One thread.
#ifndef DBASPOT_CLI_ADMIN_MIGRATION_H
#define DBASPOT_CLI_ADMIN_MIGRATION_H

#include "base/array.h"
#include "cli/admin/admin.h"
#include "sql/ast.h"

#define MIGRATIONS_TABLE "public.dbaspot_migrations"

typedef enum MigrationState {
    MIGRATION_PENDING,
    MIGRATION_APPLIED,
    /* From here on, the files and the database disagree. */
    MIGRATION_CHANGED,
    MIGRATION_MISSING,
    MIGRATION_INCOMPLETE,
    MIGRATION_SKIPPED, /* pending, but older than an applied one */
} MigrationState;

typedef struct Migration {
    int64_t version;
    const char *name;     /* VERSION_NAME */
    const char *checksum; /* of the up file */
    MigrationState state;
    /* Of the file that is to be run: */
    const char *path;
    Str script;
    AstList statements;
    bool is_atomic, has_run;
} Migration;

typedef ARRAY(Migration) Migrations;

/* Letters, digits, "_" and "-". */
bool migration_name_is_valid(Str name);
/* These two leave the list sorted by version. */
Status migrations_read_files(Admin *admin, const char *dir, Migrations *list);
Status migrations_read_history(Admin *admin, PgClient *client, Migrations *list);
/* Reads and parses the script for that direction. */
Status migration_prepare(Admin *admin, const char *dir, bool up, Migration *migration);
Status migration_run(Admin *admin, PgClient *client, bool up, Migration *migration);

#endif
