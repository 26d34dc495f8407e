// SPDX-License-Identifier: Apache-2.0
//
// A follower reads the head every few seconds. That tells it how much of its logs the store has
// made needless, and whether a rebase is worth while. Before it asks for one, it downloads the
// objects that will replace its own files, so that its queries do not wait for them. See member.h.
#include "bucket/member/member_int.h"

#include "base/map.h"
#include "os/clock.h"
#include "os/host.h"
#include "storage/export/retention.h"

#define LOOK_NS            (2 * SECOND_NS)
#define PREFETCH_NS        (10 * SECOND_NS)
#define POLL_NS            (SECOND_NS / 50)
#define TAKE_NS            (60 * SECOND_NS)
/* The replicas of a process together keep this share of the cache's size in files of their own. */
#define OWN_SHARE          8u
#define OWN_BYTES_MIN      ((uint64_t)2 << 20)
#define URGENCY            4u
#define PREFETCH_BYTES_MIN ((uint64_t)16 << 20)

static uint64_t own_bytes_max(const Bucket *bucket)
{
    CacheRoom *room = bucket->commons->room;

    return MAX(cache_limit(bucket->cache) / OWN_SHARE / cache_room_count_caches(room),
               OWN_BYTES_MIN);
}

/* Its hold keeps objects that the history no longer needs. */
static bool is_outdated(const Bucket *bucket, const Head *head)
{
    int64_t interval_ms =
        settings_int(bucket->options.settings, SETTING_OBJECT_STORE_COLLECT_INTERVAL);

    return object_id_precedes(bucket->local.base, head->checkpoints[0].id) && interval_ms &&
           clock_mono_ns() - bucket->membership->opened_ns > interval_ms * 1000000;
}

static RebaseNeed judge(const Bucket *bucket, const Head *head)
{
    const LocalState *local = &bucket->local;
    const HeadCheckpoint *newest = head_newest(head);
    Timestamp erasing_ts = bucket->membership->erasing_ts;
    uint64_t own_bytes = bucket_files_stats(bucket->files).local_bytes;

    if (!object_id_precedes(local->base, newest->id) || newest->erased_ts < local->erased_ts)
        return REBASE_NONE;
    if (member_has_joined(bucket) && own_bytes > URGENCY * own_bytes_max(bucket))
        return REBASE_URGENT;
    if (erasing_ts > local->erased_ts && newest->erased_ts >= erasing_ts)
        return REBASE_ERASURE;
    return !member_has_joined(bucket) || local->has_led || own_bytes > own_bytes_max(bucket) ||
                   is_outdated(bucket, head)
               ? REBASE_WANTED
               : REBASE_NONE;
}

/* --- prefetching ---------------------------------------------------------------------------- */

void follower_forget_prefetched(Membership *membership)
{
    scope_close(membership->prefetched);
    membership->prefetched = NULL;
    membership->prefetched_id = (ObjectId){0};
}

typedef ARRAY(RemoteObject *) Objects;

/* Those that the directory names already are cached as far as they are used. */
static Objects start_downloads(Scope *scope, const Bucket *bucket, const Image *image,
                               const Image *base)
{
    uint64_t room = MIN(2 * bucket_files_stats(bucket->files).local_bytes + PREFETCH_BYTES_MIN,
                        cache_limit(bucket->cache) / 2);
    StrMap *known = strmap_new(scope);
    Objects wanted = {0};

    for (uint32_t i = 0; i < base->files.count; i++)
        strmap_put(known, object_id_key(&base->files.data[i].object.id), known);
    for (uint32_t i = 0; i < image->files.count; i++) {
        const FileObject *file = &image->files.data[i].object;
        RemoteObject *object = file->id.epoch ? object_adopt(bucket->cache, file) : NULL;

        if (!object)
            continue;
        scope_defer(scope, object_unref, object);
        if (strmap_get(known, object_id_key(&file->id)) || object->bytes > room ||
            bucket_files_is_row_file(image->files.data[i].path))
            continue;
        room -= object->bytes;
        array_push(scope, &wanted, object);
        for (uint32_t k = 0; k < object->blocks_count; k++)
            object_prefetch(object, k);
    }
    return wanted;
}

static Status prefetch(Ctx *ctx, Bucket *bucket, ObjectId id)
{
    Status st = OK;
    Membership *membership = bucket->membership;
    Scope *scope = scope_open(NULL, "prefetched objects");
    int64_t deadline_ns = clock_mono_ns() + PREFETCH_NS;
    Image image, base = {0};

    TRY(build_fetch_image(ctx, scope, bucket, id, &image));
    if (bucket->local.base.epoch &&
        build_fetch_image(ctx, scope, bucket, bucket->local.base, &base) != OK) {
        error_clear(ctx); /* its key may be gone */
        base = (Image){0};
    }
    Objects wanted = start_downloads(scope, bucket, &image, &base);
    for (uint32_t i = 0; i < wanted.count && !membership->term && clock_mono_ns() < deadline_ns;) {
        if (object_missing_bytes(wanted.data[i]) == 0)
            i++;
        else
            TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
    }
    follower_forget_prefetched(membership);
    membership->prefetched = scope;
    membership->prefetched_id = id;
    scope = NULL;
done:
    scope_close(scope);
    return st;
}

/* --- looking -------------------------------------------------------------------------------- */

/* The head's group is 0 unless it is this cluster's. */
static Status read_head(Ctx *ctx, Scope *scope, Bucket *bucket, Head *head)
{
    Status st = OK;
    bool has_joined = member_has_joined(bucket);
    StoreTag tag = {0};
    Root root;

    if (has_joined)
        TRY(head_read(ctx, bucket->stores, bucket->local.group, head, &tag));
    if (!*tag.text || !bucket->membership->is_tidy) {
        TRY(root_read(ctx, scope, bucket->stores, &root, NULL));
        TRY(member_read_head(ctx, bucket, &root, head, &tag));
    }
    bool is_ours =
        head->cluster_id == bucket->membership->self.cluster_id && head->state != HEAD_DROPPED;
    if (!is_ours && has_joined)
        return owner_lose_to(ctx, bucket, head);
    if (!is_ours)
        head->group = 0;
done:
    if (st != E_UNDEFINED_FILE || has_joined)
        return st;
    error_clear(ctx); /* its leader has yet to move into the store */
    head->group = 0;
    return OK;
}

static Status look(Ctx *ctx, Scope *scope, Bucket *bucket)
{
    Status st = OK;
    Membership *membership = bucket->membership;
    Head *head = scope_new(scope, Head);
    Timestamp held_ts;

    TRY(read_head(ctx, scope, bucket, head));
    if (head->group == 0)
        return OK;
    if (!membership->self.set)
        bucket->commons->branch_group = head->group;
    if (!membership->is_tidy && member_has_joined(bucket))
        TRY(holds_tidy(ctx, bucket));
    membership->is_tidy = true;
    TRY(retention_hold(ctx, bucket->storage, REMOTE_SLOT, head->through_ts, &held_ts));
    mutex_lock(&bucket->mutex);
    *bucket->head = *head;
    bucket->stored_ts = head->through_ts;
    bucket->published_ts = head->checkpoints_count ? head_newest(head)->end_ts : 0;
    mutex_unlock(&bucket->mutex);
    RebaseNeed need = head->checkpoints_count ? judge(bucket, head) : REBASE_NONE;
    if (need != REBASE_NONE && object_id_precedes(membership->prefetched_id, head_newest(head)->id))
        TRY(prefetch(ctx, bucket, head_newest(head)->id));
    membership->need = need;
    if (head->term >= membership->leader_term || !membership->current_ns)
        membership->current_ns = clock_mono_ns();
    if (clock_mono_ns() - membership->current_ns > TAKE_NS)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
             "the leader uploads nothing: it cannot reach the object store, or was started without "
             "it");
done:
    if (st != OK)
        membership->need = REBASE_NONE;
    return st;
}

/* After a failure every round looks again, so that the error stays until the store is back. */
Status follower_look(Ctx *ctx, Bucket *bucket)
{
    Membership *membership = bucket->membership;

    if (clock_mono_ns() < membership->look_ns && membership->erasing_ts <= bucket->local.erased_ts)
        return OK;
    Scope *scope = scope_open(NULL, "head");
    Status st = look(ctx, scope, bucket);
    scope_close(scope);
    membership->look_ns = st == OK ? clock_mono_ns() + LOOK_NS : 0;
    return st;
}

void member_note_term(Bucket *bucket, uint64_t term)
{
    bucket->membership->leader_term = term;
}

RebaseNeed member_rebase_need(Bucket *bucket, Timestamp *end_ts)
{
    mutex_lock(&bucket->mutex);
    *end_ts = bucket->published_ts;
    mutex_unlock(&bucket->mutex);
    return bucket->membership->term ? REBASE_NONE : bucket->membership->need;
}

bool member_is_erased(Bucket *bucket, Timestamp ts)
{
    Membership *membership = bucket->membership;

    membership->erasing_ts = ts;
    mutex_lock(&bucket->mutex);
    bool is_erased = bucket->local.erased_ts >= ts;
    mutex_unlock(&bucket->mutex);
    return is_erased && (membership->is_tidy || membership->term);
}
