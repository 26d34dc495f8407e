// SPDX-License-Identifier: Apache-2.0
//
// Reads a graph's description from the relations of its schema; see graph.h.
// Views that do not have the expected first columns are ignored.
#include "sql/cypher/graph.h"

#include "catalog/acl.h"
#include "catalog/external/external.h"

#include <stdlib.h>

typedef struct Search {
    Scope *scope;
    Graph *graph;
} Search;

static bool read_key(const View *view, uint32_t at, const char *prefix, GraphKey *out)
{
    if (at >= view->columns_count ||
        strncmp(view->columns[at].name.ptr, prefix, strlen(prefix)) != 0)
        return false;
    const Column *column = &view->columns[at];
    Oid type = column->type.oid;
    char *end;
    unsigned long table = strtoul(column->name.ptr + strlen(prefix), &end, 10);

    *out = (GraphKey){column->name, (uint32_t)table,
                      type == OID_INT2 || type == OID_INT4 || type == OID_INT8};
    return *end == 0 && table > 0 && table <= GRAPH_TABLES_MAX;
}

static bool add_view(void *arg, const Object *object)
{
    Search *search = arg;
    const View *view = (const View *)object;
    GraphTable table = {.relation = object};

    if (object->schema != search->graph->schema->object.oid ||
        !read_key(view, 0, "_id_", &table.id))
        return true;
    table.is_edge =
        read_key(view, 1, "_start_", &table.start) && read_key(view, 2, "_end_", &table.end);
    table.properties = view->columns + (table.is_edge ? 3 : 1);
    table.properties_count = view->columns_count - (table.is_edge ? 3 : 1);
    array_push(search->scope, &search->graph->tables, table);
    return true;
}

Status graph_find(Ctx *ctx, Scope *scope, const Catalog *catalog, Oid role, Str name, Graph *out)
{
    const Object *extension = catalog_extension(catalog, GRAPH_EXTENSION);
    const Schema *schema = catalog_schema(catalog, name);

    if (!extension || !schema || !catalog_relation(catalog, schema->object.oid, STR(GRAPH_MARKER)))
        return error_raise(ctx, E_INVALID_SCHEMA_NAME, "graph \"%.*s\" does not exist",
                           (int)name.len, name.ptr);
    const Object *vertices = catalog_relation(catalog, schema->object.oid, STR(GRAPH_VERTICES));
    const Object *edges = catalog_relation(catalog, schema->object.oid, STR(GRAPH_EDGES));
    GraphKey id = {STR("id"), 0, true};

    *out = (Graph){.schema = schema,
                   .functions = catalog_by_oid(catalog, extension->schema)->name,
                   .is_stored = vertices && edges};
    if (out->is_stored) {
        array_push(scope, &out->tables, (GraphTable){.relation = vertices, .id = id});
        array_push(scope, &out->tables,
                   (GraphTable){.relation = edges,
                                .is_edge = true,
                                .id = id,
                                .start = {STR("start_id"), 0, true},
                                .end = {STR("end_id"), 0, true}});
    } else {
        catalog_each(catalog, OBJECT_VIEW, add_view, &(Search){scope, out});
    }
    return acl_check_schema_name(ctx, catalog, role, name);
}
