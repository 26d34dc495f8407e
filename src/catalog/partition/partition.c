// SPDX-License-Identifier: Apache-2.0
//
// Stores partition keys and bounds, orders bounds by memcmp-comparable keys, and writes them as SQL
// conditions. See partition.h.
#include "catalog/partition/partition.h"
#include "catalog/property/property.h"
#include "catalog/property/stale.h"
#include "catalog/types/collation.h"
#include "types/collation/key_collation.h"
#include "types/numeric.h"

#include <stdlib.h>

static const ClassField column_fields[] = {
    CLASS_FIELD(PartitionColumn, sql),
    CLASS_FIELD(PartitionColumn, attnum),
    CLASS_FIELD(PartitionColumn, type),
    {0},
};

static const ClassField key_fields[] = {
    CLASS_FIELD(PartitionKey, strategy),
    CLASS_ARRAY(PartitionKey, columns, column_fields),
    CLASS_ARRAY(PartitionKey, locales, class_str_element),
    {0},
};

static const ClassField value_fields[] = {
    CLASS_FIELD(BoundValue, kind),
    CLASS_FIELD(BoundValue, bytes),
    CLASS_FIELD(BoundValue, sql),
    {0},
};

static const ClassField partition_fields[] = {
    CLASS_FIELD(Partition, table),
    CLASS_FIELD(Partition, is_default),
    CLASS_ARRAY(Partition, values, value_fields),
    CLASS_NUMBER(Partition, modulus),
    CLASS_NUMBER(Partition, remainder),
    {0},
};

const ObjectClass partition_key_class = {
    .noun = "partition key",
    .bytes = sizeof(PartitionKey),
    .fields = key_fields,
};

const ObjectClass partition_class = {
    .noun = "partition",
    .bytes = sizeof(Partition),
    .fields = partition_fields,
};

const PartitionKey *catalog_partition_key(const Catalog *catalog, Scope *scope, Oid table)
{
    ClassObjects found = catalog_parts(catalog, scope, OBJECT_PARTITION_KEY, table);

    return found.count ? (const PartitionKey *)found.data[0] : NULL;
}

Str partition_object_name(Scope *scope, Oid table)
{
    return str_from(scope_printf(scope, "%u", table));
}

const Partition *catalog_partition(const Catalog *catalog, Scope *scope, Oid table)
{
    char digits[20];
    ClassObjects found = catalog_named(catalog, scope, OBJECT_PARTITION,
                                       str_make(digits, int64_format(digits, table)));

    return found.count ? (const Partition *)found.data[0] : NULL;
}

const Table *catalog_partition_parent(const Catalog *catalog, Scope *scope, Oid table)
{
    const Partition *partition = catalog_partition(catalog, scope, table);

    return partition ? (const Table *)catalog_by_oid(catalog, partition->head.parent) : NULL;
}

Datum partition_bound_datum(const PartitionKey *key, const Partition *partition, uint32_t at)
{
    Datum value = {.type = key->columns[at % key->columns_count].type};

    value.is_null = partition->values[at].kind != BOUND_VALUE ||
                    !datum_from_flat_bytes(partition->values[at].bytes, &value);
    return value;
}

void partition_append_key(StrBuf *out, const PartitionKey *key, uint32_t column, BoundKind kind,
                          const Datum *value)
{
    Str locale = partition_key_locale(key, column);

    strbuf_append_char(out, (char)kind);
    if (kind != BOUND_VALUE)
        return;
    KeyColumn order = {.type = value->type,
                       .collation = locale.len ? key_collation_get(locale, (Str){0}) : NULL};
    key_append_datum(out, &order, value);
}

/* Followed by a zero byte, with which it is its own successor. */
static Str bound_key(Scope *scope, const PartitionKey *key, const Partition *partition,
                     uint32_t first)
{
    StrBuf bytes = {0};

    for (uint32_t i = first; i < first + key->columns_count; i++) {
        Datum value = partition_bound_datum(key, partition, i);
        partition_append_key(&bytes, key, i - first, partition->values[i].kind, &value);
    }
    strbuf_append_char(&bytes, '\0');
    Str copy = str_copy(scope, strbuf_str(&bytes));
    strbuf_free(&bytes);
    return (Str){copy.ptr, copy.len - 1};
}

void partition_add_spans(Scope *scope, const PartitionKey *key, const Partition *partition,
                         PartitionSpans *spans)
{
    bool is_range = key->strategy == PARTITION_RANGE;

    for (uint32_t i = 0; i < partition->values_count; i += is_range ? partition->values_count : 1) {
        Str low = bound_key(scope, key, partition, i);
        array_push(scope, spans,
                   (PartitionSpan){low,
                                   is_range ? bound_key(scope, key, partition, key->columns_count)
                                            : (Str){low.ptr, low.len + 1},
                                   partition, NULL});
    }
}

static int compare_spans(const void *a, const void *b)
{
    const PartitionSpan *x = a, *y = b;
    int order = x->partition->is_default - y->partition->is_default;

    order = order ? order : str_compare(x->low, y->low);
    return order ? order : (int)x->partition->remainder - (int)y->partition->remainder;
}

void partition_sort_spans(PartitionSpans *spans)
{
    if (spans->count > 1)
        qsort(spans->data, spans->count, sizeof *spans->data, compare_spans);
}

bool partition_is_pending(const Partition *partition)
{
    const Object *object = &partition->head.object;

    return object->properties.len && property_is_true(object, PROPERTY_DETACH_PENDING);
}

ClassObjects catalog_all_partitions(const Catalog *catalog, Scope *scope, Oid table)
{
    const PartitionKey *key = catalog_partition_key(catalog, scope, table);
    ClassObjects all = catalog_parts(catalog, scope, OBJECT_PARTITION, table);
    PartitionSpans spans = {0};

    for (uint32_t i = 0; key && i < all.count; i++) {
        const Partition *partition = (const Partition *)all.data[i];
        array_push(scope, &spans,
                   (PartitionSpan){.low = partition->values_count
                                              ? bound_key(scope, key, partition, 0)
                                              : STR(""),
                                   .partition = partition});
    }
    partition_sort_spans(&spans);
    for (uint32_t i = 0; i < spans.count; i++)
        all.data[i] = &spans.data[i].partition->head;
    return all;
}

ClassObjects catalog_partitions(const Catalog *catalog, Scope *scope, Oid table)
{
    ClassObjects all = catalog_all_partitions(catalog, scope, table);
    uint32_t kept = 0;

    for (uint32_t i = 0; i < all.count; i++) {
        if (!partition_is_pending((const Partition *)all.data[i]))
            all.data[kept++] = all.data[i];
    }
    all.count = kept;
    return all;
}

/* The key's columns from `at` on, compared with one bound of a range. */
/* Rows are routed by the code points of the strings in jsonb, but its operators follow the
   database's collation. */
static void append_inequality(StrBuf *out, const Catalog *catalog, const PartitionColumn *column,
                              const char *op, const char *value)
{
    bool is_json =
        column->type.oid == OID_JSONB || type_info(column->type.oid)->element == OID_JSONB;

    if (is_json && catalog_collation_locale(catalog, OID_COLLATION_DEFAULT).len)
        strbuf_printf(out, "(pg_catalog.dbaspot_uncollated_compare(%s, %s) %s 0)", column->sql.ptr,
                      value, op);
    else
        strbuf_printf(out, "(%s %s %s)", column->sql.ptr, op, value);
}

static void append_comparison(StrBuf *out, const Catalog *catalog, const PartitionKey *key,
                              const BoundValue *bound, uint32_t at, bool is_lower)
{
    const char *column = key->columns[at].sql.ptr, *value = bound[at].sql.ptr;
    bool is_last = at + 1 == key->columns_count;

    if (bound[at].kind != BOUND_VALUE) {
        strbuf_append_c(out, (bound[at].kind == BOUND_MINVALUE) == is_lower ? "true" : "false");
    } else if (is_last) {
        append_inequality(out, catalog, &key->columns[at], is_lower ? ">=" : "<", value);
    } else {
        strbuf_append_char(out, '(');
        append_inequality(out, catalog, &key->columns[at], is_lower ? ">" : "<", value);
        strbuf_printf(out, " OR ((%s = %s) AND ", column, value);
        append_comparison(out, catalog, key, bound, at + 1, is_lower);
        strbuf_append_c(out, "))");
    }
}

static void append_range(StrBuf *out, const Catalog *catalog, const PartitionKey *key,
                         const Partition *partition)
{
    for (uint32_t i = 0; i < key->columns_count; i++)
        strbuf_printf(out, "%s(%s IS NOT NULL)", i ? " AND " : "(", key->columns[i].sql.ptr);
    for (uint32_t first = 0; first < partition->values_count; first += key->columns_count) {
        if (partition->values[first].kind != BOUND_VALUE)
            continue;
        strbuf_append_c(out, " AND ");
        append_comparison(out, catalog, key, partition->values + first, 0, first == 0);
    }
    strbuf_append_char(out, ')');
}

static void append_list(StrBuf *out, const PartitionColumn *key, const Partition *partition)
{
    const char *column = key->sql.ptr;
    bool is_array = type_info(key->type.oid)->element;
    uint32_t values = 0, written = 0;

    for (uint32_t i = 0; i < partition->values_count; i++)
        values += partition->values[i].kind == BOUND_VALUE;
    bool has_null = values < partition->values_count;
    strbuf_printf(out, "((%s IS %sNULL)", column, has_null ? "" : "NOT ");
    if (values)
        strbuf_printf(out, " %s (%s %s", has_null ? "OR" : "AND", column,
                      values == 1 ? "= "
                      : is_array  ? "IN ("
                                  : "= ANY (ARRAY[");
    for (uint32_t i = 0; i < partition->values_count; i++) {
        if (partition->values[i].kind == BOUND_VALUE)
            strbuf_printf(out, "%s%s", written++ ? ", " : "", partition->values[i].sql.ptr);
    }
    strbuf_append_c(out, values > 1 ? (is_array ? ")))" : "])))") : values ? "))" : ")");
}

static void append_condition(StrBuf *out, const Catalog *catalog, const PartitionKey *key,
                             const Partition *partition)
{
    if (key->strategy == PARTITION_RANGE) {
        append_range(out, catalog, key, partition);
    } else if (key->strategy == PARTITION_LIST) {
        append_list(out, key->columns, partition);
    } else {
        strbuf_printf(out, "satisfies_hash_partition('%u'::oid, %u, %u", key->head.parent,
                      partition->modulus, partition->remainder);
        for (uint32_t i = 0; i < key->columns_count; i++)
            strbuf_printf(out, ", %s", key->columns[i].sql.ptr);
        strbuf_append_char(out, ')');
    }
}

Str partition_condition(const Catalog *catalog, Scope *scope, const Partition *partition)
{
    const PartitionKey *key = catalog_partition_key(catalog, scope, partition->head.parent);
    StrBuf *out = scope_new(scope, StrBuf);

    strbuf_init_in(out, scope);
    if (!partition->is_default) {
        append_condition(out, catalog, key, partition);
        return strbuf_str(out);
    }
    ClassObjects all = catalog_partitions(catalog, scope, key->head.parent);
    for (uint32_t i = 0; i < all.count && !((const Partition *)all.data[i])->is_default; i++) {
        strbuf_append_c(out, i ? " OR " : "(NOT (");
        append_condition(out, catalog, key, (const Partition *)all.data[i]);
    }
    strbuf_append_c(out, out->len ? "))" : "true");
    return strbuf_str(out);
}

Str partition_constraint(const Catalog *catalog, Scope *scope, Oid table)
{
    const Partition *partition = catalog_partition(catalog, scope, table);

    if (partition == NULL)
        return STR("");
    Str own = partition_condition(catalog, scope, partition),
        above = partition_constraint(catalog, scope, partition->head.parent);
    return above.len ? str_from(scope_printf(scope, "(%.*s AND %.*s)", (int)above.len, above.ptr,
                                             (int)own.len, own.ptr))
                     : own;
}

static Str key_text(const Table *table, const IndexColumn *column)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == column->column)
            return table->columns[i].name;
    }
    return column->expr_sql;
}

static bool same_definition(const Table *a_table, const Index *a, const Table *b_table,
                            const Index *b)
{
    bool same = a->unique == b->unique && a->primary == b->primary &&
                a->constraint == b->constraint && a->is_temporal == b->is_temporal &&
                a->method == b->method && a->nulls_not_distinct == b->nulls_not_distinct &&
                a->columns_count == b->columns_count && a->included_count == b->included_count &&
                str_equal(a->predicate_sql, b->predicate_sql);

    for (uint32_t i = 0; same && i < a->columns_count; i++) {
        const IndexColumn *x = &a->columns[i], *y = &b->columns[i];
        same = str_equal(key_text(a_table, x), key_text(b_table, y)) && x->opclass == y->opclass &&
               x->collation == y->collation && str_equal(x->excludes, y->excludes) &&
               x->key.descending == y->key.descending && x->key.nulls_first == y->key.nulls_first;
    }
    return same;
}

/* Among equal indexes, the n-th corresponds to the n-th. */
const Index *partition_matching_index(const Table *from, const Index *index, const Table *to)
{
    uint32_t earlier = 0;

    for (uint32_t i = 0;
         i < from->indexes_count && from->indexes[i]->object.oid != index->object.oid; i++)
        earlier += same_definition(from, index, from, from->indexes[i]);
    for (uint32_t i = 0; to && i < to->indexes_count; i++) {
        if (same_definition(from, index, to, to->indexes[i]) && earlier-- == 0)
            return to->indexes[i];
    }
    return NULL;
}

Oid partition_inherited_constraint(const Catalog *catalog, Scope *scope, const Table *table,
                                   Str name)
{
    const Table *parent = catalog_partition_parent(catalog, scope, table->object.oid);

    for (uint32_t i = 0; parent && i < table->indexes_count; i++) {
        const Index *index = str_equal(table->indexes[i]->object.name, name)
                                 ? partition_matching_index(table, table->indexes[i], parent)
                                 : NULL;
        if (index)
            return index->constraint_oid;
    }
    for (uint32_t i = 0; parent && i < parent->checks_count; i++) {
        if (str_equal(parent->checks[i].name, name))
            return parent->checks[i].oid;
    }
    for (uint32_t i = 0; parent && i < parent->foreign_keys_count; i++) {
        if (str_equal(parent->foreign_keys[i].name, name))
            return parent->foreign_keys[i].oid;
    }
    return 0;
}

bool partition_is_referenced(const Catalog *catalog, Scope *scope, const Table *table)
{
    while (table && table->referrers_count == 0)
        table = catalog_partition_parent(catalog, scope, table->object.oid);
    return table != NULL;
}

bool partition_index_is_valid(const Catalog *catalog, Scope *scope, const Index *index)
{
    const Table *table = (const Table *)catalog_by_oid(catalog, index->table);
    ClassObjects all = catalog_parts(catalog, scope, OBJECT_PARTITION, index->table);

    for (uint32_t i = 0; i < all.count; i++) {
        const Object *part = catalog_by_oid(catalog, ((const Partition *)all.data[i])->table);
        const Index *own = partition_matching_index(table, index, (const Table *)part);
        if (!own || !partition_index_is_valid(catalog, scope, own))
            return false;
    }
    return !index_is_stale(index);
}
