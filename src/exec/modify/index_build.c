// SPDX-License-Identifier: Apache-2.0
//
// Filling a new index from the rows of its table: its entries are sorted and then written, which
// touches each piece of memory once. A unique index finds a duplicate when it meets its neighbour;
// the table is read again for the message. Or checking that an old one has an entry for each row
// and no other. One thread, under a table lock that keeps writers out or as a round of a backfill.
#include "catalog/acl.h"
#include "exec/index/exclusion.h"
#include "exec/insert.h"
#include "exec/modify/backfill.h"
#include "exec/modify/row_writer.h"
#include "exec/sorter.h"
#include "storage/table/table_each.h"
#include "storage/write/pressure.h"
#include "txn/quota.h"
#include "txn/remote.h"

typedef struct Build {
    const IndexBuild *spec;
    RowWriter writer;
    IndexWriter index;
    uint32_t columns_count;
    uint32_t *columns; /* that the entries need */
    Vector *row;       /* all columns of the table, the others unset */
    ByteList row_keys;
    Sorter *sorter; /* of entries: key and value */
    StrView *keys, *values;
    Str duplicate;          /* the row of a second entry with one key */
    uint64_t entries_count; /* of those that were looked for */
} Build;

enum { ENTRY_KEY, ENTRY_VALUE, ENTRY_COLUMNS };

/* The columns to be read: the indexed ones, or all if there are expressions over them. */
static void choose_columns(Build *build, Scope *scope)
{
    const Table *table = build->spec->table;
    bool all = build->index.predicate != NULL;

    build->columns = scope_new_array(scope, uint32_t, table->columns_count + 1);
    for (uint32_t i = 0; i < build->spec->index->columns_count; i++)
        all |= build->index.column_at[i] == UINT32_MAX;
    for (uint32_t i = 0; i < table->columns_count; i++) {
        bool used = all;
        for (uint32_t k = 0; k < build->spec->index->columns_count; k++)
            used |= build->index.column_at[k] == i;
        if (used)
            build->columns[build->columns_count++] = i;
    }
}

/* "… index "name"", with the row's key as detail. */
static Status fail_at(Build *build, uint32_t row, Status status, const char *what,
                      const char *detail)
{
    RowWriter *writer = &build->writer;
    const Index *index = build->spec->index;
    const char *name = str_to_c(writer->worker->batch, index->object.name);
    StrBuf text;

    Status st = error_raise(writer->worker->ctx, status, "%s \"%s\"", what, name);
    strbuf_init(&text);
    index_key_text(writer, index, build->index.values, row, &text);
    if (acl_session_may_read(writer->worker->query->env->catalog, &writer->table->object))
        error_detail(writer->worker->ctx, "Key %s %s.", strbuf_c(&text), detail);
    row_writer_error_object(writer, NULL, name);
    strbuf_free(&text);
    return st;
}

/* The entries of a scanned batch. */
static Status make_entries(Build *build, const Batch *scanned)
{
    Status st = OK;
    RowWriter *writer = &build->writer;
    const Vector *keys = &scanned->columns[build->columns_count];
    Batch rows = {scanned->rows_count, build->spec->table->columns_count, build->row};

    for (uint32_t i = 0; i < build->columns_count; i++)
        build->row[build->columns[i]] = scanned->columns[i];
    byte_list_clear(&build->row_keys, writer->worker->scope, rows.rows_count);
    for (uint32_t row = 0; row < rows.rows_count; row++) {
        strbuf_append_str(&build->row_keys.bytes, strview_str(&vector_at(keys, StrView, row)));
        build->row_keys.ends[row] = build->row_keys.bytes.len;
    }
    TRY(index_entries(writer, &build->index, &rows, &build->row_keys));
done:
    return st;
}

static Status sort_entries(Build *build, uint32_t count)
{
    Status st = OK;
    Worker *worker = build->writer.worker;
    Vector columns[ENTRY_COLUMNS];
    const Vector *sorted_by[] = {&columns[ENTRY_KEY]};
    Batch entries = {count, ENTRY_COLUMNS, columns};

    for (uint32_t i = 0; i < ENTRY_COLUMNS; i++)
        columns[i] = (Vector){.type = sql_type(OID_BYTEA),
                              .phys = PHYS_STRING,
                              .values = i == ENTRY_KEY ? build->keys : build->values};
    TRY(sorter_add(worker->ctx, build->sorter, &entries, sorted_by));
    if (spill_is_possible(worker->query) &&
        sorter_bytes(build->sorter) > spill_threshold(worker->query))
        TRY(sorter_spill(worker, build->sorter));
done:
    return st;
}

static Status sort_batch(Build *build, const Batch *scanned)
{
    Status st = OK;
    const Worker *worker = build->writer.worker;
    uint32_t count = 0;
    Str key, value;

    TRY(make_entries(build, scanned));
    for (uint32_t row = 0; row < scanned->rows_count; row++) {
        for (Str rest = byte_list_at(&build->index.keys, row);
             build->index.present[row] && rest.len; count %= BATCH_ROWS_MAX) {
            index_next_entry(build->spec->index, &rest, byte_list_at(&build->row_keys, row), &key,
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
static Status check_claims(Build *build, const Batch *scanned)
{
    Status st = OK;
    Worker *worker = build->writer.worker;

    TRY(make_entries(build, scanned));
    strbuf_clear(&build->index.claims);
    for (uint32_t row = 0; row < scanned->rows_count; row++) {
        if (build->index.present[row])
            TRY(exclusion_note(&build->writer, &build->index, byte_list_at(&build->row_keys, row),
                               row));
    }
    TRY(exclusion_check(worker->ctx, worker->scope, worker->query->env, build->spec->index,
                        strbuf_str(&build->index.claims), true));
done:
    return st;
}

// --- writing ------------------------------------------------------------------------------------

typedef Status (*BuildBatch)(Build *build, const Batch *scanned);

static ScanSpec scan_spec(const Build *build)
{
    return (ScanSpec){.relation = &build->spec->table->relation,
                      .columns = build->columns,
                      .columns_count = build->columns_count,
                      .with_key = true};
}

static Status scan_table(Build *build, BuildBatch each)
{
    Status st = OK;
    Worker *worker = build->writer.worker;
    Scope *scope = scope_open(worker->scope, "index scan");
    ScanSpec spec = scan_spec(build);
    TableScan *scan;
    Batch batch;

    TRY(table_scan_open(worker->ctx, scope, worker->query->env->snapshot, &spec, &scan));
    for (;;) {
        TRY(ctx_check_cancel(worker->ctx));
        TRY(table_scan_next(worker->ctx, scan, &batch));
        if (batch.rows_count == 0)
            break;
        TRY(each(build, &batch));
        scope_reset(worker->batch);
    }
done:
    scope_close(scope);
    return st;
}

/* Raises the error if the duplicate's row is in the batch. */
static Status blame_batch(Build *build, const Batch *scanned)
{
    Status st = OK;

    TRY(make_entries(build, scanned));
    for (uint32_t row = 0; row < scanned->rows_count; row++) {
        if (str_equal(byte_list_at(&build->row_keys, row), build->duplicate))
            TRY(fail_at(build, row, E_UNIQUE_VIOLATION, "could not create unique index",
                        "is duplicated"));
    }
done:
    return st;
}

typedef struct Entries {
    Build *build;
    const Tuple *tuples;
    uint64_t count;
} Entries;

static Status put_entries(void *arg)
{
    const Entries *entries = arg;
    Build *build = entries->build;
    const Tuple *tuples = entries->tuples;
    uint64_t count = entries->count;
    Status st = OK;
    const TupleField *fields = build->sorter->layout.fields;
    bool exists;

    TRY(ctx_check_cancel(build->writer.worker->ctx));
    for (uint64_t i = 0; i < count; i++) {
        const StrView *key = (const StrView *)(tuples[i] + fields[ENTRY_KEY].offset);
        const StrView *value = (const StrView *)(tuples[i] + fields[ENTRY_VALUE].offset);
        TRY(index_put(&build->writer, &build->index, strview_str(key), strview_str(value),
                      &exists));
        if (!exists)
            continue;
        build->duplicate = strview_str(value);
        TRY(scan_table(build, blame_batch));
        ASSERT(false && "the duplicate's row is there");
    }
done:
    return st;
}

static Status put_batched(void *arg)
{
    const Build *build = ((Entries *)arg)->build;

    if (txn_wants_batch(build->writer.txn, build->spec->index->relation_id))
        return txn_run_batched(build->writer.worker->ctx, build->writer.txn, put_entries, arg);
    return put_entries(arg);
}

static Status write_entries(Build *build, const Tuple *tuples, uint64_t count)
{
    Entries entries = {build, tuples, count};

    if (build->spec->backfill == NULL)
        return put_batched(&entries);
    Worker *worker = build->writer.worker;
    Status st = storage_yield_to_flush(worker->ctx, worker->query->env->snapshot->view);
    uint32_t most = backfill_commit_rows(build->spec->index->relation_id);

    for (uint64_t first = 0; st == OK && first < count; first += most) {
        entries = (Entries){build, tuples + first, MIN(most, count - first)};
        st = backfill_write(worker->ctx, build->spec->backfill->txns, &build->writer.txn,
                            put_batched, &entries);
    }
    return st;
}

static Status write_sorted(Build *build)
{
    Status st = OK;
    Worker *worker = build->writer.worker;
    Sorter *sorter = build->sorter;
    Tuple tuples[BATCH_ROWS_MAX];
    uint32_t count = 0;
    RunMerge *merge;

    if (sorter->runs.count == 0) {
        TRY(sorter_sort(worker->ctx, sorter));
        for (uint64_t i = 0; i < sorter->count; i++) {
            tuples[count++] = sorter->entries[i].tuple;
            if (count < BATCH_ROWS_MAX && i + 1 < sorter->count)
                continue;
            TRY(write_entries(build, tuples, count));
            count = 0;
        }
        goto done;
    }
    TRY(sorter_spill(worker, sorter));
    TRY(run_merge_open(worker->ctx, worker->scope, &sorter->layout, sorter->runs.data,
                       sorter->runs.count, &merge));
    do {
        TRY(run_merge_next(worker->ctx, merge, tuples, BATCH_ROWS_MAX, &count));
        TRY(write_entries(build, tuples, count));
    } while (count);
done:
    return st;
}

static Status remove_changed(void *arg, const Batch *rows)
{
    Status st = OK;
    Build *build = arg;

    TRY(make_entries(build, rows));
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        if (build->index.present[row])
            TRY(index_delete(&build->writer, &build->index, byte_list_at(&build->index.keys, row)));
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
        for (Str rest = byte_list_at(&build->index.keys, row);
             build->index.present[row] && rest.len;) {
            index_next_entry(build->spec->index, &rest, byte_list_at(&build->row_keys, row), &key,
                             &value);
            TRY(index_put(&build->writer, &build->index, key, value, &exists));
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
    Worker *worker = build->writer.worker;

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
    build->entries_count += expected->count;
    expected->count = 0;
done:
    return st;
}

static Status check_batch(Build *build, const Batch *scanned)
{
    Status st = OK;
    Expected *expected = scope_new(build->writer.worker->batch, Expected);

    TRY(make_entries(build, scanned));
    for (uint32_t row = 0; row < scanned->rows_count; row++) {
        for (Str rest = byte_list_at(&build->index.keys, row);
             build->index.present[row] && rest.len;) {
            uint32_t at = expected->count++;

            expected->rows[at] = row;
            index_next_entry(build->spec->index, &rest, byte_list_at(&build->row_keys, row),
                             &expected->keys[at], &expected->values[at]);
            if (expected->count == BATCH_ROWS_MAX)
                TRY(check_expected(build, expected));
        }
    }
    TRY(check_expected(build, expected));
done:
    return st;
}

/* Each row has its entry: what is more belongs to none. */
static Status count_entries(Build *build, Scope *scope)
{
    Status st = OK;
    Ctx *ctx = build->writer.worker->ctx;
    const Index *index = build->spec->index;
    Str *keys = scope_new_array(scope, Str, 2 * (size_t)BATCH_ROWS_MAX);
    uint64_t found = 0;
    uint32_t count;
    RawScan *scan;

    TRY(table_raw_scan_open(ctx, scope, build->writer.worker->query->env->snapshot,
                            index->relation_id, (KeyRange){0}, false, &scan));
    do {
        TRY(table_raw_scan_next(ctx, scan, keys, keys + BATCH_ROWS_MAX, BATCH_ROWS_MAX, &count));
        found += count;
    } while (count);
    if (found != build->entries_count)
        FAIL(ctx, E_INDEX_CORRUPTED, "index \"%.*s\" has %llu entries, its table has rows for %llu",
             (int)index->object.name.len, index->object.name.ptr, (unsigned long long)found,
             (unsigned long long)build->entries_count);
done:
    return st;
}

/* A predicate without columns is evaluated even if there are no rows, as in PostgreSQL. */
static Status evaluate_constant_predicate(Build *build)
{
    const Vector *value;

    if (build->spec->predicate == NULL || !expr_is_constant(build->spec->predicate))
        return OK;
    return eval_run(build->writer.worker, build->index.predicate, &(Batch){.rows_count = 1},
                    &value);
}

Status index_build(Ctx *ctx, Scope *scope, const ExecEnv *env, const IndexBuild *spec)
{
    Status st = OK;
    Scope *own = scope_open(scope, "index build");
    Query *query = query_new(ctx, own, env, NULL, NULL);
    Build *build = scope_new(own, Build);
    IndexExprs source = {.index = spec->index, .exprs = spec->exprs, .predicate = spec->predicate};
    static const KeyColumn by_key = {.type = {.oid = OID_BYTEA, .typmod = -1}};
    SqlType types[ENTRY_COLUMNS] = {sql_type(OID_BYTEA), sql_type(OID_BYTEA)};
    SorterSpec sorted = {
        .types = types, .columns_count = ENTRY_COLUMNS, .keys = &by_key, .keys_count = 1};

    build->spec = spec;
    build->writer = (RowWriter){.worker = query->caller, .table = spec->table, .txn = env->txn};
    TRY(index_writer_init(&build->writer, &source, &build->index));
    TRY(evaluate_constant_predicate(build));
    choose_columns(build, own);
    build->row = scope_new_array(own, Vector, spec->table->columns_count + 1);
    build->keys = scope_new_array(own, StrView, BATCH_ROWS_MAX);
    build->values = scope_new_array(own, StrView, BATCH_ROWS_MAX);
    build->sorter = sorter_new(own, &sorted);
    strbuf_init_in(&build->row_keys.bytes, own);
    if (spec->check_only) {
        TRY(scan_table(build, check_batch));
        TRY(count_entries(build, own));
    } else if (spec->backfill && spec->backfill->since) {
        ScanSpec scan = scan_spec(build);

        TRY(backfill_round(spec->backfill, &build->writer, &scan, remove_changed, add_changed,
                           build));
    } else {
        TRY(scan_table(build, sort_batch));
        TRY(write_sorted(build));
        if (index_is_checked_later(spec->index) && !spec->backfill)
            TRY(scan_table(build, check_claims));
    }
done:
    scope_close(own);
    return st;
}
