// SPDX-License-Identifier: Apache-2.0
//
// A secondary index is read first, since its entries give the keys of the rows.
// See conflict_match.h.
#include "exec/modify/conflict_match.h"

#include "storage/table/table_each.h"

/* DO NOTHING skips a row for a conflict in any of its arbiters, so one of them will do. */
const Index *conflict_match_index(const RowWriter *writer)
{
    const ConflictPlan *plan = writer->plan->conflict;

    if (plan->arbiters.count)
        return plan->do_update && plan->arbiters.count > 1 ? NULL : plan->arbiters.data[0];
    for (uint32_t i = 0; !writer->clustered && i < writer->indexes_count; i++) {
        if (writer->indexes[i].index->unique)
            return writer->indexes[i].index;
    }
    return writer->clustered;
}

/* Reads `keys` in the relation, and keeps only the matches that it has. */
static Status look_up(RowWriter *writer, RelationId relation, ConflictMatches *matches)
{
    Status st = OK;
    Worker *worker = writer->worker;
    bool *found = scope_new_array(worker->batch, bool, matches->met_count + 1);
    uint32_t kept = 0;

    if (matches->met_count == 0)
        return OK;
    TRY(table_get_each(worker->ctx, worker->batch, query_written(worker->query), relation,
                       matches->keys, matches->met_count, matches->rows, found));
    for (uint32_t i = 0; i < matches->met_count; i++) {
        matches->met_at[kept] = matches->met_at[i];
        matches->keys[kept] = matches->keys[i];
        matches->rows[kept] = matches->rows[i];
        kept += found[i];
    }
    matches->met_count = kept;
done:
    return st;
}

Status conflict_match(RowWriter *writer, const Index *index, const Batch *rows,
                      ConflictMatches *out)
{
    Status st = OK;
    Scope *scope = writer->worker->batch;
    uint32_t count = rows->rows_count;
    const ByteList *keys = &writer->keys;

    *out = (ConflictMatches){.met_count = count,
                             .met_at = scope_new_array(scope, uint32_t, count),
                             .new_at = scope_new_array(scope, uint32_t, count),
                             .keys = scope_new_array(scope, Str, count),
                             .rows = scope_new_array(scope, Str, count)};
    TRY(row_writer_encode_keys(writer, rows));
    for (IndexWriter *at = writer->indexes; at < writer->indexes + writer->indexes_count; at++) {
        if (at->index != index)
            continue;
        TRY(index_entries(writer, at, rows, &writer->keys));
        keys = &at->keys;
    }
    for (uint32_t row = 0; row < count; row++) {
        out->met_at[row] = row;
        out->keys[row] = str_copy(scope, byte_list_at(keys, row));
    }
    if (!index->clustered) {
        TRY(look_up(writer, index->relation_id, out));
        memcpy(out->keys, out->rows, out->met_count * sizeof *out->keys);
    }
    TRY(look_up(writer, writer->table->relation_id, out));
    for (uint32_t row = 0, met = 0; row < count; row++) {
        if (met < out->met_count && out->met_at[met] == row)
            met++;
        else
            out->new_at[out->new_count++] = row;
    }
done:
    return st;
}
