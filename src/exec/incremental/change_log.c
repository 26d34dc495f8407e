// SPDX-License-Identifier: Apache-2.0
//
// The change log of a view. An entry holds rows of one batch: the source's number, the row count,
// and for each row a "removed" byte and the columns that the view reads. A value is its length plus
// one (0 for NULL; one byte, or LONG_VALUE and four) and its bytes.
#include "exec/incremental/incremental_int.h"
#include "txn/quota.h"
#include "txn/spot/append.h"
#include "types/numeric.h"

#define LONG_VALUE      255
#define ENTRY_BYTES_MAX (64u << 10)
#define HEADER_BYTES    5
#define KEY_BYTES       25
#define ENTRIES_AT_ONCE 64

typedef ARRAY(uint32_t) Positions;

struct ChangeLog {
    ChangeLog *next; /* for the table's next view */
    RelationId state;
    uint8_t source;
    uint32_t table_width;
    Positions columns;
    bool is_like_next; /* they get the same entries */
    StrBuf *entry;     /* shared with `next` */
};

static Positions logged_columns(Scope *scope, const Table *view, const Table *table)
{
    Positions columns = {0};

    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (incremental_reads_column(view, table, i))
            array_push(scope, &columns, i);
    }
    return columns;
}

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

ChangeLog *change_log_new(Scope *scope, const ExecEnv *env, const Table *table)
{
    ChangeLog *first = NULL;
    Oid oid;

    for (Str rest = table->object.properties; rest.len && incremental_next_view(&rest, &oid);) {
        const Table *view = (const Table *)catalog_by_oid(env->catalog, oid);
        uint32_t source = view ? incremental_source_number(view, table->object.oid) : UINT32_MAX;
        if (source == UINT32_MAX)
            continue;
        ChangeLog *log = scope_new(scope, ChangeLog);
        *log = (ChangeLog){.next = first,

                           .state = incremental_state_relation(&view->object),
                           .source = (uint8_t)source,
                           .table_width = table->columns_count,
                           .columns = logged_columns(scope, view, table),
                           .entry = first ? first->entry : scope_new(scope, StrBuf)};
        log->is_like_next =
            first && first->source == source && first->columns.count == log->columns.count;
        for (uint32_t i = 0; log->is_like_next && i < log->columns.count; i++)
            log->is_like_next = first->columns.data[i] == log->columns.data[i];
        if (!first)
            strbuf_init_in(log->entry, scope);
        first = log;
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
            bytes_put_u8(out, (uint8_t)MIN(bytes.len + 1, LONG_VALUE));
            if (bytes.len + 1 >= LONG_VALUE)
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

/* INCREMENTAL-1 */
Status change_log_add(Ctx *ctx, Txn *txn, ChangeLog *log, ModifyKind kind, const Batch *rows)
{
    Status st = OK;
    char key[KEY_BYTES];

    for (ChangeLog *last = log; log; log = last = last->next) {
        while (last->is_like_next)
            last = last->next;
        for (uint32_t row = 0; row < rows->rows_count;) {
            uint32_t count = 0;
            strbuf_clear(log->entry);
            strbuf_append(log->entry, (uint8_t[HEADER_BYTES]){log->source}, HEADER_BYTES);
            while (row < rows->rows_count && log->entry->len < ENTRY_BYTES_MAX)
                count += put_change(log, kind, rows, row++);
            memcpy(log->entry->ptr + 1, &count, sizeof count);
            for (const ChangeLog *to = log; count && to != last->next; to = to->next) {
                if (kind != MODIFY_DELETE)
                    TRY(quota_charge(ctx, txn_quota(txn), (int64_t)log->entry->len));
                TRY(txn_put_unlocked(ctx, txn, to->state, entry_key(key, txn_append_position(txn)),
                                     strbuf_str(log->entry)));
            }
        }
    }
done:
    return st;
}

// --- reading ------------------------------------------------------------------------------------

typedef ARRAY(Str) Entries;

/* Integers of 4 and 8 bytes, the most common values, without a call. False for anything else. */
static ALWAYS_INLINE bool take_integer(Str *rest, const Vector *v, uint32_t row)
{
    size_t size = v->phys == PHYS_INT32 ? sizeof(int32_t) : sizeof(int64_t);

    if ((v->phys != PHYS_INT32 && v->phys != PHYS_INT64) || rest->len <= size ||
        (uint8_t)*rest->ptr != size + 1)
        return false;
    if (v->phys == PHYS_INT32)
        memcpy((int32_t *)v->values + row, rest->ptr + 1, sizeof(int32_t));
    else
        memcpy((int64_t *)v->values + row, rest->ptr + 1, sizeof(int64_t));
    *rest = str_make(rest->ptr + size + 1, rest->len - size - 1);
    return true;
}

static void take_value(Scope *scope, ByteReader *in, const Batch *delta, Vector *v, uint32_t row)
{
    uint32_t length = bytes_take_u8(in);

    if (length == LONG_VALUE)
        length = bytes_take_u32(in);
    Str bytes = bytes_take(in, length ? length - 1 : 0);
    if (!phys_has_payload(v->phys) && bytes.len == phys_size[v->phys]) {
        memcpy((char *)v->values + row * bytes.len, bytes.ptr, bytes.len);
        return;
    }
    Datum value = {.type = v->type, .is_null = length == 0};
    if (length && !datum_from_flat_bytes(bytes, &value))
        in->bad = true;
    incremental_set_value(scope, v, delta->rows_count, row, &value);
}

static Status decode(Maintenance *m, Scope *scope, const Table *table, const Entries *entries,
                     Batch *delta)
{
    Positions logged = logged_columns(scope, m->view, table);
    uint32_t row = 0, width = table->columns_count;

    delta->columns_count = width + 1;
    delta->columns = scope_new_array(scope, Vector, width + 1);
    for (uint32_t i = 0; i < width; i++)
        vector_init_const(&delta->columns[i], scope, table->columns[i].type, NULL);
    for (uint32_t i = 0; i < logged.count; i++)
        vector_init_flat(&delta->columns[logged.data[i]], scope,
                         table->columns[logged.data[i]].type, delta->rows_count);
    vector_init_flat(&delta->columns[width], scope, sql_type(OID_BOOL), delta->rows_count);
    for (uint32_t e = 0; e < entries->count; e++) {
        ByteReader in = {.rest = entries->data[e]};
        for (; in.rest.len && !in.bad && row < delta->rows_count; row++) {
            vector_flat(&delta->columns[width], uint8_t)[row] = bytes_take_u8(&in) != 0;
            for (uint32_t i = 0; i < logged.count; i++) {
                Vector *v = &delta->columns[logged.data[i]];
                if (!take_integer(&in.rest, v, row))
                    take_value(scope, &in, delta, v, row);
            }
        }
        if (in.bad || in.rest.len)
            return incremental_corrupt(m->ctx);
    }
    return row == delta->rows_count ? OK : incremental_corrupt(m->ctx);
}

Status change_log_read(Maintenance *m, Scope *scope, RawScan *scan, size_t bytes_max, Batch *deltas,
                       bool *is_last)
{
    Status st = OK;
    const View *definition = m->view->definition;
    Entries entries[INCREMENTAL_SCANS_MAX] = {0};
    Str keys[ENTRIES_AT_ONCE], values[ENTRIES_AT_ONCE];
    uint32_t count = 1;

    for (size_t bytes = 0; count && bytes < bytes_max;) {
        TRY(ctx_check_cancel(m->ctx));
        TRY(table_raw_scan_next(m->ctx, scan, keys, values, ENTRIES_AT_ONCE, &count));
        for (uint32_t i = 0; i < count; i++) {
            ByteReader in = {.rest = values[i]};
            uint32_t source = bytes_take_u8(&in), rows = bytes_take_count(&in, 1);
            if (in.bad || source >= definition->sources_count)
                return incremental_corrupt(m->ctx);
            deltas[source].rows_count += rows;
            array_push(scope, &entries[source], str_copy(scope, in.rest));
            bytes += values[i].len;
        }
    }
    *is_last = count == 0;
    for (uint32_t i = 0; i < definition->sources_count; i++) {
        const Object *table = catalog_by_oid(m->env.catalog, definition->sources[i].oid);
        if (deltas[i].rows_count)
            TRY(decode(m, scope, (const Table *)table, &entries[i], &deltas[i]));
    }
done:
    return st;
}
