// SPDX-License-Identifier: Apache-2.0
//
// Opening a branch: deciding what the data directory is worth, and taking the head. Nothing is
// taken before the directory is ready, so a wrong key or a failed download leaves the branch as it
// was. See bucket.h.
#include "bucket/bucket_int.h"

#include "base/memory.h"
#include "bucket/branch.h"
#include "os/clock.h"
#include "os/durable_dir.h"
#include "os/host.h"
#include "os/path.h"
#include "os/random.h"
#include "os/stamp.h"
#include "storage/export/role.h"
#include "storage/export/timeline.h"

#define TAKEOVER_POLL_NS    (SECOND_NS / 2)
/* The cache of a read-only open, which is in memory. */
#define READING_CACHE_BYTES ((uint64_t)256 << 20)

typedef enum Plan { PLAN_CONTINUE, PLAN_UPLOAD, PLAN_BUILD } Plan;

typedef struct Opening {
    Bucket *bucket;
    Root root;
    Branch *branch;
    bool is_forced, has_data;
    uint64_t stamp;
    bool is_copy;      /* of a directory whose server may still run */
    bool is_head_lost; /* the directory takes its place */
} Opening;

/* --- the directory -------------------------------------------------------------------------- */

Status bucket_is_attached(Ctx *ctx, const char *dir, bool *out)
{
    Scope *scope = scope_open(NULL, "bucket state");
    LocalState state;
    Status st = local_state_read(ctx, scope, dir, &state);

    *out = local_state_is_attached(&state);
    scope_close(scope);
    return st;
}

Status bucket_new(Ctx *ctx, const BucketOptions *options, const char *url, Bucket **out)
{
    Scope *scope = scope_open(NULL, "bucket");
    Bucket *bucket = *out = scope_new(scope, Bucket);
    const Settings *settings = options->settings;

    bucket->scope = scope;
    bucket->options = *options;
    bucket->head = scope_new(scope, Head);
    bucket->written = scope_new(scope, Head);
    bucket->writing = scope_new(scope, Head);
    bucket->commits_to_store =
        !options->member && settings_int(settings, SETTING_COMMIT_TO) != COMMIT_TO_DISK;
    bucket->ship_ns = settings_int(settings, SETTING_ARCHIVE_TIMEOUT) * 1000000;
    bucket->publish_ns = settings_int(settings, SETTING_OBJECT_STORE_CHECKPOINT_INTERVAL) * 1000000;
    mutex_init(&bucket->mutex);
    condition_init(&bucket->changed);
    condition_init(&bucket->shipper.wakes);
    condition_init(&bucket->publisher.wakes);
    condition_init(&bucket->keeper.wakes);
    condition_init(&bucket->watch.wakes);
    bucket->commons = options->member ? options->member->commons : NULL;
    Status st = bucket->commons ? OK : commons_new(ctx, scope, settings, url, &bucket->commons);
    if (st == OK)
        bucket->stores = bucket->commons->stores;
    return st;
}

static void close_files(Bucket *bucket)
{
    if (bucket->cache)
        cache_halt(bucket->cache);
    bucket_files_close(bucket->files);
    cache_free(bucket->cache);
    bucket->files = NULL;
    bucket->cache = NULL;
}

Status bucket_open_files(Ctx *ctx, Bucket *bucket)
{
    const char *dir = bucket->options.dir;
    /* A founder changes the table before it writes its state anew. */
    uint64_t table_bytes = bucket->options.member ? 0 : bucket->local.table_bytes;
    BlockCacheOptions cache = {.stores = bucket->stores, .on_miss = bucket->options.on_miss};

    if (bucket->options.read_only) {
        cache.room = cache_room_new(bucket->scope, READING_CACHE_BYTES);
    } else {
        cache.room = bucket->commons->room;
        cache.dir = scope_printf(bucket->scope, "%s/" BUCKET_DIR "/cache", dir);
    }
    close_files(bucket);
    bucket->cache = cache_new(&cache);
    return bucket_files_open(ctx,
                             &(BucketFilesOptions){dir, bucket->stores, bucket->cache, table_bytes,
                                                   .notes_copies = !bucket_is_part(bucket),
                                                   .read_only = bucket->options.read_only},
                             &bucket->files);
}

Status bucket_open_as_it_is(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;

    if (bucket->local.phase == PHASE_BUILDING)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
             "data directory \"%s\" has not finished opening its branch", bucket->options.dir);
    TRY(bucket_open_files(ctx, bucket));
    TRY(cache_scan(ctx, bucket->cache));
    bucket->remote = bucket_files_prepare(bucket->files);
done:
    return st;
}

/* A reader creates no lock file. Whoever has the directory open has done so. */
static Status take_lock(Ctx *ctx, const Bucket *bucket, const char *name, File **out)
{
    Status st = OK;
    const char *dir = bucket->options.dir, *path = scope_printf(bucket->scope, "%s/%s", dir, name);
    bool is_wanted = true, locked = false;

    if (bucket->options.read_only)
        TRY(files_exists(ctx, files_os(), path, &is_wanted));
    if (!is_wanted)
        return OK;
    TRY(file_open(ctx, files_os(), path, FILE_WRITE | FILE_CREATE, out));
    TRY(file_lock(ctx, *out, &locked));
    if (!locked)
        FAIL(ctx, E_LOCK_FILE_EXISTS, "data directory \"%s\" is already in use by another process",
             dir);
done:
    return st;
}

/* Storage's own lock keeps out a process without the object store, until storage takes it. */
static Status lock_directory(Ctx *ctx, Bucket *bucket, File **storage_lock)
{
    Status st = OK;
    Scope *scope = bucket->scope;
    const char *dir = bucket->options.dir;

    TRY(durable_dir_make(ctx, dir));
    TRY(take_lock(ctx, bucket, STORAGE_LOCK_NAME, storage_lock));
    TRY(files_make_dir(ctx, files_os(), scope_printf(scope, "%s/" BUCKET_DIR, dir)));
    TRY(take_lock(ctx, bucket, BUCKET_DIR "/lock", &bucket->lock));
    TRY(files_sync_dir(ctx, files_os(), dir));
done:
    return st;
}

/* --- deciding ------------------------------------------------------------------------------- */

/* The directory was taken out of the cluster that owns the head. */
static bool is_recovered(const LocalState *local, const Head *head)
{
    return local->group == head->group && head->cluster_id && head->cluster_id == local->cluster_id;
}

static bool is_mine(const LocalState *local, const Head *head)
{
    return is_recovered(local, head) ||
           (local->group == head->group && head->token &&
            (head->token == local->token || head->token == local->previous_token));
}

static Status refuse_second_database(Ctx *ctx, const Opening *self)
{
    error_raise(ctx, E_DUPLICATE_FILE,
                "data directory \"%s\" holds a database, and so does branch \"%s\"",
                self->bucket->options.dir, self->branch->name);
    if (bucket_files_table_bytes(self->bucket->options.dir))
        error_detail(ctx, "The directory has used an object store, but its file \"" BUCKET_DIR
                          "/state\" is missing.");
    error_hint(ctx,
               "Open the branch with an empty directory, or move this one to an unused location.");
    return E_DUPLICATE_FILE;
}

static Status refuse_to_discard(Ctx *ctx, const Opening *self)
{
    const Bucket *bucket = self->bucket;

    error_raise(
        ctx, E_NOT_IN_PREREQUISITE_STATE,
        "data directory \"%s\" may have commits of branch \"%s\" that the object store lacks",
        bucket->options.dir, bucket->local.branch);
    if (bucket->local.group == self->branch->group)
        error_detail(ctx, "Another server has taken the branch since.");
    error_hint(ctx, "Use another directory, or discard those commits with --force.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

static Status refuse_older_store(Ctx *ctx, const Opening *self)
{
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                "the object store has an older state of branch \"%s\" than data directory \"%s\"",
                self->branch->name, self->bucket->options.dir);
    error_hint(ctx, "If the store was restored from a copy, use another directory, or discard this "
                    "one with --force.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

static Status choose_plan(Ctx *ctx, const Opening *self, Plan *out)
{
    const LocalState *local = &self->bucket->local;
    const Head *head = self->bucket->head;
    bool is_current =
        is_recovered(local, head) || (is_mine(local, head) && local->sequence >= head->sequence);

    *out = PLAN_BUILD;
    if (!self->has_data || local->phase == PHASE_BUILDING)
        return OK;
    if (!local_state_is_attached(local)) {
        *out = PLAN_UPLOAD;
        return head->checkpoints_count == 0 || is_current ? OK : refuse_second_database(ctx, self);
    }
    if (local->group == head->group && local->counter > head->counter)
        return self->is_forced ? OK : refuse_older_store(ctx, self);
    if (self->is_copy && local->commits_to_store && !self->is_head_lost)
        return OK; /* its files may be from different moments, and the store has all commits */
    const Branch *last = root_find_group(&self->root, local->group);
    if (is_current)
        *out = PLAN_CONTINUE;
    else if (local->phase == PHASE_ACTIVE && !local->commits_to_store && !self->is_forced && last &&
             !branch_is_replaced(last))
        return refuse_to_discard(ctx, self);
    return OK;
}

static Status refuse_owned(Ctx *ctx, const Opening *self, bool is_running)
{
    error_raise(ctx, E_OBJECT_IN_USE,
                is_running ? "branch \"%s\" is in use by another server"
                           : "branch \"%s\" has not been released by its last server",
                self->branch->name);
    if (self->is_copy)
        error_detail(ctx, "Data directory \"%s\" is a copy of a server's.",
                     self->bucket->options.dir);
    if (!is_running)
        error_hint(ctx,
                   "Stop that server, or start it again if it has crashed. If its disk is lost, "
                   "give --force, which gives up the commits that it had not uploaded.");
    return E_OBJECT_IN_USE;
}

static Status refuse_clustered(Ctx *ctx, const Opening *self)
{
    error_raise(ctx, E_OBJECT_IN_USE, "branch \"%s\" belongs to a cluster", self->branch->name);
    error_hint(ctx,
               "Give --join to add a node to it, or serve a new branch of it. If its disks are "
               "lost, give --force, which gives up the commits that it had not uploaded.");
    return E_OBJECT_IN_USE;
}

/* The wait is only a courtesy to a live owner, and bounds its stale reads. Commits are safe without
   it, since the owner's next write of the head fails. *has_changed: read the head again. */
static Status await_turn(Ctx *ctx, const Opening *self, bool *has_changed)
{
    Status st = OK;
    Bucket *bucket = self->bucket;
    Head *head = bucket->head;
    StoreTag tag = bucket->tag;

    if (branch_is_replaced(self->branch))
        FAIL(ctx, E_UNDEFINED_OBJECT,
             "branch \"%s\" is kept to undo a reset; serve a branch of it instead",
             self->branch->name);
    if (head->state == HEAD_DROPPED)
        FAIL(ctx, E_UNDEFINED_OBJECT, "branch \"%s\" is being dropped or reset",
             self->branch->name);
    if (head->state == HEAD_RELEASED || self->is_forced ||
        (is_mine(&bucket->local, head) && !self->is_copy))
        return OK;
    if (head->cluster_id)
        return refuse_clustered(ctx, self);
    if (!head->commits_to_store && head->checkpoints_count && head->origin != ORIGIN_BRANCH)
        return refuse_owned(ctx, self, false);
    for (int64_t end_ns = clock_mono_ns() + TAKEOVER_NS;
         clock_mono_ns() < end_ns && !*has_changed;) {
        TRY(host_sleep_until(ctx, clock_mono_ns() + TAKEOVER_POLL_NS));
        TRY(head_read_of(ctx, bucket->stores, self->branch, head, &bucket->tag));
        *has_changed = strcmp(tag.text, bucket->tag.text) != 0;
    }
    if (*has_changed && head->state == HEAD_OWNED)
        return refuse_owned(ctx, self, true);
done:
    return st;
}

/* A branch has one history, so a copy cannot be detached from it: what it wrote would reach the
   original. The role tells a copy until "dbaspot attach" renews it. */
static Status refuse_copy(Ctx *ctx, const Opening *self)
{
    Status st = OK;
    const Bucket *bucket = self->bucket;
    DirectoryRole role;

    if (self->is_forced || !local_state_is_attached(&bucket->local))
        return OK;
    TRY(role_read(ctx, bucket->scope, bucket->options.dir, &role));
    if (!role.is_copy)
        goto done;
    st = error_raise(
        ctx, E_NOT_IN_PREREQUISITE_STATE,
        "data directory \"%s\" is a copy, and would write to its original's branch \"%s\"",
        bucket->options.dir, bucket->local.branch);
    error_hint(ctx, "For a trial, serve a new branch from an empty directory; see \"dbaspot "
                    "branch\". If the directory was moved, or replaces its original, run "
                    "\"dbaspot attach --data DIR\".");
done:
    return st;
}

/* --- taking --------------------------------------------------------------------------------- */

/* OBJ-12. With --force, *plan changes if the directory names objects that the store lacks. */
static Status open_existing_files(Ctx *ctx, const Opening *self, Plan *plan)
{
    Status st = OK;
    Bucket *bucket = self->bucket;
    bool is_missing = false;

    TRY(bucket_open_files(ctx, bucket));
    if (bucket->local.phase == PHASE_ACTIVE && !self->is_head_lost)
        TRY(continuity_find_missing(ctx, bucket, &is_missing));
    if (is_missing && !self->is_forced)
        return refuse_older_store(ctx, self);
    if (is_missing)
        *plan = PLAN_BUILD;
done:
    return st;
}

/* The directory is ready for the head as it was read. */
static Status prepare_directory(Ctx *ctx, Opening *self, Plan plan)
{
    static const LocalPhase phases[] = {[PLAN_CONTINUE] = PHASE_ACTIVE,
                                        [PLAN_UPLOAD] = PHASE_UPLOADING,
                                        [PLAN_BUILD] = PHASE_BUILDING};
    Status st = OK;
    Bucket *bucket = self->bucket;
    const Head *head = bucket->head;
    LocalState *local = &bucket->local;
    bool is_diverged =
        plan == PLAN_CONTINUE &&
        (local->is_diverged || (is_recovered(local, head) && local->counter != head->counter &&
                                local->token != head->token));

    if (plan != PLAN_CONTINUE || local->phase == PHASE_SEALED)
        bucket->was_covered = true;
    *local = (LocalState){.phase = phases[plan],
                          .url = stores_url(bucket->stores),
                          .branch = self->branch->name,
                          .root_id = self->root.id,
                          .group = head->group,
                          .previous_token = is_mine(local, head) ? head->token : 0,
                          .sequence = head->sequence,
                          .counter = head->counter,
                          .commits_to_store = bucket->was_covered || local->commits_to_store,
                          .is_diverged = is_diverged,
                          .stamp = self->stamp};
    TRY(random_entropy(ctx, &local->token, sizeof local->token));
    local->token |= 1;
    if (plan == PLAN_BUILD)
        return build_directory(ctx, bucket);
    TRY(local_state_write(ctx, bucket->options.dir, local));
done:
    return st;
}

static void claim(Bucket *bucket)
{
    Head *head = bucket->head;

    if (head->state == HEAD_OWNED && !head->commits_to_store &&
        bucket->local.phase == PHASE_BUILDING && head->origin == ORIGIN_OWN &&
        head->checkpoints_count)
        head->origin = ORIGIN_FORCE;
    owner_claim(bucket, head, bucket->local.token);
    head->commits_to_store = bucket->commits_to_store && bucket->local.commits_to_store;
    head->is_behind = !bucket->was_covered;
}

/* OBJ-11. The branch may also have been dropped and collected since the root was read. */
static Status confirm_first_owner(Ctx *ctx, Scope *scope UNUSED, void *arg, Root *root,
                                  bool *is_changed)
{
    const Branch *branch = arg;

    if (!root_find_group(root, branch->group))
        return error_raise(ctx, E_UNDEFINED_OBJECT, "branch \"%s\" has been dropped or reset",
                           branch->name);
    *is_changed = root_drop_origin(root, branch->group);
    return OK;
}

/* With --force, a directory of the branch stands in for a lost head. Its first checkpoint begins
   the history anew, and until then the head counts as lost for everybody else. */
static Status read_head(Ctx *ctx, Opening *self)
{
    Bucket *bucket = self->bucket;
    const LocalState *local = &bucket->local;
    Head *head = bucket->head;
    Status st = head_read_of(ctx, bucket->stores, self->branch, head, &bucket->tag);

    self->is_head_lost = head_is_lost(st);
    if (!self->is_head_lost || !self->is_forced || !self->has_data || local->cluster_id ||
        (local->phase != PHASE_ACTIVE && local->phase != PHASE_SEALED) ||
        local->group != self->branch->group)
        return st;
    error_clear(ctx);
    *head = (Head){.group = local->group,
                   .token = local->token,
                   .counter = local->counter,
                   .sequence = local->sequence,
                   .origin = ORIGIN_FORCE};
    return head_find_last_epoch(ctx, bucket->stores, head->group, &head->epoch);
}

static Status take_head(Ctx *ctx, Opening *self)
{
    Status st = OK;
    Bucket *bucket = self->bucket;
    StoreKey key = key_of_group(FOLDER_HEADS, self->branch->group);
    bool is_first = false;
    Plan plan;

    for (int attempts = 0; !bucket->is_taken;) {
        bool has_changed = false;

        TRY(read_head(ctx, self));
        TRY(choose_plan(ctx, self, &plan));
        TRY(await_turn(ctx, self, &has_changed));
        if (has_changed)
            continue;
        TRY(refuse_copy(ctx, self));
        if (plan != PLAN_BUILD)
            TRY(open_existing_files(ctx, self, &plan));
        TRY(prepare_directory(ctx, self, plan));
        self->is_copy = false;
        TRY(cache_scan(ctx, bucket->cache));
        bucket->remote = bucket_files_prepare(bucket->files);
        is_first |= bucket->head->epoch == 0;
        TRY(head_reserve_epoch(ctx, bucket->stores, bucket->head));
        claim(bucket);
        bucket->renewed_ns = clock_boot_ns();
        st = head_write(ctx, bucket->stores, bucket->head, &bucket->tag, &bucket->is_taken);
        if (!bucket->is_taken)
            TRY(control_retry(ctx, st, key.text, &attempts));
    }
    if (is_first || self->branch->origin.len)
        TRY(root_update(ctx, bucket->stores, confirm_first_owner, self->branch));
done:
    return st;
}

Status bucket_check_root(Ctx *ctx, const Bucket *bucket, const Root *root)
{
    const LocalState *local = &bucket->local;

    if ((local->phase != PHASE_ACTIVE && local->phase != PHASE_SEALED) ||
        local->root_id == root->id)
        return OK;
    return error_raise(
        ctx, E_CONFIG_FILE,
        "data directory \"%s\" belongs to the database in \"%s\", and \"%s\" holds another",
        bucket->options.dir, local->url, stores_url(bucket->stores));
}

static Status find_branch(Ctx *ctx, Opening *self)
{
    Status st = OK;
    Bucket *bucket = self->bucket;
    const LocalState *local = &bucket->local;
    Str wanted = settings_string(bucket->options.settings, SETTING_BRANCH);
    const char *name = wanted.len                       ? wanted.ptr
                       : local_state_is_attached(local) ? local->branch
                                                        : BRANCH_MAIN;
    bool has_value = local->phase == PHASE_ACTIVE || local->phase == PHASE_SEALED;

    if (has_value || strcmp(name, BRANCH_MAIN) != 0)
        TRY(root_read(ctx, bucket->scope, bucket->stores, &self->root, NULL));
    else
        TRY(root_read_or_create(ctx, bucket->scope, bucket->stores, &self->root));
    TRY(bucket_check_root(ctx, bucket, &self->root));
    if (local->root_id != self->root.id)
        bucket->local.group = 0;
    commons_note_secret(bucket->commons, &self->root);
    TRY(root_require(ctx, &self->root, name, &self->branch));
done:
    return st;
}

/* The groups of a sharded cluster that has been lost end at different times. A reset cuts them at
   one, and fences whatever is left of the cluster. */
static Status cut_lost_cluster(Ctx *ctx, Opening *self)
{
    Status st = OK;
    Bucket *bucket = self->bucket;
    const char *name = self->branch->name;
    BranchResult result;

    if (!self->is_forced || !root_has_parts(&self->root, self->branch->group))
        return OK;
    TRY(head_read_of(ctx, bucket->stores, self->branch, bucket->head, &bucket->tag));
    if (!bucket->head->cluster_id || is_mine(&bucket->local, bucket->head))
        return OK;
    TRY(branch_create(
        ctx, bucket->stores,
        &(BranchRequest){.name = name, .parent = name, .resets = true, .recovers = true}, &result));
    TRY(find_branch(ctx, self));
done:
    return st;
}

static Status take_branch(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    const char *dir = bucket->options.dir;
    Opening self = {.bucket = bucket,
                    .is_forced =
                        settings_bool(bucket->options.settings, SETTING_OBJECT_STORE_FORCE)};
    const Head *head = bucket->head;
    CopyMark mark;

    TRY(files_exists(ctx, files_os(), scope_printf(bucket->scope, "%s/wos", dir), &self.has_data));
    TRY(os_file_stamp(ctx, scope_printf(bucket->scope, "%s/" BUCKET_DIR, dir), &self.stamp));
    self.is_copy = bucket->local.phase == PHASE_ACTIVE && bucket->local.stamp &&
                   bucket->local.stamp != self.stamp;
    TRY(find_branch(ctx, &self));
    TRY(cut_lost_cluster(ctx, &self));
    TRY(take_head(ctx, &self));
    for (uint32_t i = 0; i < self.root.holds.count; i++)
        bucket->has_holds |= self.root.holds.data[i].group == head->group;
    bucket->has_parts = root_has_parts(&self.root, head->group);
    bucket->commons->branch = bucket->local.branch;
    bucket->commons->branch_group = head->group;
    bucket->stored_ts = head->through_ts;
    bucket->stored_counter = head->counter;
    bucket->is_new_branch = head->origin == ORIGIN_BRANCH;
    bucket->needs_base = bucket->is_new_branch || head->checkpoints_count == 0 ||
                         bucket->local.phase == PHASE_UPLOADING || bucket->local.is_diverged ||
                         head->spans_count == HEAD_SPANS_MAX;
    bucket->erased_ts = head->checkpoints_count ? head_newest(head)->erased_ts : 0;
    cache_set_epoch(bucket->cache, head->group, head->epoch);
    TRY(owner_start(ctx, bucket));
    TRY(uploads_start(ctx, bucket->files));
    if (bucket->local.phase != PHASE_UPLOADING)
        TRY(uploads_drop_copies(ctx, bucket->files));
    if (head->origin == ORIGIN_OWN || self.is_head_lost)
        goto done;
    TRY(copy_mark_new(ctx, &mark));
    mark.base_ts = head->through_ts;
    TRY(copy_mark_write(ctx, dir, &mark));
done:
    return st;
}

bool bucket_is_configured(const Settings *settings)
{
    return settings_string(settings, SETTING_OBJECT_STORE).len ||
           settings_string(settings, SETTING_BRANCH).len ||
           settings_int(settings, SETTING_COMMIT_TO) == COMMIT_TO_STORE ||
           settings_int(settings, SETTING_SUSPEND_AFTER) ||
           settings_bool(settings, SETTING_BEHIND_GATEWAY);
}

Status bucket_refuse_settings(Ctx *ctx, const Settings *settings)
{
    if (!bucket_is_configured(settings))
        return OK;
    return error_raise(ctx, E_CONFIG_FILE,
                       "branch, commit_to, suspend_after and behind_gateway need object_store");
}

Status bucket_clear_settings(Ctx *ctx, Settings *settings)
{
    static const struct {
        SettingId id;
        const char *value;
    } defaults[] = {{SETTING_OBJECT_STORE, ""},
                    {SETTING_BRANCH, ""},
                    {SETTING_COMMIT_TO, "auto"},
                    {SETTING_SUSPEND_AFTER, "0"},
                    {SETTING_BEHIND_GATEWAY, "off"}};
    Status st = OK;

    for (size_t i = 0; st == OK && i < ARRAY_COUNT(defaults); i++)
        st = settings_set(ctx, settings, defaults[i].id, str_from(defaults[i].value));
    return st;
}

static Status check_location(Ctx *ctx, const BucketOptions *options, Str url)
{
    if (url.len && !strstr(url.ptr, "://") &&
        (path_is_within(url.ptr, options->dir) || path_is_within(options->dir, url.ptr)))
        return error_raise(ctx, E_CONFIG_FILE,
                           "the object store and the data directory must not contain each other");
    if (url.len && str_equal(url, settings_string(options->settings, SETTING_ARCHIVE)))
        return error_raise(ctx, E_CONFIG_FILE,
                           "the object store and the log archive need different locations");
    return OK;
}

Status bucket_open(Ctx *ctx, const BucketOptions *options, Bucket **out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "bucket state");
    Str url = settings_string(options->settings, SETTING_OBJECT_STORE);
    File *storage_lock = NULL;
    LocalState state;

    *out = NULL;
    TRY(local_state_read(ctx, scope, options->dir, &state));
    if (!local_state_is_attached(&state) && options->read_only)
        goto done;
    if (!local_state_is_attached(&state) && url.len == 0 &&
        !(options->member && options->member->commons)) {
        st = bucket_refuse_settings(ctx, options->settings);
        goto done;
    }
    TRY(bucket_new(ctx, options, url.len ? url.ptr : state.url, out));
    TRY(lock_directory(ctx, *out, &storage_lock));
    TRY(check_location(ctx, options, url));
    TRY(local_state_read(ctx, (*out)->scope, options->dir, &(*out)->local));
    if (!options->read_only)
        continuity_recall_counter(*out);
    if (options->member)
        TRY(member_open(ctx, *out));
    else if (options->read_only || state.set) /* only a set's leader takes its head */
        TRY(bucket_open_as_it_is(ctx, *out));
    else if (options->is_standby)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "a standby cannot keep its data in an object store");
    else
        TRY(take_branch(ctx, *out));
done:
    file_close(storage_lock);
    scope_close(scope);
    return st;
}

/* From now on a table that is shorter has been damaged, and not cut by a crash. */
static void note_table_closed(const Bucket *bucket)
{
    LocalState state = bucket->local;
    Ctx ctx = {0};

    state.phase = PHASE_SEALED;
    state.counter = bucket->stored_counter;
    state.table_bytes = bucket_files_table_bytes(bucket->options.dir);
    if (local_state_write(&ctx, bucket->options.dir, &state) != OK)
        error_clear(&ctx); /* it is sealed all the same */
    ctx_free(&ctx);
}

void bucket_close(Bucket *bucket)
{
    if (!bucket)
        return;
    bucket_stop(bucket);
    member_close(bucket);
    close_files(bucket);
    if (bucket->is_sealed)
        note_table_closed(bucket);
    gate_free(bucket->gate);
    strbuf_free(&bucket->last_record);
    file_close(bucket->lock);
    mem_free(bucket->lost);
    Service *services[] = {&bucket->shipper, &bucket->publisher, &bucket->keeper, &bucket->watch};
    for (size_t i = 0; i < ARRAY_COUNT(services); i++) {
        mem_free(services[i]->failure);
        condition_free(&services[i]->wakes);
    }
    condition_free(&bucket->changed);
    mutex_free(&bucket->mutex);
    scope_close(bucket->scope);
}
