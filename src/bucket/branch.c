// SPDX-License-Identifier: Apache-2.0
//
// A branch is made by one write of the root, which holds its first head as its origin. The parent's
// head is read after the root, so a collector that might delete what it names makes that write fail
// (OBJ-3). The same write has its parts, all cut at one timestamp. tests/bucket/collection.pml is
// the model. See branch.h.
#include "bucket/branch.h"

#include "os/clock.h"
#include "os/host.h"
#include "os/random.h"

#define MS_NS        INT64_C(1000000)
#define POLL_NS      (100 * MS_NS)
/* For an upload, beyond the time that an owner may wait before it starts one. */
#define UPLOAD_NS    (400 * MS_NS)
#define LAG_NS_MAX   (10000 * MS_NS)
/* An owner that is behind, and writes nothing for so long, is taken to have crashed. */
#define SILENCE_NS   (60000 * MS_NS)
#define BRANCHES_MAX 10000u
/* A commit in one set reaches the home group's clock, and that the other sets, within this. */
#define TICKS_NS     (400 * MS_NS)

typedef struct Creation {
    Stores *stores;
    const BranchRequest *request;
    uint64_t nonce;
    bool has_waited;
    bool may_cut_later; /* a set lacks the time of the cut, but should have a later one */
    uint32_t group, replaced_group;
    Timestamp at_ts;
    Scope *scope;
    ARRAY(Part) origins; /* the groups that it has added, with their first heads */
} Creation;

/* The parent's heads. */
typedef struct Cut {
    Stores *stores;
    ARRAY(Part) parts;
    Head *heads; /* of the parts */
    Timestamp ts;
} Cut;

/* --- creating ------------------------------------------------------------------------------- */

/* An owner that commits to its disk uploads a commit within lag_ms, or says that it is behind. */
static Status await_uploads(Ctx *ctx, Creation *self, const Branch *parent, bool has_parts,
                            Head *head)
{
    Status st = OK;
    Timestamp now_ts = (Timestamp)clock_wall_us() << TIMESTAMP_COUNTER_BITS;
    Timestamp wanted_ts = self->request->at_ts ? self->request->at_ts : now_ts;
    int64_t changed_ns = clock_mono_ns();
    int64_t end_ns =
        changed_ns + MIN(head->lag_ms * MS_NS, LAG_NS_MAX) + UPLOAD_NS + (has_parts ? TICKS_NS : 0);
    StoreTag tag;

    if (self->has_waited || parent->group == self->request->current_group)
        return OK;
    self->has_waited = true;
    while (head->state == HEAD_OWNED && !head->commits_to_store && head->through_ts < wanted_ts &&
           clock_mono_ns() < (head->is_behind ? changed_ns + SILENCE_NS : end_ns)) {
        uint64_t counter = head->counter;

        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
        TRY(head_read_of(ctx, self->stores, parent, head, &tag));
        if (head->counter != counter)
            changed_ns = clock_mono_ns();
    }
done:
    return st;
}

static Status check_time(Ctx *ctx, const Branch *parent, const Head *head, Timestamp at_ts)
{
    Timestamp now_ts = (Timestamp)(clock_wall_us() + 1) << TIMESTAMP_COUNTER_BITS;

    if (head->state == HEAD_DROPPED || head->checkpoints_count == 0)
        return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "branch \"%s\" %s", parent->name,
                           head->state == HEAD_DROPPED ? "is being dropped or reset"
                                                       : "has no database yet");
    if (at_ts > MAX(now_ts, head->through_ts))
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "a branch cannot start in the future");
    if (at_ts == 0 || at_ts >= head->checkpoints[0].from_ts)
        return OK;
    error_raise(ctx, E_SNAPSHOT_TOO_OLD,
                "the history of branch \"%s\" does not reach back to that time", parent->name);
    error_hint(ctx,
               "The list of branches shows where it begins; history_retention sets its length.");
    return E_SNAPSHOT_TOO_OLD;
}

/* Turns the parent's head into the first one of a branch. */
static void derive(Head *head, uint32_t group, Timestamp at_ts)
{
    uint32_t base = head->checkpoints_count - 1;

    at_ts = at_ts ? MIN(at_ts, head->through_ts) : head->through_ts;
    while (head->checkpoints[base].from_ts > at_ts)
        base--;
    head_drop_oldest(head, base);
    head->checkpoints_count = 1;
    head->through_ts = MAX(at_ts, head->checkpoints[0].end_ts);
    head->group = group;
    head->epoch = head->lag_ms = 0;
    head->token = head->counter = head->sequence = head->cluster_id = head->term = 0;
    head->state = HEAD_RELEASED;
    head->origin = ORIGIN_BRANCH;
    head->commits_to_store = head->is_behind = false;
    head->address[0] = '\0';
    head->settled = (ObjectId){0};
    memset(head->pins, 0, sizeof head->pins);
}

static Str encode_origin(Creation *self, const Head *head)
{
    StrBuf *bytes = scope_new(self->scope, StrBuf);

    strbuf_init_in(bytes, self->scope);
    head_encode(bytes, head);
    array_push(self->scope, &self->origins,
               (Part){.group = head->group, .origin = strbuf_str(bytes)});
    return strbuf_str(bytes);
}

/* --- the parts ------------------------------------------------------------------------------ */

static Status read_part(Ctx *ctx, void *arg, uint32_t index)
{
    const Cut *cut = arg;
    StoreTag tag;

    /* With a short history, a later version of the head may no longer reach back to the cut. */
    if (cut->heads[index].checkpoints_count && cut->heads[index].through_ts >= cut->ts)
        return OK;
    return head_read_of_part(ctx, cut->stores, &cut->parts.data[index], &cut->heads[index], &tag);
}

/* The part that has come least far, of those that may have later commits; NULL: none is behind. */
static const Part *find_backward(const Cut *cut, Timestamp *ts)
{
    const Part *backward = NULL;

    for (uint32_t i = 0; i < cut->parts.count; i++) {
        const Head *head = &cut->heads[i];

        if (head->state == HEAD_RELEASED || head->checkpoints_count == 0 ||
            head->through_ts >= *ts || cut->parts.data[i].ended_ts)
            continue;
        *ts = head->through_ts;
        backward = &cut->parts.data[i];
    }
    return backward;
}

/* Every log is in timestamp order, so all of them are consistent at any time that all have reached.
 */
static Status cut_parts(Ctx *ctx, Scope *scope, const Creation *self, const Root *root,
                        const Branch *parent, Cut *cut)
{
    Status st = OK;
    int64_t end_ns = clock_mono_ns() + LAG_NS_MAX;
    Timestamp wanted_ts = cut->ts;
    const Part *backward;

    for (uint32_t i = 0; i < root->parts.count; i++) {
        const Part *part = &root->parts.data[i];
        Str omitted = self->request->omitted_sets;

        if (part->branch_group == parent->group &&
            !(omitted.len && memchr(omitted.ptr, (int)part->set, omitted.len)))
            array_push(scope, &cut->parts, *part);
    }
    cut->heads = scope_new_array(scope, Head, cut->parts.count + 1);
    for (;;) {
        cut->ts = wanted_ts;
        TRY(stores_each(ctx, cut->parts.count, read_part, cut));
        backward = find_backward(cut, &cut->ts);
        if (!backward || clock_mono_ns() >= end_ns)
            break;
        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
    }
    if (backward && parent->group == self->request->current_group &&
        cut->ts < MIN(self->request->needed_ts, wanted_ts))
        FAIL(ctx, E_IO, "set %u has not uploaded its last commits", backward->set);
done:
    return st;
}

static bool reaches_cut(const Cut *cut, uint32_t index)
{
    const Part *part = &cut->parts.data[index];
    const Head *head = &cut->heads[index];

    return head->checkpoints_count && head->checkpoints[0].from_ts <= cut->ts &&
           !(part->ended_ts && part->ended_ts < cut->ts);
}

/* Of the set's parts, the last that has the time of the cut; parts.count: none. */
static uint32_t choose_part(const Cut *cut, uint32_t set)
{
    uint32_t chosen = cut->parts.count;

    for (uint32_t i = 0; i < cut->parts.count; i++) {
        if (cut->parts.data[i].set == set && reaches_cut(cut, i) &&
            (chosen == cut->parts.count ||
             cut->parts.data[i].group > cut->parts.data[chosen].group))
            chosen = i;
    }
    return chosen;
}

static Status add_parts(Ctx *ctx, Scope *scope, Creation *self, Root *root, const Cut *cut)
{
    bool *is_chosen = scope_new_array(scope, bool, cut->parts.count + 1);

    for (uint32_t i = 0; i < cut->parts.count; i++) {
        const Part *part = &cut->parts.data[i];
        uint32_t chosen = choose_part(cut, part->set);

        is_chosen[chosen] = true;
        if (chosen < cut->parts.count || !part->born_ts || part->born_ts > cut->ts ||
            (part->ended_ts && part->ended_ts < cut->ts))
            continue;
        self->may_cut_later = cut->heads[i].checkpoints_count || cut->heads[i].state == HEAD_OWNED;
        error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                    "the object store does not have set %u as of that time", part->set);
        error_hint(ctx, "A set that is limited to regions stays on its nodes' disks. Any other is "
                        "there after its first checkpoint. \"dbaspot restore --object-store\" with "
                        "--stale-sets restores everything else.");
        return E_NOT_IN_PREREQUISITE_STATE;
    }
    for (uint32_t i = 0; i < cut->parts.count; i++) {
        Part part = cut->parts.data[i];

        if (!is_chosen[i])
            continue;
        part.branch_group = self->group;
        part.group = root->next_group++;
        part.incarnation = 0; /* the branch's own come after it */
        part.ended_ts = 0;
        derive(&cut->heads[i], part.group, cut->ts);
        part.origin = encode_origin(self, &cut->heads[i]);
        array_push(scope, &root->parts, part);
    }
    return OK;
}

/* --- the root ------------------------------------------------------------------------------- */

static Status find_parent(Ctx *ctx, const Creation *self, const Root *root, const Branch *old,
                          Branch **out)
{
    const BranchRequest *request = self->request;

    if (request->resets && !old)
        return root_require(ctx, root, request->name, out);
    if (!request->resets && old)
        return error_raise(ctx, E_DUPLICATE_OBJECT, "branch \"%s\" already exists", request->name);
    if (!old && root->branches.count >= BRANCHES_MAX)
        return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED, "an object store can have %u branches",
                           BRANCHES_MAX);
    if (request->parent || !old)
        return root_require(ctx, root, request->parent ? request->parent : BRANCH_MAIN, out);
    if (*old->parent)
        return root_require(ctx, root, old->parent, out);
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "branch \"%s\" has no parent", old->name);
    error_hint(ctx, "Name the branch to reset it from, which may be itself.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

/* The last erasure that had finished in all that the branch starts from. */
static Timestamp erased_ts_of(const Cut *cut, const Head *home)
{
    Timestamp ts = home->checkpoints[0].erased_ts;

    for (uint32_t i = 0; i < cut->parts.count; i++) {
        const Part *part = &cut->parts.data[i];
        const Head *head = &cut->heads[i];
        bool is_taken = head->checkpoints_count && head->group != part->group;

        if (is_taken && part->born_ts && part->born_ts <= home->checkpoints[0].erased_ts)
            ts = MIN(ts, head->checkpoints[0].erased_ts);
    }
    return ts;
}

/* A branch has the work that its parent had at that time. A gateway would merge its parts, though
   they may be meant for a cluster. REQUIRES: the parts have been added. */
static int64_t choose_wake(const Creation *self, const Branch *parent, const Head *head)
{
    const BranchRequest *request = self->request;
    int64_t at_us = (int64_t)(request->at_ts >> TIMESTAMP_COUNTER_BITS);
    bool has_parts = self->origins.count > 0;

    if (request->is_export)
        return 0;
    if (request->wake_us && parent->group == request->current_group)
        return request->wake_us;
    if (head->wake_us || !request->at_ts || has_parts)
        return head->wake_us;
    return at_us < head->wake_ended_us ? head->wake_ended_us : 0;
}

static Status add_branch(Ctx *ctx, Scope *scope, void *arg, Root *root, bool *is_changed)
{
    Status st = OK;
    Creation *self = arg;
    const BranchRequest *request = self->request;
    Branch *old = root_find(root, request->name), *parent;
    Head *head = scope_new(scope, Head);
    Cut cut = {.stores = self->stores};
    StoreTag tag;

    if (old && old->nonce == self->nonce)
        return OK;
    TRY(find_parent(ctx, self, root, old, &parent));
    TRY(head_read_of(ctx, self->stores, parent, head, &tag));
    TRY(await_uploads(ctx, self, parent, root_has_parts(root, parent->group), head));
    TRY(check_time(ctx, parent, head, request->at_ts));
    cut.ts = request->at_ts ? MIN(request->at_ts, head->through_ts) : head->through_ts;
    TRY(cut_parts(ctx, scope, self, root, parent, &cut));
    TRY(check_time(ctx, parent, head, cut.ts));
    self->group = root->next_group++;
    self->replaced_group = old ? old->group : 0;
    self->origins.count = 0;
    TRY(add_parts(ctx, scope, self, root, &cut));
    derive(head, self->group, cut.ts);
    head->wake_us = choose_wake(self, parent, head);
    head->wake_ended_us = 0;
    self->at_ts = head->through_ts;
    Branch branch = {.name = request->name,
                     .parent = parent == old ? old->parent : parent->name,
                     .group = self->group,
                     .parent_group = parent->group,
                     .nonce = self->nonce,
                     .created_us = clock_wall_us(),
                     .at_ts = head->through_ts,
                     .erased_ts = erased_ts_of(&cut, head),
                     .origin = encode_origin(self, head)};
    if (old)
        *old = branch;
    else
        array_push(scope, &root->branches, branch);
    *is_changed = true;
done:
    return st;
}

/* The heads are read one after another. With a short history, a set can meanwhile drop the time
   that the home group had reached. A new set's first checkpoint can also be later than that. */
static Status add_to_root(Ctx *ctx, Creation *self)
{
    Status st = OK;
    int64_t end_ns = 0;

    for (;;) {
        self->may_cut_later = false;
        st = root_update(ctx, self->stores, add_branch, self);
        end_ns = end_ns ? end_ns : clock_mono_ns() + LAG_NS_MAX;
        if (st == OK || !self->may_cut_later || self->request->at_ts || clock_mono_ns() >= end_ns)
            break;
        error_clear(ctx);
        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
    }
done:
    return st;
}

static Status drop_origins(Ctx *ctx UNUSED, Scope *scope UNUSED, void *arg, Root *root,
                           bool *is_changed)
{
    const Creation *self = arg;
    Branch *branch = root_find_group(root, self->group);

    *is_changed = branch && branch->origin.len;
    if (branch)
        branch->origin = STR("");
    for (uint32_t i = 0; i < root->parts.count; i++) {
        if (root->parts.data[i].group > self->group &&
            root->parts.data[i].group < self->group + self->origins.count)
            root->parts.data[i].origin = STR("");
    }
    return OK;
}

static Status write_origin(Ctx *ctx, void *arg, uint32_t index)
{
    const Creation *self = arg;
    const Part *added = &self->origins.data[index];
    StoreKey key = key_of_group(FOLDER_HEADS, added->group);
    bool is_written;
    Status st =
        stores_put_if(ctx, self->stores, key.text, added->origin, &(StoreTag){0}, &is_written);

    if (st != OK || is_written)
        return st;
    return error_raise(ctx, E_OBJECT_IN_USE, "\"%s\" exists already", key.text);
}

/* This only keeps the root small. The branch's first server would write the head too. */
static Status move_origins_to_heads(Ctx *ctx, Creation *self)
{
    Status st = stores_each(ctx, self->origins.count, write_origin, self);

    return st == OK ? root_update(ctx, self->stores, drop_origins, self) : st;
}

static Status check_name(Ctx *ctx, const BranchRequest *request)
{
    Str name = str_from(request->name);
    bool is_valid = branch_name_is_valid(name);

    if (is_valid && (request->resets || !branch_name_has_readers_suffix(name)))
        return OK;
    error_raise(ctx, E_INVALID_NAME, "invalid branch name \"%.80s\"", request->name);
    if (is_valid)
        error_hint(ctx, "In a host name, \"" READERS_SUFFIX "\" asks for a branch's readers.");
    else
        error_hint(ctx, "Use up to 63 lower-case letters, digits, hyphens and underscores, and "
                        "begin with a letter or digit.");
    return E_INVALID_NAME;
}

Status branch_create(Ctx *ctx, Stores *stores, const BranchRequest *request, Timestamp *at_ts)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "branch");
    Creation self = {.stores = stores, .request = request, .scope = scope};

    TRY(check_name(ctx, request));
    TRY(random_entropy(ctx, &self.nonce, sizeof self.nonce));
    self.nonce |= 1;
    TRY(add_to_root(ctx, &self));
    *at_ts = self.at_ts;
    if (self.replaced_group && (st = head_fence(ctx, stores, self.replaced_group)) != OK)
        error_detail(ctx, "The branch is reset, but a server that has it open may not stop.");
    if (st == OK && move_origins_to_heads(ctx, &self) != OK)
        error_clear(ctx);
done:
    scope_close(scope);
    return st;
}

/* --- dropping ------------------------------------------------------------------------------- */

typedef struct Drop {
    Stores *stores;
    const char *name;
    uint32_t group; /* once it is fenced */
} Drop;

static Status remove_branch(Ctx *ctx, Scope *scope UNUSED, void *arg, Root *root, bool *is_changed)
{
    Status st = OK;
    Drop *self = arg;
    Branch *branch = root_find_group(root, self->group);

    if (self->group == 0) {
        TRY(root_require(ctx, root, self->name, &branch));
        if (root->branches.count == 1)
            FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
                 "branch \"%s\" is the only one, and cannot be dropped", self->name);
        TRY(head_fence(ctx, self->stores, branch->group));
        self->group = branch->group;
    }
    if (!branch)
        return OK;
    root->branches.count--;
    memmove(branch, branch + 1,
            (size_t)(root->branches.data + root->branches.count - branch) * sizeof *branch);
    *is_changed = true;
done:
    return st;
}

Status branch_drop(Ctx *ctx, Stores *stores, const char *name)
{
    return root_update(ctx, stores, remove_branch, &(Drop){stores, name, 0});
}

/* --- listing -------------------------------------------------------------------------------- */

typedef struct Listing {
    Stores *stores;
    BranchInfo *infos;
    char (*addresses)[HEAD_ADDRESS_SIZE];
} Listing;

static Status describe(Ctx *ctx, void *arg, uint32_t index)
{
    const Listing *self = arg;
    Scope *scope = scope_open(NULL, "head");
    Head *head = scope_new(scope, Head);
    BranchInfo *info = &self->infos[index];
    StoreTag tag;
    Status st = head_read_of(ctx, self->stores, &info->branch, head, &tag);

    if (st == E_UNDEFINED_FILE) { /* it has been dropped and collected just now */
        error_clear(ctx);
        st = OK;
        head->state = HEAD_DROPPED;
    }
    info->state = head->state;
    info->is_unused = head->checkpoints_count == 0 || head->origin == ORIGIN_BRANCH;
    info->oldest_ts = head->checkpoints_count ? head->checkpoints[0].from_ts : 0;
    info->newest_ts = head->through_ts;
    info->wake_us = head->wake_us;
    info->address = memcpy(self->addresses[index], head->address, sizeof head->address);
    scope_close(scope);
    return st;
}

Status branch_list(Ctx *ctx, Scope *scope, Stores *stores, BranchList *out)
{
    Status st = OK;
    Root root;

    *out = (BranchList){0};
    TRY(root_read(ctx, scope, stores, &root, NULL));
    for (uint32_t i = 0; i < root.branches.count; i++)
        array_push(scope, out, (BranchInfo){.branch = root.branches.data[i]});
    Listing listing = {stores, out->data,
                       scope_alloc(scope, (out->count + 1) * sizeof *listing.addresses)};
    TRY(stores_each(ctx, out->count, describe, &listing));
done:
    return st;
}

const char *branch_state_name(const BranchInfo *info)
{
    static const char *const names[HEAD_STATES_COUNT] = {
        [HEAD_RELEASED] = "released", [HEAD_OWNED] = "open", [HEAD_DROPPED] = "dropping"};

    return info->state == HEAD_RELEASED && info->is_unused ? "new" : names[info->state];
}
