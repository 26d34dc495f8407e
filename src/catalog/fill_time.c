// SPDX-License-Identifier: Apache-2.0
//
// The time is a property of the table. A commit does not know its own time in advance, so 0 stands
// for the table's version until the table changes again. See fill_time.h.
#include "catalog/fill_time.h"

#include "catalog/property/property.h"
#include "catalog/statistics.h"

#include <stdlib.h>

#define AT_COMMIT 0

uint64_t object_changed_at(const Object *object)
{
    const Table *table = (const Table *)object;
    bool analysed = object->kind == OBJECT_TABLE && table->statistics && table->statistics->since;

    return analysed ? table->statistics->since : object->version;
}

static bool is_filled_at_commit(const Object *table)
{
    const char *filled = property_get(table, PROPERTY_FILLED_AT);

    return filled && strtoull(filled, NULL, 10) == AT_COMMIT;
}

uint64_t table_fill_time(const Object *table)
{
    const char *filled = property_get(table, PROPERTY_FILLED_AT);

    if (!is_filled_at_commit(table))
        return filled ? strtoull(filled, NULL, 10) : 0;
    /* A transaction sees the rows that it has copied itself. */
    return table->version == UINT64_MAX ? 0 : object_changed_at(table);
}

void table_set_fill_time(Scope *scope, Object *table, uint64_t time)
{
    property_set(
        scope, table, "",
        (Property){PROPERTY_FILLED_AT, scope_printf(scope, "%llu", (unsigned long long)time)});
}

void table_fill_at_commit(Scope *scope, Object *table)
{
    table_set_fill_time(scope, table, AT_COMMIT);
}

void table_keep_fill_time(Scope *scope, const Table *old, Table *next)
{
    if (old && old->relation_id == next->relation_id && is_filled_at_commit(&next->object))
        table_set_fill_time(scope, &next->object, table_fill_time(&old->object));
}
