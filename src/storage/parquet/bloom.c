// SPDX-License-Identifier: Apache-2.0
//
// Bloom filters as Parquet defines them: the upper half of a value's XXH64 chooses the block, the
// lower half, times eight odd numbers, a bit in each word. About 10 bits a distinct value, which
// lets less than one absent value in a hundred pass. Checks may run in any thread.
#include "storage/parquet/bloom.h"

#include "base/hash.h"
#include "storage/parquet/convert.h"
#include "storage/parquet/thrift.h"
#include "types/blanks.h"

#define HEADER_BYTES_MAX 64
#define FILTER_BYTES_MAX (UINT32_C(128) << 20)
#define BITS_A_VALUE     12

static const uint32_t salts[8] = {0x47b6137b, 0x44974d91, 0x8824ad5b, 0xa2b7289d,
                                  0x705495c7, 0x2df1424b, 0x9efc4947, 0x5c6bfb31};

static uint32_t choose_block(uint64_t hash, uint32_t blocks)
{
    return (uint32_t)((hash >> 32) * blocks >> 32);
}

static uint32_t choose_bit(uint64_t hash, int word)
{
    return UINT32_C(1) << ((uint32_t)hash * salts[word] >> 27);
}

bool bloom_can_hash(const Leaf *leaf)
{
    if (type_holds_blanks(leaf->type))
        return false;
    switch (leaf->form) {
    case FORM_SAME: /* of floats, -0 equals 0 */
        return leaf->physical != PHYSICAL_FLOAT && leaf->physical != PHYSICAL_DOUBLE &&
               leaf->physical != PHYSICAL_BOOLEAN && !leaf->is_list;
    case FORM_INT16:
    case FORM_INT64:
    case FORM_DATE: return !leaf->is_list;
    case FORM_TIMESTAMP:
    case FORM_TIME: return !leaf->is_list && leaf->unit == UNIT_MICROS;
    case FORM_DECIMAL:
        return !leaf->is_list && leaf->physical == PHYSICAL_FIXED &&
               leaf->width <= sizeof(int128_t) && type_phys(leaf->type) == PHYS_INT128;
    default: return false;
    }
}

uint64_t bloom_hash(const Leaf *leaf, const void *value)
{
    if (leaf->physical != PHYSICAL_BYTES)
        return hash_xxh64(value, leaf->width);
    Str text = strview_str(value);
    return hash_xxh64(text.ptr, text.len);
}

bool parquet_has_bloom(const ParquetFile *file, uint32_t group, uint32_t column)
{
    return file_chunk(file, group, column)->bloom_offset != 0 &&
           bloom_can_hash(&file->leaves[column]);
}

uint64_t parquet_bloom_hash(const ParquetFile *file, uint32_t column, const Datum *value)
{
    const Leaf *leaf = &file->leaves[column];
    alignas(16) char raw[VALUE_BYTES_MAX];

    if (!bloom_can_hash(leaf))
        return 0;
    ASSERT(!value->is_null && type_phys(value->type) == type_phys(leaf->type));
    Datum sought = *value;

    if (type_holds_blanks(value->type))
        sought.string = strview_strip_blanks(&value->string);
    values_to_file(leaf, sought.bytes, 1, true, raw);
    return bloom_hash(leaf, raw);
}

/* The filter's header: how many blocks follow, and where; 0 if it is none that we understand. */
static Status read_header(Ctx *ctx, const ParquetFile *file, const Chunk *chunk, uint32_t *blocks,
                          uint64_t *at)
{
    Status st = OK;
    char bytes[HEADER_BYTES_MAX];
    ThriftReader in;
    ThriftField field = {0};
    int64_t count = 0;
    bool known = true;

    *blocks = 0;
    if (chunk->bloom_offset == 0)
        return OK;
    if (chunk->bloom_offset >= file->bytes)
        return parquet_corrupted(ctx, file->file, chunk->bloom_offset,
                                 "a Bloom filter lies beyond the file's end");
    size_t there = MIN(file->bytes - chunk->bloom_offset, sizeof bytes);
    TRY(file_read(ctx, file->file, bytes, there, chunk->bloom_offset));
    thrift_read(&in, str_make(bytes, there));
    while (thrift_next(&in, &field)) {
        if (field.id == 1) {
            count = thrift_int(&in, &field);
            continue;
        }
        /* Unions of which only the first member is defined. */
        ThriftField member = {0};
        while (field.type == THRIFT_STRUCT && thrift_next(&in, &member)) {
            known &= member.id == 1;
            thrift_skip(&in, &member);
        }
    }
    *at = chunk->bloom_offset + (uint64_t)(in.at - in.start);
    if (in.bad || count <= 0 || count % BLOOM_BLOCK_BYTES || count > FILTER_BYTES_MAX ||
        (uint64_t)count > file->bytes - *at)
        return parquet_corrupted(ctx, file->file, chunk->bloom_offset,
                                 "a Bloom filter makes no sense");
    *blocks = known ? (uint32_t)(count / BLOOM_BLOCK_BYTES) : 0;
done:
    return st;
}

Status bloom_load(Ctx *ctx, Scope *scope, ParquetFile *file)
{
    Status st = OK;
    size_t count = (size_t)file->info.groups_count * file->info.columns_count;

    for (size_t i = 0; i < count; i++) {
        Chunk *chunk = &file->chunks[i];
        uint64_t at;
        void *bits;
        TRY(read_header(ctx, file, chunk, &chunk->bloom_blocks, &at));
        if (chunk->bloom_blocks == 0)
            continue;
        size_t bytes = (size_t)chunk->bloom_blocks * BLOOM_BLOCK_BYTES;
        TRY(scope_alloc_data(ctx, scope, bytes, &bits));
        TRY(file_read(ctx, file->file, bits, bytes, at));
        chunk->bloom = bits;
    }
done:
    return st;
}

Status parquet_bloom_check(Ctx *ctx, const ParquetFile *file, uint32_t group, uint32_t column,
                           uint64_t hash, bool *maybe)
{
    Status st = OK;
    const Chunk *chunk = file_chunk(file, group, column);
    uint32_t blocks = chunk->bloom_blocks;
    uint32_t block[8];
    uint64_t at;

    *maybe = true;
    if (!parquet_has_bloom(file, group, column))
        return OK;
    if (chunk->bloom) {
        memcpy(block, chunk->bloom + (size_t)choose_block(hash, blocks) * 8, sizeof block);
    } else {
        TRY(read_header(ctx, file, chunk, &blocks, &at));
        if (blocks == 0)
            return OK;
        at += (uint64_t)choose_block(hash, blocks) * BLOOM_BLOCK_BYTES;
        TRY(file_read(ctx, file->file, block, sizeof block, at));
    }
    for (int word = 0; word < 8; word++)
        *maybe &= (block[word] & choose_bit(hash, word)) != 0;
done:
    return st;
}

void bloom_write(StrBuf *out, const uint64_t *hashes, uint32_t count)
{
    uint64_t bits = (uint64_t)MAX(count, 1U) * BITS_A_VALUE;
    uint32_t bytes = 32;
    int last = 0;

    /* A power of two, as some readers want it. */
    while ((uint64_t)bytes * 8 < bits && bytes < FILTER_BYTES_MAX)
        bytes *= 2;
    thrift_write_int(out, &last, 1, THRIFT_I32, bytes);
    for (int id = 2; id <= 4; id++) {
        int member = 0;
        thrift_write_struct(out, &last, id);
        thrift_write_struct(out, &member, 1);
        thrift_write_stop(out);
        thrift_write_stop(out);
    }
    thrift_write_stop(out);
    char *filter = strbuf_reserve(out, bytes);
    memset(filter, 0, bytes);
    for (uint32_t i = 0; i < count; i++) {
        char *block = filter + (size_t)choose_block(hashes[i], bytes / 32) * BLOOM_BLOCK_BYTES;
        for (int word = 0; word < 8; word++) {
            uint32_t bits_there;
            memcpy(&bits_there, block + word * 4, 4);
            bits_there |= choose_bit(hashes[i], word);
            memcpy(block + word * 4, &bits_there, 4);
        }
    }
    out->len += bytes;
}
