// SPDX-License-Identifier: Apache-2.0
//
// dbaspot.shards: the shards of this database's tables that the role may read.
// dbaspot.index_shards has those of indexes.
#include "admin/admin_int.h"
#include "catalog/acl.h"
#include "catalog/system_views.h"

typedef struct ShardListing {
    Session *session;
    Ctx *ctx;
    RowWriter *writer;
    bool of_indexes;
    bool has_measured;
    Status status;
} ShardListing;

static void write_shard(RowWriter *writer, uint32_t number, const ShardRow *row)
{
    Datum *replicas = scope_new_array(writer_scope(writer), Datum, row->replicas_count + 1);

    for (uint32_t i = 0; i < row->replicas_count; i++)
        replicas[i] = (Datum){.type = sql_type(OID_INT4), .int32 = (int32_t)row->replicas[i]};
    writer_int(writer, number);
    if (row->leader)
        writer_int(writer, row->leader);
    else
        writer_null(writer);
    writer_array(writer, OID_INT4, replicas, row->replicas_count);
    writer_int(writer, (int64_t)row->rows);
    writer_int(writer, (int64_t)row->bytes);
    writer_c(writer, row->state);
    writer_int(writer, (int64_t)row->copied_rows);
    writer_int(writer, row->set);
    writer_int(writer, row->first_slot);
    writer_int(writer, row->last_slot);
    writer_end(writer);
}

static void write_relation(ShardListing *listing, const Table *table, const Index *index)
{
    const ShardControl *control = &session_node(listing->session)->control.cluster.shards;
    RowWriter *writer = listing->writer;
    ShardRow *rows = NULL;
    uint32_t count = 0;

    listing->status = control->list(control->arg, listing->ctx, writer_scope(writer),
                                    index ? index->relation_id : table->relation_id,
                                    !listing->has_measured, &rows, &count);
    listing->has_measured = true;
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
