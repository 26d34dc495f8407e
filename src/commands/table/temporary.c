// SPDX-License-Identifier: Apache-2.0
//
// Temporary tables: what happens to them at the end of a transaction and of their session. Rows of
// ON COMMIT DELETE ROWS never leave the transaction that wrote them. One thread.
#include "commands/table/temporary.h"
#include "catalog/lookup.h"

Status ddl_check_on_commit(Ddl *d, Oid schema, AstOnCommit action)
{
    if (action == AST_ON_COMMIT_NONE || schema == catalog_temp_schema(d->catalog))
        return OK;
    return error_raise(d->ctx, E_INVALID_TABLE_DEFINITION,
                       "ON COMMIT can only be used on temporary tables");
}

void ddl_set_on_commit(Ddl *d, const Table *table, AstOnCommit action)
{
    if (action == AST_ON_COMMIT_DELETE || action == AST_ON_COMMIT_DROP)
        catalog_at_commit(d->catalog, table->object.oid, action == AST_ON_COMMIT_DROP);
}

static void init(Ddl *d, Ctx *ctx, Scope *scope, DdlEnv *env)
{
    env->notice = NULL; /* nobody has asked for it */
    env->bind->role = OID_ROLE_POSTGRES;
    *d = (Ddl){.ctx = ctx,
               .scope = scope,
               .env = env,
               .bind = env->bind,
               .catalog = env->exec.catalog,
               .txn = env->exec.txn,
               .cascading = true};
}

/* All that is in these relations was written by this transaction. */
static void forget_rows(Ddl *d, const Table *table)
{
    txn_forget_relation(d->txn, table->relation_id);
    for (uint32_t i = 0; i < table->indexes_count; i++)
        txn_forget_relation(d->txn, table->indexes[i]->relation_id);
}

static bool is_emptied_at_commit(const Ddl *d, Oid oid)
{
    const Table *table;
    bool drop;

    for (uint32_t at = 0; (table = catalog_next_at_commit(d->catalog, &at, &drop)) != NULL;) {
        if (table->object.oid == oid)
            return true;
    }
    return false;
}

/* The rows of a table that references an emptied one would be left without their parents. */
static Status check_referrers(Ddl *d, const Table *table)
{
    for (uint32_t i = 0; i < table->referrers_count; i++) {
        if (is_emptied_at_commit(d, table->referrers[i]))
            continue;
        error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED,
                    "unsupported ON COMMIT and foreign key combination");
        error_detail(
            d->ctx,
            "Table \"%s\" references \"%s\", but they do not have the same ON COMMIT setting.",
            catalog_by_oid(d->catalog, table->referrers[i])->name.ptr, table->object.name.ptr);
        return E_FEATURE_NOT_SUPPORTED;
    }
    return OK;
}

Status ddl_before_commit(Ctx *ctx, Scope *scope, DdlEnv *env)
{
    Status st = OK;
    Ddl d;
    DropSet *set;
    const Table *table;
    uint32_t at = 0, drops = 0;
    bool drop;

    init(&d, ctx, scope, env);
    set = ddl_drop_new(&d, true);
    catalog_pin(d.catalog, scope);
    while ((table = catalog_next_at_commit(d.catalog, &at, &drop)) != NULL) {
        if (drop) {
            ddl_drop_add(set, &table->object);
            drops++;
        } else {
            TRY(check_referrers(&d, table));
            forget_rows(&d, table);
        }
    }
    if (drops)
        TRY(ddl_drop_run(set));
done:
    return st;
}

static bool add_to_drop(void *set, const Object *object)
{
    ddl_drop_add(set, object);
    return true;
}

Status ddl_drop_temporary(Ctx *ctx, Scope *scope, DdlEnv *env)
{
    static const ObjectKind kinds[] = {OBJECT_VIEW, OBJECT_TABLE, OBJECT_SEQUENCE, OBJECT_TYPE,
                                       OBJECT_ANY_CLASS};
    Ddl d;

    init(&d, ctx, scope, env);
    DropSet *set = ddl_drop_new(&d, true);
    ObjectList all = catalog_temporary_objects(d.catalog, scope);

    catalog_pin(d.catalog, scope);
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        object_list_each(&all, kinds[i], add_to_drop, set);
    return ddl_drop_run(set);
}
