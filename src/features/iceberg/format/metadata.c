// SPDX-License-Identifier: Apache-2.0
//
// Every field is optional, as it is in the column files.
// See metadata.h.
#include "features/iceberg/format/metadata.h"

#include "storage/parquet/portable.h"
#include "types/json.h"

/* Spark's vectorized reader lacks some of the encodings of the column files. */
#define PROPERTIES "{\"read.parquet.vectorization.enabled\":\"false\",\"gc.enabled\":\"false\"}"

const char *metadata_type_name(Scope *scope, SqlType type)
{
    SqlType portable = parquet_portable_type(type);

    switch (portable.oid) {
    case OID_BOOL: return "boolean";
    case OID_INT2:
    case OID_INT4: return "int";
    case OID_INT8: return "long";
    case OID_FLOAT4: return "float";
    case OID_FLOAT8: return "double";
    case OID_DATE: return "date";
    case OID_TIME: return "time";
    case OID_TIMESTAMP: return "timestamp";
    case OID_TIMESTAMPTZ: return "timestamptz";
    case OID_UUID: return "uuid";
    case OID_BYTEA: return "binary";
    case OID_NUMERIC:
        return scope_printf(scope, "decimal(%d, %d)", type_numeric_precision(portable),
                            type_numeric_scale(portable));
    default: return "string";
    }
}

void metadata_put_schema(StrBuf *out, const PublishedSchema *schema)
{
    strbuf_printf(out, "{\"type\":\"struct\",\"schema-id\":%u,\"fields\":[", schema->id);
    for (uint32_t i = 0; i < schema->fields.count; i++) {
        const PublishedField *field = &schema->fields.data[i];
        strbuf_printf(out, "%s{\"id\":%u,\"required\":false,\"name\":", i ? "," : "", field->id);
        json_append_string(out, field->name);
        strbuf_append_c(out, ",\"type\":");
        json_append_string(out, field->type);
        strbuf_append_char(out, '}');
    }
    strbuf_append_c(out, "]}");
}

static void put_uuid(StrBuf *out, const uint8_t *uuid)
{
    for (uint32_t i = 0; i < UUID_BYTES; i++)
        strbuf_printf(out, "%s%02x", i == 4 || i == 6 || i == 8 || i == 10 ? "-" : "", uuid[i]);
}

static void put_snapshot(StrBuf *out, const PublishedSnapshot *snapshot, Str list)
{
    static const char *const operations[OPERATIONS_COUNT] = {[OPERATION_OVERWRITE] = "overwrite",
                                                             [OPERATION_APPEND] = "append",
                                                             [OPERATION_REPLACE] = "replace"};
    const FileTotals *totals = &snapshot->totals;

    strbuf_printf(out,
                  "\"snapshot-id\":%lld,\"sequence-number\":%llu,\"timestamp-ms\":%lld,"
                  "\"schema-id\":%u,\"manifest-list\":",
                  (long long)snapshot->id, (unsigned long long)snapshot->list.sequence,
                  (long long)(snapshot->published_us / 1000), snapshot->schema_id);
    json_append_string(out, list);
    strbuf_printf(out,
                  ",\"summary\":{\"operation\":\"%s\",\"total-data-files\":\"%llu\","
                  "\"total-delete-files\":\"%llu\",\"total-records\":\"%llu\","
                  "\"total-position-deletes\":\"%llu\",\"total-equality-deletes\":\"0\","
                  "\"total-files-size\":\"%llu\"}",
                  operations[snapshot->operation], (unsigned long long)totals->data_files,
                  (unsigned long long)totals->delete_files, (unsigned long long)totals->records,
                  (unsigned long long)totals->deletes, (unsigned long long)totals->bytes);
}

static void put_history(StrBuf *out, Scope *scope, const TablePlace *place,
                        const PublishedState *state)
{
    const PublishedSnapshot *snapshots = state->snapshots.data;
    uint32_t first = 0;

    while (first + 1 < state->snapshots.count && snapshots[first].is_hidden)
        first++;
    strbuf_append_c(out, "\"snapshots\":[");
    for (uint32_t i = first; i < state->snapshots.count; i++) {
        strbuf_append_c(out, i > first ? ",{" : "{");
        if (i > first)
            strbuf_printf(out, "\"parent-snapshot-id\":%lld,", (long long)snapshots[i - 1].id);
        put_snapshot(out, &snapshots[i],
                     place_uri(scope, place, place_file_key(scope, place, &snapshots[i].list)));
        strbuf_append_char(out, '}');
    }
    strbuf_append_c(out, "],\"snapshot-log\":[");
    for (uint32_t i = first; i < state->snapshots.count; i++)
        strbuf_printf(out, "%s{\"snapshot-id\":%lld,\"timestamp-ms\":%lld}", i > first ? "," : "",
                      (long long)snapshots[i].id, (long long)(snapshots[i].published_us / 1000));
    strbuf_append_c(out, "],\"metadata-log\":[]");
}

void metadata_put_table(StrBuf *out, const TablePlace *place, const PublishedState *state)
{
    Scope *scope = scope_open(NULL, "table metadata");
    const PublishedSnapshot *current = &array_last(&state->snapshots);

    strbuf_append_c(out, "{\"format-version\":2,\"table-uuid\":\"");
    put_uuid(out, state->uuid);
    strbuf_append_c(out, "\",\"location\":");
    json_append_string(out, place_uri(scope, place, place_folder(scope, place)));
    strbuf_printf(out,
                  ",\"last-sequence-number\":%llu,\"last-updated-ms\":%lld,\"last-column-id\":%u,"
                  "\"current-schema-id\":%u,\"schemas\":[",
                  (unsigned long long)current->list.sequence, (long long)(state->updated_us / 1000),
                  state->last_field_id, current->schema_id);
    for (uint32_t i = 0; i < state->schemas.count; i++) {
        strbuf_append_c(out, i ? "," : "");
        metadata_put_schema(out, &state->schemas.data[i]);
    }
    strbuf_printf(out,
                  "],\"default-spec-id\":0,\"partition-specs\":[{\"spec-id\":0,\"fields\":[]}],"
                  "\"last-partition-id\":999,\"default-sort-order-id\":0,"
                  "\"sort-orders\":[{\"order-id\":0,\"fields\":[]}],\"properties\":" PROPERTIES
                  ",\"current-snapshot-id\":%lld,"
                  "\"refs\":{\"main\":{\"snapshot-id\":%lld,\"type\":\"branch\"}},",
                  (long long)current->id, (long long)current->id);
    put_history(out, scope, place, state);
    strbuf_append_char(out, '}');
    scope_close(scope);
}
