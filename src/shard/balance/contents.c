// SPDX-License-Identifier: Apache-2.0
//
// Walks the catalog and looks up each relation's shard map. Repairs, partial backups and the view
// dbaspot.set_contents use it to say which tables a set affects. See contents.h.
#include "shard/balance/contents.h"

#include "base/map.h"
#include "catalog/incremental/incremental.h"
#include "catalog/property/stale.h"
#include "session/own_session.h"
#include "shard/coord/shard_map.h"

#include <stdlib.h>

/* The relations before and after, in decimal, with a blank between. */
#define PROPERTY_SHARDED_FROM "sharded_from"

typedef struct TableSearch {
    Ctx *ctx;
    Scope *scope, *scratch;
    Storage *home;
    const bool *sets;
    TableList *found;
} TableSearch;

static Status is_in_sets(TableSearch *search, RelationId relation, bool *out)
{
    ShardMap *map;
    Status st = rows_read_map(search->ctx, search->scratch, search->home, relation, &map);

    for (uint32_t i = 0; st == OK && map && i < map->count; i++)
        *out |= search->sets[map->shards[i].set];
    return st;
}

static bool visit_table(void *arg, const Object *object)
{
    Status st = OK;
    TableSearch *search = arg;
    const Table *table = (const Table *)object;
    bool is_affected = false;
    RelationId *ids;

    if (!relation_is_sharded(table->relation_id))
        return true;
    scope_reset(search->scratch);
    for (uint32_t i = table_relations(search->scratch, table, &ids); i-- > 0;)
        TRY(is_in_sets(search, ids[i], &is_affected));
    if (is_affected)
        array_push(search->scope, search->found, table);
done:
    return st == OK;
}

Status contents_find_tables(Ctx *ctx, Scope *scope, Storage *home, const Catalog *catalog,
                            const bool sets[SETS_MAX], TableList *out)
{
    TableSearch search = {ctx, scope, scope_open(scope, "shard map"), home, sets, out};

    *out = (TableList){0};
    catalog_each(catalog, OBJECT_TABLE, visit_table, &search);
    scope_close(search.scratch);
    return ctx->error.status;
}

Status contents_keep_reshaped(Ctx *ctx, Storage *home, Timestamp ts, TableList *tables)
{
    Status st = OK;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < tables->count; i++) {
        Timestamp mapped_ts;
        bool is_live;

        TRY(storage_newest(ctx, home, RELATION_SHARD_MAP,
                           relation_key(&tables->data[i]->relation_id), &mapped_ts, &is_live));
        if (mapped_ts > ts)
            tables->data[kept++] = tables->data[i];
    }
    tables->count = kept;
done:
    return st;
}

void contents_note_sharding(Scope *scope, Table *table, RelationId to)
{
    property_set(
        scope, &table->object, "",
        (Property){PROPERTY_SHARDED_FROM, scope_printf(scope, "%u %u", table->relation_id, to)});
}

RelationId contents_former_relation(const Table *table)
{
    const char *value = property_get(&table->object, PROPERTY_SHARDED_FROM);
    char *rest;

    if (!value)
        return 0;
    RelationId former = (RelationId)strtoul(value, &rest, 10);
    return strtoul(rest, NULL, 10) == table->relation_id ? former : 0;
}

const char *contents_name_tables(Scope *scope, const Catalog *catalog, const TableList *tables)
{
    StrBuf *names = scope_new(scope, StrBuf);

    strbuf_init_in(names, scope);
    for (uint32_t i = 0; i < tables->count; i++)
        strbuf_printf(names, "%s%s", i ? ", " : "",
                      table_full_name(catalog, scope, tables->data[i]));
    return str_to_c(scope, strbuf_str(names));
}

void contents_add_views(Scope *scope, const Catalog *catalog, TableList *tables)
{
    U64Map *seen = u64map_new(scope);
    Oid view;

    for (uint32_t i = 0, count = tables->count; i < count; i++) {
        for (Str rest = tables->data[i]->object.properties; incremental_next_view(&rest, &view);) {
            if (!u64map_get(seen, view))
                array_push(scope, tables, (const Table *)catalog_by_oid(catalog, view));
            u64map_put(seen, view, seen);
        }
    }
}

/* Even an index whose entries lie with their rows may be newer than the rows' source. */
Status contents_mark_stale(Ctx *ctx, Scope *scope, Catalog *catalog, const TableList *tables)
{
    Status st = OK;

    for (const Table *const *table = tables->data; table < tables->data + tables->count; table++) {
        for (uint32_t i = 0; i < (*table)->indexes_count && !(*table)->definition; i++) {
            const Index *index = (*table)->indexes[i];

            if (!index->clustered)
                TRY(index_set_stale(ctx, scope, catalog, index->object.oid, true));
        }
        TRY(table_set_stale(ctx, scope, catalog, (*table)->object.oid, true));
    }
done:
    return st;
}

const char *contents_repair_command(const Table *table)
{
    return table->definition ? "REFRESH MATERIALIZED VIEW" : "REINDEX (REPAIR) TABLE";
}

Status contents_repair(Ctx *ctx, Node *node, const Catalog *catalog, const Table *table)
{
    OwnSession own = {.caller_cancel = ctx->cancel};
    Status st = own_session_open(ctx, node, own_session_role(catalog),
                                 catalog_by_oid(catalog, table->object.database)->name,
                                 STR("repair"), &(SessionSink){0}, &own);

    if (st != OK)
        return st;
    TRY(session_parameter(ctx, own.session, STR("lock_timeout"), STR("5s")));
    st = own_session_run(&own, contents_repair_command(table),
                         catalog_by_oid(catalog, table->object.schema), &table->object);
    error_adopt(ctx, session_ctx(own.session));
done:
    session_close(own.session);
    return st;
}
