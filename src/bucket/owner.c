// SPDX-License-Identifier: Apache-2.0
//
// Owning a head. Whenever a write of it is not known to have happened, the head is read: if it
// still has this owner's token, the newest version in memory is written over it, and otherwise the
// branch is lost for good (OBJ-7). tests/bucket/ownership.pml is the model. See bucket_int.h.
#include "bucket/bucket_int.h"

#include "base/memory.h"
#include "bucket/format/addition.h"
#include "os/clock.h"
#include "os/file_wait.h"
#include "os/host.h"

#define RENEW_NS        (3 * SECOND_NS / 2)
/* Without a lease, the owner only looks now and then whether it has been replaced. */
#define LOOK_NS         (2 * SECOND_NS)
#define WATCH_NS        (SECOND_NS / 10)
/* Releasing is given up when the store has answered nothing for so long. */
#define STALL_NS        (15 * SECOND_NS)
/* What a leader that stops has not uploaded is left to the next one. */
#define MEMBER_STALL_NS (3 * SECOND_NS)
/* Some stores take one write of an object in a second. After one has said so, commits share a write
   at this interval for a while. */
#define PACE_NS         (11 * SECOND_NS / 10)
#define PACED_NS        (600 * SECOND_NS)
/* An object has room for a full tail, and this much for the frames of its additions. */
#define FRAMES_BYTES    ((size_t)16 << 10)

/* --- services ------------------------------------------------------------------------------- */

Status service_ask_locked(Ctx *ctx, Bucket *bucket, Service *service)
{
    Status st = OK;
    uint64_t ticket = ++service->asked;

    condition_signal(&service->wakes);
    while (service->done < ticket) {
        TRY(bucket_check_lost(ctx, bucket));
        if (service->failed >= ticket && service->failure)
            FAIL(ctx, service->status, "%s", service->failure);
        if (bucket->is_stopping)
            FAIL(ctx, E_IO, "the object store does not answer");
        TRY(ctx_check_cancel(ctx));
        condition_wait_until(&bucket->changed, &bucket->mutex, clock_mono_ns() + FILE_WAIT_POLL_NS);
    }
done:
    return st;
}

void service_report(Bucket *bucket, Service *service, uint64_t ticket, Ctx *ctx)
{
    mutex_lock(&bucket->mutex);
    if (!service->failure)
        service->failing_ns = clock_mono_ns();
    mem_free(service->failure);
    service->status = ctx->error.status;
    service->failure =
        service->status == OK || bucket->is_stopping ? NULL : mem_strdup(ctx->error.message);
    if (service->status == OK)
        service->done = MAX(service->done, ticket);
    else
        service->failed = MAX(service->failed, ticket);
    condition_broadcast(&bucket->changed);
    mutex_unlock(&bucket->mutex);
    error_clear(ctx);
}

bool service_rest(Bucket *bucket, Service *service, int64_t deadline_ns, uint64_t *ticket)
{
    mutex_lock(&bucket->mutex);
    while (!bucket->is_stopping && service->asked <= MAX(service->done, service->failed) &&
           condition_wait_until(&service->wakes, &bucket->mutex, deadline_ns)) {
    }
    *ticket = service->asked;
    mutex_unlock(&bucket->mutex);
    return !bucket->is_stopping && !bucket->lost;
}

/* --- the head ------------------------------------------------------------------------------- */

Status bucket_check_lost(Ctx *ctx, Bucket *bucket)
{
    const char *reason = bucket->lost;

    if (!reason)
        return OK;
    return error_raise(ctx, bucket->is_deposed ? E_LEADER_CHANGED : E_ADMIN_SHUTDOWN, "%s", reason);
}

static bool has_lease(const Bucket *bucket)
{
    return !bucket->lost && (!bucket->gate || clock_boot_ns() - bucket->renewed_ns < LEASE_NS);
}

/* A store that is full still takes the head, but no segment of the log. */
static void adjust_gate(Bucket *bucket)
{
    mutex_lock(&bucket->mutex);
    const Service *shipper = &bucket->shipper;
    bool is_stuck = shipper->failure && clock_mono_ns() - shipper->failing_ns >= LEASE_NS;
    mutex_unlock(&bucket->mutex);
    gate_set_shut(bucket->gate, is_stuck || !has_lease(bucket));
}

Status bucket_check_ownership(Ctx *ctx, Bucket *bucket)
{
    if (LIKELY(has_lease(bucket)) || bucket->is_deposed)
        return OK;
    if (bucket->lost)
        return bucket_check_lost(ctx, bucket);
    error_raise(
        ctx, E_IO,
        "the object store has not confirmed for %d seconds that this server owns branch \"%s\"",
        (int)(LEASE_NS / SECOND_NS), bucket_branch(bucket));
    error_hint(ctx, "Statements run again as soon as it answers.");
    return E_IO;
}

Status owner_lose(Ctx *ctx, Bucket *bucket, const char *reason)
{
    char *expected = NULL, *text = mem_printf("branch \"%s\" %s", bucket_branch(bucket), reason);

    if (!atomic_compare_exchange_strong(&bucket->lost, &expected, text))
        mem_free(text);
    if (bucket->gate)
        gate_set_shut(bucket->gate, true);
    return bucket_check_lost(ctx, bucket);
}

Status owner_lose_to(Ctx *ctx, Bucket *bucket, const Head *head)
{
    if (head->state == HEAD_DROPPED)
        return owner_lose(ctx, bucket, "has been dropped or reset");
    if (!bucket->membership || head->cluster_id != bucket->options.member->cluster_id)
        return owner_lose(ctx, bucket, "has been taken by another server");
    bucket->is_deposed = true;
    return owner_lose(ctx, bucket, "has a new leader");
}

void owner_claim(const Bucket *bucket, Head *head, uint64_t token)
{
    const Settings *settings = bucket->options.settings;

    head->state = HEAD_OWNED;
    head->token = token;
    head->cluster_id = head->term = 0;
    head->lag_ms = (uint32_t)settings_int(settings, SETTING_ARCHIVE_TIMEOUT);
    head->retention_us = settings_int(settings, SETTING_HISTORY_RETENTION) * 1000;
    head->address[0] = '\0';
}

/* Sets *tag if the head is still this owner's. */
static Status check_head(Ctx *ctx, Bucket *bucket, StoreTag *tag)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "head");
    Head *head = scope_new(scope, Head);
    uint32_t group = bucket->local.group;
    StoreTag found;
    Root root;

    TRY(head_read(ctx, bucket->stores, group, head, &found));
    if (!*found.text) {
        TRY(root_read(ctx, scope, bucket->stores, &root, NULL));
        if (root_has_group(&root, group))
            FAIL(ctx, E_IO, "\"%s/%s\", the head of branch \"%s\", is missing",
                 stores_url(bucket->stores), key_of_group(FOLDER_HEADS, group).text,
                 bucket_branch(bucket));
    }
    if (!*found.text)
        head->state = HEAD_DROPPED;
    if (head->state == HEAD_DROPPED || head->token != bucket->local.token)
        st = owner_lose_to(ctx, bucket, head);
    else if (head->state == HEAD_RELEASED) /* a collector may have changed it since */
        st = owner_lose(ctx, bucket, "has been released");
    else
        *tag = found;
done:
    scope_close(scope);
    return st;
}

bool owner_appends(const Bucket *bucket)
{
    return bucket->gate && stores_can_patch(bucket->stores);
}

static void note_last_record(Bucket *bucket, Str record)
{
    strbuf_clear(&bucket->last_record);
    strbuf_append_str(&bucket->last_record, record);
}

/* As head_write, but zeros follow the head, which its additions will overwrite. */
static Status replace_with_room(Ctx *ctx, Bucket *bucket, Head *next, bool *is_written)
{
    StrBuf bytes = {0};

    next->counter++;
    head_encode(&bytes, next);
    note_last_record(bucket, strbuf_str(&bytes));
    bucket->room_offset = bytes.len;
    bucket->room_bytes = HEAD_TAIL_BYTES_MAX - next->tail_bytes + FRAMES_BYTES;
    memset(strbuf_reserve(&bytes, bucket->room_bytes), 0, bucket->room_bytes);
    bytes.len += bucket->room_bytes;
    Status st = stores_put_if(ctx, bucket->stores, key_of_group(FOLDER_HEADS, next->group).text,
                              strbuf_str(&bytes), &bucket->tag, is_written);
    strbuf_free(&bytes);
    return st;
}

static Status replace(Ctx *ctx, Bucket *bucket, Head *next, bool *is_written)
{
    Status st = bucket->has_additions ? check_head(ctx, bucket, &bucket->tag) : OK;

    if (st != OK)
        return st;
    bucket->has_additions = false;
    return next->takes_additions ? replace_with_room(ctx, bucket, next, is_written)
                                 : head_write(ctx, bucket->stores, next, &bucket->tag, is_written);
}

/* The last record has this owner's token and its version's counter, so no other head has it. */
static Status append(Ctx *ctx, Bucket *bucket, Head *next, Str addition, bool *is_written)
{
    StorePatch patch = {bucket->room_offset, addition, strbuf_str(&bucket->last_record)};
    Status st = stores_patch_if(ctx, bucket->stores, key_of_group(FOLDER_HEADS, next->group).text,
                                patch, is_written);

    next->counter++;
    note_last_record(bucket, addition);
    bucket->has_additions = true;
    bucket->room_offset += addition.len;
    bucket->room_bytes -= addition.len;
    if (st != E_DISK_FULL)
        return st;
    error_clear(ctx); /* the replacement that follows can use the store's reserve */
    return OK;
}

/* As head_write, but adds to the stored version if `next` only has more commits (OBJ-15). */
static Status append_or_replace(Ctx *ctx, Bucket *bucket, Head *next, bool *is_written)
{
    Status st;
    StrBuf addition = {0};

    next->takes_additions = next->state == HEAD_OWNED && owner_appends(bucket);
    if (addition_encode(&addition, bucket->written, next) && addition.len <= bucket->room_bytes)
        st = append(ctx, bucket, next, strbuf_str(&addition), is_written);
    else
        st = replace(ctx, bucket, next, is_written);
    if (!*is_written)
        bucket->written->takes_additions = false;
    strbuf_free(&addition);
    return st;
}

/* REQUIRES: this thread has set is_writing. */
static Status write_head(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    Head *copy = bucket->writing;
    StoreKey key = key_of_group(FOLDER_HEADS, bucket->local.group);
    bool is_written = false;
    uint64_t version = 0;
    int64_t start_ns = 0;

    for (int attempts = 0;;) {
        uint64_t throttled = stores_counts(bucket->stores)->throttled;

        if (bucket->turn_ns < bucket->paced_ns)
            TRY(host_sleep_until(ctx, bucket->turn_ns));
        TRY(bucket_check_lost(ctx, bucket));
        mutex_lock(&bucket->mutex);
        head_copy(copy, bucket->head);
        bucket->head->counter++;
        version = bucket->version;
        mutex_unlock(&bucket->mutex);
        start_ns = clock_boot_ns();
        st = append_or_replace(ctx, bucket, copy, &is_written);
        bucket->turn_ns = clock_mono_ns() + PACE_NS;
        if (!is_written && stores_counts(bucket->stores)->throttled != throttled)
            bucket->paced_ns = bucket->turn_ns + PACED_NS;
        if (is_written)
            break;
        TRY(control_retry(ctx, st, key.text, &attempts));
        TRY(check_head(ctx, bucket, &bucket->tag));
    }
    bucket->writing = bucket->written;
    bucket->written = copy;
    continuity_note_counter(bucket, copy); /* before anything acknowledges this head's commits */
    bucket->renewed_ns = start_ns;
    bucket->stored_counter = copy->counter;
    mutex_lock(&bucket->mutex);
    bucket->stored_version = version;
    bucket->stored_ts = copy->through_ts;
    bucket->asked_before_stored = bucket->shipper.asked;
    bucket->published_ts = copy->checkpoints_count ? head_newest(copy)->end_ts : 0;
    mutex_unlock(&bucket->mutex);
    if (bucket->gate) {
        st = gate_confirm(ctx, bucket->gate, copy->through_ts);
        adjust_gate(bucket);
    }
done:
    return st;
}

Status owner_sync(Ctx *ctx, Bucket *bucket, bool renews)
{
    Status st = OK;

    mutex_lock(&bucket->mutex);
    bucket->version += renews;
    uint64_t version = bucket->version;
    while (bucket->is_writing && bucket->stored_version < version) {
        TRY(ctx_check_cancel(ctx));
        condition_wait_until(&bucket->changed, &bucket->mutex, clock_mono_ns() + FILE_WAIT_POLL_NS);
    }
    if (bucket->stored_version >= version)
        goto done;
    bucket->is_writing = true;
    mutex_unlock(&bucket->mutex);
    st = write_head(ctx, bucket);
    mutex_lock(&bucket->mutex);
    bucket->is_writing = false;
    condition_broadcast(&bucket->changed);
done:
    mutex_unlock(&bucket->mutex);
    return st;
}

/* --- the keeper and the watch --------------------------------------------------------------- */

/* The store behind a location can be replaced, so each run tests it again, beside its start. */
static Status probe(Ctx *ctx, Bucket *bucket)
{
    Status st = control_probe(ctx, bucket->stores, false);

    if (st != E_FEATURE_NOT_SUPPORTED)
        return st;
    error_clear(ctx);
    return owner_lose(ctx, bucket,
                      "cannot be owned, since the object store ignores conditional writes");
}

static Status keep(Ctx *ctx, Bucket *bucket, bool *is_probed)
{
    Status st = OK;
    int64_t age_ns = clock_boot_ns() - bucket->renewed_ns;
    StoreTag tag;

    mutex_lock(&bucket->mutex);
    bool renews = bucket->head->state == HEAD_OWNED &&
                  (bucket->commits_to_store || bucket->head->origin == ORIGIN_BRANCH ||
                   bucket->head->checkpoints_count == 0);
    mutex_unlock(&bucket->mutex);
    TRY(owner_sync(ctx, bucket, renews && age_ns >= RENEW_NS));
    if (!*is_probed)
        TRY(probe(ctx, bucket));
    *is_probed = true;
    if (renews || age_ns < LOOK_NS)
        return OK;
    TRY(check_head(ctx, bucket, &tag));
    bucket->renewed_ns = clock_boot_ns();
done:
    return st;
}

static void run_keeper(void *arg)
{
    Bucket *bucket = arg;
    Ctx ctx = {.cancel = &bucket->is_stopping};
    bool is_probed = bucket_is_part(bucket); /* its home group's leader does that */
    uint64_t ticket = 0;

    do {
        if ((!bucket->membership || member_step(&ctx, bucket) == OK) && bucket->is_taken)
            (void)keep(&ctx, bucket, &is_probed);
        service_report(bucket, &bucket->keeper, ticket, &ctx);
    } while (service_rest(bucket, &bucket->keeper, clock_mono_ns() + RENEW_NS / 4, &ticket));
}

/* The other threads can all be stuck in requests. */
static void run_watch(void *arg)
{
    Bucket *bucket = arg;
    uint64_t ticket, requests = 0;
    int64_t progress_ns = clock_mono_ns();

    while (service_rest(bucket, &bucket->watch,
                        clock_mono_ns() + (bucket->membership ? SECOND_NS : WATCH_NS), &ticket)) {
        uint64_t before = requests;

        if (bucket->gate)
            adjust_gate(bucket);
        cache_fit_disk(bucket->cache);
        requests = stores_counts(bucket->stores)->requests;
        mutex_lock(&bucket->mutex);
        /* A member's requests are counted with those of its process. */
        if (!bucket->is_releasing || (requests != before && !bucket->membership))
            progress_ns = clock_mono_ns();
        mutex_unlock(&bucket->mutex);
        if (clock_mono_ns() - progress_ns > (bucket->membership ? MEMBER_STALL_NS : STALL_NS))
            bucket->is_stopping = true;
    }
}

Status owner_start(Ctx *ctx, Bucket *bucket)
{
    Status st = thread_start(ctx, &bucket->keeper.thread, "head keeper", run_keeper, bucket);

    return st == OK ? thread_start(ctx, &bucket->watch.thread, "head watch", run_watch, bucket)
                    : st;
}
