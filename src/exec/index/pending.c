// SPDX-License-Identifier: Apache-2.0
//
// A record's key is a reserved term, the row's key, and a hash of the record: a key that is deleted
// several times has a record for each set of values. A deletion's record is a row value
// (types/record.h) with a field for each index column. An update's is TERMS_MARK and a packed list
// of entries' keys without the row's key. An entry is stale if a record has it and the row that has
// the key now does not. See pending.h.
#include "exec/index/pending.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/sort.h"
#include "catalog/table_layout.h"
#include "exec/fast_paths.h"
#include "exec/index/inverted.h"
#include "exec/scan.h"
#include "storage/format.h"
#include "storage/table/table_each.h"
#include "storage/write/pressure.h"
#include "txn/row_ids.h"
#include "txn/rows/row_lock.h"
#include "types/cast.h"
#include "types/record.h"

/* In place of an index column's number. */
#define PENDING_MARK      STR("\xfe")
/* No row value starts with these bytes. */
#define TERMS_MARK        STR("\xff\xff\xff\xff")
/* Deleting fewer entries costs too little more than a record. */
#define TERMS_MIN         8u
#define HASH_BYTES        sizeof(uint64_t)
/* A row with larger values or a longer key loses its entries at once. */
#define VALUES_BYTES_MAX  ((size_t)1 << 20)
#define ROW_KEY_BYTES_MAX ((size_t)4 << 10)
/* Of one transaction, whose locks hold up writers of the same keys. */
#define STEP_RECORDS      128u
#define STEP_BYTES        ((size_t)64 << 10)

bool index_may_defer(const Index *index)
{
    if (!index_is_inverted(index) || !index_has_files(index))
        return false;
    for (uint32_t i = 0; i < index->columns_count; i++) {
        const TermOps *terms = index_opclass(index, i)->terms;

        /* These give a value one term, whose deletion costs no more than a record. */
        if (terms != &scalar_terms && terms != &point_terms && terms != &interval_terms)
            return true;
    }
    return false;
}

bool table_may_defer(const Table *table)
{
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (index_may_defer(table->indexes[i]))
            return true;
    }
    return false;
}

/* The low bound is the prefix of all records. */
static KeyRange records_range(Scope *scope)
{
    return inverted_key_range(scope, PENDING_MARK, &(TermSearch){.low = STR(""), .high = STR("")});
}

static Status find_row_key(Ctx *ctx, const KeyRange *records, Str key, Str *out)
{
    if (key.len <= records->low.len + HASH_BYTES)
        return error_raise(ctx, E_INDEX_CORRUPTED, "an index has a malformed pending deletion");
    *out = str_make(key.ptr + records->low.len, key.len - records->low.len - HASH_BYTES);
    return OK;
}

/* The greatest key of a record, in `scope`; empty if there is none. */
static Status find_last_record(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const Index *index,
                               Str *out)
{
    Status st = OK;
    Scope *own = scope_open(scope, "last record");
    uint32_t count;
    RawScan *scan;
    Str key, value;

    TRY(table_raw_scan_open(ctx, own, snapshot, index->relation_id, records_range(own), true,
                            &scan));
    TRY(table_raw_scan_next(ctx, scan, &key, &value, 1, &count));
    *out = count ? str_copy(scope, key) : STR("");
done:
    scope_close(own);
    return st;
}

Status pending_exists(Ctx *ctx, const Snapshot *snapshot, const Index *index, bool *out)
{
    Scope *scope = scope_open(NULL, "pending");
    Str last = {0};
    Status st = index_may_defer(index) ? find_last_record(ctx, scope, snapshot, index, &last) : OK;

    *out = last.len > 0;
    scope_close(scope);
    return st;
}

// --- deleting -----------------------------------------------------------------------------------

/* No job can reach a temporary table, and shards have no lock that excludes inserts. */
bool pending_is_wanted(const RowWriter *writer, const Index *index)
{
    const Query *query = writer->worker->query;

    return index_may_defer(index) && !relation_is_sharded(index->relation_id) &&
           query_has_fast_paths(query) &&
           !catalog_is_temp(query->env->catalog, &writer->table->object) &&
           storage_has_current_format(catalog_storage(query->env->catalog));
}

static Status delete_at_once(RowWriter *writer, IndexWriter *index, uint32_t row)
{
    Status st = OK;

    strbuf_clear(&index->keys.bytes);
    TRY(inverted_append_entries(writer, index, byte_list_at(&writer->keys, row), row));
    TRY(index_delete(writer, index, strbuf_str(&index->keys.bytes)));
done:
    return st;
}

/* Replaces the contents of `key`. */
static Status put_record(RowWriter *writer, const Index *index, StrBuf *key, Str row_key, Str value)
{
    strbuf_clear(key);
    inverted_append_term(key, PENDING_MARK, STR(""));
    strbuf_append_str(key, row_key);
    bytes_put_u64(key, hash_xxh64(value.ptr, value.len));
    return txn_put_unlocked(writer->worker->ctx, writer->txn, index->relation_id, strbuf_str(key),
                            value);
}

/* INDEX-2: the counter of row ids is recovered while the committed rows still include those that
 * get records. */
static Status recover_row_ids(RowWriter *writer)
{
    uint64_t next_id;

    if (writer->table->key_columns_count)
        return OK;
    return txn_take_row_ids(writer->worker->ctx, writer->txn, writer->table->relation_id, 0,
                            &next_id);
}

/* `fields` has room for the index's columns. */
static Status add_record(RowWriter *writer, IndexWriter *index, Datum *fields, uint32_t row)
{
    Status st = OK;
    Worker *worker = writer->worker;
    Str row_key = byte_list_at(&writer->keys, row);
    uint32_t count = index->index->columns_count, nulls = 0;
    size_t bytes = 0;
    StrView record;

    for (uint32_t i = 0; i < count; i++) {
        fields[i] = datum_from_vector(index->values[i], row);
        nulls += fields[i].is_null;
        bytes += datum_payload(&fields[i]) ? datum_payload(&fields[i])->len : 0;
    }
    if (nulls == count)
        return OK;
    if (bytes > VALUES_BYTES_MAX || row_key.len > ROW_KEY_BYTES_MAX)
        return delete_at_once(writer, index, row);
    TRY(record_make(worker->ctx, worker->batch, fields, count, (Str){0}, &record));
    TRY(put_record(writer, index->index, &index->keys.bytes, row_key, strview_str(&record)));
done:
    return st;
}

Status pending_add(RowWriter *writer, IndexWriter *index, const Batch *rows)
{
    Status st = OK;
    Worker *worker = writer->worker;
    Datum *fields = scope_new_array(worker->batch, Datum, index->index->columns_count);

    if (rows->rows_count)
        TRY(recover_row_ids(writer));
    TRY(index_evaluate(writer, index, rows));
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        if (index->present[row])
            TRY(add_record(writer, index, fields, row));
    }
done:
    return st;
}

static bool has_many(Str list)
{
    uint32_t count = 0;

    for (; list.len && count < TERMS_MIN; count++)
        packed_next(&list);
    return count == TERMS_MIN;
}

/* The writers of index builds have no plan, and leave no records. An optimistic commit that met the
 * lock of a cleaner would fail, so such transactions leave none either. */
Status pending_add_entries(RowWriter *writer, const Index *index, Str keys, Str row_key,
                           bool *is_deferred)
{
    Status st = OK;
    StrBuf key = {0}, record = {0};

    *is_deferred = writer->plan && !txn_locks_late(writer->txn) && keys.len <= VALUES_BYTES_MAX &&
                   row_key.len <= ROW_KEY_BYTES_MAX && has_many(keys) &&
                   pending_is_wanted(writer, index);
    if (!*is_deferred)
        return OK;
    strbuf_append_str(&record, TERMS_MARK);
    while (keys.len) {
        Str entry = packed_next(&keys);

        packed_append(&record, str_make(entry.ptr, entry.len - row_key.len));
    }
    TRY(recover_row_ids(writer));
    TRY(put_record(writer, index, &key, row_key, strbuf_str(&record)));
done:
    strbuf_free(&key);
    strbuf_free(&record);
    return st;
}

static Status keep_row_ids(RowWriter *writer, const Index *index)
{
    Status st = OK;
    Worker *worker = writer->worker;
    KeyRange records = records_range(worker->batch);
    Snapshot newest;
    Str last, row_key = {0};

    txn_newest_open(writer->txn, &newest);
    newest.observer = NULL;
    TRY(find_last_record(worker->ctx, worker->batch, &newest, index, &last));
    if (last.len)
        TRY(find_row_key(worker->ctx, &records, last, &row_key));
    row_ids_keep_for_index(txn_row_ids(writer->txn), writer->table->relation_id, index->relation_id,
                           row_key);
done:
    txn_newest_close(&newest);
    return st;
}

Status pending_keep_row_ids(RowWriter *writer)
{
    Status st = OK;

    for (uint32_t i = 0; i < writer->indexes_count; i++) {
        const Index *index = writer->indexes[i].index;

        if (writer->indexes[i].terms && index_may_defer(index) &&
            !row_ids_know_index(txn_row_ids(writer->txn), index->relation_id))
            TRY(keep_row_ids(writer, index)); /* INDEX-2 */
    }
done:
    return st;
}

// --- stale entries ------------------------------------------------------------------------------

typedef struct Record {
    Str key, row_key, values;
} Record;

/* Some neighbouring records. Their memory is the worker's batch scope. */
typedef struct Records {
    IndexRows *rows;
    const Snapshot *snapshot;
    ARRAY(Record) all;
    ARRAY(Str) stale; /* the keys of their stale entries, ascending */
} Records;

typedef struct Candidate {
    Str key;
    bool is_live;
} Candidate;

typedef ARRAY(Candidate) CandidateList;

static Status copy_data(Worker *worker, Str bytes, Str *out)
{
    void *copy;
    Status st = scope_alloc_data(worker->ctx, worker->batch, bytes.len + 1, &copy);

    if (st == OK)
        *out = str_make(memcpy(copy, bytes.ptr, bytes.len), bytes.len);
    return st;
}

/* Reads a step's records from the start of `rest`, which it advances, in `scope`. With
   `takes_whole_rows`, a row key's records stay together. */
static Status read_records(Records *self, Scope *scope, KeyRange *rest, bool takes_whole_rows)
{
    Status st = OK;
    Worker *worker = self->rows->writer.worker;
    Scope *reading = scope_open(worker->batch, "records");
    KeyRange all = records_range(reading);
    size_t bytes = 0;
    uint32_t count;
    RawScan *scan;
    Record record;

    TRY(table_raw_scan_open(worker->ctx, reading, self->snapshot,
                            self->rows->index.index->relation_id, *rest, false, &scan));
    for (;;) {
        TRY(table_raw_scan_next(worker->ctx, scan, &record.key, &record.values, 1, &count));
        if (count == 0)
            break;
        TRY(copy_data(worker, record.key, &record.key));
        TRY(find_row_key(worker->ctx, &all, record.key, &record.row_key));
        if ((self->all.count >= STEP_RECORDS || bytes >= STEP_BYTES) &&
            !(takes_whole_rows && str_equal(record.row_key, array_last(&self->all).row_key)))
            break;
        TRY(copy_data(worker, record.values, &record.values));
        array_push(worker->batch, &self->all, record);
        bytes += record.values.len;
    }
    scope_reset(scope);
    rest->low = count ? str_copy(scope, record.key) : rest->high;
done:
    scope_close(reading);
    return st;
}

static bool is_empty(const KeyRange *range)
{
    return str_compare(range->low, range->high) >= 0;
}

static Status add_candidates(Worker *worker, Str entries, bool is_live, CandidateList *out)
{
    Status st = copy_data(worker, entries, &entries);

    while (st == OK && entries.len) {
        array_push(worker->batch, out, ((Candidate){packed_next(&entries), is_live}));
        packed_next(&entries);
    }
    return st;
}

/* The entries of the rows that have the records' keys now. */
static Status add_live_entries(Records *self, CandidateList *out)
{
    Status st = OK;
    IndexRows *rows = self->rows;
    Worker *worker = rows->writer.worker;
    const ScanSpec *scan = &rows->scan;
    Str *keys = scope_new_array(worker->batch, Str, self->all.count);
    uint32_t count = 0;
    Batch live;

    for (uint32_t i = 0; i < self->all.count; i++) {
        if (count == 0 || !str_equal(keys[count - 1], self->all.data[i].row_key))
            keys[count++] = self->all.data[i].row_key;
    }
    bool *found = scope_new_array(worker->batch, bool, count);
    RowCodec *codec =
        row_codec_new(worker->batch, scan->relation, scan->columns, scan->columns_count);
    TRY(table_get_many(worker->ctx, worker->batch, self->snapshot, scan->relation, codec, keys,
                       count, found, &live));
    if (live.rows_count == 0)
        goto done;
    scan_add_key_column(worker->batch, keys, found, count, &live);
    live = index_rows_take(rows, &live);
    TRY(index_entries(&rows->writer, &rows->index, &live, &rows->keys));
    TRY(add_candidates(worker, strbuf_str(&rows->index.keys.bytes), true, out));
done:
    return st;
}

static Status add_term_entries(Worker *worker, const Record *record, CandidateList *out)
{
    Status st = OK;
    ByteReader terms = {.rest = record->values};
    void *key;

    bytes_take(&terms, TERMS_MARK.len);
    while (terms.rest.len) {
        Str term = bytes_take_str(&terms);

        if (terms.bad)
            FAIL(worker->ctx, E_INDEX_CORRUPTED, "an index has a malformed pending deletion");
        TRY(scope_alloc_data(worker->ctx, worker->batch, term.len + record->row_key.len, &key));
        memcpy(key, term.ptr, term.len);
        memcpy((char *)key + term.len, record->row_key.ptr, record->row_key.len);
        array_push(worker->batch, out, ((Candidate){{key, term.len + record->row_key.len}, false}));
    }
done:
    return st;
}

static Status add_value_entries(IndexRows *rows, const Record *record, CandidateList *out)
{
    Status st = OK;
    Worker *worker = rows->writer.worker;
    IndexWriter *index = &rows->index;
    FuncCall call =
        inverted_call(worker->ctx, scope_open(worker->scope, "terms"), worker->query->env);
    uint32_t count;
    Datum *fields = record_fields(call.scope, record->values, &count);

    if (count != index->index->columns_count)
        FAIL(worker->ctx, E_INDEX_CORRUPTED, "an index has a malformed pending deletion");
    strbuf_clear(&index->keys.bytes);
    for (uint32_t i = 0; i < count; i++) {
        Datum value = fields[i];

        if (value.type.oid == OID_NUMERIC && !value.is_null) /* a record does not hold it scaled */
            TRY(cast_datum(call.ctx, call.scope, &fields[i], index->index->columns[i].key.type,
                           false, NULL, &value));
        TRY(inverted_append_value(&call, index, i, &value, record->row_key));
    }
    TRY(add_candidates(worker, strbuf_str(&index->keys.bytes), false, out));
done:
    scope_close(call.scope);
    return st;
}

/* Of equal keys, a live one comes first. */
static int compare_candidates(const void *a, const void *b)
{
    const Candidate *left = a, *right = b;
    int order = str_compare(left->key, right->key);

    return order ? order : right->is_live - left->is_live;
}

static Status find_stale_entries(Records *self)
{
    Status st = OK;
    Worker *worker = self->rows->writer.worker;
    CandidateList all = {0};

    if (self->all.count == 0)
        return OK;
    TRY(add_live_entries(self, &all));
    for (uint32_t i = 0; i < self->all.count; i++) {
        TRY(ctx_check_cancel(worker->ctx));
        const Record *record = &self->all.data[i];
        if (str_equal(str_make(record->values.ptr, MIN(record->values.len, TERMS_MARK.len)),
                      TERMS_MARK))
            TRY(add_term_entries(worker, record, &all));
        else
            TRY(add_value_entries(self->rows, record, &all));
    }
    TRY(sort_array(worker->ctx, all.data, all.count, sizeof *all.data, compare_candidates));
    for (uint32_t i = 0; i < all.count; i++) {
        if (!all.data[i].is_live && (i == 0 || !str_equal(all.data[i].key, all.data[i - 1].key)))
            array_push(worker->batch, &self->stale, all.data[i].key);
    }
done:
    return st;
}

// --- cleaning -----------------------------------------------------------------------------------

typedef struct Cleaner {
    IndexRows *rows;
    PendingCleaning *request;
    KeyRange rest;
    Scope *position; /* has rest.low */
} Cleaner;

/* INDEX-1: keeps the records whose rows stay as the snapshot shows them until the commit. */
static Status lock_rows(Cleaner *self, Records *records)
{
    Status st = OK;
    const RowWriter *writer = &self->rows->writer;
    uint32_t kept = 0;
    bool is_locked = false;
    Str locked = {0};

    if (relation_is_sharded(writer->table->relation_id))
        return OK;
    for (uint32_t i = 0; i < records->all.count; i++) {
        KeyPlace at = {writer->table->relation_id, records->all.data[i].row_key};

        if (!str_equal(at.key, locked))
            TRY(txn_try_freeze_key(writer->worker->ctx, writer->txn, &at, &is_locked));
        locked = at.key;
        if (is_locked)
            records->all.data[kept++] = records->all.data[i];
    }
    self->request->skipped_count += records->all.count - kept;
    records->all.count = kept;
done:
    return st;
}

static Status clean_step(Cleaner *self, Txn *txn, const Snapshot *snapshot)
{
    Status st = OK;
    Ctx *ctx = self->rows->writer.worker->ctx;
    RelationId relation = self->rows->index.index->relation_id;
    Records records = {.rows = self->rows, .snapshot = snapshot};

    TRY(read_records(&records, self->position, &self->rest, false));
    TRY(lock_rows(self, &records));
    TRY(find_stale_entries(&records));
    for (uint32_t i = 0; i < records.stale.count; i++)
        TRY(txn_delete_unlocked(ctx, txn, relation, records.stale.data[i]));
    for (uint32_t i = 0; i < records.all.count; i++)
        TRY(txn_delete_unlocked(ctx, txn, relation, records.all.data[i].key));
    self->request->cleaned_count += records.all.count;
done:
    return st;
}

static Status commit_step(Cleaner *self, Timestamp *commit_ts)
{
    Status st = OK;
    RowWriter *writer = &self->rows->writer;
    Ctx *ctx = writer->worker->ctx;
    Txn *outer = writer->txn, *txn;
    const Snapshot *snapshot;

    TRY(txn_begin(ctx, self->request->txns, &(TxnOptions){0}, &txn));
    writer->txn = txn;
    st = txn_statement_begin(ctx, txn, false, &snapshot);
    if (st == OK)
        st = storage_yield_to_flush(ctx, snapshot->view);
    if (st == OK)
        st = clean_step(self, txn, snapshot);
    scope_reset(writer->worker->batch); /* its reads end before their snapshot */
    writer->txn = outer;
    if (st == OK) {
        txn_statement_end(txn);
        st = txn_commit(ctx, txn, commit_ts);
    } else {
        txn_abort(txn);
    }
done:
    return st;
}

Status pending_clean(IndexRows *rows, PendingCleaning *cleaning)
{
    Status st = OK;
    Worker *worker = rows->writer.worker;
    const ExecEnv *env = worker->query->env;
    Cleaner self = {rows, cleaning, records_range(worker->scope),
                    scope_open(worker->scope, "cleaner")};
    Timestamp durable_ts = 0;
    Str last;

    TRY(find_last_record(worker->ctx, worker->scope, env->snapshot, rows->index.index, &last));
    if (last.len == 0)
        goto done;
    self.rest.high = str_make(last.ptr, last.len + 1); /* with the copy's terminator */
    while (!is_empty(&self.rest) && cleaning->cleaned_count < cleaning->records_max) {
        Timestamp ts = 0;

        TRY(ctx_check_cancel(worker->ctx));
        TRY(commit_step(&self, &ts));
        durable_ts = MAX(durable_ts, ts);
    }
    TRY(storage_wait_durable(worker->ctx, catalog_storage(env->catalog), durable_ts));
done:
    return st;
}

// --- checking -----------------------------------------------------------------------------------

/* A stale entry may be gone: small updates remove entries at once, and so does cleaning another
 * record. */
static Status sum_stored(const Records *records, EntrySum *sum)
{
    Status st = OK;
    Worker *worker = records->rows->writer.worker;
    Str *values = scope_new_array(worker->batch, Str, BATCH_ROWS_MAX);
    bool found[BATCH_ROWS_MAX];

    for (uint32_t first = 0; first < records->stale.count; first += BATCH_ROWS_MAX) {
        uint32_t count = MIN(records->stale.count - first, (uint32_t)BATCH_ROWS_MAX);

        TRY(ctx_check_cancel(worker->ctx));
        TRY(table_get_each(worker->ctx, worker->batch, records->snapshot,
                           records->rows->index.index->relation_id, records->stale.data + first,
                           count, values, found));
        for (uint32_t i = 0; i < count; i++) {
            if (found[i])
                entry_sum_add(sum, records->stale.data[first + i], values[i]);
        }
    }
done:
    return st;
}

Status pending_sum_leftovers(IndexRows *rows, EntrySum *sum)
{
    Status st = OK;
    Worker *worker = rows->writer.worker;
    Scope *position = scope_open(worker->scope, "leftovers");
    KeyRange rest = records_range(worker->scope);

    while (index_may_defer(rows->index.index) && !is_empty(&rest)) {
        Records records = {.rows = rows, .snapshot = worker->query->env->snapshot};

        TRY(read_records(&records, position, &rest, true));
        TRY(find_stale_entries(&records));
        TRY(sum_stored(&records, sum));
        for (uint32_t i = 0; i < records.all.count; i++)
            entry_sum_add(sum, records.all.data[i].key, records.all.data[i].values);
        scope_reset(worker->batch);
    }
done:
    return st;
}
