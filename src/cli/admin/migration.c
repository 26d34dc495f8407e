// SPDX-License-Identifier: Apache-2.0
//
// A migration and its record commit together. One that runs without a transaction is recorded as
// incomplete first, so that an interruption cannot go unnoticed. See migration.h.
#include "cli/admin/migration.h"

#include "os/crypto.h"
#include "os/file.h"
#include "sql/parse/parse.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#define NO_TRANSACTION     "-- dbaspot:no-transaction"
#define VERSION_DIGITS_MAX 18

bool migration_name_is_valid(Str name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (!isalnum((uint8_t)name.ptr[i]) && name.ptr[i] != '_' && name.ptr[i] != '-')
            return false;
    }
    return name.len > 0;
}

static int by_version(const void *a, const void *b)
{
    int64_t first = ((const Migration *)a)->version, second = ((const Migration *)b)->version;

    return (first > second) - (first < second);
}

static void sort(Migrations *list)
{
    if (list->count)
        qsort(list->data, list->count, sizeof *list->data, by_version);
}

static Migration *find(const Migrations *list, int64_t version)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->data[i].version == version)
            return &list->data[i];
    }
    return NULL;
}

/* Drops a byte order mark and the CR of CRLF, so that all checkouts have the same checksum. */
static Status read_script(Admin *admin, const char *dir, bool up, Migration *migration)
{
    Status st = OK;
    size_t length = 0, bad_at;
    Str text;

    migration->path =
        scope_printf(admin->scope, "%s/%s.%s.sql", dir, migration->name, up ? "up" : "down");
    TRY(files_read_all(admin->ctx, admin->scope, files_os(), migration->path, &text));
    if (!str_utf8_valid(text, &bad_at))
        FAIL(admin->ctx, E_INVALID_TEXT, "%s is not UTF-8 at byte %zu", migration->path, bad_at);
    char *script = str_to_c(admin->scope, text);
    for (size_t i = strncmp(script, "\xEF\xBB\xBF", 3) == 0 ? 3 : 0; i < text.len; i++) {
        if (script[i] != '\r' || script[i + 1] != '\n')
            script[length++] = script[i];
    }
    script[length] = '\0';
    migration->script = str_make(script, length);
done:
    return st;
}

static Status add_file(Admin *admin, const char *dir, const char *file, Migrations *list)
{
    Status st = OK;
    Str name = {file, strcspn(file, ".")};
    size_t digits = strspn(file, "0123456789"), length;
    char *checksum = scope_alloc(admin->scope, 2 * SHA256_BYTES + 1);
    Migration migration = {.version = strtoll(file, NULL, 10),
                           .name = str_to_c(admin->scope, name),
                           .checksum = checksum};
    uint8_t digest[DIGEST_BYTES_MAX];

    if (strcmp(file + name.len, ".down.sql") == 0)
        return OK;
    if (strcmp(file + name.len, ".up.sql") != 0 || digits > VERSION_DIGITS_MAX ||
        migration.version <= 0 || file[digits] != '_' || !migration_name_is_valid(name))
        FAIL(admin->ctx, E_INVALID_PARAMETER_VALUE, "%s/%s is not named like 1_name.up.sql", dir,
             file);
    if (find(list, migration.version))
        FAIL(admin->ctx, E_INVALID_PARAMETER_VALUE, "two migrations have version %lld",
             (long long)migration.version);
    TRY(read_script(admin, dir, true, &migration));
    TRY(crypto_digest(admin->ctx, DIGEST_SHA256, migration.script, digest, &length));
    for (size_t i = 0; i < length; i++)
        snprintf(checksum + 2 * i, 3, "%02x", digest[i]);
    array_push(admin->scope, list, migration);
done:
    return st;
}

Status migrations_read_files(Admin *admin, const char *dir, Migrations *list)
{
    Status st = OK;
    uint32_t count;
    char **files;

    TRY(files_list(admin->ctx, admin->scope, files_os(), dir, &files, &count));
    for (uint32_t i = 0; i < count; i++) {
        if (files[i][0] != '.' && str_equal_nocase(str_from(strrchr(files[i], '.')), STR(".sql")))
            TRY(add_file(admin, dir, files[i], list));
    }
    sort(list);
done:
    return st;
}

Status migrations_read_history(Admin *admin, PgClient *client, Migrations *list)
{
    Status st = OK;
    int64_t version = 0;

    TRY(pg_client_execute(admin->ctx, client, "SELECT to_regclass('" MIGRATIONS_TABLE "')"));
    if (*pg_client_value(client, 0, 0) == '\0')
        return OK;
    TRY(pg_client_execute(admin->ctx, client,
                          "SELECT version, name, checksum, complete FROM " MIGRATIONS_TABLE
                          " ORDER BY 1"));
    for (int row = 0; row < pg_client_rows_count(client); row++) {
        version = strtoll(pg_client_value(client, row, 0), NULL, 10);
        Migration *file = find(list, version);

        if (file == NULL)
            array_push(
                admin->scope, list,
                (Migration){.version = version,
                            .state = MIGRATION_MISSING,
                            .name = scope_strdup(admin->scope, pg_client_value(client, row, 1))});
        else if (*pg_client_value(client, row, 3) != 't')
            file->state = MIGRATION_INCOMPLETE;
        else
            file->state = strcmp(file->checksum, pg_client_value(client, row, 2)) == 0
                              ? MIGRATION_APPLIED
                              : MIGRATION_CHANGED;
    }
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->data[i].state == MIGRATION_PENDING && list->data[i].version < version)
            list->data[i].state = MIGRATION_SKIPPED;
    }
    sort(list);
done:
    return st;
}

Status migration_prepare(Admin *admin, const char *dir, bool up, Migration *migration)
{
    Status st = OK;

    if (!up)
        TRY(read_script(admin, dir, false, migration));
    migration->is_atomic =
        strncmp(migration->script.ptr, NO_TRANSACTION, strlen(NO_TRANSACTION)) != 0;
    TRY(sql_parse(admin->ctx, admin->scope, migration->script, &migration->statements));
    if (migration->statements.count == 0)
        FAIL(admin->ctx, E_INVALID_PARAMETER_VALUE, "the migration has no statements");
    for (uint32_t i = 0; i < migration->statements.count; i++) {
        const AstNode *ast = ((const AstStatement *)migration->statements.items[i])->body;

        if (ast_is(ast, AST_TRANSACTION) ||
            (ast_is(ast, AST_COPY) && !((const AstCopy *)ast)->filename.ptr))
            FAIL(admin->ctx, E_FEATURE_NOT_SUPPORTED,
                 "a migration cannot control transactions, or copy from or to the client");
    }
done:
    if (st != OK)
        error_hint(admin->ctx, "See %s. Nothing was run.", migration->path);
    return st;
}

static Status run_statements(Admin *admin, PgClient *client, const Migration *migration)
{
    for (uint32_t i = 0; i < migration->statements.count; i++) {
        const AstStatement *statement = (const AstStatement *)migration->statements.items[i];
        Status st =
            pg_client_execute(admin->ctx, client,
                              scope_strndup(admin->scope, migration->script.ptr + statement->start,
                                            statement->length));

        if (st != OK) {
            error_hint(admin->ctx, "See statement %u of %s, which %s.", i + 1, migration->path,
                       migration->is_atomic ? "was rolled back" : "is now marked incomplete");
            return st;
        }
    }
    return pg_client_execute(admin->ctx, client,
                             "RESET SESSION AUTHORIZATION; RESET ROLE; RESET ALL");
}

Status migration_run(Admin *admin, PgClient *client, bool up, Migration *migration)
{
    Status st = OK;
    Ctx *ctx = admin->ctx;
    long long version = migration->version;

    TRY(pg_client_execute(
        ctx, client,
        "CREATE TABLE IF NOT EXISTS " MIGRATIONS_TABLE
        " (version bigint PRIMARY KEY, name text NOT NULL, checksum text NOT NULL, "
        "complete boolean NOT NULL, applied_at timestamptz NOT NULL DEFAULT now())"));
    if (migration->is_atomic)
        TRY(pg_client_execute(ctx, client, "BEGIN"));
    TRY(pg_client_execute(ctx, client,
                          scope_printf(admin->scope,
                                       "INSERT INTO " MIGRATIONS_TABLE
                                       " VALUES (%lld, '%s', '%s', false) ON CONFLICT (version) DO "
                                       "UPDATE SET complete = false",
                                       version, migration->name, migration->checksum)));
    if (!migration->is_atomic)
        migration->state = MIGRATION_INCOMPLETE;
    TRY(run_statements(admin, client, migration));
    TRY(pg_client_execute(ctx, client,
                          scope_printf(admin->scope, "%s WHERE version = %lld",
                                       up ? "UPDATE " MIGRATIONS_TABLE " SET complete = true"
                                          : "DELETE FROM " MIGRATIONS_TABLE,
                                       version)));
    if (migration->is_atomic)
        TRY(pg_client_execute(ctx, client, "COMMIT"));
    migration->state = up ? MIGRATION_APPLIED : MIGRATION_PENDING;
    migration->has_run = true;
done:
    return st;
}
