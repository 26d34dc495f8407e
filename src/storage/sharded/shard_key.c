// SPDX-License-Identifier: Apache-2.0
//
// A slot is the top bits of XXH64 over the XXH64 hashes of the shard key's columns.
// See shard_key.h.
#include "storage/sharded/shard_key.h"

#include "base/hash.h"

static bool is_integer(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

static bool is_text(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR;
}

bool shard_key_types_match(SqlType a, SqlType b)
{
    return type_equal(a, b) || (is_integer(a.oid) && is_integer(b.oid)) ||
           (is_text(a.oid) && is_text(b.oid));
}

static uint32_t slot_of_bytes(const void *bytes, size_t count)
{
    return (uint32_t)(hash_xxh64(bytes, count) >> (64 - SHARD_SLOT_BITS));
}

static uint64_t hash_column(Scope *scratch, bool descending, const Datum *value, Str encoded)
{
    Oid type = value->type.oid;

    if (encoded.len == 1) /* NULL, whichever end it sorts to */
        return 0;
    if (descending && !is_integer(type)) {
        char *ascending = memcpy(scope_alloc(scratch, encoded.len), encoded.ptr, encoded.len);
        for (size_t i = 1; i < encoded.len; i++)
            ascending[i] = (char)~ascending[i];
        encoded.ptr = ascending;
    }
    if (!is_integer(type))
        return hash_xxh64(encoded.ptr, encoded.len);
    int64_t wide = type == OID_INT2 ? value->int16 : type == OID_INT4 ? value->int32 : value->int64;
    return hash_xxh64(&wide, sizeof wide);
}

/* A value must hash alike in the row's key and in the entry of a collated index. */
static Str without_collation(Scope *scratch, KeyColumn column, const Datum *value)
{
    StrBuf plain = {0};

    column.collation = NULL;
    key_append_datum(&plain, &column, value);
    Str copy = str_copy(scratch, strbuf_str(&plain));
    strbuf_free(&plain);
    return copy;
}

/* The bytes of `key` that determine the slot; 0: it lacks some of the columns. */
static size_t slot_of_prefix(Scope *scratch, const ShardKey *spec, Str key, uint32_t *out)
{
    uint64_t by_column[SHARD_KEY_COLUMNS_MAX], hashes[SHARD_KEY_COLUMNS_MAX];
    Datum value = {0};
    Str rest = key;
    Ctx ctx;

    ctx_init(&ctx);
    for (uint32_t i = 0; i < spec->columns_count; i++) {
        Str start = rest;
        if (rest.len == 0 || key_decode(&ctx, scratch, &spec->columns[i], &rest, &value) != OK) {
            ctx_free(&ctx);
            return 0;
        }
        Str encoded = str_make(start.ptr, start.len - rest.len);
        if (key_is_collated(&spec->columns[i], encoded))
            encoded = without_collation(scratch, spec->columns[i], &value);
        by_column[i] = hash_column(scratch, spec->columns[i].descending, &value, encoded);
    }
    for (uint32_t i = 0; i < spec->hashed_count; i++)
        hashes[i] = by_column[spec->hashed[i]];
    *out = spec->hashed_count ? slot_of_bytes(hashes, spec->hashed_count * sizeof *hashes)
                              : (uint32_t)value.int64 % SHARD_SLOTS;
    return key.len - rest.len;
}

uint32_t shard_key_slot(Scope *scratch, const ShardKey *spec, Str key)
{
    uint32_t slot = 0;

    return slot_of_prefix(scratch, spec, key, &slot) ? slot : slot_of_bytes(key.ptr, key.len);
}

uint32_t shard_key_slot_of_integer(int64_t value)
{
    uint64_t hash = hash_xxh64(&value, sizeof value);

    return slot_of_bytes(&hash, sizeof hash);
}

bool shard_key_range_slot(Scope *scratch, const ShardKey *spec, KeyRange range, uint32_t *out)
{
    size_t bytes = range.has_high ? slot_of_prefix(scratch, spec, range.low, out) : 0;
    StrBuf end = {0};

    if (bytes == 0)
        return false;
    strbuf_append(&end, range.low.ptr, bytes);
    bool is_within = !key_successor(&end) || str_compare(range.high, strbuf_str(&end)) <= 0;
    strbuf_free(&end);
    return is_within;
}

void shard_spec_encode(StrBuf *out, const ShardSpec *spec)
{
    const ShardKey *key = &spec->key;

    bytes_put_u32(out, spec->shards);
    shard_policy_encode(out, &spec->policy);
    bytes_put_u8(out, (uint8_t)key->columns_count);
    bytes_put_u8(out, (uint8_t)key->hashed_count);
    for (uint32_t i = 0; i < key->columns_count; i++) {
        bytes_put_u32(out, key->columns[i].type.oid);
        bytes_put_u32(out, (uint32_t)key->columns[i].type.typmod);
        bytes_put_u8(out, key->columns[i].descending);
        bytes_put_u8(out, key->columns[i].nulls_first);
    }
    strbuf_append(out, key->hashed, key->hashed_count);
}

void shard_spec_decode(ByteReader *reader, ShardSpec *out)
{
    ShardKey *key = &out->key;

    out->shards = bytes_take_u32(reader);
    shard_policy_decode(reader, &out->policy);
    key->columns_count = bytes_take_u8(reader);
    key->hashed_count = bytes_take_u8(reader);
    reader->bad |= out->shards > SHARDS_MAX || key->columns_count > SHARD_KEY_COLUMNS_MAX ||
                   key->hashed_count > key->columns_count;
    for (uint32_t i = 0; i < key->columns_count && !reader->bad; i++) {
        key->columns[i] = (KeyColumn){.type.oid = bytes_take_u32(reader)};
        key->columns[i].type.typmod = (int32_t)bytes_take_u32(reader);
        key->columns[i].descending = bytes_take_u8(reader);
        key->columns[i].nulls_first = bytes_take_u8(reader);
        reader->bad |= type_info(key->columns[i].type.oid) == NULL;
    }
    for (uint32_t i = 0; i < key->hashed_count && !reader->bad; i++) {
        key->hashed[i] = bytes_take_u8(reader);
        reader->bad |= key->hashed[i] >= key->columns_count;
    }
}

void shard_policy_encode(StrBuf *out, const ShardPolicy *policy)
{
    bytes_put_u8(out, (uint8_t)policy->replicas);
    bytes_put_str(out, str_from(policy->regions));
}

void shard_policy_decode(ByteReader *reader, ShardPolicy *out)
{
    out->replicas = bytes_take_u8(reader);
    bytes_take_text(reader, out->regions, sizeof out->regions);
    reader->bad |= out->replicas == 0 || out->replicas > SHARD_REPLICAS_MAX;
}
