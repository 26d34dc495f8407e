// SPDX-License-Identifier: Apache-2.0
//
// Every step can be repeated after a crash: a part ends only when the database no longer needs it.
// See stored.h.
#include "shard/backup/stored.h"

#include "bucket/member/parts.h"
#include "shard/backup/merge.h"
#include "shard/backup/spread.h"
#include "storage/export/timeline.h"

typedef struct Merging {
    const Node *home;
    BucketCommons *store;
    const bool *is_stale;
} Merging;

/* As a replica, which names the part's files and has applied its log. */
static Status open_copy(Ctx *ctx, BucketCommons *store, SetId id, uint32_t incarnation,
                        const Settings *settings, const char *dir, Node **out)
{
    Status st = OK;
    Settings *own = settings_copy(settings);
    BucketMember member = {MEMBER_COPIED, store, .set = id, .incarnation = incarnation};

    TRY(bucket_clear_settings(ctx, own));
    TRY(settings_set(ctx, own, SETTING_AUDIT_DIR, STR("")));
    TRY(files_remove_tree(ctx, files_os(), dir));
    TRY(node_open(
        ctx, &(NodeOptions){.dir = dir, .settings = own, .replica = true, .member = &member}, out));
done:
    settings_free(own);
    return st;
}

/* A repair continues the set's archive on a new timeline. */
Status stored_copy_set(Ctx *ctx, BucketCommons *store, SetId id, const SetInfo *set,
                       const Settings *settings, const char *dir)
{
    Status st = OK;
    Node *node = NULL;
    CopyMark mark;

    if (!store)
        FAIL(ctx, E_CONFIG_FILE, "this node has no object store");
    TRY(open_copy(ctx, store, id, set->incarnation, settings, dir, &node));
    if (set->restore_ts) {
        TRY(spread_detach_set(ctx, node));
        goto done;
    }
    TRY(copy_mark_new(ctx, &mark));
    mark.base_ts = storage_installed_ts(node->storage);
    TRY(storage_wait_durable(ctx, node->storage, mark.base_ts));
    TRY(copy_mark_write(ctx, dir, &mark));
done:
    node_close_fast(node);
    return st;
}

Status shard_spread_branch(Ctx *ctx, Node *node)
{
    Status st = OK;

    if (!node->bucket)
        return OK;
    Scope *scope = scope_open(NULL, "set table");
    SetTable *table = scope_new(scope, SetTable);
    char needed[SETS_MAX];
    size_t count = 0;

    TRY(spread_mark_stored_sets(ctx, node));
    TRY(rows_read_sets(ctx, node->storage, table));
    for (SetId id = 1; id <= table->last; id++) {
        if (set_awaits_restore(&table->sets[id]) && table->sets[id].origin == ORIGIN_STORE)
            needed[count++] = (char)id;
    }
    TRY(parts_end_others(ctx, node->bucket, str_make(needed, count)));
done:
    scope_close(scope);
    return st;
}

/* --- merging -------------------------------------------------------------------------------- */

static Status copy_sets(Ctx *ctx, void *arg, Merge *merge, const SetTable *table UNUSED,
                        const bool *is_used)
{
    Status st = OK;
    const Merging *self = arg;
    char *dir = mem_printf("%s/set", self->home->dir);

    for (SetId id = 1; st == OK && id < SETS_MAX; id++) {
        Node *node = NULL;

        if (is_used[id] && !self->is_stale[id])
            st = open_copy(ctx, self->store, id, UINT32_MAX, self->home->settings, dir, &node);
        if (node)
            st = merge_copy_set(ctx, merge, id, node->storage);
        node_close_fast(node);
    }
    if (st == OK)
        st = files_remove_tree(ctx, files_os(), dir);
    mem_free(dir);
    return st;
}

static Status merge_parts(Ctx *ctx, Node *node, BucketCommons *store, const ShardRestore *shards)
{
    return merge_shards(ctx, node,
                        &(MergeSource){.arg = &(Merging){node, store, shards->is_stale},
                                       .copy_sets = copy_sets,
                                       .shards = shards,
                                       .is_consistent = true});
}

Status shard_merge_branch(Ctx *ctx, Node *node, void (*warn)(void *arg, const char *message),
                          void *arg)
{
    if (!node->bucket)
        return OK;
    Status st = merge_parts(ctx, node, bucket_commons(node->bucket),
                            &(ShardRestore){.warn = warn, .arg = arg});

    return st == OK ? parts_end_others(ctx, node->bucket, STR("")) : st;
}

Status shard_merge_export(Ctx *ctx, const Settings *settings, const char *dir, BucketCommons *store,
                          const ShardRestore *shards)
{
    Status st = OK;
    Settings *own = settings_copy(settings);
    Node *node = NULL;

    TRY(bucket_clear_settings(ctx, own));
    TRY(node_open(ctx, &(NodeOptions){.dir = dir, .settings = own, .replica = true}, &node));
    TRY(merge_parts(ctx, node, store, shards));
done:
    node_close(node);
    settings_free(own);
    return st;
}

/* --- a running cluster ---------------------------------------------------------------------- */

bool shard_may_have_sets(Node *home)
{
    SetTable *table = mem_alloc(sizeof *table);
    Ctx ctx = {0};
    bool has_sets = rows_read_sets(&ctx, home->storage, table) != OK;

    for (SetId id = 1; !has_sets && id <= table->last; id++)
        has_sets = table->sets[id].phase != SET_RETIRED;
    ctx_free(&ctx);
    mem_free(table);
    return has_sets;
}

void stored_note_sets(Node *home, const SetTable *table, bool is_committed)
{
    SetFacts facts[SETS_MAX];

    if (!home->bucket)
        return;
    for (SetId id = 1; id <= table->last; id++) {
        const SetInfo *set = &table->sets[id];

        facts[id - 1] = (SetFacts){.set = id,
                                   .incarnation = set->incarnation,
                                   .is_needed = set_may_have_rows(set) && set->is_founded,
                                   .born_ts = set->founded_ts};
        if (is_committed && (set->phase == SET_RETIRED || set->is_founded))
            facts[id - 1].ended_count = set->incarnation + (set->phase == SET_RETIRED);
    }
    parts_note_sets(home->bucket, facts, table->last);
}
