// SPDX-License-Identifier: Apache-2.0
//
// Plans a scan: reads the snapshot's manifest list, the manifests of data files, and then those of
// delete files, and skips what the query's bounds rule out. See scan.h.
#include "base/bytes.h"
#include "foreign/iceberg/avro_input.h"
#include "foreign/iceberg/table.h"
#include "types/key.h"

enum { CONTENT_DATA, CONTENT_POSITION_DELETES, CONTENT_EQUALITY_DELETES };
enum { ENTRY_EXISTING, ENTRY_ADDED, ENTRY_DELETED };

typedef struct Manifest {
    GlobMatch match;
    const IcebergSpec *spec;
    int64_t sequence;
    bool has_deletes;
} Manifest;

typedef struct Planner {
    Ctx *ctx;
    Scope *scope;
    Scope *scratch; /* for one record */
    const IcebergScan *scan;
    ARRAY(Manifest) manifests;
    const Manifest *manifest; /* the one that is being read */
    IcebergFiles files;
    Deletes *deletes;
} Planner;

static Status damaged(Planner *p, const char *problem)
{
    return error_raise(p->ctx, E_DATA_CORRUPTED, "the Iceberg manifest is damaged: %s", problem);
}

static int64_t number_or(const AvroDatum *record, const char *name, int64_t otherwise)
{
    const AvroDatum *field = avro_input_field(record, name);

    return field->kind == AVRO_KIND_INT || field->kind == AVRO_KIND_LONG ? field->number
                                                                         : otherwise;
}

static Str text_of(const AvroDatum *record, const char *name)
{
    return avro_input_field(record, name)->bytes;
}

/* The specification's binary form, in place; no pointer for NULL. */
static Str binary_form(const AvroDatum *value)
{
    switch (value->kind) {
    case AVRO_KIND_BOOLEAN: return str_make((const char *)&value->number, 1);
    case AVRO_KIND_INT: return str_make((const char *)&value->number, sizeof(int32_t));
    case AVRO_KIND_LONG: return str_make((const char *)&value->number, sizeof(int64_t));
    default: return value->bytes;
    }
}

static Status read_records(Planner *p, const GlobMatch *match,
                           Status (*each)(Planner *p, const AvroDatum *record))
{
    Status st = OK;
    Scope *scope = scope_open(p->scope, "Iceberg manifest");
    const AvroDatum *record;
    AvroInput *input;
    Str bytes;

    p->scratch = scope_open(scope, "Iceberg entry");
    TRY(iceberg_read_file(p->ctx, scope, match, 0, -1, &bytes));
    TRY(avro_input_open(p->ctx, scope, bytes, &input));
    for (;;) {
        TRY(avro_input_next(p->ctx, input, &record));
        if (record == NULL)
            break;
        scope_reset(p->scratch);
        TRY(each(p, record));
    }
done:
    if (st != OK)
        error_add_context(p->ctx, "file \"%s\"", match->path);
    scope_close(scope);
    return st;
}

static Status add_manifest(Planner *p, const AvroDatum *record)
{
    Status st = OK;
    const IcebergTable *table = p->scan->table;
    const AvroDatum *ranges = avro_input_field(record, "partitions");
    Manifest manifest = {.sequence = number_or(record, "sequence_number", 0),
                         .has_deletes = number_or(record, "content", CONTENT_DATA) != CONTENT_DATA};

    for (uint32_t i = 0; i < table->specs.count; i++) {
        if (table->specs.data[i].id == number_or(record, "partition_spec_id", -1))
            manifest.spec = &table->specs.data[i];
    }
    if (manifest.spec == NULL)
        return damaged(p, "a partition specification is unknown");
    for (uint32_t i = 0; ranges->count == manifest.spec->count && i < ranges->count; i++) {
        if (!iceberg_range_admits(p->scan, &manifest.spec->fields[i],
                                  text_of(&ranges->items[i], "lower_bound"),
                                  text_of(&ranges->items[i], "upper_bound")))
            return OK;
    }
    TRY(iceberg_resolve(p->ctx, p->scope, table, text_of(record, "manifest_path"),
                        number_or(record, "manifest_length", -1), &manifest.match));
    array_push(p->scope, &p->manifests, manifest);
done:
    return st;
}

/* A map with integer keys is an array of records. */
static Str column_bound(const AvroDatum *file, const char *name, int32_t field_id)
{
    const AvroDatum *pairs = avro_input_field(file, name);

    for (uint32_t i = 0; i < pairs->count; i++) {
        if (number_or(&pairs->items[i], "key", -1) == field_id)
            return text_of(&pairs->items[i], "value");
    }
    return (Str){0};
}

static bool columns_admit(const IcebergScan *scan, const AvroDatum *file)
{
    const IcebergFields *columns = &scan->table->columns;

    for (uint32_t i = 0; i < scan->bounds.count; i++) {
        uint32_t at = scan->column_at[scan->bounds.data[i].column];
        if (at >= columns->count)
            continue;
        PartitionField same = {.source = &columns->data[at], .transform = TRANSFORM_IDENTITY};
        if (!iceberg_range_admits(scan, &same, column_bound(file, "lower_bounds", same.source->id),
                                  column_bound(file, "upper_bounds", same.source->id)))
            return false;
    }
    return true;
}

/* Values are decoded first, because their bytes change when a field's type is promoted. */
static Str partition_key(Scope *scope, const IcebergSpec *spec, const Str *values)
{
    StrBuf key = {0};
    Datum value;

    bytes_put_u64(&key, (uint64_t)spec->id);
    for (uint32_t i = 0; i < spec->count; i++) {
        bool is_known = iceberg_decode_partition(&spec->fields[i], values[i], &value);

        bytes_put_u8(&key, (uint8_t)(is_known + (values[i].ptr != NULL)));
        if (is_known)
            key_append_datum(&key, &(KeyColumn){.type = value.type}, &value);
        else if (values[i].ptr)
            bytes_put_str(&key, values[i]);
    }
    Str copy = str_copy(scope, strbuf_str(&key));
    strbuf_free(&key);
    return copy;
}

/* What data files and delete files have in common. */
static Status describe_file(Planner *p, Scope *scope, const AvroDatum *entry, IcebergFile *out)
{
    Status st = OK;
    const AvroDatum *file = avro_input_field(entry, "data_file");
    const AvroDatum *partition = avro_input_field(file, "partition");
    const IcebergSpec *spec = p->manifest->spec;
    int64_t rows = number_or(file, "record_count", -1);
    Str path = text_of(file, "file_path");

    if (rows < 0)
        return damaged(p, "a file has no count of rows");
    *out = (IcebergFile){.table = p->scan->table,
                         .rows_count = (uint64_t)rows,
                         .sequence = number_or(entry, "sequence_number", p->manifest->sequence),
                         .spec = spec,
                         .partition = scope_new_array(scope, Str, spec->count + 1)};
    TRY(iceberg_resolve(p->ctx, scope, out->table, path, number_or(file, "file_size_in_bytes", -1),
                        &out->match));
    out->listed_path = str_copy(scope, path);
    for (uint32_t i = 0; i < spec->count; i++) {
        Str value = binary_form(&partition->items[i]);
        out->partition[i] = value.ptr ? str_copy(scope, value) : value;
    }
    out->partition_key = partition_key(scope, spec, out->partition);
    TRY(scope_charge(p->ctx, scope, sizeof *out + 3 * path.len + 2 * out->partition_key.len));
done:
    return st;
}

static Status check_format(Planner *p, const AvroDatum *file, const char *path)
{
    Str format = text_of(file, "file_format");

    if (str_equal_nocase(format, STR("parquet")))
        return OK;
    error_raise(p->ctx, E_FEATURE_NOT_SUPPORTED, "Iceberg file \"%s\" is not in Parquet", path);
    if (format.len && str_utf8_valid(format, NULL))
        error_detail(p->ctx, "The format %.*s is not supported.", (int)format.len, format.ptr);
    return E_FEATURE_NOT_SUPPORTED;
}

static Status find_equality_fields(Planner *p, const AvroDatum *ids, DeleteFile *out)
{
    if (ids->count == 0)
        return damaged(p, "equality deletes name no field");
    out->fields_count = ids->count;
    out->fields = scope_new_array(p->scratch, const IcebergField *, ids->count);
    for (uint32_t i = 0; i < ids->count; i++) {
        out->fields[i] = u64map_get(p->scan->table->fields, (uint64_t)ids->items[i].number);
        if (out->fields[i] == NULL || out->fields[i]->shape->kind != SHAPE_VALUE)
            return error_raise(p->ctx, E_FEATURE_NOT_SUPPORTED,
                               "Iceberg equality deletes on nested fields are not supported");
    }
    return OK;
}

static Status add_delete_file(Planner *p, const AvroDatum *entry, int64_t content)
{
    Status st = OK;
    const AvroDatum *file = avro_input_field(entry, "data_file");
    DeleteFile deletes = {.referenced = text_of(file, "referenced_data_file"),
                          .offset = number_or(file, "content_offset", -1),
                          .bytes = number_or(file, "content_size_in_bytes", -1)};

    TRY(describe_file(p, p->scratch, entry, &deletes.file));
    if (content == CONTENT_EQUALITY_DELETES) {
        deletes.kind = DELETE_EQUALITY;
        TRY(find_equality_fields(p, avro_input_field(file, "equality_ids"), &deletes));
    } else if (str_equal_nocase(text_of(file, "file_format"), STR("puffin"))) {
        deletes.kind = DELETE_VECTOR;
        if (deletes.referenced.len == 0 || deletes.offset < 0 || deletes.bytes < 0)
            return damaged(p, "a deletion vector has no place");
    }
    if (deletes.kind != DELETE_VECTOR)
        TRY(check_format(p, file, deletes.file.match.path));
    TRY(iceberg_deletes_load(p->ctx, p->deletes, &deletes));
done:
    return st;
}

static Status add_entry(Planner *p, const AvroDatum *entry)
{
    Status st = OK;
    const AvroDatum *file = avro_input_field(entry, "data_file");
    const AvroDatum *partition = avro_input_field(file, "partition");
    const IcebergSpec *spec = p->manifest->spec;
    int64_t status = number_or(entry, "status", -1), content = number_or(file, "content", 0);

    if (status == ENTRY_DELETED)
        return OK;
    if ((status != ENTRY_EXISTING && status != ENTRY_ADDED) || partition->count != spec->count ||
        content < CONTENT_DATA || content > CONTENT_EQUALITY_DELETES ||
        (content != CONTENT_DATA) != p->manifest->has_deletes)
        return damaged(p, "an entry is invalid");
    for (uint32_t i = 0; i < spec->count; i++) {
        Str value = binary_form(&partition->items[i]);
        if (!iceberg_range_admits(p->scan, &spec->fields[i], value, value))
            return OK;
    }
    if (content != CONTENT_DATA)
        return add_delete_file(p, entry, content);
    if (!columns_admit(p->scan, file))
        return OK;
    IcebergFile *data = scope_new(p->scope, IcebergFile);
    TRY(describe_file(p, p->scope, entry, data));
    TRY(check_format(p, file, data->match.path));
    array_push(p->scope, &p->files, data);
done:
    return st;
}

static Status read_manifests(Planner *p, bool of_deletes)
{
    Status st = OK;

    for (uint32_t i = 0; i < p->manifests.count; i++) {
        p->manifest = &p->manifests.data[i];
        if (p->manifest->has_deletes == of_deletes)
            TRY(read_records(p, &p->manifest->match, add_entry));
    }
done:
    return st;
}

Status iceberg_list_files(Ctx *ctx, Scope *scope, const IcebergScan *scan, IcebergFiles *out)
{
    Status st = OK;
    Planner planner = {.ctx = ctx, .scope = scope, .scan = scan}, *p = &planner;
    GlobMatch list;

    *out = (IcebergFiles){0};
    if (scan->table->manifest_list.ptr == NULL)
        return OK;
    TRY(iceberg_resolve(ctx, scope, scan->table, scan->table->manifest_list, -1, &list));
    TRY(read_records(p, &list, add_manifest));
    TRY(read_manifests(p, false));
    if (p->files.count == 0)
        return OK;
    Scope *kept = scope_open(scope, "Iceberg deletes");
    scope_set_budget(kept, scan->deletes_bytes_max);
    p->deletes = iceberg_deletes_new(kept, &p->files);
    st = read_manifests(p, true);
    if (st == E_OUT_OF_MEMORY)
        error_hint(ctx, "Raise work_mem, or compact the table so that it has fewer deletes.");
    TRY(st);
    iceberg_deletes_finish(p->deletes);
    *out = p->files;
done:
    return st;
}
