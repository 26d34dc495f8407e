// SPDX-License-Identifier: Apache-2.0
//
// Reads a table's metadata file: the chosen snapshot, the schema that goes with it, the partition
// specifications and the name mapping. See table.h.
#include "foreign/iceberg/table.h"

#include <stdlib.h>

#define FORMAT_VERSION_MAX 3
#define NO_ID              (-1)
#define ROWS_GUESS         100000

static JsonItems optional_items(Document *json, const char *name)
{
    return document_has(json, json->root, name) ? document_items(json, json->root, name)
                                                : (JsonItems){0};
}

static int64_t optional_id(Document *json, JsonValue object, const char *name)
{
    return document_has(json, object, name) ? document_number(json, object, name) : NO_ID;
}

/* The log says which snapshot was current at a time. Their own times do not, after a rollback. */
static int64_t id_at_time(Document *json, int64_t time_ms)
{
    JsonItems log = optional_items(json, "snapshot-log");
    int64_t id = NO_ID;

    for (uint32_t i = 0; i < log.count; i++) {
        if (document_number(json, log.data[i], "timestamp-ms") <= time_ms)
            id = document_number(json, log.data[i], "snapshot-id");
    }
    return id;
}

/* *schema_id changes only for time travel, which reads a snapshot with the schema that it had. */
static Status read_snapshot(Document *json, SnapshotChoice choice, IcebergTable *out,
                            int64_t *schema_id)
{
    JsonItems snapshots = optional_items(json, "snapshots");
    bool travels = choice.has_id || choice.has_time;
    int64_t id = choice.has_id     ? choice.id
                 : choice.has_time ? id_at_time(json, choice.time_ms)
                                   : optional_id(json, json->root, "current-snapshot-id");
    uint32_t at = 0;

    while (at < snapshots.count && document_number(json, snapshots.data[at], "snapshot-id") != id)
        at++;
    if (json->status != OK || (id == NO_ID && !travels))
        return json->status;
    if (id == NO_ID && choice.has_time)
        return error_raise(json->ctx, E_UNDEFINED_OBJECT,
                           "the Iceberg table has no snapshot that is so old");
    if (at == snapshots.count)
        return error_raise(json->ctx, travels ? E_UNDEFINED_OBJECT : E_DATA_CORRUPTED,
                           "the Iceberg table has no snapshot %lld", (long long)id);
    JsonValue snapshot = snapshots.data[at];
    if (!document_has(json, snapshot, "manifest-list") && document_has(json, snapshot, "manifests"))
        return error_raise(json->ctx, E_FEATURE_NOT_SUPPORTED,
                           "Iceberg snapshots without a manifest list are not supported");
    if (document_has(json, snapshot, "key-id"))
        return error_raise(json->ctx, E_FEATURE_NOT_SUPPORTED,
                           "encrypted Iceberg tables are not supported");
    out->manifest_list = document_text(json, snapshot, "manifest-list");
    if (travels && document_has(json, snapshot, "schema-id"))
        *schema_id = document_number(json, snapshot, "schema-id");
    JsonValue rows =
        document_member(json, document_member(json, snapshot, "summary"), "total-records");
    out->rows_estimate = json_kind(rows) == JSON_STRING
                             ? (double)strtoull(document_text(json, rows, NULL).ptr, NULL, 10)
                             : ROWS_GUESS;
    return json->status;
}

static void index_fields(IcebergTable *table, IcebergFields fields)
{
    for (uint32_t i = 0; i < fields.count; i++)
        u64map_put(table->fields, (uint64_t)fields.data[i].id, &fields.data[i]);
}

static void read_schemas(Document *json, int64_t schema_id, IcebergTable *out)
{
    JsonItems schemas = optional_items(json, "schemas");

    out->fields = u64map_new(json->scope);
    for (uint32_t i = 0; i < schemas.count; i++) {
        IcebergFields fields = iceberg_read_schema(json, schemas.data[i]);

        index_fields(out, fields);
        if (optional_id(json, schemas.data[i], "schema-id") == schema_id)
            out->columns = fields;
    }
    if (schemas.count == 0) /* version 1 */
        out->columns = iceberg_read_schema(json, document_member(json, json->root, "schema"));
    if (out->columns.count == 0)
        document_refuse(json, "the schema is missing or empty");
    index_fields(out, out->columns);
}

static PartitionField read_partition_field(Document *json, const IcebergTable *table,
                                           JsonValue item)
{
    static const char *const names[] = {
        [TRANSFORM_VOID] = "void",         [TRANSFORM_IDENTITY] = "identity",
        [TRANSFORM_TRUNCATE] = "truncate", [TRANSFORM_BUCKET] = "bucket",
        [TRANSFORM_YEAR] = "year",         [TRANSFORM_MONTH] = "month",
        [TRANSFORM_DAY] = "day",           [TRANSFORM_HOUR] = "hour"};
    Str text = document_text(json, item, "transform");
    Str name = {text.ptr, strcspn(text.ptr, "[")};
    long parameter = name.len < text.len ? strtol(text.ptr + name.len + 1, NULL, 10) : 0;
    PartitionField field = {
        .source = u64map_get(table->fields, (uint64_t)optional_id(json, item, "source-id")),
        .parameter = parameter > 0 && parameter <= INT32_MAX ? (uint32_t)parameter : 0};

    for (Transform kind = TRANSFORM_VOID; kind < ARRAY_COUNT(names); kind++) {
        bool needs_parameter = kind == TRANSFORM_TRUNCATE || kind == TRANSFORM_BUCKET;
        if (str_is(name, names[kind]) && needs_parameter == (field.parameter > 0))
            field.transform = kind;
    }
    return field;
}

static void add_spec(Document *json, IcebergTable *table, int64_t id, JsonItems items)
{
    IcebergSpec spec = {.id = id,
                        .count = items.count,
                        .fields = scope_new_array(json->scope, PartitionField, items.count + 1),
                        .is_unpartitioned = true};

    for (uint32_t i = 0; i < items.count; i++) {
        spec.fields[i] = read_partition_field(json, table, items.data[i]);
        spec.is_unpartitioned &= spec.fields[i].transform == TRANSFORM_VOID;
    }
    array_push(json->scope, &table->specs, spec);
}

static void read_specs(Document *json, IcebergTable *out)
{
    JsonItems specs = optional_items(json, "partition-specs");

    for (uint32_t i = 0; i < specs.count; i++)
        add_spec(json, out, document_number(json, specs.data[i], "spec-id"),
                 document_items(json, specs.data[i], "fields"));
    if (specs.count == 0) /* version 1 */
        add_spec(json, out, 0, optional_items(json, "partition-spec"));
}

static Status read_name_mapping(Document *json, IcebergTable *out)
{
    Status st = OK;
    JsonValue text = document_member(json, document_member(json, json->root, "properties"),
                                     "schema.name-mapping.default");
    Document mapping;

    if (json_kind(text) != JSON_STRING)
        return json->status;
    TRY(document_open(json->ctx, json->scope, "the Iceberg name mapping",
                      document_text(json, text, NULL), &mapping));
    out->mapped_names = strmap_new(json->scope);
    JsonItems items = document_items(&mapping, mapping.root, NULL);
    for (uint32_t i = 0; i < items.count; i++) {
        JsonItems names = document_items(&mapping, items.data[i], "names");
        int32_t *id = scope_new(json->scope, int32_t);

        *id = (int32_t)optional_id(&mapping, items.data[i], "field-id");
        for (uint32_t k = 0; k < names.count; k++)
            strmap_put(out->mapped_names, document_text(&mapping, names.data[k], NULL), id);
    }
    st = mapping.status;
done:
    return st;
}

Status iceberg_read_metadata(Ctx *ctx, Scope *scope, Str text, SnapshotChoice choice,
                             IcebergTable *out)
{
    Status st = OK;
    Document json;

    TRY(document_open(ctx, scope, "the Iceberg metadata", text, &json));
    int64_t version = document_number(&json, json.root, "format-version");
    TRY(json.status);
    if (version < 1 || version > FORMAT_VERSION_MAX)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "Iceberg format version %lld is not supported",
             (long long)version);
    out->location = document_text(&json, json.root, "location");
    int64_t schema_id = optional_id(&json, json.root, "current-schema-id");
    TRY(read_snapshot(&json, choice, out, &schema_id));
    read_schemas(&json, schema_id, out);
    read_specs(&json, out);
    TRY(json.status);
    TRY(read_name_mapping(&json, out));
done:
    return st;
}
