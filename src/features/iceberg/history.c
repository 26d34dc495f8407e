// SPDX-License-Identifier: Apache-2.0
//
// A manifest is written again only if its files have changed. Iceberg allows few changes to a
// field's type, so after one the earlier snapshots and schemas are no longer listed. See history.h.
#include "features/iceberg/history.h"

#include "features/iceberg/changes.h"
#include "features/iceberg/format/manifest.h"

/* Makes an array independent of the state that it was copied from. */
#define OWN_ARRAY(scope, array)                                                           \
    do {                                                                                  \
        (array)->cap = (array)->count;                                                    \
        (array)->data = array_grow((scope), (array)->data, (array)->count, &(array)->cap, \
                                   sizeof(__typeof__(*(array)->data)));                   \
    } while (0)

static bool is_same_schema(const PublishedSchema *a, const PublishedSchema *b)
{
    bool is_same = a->fields.count == b->fields.count;

    for (uint32_t i = 0; is_same && i < a->fields.count; i++)
        is_same = a->fields.data[i].id == b->fields.data[i].id &&
                  str_equal(a->fields.data[i].name, b->fields.data[i].name) &&
                  str_equal(a->fields.data[i].type, b->fields.data[i].type);
    return is_same;
}

static bool changes_a_type(const PublishedSchema *before, const PublishedSchema *after)
{
    for (uint32_t i = 0; i < before->fields.count; i++) {
        for (uint32_t k = 0; k < after->fields.count; k++) {
            if (before->fields.data[i].id == after->fields.data[k].id &&
                !str_equal(before->fields.data[i].type, after->fields.data[k].type))
                return true;
        }
    }
    return false;
}

/* False: earlier snapshots do not fit it. */
static bool add_schema(Scope *scope, PublishedState *state, PublishedSchema schema)
{
    bool is_incompatible = false;

    schema.id = state->schemas.count ? array_last(&state->schemas).id + 1 : 0;
    for (uint32_t i = 0; i < state->schemas.count; i++)
        is_incompatible |= changes_a_type(&state->schemas.data[i], &schema);
    for (uint32_t i = 0; is_incompatible && i < state->snapshots.count; i++)
        state->snapshots.data[i].is_hidden = true;
    if (is_incompatible)
        state->schemas.count = 0;
    array_push(scope, &state->schemas, schema);
    for (uint32_t i = 0; i < schema.fields.count; i++)
        state->last_field_id = MAX(state->last_field_id, schema.fields.data[i].id);
    return !is_incompatible;
}

static void retire(Scope *scope, PublishedState *state, FileName name)
{
    array_push(scope, &state->retired,
               (RetiredFile){name, array_last(&state->snapshots).list.sequence});
}

/* `number` tells a snapshot's Avro files apart. */
static FileName avro_name(const PublishedSnapshot *snapshot, uint64_t number)
{
    FileName name = snapshot->list;
    const uint64_t id[] = {(uint64_t)snapshot->id, number};

    memcpy(name.id, id, sizeof name.id);
    return name;
}

static Status put_avro(Ctx *ctx, const DraftTarget *target, const FileName *name, Str bytes)
{
    return draft_put(ctx, target->store, place_file_key(target->scope, target->place, name), bytes);
}

static Status renew_manifest(Ctx *ctx, const CollectSpec *spec, PublishedState *state,
                             const ManifestSpec *contents, bool has_changed)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "manifest");
    PublishedManifest *manifest = &state->manifests[contents->role];
    Str bytes;

    if (!has_changed && manifest->files[ENTRY_ADDED] + manifest->files[ENTRY_EXISTING] > 0)
        goto done;
    if (manifest->name.version)
        retire(spec->target->scope, state, manifest->name);
    *manifest = (PublishedManifest){0};
    if (!has_changed)
        goto done;
    manifest->name = avro_name(&array_last(&state->snapshots), contents->role);
    TRY(manifest_encode(ctx, scope, contents, manifest, &bytes));
    TRY(put_avro(ctx, spec->target, &manifest->name, bytes));
done:
    scope_close(scope);
    return st;
}

/* One snapshot. The files without a sequence number are new in it. */
typedef struct Step {
    int64_t id;
    Operation operation;
    PublishedFiles files, removed;
} Step;

static Status take_step(Ctx *ctx, const CollectSpec *spec, PublishedState *state, Step step)
{
    Status st = OK;
    const DraftTarget *target = spec->target;
    Scope *scope = target->scope;
    uint64_t sequence =
        state->snapshots.count ? array_last(&state->snapshots).list.sequence + 1 : 1;
    PublishedSnapshot snapshot = {
        .id = step.id,
        .list = {KIND_AVRO, .version = spec->version, .sequence = sequence},
        .published_us = state->updated_us,
        .schema_id = array_last(&state->schemas).id,
        .operation = step.operation,
        .totals = files_totals(&step.files)};
    bool has_changed[ROLES_COUNT] = {0};
    Str list;

    snapshot.list = avro_name(&snapshot, ROLES_COUNT);
    array_push(scope, &state->snapshots, snapshot);
    state->files = step.files;
    for (uint32_t i = 0; i < step.files.count; i++) {
        FileName *name = &step.files.data[i].name;

        if (name->sequence == 0)
            name->sequence = sequence;
        has_changed[file_role(name)] |= name->sequence == sequence;
    }
    for (uint32_t i = 0; i < step.removed.count; i++) {
        has_changed[file_role(&step.removed.data[i].name)] = true;
        retire(scope, state, step.removed.data[i].name);
    }
    for (ManifestRole role = 0; role < ROLES_COUNT; role++)
        TRY(renew_manifest(ctx, spec, state,
                           &(ManifestSpec){target->place, state, role, &step.removed},
                           has_changed[role]));
    TRY(manifest_encode_list(ctx, scope, target->place, state, &list));
    TRY(put_avro(ctx, target, &snapshot.list, list));
done:
    return st;
}

/* ICEBERG-6: rows that were only inserted get a snapshot of their own first, with one more file,
   which `next` then replaces along with the others. */
static Status classify(Ctx *ctx, const CollectSpec *spec, PublishedState *state, Step *next)
{
    Status st = OK;
    Scope *scope = spec->target->scope;
    Step append = {.id = next->id ^ 2, .operation = OPERATION_APPEND, .files = *spec->known};
    PublishedFile inserted = {.name = {KIND_ROWS, .version = spec->version},
                              .snapshot_id = append.id};

    memcpy(inserted.name.id, &append.id, sizeof append.id);
    TRY(changes_classify(ctx, spec, &next->files, &inserted, &next->operation));
    if (inserted.rows == 0)
        return OK;
    OWN_ARRAY(scope, &append.files);
    array_push(scope, &append.files, inserted);
    TRY(take_step(ctx, spec, state, append));
    array_push(scope, &next->removed, array_last(&state->files));
    state->updated_us += 1000;
done:
    return st;
}

Status history_add_snapshot(Ctx *ctx, const CollectSpec *spec, PublishedState *state,
                            bool *is_added)
{
    Status st = OK;
    const PublishedSchema *schema = &spec->target->source->schema;
    Scope *scope = spec->target->scope;
    Step step = {.id = spec->snapshot_id};
    bool continues = state->snapshots.count > 0;

    TRY(collect_files(ctx, spec, &step.files, &step.removed));
    bool has_new_schema = !continues || !is_same_schema(&array_last(&state->schemas), schema);
    *is_added = has_new_schema || step.removed.count > 0 || step.files.count > state->files.count;
    if (!*is_added)
        goto done;
    OWN_ARRAY(scope, &state->schemas);
    OWN_ARRAY(scope, &state->snapshots);
    OWN_ARRAY(scope, &state->retired);
    if (has_new_schema)
        continues &= add_schema(scope, state, *schema);
    if (step.removed.count == 0 &&
        files_totals(&step.files).delete_files == files_totals(spec->known).delete_files)
        step.operation = OPERATION_APPEND;
    else if (continues)
        TRY(classify(ctx, spec, state, &step));
    TRY(take_step(ctx, spec, state, step));
done:
    return st;
}

int64_t history_replaced_us(const PublishedState *state)
{
    return state->snapshots.count > 1 ? state->snapshots.data[1].published_us : INT64_MAX;
}

bool history_expire(Scope *scope, PublishedState *state, int64_t replaced_us)
{
    PublishedState before = *state;

    while (state->snapshots.count > 1 && history_replaced_us(state) <= replaced_us) {
        state->snapshots.data++;
        state->snapshots.cap = --state->snapshots.count;
    }
    if (state->snapshots.count == before.snapshots.count)
        return false;
    const PublishedSnapshot *oldest = &state->snapshots.data[0];
    while (state->schemas.count > 1 && state->schemas.data[0].id < oldest->schema_id) {
        state->schemas.data++;
        state->schemas.cap = --state->schemas.count;
    }
    state->retired.count = state->retired.cap = 0;
    for (uint32_t i = 0; i < before.retired.count; i++) {
        if (before.retired.data[i].until_sequence > oldest->list.sequence)
            array_push(scope, &state->retired, before.retired.data[i]);
    }
    return true;
}
