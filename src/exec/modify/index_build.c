// SPDX-License-Identifier: Apache-2.0
//
// Filling a new index from the rows of its table: its entries are sorted and then written, which
// touches each piece of memory once. A unique index finds a duplicate when it meets its neighbour;
// the table is read again for the message. The entries of a large index are loaded into files. Or
// checking that an old index has an entry for each row and no other. Under a table lock that keeps
// writers out, or as a round of a backfill.
#include "base/scratch.h"
#include "catalog/acl.h"
#include "catalog/table_layout.h"
#include "exec/fast_paths.h"
#include "exec/index/exclusion.h"
#include "exec/index/inverted_sort.h"
#include "exec/index/pending.h"
#include "exec/modify/backfill.h"
#include "exec/pool.h"
#include "exec/sorter.h"
#include "storage/table/table_each.h"
#include "storage/write/load.h"
#include "storage/write/pressure.h"
#include "txn/quota.h"
#include "txn/remote.h"

typedef struct Build {
    const IndexBuild *spec;
    IndexRows rows;
    Sorter *sorter; /* of entries: key and value */
    StrView *keys, *values;
    RunMerge *merge;    /* NULL: the sorter has not spilled */
    uint64_t sorted_at; /* else its next entry */
    EntryBatch written;
    StrBuf last_key;        /* of the entries before those */
    InvertedSort *inverted; /* instead of the sorter */
    uint64_t sorted_count;
    StorageTable files; /* all zero: the index has none */
    Str duplicate;      /* the row of a second entry with one key */
    EntrySum expected;  /* of a check */
} Build;

enum { ENTRY_KEY, ENTRY_VALUE, ENTRY_COLUMNS };

/* "… index "name"", with the row's key as detail. */
static Status fail_at(Build *build, uint32_t row, Status status, const char *what,
                      const char *detail)
{
    RowWriter *writer = &build->rows.writer;
    const Index *index = build->spec->index;
    const char *name = str_to_c(writer->worker->batch, index->object.name);
    StrBuf text;

    Status st = error_raise(writer->worker->ctx, status, "%s \"%s\"", what, name);
    strbuf_init(&text);
    index_key_text(writer, index, build->rows.index.values, row, &text);
    if (acl_session_may_read(writer->worker->query->env->catalog, &writer->table->object))
        error_detail(writer->worker->ctx, "Key %s %s.", strbuf_c(&text), detail);
    row_writer_error_object(writer, NULL, name);
    strbuf_free(&text);
    return st;
}

/* The entries of a scanned batch. */
static Status make_entries(Build *build, const Batch *scanned)
{
    Batch rows = index_rows_take(&build->rows, scanned);

    return index_entries(&build->rows.writer, &build->rows.index, &rows, &build->rows.keys);
}

static Status sort_entries(Build *build, uint32_t count)
{
    Status st = OK;
    Worker *worker = build->rows.writer.worker;
    Vector columns[ENTRY_COLUMNS];
    const Vector *sorted_by[] = {&columns[ENTRY_KEY]};
    Batch entries = {count, ENTRY_COLUMNS, columns};

    for (uint32_t i = 0; i < ENTRY_COLUMNS; i++)
        columns[i] = (Vector){.type = sql_type(OID_BYTEA),
                              .phys = PHYS_STRING,
                              .values = i == ENTRY_KEY ? build->keys : build->values};
    build->sorted_count += count;
    TRY(sorter_add(worker->ctx, build->sorter, &entries, sorted_by));
    if (spill_is_possible(worker->query) &&
        sorter_bytes(build->sorter) > spill_threshold(worker->query))
        TRY(sorter_spill(worker, build->sorter));
done:
    return st;
}

static Status sort_batch(void *arg, const Batch *scanned)
{
    Status st = OK;
    Build *build = arg;
    const Worker *worker = build->rows.writer.worker;
    uint32_t count = 0;
    Str key, value;

    TRY(make_entries(build, scanned));
    for (uint32_t row = 0; row < scanned->rows_count; row++) {
        for (Str rest = byte_list_at(&build->rows.index.keys, row);
             build->rows.index.present[row] && rest.len; count %= BATCH_ROWS_MAX) {
            index_next_entry(build->spec->index, &rest, byte_list_at(&build->rows.keys, row), &key,
                             &value);
            TRY(quota_charge(worker->ctx, worker->query->env->quota,
                             (int64_t)(key.len + value.len)));
            build->keys[count] = strview_make(key.ptr, key.len);
            build->values[count++] = strview_make(value.ptr, value.len);
            if (count == BATCH_ROWS_MAX)
                TRY(sort_entries(build, count));
        }
    }
    TRY(sort_entries(build, count));
done:
    return st;
}

/* Of an exclusion constraint or a deferrable key, once all entries are written. */
static Status check_claims(void *arg, const Batch *scanned)
{
    Status st = OK;
    Build *build = arg;
    Worker *worker = build->rows.writer.worker;

    TRY(make_entries(build, scanned));
    strbuf_clear(&build->rows.index.claims);
    for (uint32_t row = 0; row < scanned->rows_count; row++) {
        if (build->rows.index.present[row])
            TRY(exclusion_note(&build->rows.writer, &build->rows.index,
                               byte_list_at(&build->rows.keys, row), row));
    }
    TRY(exclusion_check(worker->ctx, worker->scope, worker->query->env, build->spec->index,
                        strbuf_str(&build->rows.index.claims), true));
done:
    return st;
}

// --- writing ------------------------------------------------------------------------------------

static Status scan_table(Build *build, IndexRowsEach each)
{
    return index_rows_scan(&build->rows, (KeyRange){0}, each, build);
}

/* Raises the error if the duplicate's row is in the batch. */
static Status blame_batch(void *arg, const Batch *scanned)
{
    Status st = OK;
    Build *build = arg;

    TRY(make_entries(build, scanned));
    for (uint32_t row = 0; row < scanned->rows_count; row++) {
        if (str_equal(byte_list_at(&build->rows.keys, row), build->duplicate))
            TRY(fail_at(build, row, E_UNIQUE_VIOLATION, "could not create unique index",
                        "is duplicated"));
    }
done:
    return st;
}

static Status fail_on_duplicate(Build *build, Str row_key)
{
    build->duplicate = row_key;
    Status st = scan_table(build, blame_batch);

    ASSERT(st != OK && "the duplicate's row is there");
    return st;
}

typedef struct Entries {
    Build *build;
    EntryBatch batch;
} Entries;

static Status put_entries(void *arg)
{
    Status st = OK;
    Build *build = ((Entries *)arg)->build;
    const EntryBatch *batch = &((Entries *)arg)->batch;
    bool exists;

    TRY(ctx_check_cancel(build->rows.writer.worker->ctx));
    for (uint32_t i = 0; i < batch->count; i++) {
        TRY(index_put(&build->rows.writer, &build->rows.index, batch->keys[i], batch->values[i],
                      &exists));
        if (exists)
            TRY(fail_on_duplicate(build, batch->values[i]));
    }
done:
    return st;
}

static Status put_batched(void *arg)
{
    const Build *build = ((Entries *)arg)->build;

    if (txn_wants_batch(build->rows.writer.txn, build->spec->index->relation_id))
        return txn_run_batched(build->rows.writer.worker->ctx, build->rows.writer.txn, put_entries,
                               arg);
    return put_entries(arg);
}

static Status write_entries(Build *build, const EntryBatch *batch)
{
    Entries entries = {build, *batch};

    if (build->spec->backfill == NULL)
        return put_batched(&entries);
    Worker *worker = build->rows.writer.worker;
    Status st = storage_yield_to_flush(worker->ctx, worker->query->env->snapshot->view);
    uint32_t most = backfill_commit_rows(build->spec->index->relation_id);

    for (uint32_t first = 0; st == OK && first < batch->count; first += most) {
        entries.batch = (EntryBatch){batch->keys + first, batch->values + first,
                                     MIN(most, batch->count - first)};
        st = backfill_write(worker->ctx, build->spec->backfill->txns, &build->rows.writer.txn,
                            put_batched, &entries);
    }
    return st;
}

// --- entries in order ---------------------------------------------------------------------------

static Status sort_table(Build *build)
{
    static const KeyColumn by_key = {.type = {.oid = OID_BYTEA, .typmod = -1}};
    static const uint32_t key_column = ENTRY_KEY;
    static const SqlType types[ENTRY_COLUMNS] = {{OID_BYTEA, -1}, {OID_BYTEA, -1}};
    Status st = OK;
    Worker *worker = build->rows.writer.worker;
    Scope *scope = worker->scope;
    Sorter *sorter = build->sorter = sorter_new(scope, &(SorterSpec){.types = types,
                                                                     .columns_count = ENTRY_COLUMNS,
                                                                     .keys = &by_key,
                                                                     .key_columns = &key_column,
                                                                     .keys_count = 1});

    build->keys = scope_new_array(scope, StrView, BATCH_ROWS_MAX);
    build->values = scope_new_array(scope, StrView, BATCH_ROWS_MAX);
    build->written.keys = scope_new_scratch(scope, Str, BATCH_ROWS_MAX);
    build->written.values = scope_new_scratch(scope, Str, BATCH_ROWS_MAX);
    strbuf_init_in(&build->last_key, scope);
    TRY(scan_table(build, sort_batch));
    if (sorter->runs.count == 0)
        return sorter_sort(worker->ctx, sorter);
    TRY(sorter_spill(worker, sorter));
    TRY(run_merge_open(worker->ctx, scope, &sorter->order, sorter->runs.data, sorter->runs.count,
                       &build->merge));
done:
    return st;
}

static Status next_sorted(Build *build)
{
    Status st = OK;
    const Sorter *sorter = build->sorter;
    const TupleField *fields = sorter->layout.fields;
    EntryBatch *batch = &build->written;
    Str before = strbuf_str(&build->last_key);
    Tuple tuples[BATCH_ROWS_MAX];

    batch->count = 0;
    if (build->merge)
        TRY(run_merge_next(build->rows.writer.worker->ctx, build->merge, tuples, BATCH_ROWS_MAX,
                           &batch->count));
    while (!build->merge && batch->count < BATCH_ROWS_MAX && build->sorted_at < sorter->count)
        tuples[batch->count++] = sorter->entries[build->sorted_at++].tuple;
    for (uint32_t i = 0; i < batch->count; before = batch->keys[i++]) {
        batch->keys[i] = strview_str((const StrView *)(tuples[i] + fields[ENTRY_KEY].offset));
        batch->values[i] = strview_str((const StrView *)(tuples[i] + fields[ENTRY_VALUE].offset));
        if (build->spec->index->unique && str_equal(batch->keys[i], before))
            TRY(fail_on_duplicate(build, batch->values[i]));
    }
    if (batch->count) {
        strbuf_clear(&build->last_key);
        strbuf_append_str(&build->last_key, before);
    }
done:
    return st;
}

static Status next_inverted(Build *build)
{
    Status st = OK;
    Worker *worker = build->rows.writer.worker;
    size_t bytes = 0;

    TRY(inverted_sort_next(build->inverted, &build->written));
    for (uint32_t i = 0; worker->query->env->quota && i < build->written.count; i++)
        bytes += build->written.keys[i].len + build->written.values[i].len;
    TRY(quota_charge(worker->ctx, worker->query->env->quota, (int64_t)bytes));
done:
    return st;
}

/* Into build->written, which is empty at the end. */
static Status next_entries(Build *build)
{
    scope_reset(build->rows.writer.worker->batch);
    return build->inverted ? next_inverted(build) : next_sorted(build);
}

// --- the first round ----------------------------------------------------------------------------

/* Loads the entries at hand and the following ones, as far as the transaction can. */
static Status load_entries(void *arg)
{
    Status st = OK;
    Build *build = arg;
    Worker *worker = build->rows.writer.worker;
    TableLoad *load;
    LoadFit fit;
    Batch batch;

    TRY(txn_load(worker->ctx, build->rows.writer.txn, &build->files, false, &load));
    if (!load)
        return OK;
    table_load_set_runner(load,
                          pool_task_runner(worker->query->env->pool, worker->query->env->threads));
    while (build->written.count) {
        TRY(entries_encode(worker->ctx, worker->batch, &build->written, &batch));
        TRY(table_load_fits(worker->ctx, load, &batch.columns[batch.columns_count - 1],
                            batch.rows_count, NULL, &fit));
        if (fit != LOAD_FITS)
            break;
        TRY(table_load_add(worker->ctx, load, &batch));
        TRY(next_entries(build));
    }
    TRY(table_load_finish(worker->ctx, load));
done:
    return st;
}

/* Less than half a row group is not worth a file. */
static bool wants_load(const Build *build)
{
    uint64_t least = build->files.always ? 1 : MAX(build->files.group_rows / 2, 1u);
    uint64_t count = build->inverted ? inverted_sort_count(build->inverted) : build->sorted_count;

    return build->files.relation && count >= least &&
           query_has_fast_paths(build->rows.writer.worker->query);
}

static Status build_whole(Build *build)
{
    Status st = OK;
    Worker *worker = build->rows.writer.worker;
    const Index *index = build->spec->index;
    const Backfill *backfill = build->spec->backfill;

    if (index_has_files(index) && worker->query->env->catalog)
        build->files = index_in_columns(worker->scope, catalog_storage(worker->query->env->catalog),
                                        build->spec->table, index);
    if (index_has_files(index) && index_is_inverted(index))
        TRY(inverted_sort_run(worker->query, build->spec, &build->inverted));
    else
        TRY(sort_table(build));
    TRY(next_entries(build));
    if (wants_load(build) && backfill)
        TRY(backfill_write(worker->ctx, backfill->txns, &build->rows.writer.txn, load_entries,
                           build));
    else if (wants_load(build))
        TRY(load_entries(build));
    while (build->written.count) {
        TRY(write_entries(build, &build->written));
        TRY(next_entries(build));
    }
    if (index_is_checked_later(index) && !backfill)
        TRY(scan_table(build, check_claims));
done:
    return st;
}

// --- later rounds of a backfill -----------------------------------------------------------------

static Status remove_changed(void *arg, const Batch *rows)
{
    Status st = OK;
    Build *build = arg;

    TRY(make_entries(build, rows));
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        if (build->rows.index.present[row])
            TRY(index_delete(&build->rows.writer, &build->rows.index,
                             byte_list_at(&build->rows.index.keys, row)));
    }
done:
    return st;
}

static Status add_changed(void *arg, const Batch *rows)
{
    Status st = OK;
    Build *build = arg;
    bool exists;
    Str key, value;

    TRY(make_entries(build, rows));
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        for (Str rest = byte_list_at(&build->rows.index.keys, row);
             build->rows.index.present[row] && rest.len;) {
            index_next_entry(build->spec->index, &rest, byte_list_at(&build->rows.keys, row), &key,
                             &value);
            TRY(index_put(&build->rows.writer, &build->rows.index, key, value, &exists));
            if (exists)
                TRY(fail_at(build, row, E_UNIQUE_VIOLATION, "could not create unique index",
                            "is duplicated"));
        }
    }
done:
    return st;
}

// --- checking -----------------------------------------------------------------------------------

/* Entries that the index should have, and for which rows of the scanned batch. */
typedef struct Expected {
    Str keys[BATCH_ROWS_MAX], values[BATCH_ROWS_MAX], stored[BATCH_ROWS_MAX];
    uint32_t rows[BATCH_ROWS_MAX];
    bool found[BATCH_ROWS_MAX];
    uint32_t count;
} Expected;

static Status check_expected(Build *build, Expected *expected)
{
    Status st = OK;
    Worker *worker = build->rows.writer.worker;

    TRY(ctx_check_cancel(worker->ctx));
    TRY(table_get_each(worker->ctx, worker->batch, worker->query->env->snapshot,
                       build->spec->index->relation_id, expected->keys, expected->count,
                       expected->stored, expected->found));
    for (uint32_t i = 0; i < expected->count; i++) {
        if (!expected->found[i])
            TRY(fail_at(build, expected->rows[i], E_INDEX_CORRUPTED, "a row has no entry in index",
                        "is missing"));
        if (!str_equal(expected->stored[i], expected->values[i]))
            TRY(fail_at(build, expected->rows[i], E_INDEX_CORRUPTED,
                        "an entry names the wrong row in index", "belongs to another row"));
    }
    expected->count = 0;
done:
    return st;
}

static Status check_batch(void *arg, const Batch *scanned)
{
    Status st = OK;
    Build *build = arg;
    Expected *expected = scope_new(build->rows.writer.worker->batch, Expected);

    TRY(make_entries(build, scanned));
    for (uint32_t row = 0; row < scanned->rows_count; row++) {
        for (Str rest = byte_list_at(&build->rows.index.keys, row);
             build->rows.index.present[row] && rest.len;) {
            uint32_t at = expected->count++;

            expected->rows[at] = row;
            index_next_entry(build->spec->index, &rest, byte_list_at(&build->rows.keys, row),
                             &expected->keys[at], &expected->values[at]);
            if (expected->count == BATCH_ROWS_MAX)
                TRY(check_expected(build, expected));
        }
    }
    TRY(check_expected(build, expected));
done:
    return st;
}

static Status sum_batch(void *arg, const Batch *scanned)
{
    Status st = OK;
    Build *build = arg;
    const IndexWriter *index = &build->rows.index;
    Str key, value;

    TRY(make_entries(build, scanned));
    for (uint32_t row = 0; row < scanned->rows_count; row++) {
        for (Str rest = byte_list_at(&index->keys, row); index->present[row] && rest.len;) {
            index_next_entry(index->index, &rest, byte_list_at(&build->rows.keys, row), &key,
                             &value);
            entry_sum_add(&build->expected, key, value);
        }
    }
done:
    return st;
}

static Status sum_stored(Build *build, EntrySum *out)
{
    Status st = OK;
    Worker *worker = build->rows.writer.worker;
    Scope *scope = scope_open(worker->scope, "stored entries");
    Str *keys = scope_new_array(scope, Str, 2 * (size_t)BATCH_ROWS_MAX);
    Str *values = keys + BATCH_ROWS_MAX;
    uint32_t count;
    RawScan *scan;

    TRY(table_raw_scan_open(worker->ctx, scope, worker->query->env->snapshot,
                            build->spec->index->relation_id, (KeyRange){0}, false, &scan));
    do {
        TRY(ctx_check_cancel(worker->ctx));
        TRY(table_raw_scan_next(worker->ctx, scan, keys, values, BATCH_ROWS_MAX, &count));
        for (uint32_t i = 0; i < count; i++)
            entry_sum_add(out, keys[i], values[i]);
    } while (count);
done:
    scope_close(scope);
    return st;
}

/* Looking up each entry would decode a page of a file for each. So checksums are compared, and the
   entries are looked up only to name a row that is wrong. */
static Status check_index(Build *build)
{
    Status st = OK;
    const Index *index = build->spec->index;
    EntrySum stored = {0}, leftovers = {0};

    TRY(scan_table(build, sum_batch));
    TRY(pending_sum_leftovers(&build->rows, &leftovers));
    TRY(sum_stored(build, &stored));
    uint64_t found = stored.count - leftovers.count;
    if (found == build->expected.count &&
        stored.checksum - leftovers.checksum == build->expected.checksum)
        return OK;
    TRY(scan_table(build, check_batch));
    if (found != build->expected.count) /* each row has its entry: what is more belongs to none */
        FAIL(build->rows.writer.worker->ctx, E_INDEX_CORRUPTED,
             "index \"%.*s\" has %llu entries, its table has rows for %llu",
             (int)index->object.name.len, index->object.name.ptr, (unsigned long long)found,
             (unsigned long long)build->expected.count);
done:
    return st;
}

/* A predicate without columns is evaluated even if there are no rows, as in PostgreSQL. */
static Status evaluate_constant_predicate(Build *build)
{
    const Vector *value;

    if (build->spec->predicate == NULL || !expr_is_constant(build->spec->predicate))
        return OK;
    return eval_run(build->rows.writer.worker, build->rows.index.predicate,
                    &(Batch){.rows_count = 1}, &value);
}

Status index_build(Ctx *ctx, Scope *scope, const ExecEnv *env, const IndexBuild *spec)
{
    Status st = OK;
    Scope *own = scope_open(scope, "index build");
    Query *query = query_new(ctx, own, env, NULL, NULL);
    Build *build = scope_new(own, Build);

    build->spec = spec;
    TRY(index_rows_init(query->caller, spec, &build->rows));
    TRY(evaluate_constant_predicate(build));
    if (spec->cleaning) {
        TRY(pending_clean(&build->rows, spec->cleaning));
    } else if (spec->check_only) {
        TRY(check_index(build));
    } else if (spec->backfill && spec->backfill->since) {
        TRY(backfill_round(spec->backfill, &build->rows.writer, &build->rows.scan, remove_changed,
                           add_changed, build));
    } else {
        TRY(build_whole(build));
    }
done:
    scope_close(own);
    return st;
}
