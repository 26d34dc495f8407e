// SPDX-License-Identifier: Apache-2.0
//
// What the planner and the executor both need to know about the row locks of a modification.
// See recheck.h. Any thread.
#include "sql/plan/recheck.h"

#include "sql/plan/partition.h"
#include "sql/plan/routine_call.h"

static bool is_key_index(const Index *index)
{
    bool is_key =
        (index->unique || index->is_temporal || (index->deferrable && !index->exclusion)) &&
        index->predicate_sql.len == 0;

    for (uint32_t i = 0; is_key && i < index->columns_count; i++)
        is_key = index->columns[i].column != UINT32_MAX;
    return is_key;
}

bool table_column_is_key(const Table *table, uint32_t position)
{
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];
        for (uint32_t k = 0; k < index->columns_count; k++) {
            if (index->columns[k].column == table->columns[position].id && is_key_index(index))
                return true;
        }
    }
    return false;
}

RowLock table_assignment_lock(const Table *table, const bool *assigned)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (assigned[i] && table_column_is_key(table, i))
            return ROW_UPDATE;
    }
    return ROW_NO_KEY_UPDATE;
}

bool modify_has_before_row(const ModifyPlan *modify)
{
    uint32_t event = modify->kind == MODIFY_UPDATE   ? TRIGGER_UPDATE
                     : modify->kind == MODIFY_DELETE ? TRIGGER_DELETE
                                                     : TRIGGER_INSERT;

    for (uint32_t i = 0; i < modify->actions_count; i++) {
        if (modify->actions[i].modify && modify_has_before_row(modify->actions[i].modify))
            return true;
    }
    if (modify->routing)
        return modify->routing->has_before_row;
    return modify->triggers && (modify->triggers->before_row & event);
}
