// SPDX-License-Identifier: Apache-2.0
//
// Where tables' rows lie: dbaspot.tiers has a row for each tier of a table, dbaspot.files one for
// each of its files of columns, dbaspot.moving one for the table whose rows become columns now,
// dbaspot.storage one for all that the node stores. Figures are storage's estimates of now,
// whatever the statement's snapshot. Those of a sharded table come from its sets' leaders.
#include "catalog/acl.h"
#include "catalog/manager_int.h"
#include "catalog/view_int.h"
#include "storage/spot/spot.h"
#include "txn/remote_monitor.h"
#include "types/io.h"

static void write_names(const ViewWalk *walk, const Object *table)
{
    const Object *schema = catalog_by_oid(walk->catalog, table->schema);

    writer_text(walk->writer, schema ? schema->name : STR(""));
    writer_text(walk->writer, table->name);
}

typedef struct TableRows {
    const ViewWalk *walk;
    const Object *table;
} TableRows;

typedef struct StorageWalk {
    ViewWalk view;
    bool lists_files;
    U64Map *sharded; /* ShardedStorage by relation; NULL until a sharded table is met */
} StorageWalk;

/* *out NULL: the table is unsharded, or no set has told about it. */
static Status find_sharded(StorageWalk *walk, RelationId relation, const ShardedStorage **out)
{
    Status st = OK;

    *out = NULL;
    if (!relation_is_sharded(relation))
        return OK;
    if (!walk->sharded)
        TRY(txn_manager_survey_shards(walk->view.ctx, catalog_manager(walk->view.catalog)->txns,
                                      writer_scope(walk->view.writer), walk->lists_files,
                                      &walk->sharded));
    *out = u64map_get(walk->sharded, relation);
done:
    return st;
}

/* A bound as the values of the table's key, "(7,Ada)"; NULL if there is none, or no such key. */
static void write_bound(RowWriter *w, const Table *table, Str key)
{
    static const TypeIoContext io;
    Scope *scope = writer_scope(w);
    StrBuf text;
    Datum value;
    Ctx ctx;
    bool is_whole = key.len && table->key_columns_count;

    ctx_init(&ctx);
    strbuf_init(&text);
    for (uint32_t i = 0; i < table->key_columns_count && is_whole; i++) {
        is_whole =
            key_decode(&ctx, scope, &table->key_columns[i], &key, &value) == OK && !value.is_null;
        strbuf_append_char(&text, i ? ',' : '(');
        if (is_whole)
            type_output_datum(&text, &value, &io);
    }
    strbuf_append_char(&text, ')');
    if (is_whole)
        writer_text(w, str_copy(scope, strbuf_str(&text)));
    else
        writer_null(w);
    strbuf_free(&text);
    ctx_free(&ctx);
}

static void write_file(void *arg, const StorageFile *file)
{
    const TableRows *rows = arg;
    RowWriter *w = rows->walk->writer;
    const Table *table = (const Table *)rows->table;

    write_names(rows->walk, rows->table);
    writer_text(w, str_copy(writer_scope(w), file->name));
    writer_int(w, (int64_t)file->rows_count);
    writer_int(w, file->groups_count);
    writer_int(w, (int64_t)file->bytes);
    bool readable = acl_session_may_read(rows->walk->catalog, rows->table);
    write_bound(w, table, readable ? file->low : (Str){0});
    write_bound(w, table, readable ? file->high : (Str){0});
    writer_int(w, (int64_t)file->blooms_asked);
    writer_int(w, (int64_t)file->blooms_denied);
    writer_int(w, (int64_t)file->row_file_bytes);
    writer_end(w);
}

static bool write_files(void *arg, const Object *object)
{
    StorageWalk *walk = arg;
    TableRows rows = {.walk = &walk->view, .table = object};
    RelationId relation = ((const Table *)object)->relation_id;
    const ShardedStorage *sharded;

    if (find_sharded(walk, relation, &sharded) != OK)
        return false;
    for (uint32_t i = 0; sharded && i < sharded->files.count; i++)
        write_file(&rows, &sharded->files.data[i]);
    storage_each_file(catalog_manager(walk->view.catalog)->storage, relation, write_file, &rows);
    return true;
}

Status view_dbaspot_files(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    StorageWalk walk = {.view = {ctx, writer, catalog}, .lists_files = true};

    catalog_each(catalog, OBJECT_TABLE, write_files, &walk);
    return ctx->error.status;
}

static void write_count(RowWriter *w, uint64_t count)
{
    if (count)
        writer_int(w, (int64_t)count);
    else
        writer_null(w);
}

/* The tier's line, if the table has anything there. */
static void write_tier(const TableRows *rows, const char *name, const StorageTier *tier)
{
    RowWriter *w = rows->walk->writer;

    if (tier->rows == 0)
        return;
    write_names(rows->walk, rows->table);
    writer_text(w, str_from(name));
    writer_int(w, (int64_t)tier->rows);
    writer_int(w, (int64_t)tier->bytes);
    write_count(w, tier->generations);
    write_count(w, tier->files);
    writer_end(w);
}

static bool write_tiers(void *arg, const Object *object)
{
    StorageWalk *walk = arg;
    TableRows rows = {.walk = &walk->view, .table = object};
    RelationId relation = ((const Table *)object)->relation_id;
    const ShardedStorage *sharded;
    StorageTiers tiers;

    if (find_sharded(walk, relation, &sharded) != OK)
        return false;
    if (sharded)
        tiers = sharded->tiers;
    else
        storage_relation_tiers(catalog_manager(walk->view.catalog)->storage, relation, &tiers);
    write_tier(&rows, "memory", &tiers.memory);
    write_tier(&rows, "row store", &tiers.store);
    write_tier(&rows, "files", &tiers.files);
    return true;
}

Status view_dbaspot_tiers(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    StorageWalk walk = {.view = {ctx, writer, catalog}};

    catalog_each(catalog, OBJECT_TABLE, write_tiers, &walk);
    return ctx->error.status;
}

static bool write_moving(void *arg, const Object *object)
{
    const ViewWalk *walk = arg;
    Storage *storage = catalog_manager(walk->catalog)->storage;
    RelationId relation = ((const Table *)object)->relation_id;
    uint64_t written, rows, bytes;

    if (!storage_relation_moving(storage, relation, &written))
        return true;
    storage_relation_size(storage, relation, &rows, &bytes);
    write_names(walk, object);
    writer_int(walk->writer, (int64_t)written);
    writer_int(walk->writer, (int64_t)rows);
    writer_end(walk->writer);
    return true;
}

Status view_dbaspot_moving(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    ViewWalk walk = {ctx, writer, catalog};

    catalog_each(catalog, OBJECT_TABLE, write_moving, &walk);
    return ctx->error.status;
}

Status view_dbaspot_storage(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog)
{
    StorageStats stats;

    storage_stats(catalog_manager(catalog)->storage, &stats);
    const uint64_t figures[] = {
        stats.delta_bytes,         stats.generations_count, stats.wos_bytes,
        stats.files_bytes,         stats.files_count,       stats.log_bytes,
        stats.cache_bytes,         stats.cache_hits,        stats.cache_misses,
        stats.flushes_count,       stats.moves_count,       stats.commits_count,
        stats.fsyncs_count,        stats.cache_loads,       stats.cache_evictions,
        stats.page_reads,          stats.row_file_bytes,    stats.row_file_reads,
        stats.row_file_read_bytes,
    };
    for (size_t i = 0; i < ARRAY_COUNT(figures); i++)
        writer_int(writer, (int64_t)figures[i]);
    writer_end(writer);
    return OK;
}

static void write_ratio(RowWriter *w, uint64_t part, uint64_t whole)
{
    if (whole)
        writer_real(w, (double)part / (double)whole);
    else
        writer_null(w);
}

static bool write_spot(void *arg, const Object *object)
{
    const ViewWalk *walk = arg;
    const Table *table = (const Table *)object;
    RowWriter *w = walk->writer;
    SpotStats stats = {0};

    spot_add_stats(catalog_storage(walk->catalog), table->relation_id, &stats);
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (!table->indexes[i]->clustered)
            spot_add_stats(catalog_storage(walk->catalog), table->indexes[i]->relation_id, &stats);
    }
    if (stats.rows + stats.hits + stats.misses == 0 || !acl_session_may_read(walk->catalog, object))
        return true;
    write_names(walk, object);
    writer_int(w, (int64_t)stats.rows);
    writer_int(w, (int64_t)stats.bytes);
    writer_int(w, (int64_t)stats.hits);
    writer_int(w, (int64_t)stats.misses);
    write_ratio(w, stats.hits, stats.hits + stats.misses);
    writer_int(w, (int64_t)stats.prefetched);
    writer_int(w, (int64_t)stats.prefetch_hits);
    write_ratio(w, stats.prefetch_hits, stats.prefetched);
    writer_int(w, (int64_t)stats.warmed);
    writer_end(w);
    return true;
}

Status view_dbaspot_spot(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    ViewWalk walk = {ctx, writer, catalog};

    catalog_each(catalog, OBJECT_TABLE, write_spot, &walk);
    return ctx->error.status;
}
