// SPDX-License-Identifier: Apache-2.0
//
// An open branch from its first commit to its release, and what others may ask of it meanwhile.
// See bucket.h and share.h.
#include "bucket/bucket_int.h"

#include "bucket/share.h"
#include "os/clock.h"
#include "storage/export/retention.h"
#include "storage/keys/rotation.h"
#include "storage/replica/replica.h"
#include "storage/sharded/shard_storage.h"
#include "storage/storage_key.h"

#include <stdio.h>

/* --- starting ------------------------------------------------------------------------------- */

const RemoteFiles *bucket_remote(const Bucket *bucket)
{
    return bucket->remote;
}

bool bucket_is_new_branch(const Bucket *bucket)
{
    return bucket->is_new_branch;
}

bool bucket_is_alone(const Bucket *bucket)
{
    return !bucket->membership && bucket->is_taken;
}

/* So that an empty disk needs no old key. */
static Status on_rotated(Ctx *ctx, void *bucket)
{
    return bucket_publish(ctx, bucket, false);
}

Status bucket_use_storage(Ctx *ctx, Bucket *bucket, Storage *storage)
{
    Status st = OK;
    Timestamp through_ts = bucket->head->through_ts, held_ts;

    bucket->storage = storage;
    rotation_follow(storage_keyring(storage), on_rotated, bucket);
    if (bucket->membership)
        return member_use_storage(ctx, bucket);
    if (!bucket->is_taken)
        return OK;
    if (!bucket->local.is_diverged)
        TRY(replay_log(ctx, bucket));
    TRY(storage_promote(ctx, storage, NULL));
    (void)storage_raise_clock(storage, through_ts);
    TRY(retention_hold(ctx, storage, REMOTE_SLOT, through_ts, &held_ts));
    mutex_lock(&bucket->mutex);
    bucket->needs_base |= held_ts > through_ts;
    bucket->changes_count = bucket->has_holds ? UINT64_MAX : bucket_files_changes(bucket->files);
    mutex_unlock(&bucket->mutex);
done:
    return st;
}

static void on_commit_awaited(void *arg)
{
    Bucket *bucket = arg;

    mutex_lock(&bucket->mutex);
    if (++bucket->shipper.asked >= bucket->shipper.awaited)
        condition_signal(&bucket->shipper.wakes);
    mutex_unlock(&bucket->mutex);
}

Status bucket_start_uploading(Ctx *ctx, Bucket *bucket)
{
    Status st = thread_start(ctx, &bucket->shipper.thread, "log upload", shipper_run, bucket);

    return st == OK ? thread_start(ctx, &bucket->publisher.thread, "publish", publisher_run, bucket)
                    : st;
}

Status bucket_start(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    Head *head = bucket->head;
    bool needs_base = bucket->needs_base, was_forced = head->origin == ORIGIN_FORCE;

    TRY(bucket_start_uploading(ctx, bucket));
    if (needs_base)
        TRY(bucket_publish(ctx, bucket, false));
    else if (was_forced || bucket->commits_to_store)
        TRY(shipper_flush(ctx, bucket, false));
    mutex_lock(&bucket->mutex);
    bucket->version +=
        head->origin != ORIGIN_OWN || head->commits_to_store != bucket->commits_to_store;
    head->origin = ORIGIN_OWN;
    head->commits_to_store = bucket->commits_to_store;
    mutex_unlock(&bucket->mutex);
    if (was_forced || bucket->commits_to_store)
        TRY(owner_sync(ctx, bucket, clock_boot_ns() - bucket->renewed_ns > LEASE_NS / 2));
    bucket->local.phase = PHASE_ACTIVE;
    bucket->local.is_diverged = false;
    bucket->local.counter = bucket->stored_counter;
    bucket->local.commits_to_store = bucket->commits_to_store;
    TRY(local_state_write(ctx, bucket->options.dir, &bucket->local));
    TRY(uploads_drop_copies(ctx, bucket->files));
    if (bucket->commits_to_store)
        bucket->gate = gate_attach(bucket->storage, on_commit_awaited, bucket);
    mutex_lock(&bucket->mutex);
    bucket->is_started = true;
    mutex_unlock(&bucket->mutex);
done:
    return st;
}

/* --- stopping ------------------------------------------------------------------------------- */

static void join(Bucket *bucket, Service *service)
{
    mutex_lock(&bucket->mutex);
    condition_signal(&service->wakes);
    mutex_unlock(&bucket->mutex);
    thread_join(&service->thread);
}

/* The directory is sealed first: it never commits under this epoch again, whatever the head says.
 */
static Status release_head(Ctx *ctx, Bucket *bucket, int64_t wake_us)
{
    Status st = OK;
    LocalState state = bucket->local;
    Ctx writing = {.cancel = &bucket->is_stopping};

    if (state.phase == PHASE_ACTIVE) {
        state.phase = PHASE_SEALED;
        state.counter = bucket->stored_counter;
        TRY(local_state_write(ctx, bucket->options.dir, &state));
        bucket->is_sealed = true;
    }
    mutex_lock(&bucket->mutex);
    bucket->head->state = HEAD_RELEASED;
    bucket->head->address[0] = '\0';
    bucket->head->is_behind = false;
    if (bucket->is_started) /* a start that has failed has done none of the work */
        head_set_wake(bucket->head, wake_us, clock_wall_us());
    mutex_unlock(&bucket->mutex);
    /* If the reply is lost, the next owner may have taken it before this one has looked. */
    if (owner_sync(&writing, bucket, true) != OK && !bucket->lost) {
        st = error_raise(ctx, E_IO, "%s",
                         bucket->is_stopping ? "the object store does not answer"
                                             : writing.error.message);
    }
done:
    ctx_free(&writing);
    return st;
}

Status bucket_release(Ctx *ctx, Bucket *bucket, int64_t wake_us)
{
    Status st = OK;

    if (!bucket->is_started && !(bucket_is_alone(bucket) && bucket->was_covered))
        return OK;
    mutex_lock(&bucket->mutex);
    bucket->is_releasing = true;
    mutex_unlock(&bucket->mutex);
    if (bucket->membership) /* the head stays its cluster's */
        return shipper_flush(ctx, bucket, false);
    TRY(bucket_check_lost(ctx, bucket));
    if (bucket->is_started && publisher_has_news(bucket))
        TRY(bucket_publish(ctx, bucket, false));
    else if (bucket->is_started)
        TRY(shipper_flush(ctx, bucket, false));
    TRY(release_head(ctx, bucket, wake_us));
done:
    if (st != OK && !bucket->lost)
        error_hint(ctx,
                   "Branch \"%s\" is not released, and the data directory may have commits that "
                   "the object store "
                   "lacks. Start the server again with this directory.",
                   bucket_branch(bucket));
    return st;
}

void bucket_stop(Bucket *bucket)
{
    if (!bucket)
        return;
    bucket->is_stopping = true;
    join(bucket, &bucket->keeper); /* first, since a member's starts the others */
    if (bucket->files)
        uploads_stop(bucket->files);
    if (bucket->cache)
        cache_halt(bucket->cache);
    join(bucket, &bucket->publisher);
    join(bucket, &bucket->shipper);
    join(bucket, &bucket->watch);
    if (bucket->gate)
        gate_set_shut(bucket->gate, true);
}

/* --- requests ------------------------------------------------------------------------------- */

static Status check_owner(Ctx *ctx, Bucket *bucket)
{
    if (bucket->membership && member_leads(bucket))
        return member_await_start(ctx, bucket);
    return bucket_is_alone(bucket)
               ? OK
               : error_raise(ctx, E_READ_ONLY_TRANSACTION, "the branch is open only for reading");
}

Status bucket_ship(Ctx *ctx, Bucket *bucket)
{
    Status st = check_owner(ctx, bucket);

    return st == OK ? shipper_flush(ctx, bucket, false) : st;
}

Status bucket_publish(Ctx *ctx, Bucket *bucket, bool forgets)
{
    if (bucket->membership && !member_leads(bucket))
        return OK;
    Status st = check_owner(ctx, bucket);

    if (st != OK)
        return st;
    mutex_lock(&bucket->mutex);
    if (forgets)
        bucket->forget_asked = bucket->publisher.asked + 1;
    st = service_ask_locked(ctx, bucket, &bucket->publisher);
    if (st != OK && forgets)
        bucket->forget_asked = 0;
    mutex_unlock(&bucket->mutex);
    return st;
}

/* A branch needs every set at the time that it takes from the home group. */
void bucket_expire_locked(Bucket *bucket)
{
    bucket->version += bucket_is_part(bucket)
                           ? head_drop_before(bucket->head, bucket->commons->floor_ts)
                           : head_expire(bucket->head, clock_wall_us());
}

Status bucket_expire(Ctx *ctx, Bucket *bucket)
{
    Status st = check_owner(ctx, bucket);

    if (st != OK)
        return st;
    mutex_lock(&bucket->mutex);
    bucket_expire_locked(bucket);
    mutex_unlock(&bucket->mutex);
    return owner_sync(ctx, bucket, false);
}

void bucket_note_erased(Bucket *bucket, Timestamp ts)
{
    mutex_lock(&bucket->mutex);
    bucket->erased_ts = MAX(bucket->erased_ts, ts);
    mutex_unlock(&bucket->mutex);
}

void bucket_set_wake(Bucket *bucket, int64_t wake_us)
{
    if (!bucket->is_started)
        return;
    mutex_lock(&bucket->mutex);
    if ((bucket->head->wake_us != 0) != (wake_us != 0)) {
        head_set_wake(bucket->head, wake_us, clock_wall_us());
        bucket->version++;
        bucket->keeper.asked++;
        condition_signal(&bucket->keeper.wakes);
    }
    mutex_unlock(&bucket->mutex);
}

void bucket_watch_legal_holds(Bucket *bucket, bool (*has_legal_holds)(void *arg), void *arg)
{
    mutex_lock(&bucket->mutex);
    bucket->has_legal_holds = has_legal_holds;
    bucket->legal_holds_arg = arg;
    mutex_unlock(&bucket->mutex);
}

void bucket_set_address(Bucket *bucket, const char *address)
{
    mutex_lock(&bucket->mutex);
    snprintf(bucket->address, sizeof bucket->address, "%s", address);
    memcpy(bucket->head->address, bucket->address, sizeof bucket->address);
    bucket->version++;
    bucket->keeper.asked++;
    condition_signal(&bucket->keeper.wakes);
    mutex_unlock(&bucket->mutex);
}

Status bucket_check_uploads(Ctx *ctx, Bucket *bucket)
{
    const Service *services[] = {&bucket->shipper, &bucket->publisher, &bucket->keeper};
    Status st = OK;

    mutex_lock(&bucket->mutex);
    for (size_t i = 0; st == OK && i < ARRAY_COUNT(services); i++) {
        if (services[i]->failure)
            st = error_raise(ctx, services[i]->status, "%s", services[i]->failure);
    }
    mutex_unlock(&bucket->mutex);
    return st;
}

BucketStatus bucket_status(Bucket *bucket)
{
    const Head *head = bucket->head;
    BucketFilesStats files = bucket_files_stats(bucket->files);
    CacheStats cache = cache_stats(bucket->cache);
    BucketStatus status = {.commits_to_store = bucket->commits_to_store,
                           .files_count = files.files_count,
                           .remote_bytes = files.remote_bytes,
                           .local_bytes = files.local_bytes,
                           .cache_bytes = cache.bytes,
                           .cache_hits = cache.hits,
                           .cache_misses = cache.misses};

    mutex_lock(&bucket->mutex);
    status.epoch = head->epoch;
    status.checkpoints_count = head->checkpoints_count;
    status.stored_ts = bucket->stored_ts;
    if (head->checkpoints_count) {
        status.checkpoint_ts = head_newest(head)->end_ts;
        status.erased_ts = head_newest(head)->erased_ts;
        status.oldest_ts = head->checkpoints[0].from_ts;
    }
    if (bucket->membership)
        status.erased_ts = bucket->local.erased_ts;
    mutex_unlock(&bucket->mutex);
    return status;
}

uint64_t bucket_current_bytes(Bucket *bucket)
{
    uint64_t bytes = bucket_files_stats(bucket->files).remote_bytes;

    mutex_lock(&bucket->mutex);
    bytes += bucket->stored_log_bytes;
    mutex_unlock(&bucket->mutex);
    return bytes;
}

const char *bucket_branch(const Bucket *bucket)
{
    return bucket->local.branch;
}

Stores *bucket_stores(const Bucket *bucket)
{
    return bucket->stores;
}

/* --- sharing files -------------------------------------------------------------------------- */

const char *bucket_url(const Bucket *bucket)
{
    return stores_url(bucket->stores);
}

uint32_t bucket_group(const Bucket *bucket)
{
    return bucket->membership ? bucket->commons->branch_group : bucket->local.group;
}

uint32_t bucket_source_group(Bucket *bucket)
{
    mutex_lock(&bucket->mutex);
    uint32_t group = head_newest(bucket->head)->id.group;
    mutex_unlock(&bucket->mutex);
    return group;
}

Status bucket_client(Ctx *ctx, Scope *scope, Bucket *bucket, Store **out)
{
    return stores_borrow(ctx, scope, bucket->stores, out);
}

Status bucket_share_file(Ctx *ctx, Scope *scope, Bucket *bucket, const char *path, ObjectId *out)
{
    Status st = OK;
    RemoteObject *object;

    TRY(check_owner(ctx, bucket));
    TRY(upload_await(ctx, scope, bucket->files, path, &object));
    *out = object->id;
done:
    return st;
}

Status bucket_pin(Ctx *ctx, Bucket *bucket, PinKind pin, const ObjectId *ids, uint32_t count)
{
    Status st = OK;
    RemoteObject *list = NULL;
    StrBuf bytes = {0};

    TRY(check_owner(ctx, bucket));
    if (count) {
        list = object_new(bucket->cache, 0);
        names_encode(&bytes, ids, count, count);
        TRY(stores_put(ctx, bucket->stores,
                       key_of_object(FOLDER_OBJECTS, list->id, NAMES_SUFFIX).text,
                       strbuf_str(&bytes)));
    }
    mutex_lock(&bucket->mutex);
    bucket->version += list || bucket->head->pins[pin].epoch;
    bucket->head->pins[pin] = list ? list->id : (ObjectId){0};
    mutex_unlock(&bucket->mutex);
    TRY(owner_sync(ctx, bucket, false));
done:
    object_unref(list);
    strbuf_free(&bytes);
    return st;
}
