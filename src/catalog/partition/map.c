// SPDX-License-Identifier: Apache-2.0
//
// Spans do not overlap, so both their beginnings and their ends are sorted. Hash partitions are
// sorted by remainder, and no two of them have the same. See map.h.
#include "catalog/partition/map.h"

#include "catalog/lookup.h"
#include "func/hash/partition_hash.h"

void partition_bounds_add(PartitionBounds *bounds, Scope *scope, const Partition *partition,
                          const void *target)
{
    uint32_t first = bounds->spans.count, at = 0;

    ASSERT(!partition->is_default);
    if (partition->modulus) {
        array_push(scope, &bounds->spans, (PartitionSpan){.partition = partition});
        while (at < bounds->moduli.count && bounds->moduli.data[at] != partition->modulus)
            at++;
        if (at == bounds->moduli.count)
            array_push(scope, &bounds->moduli, partition->modulus);
    } else {
        partition_add_spans(scope, bounds->key, partition, &bounds->spans);
    }
    while (first < bounds->spans.count)
        bounds->spans.data[first++].target = target;
}

static const void *make_map(const Catalog *catalog, Scope *scope, Oid table)
{
    PartitionMap *map = scope_new(scope, PartitionMap);

    map->bounds.key = catalog_partition_key(catalog, scope, table);
    ASSERT(map->bounds.key != NULL);
    map->partitions = catalog_all_partitions(catalog, scope, table);
    for (uint32_t i = 0; i < map->partitions.count; i++) {
        const Partition *partition = (const Partition *)map->partitions.data[i];

        if (partition->is_default)
            map->otherwise = partition;
        else
            partition_bounds_add(&map->bounds, scope, partition, &map->partitions.data[i]);
    }
    partition_sort_spans(&map->bounds.spans);
    return map;
}

const PartitionMap *catalog_partition_map(const Catalog *catalog, Scope *scope, Oid table)
{
    return catalog_parts_summary(catalog, scope, table, make_map);
}

uint32_t partition_bounds_begun(const PartitionBounds *bounds, Str sort_key)
{
    uint32_t low = 0, high = bounds->spans.count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (str_compare(bounds->spans.data[middle].low, sort_key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

uint32_t partition_bounds_ended(const PartitionBounds *bounds, Str sort_key)
{
    uint32_t low = 0, high = bounds->spans.count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (str_compare(bounds->spans.data[middle].high, sort_key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static const PartitionSpan *find_remainder(const PartitionSpans *spans, uint32_t remainder)
{
    uint32_t low = 0, high = spans->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (spans->data[middle].partition->remainder == remainder)
            return &spans->data[middle];
        if (spans->data[middle].partition->remainder < remainder)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

static const PartitionSpan *find_hashed(const PartitionBounds *bounds, const Datum *values)
{
    uint64_t hash = 0;

    for (uint32_t i = 0; i < bounds->key->columns_count; i++) {
        Str locale = partition_key_locale(bounds->key, i);
        Datum value = locale.len ? partition_hash_collated(&values[i], locale) : values[i];

        hash = partition_hash_add(hash, &value);
    }
    for (uint32_t i = 0; i < bounds->moduli.count; i++) {
        uint32_t modulus = bounds->moduli.data[i];
        const PartitionSpan *span = find_remainder(&bounds->spans, (uint32_t)(hash % modulus));

        if (span && span->partition->modulus == modulus)
            return span;
    }
    return NULL;
}

const PartitionSpan *partition_bounds_find(const PartitionBounds *bounds, StrBuf *buffer,
                                           const Datum *values)
{
    const PartitionKey *key = bounds->key;

    if (key->strategy == PARTITION_HASH)
        return find_hashed(bounds, values);
    strbuf_clear(buffer);
    for (uint32_t i = 0; i < key->columns_count; i++) {
        if (key->strategy == PARTITION_RANGE && values[i].is_null)
            return NULL;
        partition_append_key(buffer, key, i, values[i].is_null ? BOUND_NULL : BOUND_VALUE,
                             &values[i]);
    }
    uint32_t at = partition_bounds_ended(bounds, strbuf_str(buffer));
    const PartitionSpan *span = at < bounds->spans.count ? &bounds->spans.data[at] : NULL;

    return span && str_compare(span->low, strbuf_str(buffer)) <= 0 ? span : NULL;
}
