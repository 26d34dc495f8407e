// SPDX-License-Identifier: Apache-2.0
//
// Keeps the root's list of parts. A deposed leader may still write it, so a part ends only by a
// fact that stays true. See parts.h.
#include "bucket/member/member_int.h"

#include "base/memory.h"
#include "bucket/share.h"
#include "os/clock.h"
#include "os/host.h"

/* A set's founder can add its part after the set has been retired. */
#define REPEAT_NS (60 * SECOND_NS)
#define EXPIRY_NS (8 * SECOND_NS)
#define POLL_NS   (SECOND_NS / 5)

typedef struct PartsChange {
    uint32_t branch_group;
    const SetFacts *sets; /* NULL: all parts end, but for those of `kept` */
    uint32_t count;
    Timestamp now_ts;
    Str kept;
} PartsChange;

Part *parts_find(const Root *root, uint32_t branch_group, uint32_t set, uint32_t incarnation)
{
    for (uint32_t i = 0; i < root->parts.count; i++) {
        Part *part = &root->parts.data[i];

        if (part->branch_group == branch_group && part->set == set &&
            part->incarnation == incarnation && !part->ended_ts)
            return part;
    }
    return NULL;
}

static Part *add_part(Scope *scope, Root *root, uint32_t branch_group, const SetFacts *facts)
{
    uint32_t group = root->next_group++;

    array_push(scope, &root->parts,
               (Part){.branch_group = branch_group,
                      .set = facts->set,
                      .incarnation = facts->incarnation,
                      .group = group,
                      .origin = head_make_empty(scope, group)});
    return &array_last(&root->parts);
}

static Status add_own(Ctx *ctx, Scope *scope, void *arg, Root *root, bool *is_changed)
{
    const PartsChange *change = arg;

    if (!root_find_group(root, change->branch_group))
        return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                           "the cluster's home group is not in the object store");
    *is_changed =
        !parts_find(root, change->branch_group, change->sets->set, change->sets->incarnation);
    if (*is_changed)
        (void)add_part(scope, root, change->branch_group, change->sets);
    return OK;
}

Status parts_add(Ctx *ctx, const Bucket *bucket)
{
    const BucketMember *self = &bucket->membership->self;
    SetFacts facts = {.set = self->set, .incarnation = self->incarnation};

    return root_update_in_turn(ctx, bucket->stores, add_own,
                               &(PartsChange){bucket->commons->branch_group, &facts, .count = 1});
}

/* --- the home group's facts ----------------------------------------------------------------- */

static bool is_over(const PartsChange *change, const Part *part)
{
    for (uint32_t i = 0; i < change->count; i++) {
        if (change->sets[i].set == part->set)
            return part->incarnation < change->sets[i].ended_count;
    }
    return !change->sets && !memchr(change->kept.ptr, (int)part->set, change->kept.len);
}

static Status apply_facts(Ctx *ctx UNUSED, Scope *scope, void *arg, Root *root, bool *is_changed)
{
    const PartsChange *change = arg;

    if (!root_find_group(root, change->branch_group))
        return OK;
    for (uint32_t i = 0; i < root->parts.count; i++) {
        Part *part = &root->parts.data[i];

        if (part->branch_group != change->branch_group || part->ended_ts || !is_over(change, part))
            continue;
        part->ended_ts = change->now_ts;
        *is_changed = true;
    }
    for (const SetFacts *facts = change->sets; facts && facts < change->sets + change->count;
         facts++) {
        Part *part = parts_find(root, change->branch_group, facts->set, facts->incarnation);

        if (!facts->is_needed || (part && part->born_ts))
            continue;
        if (!part)
            part = add_part(scope, root, change->branch_group, facts);
        part->born_ts = facts->born_ts;
        *is_changed = true;
    }
    return OK;
}

void parts_note_sets(Bucket *bucket, const SetFacts *sets, uint32_t count)
{
    Membership *membership = bucket->membership;
    Str bytes = {(const char *)sets, count * sizeof *sets};

    mutex_lock(&bucket->mutex);
    if (!str_equal(bytes, strbuf_str(&membership->sets))) {
        strbuf_clear(&membership->sets);
        strbuf_append_str(&membership->sets, bytes);
        membership->sets_version++;
    }
    mutex_unlock(&bucket->mutex);
}

bool parts_has_all_files(Bucket *bucket)
{
    const Membership *membership = bucket->membership;
    bool has_all = membership && bucket->is_started;
    SetFacts facts;

    mutex_lock(&bucket->mutex);
    for (size_t at = 0; has_all && at < membership->sets.len; at += sizeof facts) {
        memcpy(&facts, membership->sets.ptr + at, sizeof facts);
        has_all = !facts.is_needed;
    }
    mutex_unlock(&bucket->mutex);
    return has_all;
}

Status parts_store_facts(Ctx *ctx, Bucket *bucket)
{
    Membership *membership = bucket->membership;
    SetFacts *sets = NULL;

    if (!membership)
        return OK;
    mutex_lock(&bucket->mutex);
    size_t bytes = membership->sets.len;
    uint64_t version = membership->sets_version;
    if (bytes &&
        (version > membership->stored_sets_version || clock_mono_ns() >= membership->sets_ns))
        sets = memcpy(mem_alloc(bytes), membership->sets.ptr, bytes);
    mutex_unlock(&bucket->mutex);
    if (!sets)
        return OK;
    Status st = root_update_in_turn(
        ctx, bucket->stores, apply_facts,
        &(PartsChange){bucket->local.group, sets, (uint32_t)(bytes / sizeof *sets),
                       .now_ts = storage_installed_ts(bucket->storage)});
    mutex_lock(&bucket->mutex);
    if (st == OK) {
        membership->stored_sets_version = MAX(membership->stored_sets_version, version);
        membership->sets_ns = clock_mono_ns() + REPEAT_NS;
    }
    mutex_unlock(&bucket->mutex);
    mem_free(sets);
    return st;
}

/* The history before the next upload still needs them. */
Status parts_end_others(Ctx *ctx, Bucket *bucket, Str sets)
{
    Status st = bucket->has_parts ? bucket_ship(ctx, bucket) : OK;

    if (st != OK || !bucket->has_parts)
        return st;
    return root_update_in_turn(ctx, bucket->stores, apply_facts,
                               &(PartsChange){.branch_group = bucket->local.group,
                                              .now_ts = storage_installed_ts(bucket->storage),
                                              .kept = sets.len ? sets : STR("")});
}

/* --- reading -------------------------------------------------------------------------------- */

Status parts_read_last(Ctx *ctx, const BucketCommons *commons, const Root *root, uint32_t set,
                       uint32_t incarnation, Head *out)
{
    Status st = OK;
    StoreTag tag;

    for (*out = (Head){0}; st == OK && out->checkpoints_count == 0;) {
        const Part *last = NULL;

        for (uint32_t i = 0; i < root->parts.count; i++) {
            const Part *part = &root->parts.data[i];

            if (part->branch_group == commons->branch_group && part->set == set &&
                !part->ended_ts && part->incarnation < incarnation &&
                (!last || part->incarnation > last->incarnation))
                last = part;
        }
        if (!last) {
            *out = (Head){0};
            break;
        }
        incarnation = last->incarnation;
        st = head_read_of_part(ctx, commons->stores, last, out, &tag);
    }
    return st;
}

Status parts_find_reach(Ctx *ctx, Bucket *bucket, uint32_t set, Timestamp *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "part");
    Head *head = scope_new(scope, Head);
    Root root;

    TRY(root_read(ctx, scope, bucket->stores, &root, NULL));
    TRY(parts_read_last(ctx, bucket->commons, &root, set, UINT32_MAX, head));
    *out = head->through_ts;
done:
    scope_close(scope);
    return st;
}

/* Since the root was read, the part may have ended and been collected. Its head is then empty. */
static Status read_unless_collected(Ctx *ctx, Bucket *bucket, const Part *part, Head *out)
{
    StoreTag tag;
    Status st = head_read_of_part(ctx, bucket->stores, part, out, &tag);

    if (st != E_UNDEFINED_FILE)
        return st;
    Scope *scope = scope_open(NULL, "root");
    bool is_listed = false;
    Root root;

    error_clear(ctx);
    *out = (Head){.group = part->group};
    TRY(root_read(ctx, scope, bucket->stores, &root, NULL));
    for (uint32_t i = 0; i < root.parts.count; i++)
        is_listed |= root.parts.data[i].group == part->group;
    if (is_listed)
        TRY(head_read_of_part(ctx, bucket->stores, part, out, &tag));
done:
    scope_close(scope);
    return st;
}

Status parts_await_expiry(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "parts");
    Head *head = scope_new(scope, Head);
    Timestamp floor_ts = bucket_status(bucket).oldest_ts;
    int64_t deadline_ns = clock_mono_ns() + EXPIRY_NS;
    Root root;

    TRY(root_read(ctx, scope, bucket->stores, &root, NULL));
    for (uint32_t i = 0; i < root.parts.count && clock_mono_ns() < deadline_ns;) {
        const Part *part = &root.parts.data[i];
        bool is_in_use = part->branch_group == bucket_group(bucket) && !part->ended_ts;

        if (is_in_use)
            TRY(read_unless_collected(ctx, bucket, part, head));
        if (is_in_use && head->checkpoints_count && head_drop_before(head, floor_ts))
            TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
        else
            i++;
    }
done:
    scope_close(scope);
    return st;
}

/* The owner's present epoch keeps nothing by itself. */
static void look_for_unerased(const Root *root, const Head *head, Timestamp ts, Unerased *out)
{
    for (uint32_t i = 0; i < head->checkpoints_count; i++)
        out->is_in_history |= head->checkpoints[i].erased_ts < ts;
    for (uint32_t i = 0; i < root->holds.count; i++) {
        const Hold *hold = &root->holds.data[i];

        out->is_held |= hold->group == head->group && hold->erased_ts < ts &&
                        !(hold->id.number == HOLD_EPOCH && hold->id.epoch == head->epoch);
    }
}

Status parts_find_unerased(Ctx *ctx, Bucket *bucket, Timestamp ts, Str sets, Unerased *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "history");
    Head *head = scope_new(scope, Head);
    StoreTag tag;
    Root root;

    *out = (Unerased){0};
    TRY(root_read(ctx, scope, bucket->stores, &root, NULL));
    TRY(head_read(ctx, bucket->stores, bucket_group(bucket), head, &tag));
    look_for_unerased(&root, head, ts, out);
    for (uint32_t i = 0; i < root.parts.count; i++) {
        const Part *part = &root.parts.data[i];
        bool has_erased = sets.len && memchr(sets.ptr, (int)part->set, sets.len);

        if (part->branch_group != bucket_group(bucket) || part->born_ts > ts ||
            !(has_erased || part->ended_ts))
            continue;
        TRY(read_unless_collected(ctx, bucket, part, head));
        look_for_unerased(&root, head, ts, out);
    }
done:
    scope_close(scope);
    return st;
}
