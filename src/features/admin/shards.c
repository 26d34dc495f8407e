// SPDX-License-Identifier: Apache-2.0
//
// dbaspot.shards: the shards of this database's tables that the role may read.
// dbaspot.index_shards has those of indexes. dbaspot.set_contents sums them up for all databases.
#include "catalog/acl.h"
#include "catalog/system_views.h"
#include "catalog/table_shards.h"
#include "features/admin/admin_int.h"

typedef struct ShardListing {
    Session *session;
    Ctx *ctx;
    RowWriter *writer;
    const Catalog *all_databases;
    bool of_indexes;
    bool has_measured;
    Status status;
} ShardListing;

static void write_shard(RowWriter *writer, uint32_t number, const ShardRow *row)
{
    writer_int(writer, number);
    writer_nonzero(writer, row->leader);
    admin_write_ids(writer, (NodeIds){row->replicas, row->replicas_count});
    writer_int(writer, (int64_t)row->rows);
    writer_int(writer, (int64_t)row->bytes);
    writer_c(writer, row->state);
    writer_int(writer, (int64_t)row->copied_rows);
    writer_int(writer, row->set);
    writer_int(writer, row->first_slot);
    writer_int(writer, row->last_slot);
    writer_nonzero(writer, row->blocked_by);
    writer_end(writer);
}

static uint32_t list_shards(ShardListing *listing, const Table *table, const Index *index,
                            ShardRow **out)
{
    const ShardControl *control = &session_node(listing->session)->control.cluster.shards;
    uint32_t count = 0;

    listing->status = control->list(control->arg, listing->ctx, writer_scope(listing->writer),
                                    index ? index->relation_id : table->relation_id,
                                    !listing->has_measured, out, &count);
    listing->has_measured = true;
    return count;
}

static void write_relation(ShardListing *listing, const Table *table, const Index *index)
{
    RowWriter *writer = listing->writer;
    ShardRow *rows = NULL;
    uint32_t count = list_shards(listing, table, index, &rows);

    for (uint32_t i = 0; i < count; i++) {
        writer_text(writer,
                    catalog_by_oid(session_catalog(listing->session), table->object.schema)->name);
        writer_text(writer, table->object.name);
        if (index)
            writer_text(writer, index->object.name);
        write_shard(writer, i, &rows[i]);
    }
}

static bool write_table(void *arg, const Object *object)
{
    ShardListing *listing = arg;
    const Table *table = (const Table *)object;

    if (!relation_is_sharded(table->relation_id) ||
        !acl_session_may_read(session_catalog(listing->session), object))
        return true;
    if (!listing->of_indexes)
        write_relation(listing, table, NULL);
    for (uint32_t i = 0; listing->of_indexes && listing->status == OK && i < table->indexes_count;
         i++) {
        if (!table->indexes[i]->clustered)
            write_relation(listing, table, table->indexes[i]);
    }
    return listing->status == OK;
}

static Status write_all(Session *session, Ctx *ctx, bool of_indexes, RowWriter *writer)
{
    ShardListing listing = {
        .session = session, .ctx = ctx, .writer = writer, .of_indexes = of_indexes};

    if (session_node(session)->control.cluster.shards.arg)
        catalog_each(session_catalog(session), OBJECT_TABLE, write_table, &listing);
    return listing.status;
}

Status admin_write_shards(Session *session, Ctx *ctx, RowWriter *writer)
{
    return write_all(session, ctx, false, writer);
}

Status admin_write_index_shards(Session *session, Ctx *ctx, RowWriter *writer)
{
    return write_all(session, ctx, true, writer);
}

// --- dbaspot.set_contents -----------------------------------------------------------------------

static void write_share(const ShardListing *listing, const Table *table, const Index *index,
                        const ShardRow *rows, uint32_t count, uint32_t set)
{
    RowWriter *writer = listing->writer;
    ShardRow sum = {.is_measured = true};
    uint32_t shards = 0;

    for (const ShardRow *row = rows; row < rows + count; row++) {
        if (row->set != set)
            continue;
        shards++;
        sum.rows += row->rows;
        sum.bytes += row->bytes;
        sum.is_measured &= row->is_measured;
    }
    writer_int(writer, set);
    writer_text(writer, catalog_by_oid(listing->all_databases, table->object.database)->name);
    writer_text(writer, catalog_by_oid(listing->all_databases, table->object.schema)->name);
    writer_text(writer, table->object.name);
    if (index)
        writer_text(writer, index->object.name);
    else
        writer_null(writer);
    writer_int(writer, shards);
    writer_int(writer, count);
    if (sum.is_measured) {
        writer_int(writer, (int64_t)sum.rows);
        writer_int(writer, (int64_t)sum.bytes);
    } else {
        writer_null(writer);
        writer_null(writer);
    }
    writer_end(writer);
}

static void write_shares(ShardListing *listing, const Table *table, const Index *index)
{
    ShardRow *rows;
    uint32_t count = list_shards(listing, table, index, &rows);
    bool is_written[UINT8_MAX + 1] = {0};

    for (uint32_t i = 0; i < count; i++) {
        if (!is_written[(uint8_t)rows[i].set])
            write_share(listing, table, index, rows, count, rows[i].set);
        is_written[(uint8_t)rows[i].set] = true;
    }
}

static bool write_contents(void *arg, const Object *object)
{
    ShardListing *listing = arg;
    const Table *table = (const Table *)object;

    if (!relation_is_sharded(table->relation_id))
        return true;
    write_shares(listing, table, NULL);
    for (uint32_t i = 0; listing->status == OK && i < table->indexes_count; i++) {
        if (!table->indexes[i]->clustered)
            write_shares(listing, table, table->indexes[i]);
    }
    return listing->status == OK;
}

Status admin_write_set_contents(Session *session, Ctx *ctx, RowWriter *writer)
{
    Node *node = session_node(session);
    ShardListing listing = {.session = session,
                            .ctx = ctx,
                            .writer = writer,
                            .all_databases =
                                catalog_open(node->catalogs, writer_scope(writer), 0, NULL)};

    if (node->control.cluster.shards.arg)
        catalog_each(listing.all_databases, OBJECT_TABLE, write_contents, &listing);
    return listing.status;
}
