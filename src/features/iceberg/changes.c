// SPDX-License-Identifier: Apache-2.0
//
// Storage does not remember which rows are new, so this reads the files that differ back from the
// store, and compares their rows as multisets of hashes. If the numbers of rows are equal, the sums
// of the hashes suffice. Otherwise the earlier hashes are kept in memory, and the rows without one
// are the inserted ones. Whatever cannot be compared counts as an overwrite. See changes.h.
#include "features/iceberg/changes.h"

#include "base/hash.h"
#include "base/map.h"
#include "features/iceberg/format/bounds.h"
#include "features/iceberg/format/manifest.h"

#include <stdlib.h>

#define DOWNLOAD_BYTES ((size_t)4 << 20)

/* A data file as one snapshot has it. */
typedef struct Unit {
    const PublishedFile *data;
    const PublishedFile *deletes; /* may be NULL */
} Unit;
typedef ARRAY(Unit) Units;

typedef struct Comparison {
    Ctx *ctx;
    const DraftTarget *target;
    Scope *scope;
    Units before, after; /* those that differ */
    uint64_t sum;        /* of the earlier hashes, less the later ones */
    /* Only if there are more rows than before: */
    uint64_t *hashes, hashes_count, hashes_capacity; /* the earlier ones, sorted */
    uint32_t *matched;      /* at the first of equal hashes: how many have been met again */
    uint64_t unmatched_max; /* if more later rows have no hash, an earlier one is gone */
    Draft inserted;
} Comparison;

/* Gets the live rows of a batch, and their hashes. STATUS_ENOUGH: it is an overwrite. */
typedef Status (*RowsVisitor)(Comparison *self, Scope *scope, const Batch *batch,
                              const uint64_t *hashes);

// --- the files that differ ----------------------------------------------------------------------

static StrMap *units_by_uri(const Comparison *self, const PublishedFiles *files)
{
    const TablePlace *place = self->target->place;
    StrMap *units = strmap_new(self->scope);

    for (uint32_t i = 0; i < files->count; i++) {
        const PublishedFile *file = &files->data[i];
        FieldBounds path = {0};

        if (file->name.kind == KIND_DELETES)
            (void)bounds_next(&(ByteReader){.rest = file->bounds}, &path);
        else
            path.lower =
                place_uri(self->scope, place, place_file_key(self->scope, place, &file->name));
        Unit *unit = strmap_get(units, path.lower);
        if (!unit) {
            unit = scope_new(self->scope, Unit);
            strmap_put(units, path.lower, unit);
        }
        if (file->name.kind == KIND_DELETES)
            unit->deletes = file;
        else
            unit->data = file;
    }
    return units;
}

static uint64_t dead_rows(const Unit *unit)
{
    return unit->deletes ? unit->deletes->rows : 0;
}

/* No dead row comes back, so equal numbers mean equal rows. Returns the number of their live rows.
 */
static uint64_t find_differing(Scope *scope, StrMap *own, StrMap *others, Units *out)
{
    uint64_t rows = 0;
    void *each;
    Str uri;

    for (uint32_t at = 0; strmap_next(own, &at, &uri, &each);) {
        const Unit *unit = each, *other = strmap_get(others, uri);

        if (!unit->data || (other && dead_rows(other) == dead_rows(unit)))
            continue;
        array_push(scope, out, *unit);
        rows += unit->data->rows - dead_rows(unit);
    }
    return rows;
}

// --- reading them -------------------------------------------------------------------------------

static Status download(Comparison *self, Scope *scope, const PublishedFile *file, ParquetFile **out)
{
    Status st = OK;
    Store *store = self->target->store;
    const char *key = place_file_key(scope, self->target->place, &file->name);
    StrBuf bytes = {0};
    File *copy;

    TRY(draft_temp_file(self->ctx, scope, self->target, &copy));
    for (uint64_t at = 0; at < file->bytes; at += DOWNLOAD_BYTES) {
        strbuf_clear(&bytes);
        TRY(ctx_check_cancel(self->ctx));
        TRY(store->ops->get(self->ctx, store, key, at, DOWNLOAD_BYTES, &bytes));
        TRY(file_write(self->ctx, copy, bytes.ptr, bytes.len, at));
    }
    TRY(parquet_open(self->ctx, scope, copy, PARQUET_TRUST_TEXTS, out));
    if (parquet_info(*out)->rows_count != file->rows)
        st = STATUS_ENOUGH;
done:
    strbuf_free(&bytes);
    return st;
}

static Status read_dead(Comparison *self, Scope *scope, const Unit *unit, uint64_t **out)
{
    Status st = OK;
    ParquetFile *file;
    Vector positions;

    *out = scope_new_array(scope, uint64_t, bitmap_words((uint32_t)unit->data->rows) + 1);
    if (!unit->deletes)
        return OK;
    TRY(download(self, scope, unit->deletes, &file));
    const ParquetInfo *info = parquet_info(file);
    int32_t column = parquet_column_by_id(file, FIELD_ID_POSITION);
    if (column < 0 || info->columns[column].type.oid != OID_INT8)
        return STATUS_ENOUGH;
    for (uint32_t group = 0; group < info->groups_count; group++) {
        ParquetRange all = {group, (uint32_t)column, .rows_count = info->groups[group].rows_count};

        TRY(parquet_read(self->ctx, scope, file, &all, &positions));
        for (uint32_t row = 0; row < all.rows_count; row++) {
            uint64_t position = (uint64_t)datum_from_vector(&positions, row).int64;

            if (position >= unit->data->rows)
                return STATUS_ENOUGH;
            bitmap_set(*out, (uint32_t)position);
        }
    }
done:
    return st;
}

static Status visit_batch(Comparison *self, const Batch *batch, const uint64_t *dead,
                          uint32_t first, RowsVisitor visit)
{
    Scope *scope = scope_open(NULL, "compared rows");
    uint32_t *rows = scope_new_array(scope, uint32_t, batch->rows_count), count = 0;
    uint64_t *hashes = scope_new_array(scope, uint64_t, batch->rows_count);
    Batch live;

    for (uint32_t row = 0; row < batch->rows_count; row++) {
        if (!bitmap_get(dead, first + row))
            rows[count++] = row;
    }
    for (uint32_t i = 0; i < batch->columns_count; i++) {
        for (uint32_t k = 0; k < count; k++) {
            Datum value = datum_from_vector(&batch->columns[i], rows[k]);
            Str bytes = datum_flat_bytes(&value);

            hashes[k] =
                hash_u64(hashes[k] + (value.is_null ? 1 : hash_xxh64(bytes.ptr, bytes.len)));
        }
    }
    batch_slice(&live, scope, batch, rows, count);
    Status st = count ? visit(self, scope, &live, hashes) : OK;
    scope_close(scope);
    return st;
}

static Status visit_group(Comparison *self, const ParquetFile *file, uint32_t group,
                          const uint64_t *dead, RowsVisitor visit)
{
    Status st = OK;
    Scope *scope = scope_open(self->scope, "row group");
    const Source *source = self->target->source;
    const ParquetInfo *info = parquet_info(file);
    uint32_t count = source->schema.fields.count;
    uint32_t end = (uint32_t)info->groups[group].first_row + info->groups[group].rows_count;
    ParquetCursor **cursors = scope_new_array(scope, ParquetCursor *, count);
    Batch batch = {.columns_count = count, .columns = scope_new_array(scope, Vector, count)};

    for (uint32_t i = 0; i < count; i++) {
        Datum absent = datum_null(source_published_type(source_column(source->leaves.data, i)));
        int32_t at = parquet_column_by_id(file, (int32_t)source->schema.fields.data[i].id);

        if (at < 0)
            datum_to_vector(&absent, scope, &batch.columns[i]);
        else if (info->columns[at].type.oid == absent.type.oid &&
                 type_phys(info->columns[at].type) == type_phys(absent.type))
            TRY(parquet_cursor_open(self->ctx, scope, file, group, (uint32_t)at, &cursors[i]));
        else
            TRY(STATUS_ENOUGH);
    }
    for (uint32_t left = info->groups[group].rows_count; left; left -= batch.rows_count) {
        TRY(ctx_check_cancel(self->ctx));
        batch.rows_count = MIN(left, BATCH_ROWS_MAX);
        for (uint32_t i = 0; i < count; i++) {
            if (cursors[i])
                TRY(parquet_cursor_read(self->ctx, cursors[i], batch.rows_count,
                                        &batch.columns[i]));
        }
        TRY(visit_batch(self, &batch, dead, end - left, visit));
    }
done:
    scope_close(scope);
    return st;
}

static Status visit_units(Comparison *self, const Units *units, RowsVisitor visit)
{
    Status st = OK;
    Scope *scope = scope_open(self->scope, "compared file");

    for (uint32_t i = 0; i < units->count; i++, scope_reset(scope)) {
        ParquetFile *file;
        uint64_t *dead;

        TRY(read_dead(self, scope, &units->data[i], &dead));
        TRY(download(self, scope, units->data[i].data, &file));
        for (uint32_t group = 0; group < parquet_info(file)->groups_count; group++)
            TRY(visit_group(self, file, group, dead, visit));
    }
done:
    scope_close(scope);
    return st;
}

// --- comparing ----------------------------------------------------------------------------------

static Status add_to_sum(Comparison *self, Scope *scope UNUSED, const Batch *batch,
                         const uint64_t *hashes)
{
    for (uint32_t row = 0; row < batch->rows_count; row++)
        self->sum += hashes[row];
    return OK;
}

static Status compare_sums(Comparison *self)
{
    Status st = OK;

    TRY(visit_units(self, &self->before, add_to_sum));
    self->sum = -self->sum;
    TRY(visit_units(self, &self->after, add_to_sum));
    if (self->sum != 0)
        st = STATUS_ENOUGH;
done:
    return st;
}

static Status remember(Comparison *self, Scope *scope UNUSED, const Batch *batch,
                       const uint64_t *hashes)
{
    if (batch->rows_count > self->hashes_capacity - self->hashes_count)
        return STATUS_ENOUGH;
    memcpy(self->hashes + self->hashes_count, hashes, batch->rows_count * sizeof *hashes);
    self->hashes_count += batch->rows_count;
    return OK;
}

/* True if an earlier row with that hash had not been met again yet. */
static bool match(Comparison *self, uint64_t hash)
{
    uint64_t low = 0, high = self->hashes_count;

    while (low < high) {
        uint64_t middle = low + (high - low) / 2;

        if (self->hashes[middle] < hash)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == self->hashes_count || low + self->matched[low] == self->hashes_count ||
        self->hashes[low + self->matched[low]] != hash)
        return false;
    self->matched[low]++;
    return true;
}

static Status write_unmatched(Comparison *self, Scope *scope, const Batch *batch,
                              const uint64_t *hashes)
{
    uint32_t *rows = scope_new_array(scope, uint32_t, batch->rows_count), count = 0;
    Batch unmatched;

    for (uint32_t row = 0; row < batch->rows_count; row++) {
        if (!match(self, hashes[row]))
            rows[count++] = row;
    }
    if (count > self->unmatched_max)
        return STATUS_ENOUGH;
    self->unmatched_max -= count;
    batch_slice(&unmatched, scope, batch, rows, count);
    return count ? parquet_writer_write(self->ctx, self->inserted.writer, &unmatched) : OK;
}

static int compare_hashes(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

static Status write_inserted(Comparison *self, PublishedFile *out)
{
    Status st = OK;
    size_t room = self->hashes_capacity + 1;
    void *hashes, *matched;

    TRY(scope_alloc_data(self->ctx, self->scope, room * sizeof *self->hashes, &hashes));
    TRY(scope_alloc_data(self->ctx, self->scope, room * sizeof *self->matched, &matched));
    self->hashes = hashes;
    self->matched = memset(matched, 0, room * sizeof *self->matched);
    TRY(visit_units(self, &self->before, remember));
    qsort(self->hashes, self->hashes_count, sizeof *self->hashes, compare_hashes);
    TRY(draft_open(self->ctx, self->target, self->target->source->leaves.data, NULL,
                   &self->inserted));
    TRY(visit_units(self, &self->after, write_unmatched));
    TRY(draft_finish(self->ctx, &self->inserted, out));
done:
    scope_close(self->inserted.scope);
    return st;
}

/* Rows leave a column file that stays when they are deleted or updated, or when compaction moves
   them to a new one. Without a new one, the large file need not be read. */
static bool has_only_lost_rows(const Comparison *self, uint64_t version)
{
    bool has_lost = false;

    for (uint32_t i = 0; i < self->after.count; i++) {
        const FileName *name = &self->after.data[i].data->name;

        if (name->version == version && file_role(name) == ROLE_COLUMNS)
            return false;
        has_lost |= name->version != version;
    }
    return has_lost;
}

Status changes_classify(Ctx *ctx, const CollectSpec *spec, const PublishedFiles *files,
                        PublishedFile *inserted, Operation *out)
{
    Comparison self = {
        .ctx = ctx, .target = spec->target, .scope = scope_open(NULL, "Iceberg changes")};
    StrMap *before = units_by_uri(&self, spec->known), *after = units_by_uri(&self, files);
    uint64_t before_rows = find_differing(self.scope, before, after, &self.before);
    uint64_t after_rows = find_differing(self.scope, after, before, &self.after);
    Status st;

    scope_set_pool(self.scope, spec->target->pool);
    self.hashes_capacity = before_rows;
    self.unmatched_max = after_rows - MIN(before_rows, after_rows);
    if (after_rows < before_rows || has_only_lost_rows(&self, spec->version))
        st = STATUS_ENOUGH;
    else if (after_rows == before_rows)
        st = compare_sums(&self);
    else
        st = write_inserted(&self, inserted);
    scope_close(self.scope);
    *out = st == OK ? OPERATION_REPLACE : OPERATION_OVERWRITE;
    if (st != STATUS_ENOUGH && st != E_OUT_OF_MEMORY && st != E_UNDEFINED_FILE &&
        st != E_DATA_CORRUPTED)
        return st;
    error_clear(ctx);
    inserted->rows = 0;
    return OK;
}
