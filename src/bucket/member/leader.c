// SPDX-License-Identifier: Apache-2.0
//
// A new leader serves at once, and takes the head in the background. A head goes only to a later
// term of its own cluster. A deposed leader that still has it uploads nothing wrong, since a WAL
// has only confirmed commits (REPLICA-1). See member.h.
#include "bucket/member/member_int.h"

#include "os/clock.h"
#include "os/random.h"
#include "storage/export/retention.h"

/* A new replica applies the log after its checkpoint, so that should be short. */
#define OFFERED_LOG_BYTES_MAX ((uint64_t)4 << 20)

void member_lead(Bucket *bucket, uint64_t term)
{
    mutex_lock(&bucket->mutex);
    bucket->membership->term = term;
    bucket->keeper.asked++;
    condition_signal(&bucket->keeper.wakes);
    mutex_unlock(&bucket->mutex);
}

bool member_leads(const Bucket *bucket)
{
    return bucket->membership->term && bucket->membership->is_allowed;
}

Status member_await_start(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;

    mutex_lock(&bucket->mutex);
    while (st == OK && !bucket->is_started)
        st = service_ask_locked(ctx, bucket, &bucket->keeper);
    mutex_unlock(&bucket->mutex);
    return st;
}

/* --- taking the head ------------------------------------------------------------------------ */

/* The founder's directory had the head as a single server. */
static Status check_may_take(Ctx *ctx, Bucket *bucket, const Head *head)
{
    const Membership *membership = bucket->membership;
    const LocalState *local = &bucket->local;
    bool is_attached = local_state_is_attached(local) && local->group == head->group;

    if (is_attached && local->counter > head->counter)
        return owner_lose(ctx, bucket, "is older in the object store than in this data directory");
    if (head->state == HEAD_DROPPED)
        return owner_lose_to(ctx, bucket, head);
    if (head->cluster_id == membership->self.cluster_id)
        return head->term <= membership->term ? OK : owner_lose_to(ctx, bucket, head);
    if (is_attached)
        return !head->cluster_id && !local->cluster_id && head->token == local->token
                   ? OK
                   : owner_lose_to(ctx, bucket, head);
    if (head->checkpoints_count == 0 && head->state == HEAD_RELEASED)
        return OK;
    error_raise(ctx, E_DUPLICATE_FILE, "branch \"%s\" of \"%s\" holds another database",
                local->branch, stores_url(bucket->stores));
    error_hint(ctx, "Move the cluster to an unused location.");
    return E_DUPLICATE_FILE;
}

static Status read_root(Ctx *ctx, Scope *scope, Bucket *bucket, Root *out)
{
    Status st = OK;

    if (bucket_is_part(bucket) && !member_has_joined(bucket))
        TRY(parts_add(ctx, bucket));
    if (bucket_is_part(bucket) || local_state_is_attached(&bucket->local) ||
        strcmp(bucket->local.branch, BRANCH_MAIN) != 0)
        TRY(root_read(ctx, scope, bucket->stores, out, NULL));
    else
        TRY(root_read_or_create(ctx, scope, bucket->stores, out));
done:
    return st;
}

/* *state is what the directory is to remember. */
static Status take_head(Ctx *ctx, Scope *scope, Bucket *bucket, Head *head, LocalState *state)
{
    Status st = OK;
    const Membership *membership = bucket->membership;
    uint64_t token;
    Root root;

    TRY(read_root(ctx, scope, bucket, &root));
    TRY(random_entropy(ctx, &token, sizeof token));
    for (int attempts = 0;;) {
        bool is_written;

        TRY(member_read_head(ctx, bucket, &root, head, &bucket->tag));
        if (head->group == 0)
            FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "the set has been retired or founded anew");
        TRY(check_may_take(ctx, bucket, head));
        TRY(head_reserve_epoch(ctx, bucket->stores, head));
        owner_claim(bucket, head, token | 1);
        head->cluster_id = membership->self.cluster_id;
        head->term = membership->term;
        head->commits_to_store = false;
        head->is_behind = true;
        mutex_lock(&bucket->mutex);
        memcpy(head->address, bucket->address, sizeof head->address);
        mutex_unlock(&bucket->mutex);
        st = head_write(ctx, bucket->stores, head, &bucket->tag, &is_written);
        if (is_written)
            break;
        TRY(control_retry(ctx, st, key_of_group(FOLDER_HEADS, head->group).text, &attempts));
    }
    *state = member_describe(bucket, &root, head);
    state->token = head->token;
    state->erased_ts = bucket->local.erased_ts;
    state->has_led = true;
    if (member_has_joined(bucket)) {
        state->base = bucket->local.base;
        state->base_ts = bucket->local.base_ts;
    }
done:
    return st;
}

static Status start_leading(Ctx *ctx, Scope *scope, Bucket *bucket)
{
    Status st = OK;
    Head *head = scope_new(scope, Head);
    Timestamp held_ts;
    LocalState state;

    follower_forget_prefetched(bucket->membership);
    TRY(take_head(ctx, scope, bucket, head, &state));
    TRY(holds_add_epoch(ctx, bucket, head)); /* OBJ-8 */
    TRY(member_remember(ctx, bucket, &state));
    TRY(retention_hold(ctx, bucket->storage, REMOTE_SLOT, head->through_ts, &held_ts));
    mutex_lock(&bucket->mutex);
    *bucket->head = *head;
    bucket->stored_ts = head->through_ts;
    bucket->stored_counter = head->counter;
    bucket->published_ts = head->checkpoints_count ? head_newest(head)->end_ts : 0;
    bucket->needs_base = head->checkpoints_count == 0 || head->spans_count == HEAD_SPANS_MAX ||
                         held_ts > head->through_ts;
    bucket->erased_ts = MAX(bucket->erased_ts, state.erased_ts);
    bucket->changes_count = UINT64_MAX; /* the newest checkpoint is of another directory */
    mutex_unlock(&bucket->mutex);
    bucket->renewed_ns = clock_boot_ns();
    bucket->is_taken = true;
    cache_set_epoch(bucket->cache, head->group, head->epoch);
    if (uploads_start(ctx, bucket->files) != OK || uploads_drop_copies(ctx, bucket->files) != OK ||
        bucket_start_uploading(ctx, bucket) != OK)
        return owner_lose(ctx, bucket, "cannot be uploaded by this node");
    bucket->is_started = true;
done:
    return st;
}

/* --- the keeper's round --------------------------------------------------------------------- */

Status member_step(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    const Membership *membership = bucket->membership;

    if (!membership->is_allowed)
        return OK;
    if (!membership->term) {
        st = follower_look(ctx, bucket);
    } else if (!bucket->is_taken) {
        Scope *scope = scope_open(NULL, "taking the head");

        st = start_leading(ctx, scope, bucket);
        scope_close(scope);
    }
    mutex_lock(&bucket->mutex);
    if (membership->self.set && bucket->is_taken)
        bucket_expire_locked(bucket);
    if (!membership->self.set && bucket->head->checkpoints_count)
        bucket->commons->floor_ts = bucket->head->checkpoints[0].from_ts;
    mutex_unlock(&bucket->mutex);
    return st;
}

Timestamp member_log_needed_ts(Bucket *bucket)
{
    mutex_lock(&bucket->mutex);
    Timestamp ts = bucket->published_ts;
    if (!ts && !local_state_is_attached(&bucket->local))
        ts = TIMESTAMP_MAX;
    mutex_unlock(&bucket->mutex);
    return ts;
}

/* Until the leader holds a checkpoint, only its head keeps its objects, so no other replica may
   come to lead. */
Timestamp member_offer_checkpoint(Bucket *bucket, Timestamp ts)
{
    Service *publisher = &bucket->publisher;

    mutex_lock(&bucket->mutex);
    Timestamp end_ts = bucket->published_ts;
    if (!bucket->is_started || !bucket->local.base.epoch || end_ts < ts)
        end_ts = 0;
    bool is_far = bucket->log_bytes > OFFERED_LOG_BYTES_MAX;
    if ((!end_ts || is_far) && publisher->asked <= MAX(publisher->done, publisher->failed)) {
        publisher->asked++;
        condition_signal(&publisher->wakes);
    }
    mutex_unlock(&bucket->mutex);
    return end_ts;
}
