// SPDX-License-Identifier: Apache-2.0
//
// Values are kept as text, which means the same at every site whatever its oids.
// See versions.h.
#include "catalog/sync/versions.h"

#include "base/network_bytes.h"
#include "catalog/property/property.h"
#include "catalog/routine/routine.h"
#include "catalog/table_layout.h"
#include "catalog/types/row_type.h"
#include "os/clock.h"
#include "sync/counter.h"
#include "txn/journal/sync.h"

#define SCAN_ROWS 32u

static Str keep(Scope *scope, StrBuf *buf)
{
    Str bytes = str_copy(scope, strbuf_str(buf));

    strbuf_free(buf);
    return bytes;
}

Str sync_row_key(Scope *scope, SyncRowKind kind, Oid oid, Str rest)
{
    StrBuf key = {0};

    bytes_put_u8(&key, (uint8_t)kind);
    network_put_uint(&key, oid, sizeof oid);
    strbuf_append_str(&key, rest);
    return keep(scope, &key);
}

KeyRange sync_row_range(Scope *scope, SyncRowKind kind, Oid oid)
{
    return (KeyRange){sync_row_key(scope, kind, oid, STR("")),
                      sync_row_key(scope, kind, oid ? oid + 1 : UINT32_MAX, STR("")), true};
}

ByteReader sync_row_reader(Str row)
{
    ByteReader reader = {.rest = row};

    reader.bad = bytes_take_u8(&reader) != SYNC_ROW_FORMAT;
    return reader;
}

Status sync_rows_scan(Ctx *ctx, const Snapshot *snapshot, RelationId relation, KeyRange range,
                      SyncRowVisitor visit, void *arg)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "sync rows");
    Str keys[SCAN_ROWS], rows[SCAN_ROWS];
    RawScan *scan;

    TRY(table_raw_scan_open(ctx, scope, snapshot, relation, range, false, &scan));
    for (uint32_t count = 1; count;) {
        TRY(ctx_check_cancel(ctx));
        TRY(table_raw_scan_next(ctx, scan, keys, rows, SCAN_ROWS, &count));
        for (uint32_t i = 0; i < count; i++)
            TRY(visit(arg, keys[i], rows[i]));
    }
done:
    scope_close(scope);
    return st;
}

bool table_is_versioned(const Object *object)
{
    return object && object->kind == OBJECT_TABLE && property_is_true(object, PROPERTY_VERSIONED);
}

bool table_keeps_versions(const Object *object)
{
    return object && object->kind == OBJECT_TABLE && property_get(object, PROPERTY_KEPT_KEY);
}

const Index *versioned_key(const Table *table)
{
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (table->indexes[i]->primary)
            return table->indexes[i];
    }
    return NULL;
}

bool versioned_is_counter(const Table *table, const Column *column)
{
    Str names = table_layout(table->options).counter_columns;

    for (size_t at = 0, end; at < names.len; at = end + 1) {
        for (end = at; end < names.len && names.ptr[end] != ' ';)
            end++;
        if (str_equal(str_make(names.ptr + at, end - at), column->name))
            return true;
    }
    return false;
}

bool check_is_centres(const CheckConstraint *check)
{
    return check->comment.len >= strlen(CENTRES_CHECK) &&
           memcmp(check->comment.ptr, CENTRES_CHECK, strlen(CENTRES_CHECK)) == 0;
}

Versions *versions_open(Ctx *ctx, Scope *scope, Txn *txn, const Table *table,
                        const TypeIoContext *io)
{
    Versions *self = scope_new(scope, Versions);
    const Index *key = versioned_key(table);
    TableLayout layout = table_layout(table->options);
    bool *is_counter = scope_new_array(scope, bool, table->columns_count);

    ASSERT(key);
    *self = (Versions){
        .ctx = ctx,
        .txn = txn,
        .table = table,
        .io = {.reg_output = io->reg_output, .row_field = io->row_field, .reg_arg = io->reg_arg},
        .rules = {.by_column = str_is(layout.multi_writer, "columns"), .is_counter = is_counter},
        .key_count = key->columns_count,
        .key_at = scope_new_array(scope, uint32_t, key->columns_count),
        .is_stored = scope_new_array(scope, bool, table->columns_count),
        .scratch = scope_open(scope, "version")};
    for (uint32_t i = 0; i < table->columns_count; i++) {
        self->is_stored[i] = table->columns[i].generated != GENERATED_STORED;
        is_counter[i] =
            layout.counter_columns.len && versioned_is_counter(table, &table->columns[i]);
        for (uint32_t k = 0; k < key->columns_count; k++) {
            if (key->columns[k].column != table->columns[i].id)
                continue;
            self->key_at[k] = i;
            self->is_stored[i] = false;
        }
    }
    return self;
}

static Str text_of(const Versions *self, Scope *scope, const Vector *columns, uint32_t at,
                   uint32_t row)
{
    StrBuf text = {0};

    type_output(&text, self->table->columns[at].type, &columns[at], row, &self->io);
    return keep(scope, &text);
}

Str versions_key(const Versions *self, Scope *scope, const Vector *columns, uint32_t row)
{
    StrBuf key = {0};

    for (uint32_t i = 0; i < self->key_count; i++)
        bytes_put_str(&key, text_of(self, scope, columns, self->key_at[i], row));
    return keep(scope, &key);
}

typedef struct FunctionSearch {
    const Routine *routine;
    const Table *found;
} FunctionSearch;

static bool find_function_user(void *arg, const Object *table)
{
    FunctionSearch *search = arg;
    const Object *function = &search->routine->head.object;

    if (table_is_versioned(table) && table->schema == function->schema &&
        catalog_object_type(table) == search->routine->result &&
        str_equal(table_layout(((const Table *)table)->options).conflict_function, function->name))
        search->found = (const Table *)table;
    return search->found == NULL;
}

const Table *versioned_by_function(const Catalog *catalog, const Object *routine)
{
    FunctionSearch search = {.routine = (const Routine *)routine};

    if (routine && routine->kind == OBJECT_ROUTINE && search.routine->params_count == 2 &&
        search.routine->result >= OID_USER_MIN)
        catalog_each(catalog, OBJECT_TABLE, find_function_user, &search);
    return search.found;
}

Oid sync_hint_table(Str row)
{
    ByteReader hint = {.rest = row};

    if (bytes_take_u8(&hint) == SYNC_ROW_FORMAT)
        bytes_take_u64(&hint);
    return bytes_take_u32(&hint);
}

Status versions_put(const Versions *self, Scope *scope, const SyncItem *item, uint64_t tag)
{
    Str key = sync_row_key(scope, SYNC_ROW_RECORD, self->table->object.oid, item->key);
    StrBuf hint = {0};

    if (item->record.len == 0)
        return txn_delete_unlocked(self->ctx, self->txn, RELATION_SYNC, key);
    Status st = txn_put_unlocked(self->ctx, self->txn, RELATION_SYNC, key, item->record);
    if (st != OK || tag == SYNC_TAG_NO_HINT)
        return st;
    bytes_put_u8(&hint, SYNC_ROW_FORMAT);
    bytes_put_u64(&hint, tag);
    bytes_put_u32(&hint, self->table->object.oid);
    strbuf_append_str(&hint, item->key);
    return txn_append_hint(self->ctx, self->txn, keep(scope, &hint));
}

/* An edge sends each transaction as it was written, whatever has happened to its rows since. */
static Status put_written(const Versions *self, Scope *scope, const SyncItem *item)
{
    StrBuf hint = {0};
    Status st = versions_put(self, scope, item, SYNC_TAG_NO_HINT);

    if (st != OK)
        return st;
    bytes_put_u8(&hint, SYNC_HINT_OF_EDGE);
    bytes_put_u32(&hint, self->table->object.oid);
    bytes_put_str(&hint, item->key);
    strbuf_append_str(&hint, item->record);
    return txn_append_hint(self->ctx, self->txn, keep(scope, &hint));
}

/* `columns` NULL: a deletion. Only an edge never fills. */
static Status write_key(const Versions *self, SyncFill fill, Str key, const Vector *columns,
                        uint32_t row)
{
    Status st = OK;
    Scope *scope = self->scratch;
    KeyPlace place = {RELATION_SYNC,
                      sync_row_key(scope, SYNC_ROW_RECORD, self->table->object.oid, key)};
    Sibling write = {.time_us = (uint64_t)clock_wall_us(),
                     .count = columns ? self->table->columns_count : 0};
    SyncItem item = {.key = key};
    SyncRules rules = self->rules;
    SyncRecord record;
    TxnVerdict verdict;

    if (str_equal(place.key, *txn_synced_key(self->txn))) {
        *txn_synced_key(self->txn) = STR(""); /* a trigger's further write is this site's own */
        return OK;
    }
    TRY(txn_lock_key(self->ctx, self->txn, &place, &verdict));
    if (verdict != TXN_GRANTED)
        return STATUS_LOCK_WAIT;
    TRY(txn_site(self->ctx, self->txn, &write.dot.site, &write.dot.counter));
    TRY(txn_get_newest(self->ctx, scope, self->txn, &place, &item.record));
    TRY(sync_record_decode(self->ctx, scope, item.record, &record));
    write.values = scope_new_array(scope, SyncValue, write.count + 1);
    for (uint32_t i = 0; columns && i < write.count; i++) {
        if (self->is_stored[i] && !vector_is_null(&columns[i], row))
            write.values[i].text = text_of(self, scope, columns, i, row);
        if (rules.is_counter[i] && !counter_is_number(write.values[i].text))
            FAIL(self->ctx, E_INVALID_PARAMETER_VALUE, "counter column \"%s\" must be a number",
                 self->table->columns[i].name.ptr);
    }
    if (self->resumes && sync_record_is_only(&record, &write, rules.is_counter))
        return OK;
    /* A row that stands for resolved conflicts keeps their time. */
    rules.fill = self->resumes && record.siblings.count > 1 ? FILL_ALWAYS : fill;
    record = sync_record_write(scope, &record, write, rules);
    item.record = sync_record_encode(scope, &record);
    if (item.record.len > SYNC_RECORD_BYTES_MAX / 4) /* leaves room for siblings */
        FAIL(self->ctx, E_PROGRAM_LIMIT_EXCEEDED,
             "a row of a multi-writer table is limited to 8 MB of text");
    TRY(fill == FILL_NEVER ? put_written(self, scope, &item) : versions_put(self, scope, &item, 0));
done:
    return st;
}

Status versions_fill(const Versions *self, Str key, const Vector *row)
{
    scope_reset(self->scratch);
    return write_key(self, FILL_ALWAYS, key, row, 0);
}

static Status find_fill(const Versions *self, SyncFill *out)
{
    KeyPlace link = {RELATION_SYNC, sync_row_key(self->scratch, SYNC_ROW_LINK,
                                                 self->table->object.database, STR(""))};
    Str cursors = {0};
    Status st = txn_get_newest(self->ctx, self->scratch, self->txn, &link, &cursors);

    *out = cursors.len ? FILL_NEVER : FILL_IF_ONLY_UNSET;
    return st;
}

Status versions_delete(const Versions *self, Str key)
{
    SyncFill fill;

    scope_reset(self->scratch);
    Status st = find_fill(self, &fill);
    return st == OK ? write_key(self, fill, key, NULL, 0) : st;
}

/* Deletions come first, since one row may take the key that another gives up. */
Status versions_write(const Versions *self, const Vector *old, const Vector *new, uint32_t rows)
{
    Status st = OK;
    SyncFill fill;

    TRY(find_fill(self, &fill));
    for (uint32_t row = 0; old && row < rows; row++, scope_reset(self->scratch)) {
        Str key = versions_key(self, self->scratch, old, row);
        if (!new || !str_equal(key, versions_key(self, self->scratch, new, row)))
            TRY(write_key(self, fill, key, NULL, 0));
    }
    for (uint32_t row = 0; new != NULL &&row < rows; row++, scope_reset(self->scratch))
        TRY(write_key(self, fill, versions_key(self, self->scratch, new, row), new, row));
done:
    return st;
}
