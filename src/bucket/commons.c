// SPDX-License-Identifier: Apache-2.0
//
// What the groups of one process share: the clients of the store, the room of the cache, and the
// branch. See member/member.h.
#include "bucket/bucket_int.h"

#include "bucket/share.h"

static void free_usage(void *usage)
{
    strbuf_free(&((UsageCarry *)usage)->record);
}

Status commons_new(Ctx *ctx, Scope *scope, const Settings *settings, const char *url,
                   BucketCommons **out)
{
    BucketCommons *self = *out = scope_new(scope, BucketCommons);
    uint64_t cache_bytes = (uint64_t)settings_int(settings, SETTING_OBJECT_STORE_CACHE_SIZE);

    self->scope = scope;
    /* The size is counted in whole blocks. */
    self->room = cache_room_new(scope, cache_bytes / OBJECT_BLOCK_BYTES * OBJECT_BLOCK_BYTES);
    scope_defer(scope, free_usage, &self->usage);
    return stores_open(ctx, scope, scope_strdup(scope, url), &self->stores);
}

UsageCarry *bucket_usage_carry(const Bucket *bucket)
{
    return &bucket->commons->usage;
}

void commons_note_secret(BucketCommons *commons, const Root *root)
{
    if (commons->has_secret)
        return;
    memcpy(commons->secret, root->secret, sizeof commons->secret);
    commons->has_secret = true;
}

bool bucket_commons_know_root(const BucketCommons *commons)
{
    return commons->has_secret && commons->branch_group;
}

const uint8_t *bucket_commons_secret(const BucketCommons *commons, uint32_t group)
{
    return commons->has_secret && group == commons->branch_group ? commons->secret : NULL;
}

static Status check_settings(Ctx *ctx, const Settings *settings)
{
    if (settings_int(settings, SETTING_COMMIT_TO) != COMMIT_TO_STORE)
        return OK;
    error_raise(ctx, E_CONFIG_FILE, "commit_to is for single servers");
    error_hint(ctx, "A cluster acknowledges a commit when a majority of its voters have it.");
    return E_CONFIG_FILE;
}

Status bucket_commons_open(Ctx *ctx, const Settings *settings, const char *dir, BucketCommons **out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "object store");
    Str url = settings_string(settings, SETTING_OBJECT_STORE);
    Str branch = settings_string(settings, SETTING_BRANCH);
    LocalState local;

    *out = NULL;
    TRY(check_settings(ctx, settings));
    TRY(local_state_read(ctx, scope, dir, &local));
    bool is_attached = local_state_is_attached(&local);
    if (!is_attached && url.len == 0) {
        st = bucket_refuse_settings(ctx, settings);
        goto done;
    }
    TRY(commons_new(ctx, scope, settings, url.len ? url.ptr : local.url, out));
    (*out)->branch = branch.len    ? str_to_c(scope, branch)
                     : is_attached ? local.branch
                                   : BRANCH_MAIN;
    if (local.cluster_id && strcmp((*out)->branch, local.branch) != 0)
        FAIL(ctx, E_CONFIG_FILE, "data directory \"%s\" belongs to the cluster of branch \"%s\"",
             dir, local.branch);
done:
    if (!*out)
        scope_close(scope);
    return st;
}

void bucket_commons_close(BucketCommons *commons)
{
    if (commons)
        scope_close(commons->scope);
}

BucketCommons *bucket_commons(const Bucket *bucket)
{
    return bucket->commons;
}

Status member_check_branch(Ctx *ctx, const BucketCommons *commons, Str branch)
{
    if (commons && str_is(branch, commons->branch))
        return OK;
    error_raise(ctx, E_CONFIG_FILE,
                "the cluster keeps its data in branch \"%.*s\" of an object store",
                (int)MIN(branch.len, BRANCH_NAME_SIZE), branch.ptr);
    error_hint(ctx, "Give every node the same --object-store and --branch.");
    return E_CONFIG_FILE;
}
