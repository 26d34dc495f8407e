// SPDX-License-Identifier: Apache-2.0
//
// A format byte, the members in the order of their declaration, and a CRC-32C of all that.
// See state.h.
#include "features/iceberg/format/state.h"

#include "base/crc32c.h"
#include "features/iceberg/format/bounds.h"

/* In format 1 a version had at most one snapshot, and was its sequence number. */
#define STATE_FORMAT   2u
#define ITEM_BYTES_MIN 8u

static void put_name(StrBuf *out, const FileName *name)
{
    bytes_put_u8(out, name->kind);
    strbuf_append(out, name->id, sizeof name->id);
    bytes_put_u64(out, name->version);
    bytes_put_u64(out, name->sequence);
}

static void take_array(ByteReader *reader, uint8_t *out, size_t count)
{
    Str taken = bytes_take(reader, count);

    memcpy(out, taken.ptr, taken.len);
}

static FileName take_name(ByteReader *reader, uint8_t format)
{
    FileName name = {.kind = bytes_take_u8(reader)};

    take_array(reader, name.id, sizeof name.id);
    name.version = bytes_take_u64(reader);
    name.sequence = format == 1 ? name.version : bytes_take_u64(reader);
    reader->bad |= name.kind >= KINDS_COUNT;
    return name;
}

static int64_t take_time(ByteReader *reader)
{
    uint64_t us = bytes_take_u64(reader);

    reader->bad |= us > INT64_MAX / 2;
    return (int64_t)us;
}

static void put_schema(StrBuf *out, const PublishedSchema *schema)
{
    bytes_put_u32(out, schema->id);
    bytes_put_u32(out, schema->fields.count);
    for (uint32_t i = 0; i < schema->fields.count; i++) {
        bytes_put_u32(out, schema->fields.data[i].id);
        bytes_put_str(out, schema->fields.data[i].name);
        bytes_put_str(out, schema->fields.data[i].type);
    }
}

static PublishedSchema take_schema(Scope *scope, ByteReader *reader)
{
    PublishedSchema schema = {.id = bytes_take_u32(reader)};

    for (uint32_t n = bytes_take_count(reader, ITEM_BYTES_MIN); n > 0; n--) {
        PublishedField field = {.id = bytes_take_u32(reader)};
        field.name = bytes_take_str(reader);
        field.type = bytes_take_str(reader);
        array_push(scope, &schema.fields, field);
    }
    return schema;
}

static void put_snapshot(StrBuf *out, const PublishedSnapshot *snapshot)
{
    bytes_put_u64(out, (uint64_t)snapshot->id);
    put_name(out, &snapshot->list);
    bytes_put_u64(out, (uint64_t)snapshot->published_us);
    bytes_put_u32(out, snapshot->schema_id);
    bytes_put_u8(out, (uint8_t)snapshot->operation);
    bytes_put_u8(out, snapshot->is_hidden);
    bytes_put_u64(out, snapshot->totals.data_files);
    bytes_put_u64(out, snapshot->totals.delete_files);
    bytes_put_u64(out, snapshot->totals.records);
    bytes_put_u64(out, snapshot->totals.deletes);
    bytes_put_u64(out, snapshot->totals.bytes);
}

static PublishedSnapshot take_snapshot(ByteReader *reader, uint8_t format)
{
    PublishedSnapshot snapshot = {.id = (int64_t)bytes_take_u64(reader)};

    snapshot.list = take_name(reader, format);
    snapshot.published_us = take_time(reader);
    snapshot.schema_id = bytes_take_u32(reader);
    snapshot.operation = (Operation)bytes_take_u8(reader);
    reader->bad |= snapshot.operation >= OPERATIONS_COUNT;
    snapshot.is_hidden = bytes_take_u8(reader);
    snapshot.totals.data_files = bytes_take_u64(reader);
    snapshot.totals.delete_files = bytes_take_u64(reader);
    snapshot.totals.records = bytes_take_u64(reader);
    snapshot.totals.deletes = bytes_take_u64(reader);
    snapshot.totals.bytes = bytes_take_u64(reader);
    return snapshot;
}

static void put_file(StrBuf *out, const PublishedFile *file)
{
    put_name(out, &file->name);
    bytes_put_u64(out, (uint64_t)file->snapshot_id);
    bytes_put_u64(out, file->rows);
    bytes_put_u64(out, file->bytes);
    bytes_put_str(out, file->bounds);
}

static PublishedFile take_file(ByteReader *reader, uint8_t format)
{
    PublishedFile file = {.name = take_name(reader, format)};

    file.snapshot_id = (int64_t)bytes_take_u64(reader);
    file.rows = bytes_take_u64(reader);
    file.bytes = bytes_take_u64(reader);
    file.bounds = bytes_take_str(reader);
    ByteReader bounds = {.rest = file.bounds};
    for (FieldBounds field; bounds_next(&bounds, &field);)
        continue;
    reader->bad |= bounds.bad || file.name.kind == KIND_AVRO;
    return file;
}

static void put_manifest(StrBuf *out, const PublishedManifest *manifest)
{
    put_name(out, &manifest->name);
    bytes_put_u64(out, (uint64_t)manifest->snapshot_id);
    bytes_put_u64(out, manifest->bytes);
    bytes_put_u64(out, manifest->least_sequence);
    for (uint32_t i = 0; i < ENTRY_STATUSES; i++) {
        bytes_put_u32(out, manifest->files[i]);
        bytes_put_u64(out, manifest->rows[i]);
    }
}

static PublishedManifest take_manifest(ByteReader *reader, uint8_t format)
{
    PublishedManifest manifest = {.name = take_name(reader, format)};

    manifest.snapshot_id = (int64_t)bytes_take_u64(reader);
    manifest.bytes = bytes_take_u64(reader);
    manifest.least_sequence = bytes_take_u64(reader);
    for (uint32_t i = 0; i < ENTRY_STATUSES; i++) {
        manifest.files[i] = bytes_take_u32(reader);
        manifest.rows[i] = bytes_take_u64(reader);
    }
    return manifest;
}

void state_encode(const PublishedState *state, StrBuf *out)
{
    ASSERT(out->len == 0);
    bytes_put_u8(out, STATE_FORMAT);
    bytes_put_str(out, state->url);
    strbuf_append(out, state->uuid, sizeof state->uuid);
    bytes_put_u64(out, state->version);
    bytes_put_u64(out, (uint64_t)state->updated_us);
    bytes_put_u64(out, state->erased_ts);
    bytes_put_u32(out, state->last_field_id);
    bytes_put_u32(out, state->schemas.count);
    for (uint32_t i = 0; i < state->schemas.count; i++)
        put_schema(out, &state->schemas.data[i]);
    bytes_put_u32(out, state->snapshots.count);
    for (uint32_t i = 0; i < state->snapshots.count; i++)
        put_snapshot(out, &state->snapshots.data[i]);
    bytes_put_u32(out, state->files.count);
    for (uint32_t i = 0; i < state->files.count; i++)
        put_file(out, &state->files.data[i]);
    for (uint32_t i = 0; i < ROLES_COUNT; i++)
        put_manifest(out, &state->manifests[i]);
    bytes_put_u32(out, state->retired.count);
    for (uint32_t i = 0; i < state->retired.count; i++) {
        put_name(out, &state->retired.data[i].name);
        bytes_put_u64(out, state->retired.data[i].until_sequence);
    }
    bytes_put_u32(out, crc32c(0, out->ptr, out->len));
}

bool state_decode(Scope *scope, Str bytes, PublishedState *out)
{
    ByteReader reader = {.rest = bytes};
    uint8_t format = bytes_take_u8(&reader);

    *out = (PublishedState){0};
    if (format == 0 || format > STATE_FORMAT)
        return false;
    out->url = bytes_take_str(&reader);
    take_array(&reader, out->uuid, sizeof out->uuid);
    out->version = bytes_take_u64(&reader);
    out->updated_us = take_time(&reader);
    out->erased_ts = bytes_take_u64(&reader);
    out->last_field_id = bytes_take_u32(&reader);
    for (uint32_t n = bytes_take_count(&reader, ITEM_BYTES_MIN); n > 0; n--)
        array_push(scope, &out->schemas, take_schema(scope, &reader));
    for (uint32_t n = bytes_take_count(&reader, ITEM_BYTES_MIN); n > 0; n--)
        array_push(scope, &out->snapshots, take_snapshot(&reader, format));
    for (uint32_t n = bytes_take_count(&reader, ITEM_BYTES_MIN); n > 0; n--)
        array_push(scope, &out->files, take_file(&reader, format));
    for (uint32_t i = 0; i < ROLES_COUNT; i++)
        out->manifests[i] = take_manifest(&reader, format);
    for (uint32_t n = bytes_take_count(&reader, ITEM_BYTES_MIN); n > 0; n--) {
        RetiredFile retired = {.name = take_name(&reader, format)};
        retired.until_sequence = bytes_take_u64(&reader);
        array_push(scope, &out->retired, retired);
    }
    size_t checked_bytes = bytes.len - reader.rest.len;
    return bytes_take_u32(&reader) == crc32c(0, bytes.ptr, checked_bytes) && !reader.bad &&
           reader.rest.len == 0 && (out->snapshots.count == 0 || out->schemas.count > 0);
}

ManifestRole file_role(const FileName *name)
{
    ASSERT(name->kind < KIND_AVRO);
    if (name->kind == KIND_DELETES)
        return ROLE_DELETES;
    return name->kind == KIND_ROWS ? ROLE_ROWS : ROLE_COLUMNS;
}

FileTotals files_totals(const PublishedFiles *files)
{
    FileTotals totals = {0};

    for (uint32_t i = 0; i < files->count; i++) {
        const PublishedFile *file = &files->data[i];
        totals.bytes += file->bytes;
        if (file->name.kind == KIND_DELETES) {
            totals.delete_files++;
            totals.deletes += file->rows;
        } else {
            totals.data_files++;
            totals.records += file->rows;
        }
    }
    return totals;
}

ObjectId file_object(const FileName *name)
{
    ObjectId id;

    static_assert(sizeof id == sizeof name->id, "a file's id holds an object's");
    ASSERT(name->kind == KIND_COLUMNS);
    memcpy(&id, name->id, sizeof id);
    return id;
}

// --- names --------------------------------------------------------------------------------------

const char *place_states_folder(Scope *scope, uint32_t group)
{
    return scope_printf(scope, "%s/states", key_of_group(FOLDER_ICEBERG, group).text);
}

const char *place_state_key(Scope *scope, const TablePlace *place)
{
    return scope_printf(scope, "%s/%u", place_states_folder(scope, place->group), place->table);
}

const char *place_folder(Scope *scope, const TablePlace *place)
{
    return scope_printf(scope, "%s/%u", key_of_group(FOLDER_ICEBERG, place->group).text,
                        place->table);
}

const char *place_file_key(Scope *scope, const TablePlace *place, const FileName *name)
{
    static const char *const suffixes[KINDS_COUNT] = {[KIND_REWRITTEN] = "-columns.parquet",
                                                      [KIND_ROWS] = "-rows.parquet",
                                                      [KIND_DELETES] = "-deletes.parquet",
                                                      [KIND_AVRO] = ".avro"};
    unsigned long long halves[2];

    if (name->kind == KIND_COLUMNS)
        return scope_strdup(scope, key_of_object(FOLDER_OBJECTS, file_object(name), "").text);
    memcpy(halves, name->id, sizeof halves);
    return scope_printf(scope, "%s/%s/%llu-%016llx%016llx%s", place_folder(scope, place),
                        name->kind == KIND_AVRO ? "metadata" : "data",
                        (unsigned long long)name->version, halves[0], halves[1],
                        suffixes[name->kind]);
}

const char *place_metadata_key(Scope *scope, const TablePlace *place, uint64_t version)
{
    return scope_printf(scope, "%s/metadata/v%llu.metadata.json", place_folder(scope, place),
                        (unsigned long long)version);
}

const char *place_hint_key(Scope *scope, const TablePlace *place)
{
    return scope_printf(scope, "%s/metadata/version-hint.text", place_folder(scope, place));
}

Str place_uri(Scope *scope, const TablePlace *place, const char *key)
{
    bool is_directory = place->url.len && place->url.ptr[0] == '/';

    return str_from(scope_printf(scope, "%s%.*s/%s", is_directory ? "file://" : "",
                                 (int)place->url.len, place->url.ptr, key));
}
