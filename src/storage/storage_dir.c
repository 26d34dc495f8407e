// SPDX-License-Identifier: Apache-2.0
//
// Tells a new data directory from one that has lost a file (STORAGE-5). A database is created in
// this order: the key, log/, wos/CURRENT, the first segment of the log, the role. So whatever
// exists proves that everything before it has existed.
#include "storage/storage_core.h"

#include "os/sealed_files.h"
#include "storage/export/role.h"
#include "storage/keys/keyring.h"

typedef struct Survey {
    Scope *scope;
    Files *files;
    const char *dir;
    bool has_store; /* its object store decides whether the database is new */
} Survey;

static const char *path_of(const Survey *survey, const char *name)
{
    return scope_printf(survey->scope, "%s/%s", survey->dir, name);
}

static Status has(Ctx *ctx, const Survey *survey, const char *name, bool *out)
{
    return files_exists(ctx, survey->files, path_of(survey, name), out);
}

/* *out: the path of a file with that suffix, if it was NULL and the folder has one. */
static Status find_file(Ctx *ctx, const Survey *survey, const char *folder, const char *suffix,
                        const char **out)
{
    Status st = OK;
    uint32_t count = 0;
    char **names;
    bool exists;

    TRY(has(ctx, survey, folder, &exists));
    if (exists)
        TRY(files_list(ctx, survey->scope, survey->files, path_of(survey, folder), &names, &count));
    for (uint32_t i = 0; i < count && !*out; i++) {
        if (str_is(str_from(strrchr(names[i], '.')), suffix))
            *out = scope_printf(survey->scope, "%s/%s/%s", survey->dir, folder, names[i]);
    }
done:
    return st;
}

static Status check_new(Ctx *ctx, const Survey *survey)
{
    Status st = OK;
    const char *found = NULL;
    bool has_role = false;

    TRY(find_file(ctx, survey, "log", ".log", &found));
    TRY(find_file(ctx, survey, "ros", ".parquet", &found));
    TRY(find_file(ctx, survey, "wos", ".sst", &found));
    if (!found && !survey->has_store)
        TRY(has(ctx, survey, ROLE_FILE, &has_role));
    if (has_role)
        found = path_of(survey, ROLE_FILE);
    if (!found)
        goto done;
    st = error_raise(ctx, E_DATA_CORRUPTED, "file \"%s\" is missing",
                     path_of(survey, "wos/CURRENT"));
    error_detail(ctx, "The directory is not new, since it has \"%s\".", found);
    if (has_role)
        error_hint(ctx, "Put back its folders \"wos\", \"log\" and \"ros\", or restore a backup "
                        "into a new directory with \"dbaspot restore\". To start a new database "
                        "here, empty the directory.");
done:
    return st;
}

static Status check_used(Ctx *ctx, const Survey *survey)
{
    Status st = OK;
    bool has_log, has_key, is_converting, is_sealed;

    TRY(has(ctx, survey, "log", &has_log));
    if (!has_log)
        FAIL(ctx, E_DATA_CORRUPTED, "directory \"%s\" is missing", path_of(survey, "log"));
    TRY(has(ctx, survey, KEYRING_NAME, &has_key));
    TRY(has(ctx, survey, KEYRING_CONVERTING, &is_converting));
    if (has_key || is_converting)
        goto done;
    TRY(sealed_files_is_sealed(ctx, survey->files, path_of(survey, "wos/CURRENT"), &is_sealed));
    if (is_sealed)
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\" is missing, and the directory is encrypted",
             path_of(survey, KEYRING_NAME));
done:
    return st;
}

Status storage_survey_dir(Ctx *ctx, const Storage *storage)
{
    Survey survey = {scope_open(NULL, "survey"), storage->raw_files, storage->dir,
                     storage->options.remote != NULL};
    bool is_used = false;
    Status st = has(ctx, &survey, "wos/CURRENT", &is_used);

    if (st == OK)
        st = is_used ? check_used(ctx, &survey) : check_new(ctx, &survey);
    scope_close(survey.scope);
    return st;
}
