// SPDX-License-Identifier: Apache-2.0
//
// The planner says which indexes may serve (ScanPlan). The rows of a key are estimated from the
// column's number of values, which a policy does not hide. See join_keys.h.
#include "exec/index/join_keys.h"

#include "catalog/row_stamp.h"
#include "catalog/statistics.h"
#include "exec/join/hash_join.h"
#include "exec/join/join_filter.h"

/* Searching an index for a key costs about as much as fetching so many rows. */
#define ROWS_OF_SEARCH  2.0
/* It bounds the memory of a list, which is not charged. */
#define LISTED_ROWS_MAX 16384u

static double rows_of_each_value(const ScanPlan *scan, uint32_t slot)
{
    const Table *table = scan->table;
    uint32_t id = table_stored_column(table, scan->column_at[slot])->id;
    const ColumnStatistics *column = statistics_column(table->statistics, id);

    return column ? table->statistics->rows / MAX(column->distinct, 1) : 1;
}

/* Sets out->index to one of `indexes` that starts with the scan's column, in its binary order. */
static bool find_index(const ScanPlan *scan, uint32_t indexes, uint32_t slot, ScanBranch *out)
{
    const Table *table = scan->table;

    for (uint32_t bits = indexes; bits; bits &= bits - 1) {
        const Index *index = table->indexes[__builtin_ctz(bits)];

        out->index = index->clustered ? NULL : index;
        if (key_part_position(table, out->index, 0) == scan->column_at[slot] &&
            !key_column_collation(key_part_column(table, out->index, 0)))
            return true;
    }
    return false;
}

static bool is_key_column(const Plan *scan, uint32_t slot)
{
    return scan->scan.with_key && slot + 1 == scan->columns_count;
}

bool join_keys_as_span(Query *query, const Plan *scan, uint32_t rows_max, ScanBranch *out)
{
    for (const JoinFilter *filter = query->join_filters; filter; filter = filter->next) {
        uint32_t slot = filter->slots[0];
        Datum low, high;

        if (filter->scan != scan ||
            !join_filter_span(filter, scan->columns[slot].type, &low, &high))
            continue;
        double rows =
            (double)join_filter_span_values(filter) * rows_of_each_value(&scan->scan, slot);
        if (rows > rows_max || !find_index(&scan->scan, scan->scan.span_indexes, slot, out))
            continue;
        out->bounds = (KeyBounds){.low = expr_const(query->scope, &low),
                                  .high = expr_const(query->scope, &high),
                                  .low_inclusive = true,
                                  .high_inclusive = true};
        return true;
    }
    return false;
}

/* Whether equal values of the join's key and of the column are equal as keys of an index. */
static bool are_same_keys(SqlType built, SqlType column)
{
    static const Oid plain[] = {OID_TEXT, OID_VARCHAR,   OID_BYTEA,
                                OID_UUID, OID_TIMESTAMP, OID_TIMESTAMPTZ};

    bool is_plain = key_span_suits(built);

    for (size_t i = 0; i < ARRAY_COUNT(plain); i++)
        is_plain |= built.oid == plain[i];
    return is_plain && built.oid == column.oid;
}

/* Of the build side's tuples, with repetitions. */
static KeyBounds list_of(Query *query, const HashJoin *join, uint32_t key)
{
    const HashTable *table = &join->table;
    VectorBuffer *buffer = vector_buffers_new(query->scope, 1);
    ExprList values = {0};

    for (uint32_t i = 0; i < table->buffers_count; i++) {
        const TupleChunk *chunk = table->buffers[i] ? table->buffers[i]->first : NULL;

        for (; chunk; chunk = chunk->next) {
            for (uint32_t row = 0; row < chunk->count; row++) {
                Tuple tuple = chunk->tuples + (size_t)row * table->layout.tuple_bytes;
                Vector vector;

                tuple_gather(&table->layout, join->key_fields[key], &tuple, 1, buffer, &vector);
                Datum value = datum_from_vector(&vector, 0);
                array_push(query->scope, &values, expr_const(query->scope, &value));
            }
        }
    }
    ASSERT(values.count == table->count);
    return (KeyBounds){.in = values.data, .in_count = values.count};
}

static bool lists_key(Query *query, const JoinFilter *filter, uint32_t key, uint32_t rows_max,
                      ScanBranch *out)
{
    const HashJoin *join = filter->join;
    const Plan *plan = filter->scan;
    uint32_t slot = filter->slots[key];

    if (is_key_column(plan, slot) ||
        !are_same_keys(join->table.layout.fields[join->key_fields[key]].type,
                       plan->columns[slot].type))
        return false;
    double each = ROWS_OF_SEARCH + rows_of_each_value(&plan->scan, slot);
    if ((double)join->table.count * each > rows_max ||
        !find_index(&plan->scan, plan->scan.list_indexes, slot, out))
        return false;
    out->bounds = list_of(query, join, key);
    out->bounds.is_point = out->index == NULL && key_parts_count(plan->scan.table, NULL) == 1;
    return true;
}

bool join_keys_as_list(Query *query, const Plan *scan, uint32_t rows_max, ScanBranch *out)
{
    for (const JoinFilter *filter = query->join_filters; filter; filter = filter->next) {
        const HashJoin *join = filter->join;

        if (filter->scan != scan || join->table.buckets == NULL || join->table.count == 0 ||
            hash_join_spilled(join))
            continue;
        for (uint32_t key = 0; key < filter->keys_count; key++) {
            if (lists_key(query, filter, key, MIN(rows_max, LISTED_ROWS_MAX), out))
                return true;
        }
    }
    return false;
}
