// SPDX-License-Identifier: Apache-2.0
//
// Buffers the levels and values of a page for record assembly. A row may continue on the next page,
// so its end is known only once the following entry is buffered. See entries.h.
#include "storage/parquet/entries.h"

#include "storage/parquet/column.h"
#include "types/decimal/scaled.h"

void entries_init(EntryReader *reader, PageReader *pages)
{
    *reader = (EntryReader){.pages = pages,
                            .scope = scope_open(pages->scope, "parquet entries"),
                            .left = pages->chunk->values_count};
}

static Status damaged(Ctx *ctx, const EntryReader *reader, const char *what)
{
    return parquet_corrupted(ctx, reader->pages->file->file, reader->pages->page_at, what);
}

static Status refill(Ctx *ctx, EntryReader *reader)
{
    Status st = OK;
    PageReader *pages = reader->pages;
    const Leaf *leaf = pages->leaf;
    uint32_t skipped, present = 0;

    if (reader->at < reader->count || reader->left == 0)
        return OK;
    TRY(ctx_check_cancel(ctx));
    scope_reset(reader->scope);
    pages_recycle(pages);
    if (pages->values_left == 0)
        TRY(pages_next(ctx, pages, 0, &skipped));
    uint32_t count = (uint32_t)MIN(MIN(pages->values_left, (uint32_t)ENTRIES_MAX), reader->left);
    /* Levels that are always 0 are not stored. */
    if ((leaf->repeat_level && !rle_read(&pages->repetitions, count, reader->repetitions)) ||
        (leaf->value_level && !rle_read(&pages->definitions, count, reader->definitions)))
        return damaged(ctx, reader, "the levels end too early");
    for (uint32_t i = 0; i < count; i++)
        present += reader->definitions[i] == leaf->value_level;
    TRY(column_read_values(ctx, reader->scope, pages, present, reader->values));
    pages->values_left -= count;
    reader->left -= count;
    reader->count = count;
    reader->at = reader->value = 0;
done:
    return st;
}

Status entries_repetition(Ctx *ctx, EntryReader *reader, uint32_t *out)
{
    Status st = refill(ctx, reader);

    *out = reader->at < reader->count ? reader->repetitions[reader->at] : 0;
    return st;
}

Status entries_definition(Ctx *ctx, EntryReader *reader, uint32_t *out)
{
    Status st = OK;

    TRY(refill(ctx, reader));
    if (reader->at == reader->count)
        return damaged(ctx, reader, "a column ends before its last row");
    *out = reader->definitions[reader->at];
done:
    return st;
}

Status entries_begin_row(Ctx *ctx, EntryReader *reader)
{
    uint32_t repetition;
    Status st = entries_repetition(ctx, reader, &repetition);

    return st == OK && repetition ? damaged(ctx, reader, "a row starts inside a list") : st;
}

Datum entries_take(EntryReader *reader)
{
    const Leaf *leaf = reader->pages->leaf;
    Datum datum = {.type = sql_type(leaf->type.oid)};
    PhysType phys = type_phys(leaf->type);

    if (reader->definitions[reader->at++] != leaf->value_level)
        return datum_null(datum.type);
    memcpy(datum.bytes, reader->values + (size_t)reader->value++ * phys_size[phys],
           phys_size[phys]);
    if (leaf->type.oid == OID_NUMERIC && phys != PHYS_NUMERIC) {
        int128_t coefficient = phys == PHYS_INT64 ? scaled_widen(datum.int64) : datum.int128;
        datum.numeric = numeric_from_scaled(coefficient, leaf->scale);
    }
    return datum;
}
