// SPDX-License-Identifier: Apache-2.0
//
// The node that hands a cursor over encodes the description, and the one that takes it decodes it
// into a statement without a plan. See result_columns.h.
#include "sql/plan/result_columns.h"

#include "base/hash.h"
#include "sql/plan/cursor_key.h"

void result_columns_encode(StrBuf *out, const PlannedStatement *plan)
{
    bytes_put_u32(out, plan->result_columns_count);
    for (uint32_t i = 0; i < plan->result_columns_count; i++) {
        bytes_put_str(out, str_from(plan->result_columns[i].name));
        bytes_put_u32(out, plan->result_columns[i].type.oid);
        bytes_put_u32(out, (uint32_t)plan->result_columns[i].type.typmod);
        bytes_put_u32(out, plan->result_tables[i]);
        bytes_put_u32(out, (uint16_t)plan->result_attnums[i]);
    }
    bytes_put_u32(out, plan->cursor_keys.count);
    for (uint32_t i = 0; i < plan->cursor_keys.count; i++)
        bytes_put_u32(out, plan->cursor_keys.data[i].relation);
}

void result_columns_decode(ByteReader *reader, Scope *scope, PlannedStatement *plan)
{
    uint32_t count = plan->result_columns_count = bytes_take_count(reader, 20);

    plan->returns_rows = true;
    plan->result_columns = scope_new_array(scope, PlanColumn, count + 1);
    plan->result_tables = scope_new_array(scope, Oid, count + 1);
    plan->result_attnums = scope_new_array(scope, int16_t, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        plan->result_columns[i].name = str_to_c(scope, bytes_take_str(reader));
        plan->result_columns[i].type.oid = bytes_take_u32(reader);
        plan->result_columns[i].type.typmod = (int32_t)bytes_take_u32(reader);
        plan->result_tables[i] = bytes_take_u32(reader);
        plan->result_attnums[i] = (int16_t)bytes_take_u32(reader);
    }
    for (count = bytes_take_count(reader, 4); count > 0; count--) {
        CursorKey key = {.relation = bytes_take_u32(reader)};
        array_push(scope, &plan->cursor_keys, key);
    }
}

uint64_t result_columns_hash(const PlannedStatement *plan)
{
    uint64_t shape = plan->result_columns_count;

    for (uint32_t i = 0; i < plan->result_columns_count; i++) {
        const PlanColumn *column = &plan->result_columns[i];
        uint64_t fields[] = {shape, column->type.oid, (uint32_t)column->type.typmod,
                             hash_xxh64(column->name, strlen(column->name))};

        shape = hash_xxh64(fields, sizeof fields);
    }
    return shape;
}

bool result_columns_equal(const PlannedStatement *a, const PlannedStatement *b)
{
    if (a->result_columns_count != b->result_columns_count)
        return false;
    for (uint32_t i = 0; i < a->result_columns_count; i++) {
        const PlanColumn *x = &a->result_columns[i];
        const PlanColumn *y = &b->result_columns[i];
        if (x->type.oid != y->type.oid || x->type.typmod != y->type.typmod ||
            strcmp(x->name, y->name) != 0)
            return false;
    }
    return true;
}
