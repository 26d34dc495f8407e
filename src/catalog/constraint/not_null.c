// SPDX-License-Identifier: Apache-2.0
//
// Derives the names and oids of NOT NULL constraints, and finds columns by them.
// See not_null.h.
#include "catalog/constraint/not_null.h"

#include "catalog/property/property.h"

#define COLUMN_MASK ((1u << DEFAULT_OID_COLUMN_BITS) - 1)

const CheckConstraint *not_null_pending(const Table *table, const Column *column)
{
    for (uint32_t i = 0; i < table->checks_count; i++) {
        if (table->checks[i].not_null_attnum == column->id + 1)
            return &table->checks[i];
    }
    return NULL;
}

const Column *not_null_column(const Table *table, const CheckConstraint *check)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (check->not_null_attnum == table->columns[i].id + 1)
            return &table->columns[i];
    }
    return NULL;
}

static int whole_characters(Str text, size_t bytes)
{
    while (bytes > 0 && bytes < text.len && (text.ptr[bytes] & 0xC0) == 0x80)
        bytes--;
    return (int)bytes;
}

/* The longer of the two names gives way, as in PostgreSQL. */
static Str compose(Scope *scope, Str table, Str column, uint32_t number)
{
    const char *label = number ? scope_printf(scope, "_not_null%u", number) : "_not_null";
    size_t first = table.len, second = column.len;

    while (first + 1 + second + strlen(label) > NAME_BYTES_MAX) {
        if (first > second)
            first--;
        else
            second--;
    }
    return str_from(scope_printf(scope, "%.*s_%.*s%s", whole_characters(table, first), table.ptr,
                                 whole_characters(column, second), column.ptr, label));
}

static bool is_taken(const Table *table, Str name)
{
    bool found = false;

    for (uint32_t i = 0; i < table->columns_count; i++)
        found |= str_equal(table->columns[i].not_null_name, name);
    for (uint32_t i = 0; i < table->checks_count; i++)
        found |= str_equal(table->checks[i].name, name);
    for (uint32_t i = 0; i < table->indexes_count; i++)
        found |= str_equal(table->indexes[i]->object.name, name);
    for (uint32_t i = 0; i < table->foreign_keys_count; i++)
        found |= str_equal(table->foreign_keys[i].name, name);
    return found;
}

/* Earlier columns whose shortened names could be the same. */
static uint32_t count_rivals(const Table *table, const Column *column, Str name)
{
    size_t shared = (NAME_BYTES_MAX - sizeof "__not_null") / 2;
    uint32_t count = 0;

    if (name.len + 3 < NAME_BYTES_MAX || column->name.len < shared)
        return 0;
    for (const Column *other = table->columns; other < column; other++)
        count += other->not_null && other->not_null_name.len == 0 && other->name.len >= shared &&
                 memcmp(other->name.ptr, column->name.ptr, shared) == 0;
    return count;
}

Str not_null_name(Scope *scope, const Table *table, const Column *column)
{
    if (column->not_null_name.len)
        return column->not_null_name;
    Str name = compose(scope, table->object.name, column->name, 0);
    uint32_t number = count_rivals(table, column, name);

    if (number)
        name = compose(scope, table->object.name, column->name, number);
    while (is_taken(table, name))
        name = compose(scope, table->object.name, column->name, ++number);
    return name;
}

const Column *not_null_find(const Catalog *catalog, Scope *scope, const Table *table, Str name)
{
    bool derives = catalog_is_postgres_18(catalog);

    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        const CheckConstraint *pending = not_null_pending(table, column);

        if (pending && str_equal(pending->name, name))
            return column;
        if (column->not_null && (derives || column->not_null_name.len) &&
            str_equal(not_null_name(scope, table, column), name))
            return column;
    }
    return NULL;
}

static const char *own_property(Scope *scope, const Column *column)
{
    return scope_printf(scope, PROPERTY_COLUMN, column->id, "own_not_null");
}

bool not_null_is_marked_own(Scope *scope, const Table *table, const Column *column)
{
    return property_get(&table->object, own_property(scope, column)) != NULL;
}

void not_null_mark_own(Scope *scope, Object *table, const Column *column, bool is_own)
{
    const char *name = own_property(scope, column);

    if (is_own || property_get(table, name))
        property_set(scope, table, "", (Property){name, is_own ? "true" : NULL});
}

Oid not_null_oid(Oid table, const Column *column)
{
    return table << DEFAULT_OID_COLUMN_BITS | (column->id & COLUMN_MASK);
}

Table not_null_holder(const Object *view)
{
    return (Table){.object = *view,
                   .columns = ((const View *)view)->columns,
                   .columns_count = ((const View *)view)->columns_count};
}

typedef struct Search {
    Oid oid;
    const Column *found;
} Search;

static bool search_relation(void *arg, const Object *object)
{
    Search *search = arg;
    Table table = object->kind == OBJECT_VIEW ? not_null_holder(object) : *(const Table *)object;

    for (uint32_t i = 0; i < table.columns_count; i++) {
        const Column *column = &table.columns[i];
        if (column->not_null && not_null_oid(object->oid, column) == search->oid)
            search->found = column;
    }
    return search->found == NULL;
}

/* The upper bits of the owner's oid are lost, so callers try each value of them. */
static const Object *possible_owner(const Catalog *catalog, Oid oid, uint32_t upper)
{
    return catalog_by_oid(catalog,
                          upper << (32 - DEFAULT_OID_COLUMN_BITS) | oid >> DEFAULT_OID_COLUMN_BITS);
}

const Column *not_null_by_oid(const Catalog *catalog, Oid oid)
{
    Search search = {.oid = oid};

    for (uint32_t upper = 0; upper <= COLUMN_MASK && search.found == NULL; upper++) {
        const Object *object = possible_owner(catalog, oid, upper);
        if (object && (object->kind == OBJECT_TABLE || object->kind == OBJECT_VIEW))
            search_relation(&search, object);
    }
    return search.found;
}

/* Earlier releases stored no name. */
Str domain_not_null_name(Scope *scope, const UserType *domain)
{
    const char *stored = property_get(&domain->object, PROPERTY_NOT_NULL_NAME);
    Str name = domain->object.name;
    size_t room = NAME_BYTES_MAX - strlen("_not_null");

    return str_from(stored ? stored
                           : scope_printf(scope, "%.*s_not_null",
                                          whole_characters(name, MIN(name.len, room)), name.ptr));
}

Str domain_not_null_comment(const UserType *domain)
{
    const char *stored = property_get(&domain->object, PROPERTY_NOT_NULL_COMMENT);

    return stored ? str_from(stored) : (Str){0};
}

Oid domain_not_null_oid(const UserType *domain)
{
    return not_null_oid(domain->object.oid, &(Column){0});
}

const UserType *domain_by_not_null(const Catalog *catalog, Oid oid)
{
    for (uint32_t upper = 0; (oid & COLUMN_MASK) == 0 && upper <= COLUMN_MASK; upper++) {
        const Object *object = possible_owner(catalog, oid, upper);

        if (object && object->kind == OBJECT_TYPE && ((const UserType *)object)->not_null)
            return (const UserType *)object;
    }
    return NULL;
}
