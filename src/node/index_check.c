// SPDX-License-Identifier: Apache-2.0
//
// Runs REINDEX (VERIFY) in a session of the node's own, and on a thread of its own: the caller may
// be in the middle of a statement, and meanwhile watches who waits for the session. See
// index_check.h.
#include "node/index_check.h"

#include "base/memory.h"
#include "catalog/property/stale.h"
#include "os/clock.h"
#include "os/incident.h"
#include "session/feature/feature.h"
#include "session/own_session.h"
#include "txn/lock.h"

#include <stdlib.h>

#define WATCH_NS INT64_C(50000000)

// --- listing ------------------------------------------------------------------------------------

typedef struct Listing {
    Scope *scope;
    Node *node;
    const Catalog *catalog;
    ListedIndexes indexes;
} Listing;

static uint64_t bytes_of(Node *node, RelationId relation)
{
    uint64_t rows, bytes;

    storage_relation_size(node->storage, relation, &rows, &bytes);
    return bytes;
}

/* A directory that is checked offline lacks the rows of its sharded tables. A stale index is known
   to differ, and is being repaired. */
static bool add_table(void *arg, const Object *object)
{
    Listing *listing = arg;
    Node *node = listing->node;
    const Table *table = (const Table *)object;

    if (!catalog_by_oid(listing->catalog, object->schema) ||
        (relation_is_sharded(table->relation_id) && !node->is_clustered) ||
        (table->definition && !table->definition->populated))
        return true;
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];

        if (index->relation_id == table->relation_id || index_is_stale(index))
            continue;
        array_push(listing->scope, &listing->indexes,
                   ((ListedIndex){object->database, index->object.oid,
                                  bytes_of(node, table->relation_id) +
                                      bytes_of(node, index->relation_id)}));
    }
    return true;
}

static bool add_database(void *arg, const Object *database)
{
    Listing *listing = arg;
    Scope *scope = scope_open(NULL, "indexes");

    listing->catalog = catalog_open(listing->node->catalogs, scope, database->oid, NULL);
    catalog_each(listing->catalog, OBJECT_TABLE, add_table, listing);
    scope_close(scope);
    return true;
}

ListedIndexes index_check_list(Scope *scope, Node *node)
{
    Listing listing = {.scope = scope, .node = node};
    Scope *own = scope_open(NULL, "databases");

    catalog_each(catalog_open(node->catalogs, own, 0, NULL), OBJECT_DATABASE, add_database,
                 &listing);
    scope_close(own);
    return listing.indexes;
}

static bool is_other_index(void *arg, const Object *object)
{
    RelationId *wanted = arg;

    if (((const Index *)object)->relation_id == *wanted)
        *wanted = 0;
    return *wanted != 0;
}

bool index_check_is_current(Node *node, const char *incident_path)
{
    Scope *scope = scope_open(NULL, "indexes");
    RelationId wanted = (RelationId)strtoul(strrchr(incident_path, '/') + 1, NULL, 10);

    catalog_each(catalog_open(node->catalogs, scope, 0, NULL), OBJECT_INDEX, is_other_index,
                 &wanted);
    scope_close(scope);
    return wanted == 0;
}

// --- one index ----------------------------------------------------------------------------------

typedef struct Comparison {
    OwnSession own;
    const Object *schema, *index;
    _Atomic bool is_cancelled;
    Event ended;
} Comparison;

static void compare(void *arg)
{
    Comparison *self = arg;

    Status st = own_session_run(&self->own, "REINDEX (VERIFY) INDEX", self->schema, self->index);
    ASSERT(st == session_ctx(self->own.session)->error.status);
    event_set(&self->ended);
}

static Status supervise(Ctx *ctx, Node *node, Comparison *self, bool yields)
{
    Status st = OK;
    int32_t pid = session_info(self->own.session)->backend_pid;
    Ctx *failed = session_ctx(self->own.session);
    Thread thread = {0};

    event_init(&self->ended);
    TRY(thread_start(ctx, &thread, "index check", compare, self));
    while (!event_wait_until(&self->ended, clock_mono_ns() + WATCH_NS)) {
        if ((ctx->cancel && *ctx->cancel) ||
            (yields && lock_is_blocking(txn_manager_locks(node->txns), pid)))
            self->is_cancelled = true;
    }
    thread_join(&thread);
    TRY(ctx_check_cancel(ctx));
    if (failed->error.status == E_QUERY_CANCELED) /* also by DROP DATABASE */
        FAIL(ctx, E_LOCK_NOT_AVAILABLE, "the check gave way to another session");
    if (failed->error.status != E_UNDEFINED_TABLE && failed->error.status != E_INVALID_SCHEMA_NAME)
        error_adopt(ctx, failed);
    st = ctx->error.status;
done:
    return st;
}

Status index_check_run(Ctx *ctx, Node *node, const ListedIndex *listed, bool yields)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "index check");
    const Catalog *catalog = catalog_open(node->catalogs, scope, listed->database, NULL);
    const Index *index = (const Index *)catalog_by_oid(catalog, listed->index);
    Comparison self = {.own.caller_cancel = &self.is_cancelled};

    self.schema = index ? catalog_by_oid(catalog, index->object.schema) : NULL;
    if (!self.schema)
        goto done;
    self.index = &index->object;
    TRY(own_session_open_for(ctx, node, catalog, catalog_by_oid(catalog, index->table),
                             STR("check"), &self.own));
    TRY(session_parameter(ctx, self.own.session, STR("statement_timeout"), STR("0")));
    TRY(session_parameter(ctx, self.own.session, STR("lock_timeout"),
                          yields ? STR("100ms") : STR("1min")));
    st = supervise(ctx, node, &self, yields);
    const char *path =
        scope_printf(scope, INCIDENT_INDEX_PATH, node->dir ? node->dir : "", index->relation_id);
    const char *name =
        scope_printf(scope, "index \"%s.%s\" of database \"%s\"",
                     str_to_c(scope, self.schema->name), str_to_c(scope, index->object.name),
                     str_to_c(scope, catalog_by_oid(catalog, listed->database)->name));
    if (st == OK)
        incident_end(INCIDENT_DAMAGED_INDEX, path);
    else if (st == E_INDEX_CORRUPTED)
        incident_note(INCIDENT_DAMAGED_INDEX, path,
                      scope_printf(scope, "%s differs from its table", name));
    else if (!ctx->error.detail) /* such as an error of its expression, whose text names nothing */
        error_detail(ctx, "This happened while checking %s.", name);
done:
    session_close(self.own.session);
    scope_close(scope);
    return st;
}
