// SPDX-License-Identifier: Apache-2.0
//
// Only scans see the added indexes, so a write's plan does not maintain them. They follow the real
// ones, which therefore win where the costs are equal. See hypothetical.h.
#include "sql/optimise/paths/hypothetical.h"

void hypothetical_adapt_scan(Optimiser *o, Plan *scan)
{
    const HypotheticalIndexes *added = o->env->planner.hypothetical;
    const Table *table = scan->scan.table;
    HypotheticalIndexes all = {0};

    if (added == NULL)
        return;
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (table->indexes[i]->relation_id != RELATION_HYPOTHETICAL) /* of an earlier visit */
            array_push(o->scope, &all, table->indexes[i]);
    }
    for (uint32_t i = 0; i < added->count; i++) {
        if (added->data[i]->table == table->object.oid)
            array_push(o->scope, &all, added->data[i]);
    }
    Table *copy = scope_new(o->scope, Table);

    *copy = *table;
    copy->indexes = all.data;
    copy->indexes_count = all.count;
    scan->scan.table = copy;
}
