// SPDX-License-Identifier: Apache-2.0
//
// A replica's directory names the objects of the checkpoint that it was built from, and those that
// it has uploaded as a leader. The head may name neither any more, so the root has a hold for each
// (OBJ-8). A hold is added as a branch is, and no clock ends it. tests/bucket/holds.pml is the
// model.
#include "bucket/member/member_int.h"

#include "base/memory.h"

typedef struct HoldChange {
    Bucket *bucket;
    const Head *taken;
    Head *head;
    LocalState *state;
    Str members;
} HoldChange;

static Hold hold_of(const Bucket *bucket, uint32_t group, ObjectId id, Timestamp erased_ts)
{
    const BucketMember *self = &bucket->membership->self;

    return (Hold){group, self->id, self->cluster_id, id, erased_ts};
}

static bool is_own(const Bucket *bucket, const Hold *hold, uint32_t group)
{
    const BucketMember *self = &bucket->membership->self;

    return hold->group == group && hold->member == self->id && hold->cluster_id == self->cluster_id;
}

static bool is_same(ObjectId a, ObjectId b)
{
    return str_equal(object_id_key(&a), object_id_key(&b));
}

static bool has_hold(const Bucket *bucket, const Root *root, uint32_t group, ObjectId id)
{
    for (uint32_t i = 0; i < root->holds.count; i++) {
        if (is_own(bucket, &root->holds.data[i], group) && is_same(root->holds.data[i].id, id))
            return true;
    }
    return false;
}

/* False: the root has it already. */
static bool add_hold(Scope *scope, const Bucket *bucket, Root *root, Hold hold)
{
    if (has_hold(bucket, root, hold.group, hold.id))
        return false;
    array_push(scope, &root->holds, hold);
    return true;
}

static void note_base(LocalState *state, const HeadCheckpoint *checkpoint)
{
    state->base = checkpoint->id;
    state->base_ts = checkpoint->end_ts;
    state->erased_ts = checkpoint->erased_ts;
}

/* --- adding --------------------------------------------------------------------------------- */

static Status check_cluster(Ctx *ctx, Bucket *bucket, const Head *head)
{
    const BucketMember *self = &bucket->membership->self;

    if (self->opening == MEMBER_COPIED ||
        (head->cluster_id == self->cluster_id &&
         (head->state != HEAD_DROPPED || self->opening == MEMBER_RECOVERED)))
        return OK;
    if (member_has_joined(bucket))
        return owner_lose_to(ctx, bucket, head);
    error_raise(ctx, E_CONFIG_FILE, "branch \"%s\" of \"%s\" does not belong to this cluster",
                bucket->local.branch, stores_url(bucket->stores));
    error_hint(ctx, "Give every node the same --object-store and --branch.");
    return E_CONFIG_FILE;
}

static Status add_newest(Ctx *ctx, Scope *scope, void *arg, Root *root, bool *is_changed)
{
    Status st = OK;
    const HoldChange *change = arg;
    Bucket *bucket = change->bucket;
    const BucketMember *self = &bucket->membership->self;
    Head *head = bucket->head;

    TRY(member_read_head(ctx, bucket, root, head, &bucket->tag));
    while (self->opening == MEMBER_REBASED && head->checkpoints_count &&
           head_newest(head)->end_ts > self->slots_ts)
        head->checkpoints_count--;
    if (head->checkpoints_count == 0)
        return OK;
    TRY(check_cluster(ctx, bucket, head));
    const HeadCheckpoint *newest = head_newest(head);
    *change->state = member_describe(bucket, root, head);
    note_base(change->state, newest);
    *is_changed =
        add_hold(scope, bucket, root, hold_of(bucket, head->group, newest->id, newest->erased_ts));
done:
    return st;
}

Status holds_add_newest(Ctx *ctx, Bucket *bucket, LocalState *out)
{
    return root_update_in_turn(ctx, bucket->stores, add_newest,
                               &(HoldChange){bucket, .state = out});
}

static Status add_epoch(Ctx *ctx UNUSED, Scope *scope, void *arg, Root *root, bool *is_changed)
{
    const HoldChange *change = arg;
    const Bucket *bucket = change->bucket;
    ObjectId id = {change->taken->group, change->taken->epoch, HOLD_EPOCH};

    *is_changed =
        root_has_group(root, id.group) &&
        add_hold(scope, bucket, root, hold_of(bucket, id.group, id, bucket->local.erased_ts));
    *is_changed |= root_drop_origin(root, id.group);
    return OK;
}

Status holds_add_epoch(Ctx *ctx, Bucket *bucket, const Head *head)
{
    return root_update_in_turn(ctx, bucket->stores, add_epoch,
                               &(HoldChange){bucket, .taken = head});
}

/* --- letting go ----------------------------------------------------------------------------- */

/* After a crash in holds_renew the root has a later hold than the directory knows of. */
static Status tidy(Ctx *ctx UNUSED, Scope *scope UNUSED, void *arg, Root *root, bool *is_changed)
{
    const Bucket *bucket = arg;
    const LocalState *local = &bucket->local;
    uint32_t kept = 0;

    if (!has_hold(bucket, root, local->group, local->base))
        return OK;
    for (uint32_t i = 0; i < root->holds.count; i++) {
        const Hold *hold = &root->holds.data[i];

        if (!is_own(bucket, hold, local->group) || is_same(hold->id, local->base) || local->has_led)
            root->holds.data[kept++] = *hold;
    }
    *is_changed = kept < root->holds.count;
    root->holds.count = kept;
    return OK;
}

Status holds_tidy(Ctx *ctx, Bucket *bucket)
{
    return root_update_in_turn(ctx, bucket->stores, tidy, bucket);
}

/* A Raft group uses no id twice, so a leader that knows only an old table frees too little. */
static bool has_left(Str members, uint32_t id)
{
    ByteReader reader = {.rest = members};

    if (id > bytes_take_u32(&reader))
        return false;
    while (reader.rest.len) {
        if (bytes_take_u32(&reader) == id)
            return false;
    }
    return true;
}

/* The holds of a cluster that had the branch before end too. */
static bool is_needless(const HoldChange *change, const Hold *hold)
{
    const Head *head = change->head;

    if (hold->group != head->group)
        return false;
    if (!change->bucket->membership || hold->cluster_id != head->cluster_id)
        return true;
    if (!is_own(change->bucket, hold, head->group))
        return has_left(change->members, hold->member);
    return !is_same(hold->id, head_newest(head)->id) &&
           !(hold->id.number == HOLD_EPOCH && hold->id.epoch == head->epoch);
}

/* The owner's own checkpoint names all that its directory does (OBJ-6). */
static Status renew(Ctx *ctx, Scope *scope, void *arg, Root *root, bool *is_changed)
{
    Status st = OK;
    const HoldChange *change = arg;
    Bucket *bucket = change->bucket;
    const Head *head = change->head;
    uint32_t kept = 0;
    StoreTag tag;

    TRY(head_read(ctx, bucket->stores, bucket->local.group, change->head, &tag));
    if (!*tag.text || head->token != bucket->local.token || head->checkpoints_count == 0 ||
        head_newest(head)->id.epoch != head->epoch)
        return STATUS_RETRY;
    const HeadCheckpoint *newest = head_newest(head);
    for (uint32_t i = 0; i < root->holds.count; i++) {
        if (!is_needless(change, &root->holds.data[i]))
            root->holds.data[kept++] = root->holds.data[i];
    }
    *is_changed = kept < root->holds.count;
    root->holds.count = kept;
    if (bucket->membership)
        *is_changed |= add_hold(scope, bucket, root,
                                hold_of(bucket, head->group, newest->id, newest->erased_ts));
done:
    return st;
}

/* A write of the root makes collections start again, so a hold stays while the history has it. */
static bool is_renewal_due_locked(const Bucket *bucket)
{
    const Head *head = bucket->head;
    const LocalState *local = &bucket->local;

    if (head->checkpoints_count == 0 || head_newest(head)->id.epoch != head->epoch ||
        head_newest(head)->id.group != head->group ||
        bucket->published_ts < head_newest(head)->end_ts)
        return false;
    if (!bucket->membership)
        return bucket->has_holds;
    return bucket->membership->has_new_members || local->base.epoch != head->epoch ||
           local->erased_ts < head_newest(head)->erased_ts ||
           object_id_precedes(local->base, head->checkpoints[0].id);
}

Status holds_renew(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    Membership *membership = bucket->membership;
    HoldChange change = {.bucket = bucket};
    StrBuf members = {0};

    mutex_lock(&bucket->mutex);
    bool is_due = is_renewal_due_locked(bucket);
    if (is_due && membership)
        strbuf_append_str(&members, strbuf_str(&membership->members));
    mutex_unlock(&bucket->mutex);
    if (!is_due)
        return OK;
    change.members = strbuf_str(&members);
    change.head = mem_alloc(sizeof *change.head);
    TRY(root_update_in_turn(ctx, bucket->stores, renew, &change));
    bucket->has_holds = false;
    if (!membership)
        goto done;
    LocalState state = bucket->local;
    note_base(&state, head_newest(change.head));
    TRY(local_state_write(ctx, bucket->options.dir, &state));
    mutex_lock(&bucket->mutex);
    note_base(&bucket->local, head_newest(change.head));
    membership->has_new_members = !str_equal(change.members, strbuf_str(&membership->members));
    mutex_unlock(&bucket->mutex);
done:
    mem_free(change.head);
    strbuf_free(&members);
    return st == STATUS_RETRY ? OK : st; /* the keeper finds out whose head it is */
}

void member_note_others(Bucket *bucket, const uint32_t *ids, uint32_t count, uint32_t last_id)
{
    Membership *membership = bucket->membership;
    StrBuf members = {0};

    bytes_put_u32(&members, last_id);
    for (uint32_t i = 0; i < count; i++)
        bytes_put_u32(&members, ids[i]);
    mutex_lock(&bucket->mutex);
    membership->has_new_members |=
        !str_equal(strbuf_str(&members), strbuf_str(&membership->members));
    strbuf_free(&membership->members);
    membership->members = members;
    mutex_unlock(&bucket->mutex);
}
