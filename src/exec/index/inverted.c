// SPDX-License-Identifier: Apache-2.0
//
// Makes and writes the entries of inverted indexes; see inverted.h. A row's entries are in key
// order, so an update writes only those that differ.
#include "exec/index/inverted.h"

#include "base/sort.h"
#include "exec/index/exclusion.h"
#include "exec/index/pending.h"

FuncCall inverted_call(Ctx *ctx, Scope *scope, const ExecEnv *env)
{
    static const FuncInfo info = {.name = "index search"};

    return (FuncCall){.ctx = ctx,
                      .scope = scope,
                      .state_scope = scope,
                      .func = &info,
                      .io = env->io,
                      .session = env->session};
}

void inverted_append_term(StrBuf *out, Str prefix, Str term)
{
    Datum head = datum_string(OID_BYTEA, prefix), tail = datum_string(OID_BYTEA, term);

    key_append_datum(out, &(KeyColumn){.type = head.type}, &head);
    out->len -= 2; /* its terminator: the two are one value */
    key_append_part(out, &tail);
}

KeyRange inverted_key_range(Scope *scope, Str prefix, const TermSearch *range)
{
    StrBuf keys;

    strbuf_init(&keys);
    inverted_append_term(&keys, prefix, range->low);
    size_t low = keys.len;
    inverted_append_term(&keys, prefix, range->high);
    key_successor(&keys);
    Str both = str_copy(scope, strbuf_str(&keys));
    strbuf_free(&keys);
    return (KeyRange){
        .low = {both.ptr, low}, .high = {both.ptr + low, both.len - low}, .has_high = true};
}

void packed_append(StrBuf *out, Str item)
{
    strbuf_append(out, &(uint32_t){(uint32_t)item.len}, sizeof(uint32_t));
    strbuf_append_str(out, item);
}

Str packed_next(Str *list)
{
    uint32_t length;

    memcpy(&length, list->ptr, sizeof length);
    Str item = {list->ptr + sizeof length, length};
    *list = str_make(item.ptr + length, list->len - sizeof length - length);
    return item;
}

static int compare_terms(const void *a, const void *b)
{
    return str_compare(*(const Str *)a, *(const Str *)b);
}

static Status append_value(FuncCall *call, IndexWriter *index, uint32_t column, const Datum *value,
                           Str row_key)
{
    Status st = OK;
    StrBuf *out = &index->keys.bytes;
    Terms terms = {0};

    if (!value->is_null)
        TRY(index->terms[column]->extract(call, value, &terms));
    TRY(sort_array(call->ctx, terms.data, terms.count, sizeof *terms.data, compare_terms));
    for (uint32_t i = 0; i < terms.count; i++) {
        if (i > 0 && str_equal(terms.data[i], terms.data[i - 1]))
            continue;
        size_t start = out->len;
        packed_append(out, STR(""));
        inverted_append_term(out, str_make(&(char){(char)(column + 1)}, 1), terms.data[i]);
        strbuf_append_str(out, row_key);
        uint32_t length = (uint32_t)(out->len - start - sizeof length);
        memcpy(out->ptr + start, &length, sizeof length);
        packed_append(out, row_key);
    }
done:
    return st;
}

Status inverted_append_entries(RowWriter *writer, IndexWriter *index, Str row_key, uint32_t row)
{
    Status st = OK;
    Worker *worker = writer->worker;
    FuncCall call =
        inverted_call(worker->ctx, scope_open(worker->scope, "terms"), worker->query->env);

    for (uint32_t column = 0; column < index->index->columns_count; column++) {
        Datum value = datum_from_vector(index->values[column], row);

        TRY(append_value(&call, index, column, &value, row_key));
    }
    if (index->index->exclusion)
        TRY(exclusion_append_entry(&call, index, row_key, row));
    TRY(ctx_check_cancel(call.ctx));
done:
    scope_close(call.scope);
    return st;
}

/* `keys` is a packed list. */
static Status remove_entries(RowWriter *writer, const Index *index, Str keys, Str row_key)
{
    Status st = OK;
    bool is_deferred;

    TRY(pending_add_entries(writer, index, keys, row_key, &is_deferred));
    while (!is_deferred && keys.len)
        TRY(txn_delete_unlocked(writer->worker->ctx, writer->txn, index->relation_id,
                                packed_next(&keys)));
done:
    return st;
}

Status inverted_replace(RowWriter *writer, const Index *index, Str before, Str after)
{
    Status st = OK;
    Ctx *ctx = writer->worker->ctx;
    StrBuf removed = {0};
    Str row_key = {0};

    while (before.len || after.len) {
        Str old_rest = before, new_rest = after, old_key = {0}, old_value = {0}, key = {0},
            value = {0};
        if (before.len)
            index_next_entry(index, &old_rest, (Str){0}, &old_key, &old_value);
        if (after.len)
            index_next_entry(index, &new_rest, (Str){0}, &key, &value);
        int order = after.len == 0 ? -1 : before.len == 0 ? 1 : str_compare(old_key, key);
        if (order < 0) {
            packed_append(&removed, old_key);
            row_key = old_value;
        } else if (order > 0 || !str_equal(old_value, value)) {
            TRY(txn_put_unlocked(ctx, writer->txn, index->relation_id, key, value));
        }
        before = order <= 0 ? old_rest : before;
        after = order >= 0 ? new_rest : after;
    }
    if (removed.len)
        TRY(remove_entries(writer, index, strbuf_str(&removed), row_key));
done:
    strbuf_free(&removed);
    return st;
}
