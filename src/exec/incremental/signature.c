// SPDX-License-Identifier: Apache-2.0
//
// TRUNCATE, rewrites and changes to the set of partitions are not logged. A view's signature tells
// of them instead (INCREMENTAL-2). It is the format, the relation of each source, and for each leaf
// partition its source's number, its relation and its links.
#include "base/hash.h"
#include "catalog/fill_time.h"
#include "catalog/partition/partition.h"
#include "exec/incremental/incremental_int.h"

/* Raise it when a state changes its layout or its meaning. Stored views are then rebuilt. */
#define STATE_FORMAT 2

const Table *source_table(const Maintenance *m, uint32_t source)
{
    const Object *object = m->sources.data[source];

    return object->kind == OBJECT_TABLE ? (const Table *)object : NULL;
}

bool source_is_partitioned(const Maintenance *m, uint32_t source)
{
    return m->partitioned >> source & 1;
}

/* A partition that is being detached stays for older snapshots, as it does in their queries. */
static bool is_visible(const Maintenance *m, const Partition *partition)
{
    Timestamp since = partition->head.object.version;

    return !partition_is_pending(partition) ||
           (snapshot_time(m->env.snapshot) < since && since != UINT64_MAX);
}

static void add_leaves(Maintenance *m, uint32_t source, Oid table, uint32_t links)
{
    const Catalog *catalog = m->env.catalog;
    ClassObjects all = catalog_all_partitions(catalog, m->scope, table);

    for (uint32_t i = 0; i < all.count; i++) {
        const Partition *partition = (const Partition *)all.data[i];
        uint32_t below = (uint32_t)hash_u64((uint64_t)links << 32 | partition->head.object.oid);

        if (!is_visible(m, partition))
            continue;
        if (catalog_partition_key(catalog, m->scope, partition->table))
            add_leaves(m, source, partition->table, below);
        else
            array_push(m->scope, &m->leaves,
                       (Leaf){(const Table *)catalog_by_oid(catalog, partition->table), source,
                              below, false});
    }
}

void signature_open(Maintenance *m)
{
    m->sources = incremental_sources(m->env.catalog, m->scope, m->view);
    ASSERT(m->sources.count <= INCREMENTAL_SOURCES_MAX);
    for (uint32_t i = 0; i < m->sources.count; i++) {
        Oid oid = m->sources.data[i]->oid;

        if (incremental_source_number(&m->sources, oid) != i ||
            !catalog_partition_key(m->env.catalog, m->scope, oid))
            continue;
        m->partitioned |= UINT64_C(1) << i;
        add_leaves(m, i, oid, 0);
    }
}

/* Only the leaves of a partitioned table have rows. */
static RelationId relation_of(const Maintenance *m, uint32_t source)
{
    const Table *table = source_table(m, source);

    return table && !source_is_partitioned(m, source) ? table->relation_id : 0;
}

void signature_append(const Maintenance *m, StrBuf *out)
{
    bytes_put_u32(out, STATE_FORMAT);
    for (uint32_t i = 0; i < m->sources.count; i++)
        bytes_put_u32(out, relation_of(m, i));
    for (uint32_t i = 0; i < m->leaves.count; i++) {
        const Leaf *leaf = &m->leaves.data[i];

        bytes_put_u64(out, leaf_key(leaf->source, leaf->table->relation_id));
        bytes_put_u32(out, leaf->links);
    }
}

/* Leaves keep their order, which is that of their bounds. */
bool signature_accept(Maintenance *m, Str stored)
{
    ByteReader in = {.rest = stored};
    bool is_same = bytes_take_u32(&in) == STATE_FORMAT;

    for (uint32_t i = 0; i < m->sources.count; i++)
        is_same &= bytes_take_u32(&in) == relation_of(m, i);
    for (uint32_t i = 0; i < m->leaves.count; i++) {
        Leaf *leaf = &m->leaves.data[i];
        ByteReader next = in;

        leaf->is_new = bytes_take_u64(&next) != leaf_key(leaf->source, leaf->table->relation_id) ||
                       bytes_take_u32(&next) != leaf->links || next.bad;
        m->has_new_leaves |= leaf->is_new;
        if (!leaf->is_new)
            in = next;
        else /* only a plan can find the rows that a rewritten table had at an older snapshot */
            is_same &= table_fill_time(&leaf->table->object) <= snapshot_time(m->env.snapshot);
    }
    return is_same && !in.bad && in.rest.len == 0;
}
