// SPDX-License-Identifier: Apache-2.0
//
// The adapter to Apache Avro's C library, which is loaded on first use. The library's file writer
// takes no metadata and drops the field ids from the schema, and Iceberg needs both. So the header
// and the blocks are encoded as values too, with the schemas that the specification gives for them.
#include "features/iceberg/format/avro.h"

#include "os/host.h"
#include "os/random.h"
#include "os/thread.h"

#include <avro.h>

#define SYNC_BYTES  16u
#define BLOCK_BYTES ((size_t)1 << 20)
#define SYNC_FIELD \
    "{\"name\":\"sync\",\"type\":{\"type\":\"fixed\",\"name\":\"Sync\",\"size\":16}}]}"
#define HEADER_SCHEMA                                                                   \
    "{\"type\":\"record\",\"name\":\"Header\",\"fields\":["                             \
    "{\"name\":\"magic\",\"type\":{\"type\":\"fixed\",\"name\":\"Magic\",\"size\":4}}," \
    "{\"name\":\"meta\",\"type\":{\"type\":\"map\",\"values\":\"bytes\"}}," SYNC_FIELD
#define BLOCK_SCHEMA                                       \
    "{\"type\":\"record\",\"name\":\"Block\",\"fields\":[" \
    "{\"name\":\"count\",\"type\":\"long\"},{\"name\":\"data\",\"type\":\"bytes\"}," SYNC_FIELD

// clang-format off
#define AVRO_FUNCTIONS(X)                                                                    \
    X(schema_from_json_length) X(schema_decref) X(generic_class_from_schema)                 \
    X(generic_value_new) X(value_decref) X(value_sizeof) X(value_write) X(writer_memory)     \
    X(writer_free)
// clang-format on

static struct {
#define DECLARE(name) __typeof__(avro_##name) *(name);
    AVRO_FUNCTIONS(DECLARE)
#undef DECLARE
    bool is_loaded;
} avro;

struct AvroFile {
    avro_value_t header, block, record;
    char sync[SYNC_BYTES];
    StrBuf out, records, text;
    int64_t records_count;
    bool has_failed;
};

static bool load_from(const char *library)
{
    bool found = true;

#define LOAD(name) found = found && host_load_function(library, "avro_" #name, &avro.name);
    AVRO_FUNCTIONS(LOAD)
#undef LOAD
    return found;
}

static void load_library(void)
{
    avro.is_loaded = load_from("libavro.so.23") || load_from("libavro.so.24");
}

Status avro_load(Ctx *ctx)
{
    static Once once = ONCE_INIT;

    once_run(&once, load_library);
    if (avro.is_loaded)
        return OK;
    return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                       "Iceberg needs libavro.so.23 or libavro.so.24, which could not be loaded");
}

static void note(AvroFile *file, int error)
{
    file->has_failed |= error != 0;
}

/* With our own schemas, the library fails only for lack of memory. */
static Status check(Ctx *ctx, const AvroFile *file)
{
    return file->has_failed ? error_raise(ctx, E_OUT_OF_MEMORY, "could not encode an Avro file")
                            : OK;
}

static AvroValue wrap(AvroFile *file, avro_value_t value)
{
    return (AvroValue){file, value.iface, value.self};
}

static avro_value_t unwrap(AvroValue value)
{
    return (avro_value_t){value.type, value.data};
}

static void free_value(void *value)
{
    avro.value_decref(value);
}

static void new_value(Scope *scope, AvroFile *file, const char *json, avro_value_t *out)
{
    avro_schema_t schema;

    if (avro.schema_from_json_length(json, strlen(json), &schema) != 0) {
        file->has_failed = true;
        return;
    }
    avro_value_iface_t *type = avro.generic_class_from_schema(schema);
    if (type && avro.generic_value_new(type, out) == 0)
        scope_defer(scope, free_value, out);
    else
        file->has_failed = true;
    if (type)
        avro_value_iface_decref(type);
    avro.schema_decref(schema);
}

static void encode(AvroFile *file, avro_value_t *value, StrBuf *out)
{
    size_t bytes = 0;

    if (!file->has_failed)
        note(file, avro.value_sizeof(value, &bytes));
    if (file->has_failed)
        return;
    avro_writer_t writer = avro.writer_memory(strbuf_reserve(out, bytes), (int64_t)bytes);
    note(file, writer ? avro.value_write(writer, value) : 1);
    if (writer)
        avro.writer_free(writer);
    out->len += bytes;
    note(file, avro_value_reset(value));
}

AvroValue avro_field(AvroValue record, const char *name)
{
    avro_value_t parent = unwrap(record), field = {0}, branch = {0};

    if (!record.file->has_failed)
        note(record.file, avro_value_get_by_name(&parent, name, &field, NULL));
    if (record.file->has_failed || avro_value_get_type(&field) != AVRO_UNION)
        return wrap(record.file, field);
    note(record.file, avro_value_set_branch(&field, 1, &branch));
    return wrap(record.file, branch);
}

AvroValue avro_push(AvroValue array)
{
    avro_value_t parent = unwrap(array), element = {0};

    if (!array.file->has_failed)
        note(array.file, avro_value_append(&parent, &element, NULL));
    return wrap(array.file, element);
}

void avro_set_number(AvroValue record, const char *name, int64_t value)
{
    avro_value_t field = unwrap(avro_field(record, name));

    if (record.file->has_failed)
        return;
    if (avro_value_get_type(&field) == AVRO_INT32)
        note(record.file, avro_value_set_int(&field, (int32_t)value));
    else
        note(record.file, avro_value_set_long(&field, value));
}

/* The library takes no const pointers, and counts a string's terminator. */
static void set_text(AvroFile *file, avro_value_t *field, Str value)
{
    if (file->has_failed)
        return;
    strbuf_clear(&file->text);
    strbuf_append_str(&file->text, value);
    strbuf_c(&file->text);
    if (avro_value_get_type(field) == AVRO_STRING)
        note(file, avro_value_set_string_len(field, file->text.ptr, value.len + 1));
    else if (avro_value_get_type(field) == AVRO_FIXED)
        note(file, avro_value_set_fixed(field, file->text.ptr, value.len));
    else
        note(file, avro_value_set_bytes(field, file->text.ptr, value.len));
}

void avro_set_text(AvroValue record, const char *name, Str value)
{
    avro_value_t field = unwrap(avro_field(record, name));

    set_text(record.file, &field, value);
}

static void add_metadata(AvroFile *file, AvroPair pair)
{
    avro_value_t map = unwrap(avro_field(wrap(file, file->header), "meta")), value = {0};

    if (!file->has_failed)
        note(file, avro_value_add(&map, pair.key, &value, NULL, NULL));
    set_text(file, &value, pair.value);
}

Status avro_open(Ctx *ctx, Scope *scope, const char *schema, const AvroPair *metadata,
                 AvroFile **out)
{
    Status st = OK;
    AvroFile *file = *out = scope_new(scope, AvroFile);

    TRY(avro_load(ctx));
    TRY(random_entropy(ctx, file->sync, sizeof file->sync));
    strbuf_init_in(&file->out, scope);
    strbuf_init_in(&file->records, scope);
    strbuf_init_in(&file->text, scope);
    new_value(scope, file, HEADER_SCHEMA, &file->header);
    new_value(scope, file, BLOCK_SCHEMA, &file->block);
    new_value(scope, file, schema, &file->record);
    avro_set_text(wrap(file, file->header), "magic", STR("Obj\1"));
    avro_set_text(wrap(file, file->header), "sync", str_make(file->sync, SYNC_BYTES));
    add_metadata(file, (AvroPair){"avro.schema", str_from(schema)});
    add_metadata(file, (AvroPair){"avro.codec", STR("null")});
    for (; metadata->key; metadata++)
        add_metadata(file, *metadata);
    encode(file, &file->header, &file->out);
    TRY(check(ctx, file));
done:
    return st;
}

AvroValue avro_next_record(AvroFile *file)
{
    return wrap(file, file->record);
}

static void end_block(AvroFile *file)
{
    AvroValue block = wrap(file, file->block);

    if (file->records_count == 0)
        return;
    avro_set_number(block, "count", file->records_count);
    avro_set_text(block, "data", strbuf_str(&file->records));
    avro_set_text(block, "sync", str_make(file->sync, SYNC_BYTES));
    encode(file, &file->block, &file->out);
    strbuf_clear(&file->records);
    file->records_count = 0;
}

Status avro_append_record(Ctx *ctx, AvroFile *file)
{
    encode(file, &file->record, &file->records);
    file->records_count++;
    if (file->records.len >= BLOCK_BYTES)
        end_block(file);
    return check(ctx, file);
}

Status avro_finish(Ctx *ctx, AvroFile *file, Str *out)
{
    end_block(file);
    *out = strbuf_str(&file->out);
    return check(ctx, file);
}
