// SPDX-License-Identifier: Apache-2.0
//
// Only triggers and checks matter: the expressions of indexes and generated columns are immutable,
// and the root has the domains. See forecast.h.
#include "sql/bind/partition/forecast.h"

#include "catalog/partition/map.h"
#include "catalog/retention/policy.h"

#include <ctype.h>

static void note_triggers(const ModifyPlan *insert, ClassObjects triggers, PartitionForecast *out)
{
    bool updates = insert->conflict && insert->conflict->do_update;
    uint32_t events = TRIGGER_INSERT | (updates ? TRIGGER_UPDATE : 0);

    for (uint32_t i = 0; i < triggers.count; i++) {
        const Trigger *trigger = (const Trigger *)triggers.data[i];

        if (!(trigger->type & TRIGGER_ROW) || !(trigger->type & events) ||
            trigger->mode == TRIGGER_DISABLED)
            continue;
        out->runs_routines = true;
        out->observes_order |= (trigger->type & TRIGGER_BEFORE) || trigger->when_sql.len;
    }
}

/* Stored text names a user's operator or cast with "#", and has no space before the arguments of a
   call. So the usual comparison with a partition's bounds needs no binding. */
static bool may_call(Str sql)
{
    for (size_t i = 1; i < sql.len; i++) {
        unsigned char before = (unsigned char)sql.ptr[i - 1];

        if (sql.ptr[i] == '#' || (sql.ptr[i] == '(' && before != '(' && !isspace(before)))
            return true;
    }
    return false;
}

static Status note_check(Binder *b, const Table *table, Str sql, PartitionForecast *out)
{
    Level *level = scope_new(b->scope, Level);
    ColumnId *ids = scope_new_array(b->scope, ColumnId, table->columns_count + 1);
    Expr *check;

    for (uint32_t i = 0; i < table->columns_count; i++)
        ids[i] = bind_new_column(b, NULL);
    level_init(level, NULL);
    bind_row_item(b, level, table, table->object.name, ids);
    Status st = bind_stored_expr(b, level, CLAUSE_CHECK, sql, &check);

    out->runs_routines |= b->runs_routines;
    out->observes_order |= st == OK && expr_is_volatile(check);
    return st;
}

static Status note_table(Binder *b, const ModifyPlan *insert, const Table *table,
                         PartitionForecast *out)
{
    Status st = OK;
    const Catalog *catalog = b->env->catalog;
    Oid oid = table->object.oid;
    ClassObjects partitions = {0};

    note_triggers(insert, catalog_parts(catalog, b->scope, OBJECT_TRIGGER, oid), out);
    for (uint32_t i = 0; i < table->checks_count; i++) {
        const CheckConstraint *check = &table->checks[i];

        if ((table == insert->table || !check->only_inherited) && may_call(check->expr_sql))
            TRY(note_check(b, table, check->expr_sql, out));
    }
    if (catalog_partition_key(catalog, b->scope, oid))
        partitions = catalog_partition_map(catalog, b->scope, oid)->partitions;
    for (uint32_t i = 0; i < partitions.count && !out->observes_order; i++) {
        Oid below = ((const Partition *)partitions.data[i])->table;

        TRY(note_table(b, insert, (const Table *)catalog_by_oid(catalog, below), out));
    }
    out->runs_routines |= out->observes_order;
done:
    return st;
}

Status bind_partition_forecast(Binder *b, const ModifyPlan *insert, PartitionForecast *out)
{
    Oid root = insert->table->object.oid;

    *out = (PartitionForecast){0};
    note_triggers(insert, retention_inherited_holds(b->env->catalog, b->scope, root), out);
    return note_table(b, insert, insert->table, out);
}
