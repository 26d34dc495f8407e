// SPDX-License-Identifier: Apache-2.0
//
// Declarative partitioning. A partitioned table stores no rows; each partition is an ordinary
// table. Inherited indexes and constraints are not linked: they are recognized by definition and by
// name. Any thread.
#ifndef DBASPOT_CATALOG_PARTITION_PARTITION_H
#define DBASPOT_CATALOG_PARTITION_PARTITION_H

#include "catalog/class/class.h"

#define PARTITION_KEYS_MAX   32
/* pg_class.relpartbound, for which pg_get_expr prints the relation's bound. */
#define PARTITION_BOUND_NODE "{PARTITIONBOUNDSPEC}"

typedef enum PartitionStrategy {
    PARTITION_RANGE = 'r',
    PARTITION_LIST = 'l',
    PARTITION_HASH = 'h',
} PartitionStrategy;

typedef struct PartitionColumn {
    Str sql;         /* resolved text over the table's columns */
    uint32_t attnum; /* 0: an expression */
    SqlType type;
} PartitionColumn;

/* A part of the partitioned table. */
typedef struct PartitionKey {
    ClassObject head;
    PartitionStrategy strategy;
    uint32_t columns_count;
    const PartitionColumn *columns;
    uint32_t locales_count; /* 0 unless an ICU collation matters; then one for each column */
    const Str *locales;     /* empty: byte order */
} PartitionKey;

static inline Str partition_key_locale(const PartitionKey *key, uint32_t column)
{
    return key->locales_count ? key->locales[column] : (Str){0};
}

/* In their sort order. */
typedef enum BoundKind { BOUND_MINVALUE, BOUND_VALUE, BOUND_MAXVALUE, BOUND_NULL } BoundKind;

typedef struct BoundValue {
    BoundKind kind;
    Str bytes; /* datum_flat_bytes */
    Str sql;   /* the same as a resolved literal */
} BoundValue;

/* A part of the partitioned table, named by the oid of the partition's table. */
typedef struct Partition {
    ClassObject head;
    Oid table;
    bool is_default;
    uint32_t values_count;
    const BoundValue *values; /* the list; or the lower, then the upper bound */
    uint32_t modulus, remainder;
} Partition;

/* NULL unless the table is partitioned. */
const PartitionKey *catalog_partition_key(const Catalog *catalog, Scope *scope, Oid table);
/* NULL unless the table is a partition. */
const Partition *catalog_partition(const Catalog *catalog, Scope *scope, Oid table);
/* NULL unless the table is a partition. */
const Table *catalog_partition_parent(const Catalog *catalog, Scope *scope, Oid table);
/* In the order of their bounds, with the default last, and without a pending one. */
ClassObjects catalog_partitions(const Catalog *catalog, Scope *scope, Oid table);
/* The same with a pending one. */
ClassObjects catalog_all_partitions(const Catalog *catalog, Scope *scope, Oid table);
/* Whether a concurrent DETACH of it has begun. */
bool partition_is_pending(const Partition *partition);
Str partition_object_name(Scope *scope, Oid table);

Datum partition_bound_datum(const PartitionKey *key, const Partition *partition, uint32_t at);
/* One column of a row's or bound's sort key; `value` matters for BOUND_VALUE only. */
void partition_append_key(StrBuf *out, const PartitionKey *key, uint32_t column, BoundKind kind,
                          const Datum *value);

/* Sort keys from `low` up to, but without, `high`. */
typedef struct PartitionSpan {
    Str low, high;
    const Partition *partition;
    const void *target; /* for the caller */
} PartitionSpan;

typedef ARRAY(PartitionSpan) PartitionSpans;

/* Adds a range partition's span, or one for each value of a list. */
void partition_add_spans(Scope *scope, const PartitionKey *key, const Partition *partition,
                         PartitionSpans *spans);
void partition_sort_spans(PartitionSpans *spans);
/* The condition on rows that a bound implies, as resolved text; never NULL for a row. */
Str partition_condition(const Catalog *catalog, Scope *scope, const Partition *partition);
/* The same with the conditions of all ancestors; empty unless the table is a partition. */
Str partition_constraint(const Catalog *catalog, Scope *scope, Oid table);
/* The index of `to` that corresponds to an index of its parent or partition; NULL if none does. */
const Index *partition_matching_index(const Table *from, const Index *index, const Table *to);
/* False for an index ON ONLY a partitioned table, until every partition has its own. */
bool partition_index_is_valid(const Catalog *catalog, Scope *scope, const Index *index);
/* The oid of the parent's constraint from which the named one is inherited; else 0. */
Oid partition_inherited_constraint(const Catalog *catalog, Scope *scope, const Table *table,
                                   Str name);
/* Whether a foreign key references the table or one that it is a partition of. */
bool partition_is_referenced(const Catalog *catalog, Scope *scope, const Table *table);

#endif
