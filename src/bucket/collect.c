// SPDX-License-Identifier: Apache-2.0
//
// The order matters: it reads the root, then the heads, then lists the store, and marks what the
// heads, holds and loans name. It then writes the root, which fails if a branch was made or dropped
// meanwhile (OBJ-3). Only then does it delete, and only objects that can never be named again
// (OBJ-5). The clock decides how long history is, and nothing else. tests/bucket/collection.pml is
// the model. See collect.h.
#include "bucket/collect.h"

#include "base/map.h"
#include "base/memory.h"
#include "bucket/branch.h"
#include "os/clock.h"

#define NAMES_BATCH 32u

/* An object and its list of names, if it has one. */
typedef struct Entry {
    ObjectId id;
    uint64_t bytes;
    bool exists, has_names, is_missing;
    uint32_t marks_count;
    uint32_t marked_by; /* the last branch that did, from 1 on */
} Entry;

/* Of a group in the root: what may be deleted unless it is marked. */
typedef struct Bounds {
    ObjectId objects, segments;
} Bounds;

typedef struct NamesRead {
    StoreKey key;
    StrBuf bytes;
} NamesRead;

typedef struct Collector {
    Scope *scope;
    Stores *stores;
    CollectOptions options;
    Collection *out;
    Root root;
    StoreTag tag;
    bool has_ended_loans;
    StrBuf *heads; /* encoded: those of the branches, and then those of the parts */
    U64Map *held_epochs, *named_epochs;
    StoreObjects listing;
    StrMap *entries[FOLDER_LOG + 1];
    U64Map *bounds;        /* by group */
    uint32_t branch;       /* being marked, from 1 on */
    uint64_t *bytes;       /* where its newly marked objects are counted */
    ARRAY(Entry *) firsts; /* marked objects, in the order of their first marks */
    NamesRead reads[NAMES_BATCH];
    uint32_t reads_count;
    StoreNames garbage, missing;
} Collector;

/* --- reading -------------------------------------------------------------------------------- */

static Status read_part_head(Ctx *ctx, Collector *self, Part *part, StrBuf *out)
{
    Head *head = mem_alloc(sizeof *head);
    StoreTag tag;
    Status st = head_read_of_part(ctx, self->stores, part, head, &tag);

    if (st == OK)
        head_encode(out, head);
    if (st == OK && *tag.text)
        part->origin = STR("");
    mem_free(head);
    return st;
}

/* A released branch has no owner to drop its old history. */
static Status read_branch_head(Ctx *ctx, Collector *self, uint32_t index)
{
    Status st = OK;
    Branch *branch = &self->root.branches.data[index];
    Head *head = mem_alloc(sizeof *head);
    StoreTag tag;
    bool is_written = false;

    TRY(head_read_of(ctx, self->stores, branch, head, &tag));
    head_encode(&self->heads[index], head);
    if (*tag.text)
        branch->origin = STR("");
    if (self->options.deletes && *tag.text && head->state == HEAD_RELEASED &&
        head_expire(head, clock_wall_us()) &&
        head_write(ctx, self->stores, head, &tag, &is_written) != OK)
        error_clear(ctx);
    if (is_written) {
        strbuf_clear(&self->heads[index]);
        head_encode(&self->heads[index], head);
    }
done:
    mem_free(head);
    return st;
}

static Status read_head(Ctx *ctx, void *arg, uint32_t index)
{
    Collector *self = arg;
    uint32_t branches_count = self->root.branches.count;

    if (index < branches_count)
        return read_branch_head(ctx, self, index);
    return read_part_head(ctx, self, &self->root.parts.data[index - branches_count],
                          &self->heads[index]);
}

static Entry *entry_of(Collector *self, Folder folder, ObjectId id)
{
    Entry *entry = strmap_get(self->entries[folder], object_id_key(&id));

    if (!entry) {
        entry = scope_new(self->scope, Entry);
        entry->id = id;
        strmap_put(self->entries[folder], object_id_key(&entry->id), entry);
    }
    return entry;
}

static Status list_store(Ctx *ctx, Collector *self)
{
    Status st = OK;

    for (Folder folder = 0; folder < FOLDERS_COUNT; folder++)
        TRY(stores_list(ctx, self->scope, self->stores, folder_name(folder), &self->listing));
    for (Folder folder = 0; folder <= FOLDER_LOG; folder++) {
        self->entries[folder] = strmap_new(self->scope);
        for (uint32_t i = 0; i < self->listing.count; i++) {
            const StoreObject *object = &self->listing.data[i];
            ObjectId id;

            if (!key_parse(folder, object->key, &id) || id.epoch == 0 ||
                strstr(object->key, EPOCH_SUFFIX))
                continue;
            Entry *entry = entry_of(self, folder, id);
            entry->bytes += object->bytes;
            entry->exists |= strcmp(object->key, key_of_object(folder, id, "").text) == 0;
            entry->has_names |=
                strcmp(object->key, key_of_object(folder, id, NAMES_SUFFIX).text) == 0;
        }
    }
done:
    return st;
}

/* --- marking -------------------------------------------------------------------------------- */

static uint64_t epoch_key(ObjectId id)
{
    return (uint64_t)id.group << 32 | id.epoch;
}

static Entry *mark(Collector *self, Folder folder, ObjectId id, bool must_exist)
{
    Entry *entry = entry_of(self, folder, id);

    if (must_exist && !entry->exists && !entry->is_missing) {
        entry->is_missing = true;
        array_push(self->scope, &self->missing,
                   scope_strdup(self->scope, key_of_object(folder, id, "").text));
    }
    if (entry->marked_by == self->branch)
        return entry;
    if (entry->marks_count++ == 0) {
        array_push(self->scope, &self->firsts, entry);
        u64map_put(self->named_epochs, epoch_key(id), self);
    }
    entry->marked_by = self->branch;
    *self->bytes += entry->bytes;
    return entry;
}

static Status fetch_names(Ctx *ctx, void *arg, uint32_t index)
{
    Collector *self = arg;

    strbuf_clear(&self->reads[index].bytes);
    return stores_get(ctx, self->stores, self->reads[index].key.text, &self->reads[index].bytes);
}

static Status mark_names(Ctx *ctx, Collector *self)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "names");
    uint32_t count = self->reads_count;

    self->reads_count = 0;
    TRY(stores_each(ctx, count, fetch_names, self));
    for (uint32_t i = 0; i < count; i++, scope_reset(scope)) {
        ObjectIds ids = {0};
        uint32_t required_count;

        TRY(names_decode(ctx, scope, self->reads[i].key.text, strbuf_str(&self->reads[i].bytes),
                         &ids, &required_count));
        for (uint32_t k = 0; k < ids.count; k++)
            (void)mark(self, FOLDER_OBJECTS, ids.data[k], k < required_count);
    }
done:
    scope_close(scope);
    return st;
}

/* A checkpoint and a pin always have a list of names, and a segment may. */
static Status mark_with_names(Ctx *ctx, Collector *self, Folder folder, ObjectId id,
                              bool must_exist)
{
    const Entry *entry = mark(self, folder, id, must_exist);

    if (folder == FOLDER_LOG && !entry->has_names)
        return ctx_check_cancel(ctx);
    self->reads[self->reads_count++].key = key_of_object(folder, id, NAMES_SUFFIX);
    return self->reads_count == NAMES_BATCH ? mark_names(ctx, self) : OK;
}

/* The checkpoints from `first` to before `end`, and the log that they begin. */
static Status mark_history(Ctx *ctx, Collector *self, const Head *head, uint32_t first,
                           uint32_t end)
{
    Status st = OK;
    uint64_t end_segment =
        end < head->checkpoints_count ? head->checkpoints[end].segment : head->next_segment;

    for (uint32_t i = first; i < end; i++)
        TRY(mark_with_names(ctx, self, FOLDER_OBJECTS, head->checkpoints[i].id, true));
    for (uint64_t number = head->checkpoints[first].segment; number < end_segment; number++)
        TRY(mark_with_names(ctx, self, FOLDER_LOG, head_segment(head, number), true));
    TRY(mark_names(ctx, self));
done:
    return st;
}

/* OBJ-8. The checkpoints of the present owner name what it has uploaded. */
static Status mark_holds(Ctx *ctx, Collector *self, const Head *head)
{
    Status st = OK;

    for (uint32_t i = 0; i < self->root.holds.count; i++) {
        const Hold *hold = &self->root.holds.data[i];

        if (hold->group != head->group)
            continue;
        if (hold->id.number != HOLD_EPOCH)
            TRY(mark_with_names(ctx, self, FOLDER_OBJECTS, hold->id, true));
        else if (hold->id.epoch != head->epoch)
            u64map_put(self->held_epochs, epoch_key(hold->id), self);
    }
    TRY(mark_names(ctx, self));
done:
    return st;
}

/* OBJ-10. A loan that came too late names an object that is gone, and nobody uses it. */
static void mark_loans(Collector *self, const Head *head)
{
    Root *root = &self->root;

    if (head_newest(head)->id.group == head->group)
        self->has_ended_loans |= root_end_loans(root, head_newest(head)->id);
    for (uint32_t i = 0; i < root->loans.count; i++) {
        if (root->loans.data[i].from.group == head->group)
            (void)mark(self, FOLDER_OBJECTS, root->loans.data[i].object, false);
    }
}

static Status mark_group(Ctx *ctx, Collector *self, const Head *head, BranchBytes *bytes,
                         bool is_live)
{
    Status st = OK;
    Bounds *bounds = scope_new(self->scope, Bounds);

    bounds->objects = head->settled;
    bounds->segments = (ObjectId){head->group, head->epoch,
                                  head->state == HEAD_OWNED ? head->next_segment : UINT64_MAX};
    u64map_put(self->bounds, head->group, bounds);
    self->bytes = is_live ? &bytes->live : &bytes->history;
    for (uint32_t i = 0; i < PINS_COUNT; i++) {
        if (head->pins[i].epoch)
            TRY(mark_with_names(ctx, self, FOLDER_OBJECTS, head->pins[i], false));
    }
    if (head->checkpoints_count == 0)
        return mark_holds(ctx, self, head);
    TRY(mark_history(ctx, self, head, head->checkpoints_count - 1, head->checkpoints_count));
    self->bytes = &bytes->history;
    TRY(mark_history(ctx, self, head, 0, head->checkpoints_count - 1));
    TRY(mark_holds(ctx, self, head));
    mark_loans(self, head);
done:
    return st;
}

/* A part that ended before the branch's history begins leaves the root, as a dropped branch does.
 */
static Status mark_branch(Ctx *ctx, Collector *self, uint32_t index, Head *head)
{
    Status st = OK;
    const Root *root = &self->root;
    uint32_t group = root->branches.data[index].group;
    BranchBytes *bytes = &self->out->branches.data[index];

    self->branch = index + 1;
    TRY(head_decode(ctx, group, strbuf_str(&self->heads[index]), head));
    TRY(mark_group(ctx, self, head, bytes, true));
    Timestamp floor_ts = head->checkpoints_count ? head->checkpoints[0].from_ts : 0;
    for (uint32_t i = 0; i < root->parts.count; i++) {
        Part *part = &root->parts.data[i];

        if (part->branch_group != group)
            continue;
        if (part->ended_ts && part->ended_ts <= floor_ts) {
            part->branch_group = 0;
            continue;
        }
        TRY(head_decode(ctx, part->group, strbuf_str(&self->heads[root->branches.count + i]),
                        head));
        TRY(mark_group(ctx, self, head, bytes, !part->ended_ts));
    }
done:
    return st;
}

/* --- choosing ------------------------------------------------------------------------------- */

static void judge(Collector *self, Folder folder, const StoreObject *object, ObjectId id)
{
    const Bounds *bounds = u64map_get(self->bounds, id.group);
    bool is_dropped = !bounds && id.group < self->root.next_group;
    bool is_object = folder <= FOLDER_LOG && id.epoch;
    Str suffix = str_from(strrchr(object->key, '.'));
    /* OBJ-1: an epoch stays reserved while any of its objects is named. */
    bool is_reservation = str_is(suffix, EPOCH_SUFFIX);
    bool is_marked = is_reservation ? u64map_get(self->named_epochs, epoch_key(id)) != NULL
                                    : is_object && entry_of(self, folder, id)->marks_count > 0;
    bool is_held = folder == FOLDER_OBJECTS && u64map_get(self->held_epochs, epoch_key(id));
    bool is_settled =
        is_dropped ||
        (bounds && is_object && !is_held &&
         object_id_precedes(id, folder == FOLDER_LOG ? bounds->segments : bounds->objects));
    /* A writer that was killed can leave a draft beside an object that is needed. */
    bool is_draft = str_is(suffix, STORE_DRAFT_SUFFIX);

    if (is_settled && (!is_marked || (is_draft && entry_of(self, folder, id)->exists))) {
        array_push(self->scope, &self->garbage, object->key);
        self->out->garbage_count++;
        self->out->garbage_bytes += object->bytes;
        return;
    }
    self->out->kept_count++;
    self->out->kept_bytes += object->bytes;
    self->out->unsettled_count += is_object && !is_marked && !is_reservation;
}

static Status survey(Ctx *ctx, Scope *result_scope, Collector *self)
{
    Status st = OK;
    Head *head = scope_new(self->scope, Head);
    uint32_t count = self->root.branches.count, heads_count = count + self->root.parts.count;

    *self->out = (Collection){0};
    self->heads = scope_new_array(self->scope, StrBuf, heads_count + 1);
    self->bounds = u64map_new(self->scope);
    self->held_epochs = u64map_new(self->scope);
    self->named_epochs = u64map_new(self->scope);
    for (uint32_t i = 0; i < heads_count; i++)
        strbuf_init_in(&self->heads[i], self->scope);
    for (uint32_t i = 0; i < count; i++) {
        array_push(
            result_scope, &self->out->branches,
            (BranchBytes){.name = scope_strdup(result_scope, self->root.branches.data[i].name),
                          .group = self->root.branches.data[i].group});
    }
    for (uint32_t i = 0; i < NAMES_BATCH; i++)
        strbuf_init_in(&self->reads[i].bytes, self->scope);
    TRY(stores_each(ctx, heads_count, read_head, self));
    TRY(list_store(ctx, self));
    for (uint32_t i = 0; i < count; i++)
        TRY(mark_branch(ctx, self, i, head));
    for (uint32_t i = 0; i < self->firsts.count; i++) {
        const Entry *entry = self->firsts.data[i];

        if (entry->marks_count == 1)
            self->out->branches.data[entry->marked_by - 1].own += entry->bytes;
    }
    for (uint32_t i = 0; i < self->listing.count; i++) {
        ObjectId id;

        for (Folder folder = 0; folder < FOLDERS_COUNT; folder++) {
            if (key_parse(folder, self->listing.data[i].key, &id))
                judge(self, folder, &self->listing.data[i], id);
        }
    }
    self->out->missing_count = self->missing.count;
done:
    return st;
}

/* --- deleting ------------------------------------------------------------------------------- */

static Status erase(Ctx *ctx, void *arg, uint32_t index)
{
    const Collector *self = arg;

    return stores_erase(ctx, self->stores, self->garbage.data[index]);
}

/* What seems to be missing may have been deleted rightly, by a collector that has written the root.
 */
static Status check_missing(Ctx *ctx, Collector *self, bool *is_current)
{
    Ctx found = {.error = ctx->error};
    StoreTag tag;
    Root root;

    ctx->error = (Error){0};
    Status st = root_read(ctx, self->scope, self->stores, &root, &tag);
    *is_current = st == OK && strcmp(tag.text, self->tag.text) == 0;
    if (*is_current)
        error_adopt(ctx, &found);
    ctx_free(&found);
    for (uint32_t i = 0; *is_current && ctx->error.status == OK && i < self->missing.count; i++) {
        error_raise(ctx, E_UNDEFINED_FILE, "\"%s/%s\" is missing", stores_url(self->stores),
                    self->missing.data[i]);
        if (self->options.report)
            storage_report(self->options.report, ctx);
    }
    return ctx->error.status;
}

static Status try_collect(Ctx *ctx, Scope *result_scope, Collector *self, bool *is_done)
{
    Status st = OK;

    TRY(root_read(ctx, self->scope, self->stores, &self->root, &self->tag));
    st = survey(ctx, result_scope, self);
    if (st == E_UNDEFINED_FILE || (st == OK && self->missing.count))
        return check_missing(ctx, self, is_done);
    TRY(st);
    *is_done = !self->options.deletes || (self->garbage.count == 0 && !self->has_ended_loans);
    if (*is_done)
        return OK;
    TRY(root_write(ctx, self->stores, &self->root, &self->tag, is_done));
    if (*is_done)
        TRY(stores_each(ctx, self->garbage.count, erase, self));
done:
    return st;
}

/* Only after a survey that has missed nothing, since an old version can mend a lost object. The
   location may hold other things too, so this looks only at the database's own names. */
static Status sweep_versions(Ctx *ctx, Scope *scope, Stores *stores, bool deletes,
                             StoreVersions *out)
{
    static const char *const others[] = {USAGE_FOLDER "/", TENANTS_FOLDER "/"};
    Status st = stores_sweep_versions(ctx, stores, ROOT_NAME, deletes, out);

    for (Folder folder = 0; st == OK && folder < FOLDERS_COUNT; folder++)
        st = stores_sweep_versions(ctx, stores, scope_printf(scope, "%s/", folder_name(folder)),
                                   deletes, out);
    for (size_t i = 0; st == OK && deletes && i < ARRAY_COUNT(others); i++)
        st = stores_sweep_versions(ctx, stores, others[i], true, &(StoreVersions){0});
    return st;
}

Status collect(Ctx *ctx, Scope *scope, Stores *stores, CollectOptions options, Collection *out)
{
    Status st = options.deletes ? branch_drop_expired(ctx, stores) : OK;
    bool is_done = false;

    for (int attempts = 0; st == OK && !is_done;) {
        Scope *own = scope_open(NULL, "collection");
        Collector *self = scope_new(own, Collector);

        *self = (Collector){.scope = own, .stores = stores, .options = options, .out = out};
        st = try_collect(ctx, scope, self, &is_done);
        scope_close(own);
        if (!is_done)
            st = control_retry(ctx, st, ROOT_NAME, &attempts);
    }
    if (st == OK && out->missing_count == 0)
        st = sweep_versions(ctx, scope, stores, options.deletes, &out->versions);
    return st;
}
