// SPDX-License-Identifier: Apache-2.0
//
// Finds the stored expressions of catalog objects, and upgrades those that an earlier release
// stored unresolved. An upgrade is part of the transaction that needs it.
#include "commands/stored/stored.h"

#include "commands/acl/privilege.h"
#include "commands/type_ddl.h"

static void *duplicate(Scope *scope, const void *from, size_t bytes)
{
    void *copy = scope_alloc(scope, bytes + 1);

    return bytes ? memcpy(copy, from, bytes) : copy;
}

static void add(Scope *scope, StoredExprs *list, StoredExpr expr)
{
    if (expr.sql->len > 0)
        array_push(scope, list, expr);
}

static const CheckConstraint *add_checks(Scope *scope, StoredExprs *list, const Table *table,
                                         const CheckConstraint *from, uint32_t count)
{
    CheckConstraint *checks = duplicate(scope, from, count * sizeof *checks);

    for (uint32_t i = 0; i < count; i++)
        add(scope, list,
            (StoredExpr){&checks[i].expr_sql, table, sql_type(OID_BOOL), NULL, &checks[i]});
    return checks;
}

StoredExprs ddl_stored_exprs(Ddl *d, Scope *scope, const Object *object)
{
    StoredExprs list = {0};

    if (object->kind == OBJECT_TABLE) {
        Table *table = duplicate(scope, object, sizeof *table);
        Column *columns = duplicate(scope, table->columns, table->columns_count * sizeof *columns);
        for (Column *c = columns; c < columns + table->columns_count; c++)
            add(scope, &list,
                (StoredExpr){&c->default_sql, c->generated == GENERATED_STORED ? table : NULL,
                             c->type, c, NULL});
        table->columns = columns;
        table->checks = add_checks(scope, &list, table, table->checks, table->checks_count);
        list.copy = &table->object;
    } else if (object->kind == OBJECT_INDEX) {
        Index *index = duplicate(scope, object, sizeof *index);
        IndexColumn *columns =
            duplicate(scope, index->columns, index->columns_count * sizeof *columns);
        const Table *table = (const Table *)catalog_by_oid(d->catalog, index->table);
        for (uint32_t i = 0; i < index->columns_count; i++)
            add(scope, &list, (StoredExpr){.sql = &columns[i].expr_sql, .table = table});
        add(scope, &list,
            (StoredExpr){&index->predicate_sql, table, sql_type(OID_BOOL), NULL, NULL});
        index->columns = columns;
        list.copy = &index->object;
    } else if (object->kind == OBJECT_VIEW) {
        View *view = duplicate(scope, object, sizeof *view);
        Column *columns = duplicate(scope, view->columns, view->columns_count * sizeof *columns);
        for (Column *c = columns; c < columns + view->columns_count; c++)
            add(scope, &list, (StoredExpr){.sql = &c->default_sql, .target = c->type, .column = c});
        view->columns = columns;
        list.copy = &view->object;
    } else if (object->kind == OBJECT_TYPE) {
        UserType *type = duplicate(scope, object, sizeof *type);
        add(scope, &list, (StoredExpr){.sql = &type->default_sql, .target = type->base});
        type->checks = add_checks(scope, &list, ddl_value_table(scope, type), type->checks,
                                  type->checks_count);
        list.copy = &type->object;
    }
    return list;
}

Status ddl_remove_check(Ddl *d, Oid owner, Oid check)
{
    const Object *object = catalog_by_oid(d->catalog, owner);
    Object *copy = object ? ddl_stored_exprs(d, d->scope, object).copy : NULL;
    uint32_t kept = 0;

    if (copy == NULL)
        return OK;
    bool is_table = copy->kind == OBJECT_TABLE;
    uint32_t *count = is_table ? &((Table *)copy)->checks_count : &((UserType *)copy)->checks_count;
    CheckConstraint *checks =
        (CheckConstraint *)(is_table ? ((Table *)copy)->checks : ((UserType *)copy)->checks);
    for (uint32_t i = 0; i < *count; i++) {
        if (checks[i].oid != check)
            checks[kept++] = checks[i];
    }
    *count = kept;
    return catalog_put(d->ctx, d->catalog, copy);
}

Status ddl_resolve_view(Ddl *d, const BindEnv *env, View *view)
{
    Status st = OK;
    StoredReferences depends = {0};

    for (uint32_t i = 0; i < view->depends_count; i++)
        stored_add_reference(d->scope, &depends, view->depends[i]);
    TRY(stored_resolve_view(d->ctx, d->scope, env, view, &view->query_sql, &depends));
    stored_references(d->scope, view->query_sql, &depends);
    view->depends = depends.data;
    view->depends_count = depends.count;
done:
    return st;
}

typedef struct Upgrade {
    Ddl *d;
    BindEnv env;
    Oid type;
    OidList objects;
} Upgrade;

/* A text that no longer binds was broken before, and stays as it is. */
static bool is_improved(Upgrade *u, Status resolved, Str before, Str after)
{
    error_clear(u->d->ctx);
    return resolved == OK && !str_equal(before, after) &&
           stored_refers_to(u->d->scope, after, u->type);
}

/* NULL if nothing changes. */
static View *upgraded_view(Upgrade *u, const View *old)
{
    View *view = duplicate(u->d->scope, old, sizeof *view);
    Status st = ddl_resolve_view(u->d, &u->env, view);

    return is_improved(u, st, old->query_sql, view->query_sql) ? view : NULL;
}

static const Object *upgraded(Upgrade *u, const Object *object)
{
    Ddl *d = u->d;
    bool changed = false;

    if (object == NULL)
        return NULL;
    u->env.role = object->owner;
    if (object->kind == OBJECT_VIEW)
        return (const Object *)upgraded_view(u, (const View *)object);
    StoredExprs list = ddl_stored_exprs(d, d->scope, object);
    for (uint32_t i = 0; i < list.count; i++) {
        const StoredExpr *expr = &list.data[i];
        Str sql = *expr->sql;
        Status st = stored_resolve_expr(d->ctx, d->scope, &u->env, expr->table, expr->target, &sql);
        if (is_improved(u, st, *expr->sql, sql)) {
            *expr->sql = sql;
            changed = true;
        }
    }
    Table *table = object->kind == OBJECT_TABLE ? (Table *)list.copy : NULL;
    const View *view = table && table->definition ? upgraded_view(u, table->definition) : NULL;
    if (view)
        table->definition = view;
    return changed || view ? list.copy : NULL;
}

static bool collect(void *arg, const Object *object)
{
    Upgrade *u = arg;

    array_push(u->d->scope, &u->objects, object->oid);
    return true;
}

Status ddl_upgrade_enum_users(Ddl *d, Oid type)
{
    static const ObjectKind kinds[] = {OBJECT_TYPE, OBJECT_TABLE, OBJECT_INDEX, OBJECT_VIEW};
    Status st = OK;
    Upgrade u = {.d = d, .env = *d->bind, .type = type};

    u.env.stored = true;
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        catalog_each(d->catalog, kinds[i], collect, &u);
    for (uint32_t i = 0; i < u.objects.count; i++) {
        Oid oid = u.objects.data[i];
        const Object *object = upgraded(&u, catalog_by_oid(d->catalog, oid));
        TRY(ctx_check_cancel(d->ctx));
        if (object == NULL)
            continue;
        Oid locked = object->kind == OBJECT_INDEX ? ((const Index *)object)->table : oid;
        ddl_permit(d, locked); /* the meaning stays the same, whoever owns it */
        ddl_permit(d, oid);
        TRY(ddl_lock(d, locked, TABLE_ACCESS_EXCLUSIVE));
        object = upgraded(&u, catalog_by_oid(d->catalog, oid));
        if (object)
            TRY(catalog_put(d->ctx, d->catalog, object));
    }
done:
    return st;
}
