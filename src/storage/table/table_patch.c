// SPDX-License-Identifier: Apache-2.0
//
// Making patches. The old values come from the row file if that is cheapest, and else from the
// cache or the column's pages. The update has read the same values, so comparing costs no more than
// it did. See table_patch.h.
#include "storage/table/table_patch.h"

#include "base/array.h"
#include "base/scratch.h"
#include "storage/rowfile/row_file.h"
#include "types/compare.h"

/* So many columns are decoded at a time, which bounds the memory for a wide table. */
#define DECODED_COLUMNS_MAX 32u
#define BLOCK_ROWS          ((uint32_t)BATCH_ROWS_MAX)

typedef ARRAY(Patch) Pieces;

struct PatchMaker {
    Scope *scope;
    PatchSpec spec;
    ARRAY(uint32_t) rows; /* all that were added */
    Pieces *pieces;       /* by column: the changes that each call has found */
};

/* The rows of one call. */
typedef struct Comparison {
    Scope *scope; /* of the columns that are decoded */
    FileRows from;
    const Str *versions;
    const Str *old_rows; /* NULL: the file's columns are read */
} Comparison;

/* --- reading -------------------------------------------------------------------------------- */

uint32_t patch_find(const Patch *patch, uint32_t row)
{
    uint32_t low = 0;

    for (uint32_t high = patch->count; low < high;) {
        uint32_t middle = low + (high - low) / 2;

        if (patch->rows[middle] < row)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool is_in_zone(const Datum *value, const ScanZone *zone)
{
    if (value->is_null)
        return zone->keeps_null;
    return (!zone->has_low || datum_compare(value, &zone->low) >= 0) &&
           (!zone->has_high || datum_compare(value, &zone->high) <= 0);
}

bool patch_meets_zone(const Patch *patch, const ScanZone *zone)
{
    if (patch->count == 0)
        return false;
    Scope *scope = scope_open(NULL, "patch");
    ChunkBuffer buffer;
    bool meets = false;

    chunk_buffer_init(&buffer, scope, patch->values.type, MIN(patch->count, BLOCK_ROWS));
    for (uint32_t first = 0; first < patch->count && !meets; first += BLOCK_ROWS) {
        uint32_t count = MIN(patch->count - first, BLOCK_ROWS);
        Vector values;

        chunk_read(&patch->values, first, count, &buffer, &values);
        for (uint32_t i = 0; i < count && !meets; i++) {
            Datum value = datum_from_vector(&values, i);

            meets = is_in_zone(&value, zone);
        }
    }
    scope_close(scope);
    return meets;
}

/* --- comparing ------------------------------------------------------------------------------ */

PatchMaker *patch_maker_new(Scope *scope, const PatchSpec *spec)
{
    PatchMaker *self = scope_new(scope, PatchMaker);

    self->scope = scope;
    self->spec = *spec;
    self->pieces = scope_new_array(scope, Pieces, spec->columns_count);
    return self;
}

static const void *value_at(const Vector *v, uint32_t row)
{
    return (const char *)v->values + (size_t)vector_index(v, row) * phys_size[v->phys];
}

/* Compares representations, since equal values may print differently, such as 0 and -0. */
static bool is_identical(const Vector *a, const Vector *b, uint32_t row)
{
    if (vector_is_null(a, row) || vector_is_null(b, row))
        return vector_is_null(a, row) && vector_is_null(b, row);
    if (a->phys == PHYS_STRING)
        return strview_equal(value_at(a, row), value_at(b, row));
    return memcmp(value_at(a, row), value_at(b, row), phys_size[a->phys]) == 0;
}

/* Makes a patch in `scope` of the entries that `picks` names. */
static Status make_patch(Ctx *ctx, Scope *scope, const uint32_t *rows, const Vector *values,
                         const uint32_t *picks, Patch *patch)
{
    Status st = OK;
    Scope *own = scope_open(NULL, "patch");
    ChunkBuffer buffer;
    Vector picked;
    void *kept;

    TRY(scope_alloc_data(ctx, scope, patch->count * sizeof *rows, &kept));
    for (uint32_t i = 0; i < patch->count; i++)
        ((uint32_t *)kept)[i] = rows[picks[i]];
    patch->rows = kept;
    chunk_buffer_init(&buffer, own, values->type, patch->count);
    chunk_buffer_gather(&buffer, values, picks, patch->count, &picked);
    TRY(chunk_make(ctx, scope, &picked, patch->count, &patch->values));
done:
    scope_close(own);
    return st;
}

static Status read_old_values(Ctx *ctx, const Comparison *of, const RowColumn *column, Vector *out)
{
    uint32_t at = ros_file_column(of->from.file, column->column_id);
    ChunkBuffer buffer;

    if (at == UINT32_MAX) { /* the column was added after the file was written */
        Datum missing = column->missing;

        missing.type = column->type;
        datum_to_vector(&missing, of->scope, out);
        return OK;
    }
    chunk_buffer_init(&buffer, of->scope, column->type, of->from.count);
    return ros_rows_read(ctx, of->scope, &of->from, at, &buffer, out);
}

/* The spec's columns [first, first + count). */
static Status compare_columns(Ctx *ctx, PatchMaker *self, const Comparison *of, uint32_t first,
                              uint32_t count)
{
    Status st = OK;
    const uint32_t *columns = self->spec.columns + first;
    const RowSchema *schema = relation_schema(self->spec.relation);
    const RowCodec *codec = row_codec_new(of->scope, self->spec.relation, columns, count);
    uint32_t *changed = scope_new_scratch(of->scope, uint32_t, of->from.count);
    Batch now, before;

    TRY(row_decode(ctx, of->scope, codec, of->versions, of->from.count, &now));
    if (of->old_rows)
        TRY(row_decode(ctx, of->scope, codec, of->old_rows, of->from.count, &before));
    for (uint32_t i = 0; i < count; i++) {
        Patch piece = {0};
        Vector old;

        if (of->old_rows)
            old = before.columns[i];
        else
            TRY(read_old_values(ctx, of, &schema->columns[columns[i]], &old));
        ASSERT(old.phys == now.columns[i].phys); /* ROW-1 */
        for (uint32_t row = 0; row < of->from.count; row++) {
            if (!is_identical(&old, &now.columns[i], row))
                changed[piece.count++] = row;
        }
        if (piece.count == 0)
            continue;
        TRY(make_patch(ctx, self->scope, of->from.rows, &now.columns[i], changed, &piece));
        array_push(self->scope, &self->pieces[first + i], piece);
    }
done:
    return st;
}

Status patch_maker_add(Ctx *ctx, PatchMaker *self, const UpdatedRows *updated)
{
    Status st = OK;
    uint32_t count = updated->count;
    const PatchSpec *spec = &self->spec;

    if (spec->columns_count == 0)
        return OK;
    Scope *own = scope_open(NULL, "old rows");
    Comparison of = {
        .scope = scope_open(own, "old values"),
        .from = {.file = spec->file, .group = spec->group, .rows = updated->rows, .count = count},
        .versions = updated->versions,
        .old_rows = updated->old_versions};
    for (uint32_t i = 0; i < count; i++)
        array_push(self->scope, &self->rows, updated->rows[i]);
    /* One read of the row file spares decoding a page for each column. */
    if (!of.old_rows &&
        table_prefers_row_file(spec->file, spec->group, NULL, count / spec->columns_count)) {
        Str *old_rows = scope_new_array(own, Str, count);
        bool is_answered;

        TRY(row_file_read(ctx, own, &of.from, NULL, old_rows, &is_answered));
        of.old_rows = is_answered ? old_rows : NULL;
    }
    for (uint32_t first = 0; first < spec->columns_count; first += DECODED_COLUMNS_MAX) {
        TRY(ctx_check_cancel(ctx));
        scope_reset(of.scope);
        TRY(compare_columns(ctx, self, &of, first,
                            MIN(spec->columns_count - first, DECODED_COLUMNS_MAX)));
    }
done:
    scope_close(own);
    return st;
}

/* --- finishing ------------------------------------------------------------------------------ */

/* The entries of several patches, one patch after the other. Strings point into the patches. */
typedef struct Entries {
    uint32_t count;
    uint32_t *rows;
    Vector values;
    ChunkBuffer buffer;
} Entries;

static void append_entries(Entries *all, const Patch *patch)
{
    size_t size = phys_size[all->values.phys];

    for (uint32_t first = 0; first < patch->count; first += BLOCK_ROWS) {
        uint32_t count = MIN(patch->count - first, BLOCK_ROWS);
        Vector values;

        chunk_read(&patch->values, first, count, &all->buffer, &values);
        ASSERT(values.form == VECTOR_FLAT);
        memcpy(all->rows + all->count, patch->rows + first, count * sizeof *all->rows);
        memcpy((char *)all->values.values + all->count * size, values.values, count * size);
        for (uint32_t i = 0; values.validity && i < count; i++) {
            if (vector_is_null(&values, i))
                bitmap_clear(all->values.validity, all->count + i);
        }
        all->count += count;
    }
}

/* Orders the entries by row, of which the first `older_count` are those of the older patch. These
   are left out where the row was added again. Returns how many remain. */
static uint32_t merge_entries(const PatchMaker *self, const Entries *all, uint32_t older_count,
                              uint32_t *out)
{
    uint32_t count = 0, added = 0, newer = older_count;

    for (uint32_t older = 0; older < older_count; older++) {
        uint32_t row = all->rows[older];

        while (newer < all->count && all->rows[newer] < row)
            out[count++] = newer++;
        while (added < self->rows.count && self->rows.data[added] < row)
            added++;
        if (added == self->rows.count || self->rows.data[added] != row)
            out[count++] = older;
    }
    while (newer < all->count)
        out[count++] = newer++;
    return count;
}

Status patch_maker_finish(Ctx *ctx, Scope *scope, const PatchMaker *self, uint32_t at,
                          const Patch *older, Patch *out)
{
    const Pieces *pieces = &self->pieces[at];
    SqlType type = relation_schema(self->spec.relation)->columns[self->spec.columns[at]].type;
    uint32_t older_count = older ? older->count : 0, total = older_count;

    *out = (Patch){0};
    for (uint32_t i = 0; i < pieces->count; i++)
        total += pieces->data[i].count;
    if (total == 0)
        return OK;
    Scope *own = scope_open(NULL, "patches");
    Entries all = {.rows = scope_new_scratch(own, uint32_t, total)};
    uint32_t *order = scope_new_scratch(own, uint32_t, total);

    vector_init_flat(&all.values, own, type, total);
    vector_make_validity(&all.values, own, total);
    chunk_buffer_init(&all.buffer, own, type, MIN(total, BLOCK_ROWS));
    if (older)
        append_entries(&all, older);
    for (uint32_t i = 0; i < pieces->count; i++)
        append_entries(&all, &pieces->data[i]);
    out->count = merge_entries(self, &all, older_count, order);
    Status st = out->count ? make_patch(ctx, scope, all.rows, &all.values, order, out) : OK;
    scope_close(own);
    return st;
}
