// SPDX-License-Identifier: Apache-2.0
//
// Runs REINDEX (UPGRADE) under the server's default settings.
// See upgrade.h.
#include "node/upgrade.h"

#include "catalog/types/collation.h"
#include "session/own_session.h"
#include "sql/optimise/index_edition.h"

/* A prepared transaction may hold the table's lock, and nobody can finish it yet. */
#define UPGRADE_COMMAND "SET lock_timeout = 100; REINDEX (UPGRADE) INDEX"

typedef struct Upgrade {
    Node *node;
    const Catalog *catalog;
} Upgrade;

static bool has_quoted_digit(Str sql)
{
    bool quoted = false;

    for (size_t i = 0; i < sql.len; i++) {
        quoted ^= sql.ptr[i] == '\'';
        if (quoted && sql.ptr[i] >= '0' && sql.ptr[i] <= '9')
            return true;
    }
    return false;
}

static bool upgrade_index(void *arg, const Object *object)
{
    const Upgrade *upgrade = arg;
    const Index *index = (const Index *)object;
    const Object *database = catalog_by_oid(upgrade->catalog, object->database);
    const Object *schema = catalog_by_oid(upgrade->catalog, object->schema);
    bool is_candidate = has_quoted_digit(index->predicate_sql) || !index_order_is_current(index) ||
                        !index_edition_is_current(index);
    OwnSession own = {0};
    Ctx ctx;

    for (uint32_t i = 0; i < index->columns_count; i++)
        is_candidate |= has_quoted_digit(index->columns[i].expr_sql);
    if (!is_candidate || database == NULL || schema == NULL)
        return true;
    ctx_init(&ctx);
    if (own_session_open(&ctx, upgrade->node, own_session_role(upgrade->catalog), database->name,
                         STR("upgrade"), &(SessionSink){0}, &own) == OK) {
        if (own_session_run(&own, UPGRADE_COMMAND, schema, object) != OK)
            error_clear(session_ctx(own.session));
        session_close(own.session);
    }
    ctx_free(&ctx);
    return true;
}

void node_upgrade_indexes(Node *node)
{
    Scope *scope = scope_open(NULL, "upgrade");
    Upgrade upgrade = {node, catalog_open(node->catalogs, scope, 0, NULL)};

    catalog_each(upgrade.catalog, OBJECT_INDEX, upgrade_index, &upgrade);
    scope_close(scope);
}
