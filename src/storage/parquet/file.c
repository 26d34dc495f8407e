// SPDX-License-Identifier: Apache-2.0
//
// Opening a file: magic, the metadata at its end, and on demand the page index. What others may ask
// of an open file is here too. Nothing changes after parquet_open, so any thread may ask.
#include "storage/parquet/bloom.h"
#include "storage/parquet/index.h"

/* Read at once: most files' metadata is smaller. */
#define TAIL_BYTES_GUESS ((size_t)64 << 10)

Status parquet_corrupted(Ctx *ctx, const File *file, uint64_t offset, const char *what)
{
    return error_raise(ctx, E_DATA_CORRUPTED, "Parquet file \"%s\" is damaged at offset %llu: %s",
                       file->path, (unsigned long long)offset, what);
}

static Status not_parquet(Ctx *ctx, const File *file, const char *why)
{
    Status st =
        error_raise(ctx, E_BAD_COPY_FORMAT, "file \"%s\" is not a Parquet file", file->path);

    error_detail(ctx, "%s", why);
    return st;
}

/* The metadata's bytes, in `scope`. */
static Status read_tail(Ctx *ctx, Scope *scope, ParquetFile *file, Str *out)
{
    Status st = OK;
    File *from = file->file;
    char magic[PARQUET_MAGIC_BYTES];
    void *memory;
    uint32_t length;

    TRY(file_size(ctx, from, &file->bytes));
    if (file->bytes < PARQUET_MAGIC_BYTES + PARQUET_TAIL_BYTES)
        return not_parquet(ctx, from, "It is too short.");
    TRY(file_read(ctx, from, magic, sizeof magic, 0));
    size_t count = MIN(file->bytes, (uint64_t)TAIL_BYTES_GUESS);
    TRY(scope_alloc_data(ctx, scope, count, &memory));
    TRY(file_read(ctx, from, memory, count, file->bytes - count));
    const char *tail = (const char *)memory + count - PARQUET_TAIL_BYTES;
    if (memcmp(tail + 4, "PARE", PARQUET_MAGIC_BYTES) == 0)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "Parquet file \"%s\" is encrypted", from->path);
    if (memcmp(magic, PARQUET_MAGIC, sizeof magic) ||
        memcmp(tail + 4, PARQUET_MAGIC, PARQUET_MAGIC_BYTES))
        return not_parquet(ctx, from, "It does not begin and end with \"PAR1\".");
    memcpy(&length, tail, sizeof length);
    if (length > file->bytes - PARQUET_MAGIC_BYTES - PARQUET_TAIL_BYTES)
        return parquet_corrupted(ctx, from, file->bytes - PARQUET_TAIL_BYTES,
                                 "the metadata is longer than the file");
    if (length <= count - PARQUET_TAIL_BYTES) {
        *out = str_make(tail - length, length);
        goto done;
    }
    TRY(scope_alloc_data(ctx, scope, length, &memory));
    TRY(file_read(ctx, from, memory, length, file->bytes - PARQUET_TAIL_BYTES - length));
    *out = str_make(memory, length);
done:
    return st;
}

Status parquet_open(Ctx *ctx, Scope *scope, File *from, uint32_t load, ParquetFile **out)
{
    Status st = OK;
    ParquetFile *file = scope_new(scope, ParquetFile);
    Str metadata;

    file->file = from;
    file->trusted = load & PARQUET_TRUST_TEXTS;
    file->truncates = load & PARQUET_TRUNCATE_NANOS;
    TRY(read_tail(ctx, scope, file, &metadata));
    TRY(footer_read(ctx, scope, file, metadata));
    if (load & PARQUET_LOAD_PAGES)
        TRY(index_load(ctx, scope, file));
    if (load & PARQUET_LOAD_BLOOM)
        TRY(bloom_load(ctx, scope, file));
    *out = file;
done:
    return st;
}

Status parquet_reopen(Ctx *ctx, Scope *scope, const ParquetFile *file, File *from,
                      const ParquetFile **out)
{
    Status st = OK;
    ParquetFile *copy = scope_new(scope, ParquetFile);
    uint64_t bytes;

    TRY(file_size(ctx, from, &bytes));
    if (bytes != file->bytes)
        FAIL(ctx, E_OBJECT_IN_USE, "file \"%s\" was changed while it was being read", from->path);
    *copy = *file;
    copy->file = from;
    *out = copy;
done:
    return st;
}

const ParquetInfo *parquet_info(const ParquetFile *file)
{
    return &file->info;
}

int32_t parquet_column_by_id(const ParquetFile *file, int32_t field_id)
{
    for (uint32_t i = 0; i < file->info.columns_count; i++) {
        if (file->info.columns[i].field_id == field_id)
            return (int32_t)i;
    }
    return -1;
}

const Str *parquet_value(const ParquetFile *file, Str key)
{
    for (uint32_t i = 0; i < file->info.pairs_count; i++) {
        if (str_equal(file->info.pairs[i].key, key))
            return &file->info.pairs[i].value;
    }
    return NULL;
}

const ParquetStats *parquet_stats(const ParquetFile *file, uint32_t group, uint32_t column)
{
    return &file_chunk(file, group, column)->stats;
}

uint64_t parquet_chunk_bytes(const ParquetFile *file, uint32_t group, uint32_t column)
{
    return file_chunk(file, group, column)->bytes;
}

const ParquetPages *parquet_pages(const ParquetFile *file, uint32_t group, uint32_t column)
{
    return file_chunk(file, group, column)->pages;
}
