// SPDX-License-Identifier: Apache-2.0
//
// Stores the links between child tables and their parents, and walks them. A temporary child's link
// belongs to its session, so it may outlive a parent that another session drops. See inheritance.h.
#include "catalog/partition/inheritance.h"

#include "catalog/constraint/not_null.h"

#include "base/map.h"
#include "types/numeric.h"

#include <stdlib.h>

static const ClassField child_fields[] = {
    CLASS_FIELD(ChildTable, table),
    CLASS_NUMBER(ChildTable, position),
    {0},
};

const ObjectClass child_table_class = {
    .noun = "inheritance",
    .bytes = sizeof(ChildTable),
    .fields = child_fields,
};

static int by_position(const void *a, const void *b)
{
    uint32_t x = (*(const ChildTable *const *)a)->position;
    uint32_t y = (*(const ChildTable *const *)b)->position;

    return (x > y) - (x < y);
}

static int by_oid(const void *a, const void *b)
{
    Oid x = (*(const Table *const *)a)->object.oid, y = (*(const Table *const *)b)->object.oid;

    return (x > y) - (x < y);
}

ClassObjects inheritance_links(const Catalog *catalog, Scope *scope, Oid table)
{
    char digits[20];
    ClassObjects links = catalog_named(catalog, scope, OBJECT_CHILD_TABLE,
                                       str_make(digits, int64_format(digits, table)));
    uint32_t kept = 0;

    for (uint32_t i = 0; i < links.count; i++) {
        if (catalog_by_oid(catalog, links.data[i]->parent))
            links.data[kept++] = links.data[i];
    }
    links.count = kept;
    if (links.count > 1)
        qsort(links.data, links.count, sizeof *links.data, by_position);
    return links;
}

Tables inheritance_parents(const Catalog *catalog, Scope *scope, Oid table)
{
    ClassObjects links = inheritance_links(catalog, scope, table);
    Tables parents = {0};

    for (uint32_t i = 0; i < links.count; i++)
        array_push(scope, &parents, (const Table *)catalog_by_oid(catalog, links.data[i]->parent));
    return parents;
}

Tables inheritance_children(const Catalog *catalog, Scope *scope, Oid table)
{
    ClassObjects links = catalog_parts(catalog, scope, OBJECT_CHILD_TABLE, table);
    Tables children = {0};

    for (uint32_t i = 0; i < links.count; i++) {
        const Object *child = catalog_by_oid(catalog, ((const ChildTable *)links.data[i])->table);
        if (child) /* DROP removes a table and its links one after the other */
            array_push(scope, &children, (const Table *)child);
    }
    if (children.count > 1)
        qsort(children.data, children.count, sizeof *children.data, by_oid);
    return children;
}

Tables inheritance_family(const Catalog *catalog, Scope *scope, const Table *table)
{
    Tables family = {0};
    U64Map *seen = u64map_new(scope);

    array_push(scope, &family, table);
    for (uint32_t i = 0; i < family.count; i++) {
        Tables children = inheritance_children(catalog, scope, family.data[i]->object.oid);
        for (uint32_t k = 0; k < children.count; k++) {
            if (u64map_get(seen, children.data[k]->object.oid))
                continue;
            u64map_put(seen, children.data[k]->object.oid, (void *)children.data[k]);
            array_push(scope, &family, children.data[k]);
        }
    }
    return family;
}

bool inheritance_has_children(const Catalog *catalog, Scope *scope, Oid table)
{
    return catalog_parts(catalog, scope, OBJECT_CHILD_TABLE, table).count > 0;
}

bool tables_contain(const Tables *tables, Oid table)
{
    for (uint32_t i = 0; i < tables->count; i++) {
        if (tables->data[i]->object.oid == table)
            return true;
    }
    return false;
}

bool table_spans_relations(const Catalog *catalog, Scope *scope, Oid table)
{
    return catalog_partition_key(catalog, scope, table) ||
           inheritance_has_children(catalog, scope, table);
}

const Column *table_column_named(const Table *table, Str name)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (str_equal(table->columns[i].name, name))
            return &table->columns[i];
    }
    return NULL;
}

const CheckConstraint *table_check_named(const Table *table, Str name)
{
    for (uint32_t i = 0; i < table->checks_count; i++) {
        if (str_equal(table->checks[i].name, name))
            return &table->checks[i];
    }
    return NULL;
}

uint32_t inheritance_column_count(const Tables *parents, Str name)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < parents->count; i++)
        count += table_column_named(parents->data[i], name) != NULL;
    return count;
}

uint32_t inheritance_not_null_count(const Tables *parents, Str column)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < parents->count; i++) {
        const Column *own = table_column_named(parents->data[i], column);
        count += own && (own->not_null || not_null_pending(parents->data[i], own));
    }
    return count;
}

uint32_t inheritance_check_count(const Tables *parents, Str name)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < parents->count; i++) {
        const CheckConstraint *check = table_check_named(parents->data[i], name);
        count += check && !check->no_inherit;
    }
    return count;
}
