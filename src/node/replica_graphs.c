// SPDX-License-Identifier: Apache-2.0
//
// The graphs of vector indexes are not in the commit stream, and a replica runs no DDL. This job
// compares the catalog's indexes with those of its last step: it removes the graphs of those that
// are gone, and asks for the missing graphs of the others. So the first search after a failover
// already finds them. The job's thread.
#include "node/node_int.h"

#include "session/node_state.h"
#include "sql/plan/nearest.h"

typedef struct Graphs {
    RelationId relation;
    AnnSpec spec;
} Graphs;

/* The graphs that one version of the catalog asks for. */
typedef struct Wanted {
    Scope *scope; /* holds this struct too */
    uint64_t version;
    ARRAY(Graphs) list;
} Wanted;

static bool add_table(void *arg, const Object *object)
{
    Wanted *wanted = arg;
    const Table *table = (const Table *)object;
    Graphs graphs = {.relation = table->relation_id};

    for (uint32_t i = 0; i < table->indexes_count && !relation_is_sharded(graphs.relation); i++) {
        if (vector_index_spec(wanted->scope, table, table->indexes[i], &graphs.spec))
            array_push(wanted->scope, &wanted->list, graphs);
    }
    return true;
}

static Wanted *read_wanted(Scope *parent, const Catalog *catalog)
{
    Scope *scope = scope_open(parent, "vector indexes");
    Wanted *wanted = scope_new(scope, Wanted);

    *wanted = (Wanted){.scope = scope, .version = catalog_version(catalog)};
    catalog_each(catalog, OBJECT_TABLE, add_table, wanted);
    return wanted;
}

static bool wants(const Wanted *wanted, const Graphs *graphs)
{
    for (uint32_t i = 0; i < wanted->list.count; i++) {
        const Graphs *other = &wanted->list.data[i];
        if (other->relation == graphs->relation &&
            memcmp(&other->spec, &graphs->spec, sizeof other->spec) == 0)
            return true;
    }
    return false;
}

static void drop_unwanted(Storage *storage, const Wanted *before, const Wanted *now)
{
    for (uint32_t i = 0; i < before->list.count; i++) {
        const Graphs *graphs = &before->list.data[i];
        if (!wants(now, graphs))
            ann_drop(storage, graphs->relation, &graphs->spec);
    }
}

Status replica_graphs_step(Job *job)
{
    Node *node = job->node;
    Wanted *before = job->state;

    if (!node_is_replica(node)) /* it has been promoted, and its statements do this work */
        return OK;
    const Catalog *catalog = catalog_open(node->catalogs, job->scope, 0, NULL);
    if (catalog_version(catalog) != before->version) {
        job->state = read_wanted(job->lifetime, catalog);
        drop_unwanted(node->storage, before, job->state);
        scope_close(before->scope);
    }
    const Wanted *now = job->state;
    for (uint32_t i = 0; i < now->list.count; i++)
        ann_prepare(node->storage, now->list.data[i].relation, &now->list.data[i].spec);
    return OK;
}

bool replica_graphs_are_needed(const Node *node)
{
    return node->dir && node->has_writers && (node->is_clustered || node_is_replica(node));
}

Status replica_graphs_start(Job *job)
{
    job->state = read_wanted(job->lifetime, catalog_open(job->node->catalogs, job->scope, 0, NULL));
    return OK;
}
