// SPDX-License-Identifier: Apache-2.0
//
// A plain list, since few relations are blocked at a time. Only the mover changes it.
// See blocks.h.
#include "shard/balance/blocks.h"

#include "catalog/table_shards.h"
#include "shard/health/notes.h"

#define RETRY_NS    (1000 * SHARD_MS_NS)
/* A failure is forgotten if it has not recurred for this long; a single one is only logged. */
#define FAILURE_NS  (30000 * SHARD_MS_NS)
#define HOLDERS_MAX 256u

typedef struct Block {
    RelationId relation;
    bool is_active;
    Blocker blocker;
    int64_t failed_ns; /* 0: it has a blocker instead */
} Block;

struct Blocks {
    Coordinator *coordinator;
    Scope *scope;
    ARRAY(Block) all; /* under the coordinator's mutex */
};

static void close_scope(void *scope)
{
    scope_close(scope);
}

Blocks *blocks_new(Coordinator *coordinator)
{
    Blocks *self = scope_new(coordinator->node->scope, Blocks);

    self->coordinator = coordinator;
    self->scope = scope_open(NULL, "blocked moves");
    scope_defer(coordinator->node->scope, close_scope, self->scope);
    return self;
}

static Block *find(Blocks *self, RelationId relation)
{
    for (uint32_t i = 0; i < self->all.count; i++) {
        if (self->all.data[i].relation == relation)
            return &self->all.data[i];
    }
    return NULL;
}

static void put(Blocks *self, Block block)
{
    mutex_lock(&self->coordinator->mutex);
    Block *known = find(self, block.relation);
    if (known)
        *known = block;
    else
        array_push(self->scope, &self->all, block);
    mutex_unlock(&self->coordinator->mutex);
}

static const char *describe(const Blocks *self, Scope *scope, RelationId relation)
{
    const Catalog *catalog = catalog_open(self->coordinator->node->catalogs, scope, 0, NULL);
    const Table *table = table_of_relation(catalog, scope, relation);

    return table ? scope_printf(scope, "table %s", table_full_name(catalog, scope, table))
                 : "a dropped table";
}

void blocks_add(Blocks *self, RelationId relation, const Blocker *blocker)
{
    Scope *scope = scope_open(NULL, "blocked move");
    const char *who = blocker->owner.pid ? scope_printf(scope, "the open transaction of process %d",
                                                        blocker->owner.pid)
                                         : "a prepared transaction";

    put(self, (Block){relation, true, *blocker, 0});
    notes_put(self->coordinator->service->notes,
              (Note){PROBLEM_MOVE_BLOCKED, relation,
                     scope_printf(scope, "a shard move waits for %s", who),
                     describe(self, scope, relation)});
    scope_close(scope);
}

void blocks_add_failure(Blocks *self, RelationId relation, const Error *error)
{
    Scope *scope = scope_open(NULL, "failed move");
    const Block *known = find(self, relation);
    const char *detail =
        scope_printf(scope, "%s: %s", describe(self, scope, relation), error->message);

    if (known && known->failed_ns)
        notes_put(self->coordinator->service->notes,
                  (Note){PROBLEM_MOVE_FAILING, relation, "a shard move keeps failing", detail});
    else
        shard_log(self->coordinator->service, "a shard move failed and will be repeated: %s",
                  error->message);
    put(self, (Block){.relation = relation, .is_active = true, .failed_ns = clock_mono_ns()});
    scope_close(scope);
}

void blocks_remove(Blocks *self, RelationId relation)
{
    Notes *notes = self->coordinator->service->notes;

    mutex_lock(&self->coordinator->mutex);
    Block *block = find(self, relation);
    if (block)
        *block = self->all.data[--self->all.count];
    mutex_unlock(&self->coordinator->mutex);
    notes_clear(notes, PROBLEM_MOVE_BLOCKED, relation);
    notes_clear(notes, PROBLEM_MOVE_FAILING, relation);
}

static bool still_holds(const Blocks *self, const Blocker *blocker)
{
    LockOwnerName holders[HOLDERS_MAX];
    uint32_t count = lock_conflicting(txn_manager_locks(self->coordinator->node->txns),
                                      &blocker->tag, blocker->mode, holders, HOLDERS_MAX);

    for (uint32_t i = 0; i < count; i++) {
        if (holders[i].id == blocker->owner.id && holders[i].pid == blocker->owner.pid)
            return true;
    }
    return false;
}

bool blocks_expire(Blocks *self)
{
    bool has_changed = false;

    for (uint32_t i = self->all.count; i-- > 0;) {
        Block block = self->all.data[i];
        int64_t age_ns = clock_mono_ns() - block.failed_ns;

        if (block.failed_ns ? age_ns > FAILURE_NS : !still_holds(self, &block.blocker)) {
            blocks_remove(self, block.relation);
            has_changed = true;
        } else if (block.failed_ns && block.is_active && age_ns > RETRY_NS) {
            block.is_active = false;
            put(self, block);
            has_changed = true;
        }
    }
    return has_changed;
}

bool blocks_has(Blocks *self, RelationId relation, int32_t *pid)
{
    mutex_lock(&self->coordinator->mutex);
    const Block *block = find(self, relation);
    bool has = block && block->is_active;
    if (pid)
        *pid = has ? block->blocker.owner.pid : 0;
    mutex_unlock(&self->coordinator->mutex);
    return has;
}
