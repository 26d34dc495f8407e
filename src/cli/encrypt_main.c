// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot encrypt`: encrypts a closed data directory in place, or wraps the keys of an encrypted
// one anew. The directory's own conversion begins first and ends last, so a cluster node does not
// start while any of its sets or Raft logs is still plain. One thread.
#include "bucket/bucket.h"
#include "cli/cli.h"
#include "cluster/engine.h"
#include "cluster/log/log_keys.h"
#include "monitor/local_events.h"
#include "os/kms/kms.h"
#include "os/sealed_files.h"
#include "server/metrics/metrics.h"
#include "storage/keys/convert.h"

#include <stdio.h>

static const char usage[] =
    "Usage: dbaspot encrypt DIR (--encryption-key URIS | --encryption-key-file FILE)\n\n"
    "Encrypts a plain data directory that no server has open. If it is interrupted, run it again:\n"
    "until then the directory does not open. Replication slots of standbys and the log archive "
    "are\n"
    "dropped, so take a new backup afterwards.\n\n"
    "On an encrypted directory it wraps the data keys with the first master key given; the master\n"
    "key that wraps them now must be given too. With both flags, the key file counts as the "
    "last.\n";

typedef struct EncryptJob {
    Scope *scope;
    Settings *plain; /* without master keys */
    KeyProvider provider;
    bool was_plain;
} EncryptJob;

static Status has(Ctx *ctx, const EncryptJob *job, const char *dir, const char *name, bool *out)
{
    return files_exists(ctx, files_os(), scope_printf(job->scope, "%s/%s", dir, name), out);
}

static void close_lock(void *file)
{
    file_close(file);
}

static Status lock(Ctx *ctx, const EncryptJob *job, const char *dir, const char *name)
{
    Status st = OK;
    File *file = NULL;
    bool locked;

    TRY(file_open(ctx, files_os(), scope_printf(job->scope, "%s/%s", dir, name),
                  FILE_WRITE | FILE_CREATE, &file));
    scope_defer(job->scope, close_lock, file);
    TRY(file_lock(ctx, file, &locked));
    if (!locked)
        FAIL(ctx, E_LOCK_FILE_EXISTS, "data directory \"%s\" is already in use by another process",
             dir);
done:
    return st;
}

static Status begin_raft(Ctx *ctx, const EncryptJob *job, const char *dir)
{
    Status st = OK;
    bool has_snapshot;

    TRY(lock(ctx, job, dir, NODE_RAFT_DIR "/lock"));
    TRY(files_exists(ctx, files_os(), scope_printf(job->scope, ENGINE_SNAPSHOT_DIR, dir),
                     &has_snapshot));
    if (has_snapshot)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
             "\"%s\" has a snapshot to install: start and stop the node first", dir);
    TRY(files_remove_tree(ctx, files_os(), scope_printf(job->scope, ENGINE_INCOMING_DIR, dir)));
done:
    return st;
}

static Status begin(Ctx *ctx, EncryptJob *job, const char *dir)
{
    Status st = OK;
    NodeOptions options = {.dir = dir, .settings = job->plain, .replica = true, .clustered = true};
    bool is_member, has_data, is_encrypted, is_begun;
    Node *node = NULL;
    bool is_attached;

    TRY(bucket_is_attached(ctx, dir, &is_attached));
    if (is_attached) {
        st = error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                         "the database of \"%s\" is in an object store", dir);
        error_hint(ctx, "Change its master key with dbaspot_rotate_master_key(). To encrypt it, "
                        "restore it to a "
                        "directory, encrypt that, and move it to a new location.");
        return st;
    }
    TRY(node_is_cluster_member(ctx, dir, &is_member));
    if (is_member)
        TRY(begin_raft(ctx, job, dir));
    TRY(has(ctx, job, dir, "wos", &has_data));
    TRY(has(ctx, job, dir, KEYRING_NAME, &is_encrypted));
    TRY(has(ctx, job, dir, KEYRING_CONVERTING, &is_begun));
    if (has_data && !is_encrypted && !is_begun) {
        TRY(node_open(ctx, &options, &node));
        st = convert_begin(ctx, node_storage(node), job->provider);
        node_close_fast(node);
    }
    if (st == OK && has_data)
        st = lock(ctx, job, dir, STORAGE_LOCK_NAME);
done:
    return st;
}

/* These plain files are not worth converting. */
static Status remove_histories(Ctx *ctx, EncryptJob *job, const char *dir)
{
    static const char *const names[] = {METRICS_FILE, RECENT_METRICS_FILE};
    Status st = OK;

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        bool exists;

        TRY(has(ctx, job, dir, names[i], &exists));
        if (exists)
            TRY(files_unlink(ctx, files_os(), scope_printf(job->scope, "%s/%s", dir, names[i])));
    }
done:
    return st;
}

static Status encrypt_events(Ctx *ctx, const EncryptJob *job, const char *dir)
{
    Status st = OK;
    KeyringPlace place = {files_os(), dir, KEYRING_CONVERTING, job->provider};
    const char *path = scope_printf(job->scope, "%s/" LOCAL_EVENTS_FILE, dir);
    Keyring *ring = NULL;
    Files *sealed = NULL;
    bool exists, is_sealed = false;

    TRY(files_exists(ctx, files_os(), path, &exists));
    if (exists)
        TRY(sealed_files_is_sealed(ctx, files_os(), path, &is_sealed));
    if (!exists || is_sealed) /* an interrupted run may have encrypted it */
        return OK;
    TRY(keyring_open(ctx, &place, &ring));
    sealed = sealed_files_with_keys(files_os(), keyring_keys(ring));
    TRY(local_events_rewrite(ctx, files_os(), sealed, dir));
done:
    sealed_files_free(sealed);
    keyring_close(ring);
    return st;
}

static Status finish(Ctx *ctx, EncryptJob *job, const char *dir)
{
    Status st = OK;
    Keyring *ring = NULL;
    bool is_member, is_encrypted, is_begun;

    TRY(node_is_cluster_member(ctx, dir, &is_member));
    TRY(has(ctx, job, dir, KEYRING_NAME, &is_encrypted));
    TRY(has(ctx, job, dir, KEYRING_CONVERTING, &is_begun));
    if (is_begun) {
        TRY(remove_histories(ctx, job, dir));
        TRY(encrypt_events(ctx, job, dir));
        TRY(convert_files(ctx, files_os(), dir, job->provider));
    }
    if (is_member)
        TRY(log_keys_encrypt(
            ctx, &(RaftLogOptions){.files = files_os(), .dir = dir, .keys = job->provider}));
    if (is_begun) {
        TRY(convert_finish(ctx, files_os(), dir));
    } else if (is_encrypted) {
        TRY(keyring_open(ctx, &(KeyringPlace){files_os(), dir, KEYRING_NAME, job->provider},
                         &ring));
        TRY(keyring_rewrap(ctx, ring));
    }
    job->was_plain = is_begun;
done:
    keyring_close(ring);
    return st;
}

/* A repeated run with another key must fail before it gives that key to a set. */
static Status check_key(Ctx *ctx, const EncryptJob *job, const char *dir)
{
    Status st = OK;
    KeyringPlace place = {files_os(), dir, KEYRING_CONVERTING, job->provider};
    Keyring *ring = NULL;
    bool is_begun;

    TRY(has(ctx, job, dir, KEYRING_CONVERTING, &is_begun));
    if (is_begun)
        TRY(keyring_open(ctx, &place, &ring));
done:
    keyring_close(ring);
    return st;
}

static Status convert(Ctx *ctx, EncryptJob *job, const char *dir)
{
    Status st = OK;
    const char *sets = scope_printf(job->scope, "%s/" NODE_SETS_DIR, dir);
    bool has_data, is_member, has_sets;
    char **names = NULL;
    uint32_t count = 0;

    TRY(has(ctx, job, dir, "wos", &has_data));
    TRY(node_is_cluster_member(ctx, dir, &is_member));
    if (!has_data && !is_member)
        FAIL(ctx, E_UNDEFINED_FILE, "\"%s\" is not a data directory", dir);
    TRY(begin(ctx, job, dir));
    TRY(check_key(ctx, job, dir));
    TRY(files_exists(ctx, files_os(), sets, &has_sets));
    if (has_sets)
        TRY(files_list(ctx, job->scope, files_os(), sets, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        const char *set = scope_printf(job->scope, "%s/%s", sets, names[i]);

        TRY(begin(ctx, job, set));
        TRY(finish(ctx, job, set));
    }
    TRY(finish(ctx, job, dir));
    printf(job->was_plain ? "encrypted \"%s\"\n" : "wrapped the keys of \"%s\" anew\n", dir);
done:
    return st;
}

int encrypt_main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "--help") == 0)
        return fputs(usage, stdout) < 0;
    EncryptJob job = {.scope = scope_open(NULL, "encrypt"), .plain = settings_new()};
    Settings *defaults = settings_new();
    Ctx ctx = {0};
    int code = 2;

    kms_cache_hold();
    if (cli_settings(&ctx, job.plain, NULL, &argc, argv) == OK)
        job.provider = kms_provider_from_settings(job.scope, job.plain);
    else
        (void)cli_fail(&ctx);
    settings_reset(job.plain, defaults, SETTING_ENCRYPTION_KEY);
    settings_reset(job.plain, defaults, SETTING_ENCRYPTION_KEY_FILE);
    settings_reset(job.plain, defaults, SETTING_AUDIT_DIR);
    if (job.provider.wrap && argc == 2 && argv[1][0] != '-')
        code = convert(&ctx, &job, files_absolute(job.scope, argv[1])) == OK ? 0 : cli_fail(&ctx);
    else
        fputs(usage, stderr);
    kms_cache_release();
    ctx_free(&ctx);
    settings_free(defaults);
    settings_free(job.plain);
    scope_close(job.scope);
    return code;
}
