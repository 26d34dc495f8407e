// SPDX-License-Identifier: Apache-2.0
//
// The time is a property of the table. A commit does not know its own time in advance, so 0 stands
// for the table's version until the table changes again. See fill_time.h.
#include "catalog/fill_time.h"

#include "catalog/former_table.h"
#include "catalog/incremental/incremental.h"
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

/* 0 if the property is absent. */
static uint64_t get_number(const Object *table, const char *name)
{
    const char *text = property_get(table, name);

    return text ? strtoull(text, NULL, 10) : 0;
}

static void set_number(Scope *scope, Object *table, const char *name, uint64_t number)
{
    property_set(scope, table, "",
                 (Property){name, scope_printf(scope, "%llu", (unsigned long long)number)});
}

static bool is_filled_at_commit(const Object *table)
{
    return property_get(table, PROPERTY_FILLED_AT) &&
           get_number(table, PROPERTY_FILLED_AT) == AT_COMMIT;
}

uint64_t table_fill_time(const Object *table)
{
    if (table->properties.len == 0)
        return 0;
    if (!is_filled_at_commit(table))
        return get_number(table, PROPERTY_FILLED_AT);
    uint64_t changed_at = object_changed_at(table);

    /* A transaction sees the rows that it has copied itself. */
    return changed_at == UINT64_MAX ? get_number(table, PROPERTY_COPIED_UP_TO) : changed_at;
}

RelationId table_former_relation(const Object *table)
{
    return (RelationId)get_number(table, PROPERTY_ROWS_FROM);
}

void table_set_fill_time(Scope *scope, Object *table, uint64_t time)
{
    set_number(scope, table, PROPERTY_FILLED_AT, time);
}

void table_clear_fill_time(Scope *scope, Object *table)
{
    property_set(scope, table, "", (Property){PROPERTY_FILLED_AT, NULL});
    property_set(scope, table, "", (Property){PROPERTY_ROWS_FROM, NULL});
    property_set(scope, table, "", (Property){PROPERTY_COPIED_UP_TO, NULL});
}

void table_note_rewrite(const Catalog *catalog, Scope *scope, const Table *from, Table *to,
                        bool keeps_values)
{
    const Table *committed = catalog_committed_table(catalog, from->object.oid);
    bool is_first = committed && committed->relation_id == from->relation_id;
    RelationId former = is_first ? from->relation_id : table_former_relation(&from->object);
    /* No other snapshot has seen rows in a relation that this transaction created or truncated. */
    bool had_rows = is_first || (committed && is_filled_at_commit(&from->object));

    table_clear_fill_time(scope, &to->object);
    /* An incremental view computes itself for a snapshot that is older than its state. */
    if (!had_rows || incremental_state_relation(&to->object))
        return;
    table_set_fill_time(scope, &to->object, AT_COMMIT);
    if (keeps_values && former)
        set_number(scope, &to->object, PROPERTY_ROWS_FROM, former);
}

void table_note_copied_commits(Scope *scope, Object *table, uint64_t time)
{
    set_number(scope, table, PROPERTY_COPIED_UP_TO, time);
}

void table_keep_fill_time(Scope *scope, const Table *old, Table *next)
{
    if (!old || old->relation_id != next->relation_id || !is_filled_at_commit(&next->object))
        return;
    if (!is_filled_at_commit(&old->object) || object_changed_at(&old->object) != UINT64_MAX)
        table_set_fill_time(scope, &next->object, table_fill_time(&old->object));
}

Status table_check_fill_time(Ctx *ctx, const Table *table, const Snapshot *snapshot)
{
    if (table_fill_time(&table->object) <= snapshot_time(snapshot))
        return OK;
    return error_raise(ctx, E_SERIALIZATION_FAILURE,
                       "could not serialize access due to concurrent rewrite of table \"%.*s\"",
                       (int)table->object.name.len, table->object.name.ptr);
}
