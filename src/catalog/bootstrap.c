// SPDX-License-Identifier: Apache-2.0
//
// The first objects of an empty storage, with the oids that PostgreSQL gives them.
// The contract, and which thread may call, stands in the header.
#include "catalog/acl.h"
#include "catalog/manager_int.h"

static Status put(Ctx *ctx, Catalog *catalog, Object *object, ObjectKind kind, Oid oid, Str name)
{
    object->kind = kind;
    object->oid = oid;
    object->name = name;
    object->owner = OID_ROLE_POSTGRES;
    return catalog_put(ctx, catalog, object);
}

static Status put_all(Ctx *ctx, Catalog *catalog)
{
    Status st = OK;
    /* Everybody may look into these schemas; only the owner makes things there. */
    static const AclItem open[] = {
        {OID_ROLE_POSTGRES, OID_ROLE_POSTGRES, ACL_USAGE | ACL_CREATE, 0},
        {0, OID_ROLE_POSTGRES, ACL_USAGE, 0},
    };
    Role role = {.superuser = true,
                 .login = true,
                 .create_db = true,
                 .create_role = true,
                 .inherit = true,
                 .replication = true,
                 .bypass_rls = true,
                 .connection_limit = -1};
    Database template0 = {.connection_limit = -1};
    Database template1 = {.connection_limit = -1};
    Database postgres = {.object.comment = STR("default administrative connection database"),
                         .connection_limit = -1};
    Schema pg_catalog = {.object.comment = STR("system catalog schema"),
                         .object.acl = open,
                         .object.acl_count = ARRAY_COUNT(open)};
    Schema information = {.object.acl = open, .object.acl_count = ARRAY_COUNT(open)};
    Schema public_schema = acl_public_schema(OID_DATABASE_POSTGRES);

    TRY(put(ctx, catalog, &role.object, OBJECT_ROLE, OID_ROLE_POSTGRES, STR("postgres")));
    TRY(put(ctx, catalog, &template0.object, OBJECT_DATABASE, OID_DATABASE_TEMPLATE0,
            STR("template0")));
    TRY(put(ctx, catalog, &template1.object, OBJECT_DATABASE, OID_DATABASE_TEMPLATE1,
            STR("template1")));
    TRY(put(ctx, catalog, &postgres.object, OBJECT_DATABASE, OID_DATABASE_POSTGRES,
            STR("postgres")));
    TRY(put(ctx, catalog, &pg_catalog.object, OBJECT_SCHEMA, OID_SCHEMA_PG_CATALOG,
            STR("pg_catalog")));
    TRY(put(ctx, catalog, &information.object, OBJECT_SCHEMA, OID_SCHEMA_INFORMATION,
            STR("information_schema")));
    public_schema.object.oid = OID_SCHEMA_PUBLIC;
    TRY(catalog_put(ctx, catalog, &public_schema.object));
done:
    return st;
}

Status catalog_bootstrap(Ctx *ctx, CatalogManager *manager)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "bootstrap");
    const Snapshot *snapshot;
    Timestamp durable_ts;
    Txn *txn = NULL;

    TRY(txn_begin(ctx, manager->txns, &(TxnOptions){0}, &txn));
    TRY(txn_statement_begin(ctx, txn, false, &snapshot));
    TRY(put_all(ctx, catalog_open(manager, scope, 0, txn)));
    txn_statement_end(txn);
    st = txn_commit(ctx, txn, &durable_ts);
    txn = NULL;
    if (st == OK)
        TRY(storage_wait_durable(ctx, manager->storage, durable_ts));
done:
    if (txn)
        txn_abort(txn);
    scope_close(scope);
    return st;
}
