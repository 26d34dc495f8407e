// SPDX-License-Identifier: Apache-2.0
//
// The schemas have only those optional fields that are written. Names and field ids are from the
// Iceberg table specification, "Manifests" and "Manifest Lists". See manifest.h.
#include "features/iceberg/format/manifest.h"

#include "features/iceberg/format/avro.h"
#include "features/iceberg/format/bounds.h"
#include "features/iceberg/format/metadata.h"

// clang-format off
#define INT    "\"int\""
#define LONG   "\"long\""
#define STRING "\"string\""
#define BYTES  "\"bytes\""
#define REQUIRED(id, name, type) "{\"name\":\"" name "\",\"field-id\":" #id ",\"type\":" type "}"
#define OPTIONAL(id, name, type) REQUIRED(id, name, "[\"null\"," type "],\"default\":null")
#define RECORD(name, fields) "{\"type\":\"record\",\"name\":\"" name "\",\"fields\":[" fields "]}"
#define MAP(key_id, value_id, type)                                                   \
    "{\"type\":\"array\",\"logicalType\":\"map\",\"items\":"                          \
    RECORD("k" #key_id "_v" #value_id,                                                \
           REQUIRED(key_id, "key", INT) "," REQUIRED(value_id, "value", type)) "}"

static const char entry_schema[] = RECORD("manifest_entry",
    REQUIRED(0, "status", INT) ","
    OPTIONAL(1, "snapshot_id", LONG) ","
    OPTIONAL(3, "sequence_number", LONG) ","
    OPTIONAL(4, "file_sequence_number", LONG) ","
    REQUIRED(2, "data_file", RECORD("r2",
        REQUIRED(134, "content", INT) ","
        REQUIRED(100, "file_path", STRING) ","
        REQUIRED(101, "file_format", STRING) ","
        REQUIRED(102, "partition", RECORD("r102", "")) ","
        REQUIRED(103, "record_count", LONG) ","
        REQUIRED(104, "file_size_in_bytes", LONG) ","
        OPTIONAL(109, "value_counts", MAP(119, 120, LONG)) ","
        OPTIONAL(110, "null_value_counts", MAP(121, 122, LONG)) ","
        OPTIONAL(125, "lower_bounds", MAP(126, 127, BYTES)) ","
        OPTIONAL(128, "upper_bounds", MAP(129, 130, BYTES)))));

static const char list_schema[] = RECORD("manifest_file",
    REQUIRED(500, "manifest_path", STRING) ","
    REQUIRED(501, "manifest_length", LONG) ","
    REQUIRED(502, "partition_spec_id", INT) ","
    REQUIRED(517, "content", INT) ","
    REQUIRED(515, "sequence_number", LONG) ","
    REQUIRED(516, "min_sequence_number", LONG) ","
    REQUIRED(503, "added_snapshot_id", LONG) ","
    REQUIRED(504, "added_files_count", INT) ","
    REQUIRED(505, "existing_files_count", INT) ","
    REQUIRED(506, "deleted_files_count", INT) ","
    REQUIRED(512, "added_rows_count", LONG) ","
    REQUIRED(513, "existing_rows_count", LONG) ","
    REQUIRED(514, "deleted_rows_count", LONG));
// clang-format on

static AvroValue push_key(AvroValue map, uint32_t id)
{
    AvroValue pair = avro_push(map);

    avro_set_number(pair, "key", id);
    return pair;
}

static void set_bounds(AvroValue data, Str bounds, uint64_t rows)
{
    AvroValue values = avro_field(data, "value_counts");
    AvroValue nulls = avro_field(data, "null_value_counts");
    AvroValue lower = avro_field(data, "lower_bounds"), upper = avro_field(data, "upper_bounds");
    ByteReader reader = {.rest = bounds};

    for (FieldBounds field; bounds_next(&reader, &field);) {
        avro_set_number(push_key(values, field.id), "value", (int64_t)rows);
        avro_set_number(push_key(nulls, field.id), "value", (int64_t)field.nulls);
        if (field.has_range) {
            avro_set_text(push_key(lower, field.id), "value", field.lower);
            avro_set_text(push_key(upper, field.id), "value", field.upper);
        }
    }
}

typedef struct Entries {
    Scope *scope;
    const ManifestSpec *spec;
    AvroFile *avro;
    PublishedManifest *summary;
} Entries;

static Status add_entry(Ctx *ctx, Entries *self, const PublishedFile *file, EntryStatus status)
{
    const TablePlace *place = self->spec->place;
    AvroValue entry = avro_next_record(self->avro), data = avro_field(entry, "data_file");
    bool is_live = status != ENTRY_DELETED;

    avro_set_number(entry, "status", status);
    avro_set_number(entry, "snapshot_id", is_live ? file->snapshot_id : self->summary->snapshot_id);
    avro_set_number(entry, "sequence_number", (int64_t)file->name.sequence);
    avro_set_number(entry, "file_sequence_number", (int64_t)file->name.sequence);
    avro_set_number(data, "content", file->name.kind == KIND_DELETES);
    avro_set_text(data, "file_path",
                  place_uri(self->scope, place, place_file_key(self->scope, place, &file->name)));
    avro_set_text(data, "file_format", STR("PARQUET"));
    avro_set_number(data, "record_count", (int64_t)file->rows);
    avro_set_number(data, "file_size_in_bytes", (int64_t)file->bytes);
    set_bounds(data, is_live ? file->bounds : STR(""), file->rows); /* ICEBERG-4 */
    self->summary->files[status]++;
    self->summary->rows[status] += file->rows;
    if (is_live)
        self->summary->least_sequence = MIN(self->summary->least_sequence, file->name.sequence);
    return avro_append_record(ctx, self->avro);
}

static Str decimal_text(Scope *scope, uint64_t number)
{
    return str_from(scope_printf(scope, "%llu", (unsigned long long)number));
}

Status manifest_encode(Ctx *ctx, Scope *scope, const ManifestSpec *spec, PublishedManifest *summary,
                       Str *out)
{
    Status st = OK;
    const PublishedState *state = spec->state;
    const PublishedSchema *schema = &array_last(&state->schemas);
    Entries self = {.scope = scope, .spec = spec, .summary = summary};
    StrBuf json = {0};

    metadata_put_schema(&json, schema);
    const AvroPair metadata[] = {
        {"schema", strbuf_str(&json)},
        {"schema-id", decimal_text(scope, schema->id)},
        {"partition-spec", STR("[]")},
        {"partition-spec-id", STR("0")},
        {"format-version", STR("2")},
        {"content", spec->role == ROLE_DELETES ? STR("deletes") : STR("data")},
        {0}};
    summary->snapshot_id = array_last(&state->snapshots).id;
    summary->least_sequence = array_last(&state->snapshots).list.sequence;
    TRY(avro_open(ctx, scope, entry_schema, metadata, &self.avro));
    for (uint32_t i = 0; i < state->files.count; i++) {
        const PublishedFile *file = &state->files.data[i];
        bool is_new = file->name.sequence == array_last(&state->snapshots).list.sequence;
        TRY(ctx_check_cancel(ctx));
        if (file_role(&file->name) == spec->role)
            TRY(add_entry(ctx, &self, file, is_new ? ENTRY_ADDED : ENTRY_EXISTING));
    }
    for (uint32_t i = 0; i < spec->removed->count; i++) {
        if (file_role(&spec->removed->data[i].name) == spec->role)
            TRY(add_entry(ctx, &self, &spec->removed->data[i], ENTRY_DELETED));
    }
    TRY(avro_finish(ctx, self.avro, out));
    summary->bytes = out->len;
done:
    strbuf_free(&json);
    return st;
}

static void set_counts(AvroValue record, const PublishedManifest *manifest)
{
    avro_set_number(record, "added_files_count", manifest->files[ENTRY_ADDED]);
    avro_set_number(record, "existing_files_count", manifest->files[ENTRY_EXISTING]);
    avro_set_number(record, "deleted_files_count", manifest->files[ENTRY_DELETED]);
    avro_set_number(record, "added_rows_count", (int64_t)manifest->rows[ENTRY_ADDED]);
    avro_set_number(record, "existing_rows_count", (int64_t)manifest->rows[ENTRY_EXISTING]);
    avro_set_number(record, "deleted_rows_count", (int64_t)manifest->rows[ENTRY_DELETED]);
}

Status manifest_encode_list(Ctx *ctx, Scope *scope, const TablePlace *place,
                            const PublishedState *state, Str *out)
{
    Status st = OK;
    const AvroPair metadata[] = {
        {"snapshot-id", decimal_text(scope, (uint64_t)array_last(&state->snapshots).id)},
        {"sequence-number", decimal_text(scope, array_last(&state->snapshots).list.sequence)},
        {"format-version", STR("2")},
        {0}};
    AvroFile *avro;

    TRY(avro_open(ctx, scope, list_schema, metadata, &avro));
    for (uint32_t role = 0; role < ROLES_COUNT; role++) {
        const PublishedManifest *manifest = &state->manifests[role];
        AvroValue record = avro_next_record(avro);
        if (manifest->name.version == 0)
            continue;
        avro_set_text(record, "manifest_path",
                      place_uri(scope, place, place_file_key(scope, place, &manifest->name)));
        avro_set_number(record, "manifest_length", (int64_t)manifest->bytes);
        avro_set_number(record, "partition_spec_id", 0);
        avro_set_number(record, "content", role == ROLE_DELETES);
        avro_set_number(record, "sequence_number", (int64_t)manifest->name.sequence);
        avro_set_number(record, "min_sequence_number", (int64_t)manifest->least_sequence);
        avro_set_number(record, "added_snapshot_id", manifest->snapshot_id);
        set_counts(record, manifest);
        TRY(avro_append_record(ctx, avro));
    }
    TRY(avro_finish(ctx, avro, out));
done:
    return st;
}
