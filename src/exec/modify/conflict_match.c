// SPDX-License-Identifier: Apache-2.0
//
// The secondary indexes are read first, since their entries give the keys of the rows.
// See conflict_match.h.
#include "exec/modify/conflict_match.h"

#include "base/map.h"
#include "catalog/types/index_method.h"
#include "storage/table/table_each.h"

/* By proposed row, its key in one arbiter. A NULL pointer: it can meet no row there. */
typedef ARRAY(Str *) ArbiterKeys;

static bool is_arbiter(const RowWriter *writer, const Index *index)
{
    const ConflictPlan *plan = writer->plan->conflict;

    for (uint32_t i = 0; i < plan->arbiters.count; i++) {
        if (plan->arbiters.data[i] == index)
            return true;
    }
    return plan->arbiters.count == 0 && (index->unique || index_is_checked_later(index));
}

bool conflict_match_is_possible(const RowWriter *writer)
{
    for (uint32_t i = 0; i < writer->indexes_count; i++) {
        const Index *index = writer->indexes[i].index;

        if (index_is_checked_later(index) && is_arbiter(writer, index))
            return false;
    }
    return true;
}

bool conflict_match_uses_keys_only(const RowWriter *writer)
{
    for (uint32_t i = 0; i < writer->indexes_count; i++) {
        const IndexWriter *index = &writer->indexes[i];
        bool is_computed = index->predicate != NULL;

        for (uint32_t k = 0; k < index->index->columns_count; k++)
            is_computed |= index->exprs[k] != NULL;
        if (is_computed && is_arbiter(writer, index->index))
            return false;
    }
    return true;
}

static bool may_meet_row(const IndexWriter *index, uint32_t row)
{
    bool may_meet = index->present[row];

    for (uint32_t i = 0; may_meet && i < index->index->columns_count; i++)
        may_meet = index->index->nulls_not_distinct || !vector_is_null(index->values[i], row);
    return may_meet;
}

/* `index` NULL: the clustered one. */
static Str *copy_keys(RowWriter *writer, const IndexWriter *index, uint32_t count)
{
    Scope *scope = writer->worker->batch;
    Str *keys = scope_new_array(scope, Str, count);

    for (uint32_t row = 0; row < count; row++) {
        if (!index || may_meet_row(index, row))
            keys[row] = str_copy(scope, byte_list_at(index ? &index->keys : &writer->keys, row));
    }
    return keys;
}

/* Gives the proposed rows that have met none so far the row key in their entry, if there is one. */
static Status look_up_entries(RowWriter *writer, const Index *index, const Str *entries,
                              uint32_t count, Str *row_keys)
{
    Worker *worker = writer->worker;
    Str *wanted = scope_new_array(worker->batch, Str, 2 * count), *values = wanted + count;
    uint32_t *rows = scope_new_array(worker->batch, uint32_t, count), wanted_count = 0;
    bool *found = scope_new_array(worker->batch, bool, count);

    for (uint32_t row = 0; row < count; row++) {
        if (entries[row].ptr && !row_keys[row].ptr) {
            rows[wanted_count] = row;
            wanted[wanted_count++] = entries[row];
        }
    }
    if (wanted_count == 0)
        return OK;
    Status st = table_get_each(worker->ctx, worker->batch, query_written(worker->query),
                               index->relation_id, wanted, wanted_count, values, found);
    for (uint32_t i = 0; st == OK && i < wanted_count; i++) {
        if (found[i])
            row_keys[rows[i]] = values[i];
    }
    return st;
}

/* Keeps the matches whose rows the table has. */
static Status read_rows(RowWriter *writer, const RowCodec *codec, ConflictMatches *matches)
{
    Status st = OK;
    Worker *worker = writer->worker;
    const Snapshot *snapshot = query_written(worker->query);
    uint32_t count = matches->met_count;
    bool *found = scope_new_array(worker->batch, bool, count);

    if (codec)
        TRY(table_get_many(worker->ctx, worker->batch, snapshot, &writer->table->relation, codec,
                           matches->keys, count, found, &matches->existing));
    else
        TRY(table_get_each(worker->ctx, worker->batch, snapshot, writer->table->relation_id,
                           matches->keys, count, scope_new_array(worker->batch, Str, count),
                           found));
    matches->met_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        matches->met_at[matches->met_count] = matches->met_at[i];
        matches->keys[matches->met_count] = matches->keys[i];
        matches->met_count += found[i];
    }
done:
    return st;
}

/* Takes all keys of the row, unless an earlier row has taken one of them. */
static bool take_keys(const ArbiterKeys *arbiters, StrMap **taken, uint32_t row)
{
    for (uint32_t i = 0; i < arbiters->count; i++) {
        if (arbiters->data[i][row].ptr && strmap_get(taken[i], arbiters->data[i][row]))
            return false;
    }
    for (uint32_t i = 0; i < arbiters->count; i++) {
        if (arbiters->data[i][row].ptr)
            strmap_put(taken[i], arbiters->data[i][row], taken);
    }
    return true;
}

static void list_new_rows(RowWriter *writer, const ArbiterKeys *arbiters, uint32_t count,
                          ConflictMatches *out)
{
    Scope *scope = writer->worker->batch;
    StrMap **taken = scope_new_array(scope, StrMap *, arbiters->count + 1);
    bool skips_repeats = !writer->plan->conflict->do_update;

    for (uint32_t i = 0; skips_repeats && i < arbiters->count; i++)
        taken[i] = strmap_new(scope);
    for (uint32_t row = 0, met = 0; row < count; row++) {
        if (met < out->met_count && out->met_at[met] == row)
            met++;
        else if (!skips_repeats || take_keys(arbiters, taken, row))
            out->new_at[out->new_count++] = row;
    }
}

Status conflict_match(RowWriter *writer, const Batch *rows, const RowCodec *codec,
                      ConflictMatches *out)
{
    Status st = OK;
    Scope *scope = writer->worker->batch;
    uint32_t count = rows->rows_count;
    ArbiterKeys arbiters = {0};
    Str *own_keys = NULL;

    *out = (ConflictMatches){.met_at = scope_new_array(scope, uint32_t, count),
                             .new_at = scope_new_array(scope, uint32_t, count),
                             .keys = scope_new_array(scope, Str, count)};
    TRY(row_writer_encode_keys(writer, rows));
    for (IndexWriter *at = writer->indexes; at < writer->indexes + writer->indexes_count; at++) {
        if (!is_arbiter(writer, at->index))
            continue;
        TRY(index_entries(writer, at, rows, &writer->keys));
        Str *entries = copy_keys(writer, at, count);
        array_push(scope, &arbiters, entries);
        TRY(look_up_entries(writer, at->index, entries, count, out->keys));
    }
    if (writer->clustered && is_arbiter(writer, writer->clustered)) {
        own_keys = copy_keys(writer, NULL, count);
        array_push(scope, &arbiters, own_keys);
    }
    for (uint32_t row = 0; row < count; row++) {
        Str key = out->keys[row].ptr || !own_keys ? out->keys[row] : own_keys[row];

        out->met_at[out->met_count] = row;
        out->keys[out->met_count] = key;
        out->met_count += key.ptr != NULL;
    }
    if (out->met_count)
        TRY(read_rows(writer, codec, out));
    list_new_rows(writer, &arbiters, count, out);
done:
    return st;
}
