// SPDX-License-Identifier: Apache-2.0
//
// Bulk loads: once an INSERT or COPY has written many rows, or knows that it will, the next ones go
// straight into column files (storage/write/load.h), as long as their keys ascend through room that
// the table has. From the first that do not ascend on they wait for the statement's end, and are
// loaded in order then (load_sort.c). Everything else is as for rows: indexes, foreign keys. A
// batch is given to the load last, so that one that is undone and repeated has left nothing there.
// A few partitions at a time have loads of their own.
#include "exec/modify/row_writer.h"

#include "base/scratch.h"
#include "catalog/row_stamp.h"
#include "catalog/table_layout.h"
#include "exec/fast_paths.h"
#include "exec/modify/feed.h"
#include "exec/pool.h"
#include "storage/write/load.h"
#include "txn/writer_id.h"

/* Hidden row ids that others then do not get; a file begins with each such block, which fills
   one file of the default size. */
#define LOAD_IDS            (16 * 61440u)
/* So often may sorted rows meet others that the table has; then all are written as rows. */
#define BREAKS_MAX          16
/* Of a large statement, a partition takes so many as rows. Fewer do not deserve a file. */
#define PARTITION_ROWS_MIN  4096
/* A partition that has had none of the last so many rows is idle. */
#define IDLE_ROWS           4096
/* Each load of a transaction adds to the cost of its snapshots and of its other inserts. */
#define STATEMENT_LOADS_MAX 256

Status row_load_take_ids(RowWriter *writer, uint32_t rows, uint64_t *first)
{
    Status st = OK;
    RowLoad *self = &writer->load;

    if (self->end_id - self->next_id < rows) {
        uint32_t count = MAX(rows, LOAD_IDS);

        TRY(txn_take_row_ids(writer->worker->ctx, writer->txn, writer->table->relation_id, count,
                             &self->next_id));
        self->end_id = self->next_id + count;
    }
    *first = self->next_id;
    self->next_id += rows;
done:
    return st;
}

static bool is_temporary(const RowWriter *writer)
{
    const Catalog *catalog = writer->worker->query->env->catalog;

    return catalog && catalog_is_temp(catalog, &writer->table->object);
}

static Status open_load(RowWriter *writer, bool keyed)
{
    RowLoad *self = &writer->load;
    const ExecEnv *env = writer->worker->query->env;
    Status st = txn_load(writer->worker->ctx, writer->txn, self->table, keyed, &self->load);

    if (st != OK || self->load == NULL)
        return st;
    table_load_set_runner(self->load, pool_task_runner(env->pool, env->threads));
    if (is_temporary(writer))
        table_load_set_temporary(self->load);
    return OK;
}

static bool may_load(const RowWriter *writer)
{
    const Query *query = writer->worker->query;

    /* Other parts of the statement may look at single rows of this one. */
    return !writer->load.tried && !query->env->written && query_has_fast_paths(query);
}

static bool is_large(const RowWriter *writer)
{
    return writer->inserted >= LOAD_ROWS_MIN || (writer->load.feed && writer->load.feed->is_large);
}

static Status begin_load(RowWriter *writer)
{
    Worker *worker = writer->worker;
    const Table *table = writer->table;

    writer->load.tried = true;
    StorageTable *columns = scope_new(worker->scope, StorageTable);
    *columns = table_in_columns(worker->scope, table);
    /* A temporary table is read too seldom and kept too briefly for compression to pay. */
    if (is_temporary(writer) && !table_layout(table->options).names_compression)
        columns->compression = COMPRESSION_NONE;
    writer->load.table = columns;
    return open_load(writer, table->key_columns_count > 0);
}

Status row_load_begin(RowWriter *writer)
{
    return is_large(writer) && may_load(writer) ? begin_load(writer) : OK;
}

/* The keys as a column. A short one is made with two loads and two stores, since most are short. */
static void key_vector(RowWriter *writer, uint32_t rows, Vector *out)
{
    static const uint8_t masks[2 * STRVIEW_INLINE_MAX] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
                                                          0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
    StrView *views = scope_new_scratch(writer->worker->batch, StrView, rows);

    *out = (Vector){.type = sql_type(OID_BYTEA), .phys = PHYS_STRING, .values = views};
    strbuf_reserve(&writer->keys.bytes, STRVIEW_INLINE_MAX);
    const ByteList keys = writer->keys; /* which no store can change */

    for (uint32_t row = 0; row < rows; row++) {
        Str key = byte_list_at(&keys, row);
        uint32_t head, head_mask;
        uint64_t rest, rest_mask;

        if (key.len > STRVIEW_INLINE_MAX) {
            views[row] = strview_make(key.ptr, key.len);
            continue;
        }
        const uint8_t *mask = masks + STRVIEW_INLINE_MAX - key.len;
        memcpy(&head, key.ptr, sizeof head);
        memcpy(&rest, key.ptr + sizeof head, sizeof rest);
        memcpy(&head_mask, mask, sizeof head);
        memcpy(&rest_mask, mask + sizeof head, sizeof rest);
        uint64_t words[2] = {(uint64_t)(head & head_mask) << 32 | key.len, rest & rest_mask};
        memcpy(&views[row], words, sizeof words);
    }
}

/* False if the rows have hidden row ids, and only the load needs those. */
static bool needs_key_list(const RowWriter *writer)
{
    const ModifyPlan *plan = writer->plan;

    return writer->table->key_columns_count || writer->indexes_count || writer->referential ||
           writer->capture || writer->routed_by || !plan || plan->has_returning || plan->conflict;
}

/* Fresh hidden row ids as a column, without writer->keys. A key is a marker and a big-endian
   number, whose last five bytes lie in the second word of a view. */
static Status id_vector(RowWriter *writer, uint32_t rows, Vector *out)
{
    Status st = OK;
    RowLoad *self = &writer->load;
    StrBuf *first = scope_new(writer->worker->batch, StrBuf);
    uint64_t number;

    ASSERT(rows <= BATCH_ROWS_MAX);
    strbuf_init_in(first, writer->worker->batch);
    TRY(row_writer_take_ids(writer, rows, first));
    if (self->id_keys == NULL)
        self->id_keys = scope_new_scratch(writer->worker->scope, StrView, BATCH_ROWS_MAX);
    StrView *views = self->id_keys;
    uint64_t head = (uint64_t)(uint8_t)first->ptr[0] << 32 | HIDDEN_KEY_BYTES;

    memcpy(&number, first->ptr + 1, sizeof number);
    number = __builtin_bswap64(number);
    for (uint32_t row = 0; row < rows; row++) {
        uint64_t encoded = __builtin_bswap64(number + row);
        uint64_t words[2] = {head | encoded << 40, encoded >> 24};

        memcpy(&views[row], words, sizeof words);
    }
    *out = (Vector){.type = sql_type(OID_BYTEA), .phys = PHYS_STRING, .values = views};
done:
    return st;
}

/* The first hidden row id that others may have. */
static Str id_limit(const RowWriter *writer)
{
    StrBuf *out = scope_new(writer->worker->batch, StrBuf);
    static const KeyColumn column = {.type = {OID_INT8, -1}};
    Datum id = {.type = column.type, .int64 = (int64_t)writer->load.end_id};

    strbuf_init_in(out, writer->worker->batch);
    key_append_datum(out, &column, &id);
    return strbuf_str(out);
}

static Status end_load(RowWriter *writer)
{
    TableLoad *load = writer->load.load;

    writer->load.load = NULL;
    return load ? table_load_finish(writer->worker->ctx, load) : OK;
}

/* The batch has the table's columns and the key. */
static Status add_to_load(RowWriter *writer, const Batch *batch)
{
    Worker *worker = writer->worker;
    Batch stored =
        rows_with_stamp(worker->batch, writer->table, batch, 1, txn_writer_id(writer->txn));

    return table_load_add(worker->ctx, writer->load.load, &stored);
}

/* Locks the batch's keys, which are its last column, and asks whether they fit into the load. */
static Status try_fit(RowWriter *writer, const Batch *batch, const Str *end, LoadFit *out)
{
    const Vector *keys = &batch->columns[batch->columns_count - 1];
    Status st =
        table_load_fits(writer->worker->ctx, writer->load.load, keys, batch->rows_count, end, out);

    if (st == OK && *out == LOAD_FITS && writer->table->key_columns_count &&
        !txn_lock_loaded(writer->txn, writer->table->relation_id,
                         strview_str(&vector_at(keys, StrView, 0)),
                         strview_str(&vector_at(keys, StrView, batch->rows_count - 1))))
        *out = LOAD_NO_ROOM;
    return st;
}

/* Whether the load takes the batch; if not, it has ended, and what comes may be sorted first. */
static Status find_place(RowWriter *writer, const Batch *batch, bool *loaded)
{
    Status st = OK;
    bool hidden = writer->table->key_columns_count == 0;
    Str end = hidden ? id_limit(writer) : (Str){0};
    LoadFit fit;

    TRY(try_fit(writer, batch, hidden ? &end : NULL, &fit));
    *loaded = fit == LOAD_FITS;
    if (*loaded)
        goto done;
    writer->load.first = writer->load.load;
    TRY(end_load(writer));
    if (fit == LOAD_UNSORTED && load_sort_is_possible(writer)) {
        writer->load.sort = load_sort_new(writer);
        *loaded = true;
    }
done:
    return st;
}

/* A batch's middle row stands for all in telling whether they lie among the loaded ones. */
static Status add_batch(RowWriter *writer, const Batch *batch)
{
    RowLoad *self = &writer->load;
    const Vector *keys = &batch->columns[batch->columns_count - 1];

    if (self->sort == NULL) {
        self->loaded_count += batch->rows_count;
        return add_to_load(writer, batch);
    }
    if (table_load_spans(self->first,
                         strview_str(&vector_at(keys, StrView, batch->rows_count / 2))))
        self->among_count += batch->rows_count;
    return load_sort_add(self->sort, batch);
}

Status row_load_insert(RowWriter *writer, const Batch *rows, bool *loaded)
{
    Status st = OK;
    Worker *worker = writer->worker;
    uint32_t columns = writer->table->columns_count;
    Vector *vectors = scope_new_array(worker->batch, Vector, columns + 1);
    Batch batch = {rows->rows_count, columns + 1, vectors};

    *loaded = true;
    writer->load.held.rows_count = 0; /* of a batch that was undone */
    if (rows->rows_count == 0)
        return OK;
    memcpy(vectors, rows->columns, columns * sizeof *vectors);
    if (needs_key_list(writer)) {
        TRY(row_writer_encode_keys(writer, rows));
        key_vector(writer, rows->rows_count, &vectors[columns]);
    } else {
        TRY(id_vector(writer, rows->rows_count, &vectors[columns]));
    }
    if (!writer->load.sort)
        TRY(find_place(writer, &batch, loaded));
    if (!*loaded)
        goto done;
    TRY(row_writer_insert_entries(writer, rows));
    if (writer->referential)
        TRY(referential_added(writer->referential, rows, &writer->keys));
    if (writer->routed_by)
        writer->load.held = batch;
    else
        TRY(add_batch(writer, &batch));
done:
    return st;
}

/* --- partitions ------------------------------------------------------------------------------ */

/* A free place among the parent's loads; NULL: there is none. An idle partition gives up its place,
 * as when the rows come in the order of time. */
static Status find_free_load(RowWriter *parent, RowWriter ***out)
{
    *out = NULL;
    for (uint32_t i = 0; i < PARTITION_LOADS_MAX; i++) {
        RowWriter *other = parent->load.loading[i];

        if (other && (other->load.sort || other->load.held.rows_count))
            continue;
        if (other && other->load.load && parent->inserted - other->load.last_at < IDLE_ROWS)
            continue;
        *out = &parent->load.loading[i];
        if (other == NULL || other->load.load == NULL)
            return OK;
        Status st = end_load(other);

        other->load = (RowLoad){0};
        other->inserted = 0;
        return st;
    }
    return OK;
}

Status row_load_end_batch(RowWriter *partition)
{
    Status st = OK;
    RowWriter *parent = partition->routed_by, **place;
    Batch held = partition->load.held;

    partition->load.held.rows_count = 0;
    partition->load.last_at = parent->inserted;
    if (held.rows_count)
        return add_batch(partition, &held);
    if (partition->inserted < PARTITION_ROWS_MIN || !is_large(parent) || !may_load(partition) ||
        parent->load.begun_count == STATEMENT_LOADS_MAX)
        return OK;
    TRY(find_free_load(parent, &place));
    if (place == NULL)
        goto done;
    *place = partition;
    parent->load.begun_count++;
    TRY(begin_load(partition));
done:
    return st;
}

/* --- the end --------------------------------------------------------------------------------- */

static Status sort_loaded(void *arg, const Batch *stored)
{
    RowWriter *writer = arg;
    uint32_t columns = writer->table->columns_count;

    /* The key takes the place of the stamp. */
    stored->columns[columns] = stored->columns[stored->columns_count - 1];
    Status st = ctx_check_cancel(writer->worker->ctx);

    return st == OK ? load_sort_add(writer->load.sort,
                                    &(Batch){stored->rows_count, columns + 1, stored->columns})
                    : st;
}

/* What was sorted. Batches with other rows between theirs, and those with a key twice, are written
   as rows, which also finds what is wrong with them. */
static Status load_sorted(RowWriter *writer)
{
    Status st = OK;
    Ctx *ctx = writer->worker->ctx;
    RowLoad *self = &writer->load;
    uint32_t breaks = 0;
    Batch batch;

    /* Rows among the loaded ones must be written as rows, which costs more than sorting those too.
       That is the case when the input is several sorted runs. */
    if (self->among_count > self->loaded_count / 2)
        TRY(table_load_take_back(ctx, self->first, sort_loaded, writer));
    for (;;) {
        LoadFit fit = LOAD_NO_ROOM;
        TRY(ctx_check_cancel(ctx));
        TRY(load_sort_next(self->sort, &batch));
        if (batch.rows_count == 0)
            break;
        if (!self->load && breaks < BREAKS_MAX)
            TRY(open_load(writer, true));
        if (self->load)
            TRY(try_fit(writer, &batch, NULL, &fit));
        if (fit == LOAD_FITS) {
            TRY(add_to_load(writer, &batch));
            continue;
        }
        breaks++;
        TRY(end_load(writer));
        TRY(row_writer_insert_rows(writer, &batch));
    }
    load_sort_close(self->sort);
    self->sort = NULL;
    TRY(end_load(writer));
done:
    return st;
}

Status row_load_finish(RowWriter *writer)
{
    Status st = OK;

    TRY(end_load(writer));
    if (writer->load.sort)
        TRY(load_sorted(writer));
done:
    return st;
}
