// SPDX-License-Identifier: Apache-2.0
//
// Columns that are assembled row by row: lists of single values become arrays here, and other
// nested columns are passed to nested.c. One thread per reader.
#include "storage/parquet/column.h"
#include "storage/parquet/entries.h"
#include "storage/parquet/nested.h"
#include "types/array.h"

typedef struct ListReader {
    EntryReader entries;
    Scope *row; /* of the elements' payloads, since a row may span pages */
    ARRAY(Datum) elements;
} ListReader;

static ListReader *open_lists(PageReader *pages)
{
    if (pages->list == NULL) {
        pages->list = scope_new(pages->scope, ListReader);
        pages->list->row = scope_open(pages->scope, "parquet list");
        entries_init(&pages->list->entries, pages);
    }
    return pages->list;
}

/* Skips the row if `out` is NULL. */
static Status read_row(Ctx *ctx, Scope *scope, PageReader *pages, Datum *out)
{
    Status st = OK;
    const Leaf *leaf = pages->leaf;
    uint32_t definition, repetition;

    if (pages->nested)
        return nested_read_row(ctx, scope, pages->nested, out);
    ListReader *list = open_lists(pages);
    scope_reset(list->row);
    list->elements.count = 0;
    TRY(entries_begin_row(ctx, &list->entries));
    do {
        TRY(entries_definition(ctx, &list->entries, &definition));
        Datum element = entries_take(&list->entries);
        if (out && definition > leaf->list_level)
            array_push(pages->scope, &list->elements, datum_copy(list->row, &element));
        TRY(entries_repetition(ctx, &list->entries, &repetition));
    } while (repetition);
    if (out && definition >= leaf->list_level) {
        out->is_null = false;
        TRY(array_make_1d(ctx, scope, sql_type(leaf->type.oid), list->elements.data,
                          list->elements.count, &out->string));
    }
done:
    return st;
}

Status column_append_lists(Ctx *ctx, PageReader *pages, ColumnOutput *out, uint32_t rows)
{
    Status st = OK;

    if (out->values == NULL)
        TRY(scope_alloc_data(ctx, out->scope, out->rows * sizeof(StrView), &out->values));
    for (uint32_t i = 0; i < rows; i++, out->done++) {
        Datum value = datum_null(out->type);
        TRY(read_row(ctx, out->scope, pages, &value));
        ((StrView *)out->values)[out->done] = value.is_null ? (StrView){0} : value.string;
        out->has_nulls |= value.is_null;
        if (!value.is_null)
            bitmap_set(out->validity, out->done);
    }
done:
    return st;
}

Status column_skip_lists(Ctx *ctx, Scope *scratch, PageReader *pages, uint32_t rows)
{
    Status st = OK;

    for (uint32_t i = 0; i < rows; i++)
        TRY(read_row(ctx, scratch, pages, NULL));
done:
    return st;
}
