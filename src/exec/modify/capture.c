// SPDX-License-Identifier: Apache-2.0
//
// Values are stored as text, in ISO style and UTC, so that reading an entry needs neither the types
// nor the table as they were. See capture.h and catalog/stream/change_entry.h.
#include "exec/modify/capture.h"

#include "base/network_bytes.h"
#include "catalog/stream/origin.h"
#include "catalog/sync/versions.h"
#include "sql/plan/published.h"
#include "txn/journal/journal.h"

#define ENTRY_BYTES_TARGET ((size_t)32 << 10)

typedef struct Capture {
    const Published *published;
    const Table *table;
    TypeIoContext io;
    uint32_t columns_count; /* that are published */
    Eval **filters;
    const Versions *versions;
    StrBuf rows, entry;
} Capture;

static ChangeKind kind_of(ModifyKind kind)
{
    return kind == MODIFY_UPDATE   ? CHANGE_UPDATE
           : kind == MODIFY_DELETE ? CHANGE_DELETE
                                   : CHANGE_INSERT;
}

static Status check_identity(Ctx *ctx, const Capture *self, ChangeKind kind)
{
    const Published *published = self->published;
    const char *name = self->table->object.name.ptr,
               *verb = kind == CHANGE_UPDATE ? "update" : "delete from";

    if (kind == CHANGE_INSERT || !(published->checked_kinds & kind))
        return OK;
    if ((published->bad_filter_kinds | published->bad_list_kinds) & kind) {
        error_raise(ctx, E_INVALID_COLUMN_REFERENCE, "cannot %s table \"%s\"", verb, name);
        error_detail(
            ctx, published->bad_filter_kinds & kind
                     ? "Column used in the publication WHERE expression is not part of the replica "
                       "identity."
                     : "Column list used by the publication does not cover the replica identity.");
        return E_INVALID_COLUMN_REFERENCE;
    }
    if (published->has_identity)
        return OK;
    error_raise(
        ctx, E_NOT_IN_PREREQUISITE_STATE,
        "cannot %s table \"%s\" because it does not have a replica identity and publishes %s", verb,
        name, kind == CHANGE_UPDATE ? "updates" : "deletes");
    error_hint(ctx, "Set REPLICA IDENTITY using ALTER TABLE.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

Status capture_open(RowWriter *writer)
{
    Worker *worker = writer->worker;
    Capture *self = writer->capture = scope_new(worker->scope, Capture);
    const TypeIoContext *io = worker->query->env->io;

    self->published = writer->plan->published;
    self->table = writer->table;
    self->io = (TypeIoContext){
        .reg_output = io->reg_output, .row_field = io->row_field, .reg_arg = io->reg_arg};
    for (uint32_t i = 0; i < self->table->columns_count; i++)
        self->columns_count += column_is_published(&self->table->columns[i]);
    if (self->published->versioned)
        self->versions =
            versions_open(worker->ctx, worker->scope, writer->txn, self->published->versioned, io);
    strbuf_init_in(&self->rows, worker->scope);
    strbuf_init_in(&self->entry, worker->scope);
    Status st = check_identity(worker->ctx, self, kind_of(writer->plan->kind));
    if (st == OK && writer->plan->conflict && writer->plan->conflict->do_update)
        st = check_identity(worker->ctx, self, CHANGE_UPDATE);
    return st == OK
               ? eval_compile_list(worker, &self->published->filters, &(Visible){0}, &self->filters)
               : st;
}

/* With its length in front. `columns` NULL: it is empty. */
static void put_tuple(Capture *self, const Vector *columns, uint32_t row, bool only_identity)
{
    StrBuf *out = &self->rows;
    uint32_t length;

    bytes_put_u32(out, 0);
    if (!columns)
        return;
    size_t start = out->len;
    network_put_uint(out, self->columns_count, 2);
    for (uint32_t i = 0; i < self->table->columns_count; i++) {
        if (!column_is_published(&self->table->columns[i]))
            continue;
        if (vector_is_null(&columns[i], row) ||
            (only_identity && !self->published->is_identity[i])) {
            strbuf_append_char(out, 'n');
            continue;
        }
        strbuf_append(out, "t\0\0\0", 1 + sizeof length);
        size_t at = out->len;
        type_output(out, self->table->columns[i].type, &columns[i], row, &self->io);
        length = __builtin_bswap32((uint32_t)(out->len - at));
        memcpy(out->ptr + at - sizeof length, &length, sizeof length);
    }
    length = (uint32_t)(out->len - start);
    memcpy(out->ptr + start - sizeof length, &length, sizeof length);
}

/* An update has old values only if the identity is the whole row, or has changed. */
static void put_row(Capture *self, const Vector *old, const Vector *new, uint32_t row)
{
    StrBuf *out = &self->rows;
    size_t start = out->len;

    put_tuple(self, old, row, true);
    if (old && new && !self->published->is_full) {
        size_t middle = out->len;
        put_tuple(self, new, row, true);
        bool is_same = str_equal(str_make(out->ptr + start, middle - start),
                                 str_make(out->ptr + middle, out->len - middle));
        out->len = is_same ? start : middle;
        if (is_same)
            put_tuple(self, NULL, row, true);
    }
    put_tuple(self, new, row, false);
}

/* `bits` has a byte for each filter of each row. */
static Status run_filters(RowWriter *writer, const Batch *rows, FilterBits bit, uint8_t *bits)
{
    Status st = OK;
    size_t count = writer->plan->published->filters.count;
    const Vector *passes;

    for (size_t i = 0; rows->columns && i < count; i++) {
        TRY(eval_run(writer->worker, writer->capture->filters[i], rows, &passes));
        for (uint32_t row = 0; row < rows->rows_count; row++)
            bits[row * count + i] |=
                !vector_is_null(passes, row) && vector_at(passes, uint8_t, row) ? bit : 0;
    }
done:
    return st;
}

Status capture_rows(RowWriter *writer, ModifyKind kind, const Batch *rows)
{
    Status st = OK;
    Capture *self = writer->capture;
    Ctx *ctx = writer->worker->ctx;
    uint32_t width = self->table->columns_count, count = rows->rows_count;
    size_t filters = self->published->filters.count;
    Batch new = {count, width, kind == MODIFY_DELETE ? NULL : rows->columns};
    Batch old = {count, width,
                 kind == MODIFY_INSERT   ? NULL
                 : kind == MODIFY_UPDATE ? rows->columns + width
                                         : rows->columns};
    ChangeEntry entry = {.database = self->table->object.database,
                         .kind = kind_of(kind),
                         .shape = self->published->shape};

    if (self->versions)
        TRY(versions_write(self->versions, old.columns, new.columns, count));
    if (!(self->published->kinds & entry.kind))
        return OK;
    entry.origin = origin_of_change(writer->txn, writer->worker->query->env->catalog,
                                    writer->worker->batch, self->table->object.oid);
    uint8_t *bits = filters ? scope_alloc(writer->worker->batch, count * filters + 1) : NULL;
    TRY(check_identity(ctx, self, entry.kind));
    TRY(run_filters(writer, &new, FILTER_PASSES_NEW, bits));
    TRY(run_filters(writer, &old, FILTER_PASSES_OLD, bits));
    for (uint32_t row = 0; row < count;) {
        KeyPlace near = {.relation = self->table->relation_id};
        if (relation_is_sharded(near.relation))
            near.key = byte_list_at(&writer->keys, row);
        strbuf_clear(&self->rows);
        for (entry.rows_count = 0; row < count && self->rows.len < ENTRY_BYTES_TARGET;
             entry.rows_count++, row++) {
            if (filters)
                strbuf_append(&self->rows, bits + row * filters, filters);
            put_row(self, old.columns, new.columns, row);
        }
        entry.rows = strbuf_str(&self->rows);
        strbuf_clear(&self->entry);
        change_entry_encode(&self->entry, &entry);
        TRY(txn_journal_append(ctx, writer->txn, &near, entry.rows_count,
                               strbuf_str(&self->entry)));
    }
done:
    return st;
}
