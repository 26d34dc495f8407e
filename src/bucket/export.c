// SPDX-License-Identifier: Apache-2.0
//
// Moving a database out of an object store: the directory is built as for a server that never takes
// the head, the log is applied, and then every remote file is downloaded. See branch.h.
#include "bucket/branch.h"

#include "base/memory.h"
#include "bucket/bucket_int.h"
#include "os/durable_dir.h"
#include "os/file_wait.h"
#include "os/kms/kms.h"
#include "os/random.h"
#include "storage/export/checkpoint.h"
#include "storage/export/timeline.h"

#include <inttypes.h>

typedef struct Export {
    Bucket *bucket;
    StoreNames remote;
} Export;

static Status apply_log(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    const Settings *settings = bucket->options.settings;
    StorageOptions options = {.dir = bucket->options.dir,
                              .memory_limit = (size_t)settings_int(settings, SETTING_MEMORY_LIMIT),
                              .replica = true,
                              .keys = bucket->options.keys,
                              .remote = bucket_files_prepare(bucket->files)};

    TRY(storage_open(ctx, &options, &bucket->storage));
    st = replay_log(ctx, bucket);
    if (st == OK)
        st = checkpoint_sync_log(ctx, bucket->storage);
    storage_close_fast(bucket->storage);
done:
    return st;
}

static Status download(Ctx *ctx, void *arg, uint32_t index)
{
    Status st = OK;
    const Export *self = arg;
    char *path = mem_printf("%s/%s", self->bucket->options.dir, self->remote.data[index]);
    char *buffer = mem_alloc(OBJECT_BLOCK_BYTES);
    const _Atomic bool *outer_cancel = file_wait_watch(ctx->cancel);
    File *from = NULL, *to = NULL;
    size_t got = OBJECT_BLOCK_BYTES;

    TRY(file_open(ctx, (Files *)self->bucket->files, path, FILE_READ, &from));
    TRY(file_open(ctx, files_os(), path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &to));
    for (uint64_t offset = 0; got == OBJECT_BLOCK_BYTES; offset += got) {
        TRY(ctx_check_cancel(ctx));
        TRY(file_read_some(ctx, from, buffer, OBJECT_BLOCK_BYTES, offset, &got));
        TRY(file_write(ctx, to, buffer, got, offset));
    }
    TRY(file_sync(ctx, to));
done:
    file_wait_watch(outer_cancel);
    file_close(from);
    file_close(to);
    mem_free(buffer);
    mem_free(path);
    return st;
}

static Status copy_branch(Ctx *ctx, Scope *scope, Bucket *bucket, const char *name)
{
    Status st = OK;
    const char *dir = bucket->options.dir;
    Export self = {.bucket = bucket};
    Branch *branch;
    CopyMark mark;
    Root root;

    TRY(root_read(ctx, scope, bucket->stores, &root, NULL));
    TRY(root_require(ctx, &root, name, &branch));
    TRY(head_read_of(ctx, bucket->stores, branch, bucket->head, &bucket->tag));
    bucket->has_parts = root_has_parts(&root, branch->group);
    bucket->commons->branch = name;
    bucket->commons->branch_group = branch->group;
    TRY(durable_dir_make(ctx, dir));
    TRY(files_make_dir(ctx, files_os(), scope_printf(scope, "%s/" BUCKET_DIR, dir)));
    bucket->local =
        (LocalState){.phase = PHASE_BUILDING, .url = stores_url(bucket->stores), .branch = name};
    TRY(build_directory(ctx, bucket));
    TRY(cache_scan(ctx, bucket->cache));
    TRY(apply_log(ctx, bucket));
    bucket_files_list_remote(bucket->files, scope, &self.remote);
    TRY(stores_each(ctx, self.remote.count, download, &self));
    TRY(files_sync_dir(ctx, files_os(), scope_printf(scope, "%s/wos", dir)));
    TRY(files_sync_dir(ctx, files_os(), scope_printf(scope, "%s/ros", dir)));
    TRY(copy_mark_new(ctx, &mark));
    mark.base_ts = bucket->head->through_ts;
    TRY(copy_mark_write(ctx, dir, &mark));
    cache_halt(bucket->cache);
    TRY(files_remove_tree(ctx, files_os(), scope_printf(scope, "%s/" BUCKET_DIR, dir)));
    TRY(files_sync_dir(ctx, files_os(), dir));
done:
    return st;
}

Status branch_export(Ctx *ctx, const Settings *settings, const BranchRequest *request,
                     const char *dir, const ExportFinish *finish, Timestamp *at_ts)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "export");
    Settings *own = settings_copy(settings);
    BucketOptions options = {.dir = files_absolute(scope, dir),
                             .settings = own,
                             .keys = kms_provider_from_settings(scope, settings)};
    BranchRequest pin = *request;
    Bucket *bucket = NULL;
    BranchResult result;
    Ctx cleanup = {0};
    uint64_t number;

    TRY(settings_set(ctx, own, SETTING_OBJECT_STORE_CACHE_SIZE, STR("256MB")));
    TRY(random_entropy(ctx, &number, sizeof number));
    pin.is_export = true;
    pin.name = scope_printf(scope, EXPORT_PREFIX "%016" PRIx64, number);
    TRY(bucket_new(ctx, &options, settings_string(settings, SETTING_OBJECT_STORE).ptr, &bucket));
    TRY(branch_create(ctx, bucket->stores, &pin, &result));
    *at_ts = result.at_ts;
    st = copy_branch(ctx, scope, bucket, pin.name);
    if (st == OK && (bucket->has_parts || request->omitted_sets.len))
        st = finish->run(ctx, finish->arg, options.dir, bucket->commons);
    if (branch_drop(&cleanup, bucket->stores, pin.name) != OK)
        error_clear(&cleanup); /* it stays in the list of branches, where it can be dropped */
done:
    bucket_close(bucket);
    settings_free(own);
    scope_close(scope);
    return st;
}
