// SPDX-License-Identifier: Apache-2.0
//
// The sorted bounds of one table's partitions, in which a key is found in logarithmic time. The
// catalog keeps a map until the table's partitions change. Any thread.
#ifndef DBASPOT_CATALOG_PARTITION_MAP_H
#define DBASPOT_CATALOG_PARTITION_MAP_H

#include "catalog/partition/partition.h"

/* The bounds of some partitions of one table. */
typedef struct PartitionBounds {
    const PartitionKey *key;
    PartitionSpans spans;   /* see partition_sort_spans; with hashing, one for each partition */
    ARRAY(uint32_t) moduli; /* with hashing, the distinct ones */
} PartitionBounds;

typedef struct PartitionMap {
    ClassObjects partitions;    /* as catalog_all_partitions gives them */
    PartitionBounds bounds;     /* each target is the partition's place in `partitions` */
    const Partition *otherwise; /* the default, which is the last; may be NULL */
} PartitionMap;

/* It lives as long as `scope`, given that the catalog is pinned. REQUIRES: a partitioned table. */
const PartitionMap *catalog_partition_map(const Catalog *catalog, Scope *scope, Oid table);

/* Adds the spans of any partition but the default. The caller sorts them when all are added. */
void partition_bounds_add(PartitionBounds *bounds, Scope *scope, const Partition *partition,
                          const void *target);
/* The span that holds a row with these key values, or NULL. `buffer` is scratch space. */
const PartitionSpan *partition_bounds_find(const PartitionBounds *bounds, StrBuf *buffer,
                                           const Datum *values);
/* The number of spans that begin below a sort key, and that of those which end at or below it. */
uint32_t partition_bounds_begun(const PartitionBounds *bounds, Str sort_key);
uint32_t partition_bounds_ended(const PartitionBounds *bounds, Str sort_key);

#endif
