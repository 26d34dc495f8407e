// SPDX-License-Identifier: Apache-2.0
//
// The column of a policy is stored by its id, so it can be renamed.
// See policy.h.
#include "catalog/retention/policy.h"

#include "catalog/partition/inheritance.h"
#include "catalog/table_layout.h"

RetentionPolicy retention_policy(const Table *table)
{
    TableLayout layout = table_layout(table->options);
    uint32_t id;

    if (layout.expire_after.len == 0 || !table_layout_next_id(&layout.expire_column, &id))
        return (RetentionPolicy){0};
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == id)
            return (RetentionPolicy){&table->columns[i], layout.expire_after};
    }
    return (RetentionPolicy){0};
}

RetentionPolicy retention_policy_in_force(const Catalog *catalog, Scope *scope, const Table *table)
{
    RetentionPolicy policy = {0};

    for (; table && !policy.column;
         table = catalog_partition_parent(catalog, scope, table->object.oid))
        policy = retention_policy(table);
    return policy;
}

static void add_own_holds(const Catalog *catalog, Scope *scope, Oid table, ClassObjects *holds)
{
    ClassObjects triggers = catalog_parts(catalog, scope, OBJECT_TRIGGER, table);

    for (uint32_t i = 0; i < triggers.count; i++) {
        if (object_is_legal_hold(&triggers.data[i]->object))
            array_push(scope, holds, triggers.data[i]);
    }
}

ClassObjects retention_inherited_holds(const Catalog *catalog, Scope *scope, Oid table)
{
    Tables ancestors = inheritance_parents(catalog, scope, table);
    ClassObjects holds = {0};

    if (ancestors.count && catalog_is_temp(catalog, catalog_by_oid(catalog, table)))
        return holds; /* it must go with its session */
    for (uint32_t i = 0; i < ancestors.count; i++) {
        Oid ancestor = ancestors.data[i]->object.oid;
        Tables parents = inheritance_parents(catalog, scope, ancestor);

        add_own_holds(catalog, scope, ancestor, &holds);
        for (uint32_t k = 0; k < parents.count; k++) {
            if (!tables_contain(&ancestors, parents.data[k]->object.oid))
                array_push(scope, &ancestors, parents.data[k]);
        }
    }
    return holds;
}

ClassObjects retention_holds(const Catalog *catalog, Scope *scope, Oid table)
{
    ClassObjects holds = retention_inherited_holds(catalog, scope, table);

    add_own_holds(catalog, scope, table, &holds);
    return holds;
}

const Datum *retention_held_row(const Catalog *catalog, Scope *scope, const Trigger *hold,
                                const RowShape *shape, const Datum *row)
{
    RowShape held = row_shape_of_relation(catalog_by_oid(catalog, hold->head.parent));

    if (held.type == shape->type)
        return row;
    Datum *values = scope_new_array(scope, Datum, held.count + 1);
    for (uint32_t i = 0; i < held.count; i++) {
        uint32_t at = row_shape_find(shape, held.columns[i].name);
        values[i] = at < shape->count ? row[at] : datum_null(held.columns[i].type);
    }
    return values;
}

bool retention_holds_column(const Catalog *catalog, const Trigger *hold, Str column)
{
    const Table *table = (const Table *)catalog_by_oid(catalog, hold->head.parent);
    const Column *own = table_column_named(table, column);
    bool is_listed = hold->columns_count == 0;

    for (uint32_t i = 0; own && i < hold->columns_count; i++)
        is_listed |= hold->columns[i] == own->id;
    return is_listed && (hold->type & TRIGGER_UPDATE);
}

uint32_t retention_guards(const Catalog *catalog, Scope *scope, const Table *table)
{
    uint32_t count = catalog_parts(catalog, scope, OBJECT_TRIGGER, table->object.oid).count +
                     retention_inherited_holds(catalog, scope, table->object.oid).count;

    for (; table; table = catalog_partition_parent(catalog, scope, table->object.oid)) {
        for (uint32_t i = 0; i < table->referrers_count; i++) {
            const Table *referrer = (const Table *)catalog_by_oid(catalog, table->referrers[i]);
            for (uint32_t k = 0; referrer && k < referrer->foreign_keys_count; k++)
                count += referrer->foreign_keys[k].references == table->object.oid;
        }
    }
    return count;
}

/* Where the option begins in the table's options; their length if it is absent. */
static size_t awaits_at(Str options)
{
    const Str name = STR(RETENTION_AWAITS "=");

    for (size_t at = 0; at + name.len <= options.len; at++) {
        if ((at == 0 || options.ptr[at - 1] == ',') &&
            memcmp(options.ptr + at, name.ptr, name.len) == 0)
            return at;
    }
    return options.len;
}

uint32_t retention_awaited(const Table *table)
{
    size_t at = awaits_at(table->options) + strlen(RETENTION_AWAITS "=");
    uint32_t count = 0;

    if (at < table->options.len)
        (void)table_layout_next_id(&(Str){table->options.ptr + at, table->options.len - at},
                                   &count);
    return count;
}

Str retention_shown_options(const Catalog *catalog, Scope *scope, const Table *table)
{
    Str options = table->options;

    if (!retention_policy_in_force(catalog, scope, table).column ||
        catalog_partition_key(catalog, scope, table->object.oid))
        return options;
    uint32_t guards = retention_guards(catalog, scope, table);
    if (guards <= retention_awaited(table))
        return options;
    size_t at = awaits_at(options), end = at;
    while (end < options.len && options.ptr[end] != ',')
        end++;
    const char *text = options.len ? options.ptr : "";
    return str_from(scope_printf(scope, "%.*s%s" RETENTION_AWAITS "=%u%.*s", (int)at, text,
                                 at && at == options.len ? "," : "", guards,
                                 (int)(options.len - end), text + end));
}
