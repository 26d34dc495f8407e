// SPDX-License-Identifier: Apache-2.0
//
// Many rows by key: what index joins ask for. Keys whose newest version lies above tier 5 are taken
// as rows and decoded; the others are brought into the order of the row groups they belong to, so
// that each group's chunks are pinned once, looked into, and their values put where they belong.
// Few rows of a group whose chunks are not cached come from its row file instead. Any thread.
#include "base/scratch.h"
#include "storage/overflow/overflow.h"
#include "storage/ros/whole_rows.h"
#include "storage/sharded/remote_table.h"
#include "storage/storage_core.h"
#include "storage/table/table_int.h"

#include <stdlib.h>

/* A key that may be in tier 5. */
typedef struct Wanted {
    RosFile *file;
    uint32_t group;
    uint32_t key;       /* its number */
    uint32_t row;       /* of the group, once it is found; UINT32_MAX: no column is read for it */
    uint32_t admission; /* its number in SpotRead.admissions, plus one; 0: it has none */
} Wanted;

typedef struct Fetch {
    Scope *scope;
    RelationId relation;
    const RowCodec *codec;
    SpotRead *read;
    const Str *keys;
    bool *found;
    uint32_t *places; /* by key: its row in the result */
    Str *rows;        /* those that come as bytes, and their keys' numbers */
    uint32_t *rows_keys;
    uint32_t rows_count;
    Wanted *wanted;
    uint32_t wanted_count;
    RowSearch *searches; /* parallel to `wanted`; NULL unless their row files were read together */
} Fetch;

/* --- finding -------------------------------------------------------------------------------- */

static int compare_wanted(const void *a, const void *b)
{
    const Wanted *x = a, *y = b;

    if (x->file != y->file)
        return x->file < y->file ? -1 : 1;
    if (x->group != y->group)
        return x->group < y->group ? -1 : 1;
    return (x->key > y->key) - (x->key < y->key);
}

static void sort_wanted(const Fetch *fetch)
{
    for (uint32_t i = 1; i < fetch->wanted_count; i++) {
        if (compare_wanted(&fetch->wanted[i - 1], &fetch->wanted[i]) > 0) {
            qsort(fetch->wanted, fetch->wanted_count, sizeof *fetch->wanted, compare_wanted);
            return;
        }
    }
}

/* How many from `first` on are of the same group. */
static uint32_t run_of(const Fetch *fetch, uint32_t first)
{
    uint32_t end = first + 1;

    while (end < fetch->wanted_count && fetch->wanted[end].file == fetch->wanted[first].file &&
           fetch->wanted[end].group == fetch->wanted[first].group)
        end++;
    return end - first;
}

/* Takes the first steps of all searches side by side, so that their cache misses overlap. */
static void prefetch_keys(const Fetch *fetch, const Chunk *keys, Wanted *run, uint32_t count)
{
    for (uint32_t step = 0; step < ROS_INTERPOLATIONS; step++) {
        for (uint32_t i = 0; i < count; i++)
            run[i].row = ros_keys_interpolate(keys, fetch->keys[run[i].key], step ? run[i].row : 0);
    }
}

/* Looks a group's keys up; neighbours in order are found from each other in few steps. */
static Status find_run(Ctx *ctx, const Fetch *fetch, Wanted *run, uint32_t count)
{
    Status st = OK;
    const Chunk *keys = NULL;
    uint32_t low = 0, i = 0;
    bool exact;

    for (; i < count && ros_file_dense_row(run->file, run->group, fetch->keys[run[i].key], &low);
         i++) {
        run[i].row = low;
        fetch->found[run[i].key] = true;
    }
    if (i == count)
        goto done;
    TRY(ros_rows_pin_keys(ctx, run->file, run->group, count - i, &keys));
    if (keys && count - i > 1)
        prefetch_keys(fetch, keys, run + i, count - i);
    for (low = 0; i < count; i++) {
        Str key = fetch->keys[run[i].key];

        if (!keys) {
            TRY(ros_rows_find(ctx, run->file, run->group, key, &low, &exact));
        } else {
            if (low == keys->rows_count || (low && str_compare(chunk_string(keys, low), key) > 0))
                low = 0;
            low = ros_keys_find(keys, key, low, keys->rows_count, &exact);
        }
        run[i].row = exact ? low : UINT32_MAX;
        fetch->found[run[i].key] = exact;
    }
done:
    if (keys)
        column_cache_unpin(keys);
    return st;
}

/* The key's row comes as bytes, and no column is read for it. */
static void take_bytes(Fetch *fetch, Wanted *wanted, Str row)
{
    const SpotRead *read = fetch->read;

    wanted->row = UINT32_MAX;
    fetch->rows[fetch->rows_count] = row;
    fetch->rows_keys[fetch->rows_count++] = wanted->key;
    if (wanted->admission)
        table_cache_file_row(read->snapshot, wanted->file,
                             &read->admissions->probes.data[wanted->admission - 1], row);
}

/* The hot-row cache takes whole rows. Those of a group are put together in one pass. */
static Status get_admitted(Ctx *ctx, Fetch *fetch, Wanted *run, uint32_t count)
{
    Status st = OK;
    uint32_t places[SPOT_KEYS_MAX];
    Wanted *admitted[SPOT_KEYS_MAX];
    Str rows[SPOT_KEYS_MAX];
    FileRows from = {run->file, run->group, places, 0, count <= ROW_FILE_ROWS_MAX};

    ASSERT(count <= SPOT_KEYS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        if (!run[i].admission || run[i].row == UINT32_MAX)
            continue;
        admitted[from.count] = &run[i];
        places[from.count++] = run[i].row;
    }
    if (from.count)
        TRY(table_file_rows(ctx, fetch->scope, &from, NULL, rows));
    for (uint32_t i = 0; i < from.count; i++)
        take_bytes(fetch, admitted[i], rows[i]);
done:
    return st;
}

/* Takes the rows of the first keys from the row file, as far as it answers; *served: how many. */
static Status get_from_row_file(Ctx *ctx, Fetch *fetch, Wanted *run, uint32_t count,
                                uint32_t *served)
{
    Status st = OK;
    RowFound stored;

    *served = 0;
    const RowSearch *searches = fetch->searches ? &fetch->searches[run - fetch->wanted] : NULL;
    if (searches ? !searches->file
                 : !table_prefers_row_file(run->file, run->group, fetch->codec, count))
        goto done;
    for (; *served < count; ++*served) {
        Wanted *wanted = &run[*served];

        if (searches)
            stored = searches[*served].found;
        else
            TRY(row_file_find(ctx, fetch->scope, run->file, run->group, fetch->keys[wanted->key],
                              &stored));
        if (!stored.is_answered)
            break;
        wanted->row = UINT32_MAX;
        fetch->found[wanted->key] = stored.is_exact;
        if (stored.is_exact)
            take_bytes(fetch, wanted, stored.bytes);
    }
done:
    return st;
}

/* Reads the rows that row files serve with overlapping requests to the object store. */
static Status search_row_files(Ctx *ctx, Fetch *fetch)
{
    for (uint32_t i = 0, run; i < fetch->wanted_count; i += run) {
        const Wanted *first = &fetch->wanted[i];

        run = run_of(fetch, i);
        if (!table_prefers_row_file(first->file, first->group, fetch->codec, run))
            continue;
        if (!fetch->searches)
            fetch->searches = scope_new_array(fetch->scope, RowSearch, fetch->wanted_count);
        for (uint32_t k = 0; k < run; k++)
            fetch->searches[i + k] = (RowSearch){
                .file = first->file, .group = first->group, .key = fetch->keys[first[k].key]};
    }
    if (!fetch->searches)
        return OK;
    return row_files_find_together(ctx, fetch->scope, fetch->searches, fetch->wanted_count);
}

/* Sets found[], and gathers where the rows are. */
static Status find_all(Ctx *ctx, const Snapshot *snapshot, RelationId relation, Fetch *fetch,
                       uint32_t count)
{
    Status st = OK;
    const Admissions *admissions = fetch->read->admissions;
    uint32_t place = 0;

    for (uint32_t i = 0; i < count; i++) {
        Wanted *wanted = &fetch->wanted[fetch->wanted_count];
        KeyPlace at = {relation, fetch->keys[i]};
        uint32_t admitted = admissions->probes.count;

        wanted->key = i;
        TRY(table_get_above(ctx, fetch->scope, fetch->read, &at, &fetch->rows[fetch->rows_count],
                            &fetch->found[i], &wanted->file));
        wanted->admission = admissions->probes.count > admitted ? admissions->probes.count : 0;
        if (fetch->found[i])
            fetch->rows_keys[fetch->rows_count++] = i;
        else if (wanted->file)
            wanted->group = ros_file_group_of_key(wanted->file, fetch->keys[i]);
        fetch->wanted_count += !fetch->found[i] && wanted->file && wanted->group != UINT32_MAX;
    }
    sort_wanted(fetch);
    if (fetch->wanted_count > 1 && row_file_can_overlap(fetch->wanted[0].file))
        TRY(search_row_files(ctx, fetch));
    uint32_t above_count = fetch->rows_count;
    for (uint32_t i = 0, run, served; i < fetch->wanted_count; i += run) {
        run = run_of(fetch, i);
        TRY(get_from_row_file(ctx, fetch, &fetch->wanted[i], run, &served));
        TRY(find_run(ctx, fetch, &fetch->wanted[i + served], run - served));
        if (admissions->probes.count)
            TRY(get_admitted(ctx, fetch, &fetch->wanted[i], run));
    }
    for (uint32_t i = 0; i < count; i++) {
        fetch->places[i] = place;
        place += fetch->found[i];
    }
    snapshot_count(snapshot, COUNT_FILES, place - above_count);
done:
    return st;
}

/* --- values --------------------------------------------------------------------------------- */

/* Row i of `from` becomes row places[i] of `to`, which is flat. */
static void scatter(Scope *scope, const Vector *from, const uint32_t *places, uint32_t count,
                    uint32_t rows, Vector *to)
{
    size_t size = phys_size[to->phys];

    for (uint32_t i = 0; i < count; i++) {
        const char *value = (const char *)from->values + vector_index(from, i) * size;
        char *at = (char *)to->values + places[i] * size;

        switch (size) {
        case 4: memcpy(at, value, 4); break;
        case 8: memcpy(at, value, 8); break;
        case 16: memcpy(at, value, 16); break;
        default: memcpy(at, value, size); break;
        }
    }
    for (uint32_t i = 0; from->validity && i < count; i++) {
        if (vector_is_null(from, i))
            bitmap_clear(vector_make_validity(to, scope, rows), places[i]);
    }
}

/* The codec's columns of the rows. */
static Status read_columns(Ctx *ctx, const Fetch *fetch, const FileRows *from, Vector *out)
{
    uint32_t count = row_codec_columns_count(fetch->codec);
    uint32_t *columns = scope_new_scratch(fetch->scope, uint32_t, count);

    for (uint32_t c = 0; c < count; c++) {
        const RowColumn *column = row_codec_column(fetch->codec, c);

        columns[c] = ros_file_column(from->file, column->column_id);
        if (columns[c] == UINT32_MAX)
            datum_to_vector(&column->missing, fetch->scope, &out[c]);
    }
    return ros_whole_rows_read(ctx, fetch->scope, from, columns, count, out);
}

/* The columns of a group's rows that were found. */
static Status read_run(Ctx *ctx, const Fetch *fetch, const Wanted *run, uint32_t count, Batch *out)
{
    Status st = OK;
    uint32_t *rows = scope_new_array(fetch->scope, uint32_t, 2 * (size_t)count);
    uint32_t *places = rows + count, found = 0;
    FileRows from = {run->file, run->group, rows, 0, fetch->read->keys_count <= ROW_FILE_ROWS_MAX};
    Vector *values = scope_new_scratch(fetch->scope, Vector, out->columns_count);

    for (uint32_t i = 0; i < count; i++) {
        if (run[i].row == UINT32_MAX)
            continue;
        rows[found] = run[i].row;
        places[found++] = fetch->places[run[i].key];
    }
    from.count = found;
    if (found == 0)
        return OK;
    TRY(read_columns(ctx, fetch, &from, values));
    for (uint32_t c = 0; c < out->columns_count; c++)
        scatter(fetch->scope, &values[c], places, found, out->rows_count, &out->columns[c]);
done:
    return st;
}

static Status decode_stubs(Ctx *ctx, const Fetch *fetch, Batch *out)
{
    Status st = OK;
    uint32_t count = fetch->rows_count;
    Str *keys = scope_new_array(fetch->scope, Str, 2 * (size_t)count), *stripped = keys + count;
    OverflowReader reader = {
        snapshot_overlaid(fetch->scope, fetch->read->snapshot, fetch->relation), fetch->relation,
        fetch->codec};
    size_t bytes = 0;

    for (uint32_t i = 0; i < count; i++) {
        keys[i] = fetch->keys[fetch->rows_keys[i]];
        stripped[i] = fetch->rows[i];
    }
    TRY(overflow_strip(ctx, stripped, count));
    TRY(row_decode(ctx, fetch->scope, fetch->codec, stripped, count, out));
    TRY(overflow_attach(ctx, fetch->scope, &reader, &(OverflowStubs){keys, fetch->rows, count}, out,
                        &bytes));
done:
    return st;
}

static Status decode_rows(Ctx *ctx, const Fetch *fetch, Batch *out)
{
    for (uint32_t i = 0; i < fetch->rows_count; i++) {
        if (overflow_is_stub(fetch->rows[i]) && relation_can_overflow(fetch->relation))
            return decode_stubs(ctx, fetch, out);
    }
    return row_decode(ctx, fetch->scope, fetch->codec, fetch->rows, fetch->rows_count, out);
}

/* The rows that were found as bytes. */
static Status read_rows(Ctx *ctx, const Fetch *fetch, Batch *out)
{
    Status st = OK;
    uint32_t *places = scope_new_array(fetch->scope, uint32_t, fetch->rows_count);
    Batch rows;

    if (fetch->rows_count == 0)
        goto done;
    for (uint32_t i = 0; i < fetch->rows_count; i++)
        places[i] = fetch->places[fetch->rows_keys[i]];
    TRY(decode_rows(ctx, fetch, &rows));
    for (uint32_t c = 0; c < out->columns_count; c++)
        scatter(fetch->scope, &rows.columns[c], places, fetch->rows_count, out->rows_count,
                &out->columns[c]);
done:
    return st;
}

/* All rows were found as bytes, so they can be decoded in the order of their keys. */
static Status decode_in_order(Ctx *ctx, Fetch *fetch, Batch *out)
{
    Str *rows = scope_new_scratch(fetch->scope, Str, fetch->rows_count);
    uint32_t *keys = scope_new_scratch(fetch->scope, uint32_t, fetch->rows_count);

    for (uint32_t i = 0; i < fetch->rows_count; i++) {
        uint32_t place = fetch->places[fetch->rows_keys[i]];

        rows[place] = fetch->rows[i];
        keys[place] = fetch->rows_keys[i];
    }
    fetch->rows = rows;
    fetch->rows_keys = keys;
    return decode_rows(ctx, fetch, out);
}

/* --- one row -------------------------------------------------------------------------------- */

static Status read_one(Ctx *ctx, const Fetch *fetch, const Wanted *wanted, Batch *out)
{
    FileRows from = {wanted->file, wanted->group, &wanted->row, 1, .is_lookup = true};
    Status st = read_columns(ctx, fetch, &from, out->columns);

    for (uint32_t c = 0; c < out->columns_count; c++)
        out->columns[c].type = row_codec_column(fetch->codec, c)->type;
    return st;
}

/* What a statement about one row costs is mostly this. */
static Status get_one(Ctx *ctx, const Snapshot *snapshot, RelationId relation, Fetch *fetch,
                      Batch *out)
{
    Status st = OK;
    KeyPlace place = {relation, fetch->keys[0]};
    Wanted wanted = {.key = 0};
    uint32_t served = 0;

    *out = (Batch){.columns_count = row_codec_columns_count(fetch->codec)};
    TRY(table_get_above(ctx, fetch->scope, fetch->read, &place, fetch->rows, fetch->found,
                        &wanted.file));
    wanted.group = wanted.file ? ros_file_group_of_key(wanted.file, place.key) : UINT32_MAX;
    if (wanted.group != UINT32_MAX) {
        TRY(get_from_row_file(ctx, fetch, &wanted, 1, &served));
        snapshot_count(snapshot, COUNT_FILES, fetch->found[0]);
    }
    if (fetch->found[0]) {
        fetch->rows_count = 1;
        TRY(decode_rows(ctx, fetch, out));
        goto done;
    }
    if (wanted.group != UINT32_MAX && !served)
        TRY(find_run(ctx, fetch, &wanted, 1));
    out->rows_count = fetch->found[0];
    snapshot_count(snapshot, COUNT_FILES, out->rows_count);
    out->columns = scope_new_array(fetch->scope, Vector, out->columns_count);
    if (fetch->found[0])
        TRY(read_one(ctx, fetch, &wanted, out));
done:
    return st;
}

/* --- the whole ------------------------------------------------------------------------------ */

static Status get_rows(Ctx *ctx, const Snapshot *snapshot, RelationId relation, Fetch *fetch,
                       uint32_t count, Batch *out)
{
    Status st = OK;
    uint32_t columns_count = row_codec_columns_count(fetch->codec);

    TRY(find_all(ctx, snapshot, relation, fetch, count));
    uint32_t rows_count = count ? fetch->places[count - 1] + fetch->found[count - 1] : 0;
    if (rows_count && rows_count == fetch->rows_count)
        return decode_in_order(ctx, fetch, out);
    Vector *columns = scope_new_array(fetch->scope, Vector, columns_count);
    for (uint32_t i = 0; i < columns_count; i++)
        vector_init_flat(&columns[i], fetch->scope, row_codec_column(fetch->codec, i)->type,
                         rows_count);
    *out = (Batch){rows_count, columns_count, columns};
    for (uint32_t i = 0, run; i < fetch->wanted_count; i += run) {
        run = run_of(fetch, i);
        TRY(read_run(ctx, fetch, &fetch->wanted[i], run, out));
    }
    TRY(read_rows(ctx, fetch, out));
done:
    return st;
}

Status table_get_many(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const Relation *relation,
                      const RowCodec *codec, const Str *keys, uint32_t count, bool *found,
                      Batch *out)
{
    if (relation_is_sharded(relation->id))
        return remote_table_get_many(ctx,
                                     &(RemoteRead){.scope = scope,
                                                   .snapshot = snapshot,
                                                   .relation = relation->id,
                                                   .keys = keys,
                                                   .keys_count = count},
                                     codec, found, out);
    Status st = OK;
    Str *rows = scope_new_array(scope, Str, count + 1);
    uint32_t only_key = 0;
    SpotRead read = {.snapshot = snapshot,
                     .codec = codec,
                     .keys_count = count,
                     .is_partial = 2 * row_codec_columns_count(codec) <
                                   relation_schema(relation)->columns_count};
    Fetch fetch = {.scope = scope,
                   .relation = relation->id,
                   .codec = codec,
                   .read = &read,
                   .keys = keys,
                   .found = found,
                   .rows = rows,
                   .rows_keys = count == 1 ? &only_key : scope_new_array(scope, uint32_t, count)};
    RosFile *none;

    if (!snapshot_table(snapshot, relation->id)) {
        for (uint32_t i = 0; i < count; i++) {
            TRY(table_get_above(ctx, scope, &read, &(KeyPlace){relation->id, keys[i]},
                                &rows[fetch.rows_count], &found[i], &none));
            if (found[i])
                fetch.rows_keys[fetch.rows_count++] = i;
        }
        TRY(decode_rows(ctx, &fetch, out));
    } else if (count == 1) {
        TRY(get_one(ctx, snapshot, relation->id, &fetch, out));
    } else {
        read.prefers_columns =
            read.is_partial && column_cache_is_roomy(snapshot->view->storage->ros.cache);
        read.admissions = scope_new(scope, Admissions);
        fetch.places = scope_new_array(scope, uint32_t, count);
        fetch.wanted = scope_new_array(scope, Wanted, count + 1);
        TRY(get_rows(ctx, snapshot, relation->id, &fetch, count, out));
    }
    spot_read_end(&read, relation->id, keys);
done:
    return st;
}
