// SPDX-License-Identifier: Apache-2.0
//
// A branch is made by one write of the root, which holds its first head as its origin. The parent's
// head is read after the root, so a collector that might delete what it names makes that write fail
// (OBJ-3). The same write has its parts, all cut at one timestamp. tests/bucket/collection.pml is
// the model. See branch.h.
#include "bucket/branch.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/random.h"

#include <stdio.h>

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
    BranchResult *out;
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

/* --- legal holds ---------------------------------------------------------------------------- */

/* For a drop or a reset. They are also the remedy for a lost head, which is read as empty. */
static Status read_last_head(Ctx *ctx, Stores *stores, const Branch *branch, Head *out)
{
    StoreTag tag;
    Status st = head_read_of(ctx, stores, branch, out, &tag);

    if (!head_is_lost(st))
        return st;
    error_clear(ctx);
    *out = (Head){0};
    return OK;
}

/* OBJ-13: either record is enough, so the loss of one object releases no hold. */
static Status find_legal_hold(Ctx *ctx, Stores *stores, const Branch *branch, bool *out)
{
    Status st = OK;
    Head *head = mem_alloc(sizeof *head);
    StrBuf bytes = {0};
    StoreTag tag = {0};

    TRY(read_last_head(ctx, stores, branch, head));
    TRY(stores_get_tagged(ctx, stores, key_of_group(FOLDER_LEGAL_HOLDS, branch->group).text, &bytes,
                          &tag));
    *out = head->has_legal_hold || *tag.text != '\0';
done:
    strbuf_free(&bytes);
    mem_free(head);
    return st;
}

static Status refuse_legal_hold(Ctx *ctx, Stores *stores, const Branch *branch)
{
    bool is_held;
    Status st = find_legal_hold(ctx, stores, branch, &is_held);

    if (st != OK || !is_held)
        return st;
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "branch \"%s\" has a table under a legal hold",
                branch->name);
    error_hint(ctx, "A superuser releases a hold with DROP TRIGGER on that branch. The view "
                    "dbaspot.legal_holds lists those of a database.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

/* Gives a running owner the time to tell of a hold that has just been placed or released. */
static Status await_legal_hold(Ctx *ctx, Stores *stores, const char *name)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "legal hold");
    Head *head = scope_new(scope, Head);
    Branch *branch;
    bool is_held;
    Root root;

    TRY(root_read(ctx, scope, stores, &root, NULL));
    TRY(root_require(ctx, &root, name, &branch));
    TRY(read_last_head(ctx, stores, branch, head));
    if (head->state != HEAD_OWNED)
        goto done;
    TRY(find_legal_hold(ctx, stores, branch, &is_held));
    if (!head->commits_to_store)
        TRY(host_sleep_until(ctx, clock_mono_ns() + MIN(head->lag_ms * MS_NS, LAG_NS_MAX)));
    if (!head->commits_to_store || is_held)
        TRY(host_sleep_until(ctx, clock_mono_ns() + UPLOAD_NS));
done:
    scope_close(scope);
    return st;
}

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
    bool is_going = head->state == HEAD_DROPPED && !branch_is_replaced(parent);

    if (is_going || head->checkpoints_count == 0)
        return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "branch \"%s\" %s", parent->name,
                           is_going ? "is being dropped or reset" : "has no database yet");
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
    head->commits_to_store = head->is_behind = head->has_legal_hold = false;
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
    int64_t end_ns = clock_mono_ns() + (branch_is_replaced(parent) ? 0 : LAG_NS_MAX);
    Timestamp wanted_ts = cut->ts;
    const Part *backward;

    for (uint32_t i = 0; i < root->parts.count; i++) {
        const Part *part = &root->parts.data[i];
        Str omitted = self->request->omitted_sets;

        /* A set that is still being founded has no rows, and may never get a quorum. */
        if (part->branch_group == parent->group && part->born_ts &&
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
    if (request->resets && branch_is_replaced(old))
        return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                           "branch \"%s\" is kept to undo a reset, and cannot be reset", old->name);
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

/* Checks that the branch may be reset, and returns the entry that keeps it, or one without a name.
   Its group stays as it is, so this has every commit up to the moment of the fence. */
static Status plan_keeping(Ctx *ctx, Scope *scope, const Creation *self, const Branch *old,
                           Branch *out)
{
    Status st = OK;
    Head *head = scope_new(scope, Head);

    TRY(read_last_head(ctx, self->stores, old, head));
    TRY(refuse_legal_hold(ctx, self->stores, old));
    if (head->checkpoints_count == 0 || head->retention_us == 0)
        return OK;
    *out = *old;
    out->name = branch_replaced_name(scope, old);
    out->created_us = clock_wall_us();
done:
    return st;
}

static Status add_branch(Ctx *ctx, Scope *scope, void *arg, Root *root, bool *is_changed)
{
    Status st = OK;
    Creation *self = arg;
    const BranchRequest *request = self->request;
    Branch *old = root_find(root, request->name), *parent;
    Head *head = scope_new(scope, Head);
    Cut cut = {.stores = self->stores};
    Branch kept = {0};
    StoreTag tag;

    if (old && old->nonce == self->nonce)
        return OK;
    TRY(find_parent(ctx, self, root, old, &parent));
    if (old && !request->recovers)
        TRY(plan_keeping(ctx, scope, self, old, &kept));
    TRY(head_read_of(ctx, self->stores, parent, head, &tag));
    TRY(await_uploads(ctx, self, parent, root_has_parts(root, parent->group), head));
    TRY(check_time(ctx, parent, head, request->at_ts));
    cut.ts = request->at_ts ? MIN(request->at_ts, head->through_ts) : head->through_ts;
    TRY(cut_parts(ctx, scope, self, root, parent, &cut));
    TRY(check_time(ctx, parent, head, cut.ts));
    do /* its name must not make it look replaced */
        self->group = root->next_group++;
    while (branch_is_replaced(&(Branch){.name = request->name, .group = self->group}));
    self->replaced_group = old ? old->group : 0;
    self->origins.count = 0;
    TRY(add_parts(ctx, scope, self, root, &cut));
    derive(head, self->group, cut.ts);
    head->wake_us = choose_wake(self, parent, head);
    head->wake_ended_us = 0;
    self->out->at_ts = head->through_ts;
    snprintf(self->out->replaced, sizeof self->out->replaced, "%s", kept.name ? kept.name : "");
    bool inherits_parent = parent == old || branch_is_replaced(parent);
    Branch branch = {.name = request->name,
                     .parent = inherits_parent ? parent->parent : parent->name,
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
    if (kept.name && root_find(root, kept.name))
        FAIL(ctx, E_DUPLICATE_OBJECT, "branch \"%s\" already exists", kept.name);
    if (kept.name)
        array_push(scope, &root->branches, kept);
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

    for (uint32_t i = 0; i < self->origins.count; i++)
        *is_changed |= root_drop_origin(root, self->origins.data[i].group);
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

/* TLS clients name a branch in a host name, and Java sends only those that are valid in DNS. A
   branch that exists keeps its name. */
static Status check_name(Ctx *ctx, const BranchRequest *request)
{
    Str name = str_from(request->name);
    const char *hint = NULL;

    if (branch_name_is_valid(name) && request->resets)
        return OK;
    if (!branch_name_is_valid(name) || strchr(name.ptr, '_') || name.ptr[name.len - 1] == '-' ||
        name.len + strlen(READERS_SUFFIX) >= BRANCH_NAME_SIZE)
        hint = "Use up to 59 lower-case letters, digits and hyphens, and neither begin nor end "
               "with a hyphen.";
    else if (branch_name_has_readers_suffix(name))
        hint = "In a host name, \"" READERS_SUFFIX "\" asks for a branch's readers.";
    else
        return OK;
    error_raise(ctx, E_INVALID_NAME, "invalid branch name \"%.80s\"", request->name);
    error_hint(ctx, "%s", hint);
    return E_INVALID_NAME;
}

Status branch_create(Ctx *ctx, Stores *stores, const BranchRequest *request, BranchResult *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "branch");
    Creation self = {.stores = stores, .request = request, .out = out, .scope = scope};

    TRY(check_name(ctx, request));
    if (request->resets && !request->recovers)
        TRY(await_legal_hold(ctx, stores, request->name));
    TRY(random_entropy(ctx, &self.nonce, sizeof self.nonce));
    self.nonce |= 1;
    TRY(add_to_root(ctx, &self));
    if (self.replaced_group &&
        (st = head_fence(ctx, stores, self.replaced_group, NULL, NULL)) != OK)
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
    const Branch *branch;
} Drop;

static Status check_drop(Ctx *ctx, void *arg)
{
    const Drop *self = arg;

    return refuse_legal_hold(ctx, self->stores, self->branch);
}

static bool is_last_branch(const Root *root, const Branch *branch)
{
    for (uint32_t i = 0; i < root->branches.count; i++) {
        if (&root->branches.data[i] != branch && !branch_is_replaced(&root->branches.data[i]))
            return false;
    }
    return true;
}

static Status remove_branch(Ctx *ctx, Scope *scope UNUSED, void *arg, Root *root, bool *is_changed)
{
    Status st = OK;
    Drop *self = arg;
    Branch *branch = root_find_group(root, self->group);

    if (self->group == 0) {
        TRY(root_require(ctx, root, self->name, &branch));
        if (is_last_branch(root, branch))
            FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
                 "branch \"%s\" is the only one, and cannot be dropped", self->name);
        self->branch = branch;
        TRY(head_fence(ctx, self->stores, branch->group, check_drop, self));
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
    Drop self = {.stores = stores, .name = name};
    Status st = await_legal_hold(ctx, stores, name);

    return st == OK ? root_update(ctx, stores, remove_branch, &self) : st;
}

/* A hold that was placed while the reset ran keeps the branch for good. */
Status branch_drop_expired(Ctx *ctx, Stores *stores)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "replaced branches");
    Head *head = scope_new(scope, Head);
    StoreTag tag;
    Root root;

    TRY(root_read(ctx, scope, stores, &root, NULL));
    for (uint32_t i = 0; i < root.branches.count; i++) {
        const Branch *branch = &root.branches.data[i];

        if (!branch_is_replaced(branch))
            continue;
        st = head_read_of(ctx, stores, branch, head, &tag);
        if (st == OK && clock_wall_us() - branch->created_us >= head->retention_us)
            st = branch_drop(ctx, stores, branch->name);
        /* Another collector was first, or it is held. The collection reports a lost head. */
        if (st == E_UNDEFINED_OBJECT || st == E_NOT_IN_PREREQUISITE_STATE || head_is_lost(st)) {
            error_clear(ctx);
            st = OK;
        }
        TRY(st);
    }
done:
    scope_close(scope);
    return st;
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

    info->is_damaged = head_is_lost(st);
    if (info->is_damaged) {
        error_clear(ctx);
        st = OK;
        *head = (Head){.state = HEAD_DROPPED};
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
    bool is_reread = false;
    for (uint32_t i = 0; i < out->count;
         i++) { /* it may have been dropped and collected just now */
        BranchInfo *info = &out->data[i];

        if (info->is_damaged && !is_reread)
            TRY(root_read(ctx, scope, stores, &root, NULL));
        is_reread |= info->is_damaged;
        info->is_damaged = info->is_damaged && root_find_group(&root, info->branch.group);
    }
done:
    return st;
}

const char *branch_state_name(const BranchInfo *info)
{
    static const char *const names[HEAD_STATES_COUNT] = {
        [HEAD_RELEASED] = "released", [HEAD_OWNED] = "open", [HEAD_DROPPED] = "dropping"};

    if (info->is_damaged)
        return "damaged";
    if (branch_is_replaced(&info->branch))
        return "replaced";
    return info->state == HEAD_RELEASED && info->is_unused ? "new" : names[info->state];
}
