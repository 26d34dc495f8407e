// SPDX-License-Identifier: Apache-2.0
//
// A record is a list of items, each a row's key and what the row has lost, as counted strings. For
// a deletion that is a row value (types/record.h) with a field for each index column. For an update
// it is TERMS_MARK and a packed list of entries' keys without the row's key. A record's key is a
// reserved term, its greatest row key, and its hash. An entry is stale if an item has it and the
// row that has the key now does not. See pending.h.
#include "exec/index/pending.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/sort.h"
#include "catalog/table_layout.h"
#include "exec/fast_paths.h"
#include "exec/index/inverted.h"
#include "exec/index/lost_entries.h"
#include "exec/scan.h"
#include "func/index/cells.h"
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
/* A record is full with so many items or bytes. */
#define RECORD_ITEMS      64u
#define RECORD_BYTES      ((size_t)16 << 10)
/* Of one transaction, whose locks hold up writers of the same keys. The more rows it has,
   the more tombstones of a term are neighbours in the delta store. */
#define STEP_ITEMS        1024u
#define STEP_BYTES        ((size_t)512 << 10)
static_assert(STEP_ITEMS + RECORD_ITEMS <= BATCH_ROWS_MAX, "a step's rows are read as one batch");
/* A check holds about so many bytes of items at a time. */
#define CHECK_BYTES ((size_t)16 << 20)

bool index_may_defer(const Index *index)
{
    if (!index_is_inverted(index) || !index_has_files(index))
        return false;
    for (uint32_t i = 0; i < index->columns_count; i++) {
        const TermOps *terms = index_opclass(index, i)->terms;

        /* These give a value one or two terms, whose deletion costs no more than a record. */
        if (terms != &scalar_terms && terms != &point_terms && terms != &cell_terms &&
            terms != &spatial_terms && terms != &interval_terms)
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

static Status malformed(Ctx *ctx)
{
    return error_raise(ctx, E_INDEX_CORRUPTED, "an index has a malformed pending deletion");
}

static Status find_row_key(Ctx *ctx, const KeyRange *records, Str key, Str *out)
{
    if (key.len <= records->low.len + HASH_BYTES)
        return malformed(ctx);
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

/* A record that is being written. */
typedef struct Draft {
    RowWriter *writer;
    const Index *index;
    StrBuf items;
    uint32_t count;
    Str greatest;   /* row key */
    size_t lost_at; /* in `items`, of the last one */
} Draft;

static Status draft_flush(Draft *self)
{
    StrBuf key = {0};

    if (self->count == 0)
        return OK;
    inverted_append_term(&key, PENDING_MARK, STR(""));
    strbuf_append_str(&key, self->greatest);
    bytes_put_u64(&key, hash_xxh64(self->items.ptr, self->items.len));
    Status st =
        txn_put_unlocked(self->writer->worker->ctx, self->writer->txn, self->index->relation_id,
                         strbuf_str(&key), strbuf_str(&self->items));
    strbuf_free(&key);
    strbuf_clear(&self->items);
    self->count = 0;
    return st;
}

/* The caller then appends what the row has lost. `row_key` must last until the next flush. */
static void draft_begin_item(Draft *self, Str row_key)
{
    if (self->count++ == 0 || str_compare(row_key, self->greatest) > 0)
        self->greatest = row_key;
    bytes_put_str(&self->items, row_key);
    bytes_put_u32(&self->items, 0);
    self->lost_at = self->items.len;
}

static Status draft_end_item(Draft *self)
{
    uint32_t length = (uint32_t)(self->items.len - self->lost_at);

    memcpy(self->items.ptr + self->lost_at - sizeof length, &length, sizeof length);
    return self->count == RECORD_ITEMS || self->items.len >= RECORD_BYTES ? draft_flush(self) : OK;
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
static Status add_deleted_row(Draft *draft, IndexWriter *index, Datum *fields, uint32_t row)
{
    RowWriter *writer = draft->writer;
    Str row_key = byte_list_at(&writer->keys, row);
    uint32_t count = index->index->columns_count, nulls = 0;
    size_t bytes = 0;

    for (uint32_t i = 0; i < count; i++) {
        fields[i] = datum_from_vector(index->values[i], row);
        nulls += fields[i].is_null;
        const StrView *payload = datum_payload(&fields[i]);
        bytes += payload ? payload->len : 0;
    }
    if (nulls == count)
        return OK;
    if (bytes > VALUES_BYTES_MAX || row_key.len > ROW_KEY_BYTES_MAX)
        return delete_at_once(writer, index, row);
    draft_begin_item(draft, row_key);
    record_append(&draft->items, fields, count);
    return draft_end_item(draft);
}

Status pending_add(RowWriter *writer, IndexWriter *index, const Batch *rows)
{
    Status st = OK;
    Worker *worker = writer->worker;
    Datum *fields = scope_new_array(worker->batch, Datum, index->index->columns_count);
    Draft draft = {.writer = writer, .index = index->index};

    if (rows->rows_count)
        TRY(recover_row_ids(writer));
    TRY(index_evaluate(writer, index, rows));
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        if (index->present[row])
            TRY(add_deleted_row(&draft, index, fields, row));
    }
    TRY(draft_flush(&draft));
done:
    strbuf_free(&draft.items);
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
    Draft draft = {.writer = writer, .index = index};

    *is_deferred = writer->plan && !txn_locks_late(writer->txn) && keys.len <= VALUES_BYTES_MAX &&
                   row_key.len <= ROW_KEY_BYTES_MAX && has_many(keys) &&
                   pending_is_wanted(writer, index);
    if (!*is_deferred)
        return OK;
    draft_begin_item(&draft, row_key);
    strbuf_append_str(&draft.items, TERMS_MARK);
    while (keys.len) {
        Str entry = packed_next(&keys);

        packed_append(&draft.items, str_make(entry.ptr, entry.len - row_key.len));
    }
    TRY(recover_row_ids(writer));
    TRY(draft_end_item(&draft));
    TRY(draft_flush(&draft));
done:
    strbuf_free(&draft.items);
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

typedef struct Item {
    Str row_key, lost;
} Item;

typedef ARRAY(Item) ItemList;
typedef ARRAY(Str) KeyList;

static Status copy_data(Worker *worker, Str bytes, Str *out)
{
    void *copy;
    Status st = scope_alloc_data(worker->ctx, worker->batch, bytes.len + 1, &copy);

    if (st == OK)
        *out = str_make(memcpy(copy, bytes.ptr, bytes.len), bytes.len);
    return st;
}

/* The items share the record's bytes. */
static Status add_items(Ctx *ctx, Scope *scope, Str record, ItemList *out)
{
    for (ByteReader reader = {.rest = record}; reader.rest.len;) {
        Item item;

        item.row_key = bytes_take_str(&reader);
        item.lost = bytes_take_str(&reader);
        if (reader.bad)
            return malformed(ctx);
        array_push(scope, out, item);
    }
    return OK;
}

static int compare_items(const void *a, const void *b)
{
    return str_compare(((const Item *)a)->row_key, ((const Item *)b)->row_key);
}

static bool is_empty(const KeyRange *range)
{
    return str_compare(range->low, range->high) >= 0;
}

/* The rows that have the keys now, with their indexed values evaluated. */
static Status read_live_rows(IndexRows *rows, const Snapshot *snapshot, const KeyList *keys,
                             bool *found)
{
    Status st = OK;
    Worker *worker = rows->writer.worker;
    const ScanSpec *scan = &rows->scan;
    RowCodec *codec =
        row_codec_new(worker->batch, scan->relation, scan->columns, scan->columns_count);
    Batch live;

    TRY(table_get_many(worker->ctx, worker->batch, snapshot, scan->relation, codec, keys->data,
                       keys->count, found, &live));
    if (live.rows_count == 0)
        goto done;
    scan_add_key_column(worker->batch, keys->data, found, keys->count, &live);
    live = index_rows_take(rows, &live);
    TRY(index_evaluate(&rows->writer, &rows->index, &live));
done:
    return st;
}

static Status add_live_terms(const IndexWriter *index, FuncCall *call, uint32_t row,
                             LostEntries *out)
{
    Status st = OK;

    for (uint32_t i = 0; index->present[row] && i < index->index->columns_count; i++) {
        Datum value = datum_from_vector(index->values[i], row);
        Terms terms = {0};

        if (!value.is_null)
            TRY(index->terms[i]->extract(call, &value, &terms));
        TRY(lost_entries_keep_terms(out, i, &terms));
    }
done:
    return st;
}

static Status add_listed_terms(Ctx *ctx, const Item *item, LostEntries *out)
{
    Status st = OK;
    ByteReader terms = {.rest = item->lost};

    bytes_take(&terms, TERMS_MARK.len);
    while (st == OK && terms.rest.len) {
        Str head = bytes_take_str(&terms);

        st = terms.bad ? malformed(ctx) : lost_entries_add_head(out, head);
    }
    return st;
}

static Status add_value_terms(const IndexWriter *index, FuncCall *call, const Item *item,
                              LostEntries *out)
{
    Status st = OK;
    uint32_t count;
    Datum *fields = record_fields(call->scope, item->lost, &count);

    if (count != index->index->columns_count)
        return malformed(call->ctx);
    for (uint32_t i = 0; i < count; i++) {
        Datum value = fields[i];
        Terms terms = {0};

        if (value.is_null)
            continue;
        if (value.type.oid == OID_NUMERIC) /* a row value does not hold it scaled */
            TRY(cast_datum(call->ctx, call->scope, &fields[i], index->index->columns[i].key.type,
                           false, NULL, &value));
        TRY(index->terms[i]->extract(call, &value, &terms));
        TRY(lost_entries_add_terms(out, i, &terms));
    }
done:
    return st;
}

static bool lists_terms(const Item *item)
{
    return str_equal(str_make(item->lost.ptr, MIN(item->lost.len, TERMS_MARK.len)), TERMS_MARK);
}

/* The keys of the items' stale entries, ascending, in the worker's batch scope. REQUIRES: the items
 * are in order. */
static Status find_stale_entries(IndexRows *rows, const Snapshot *snapshot, const ItemList *items,
                                 KeyList *out)
{
    Status st = OK;
    Worker *worker = rows->writer.worker;
    const Item *item = items->data, *end;
    KeyList keys = {0};

    if (items->count == 0)
        return OK;
    end = item + items->count;
    for (const Item *at = item; at < end; at++) {
        if (at == item || compare_items(at - 1, at) != 0)
            array_push(worker->batch, &keys, at->row_key);
    }
    Scope *terms = scope_open(worker->scope, "terms");
    bool *found = scope_new_array(worker->batch, bool, keys.count);
    LostEntries *lost =
        lost_entries_new(worker->ctx, worker->batch, rows->index.index->columns_count);
    TRY(read_live_rows(rows, snapshot, &keys, found));
    for (uint32_t i = 0, live_row = 0; i < keys.count; i++, scope_reset(terms)) {
        FuncCall call = inverted_call(worker->ctx, terms, worker->query->env);

        TRY(ctx_check_cancel(worker->ctx));
        lost_entries_begin_row(lost, keys.data[i]);
        if (found[i])
            TRY(add_live_terms(&rows->index, &call, live_row++, lost));
        for (; item < end && str_equal(item->row_key, keys.data[i]); item++)
            TRY(lists_terms(item) ? add_listed_terms(worker->ctx, item, lost)
                                  : add_value_terms(&rows->index, &call, item, lost));
    }
    TRY(lost_entries_sort(lost, &out->data, &out->count));
done:
    scope_close(terms);
    return st;
}

// --- cleaning -----------------------------------------------------------------------------------

typedef struct Cleaner {
    IndexRows *rows;
    PendingCleaning *request;
    KeyRange rest;
    Scope *position; /* has rest.low */
} Cleaner;

/* One transaction's work, in the worker's batch scope. */
typedef struct CleaningStep {
    KeyList records;
    ItemList items;                /* of those records */
    size_t read_items, read_bytes; /* also of the records that it skips */
} CleaningStep;

/* INDEX-1: takes the record if all its rows stay as the snapshot shows them until the commit. */
static Status take_record(Cleaner *self, CleaningStep *step, Str key, Str record)
{
    Status st = OK;
    const RowWriter *writer = &self->rows->writer;
    Worker *worker = writer->worker;
    RelationId table = writer->table->relation_id;
    uint32_t first = step->items.count;
    bool is_locked = true;

    TRY(copy_data(worker, key, &key));
    TRY(copy_data(worker, record, &record));
    TRY(add_items(worker->ctx, worker->batch, record, &step->items));
    step->read_items += step->items.count - first;
    step->read_bytes += record.len;
    for (uint32_t i = first; is_locked && !relation_is_sharded(table) && i < step->items.count; i++)
        TRY(txn_try_freeze_key(worker->ctx, writer->txn,
                               &(KeyPlace){table, step->items.data[i].row_key}, &is_locked));
    if (is_locked) {
        array_push(worker->batch, &step->records, key);
    } else {
        self->request->skipped_count += step->items.count - first;
        step->items.count = first;
    }
done:
    return st;
}

/* Reads records from the start of self->rest, which it advances. */
static Status read_step(Cleaner *self, const Snapshot *snapshot, CleaningStep *step)
{
    Status st = OK;
    Worker *worker = self->rows->writer.worker;
    Scope *reading = scope_open(worker->batch, "records");
    uint32_t count;
    RawScan *scan;
    Str key, record;

    TRY(table_raw_scan_open(worker->ctx, reading, snapshot, self->rows->index.index->relation_id,
                            self->rest, false, &scan));
    for (;;) {
        TRY(table_raw_scan_next(worker->ctx, scan, &key, &record, 1, &count));
        if (count == 0 || step->read_items >= STEP_ITEMS || step->read_bytes >= STEP_BYTES)
            break;
        TRY(take_record(self, step, key, record));
    }
    scope_reset(self->position);
    self->rest.low = count ? str_copy(self->position, key) : self->rest.high;
done:
    scope_close(reading);
    return st;
}

static Status clean_step(Cleaner *self, Txn *txn, const Snapshot *snapshot)
{
    Status st = OK;
    Ctx *ctx = self->rows->writer.worker->ctx;
    RelationId relation = self->rows->index.index->relation_id;
    CleaningStep step = {0};
    KeyList stale = {0};

    TRY(read_step(self, snapshot, &step));
    TRY(sort_array(ctx, step.items.data, step.items.count, sizeof(Item), compare_items));
    TRY(find_stale_entries(self->rows, snapshot, &step.items, &stale));
    for (uint32_t i = 0; i < stale.count; i++)
        TRY(txn_delete_unlocked(ctx, txn, relation, stale.data[i]));
    for (uint32_t i = 0; i < step.records.count; i++)
        TRY(txn_delete_unlocked(ctx, txn, relation, step.records.data[i]));
    self->request->cleaned_count += step.items.count;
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
    while (!is_empty(&self.rest) && cleaning->cleaned_count < cleaning->rows_max) {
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
static Status sum_stored(const IndexRows *rows, const KeyList *stale, EntrySum *sum)
{
    Status st = OK;
    Worker *worker = rows->writer.worker;
    Str *values = scope_new_array(worker->batch, Str, BATCH_ROWS_MAX);
    bool found[BATCH_ROWS_MAX];

    for (uint32_t first = 0; first < stale->count; first += BATCH_ROWS_MAX) {
        uint32_t count = MIN(stale->count - first, (uint32_t)BATCH_ROWS_MAX);

        TRY(ctx_check_cancel(worker->ctx));
        TRY(table_get_each(worker->ctx, worker->batch, worker->query->env->snapshot,
                           rows->index.index->relation_id, stale->data + first, count, values,
                           found));
        for (uint32_t i = 0; i < count; i++) {
            if (found[i])
                entry_sum_add(sum, stale->data[first + i], values[i]);
        }
    }
done:
    return st;
}

/* A stale entry counts once, so the items of a row key must be seen together, though they lie in
 * any records. They are partitioned by that key's hash. */
typedef struct Check {
    IndexRows *rows;
    EntrySum *sum;
    Scope *scope; /* of one partition */
    uint64_t partitions_count;
} Check;

static Status open_records(const Check *self, RawScan **out)
{
    const Worker *worker = self->rows->writer.worker;

    scope_reset(self->scope);
    return table_raw_scan_open(worker->ctx, self->scope, worker->query->env->snapshot,
                               self->rows->index.index->relation_id, records_range(self->scope),
                               false, out);
}

/* Also chooses the number of partitions. */
static Status sum_records(Check *self)
{
    Status st = OK;
    Ctx *ctx = self->rows->writer.worker->ctx;
    uint64_t bytes = 0;
    uint32_t count;
    RawScan *scan;
    Str key, record;

    TRY(open_records(self, &scan));
    for (;;) {
        TRY(ctx_check_cancel(ctx));
        TRY(table_raw_scan_next(ctx, scan, &key, &record, 1, &count));
        if (count == 0)
            break;
        entry_sum_add(self->sum, key, record);
        bytes += record.len;
    }
    self->partitions_count = (bytes + CHECK_BYTES - 1) / CHECK_BYTES;
done:
    return st;
}

static Status read_partition(const Check *self, uint64_t partition, ItemList *out)
{
    Status st = OK;
    Ctx *ctx = self->rows->writer.worker->ctx;
    ItemList items = {0};
    uint32_t count;
    RawScan *scan;
    Str key, record;

    TRY(open_records(self, &scan));
    for (;; items.count = 0) {
        TRY(ctx_check_cancel(ctx));
        TRY(table_raw_scan_next(ctx, scan, &key, &record, 1, &count));
        if (count == 0)
            break;
        TRY(add_items(ctx, self->scope, record, &items));
        for (const Item *item = items.data; item < items.data + items.count; item++) {
            if (hash_str(item->row_key) % self->partitions_count != partition)
                continue;
            TRY(scope_charge(ctx, self->scope,
                             2 * sizeof *item + item->row_key.len + item->lost.len));
            array_push(
                self->scope, out,
                ((Item){str_copy(self->scope, item->row_key), str_copy(self->scope, item->lost)}));
        }
    }
    TRY(sort_array(ctx, out->data, out->count, sizeof *out->data, compare_items));
done:
    return st;
}

/* The items from `first` on that make a step, with all those of its last row key. */
static ItemList step_from(const ItemList *all, uint32_t first)
{
    uint32_t end = first;

    for (size_t bytes = 0; end < all->count; bytes += all->data[end++].lost.len) {
        if ((end - first >= STEP_ITEMS || bytes >= STEP_BYTES) &&
            compare_items(&all->data[end - 1], &all->data[end]) != 0)
            break;
    }
    return (ItemList){.data = all->data + first, .count = end - first};
}

static Status sum_partition(const Check *self, uint64_t partition)
{
    Status st = OK;
    Worker *worker = self->rows->writer.worker;
    ItemList all = {0};

    TRY(read_partition(self, partition, &all));
    for (uint32_t first = 0; first < all.count;) {
        ItemList items = step_from(&all, first);
        KeyList stale = {0};

        TRY(find_stale_entries(self->rows, worker->query->env->snapshot, &items, &stale));
        TRY(sum_stored(self->rows, &stale, self->sum));
        scope_reset(worker->batch);
        first += items.count;
    }
done:
    return st;
}

Status pending_sum_leftovers(IndexRows *rows, EntrySum *sum)
{
    Status st = OK;
    Check self = {rows, sum, scope_open(rows->writer.worker->scope, "leftovers"), 0};

    if (index_may_defer(rows->index.index))
        TRY(sum_records(&self));
    for (uint64_t i = 0; i < self.partitions_count; i++)
        TRY(sum_partition(&self, i));
done:
    scope_close(self.scope);
    return st;
}
