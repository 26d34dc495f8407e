// SPDX-License-Identifier: Apache-2.0
//
// The change log of a view. An entry holds rows of one batch: the source's number, the row count,
// the partition's relation if the source is partitioned, and for each row a "removed" byte and the
// columns that the view reads. A value is its length plus one (0 for NULL; one byte, or
// LOG_LONG_VALUE and four) and its bytes.
#include "catalog/partition/inheritance.h"
#include "exec/incremental/incremental_int.h"
#include "txn/quota.h"
#include "txn/spot/append.h"
#include "types/numeric.h"

#define ENTRY_BYTES_MAX (64u << 10)
#define HEADER_BYTES    5
#define KEY_BYTES       25

struct ChangeLog {
    ChangeLog *next; /* for the table's next view */
    RelationId state;
    uint8_t source;
    RelationId partition; /* 0: the table is the source itself */
    uint32_t table_width;
    Positions columns;
    bool is_like_next; /* they get the same entries */
    StrBuf *entry;
};

static Str entry_key(char key[KEY_BYTES], AppendPosition at)
{
    uint64_t parts[] = {__builtin_bswap64(at.stamp), __builtin_bswap64(at.txn_id),
                        __builtin_bswap64(at.mark)};

    key[0] = STATE_LOG;
    memcpy(key + 1, parts, sizeof parts);
    return str_make(key, KEY_BYTES);
}

KeyRange change_log_range(Scope *scope, Timestamp floor)
{
    static const char end = STATE_LOG + 1;

    return (KeyRange){entry_key(scope_alloc(scope, KEY_BYTES), (AppendPosition){.stamp = floor}),
                      str_make(&end, 1), true};
}

KeyRange change_log_own_range(Scope *scope, Txn *txn)
{
    AppendPosition next = txn_append_position(txn), first = next;

    first.mark = 0;
    return (KeyRange){entry_key(scope_alloc(scope, KEY_BYTES), first),
                      entry_key(scope_alloc(scope, KEY_BYTES), next), true};
}

Str incremental_value_bytes(Datum *value)
{
    if (value->type.oid == OID_NUMERIC && type_phys(value->type) == PHYS_NUMERIC) {
        if (numeric_is_special(&value->numeric))
            value->numeric = (Numeric){.kind = value->numeric.kind};
        value->numeric.padding = 0;
    }
    return datum_flat_bytes(value);
}

void incremental_set_value(Scope *scope, Vector *v, uint32_t rows, uint32_t row, const Datum *value)
{
    size_t size = phys_size[v->phys];

    memcpy((char *)v->values + row * size, value->bytes, size);
    if (value->is_null)
        bitmap_clear(vector_make_validity(v, scope, rows), row);
}

Status incremental_corrupt(Ctx *ctx)
{
    return error_raise(ctx, E_DATA_CORRUPTED,
                       "the state of an incremental materialized view does not match its tables");
}

// --- writing ------------------------------------------------------------------------------------

ChangeLog *change_log_of_source(Scope *scope, const Table *view, const Relations *sources,
                                uint32_t source, const Table *table)
{
    const Table *root = (const Table *)sources->data[source];
    bool is_partition = root->object.oid != table->object.oid;
    ChangeLog *log = scope_new(scope, ChangeLog);

    *log = (ChangeLog){.state = incremental_state_relation(&view->object),
                       .source = (uint8_t)source,
                       .partition = is_partition ? table->relation_id : 0,
                       .table_width = table->columns_count,
                       .entry = scope_new(scope, StrBuf)};
    strbuf_init_in(log->entry, scope);
    for (uint32_t i = 0; i < root->columns_count; i++) {
        if (!incremental_reads_column(view, sources, root, i))
            continue;
        const Column *column =
            is_partition ? table_column_named(table, root->columns[i].name) : &root->columns[i];
        ASSERT(column); /* a column that a view reads is neither added nor dropped */
        array_push(scope, &log->columns, is_partition ? (uint32_t)(column - table->columns) : i);
    }
    return log;
}

Positions change_log_columns(const ChangeLog *log)
{
    return log->columns;
}

static bool are_alike(const ChangeLog *a, const ChangeLog *b)
{
    bool is_same = a->source == b->source && a->partition == b->partition &&
                   a->columns.count == b->columns.count;

    for (uint32_t i = 0; is_same && i < a->columns.count; i++)
        is_same = a->columns.data[i] == b->columns.data[i];
    return is_same;
}

ChangeLog *change_log_new(Scope *scope, const ExecEnv *env, const Table *table)
{
    ChangeLog *first = NULL;
    Oid oid;

    for (Str rest = table->object.properties; rest.len && incremental_next_view(&rest, &oid);) {
        const Table *view = (const Table *)catalog_by_oid(env->catalog, oid);
        Relations sources = view ? incremental_sources(env->catalog, scope, view) : (Relations){0};

        for (const Table *above = table; above;
             above = catalog_partition_parent(env->catalog, scope, above->object.oid)) {
            uint32_t source = incremental_source_number(&sources, above->object.oid);
            if (source == UINT32_MAX)
                continue;
            ChangeLog *log = change_log_of_source(scope, view, &sources, source, table);
            log->next = first;
            log->is_like_next = first && are_alike(first, log);
            first = log;
        }
    }
    return first;
}

static void put_row(const ChangeLog *log, const Vector *columns, uint32_t row, bool is_removed)
{
    StrBuf *out = log->entry;

    bytes_put_u8(out, is_removed);
    for (uint32_t i = 0; i < log->columns.count; i++) {
        const Vector *v = &columns[log->columns.data[i]];
        size_t size = phys_size[v->phys];
        if (vector_is_null(v, row)) {
            bytes_put_u8(out, 0);
        } else if (!phys_has_payload(v->phys)) {
            char *at = strbuf_reserve(out, size + 1);
            *at = (char)(size + 1);
            memcpy(at + 1, (const char *)v->values + vector_index(v, row) * size, size);
            out->len += size + 1;
        } else {
            Datum value = datum_from_vector(v, row);
            Str bytes = incremental_value_bytes(&value);
            bytes_put_u8(out, (uint8_t)MIN(bytes.len + 1, LOG_LONG_VALUE));
            if (bytes.len + 1 >= LOG_LONG_VALUE)
                bytes_put_u32(out, (uint32_t)bytes.len + 1);
            strbuf_append_str(out, bytes);
        }
    }
}

/* Returns how many rows were logged: none for an update of columns that the view does not read. */
static uint32_t put_change(const ChangeLog *log, ModifyKind kind, const Batch *rows, uint32_t row)
{
    StrBuf *out = log->entry;
    size_t start = out->len;

    put_row(log, rows->columns, row, kind == MODIFY_DELETE);
    if (kind != MODIFY_UPDATE)
        return 1;
    size_t middle = out->len;
    put_row(log, rows->columns + log->table_width, row, true);
    if (!str_equal(str_make(out->ptr + start + 1, middle - start - 1),
                   str_make(out->ptr + middle + 1, out->len - middle - 1)))
        return 2;
    out->len = start;
    return 0;
}

Str change_log_entry(const ChangeLog *log, ModifyKind kind, const Batch *rows, uint32_t *row)
{
    uint32_t count = 0;

    strbuf_clear(log->entry);
    strbuf_append(log->entry, (uint8_t[HEADER_BYTES]){log->source}, HEADER_BYTES);
    if (log->partition)
        bytes_put_u32(log->entry, log->partition);
    while (*row < rows->rows_count && log->entry->len < ENTRY_BYTES_MAX)
        count += put_change(log, kind, rows, (*row)++);
    memcpy(log->entry->ptr + 1, &count, sizeof count);
    return count ? strbuf_str(log->entry) : STR("");
}

/* INCREMENTAL-1 */
Status change_log_add(Ctx *ctx, Txn *txn, ChangeLog *log, ModifyKind kind, const Batch *rows)
{
    Status st = OK;
    char key[KEY_BYTES];

    for (ChangeLog *last = log; log; log = last = last->next) {
        while (last->is_like_next)
            last = last->next;
        for (uint32_t row = 0; row < rows->rows_count;) {
            Str entry = change_log_entry(log, kind, rows, &row);
            for (const ChangeLog *to = log; entry.len && to != last->next; to = to->next) {
                if (kind != MODIFY_DELETE)
                    TRY(quota_charge(ctx, txn_quota(txn), (int64_t)entry.len));
                TRY(txn_put_unlocked(ctx, txn, to->state, entry_key(key, txn_append_position(txn)),
                                     entry));
            }
        }
    }
done:
    return st;
}

Status change_log_decode(Ctx *ctx, Scope *scope, const RowCodec *codec, Str old, Str row,
                         ModifyKind *kind, Batch *out)
{
    Status st = OK;
    Batch before;

    *kind = row.ptr ? MODIFY_INSERT : MODIFY_DELETE;
    TRY(row_decode(ctx, scope, codec, row.ptr ? &row : &old, 1, out));
    if (!row.ptr || !old.ptr)
        return OK;
    *kind = MODIFY_UPDATE;
    TRY(row_decode(ctx, scope, codec, &old, 1, &before));
    Vector *both = scope_new_array(scope, Vector, 2 * out->columns_count + 1);
    for (uint32_t i = 0; i < out->columns_count; i++) {
        both[i] = out->columns[i];
        both[out->columns_count + i] = before.columns[i];
    }
    *out = (Batch){1, 2 * out->columns_count, both};
done:
    return st;
}
