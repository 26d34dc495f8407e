// SPDX-License-Identifier: Apache-2.0
//
// Expands stubs into ordinary rows with the values of the reader's snapshot, or attaches those
// values to decoded rows. Also holds the filter that spares relations without stubs all of this
// folder's work.
#include "storage/overflow/stub.h"
#include "storage/table/table_int.h"

#define FILTER_SLOTS ((size_t)1 << 16)
#define BATCH_BYTES  ((size_t)8 << 20)

static _Atomic bool filter[FILTER_SLOTS];

bool overflow_may_exist(RelationId relation)
{
    return atomic_load(&filter[relation % FILTER_SLOTS]) && relation_can_overflow(relation);
}

void overflow_note_relation(RelationId relation)
{
    atomic_store(&filter[relation % FILTER_SLOTS], true);
}

KeyPlace overflow_place(Scope *scope, const KeyPlace *row, uint32_t column_id)
{
    char *key = scope_alloc(scope, row->key.len + sizeof column_id);

    memcpy(key, row->key.ptr, row->key.len);
    memcpy(key + row->key.len, &column_id, sizeof column_id);
    return (KeyPlace){row->relation | RELATION_OVERFLOW_BIT,
                      {key, row->key.len + sizeof column_id}};
}

Status overflow_get(Ctx *ctx, Scope *scope, const Snapshot *snapshot, KeyPlace entry, Str *out)
{
    bool found = false;
    Status st = table_get(ctx, scope, snapshot, entry.relation, entry.key, out, &found);

    if (!found)
        *out = (Str){0};
    return st;
}

static bool is_read(const RowCodec *codec, uint32_t column_id)
{
    for (uint32_t i = 0; codec && i < row_codec_columns_count(codec); i++) {
        const RowColumn *column = row_codec_column(codec, i);
        if (column->column_id == column_id)
            return !column->is_unread;
    }
    return codec == NULL;
}

static Snapshot values_snapshot(const Snapshot *rows, const KeyPlace *at)
{
    Snapshot values = {
        .view = rows->view, .read_ts = rows->read_ts, .own = rows->own, .own_mark = rows->own_mark};
    Str row;

    if (rows->own && writeset_get_at(rows->own, at->relation, at->key, snapshot_own_mark(rows),
                                     &row) == WRITE_ROW)
        values.read_ts = TIMESTAMP_MAX; /* OVERFLOW-3 */
    return values;
}

/* The stub's row with `values`, by slot, in place of its own where they have an address. */
static Status splice(Ctx *ctx, Scope *scope, const Stub *stub, const Str *values, size_t added,
                     Str *out)
{
    Status st = OK;
    Str ends = {stub->row.ptr + stub->ends_at, sizeof(uint32_t) * stub->variable_count};
    size_t variable_at = stub->ends_at + ends.len;
    uint32_t end = 0;
    void *memory;

    if (stub->row.len + added > UINT32_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "row is too big");
    TRY(scope_alloc_data(ctx, scope, stub->row.len + added, &memory));
    char *row = memcpy(memory, stub->row.ptr, stub->ends_at);
    for (uint32_t i = 0; i < stub->variable_count; i++) {
        uint32_t start = i ? stub_word(ends, i - 1) : 0;
        Str value = values[i].ptr
                        ? values[i]
                        : str_make(stub->row.ptr + variable_at + start, stub_word(ends, i) - start);
        memcpy(row + variable_at + end, value.ptr, value.len);
        end += (uint32_t)value.len;
        memcpy(row + stub->ends_at + sizeof end * i, &end, sizeof end);
    }
    *out = str_make(row, variable_at + end);
done:
    return st;
}

static Status get_value(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const KeyPlace *row,
                        uint32_t column_id, Str *out)
{
    Status st = overflow_get(ctx, scope, snapshot, overflow_place(scope, row, column_id), out);

    if (st == OK && out->ptr == NULL)
        return error_raise(ctx, E_DATA_CORRUPTED, "a large value of relation %u is missing",
                           row->relation);
    return st;
}

static Status expand(Ctx *ctx, Scope *scope, const OverflowReader *reader, Str key, Str *row)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "overflow values");
    KeyPlace at = {reader->relation, key};
    Snapshot snapshot = values_snapshot(reader->snapshot, &at);
    size_t added = 0;
    Stub stub;

    TRY(ctx_check_cancel(ctx));
    TRY(stub_parse(ctx, *row, &stub));
    Str *values = scope_new_array(scratch, Str, stub.variable_count);
    for (size_t i = 0; i < stub.columns.len / sizeof(uint32_t); i++) {
        uint32_t column_id = stub_word(stub.columns, i);
        Str *value = &values[stub_word(stub.slots, i)];
        if (!is_read(reader->codec, column_id))
            continue;
        TRY(get_value(ctx, scratch, &snapshot, &at, column_id, value));
        added += value->len;
    }
    *row = stub.row;
    if (added)
        TRY(splice(ctx, scope, &stub, values, added, row));
done:
    scope_close(scratch);
    return st;
}

Status overflow_expand(Ctx *ctx, Scope *scope, const OverflowReader *reader, const Str *keys,
                       Str *rows, uint32_t count)
{
    Status st = OK;

    for (uint32_t i = 0; i < count; i++) {
        if (overflow_is_stub(rows[i]) && relation_can_overflow(reader->relation))
            TRY(expand(ctx, scope, reader, keys[i], &rows[i]));
    }
done:
    return st;
}

static Status attach_row(Ctx *ctx, Scope *scope, const OverflowReader *reader,
                         const OverflowStubs *stubs, uint32_t row, Batch *batch, size_t *bytes)
{
    Status st = OK;
    KeyPlace at = {reader->relation, stubs->keys[row]};
    Snapshot snapshot = values_snapshot(reader->snapshot, &at);
    Stub stub;

    TRY(ctx_check_cancel(ctx));
    TRY(stub_parse(ctx, stubs->rows[row], &stub));
    for (uint32_t c = 0; c < row_codec_columns_count(reader->codec); c++) {
        const RowColumn *column = row_codec_column(reader->codec, c);
        Vector *values = &batch->columns[c];
        Str value;

        if (column->is_unread || !stub_lists(stub.columns, column->column_id))
            continue;
        if (values->phys != PHYS_STRING || values->form != VECTOR_FLAT)
            FAIL(ctx, E_DATA_CORRUPTED, "malformed row in storage");
        TRY(get_value(ctx, scope, &snapshot, &at, column->column_id, &value));
        vector_flat(values, StrView)[row] = strview_make(value.ptr, value.len);
        *bytes += value.len;
    }
done:
    return st;
}

Status overflow_attach(Ctx *ctx, Scope *scope, const OverflowReader *reader,
                       const OverflowStubs *stubs, Batch *batch, size_t *bytes)
{
    Status st = OK;

    for (uint32_t i = 0; i < stubs->count; i++) {
        if (overflow_is_stub(stubs->rows[i]))
            TRY(attach_row(ctx, scope, reader, stubs, i, batch, bytes));
    }
done:
    return st;
}

Status overflow_strip(Ctx *ctx, Str *rows, uint32_t count)
{
    Status st = OK;
    Stub stub;

    for (uint32_t i = 0; i < count; i++) {
        if (!overflow_is_stub(rows[i]))
            continue;
        TRY(stub_parse(ctx, rows[i], &stub));
        rows[i] = stub.row;
    }
done:
    return st;
}

uint32_t overflow_next_batch(const Str *rows, uint32_t count, size_t attached_bytes,
                             uint32_t batch_rows)
{
    size_t bytes = 1 + attached_bytes;

    for (uint32_t i = 0; i < count; i++)
        bytes += rows[i].len;
    size_t fitting = count ? BATCH_BYTES * count / bytes : BATCH_ROWS_MAX;
    size_t grown = MIN(4 * (size_t)batch_rows, (size_t)BATCH_ROWS_MAX);
    return fitting ? (uint32_t)MIN(fitting, grown) : 1;
}
