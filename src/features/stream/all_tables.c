// SPDX-License-Identifier: Apache-2.0
//
// One flag of the node keeps the publication from being dropped between its look-up and the
// creation of a slot. The statements run in a superuser's session of the node's own, so they commit
// whatever the caller's transaction does. See all_tables.h.
#include "features/stream/all_tables.h"

#include "catalog/external/external.h"
#include "catalog/stream/publication.h"
#include "features/stream/stream_int.h"
#include "os/clock.h"
#include "os/host.h"
#include "session/own_session.h"
#include "storage/format.h"

#define POLL_NS 10000000

static Status run(Ctx *ctx, Node *node, const Catalog *catalog, Oid database, const char *sql)
{
    Status st = OK;
    OwnSession own = {.caller_cancel = ctx->cancel};

    TRY(own_session_open(ctx, node, own_session_role(catalog),
                         catalog_by_oid(catalog, database)->name, STR("wal2json"),
                         &(SessionSink){0}, &own));
    st = own_session_query(&own, sql);
    if (st != OK)
        error_adopt(ctx, session_ctx(own.session));
    session_close(own.session);
done:
    return st;
}

static bool take_turn(Node *node)
{
    return !atomic_exchange(&stream_node(node)->changes_all_tables, true);
}

void all_tables_end(Node *node)
{
    atomic_store(&stream_node(node)->changes_all_tables, false);
}

static Status find_or_create(Ctx *ctx, Scope *scope, Node *node, Oid database, Oid *out)
{
    Status st = OK;
    Catalog *catalog = catalog_open(node->catalogs, scope, database, NULL);

    if (!catalog_global(catalog, OBJECT_PUBLICATION, STR(SLOTS_PUBLICATION)))
        TRY(run(ctx, node, catalog, database,
                "BEGIN READ WRITE; CREATE PUBLICATION " SLOTS_PUBLICATION
                " FOR ALL TABLES; COMMIT"));
    catalog_refresh(catalog);
    const Object *found = catalog_global(catalog, OBJECT_PUBLICATION, STR(SLOTS_PUBLICATION));

    *out = found ? found->oid : OID_INVALID;
    TRY(all_tables_check(ctx, catalog, *out));
done:
    return st;
}

Status all_tables_begin(Ctx *ctx, Session *session, Oid *publication)
{
    Status st = OK;
    Node *node = session_node(session);

    if (session_txn(session) &&
        txn_has_written(session_txn(session))) /* it would wait for itself */
        return error_raise(
            ctx, E_ACTIVE_SQL_TRANSACTION,
            "cannot create logical replication slot in transaction that has performed writes");
    if (!storage_has_current_format(node->storage)) {
        error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                    "a wal2json slot cannot be created during an upgrade");
        error_hint(ctx, "Finalize the upgrade.");
        return E_NOT_IN_PREREQUISITE_STATE;
    }
    Scope *scope = scope_open(NULL, "publication");

    exec_pool_wait_begin(node->pool);
    while (!take_turn(node))
        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
    st = find_or_create(ctx, scope, node, session_database_oid(session), publication);
    if (st != OK)
        all_tables_end(node);
done:
    exec_pool_wait_end(node->pool);
    scope_close(scope);
    return st;
}

Status all_tables_check(Ctx *ctx, const Catalog *catalog, Oid publication)
{
    const Publication *found = (const Publication *)catalog_by_oid(catalog, publication);

    if (found && publication_is_for_slots(found) && found->kinds == CHANGE_ALL && !found->via_root)
        return OK;
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                "the publication \"" SLOTS_PUBLICATION
                "\", which wal2json needs, was dropped or changed");
    error_hint(
        ctx,
        "Drop it and the database's wal2json slots, and copy the tables again with a new slot.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

typedef struct Unused {
    SlotList slots;
    Oid database; /* of the first */
} Unused;

static bool find_unused(void *arg, const Object *object)
{
    Unused *self = arg;

    if (!publication_is_for_slots((const Publication *)object))
        return true;
    for (uint32_t i = 0; i < self->slots.count; i++) {
        if (self->slots.data[i].publication == object->oid && !self->slots.data[i].is_lost)
            return true;
    }
    self->database = object->database;
    return false;
}

Status all_tables_drop_unused(Ctx *ctx, Scope *scope, Node *node, const Catalog *catalog)
{
    Status st = OK;
    Unused unused = {0};

    if (!take_turn(node))
        return OK;
    TRY(slots_list(ctx, scope, node, &unused.slots));
    catalog_each(catalog, OBJECT_PUBLICATION, find_unused, &unused);
    if (unused.database)
        TRY(run(ctx, node, catalog, unused.database,
                "BEGIN READ WRITE; SET LOCAL lock_timeout = 100; DROP PUBLICATION IF "
                "EXISTS " SLOTS_PUBLICATION "; COMMIT"));
done:
    all_tables_end(node);
    return st;
}
