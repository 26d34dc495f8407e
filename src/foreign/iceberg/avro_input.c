// SPDX-License-Identifier: Apache-2.0
//
// The schema becomes a tree of types, which guides the decoding. A type may refer only to one that
// is complete, so none is recursive. Source: the Avro specification 1.11, "Binary Encoding" and
// "Object Container Files". See avro_input.h.
#include "foreign/iceberg/avro_input.h"

#include "base/bytes.h"
#include "base/compress.h"
#include "base/compress_stream.h"
#include "base/crc32.h"
#include "base/map.h"
#include "foreign/iceberg/document.h"

#define SYNC_BYTES        16
#define DEPTH_MAX         32
#define RECORD_VALUES_MAX (1u << 20)
#define BLOCK_BYTES_MAX   ((size_t)256 << 20)
#define SNAPPY_RATIO_MAX  32

typedef struct AvroType {
    AvroKind kind;
    uint32_t count; /* of children, or the bytes of a fixed value */
    const struct AvroType **children;
    Str *names;
} AvroType;

struct AvroInput {
    Scope *block_scope, *record_scope;
    const AvroType *schema;
    Str codec, sync;
    ByteReader file, block;
    uint64_t records_left; /* in the block */
    uint32_t values_left;  /* for the record */
};

static Status damaged(Ctx *ctx, const char *what)
{
    return error_raise(ctx, E_DATA_CORRUPTED, "the Avro file is damaged: %s", what);
}

// --- the schema ---------------------------------------------------------------------------------

static const AvroType *named_type(Document *json, const StrMap *named, Str name)
{
    static const struct {
        const char *name;
        AvroType type;
    } primitives[] = {
        {"null", {.kind = AVRO_KIND_NULL}},
        {"boolean", {.kind = AVRO_KIND_BOOLEAN}},
        {"int", {.kind = AVRO_KIND_INT}},
        {"long", {.kind = AVRO_KIND_LONG}},
        {"float", {.kind = AVRO_KIND_FIXED, .count = sizeof(float)}},
        {"double", {.kind = AVRO_KIND_FIXED, .count = sizeof(double)}},
        {"bytes", {.kind = AVRO_KIND_BYTES}},
        {"string", {.kind = AVRO_KIND_BYTES}},
    };
    const char *dot = strrchr(name.ptr, '.');
    const AvroType *type = strmap_get(named, dot ? str_from(dot + 1) : name);

    for (size_t i = 0; i < ARRAY_COUNT(primitives); i++) {
        if (str_is(name, primitives[i].name))
            return &primitives[i].type;
    }
    if (type == NULL)
        document_refuse(json, "a type is unknown");
    return type;
}

static const AvroType *read_type(Document *json, StrMap *named, JsonValue value, int depth);

static void read_children(Document *json, StrMap *named, JsonItems items, int depth, AvroType *type)
{
    type->count = items.count;
    type->children = scope_new_array(json->scope, const AvroType *, items.count + 1);
    type->names = scope_new_array(json->scope, Str, items.count + 1);
    for (uint32_t i = 0; i < items.count; i++) {
        JsonValue child = items.data[i];

        if (type->kind == AVRO_KIND_RECORD) {
            type->names[i] = document_text(json, child, "name");
            child = document_member(json, child, "type");
        }
        type->children[i] = read_type(json, named, child, depth + 1);
    }
}

static const AvroType *read_type(Document *json, StrMap *named, JsonValue value, int depth)
{
    if (depth > DEPTH_MAX)
        document_refuse(json, "types are nested too deeply");
    if (json->status != OK)
        return NULL;
    if (json_kind(value) == JSON_STRING)
        return named_type(json, named, document_text(json, value, NULL));
    AvroType *type = scope_new(json->scope, AvroType);
    if (json_kind(value) == JSON_ARRAY) {
        type->kind = AVRO_KIND_UNION;
        read_children(json, named, document_items(json, value, NULL), depth, type);
        return type;
    }
    Str kind = document_text(json, value, "type");
    if (str_is(kind, "record")) {
        type->kind = AVRO_KIND_RECORD;
        read_children(json, named, document_items(json, value, "fields"), depth, type);
    } else if (str_is(kind, "array") || str_is(kind, "map")) {
        type->kind = str_is(kind, "map") ? AVRO_KIND_MAP : AVRO_KIND_ARRAY;
        JsonValue item = document_member(json, value, str_is(kind, "map") ? "values" : "items");
        read_children(json, named, (JsonItems){.data = &item, .count = 1}, depth, type);
        return type;
    } else if (str_is(kind, "fixed")) {
        type->kind = AVRO_KIND_FIXED;
        type->count = (uint32_t)document_number(json, value, "size");
    } else if (str_is(kind, "enum")) {
        type->kind = AVRO_KIND_INT;
    } else {
        return named_type(json, named, kind);
    }
    Str name = document_text(json, value, "name");
    const char *dot = strrchr(name.ptr, '.');
    strmap_put(named, dot ? str_from(dot + 1) : name, type);
    return type;
}

// --- values -------------------------------------------------------------------------------------

static uint64_t take_varint(ByteReader *in)
{
    uint64_t value = 0;

    for (int shift = 0; shift < 64; shift += 7) {
        uint8_t byte = bytes_take_u8(in);
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return value;
    }
    in->bad = true;
    return 0;
}

static int64_t take_long(ByteReader *in)
{
    uint64_t zigzag = take_varint(in);

    return (int64_t)((zigzag >> 1) ^ -(zigzag & 1));
}

static Str take_bytes(ByteReader *in)
{
    return bytes_take(in, (size_t)take_long(in));
}

/* The items in the next block of an array or a map. A negative count has a size behind it. */
static uint64_t take_count(ByteReader *in)
{
    int64_t count = take_long(in);

    if (count < 0)
        take_long(in);
    return count < 0 ? -(uint64_t)count : (uint64_t)count;
}

static AvroDatum *new_values(AvroInput *self, uint64_t count)
{
    self->block.bad |= count > self->values_left;
    if (self->block.bad)
        return NULL;
    self->values_left -= (uint32_t)count;
    return scope_new_array(self->record_scope, AvroDatum, count + 1);
}

static void decode(AvroInput *self, const AvroType *type, int depth, AvroDatum *out);

static void decode_items(AvroInput *self, const AvroType *type, int depth, AvroDatum *out)
{
    ByteReader *in = &self->block;
    uint64_t capacity = 0;

    for (uint64_t count; (count = take_count(in)) > 0 && !in->bad;) {
        if (count > capacity - out->count) {
            capacity = count + 2 * (uint64_t)out->count;
            AvroDatum *grown = new_values(self, capacity);
            if (grown == NULL)
                return;
            if (out->count)
                memcpy(grown, out->items, out->count * sizeof *grown);
            out->items = grown;
        }
        for (; count > 0 && !in->bad; count--) {
            if (type->kind == AVRO_KIND_MAP)
                take_bytes(in);
            decode(self, type->children[0], depth + 1, &out->items[out->count++]);
        }
    }
}

static void decode(AvroInput *self, const AvroType *type, int depth, AvroDatum *out)
{
    ByteReader *in = &self->block;

    in->bad |= depth > DEPTH_MAX;
    if (in->bad)
        return;
    out->kind = type->kind;
    switch (type->kind) {
    case AVRO_KIND_NULL: break;
    case AVRO_KIND_BOOLEAN: out->number = bytes_take_u8(in) != 0; break;
    case AVRO_KIND_INT:
    case AVRO_KIND_LONG: out->number = take_long(in); break;
    case AVRO_KIND_FIXED: out->bytes = bytes_take(in, type->count); break;
    case AVRO_KIND_BYTES: out->bytes = take_bytes(in); break;
    case AVRO_KIND_ARRAY:
    case AVRO_KIND_MAP: decode_items(self, type, depth, out); break;
    case AVRO_KIND_RECORD:
        out->names = type->names;
        out->items = new_values(self, type->count);
        for (; out->count < type->count && !in->bad; out->count++)
            decode(self, type->children[out->count], depth + 1, &out->items[out->count]);
        break;
    case AVRO_KIND_UNION: {
        uint64_t branch = (uint64_t)take_long(in);
        in->bad |= branch >= type->count;
        if (!in->bad)
            decode(self, type->children[branch], depth + 1, out);
    }
    }
}

const AvroDatum *avro_input_field(const AvroDatum *record, const char *name)
{
    static const AvroDatum null = {.kind = AVRO_KIND_NULL};
    Str wanted = str_from(name);

    for (uint32_t i = 0; record->kind == AVRO_KIND_RECORD && i < record->count; i++) {
        if (str_equal(record->names[i], wanted))
            return &record->items[i];
    }
    return &null;
}

// --- the container ------------------------------------------------------------------------------

Status avro_input_open(Ctx *ctx, Scope *scope, Str file, AvroInput **out)
{
    Status st = OK;
    AvroInput *self = *out = scope_new(scope, AvroInput);
    ByteReader *in = &self->file;
    Str schema = {0};
    Document json;

    *self = (AvroInput){.block_scope = scope_open(scope, "Avro block"),
                        .record_scope = scope_open(scope, "Avro record"),
                        .codec = STR("null"),
                        .file = {.rest = file}};
    if (!str_equal(bytes_take(in, 4), STR("Obj\1")))
        return damaged(ctx, "it does not begin as one");
    for (uint64_t count; (count = take_count(in)) > 0 && !in->bad;) {
        for (; count > 0 && !in->bad; count--) {
            Str key = take_bytes(in);
            Str value = take_bytes(in);
            if (str_is(key, "avro.schema"))
                schema = value;
            else if (str_is(key, "avro.codec"))
                self->codec = value;
        }
    }
    self->sync = bytes_take(in, SYNC_BYTES);
    if (in->bad || schema.len == 0 || !str_utf8_valid(self->codec, NULL))
        return damaged(ctx, "its header is incomplete");
    TRY(document_open(ctx, scope, "the Avro schema", schema, &json));
    self->schema = read_type(&json, strmap_new(scope), json.root, 0);
    st = json.status;
done:
    return st;
}

/* A Snappy block, followed by the big-endian CRC-32 of its contents. */
static Status unpack_snappy(Ctx *ctx, Scope *scope, Str packed, Str *out)
{
    Status st = OK;
    uint64_t bytes = take_varint(&(ByteReader){.rest = packed});
    uint32_t crc;
    void *plain;

    if (packed.len < sizeof crc || bytes > MIN(BLOCK_BYTES_MAX, packed.len * SNAPPY_RATIO_MAX))
        return damaged(ctx, "a block has an impossible size");
    packed.len -= sizeof crc;
    memcpy(&crc, packed.ptr + packed.len, sizeof crc);
    TRY(scope_alloc_data(ctx, scope, bytes + 1, &plain));
    TRY(decompress_block(ctx, COMPRESSION_SNAPPY, packed, plain, bytes));
    if (crc32_of(0, plain, bytes) != __builtin_bswap32(crc))
        return damaged(ctx, "a block's checksum differs");
    *out = str_make(plain, bytes);
done:
    return st;
}

static Status unpack(Ctx *ctx, Scope *scope, Str codec, Str packed, Str *out)
{
    *out = packed;
    if (str_is(codec, "null"))
        return OK;
    if (str_is(codec, "snappy"))
        return unpack_snappy(ctx, scope, packed, out);
    if (!str_is(codec, "deflate") && !str_is(codec, "zstandard"))
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "the Avro codec \"%.*s\" is not supported",
                           (int)codec.len, codec.ptr);
    Decompressor *decompressor = str_is(codec, "deflate") ? decompressor_new_deflate(scope)
                                                          : decompressor_new(scope, packed);
    if (decompressor == NULL)
        return damaged(ctx, "a block is not compressed");
    return decompressor_read_all(ctx, decompressor, packed, BLOCK_BYTES_MAX, out);
}

static Status next_block(Ctx *ctx, AvroInput *self)
{
    Status st = OK;
    ByteReader *in = &self->file;

    TRY(ctx_check_cancel(ctx));
    scope_reset(self->block_scope);
    self->records_left = (uint64_t)take_long(in);
    Str packed = take_bytes(in);
    if (!str_equal(bytes_take(in, SYNC_BYTES), self->sync))
        return damaged(ctx, "a block is incomplete");
    TRY(unpack(ctx, self->block_scope, self->codec, packed, &self->block.rest));
    if (self->records_left > self->block.rest.len)
        return damaged(ctx, "a block is too short for its records");
done:
    return st;
}

Status avro_input_next(Ctx *ctx, AvroInput *self, const AvroDatum **out)
{
    Status st = OK;

    *out = NULL;
    while (self->records_left == 0) {
        if (self->block.rest.len)
            return damaged(ctx, "a block is longer than its records");
        if (self->file.rest.len == 0)
            return OK;
        TRY(next_block(ctx, self));
    }
    TRY(ctx_check_cancel(ctx));
    scope_reset(self->record_scope);
    self->records_left--;
    self->values_left = RECORD_VALUES_MAX;
    AvroDatum *record = new_values(self, 1);
    decode(self, self->schema, 0, record);
    if (self->block.bad)
        return damaged(ctx, "a record does not fit its schema");
    *out = record;
done:
    return st;
}
