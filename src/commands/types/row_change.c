// SPDX-License-Identifier: Apache-2.0
//
// Keeps stored row values in step with their type. Values hold their fields by position, so that
// storage can compare and print them without the catalog; adding or dropping an attribute therefore
// rewrites the tables that store the type. See composite.h.
#include "catalog/lookup.h"
#include "commands/acl/privilege.h"
#include "commands/stored/used.h"
#include "commands/table/alter_int.h"
#include "commands/table/rewrite.h"
#include "commands/types/composite.h"
#include "exec/referential/referential.h"
#include "sql/stored/attribute.h"

typedef struct Users {
    Ddl *d;
    Oid type;
    OidList tables;
    OidList views;
} Users;

static bool add_table(void *arg, const Object *object)
{
    Users *users = arg;
    Oid own = catalog_object_type(object);

    if (own != users->type && catalog_type_contains(users->d->catalog, own, users->type))
        array_push(users->d->scope, &users->tables, object->oid);
    return true;
}

/* Views that name a composite type or read a relation that holds values of the row type. */
static bool add_view(void *arg, const Object *object)
{
    Users *users = arg;
    const View *view = (const View *)object;
    bool uses = false;

    for (uint32_t i = 0; i < view->depends_count && !uses; i++) {
        Oid used = catalog_object_type(catalog_by_oid(users->d->catalog, view->depends[i]));
        uses = view->depends[i] != type_relation(users->type) &&
               catalog_type_contains(users->d->catalog, used, users->type);
    }
    if (uses)
        array_push(users->d->scope, &users->views, object->oid);
    return true;
}

static bool has_attribute(RowType type, const Column *attribute)
{
    return ddl_column_at(type.columns, type.count, attribute->name) != UINT32_MAX;
}

typedef ARRAY(Reshape) Reshapes;

/* Several attributes go at once if a column has generated ones. */
static Reshapes list_reshapes(Ddl *d, const RowChange *change)
{
    RowType before = change->before, after = catalog_row_type(d->catalog, change->type);
    Reshapes steps = {0};

    for (uint32_t at = before.count; at-- > 0;) {
        if (!has_attribute(after, &before.columns[at]))
            array_push(d->scope, &steps, (Reshape){.type = change->type, .at = at});
    }
    for (uint32_t at = 0; at < after.count; at++) {
        if (!has_attribute(before, &after.columns[at]))
            array_push(d->scope, &steps, (Reshape){change->type, at, after.columns[at].type.oid});
    }
    return steps;
}

/* Converts a stored value. */
static AstNode *reshaped(Ddl *d, const RowChange *change, AstNode *value)
{
    Reshapes steps = list_reshapes(d, change);

    for (uint32_t i = 0; i < steps.count; i++) {
        AttributeChange step = {
            .type = change->type, .at = steps.data[i].at, .added = steps.data[i].added};

        value = stored_reshape_call(d->scope, &step, value);
    }
    return value;
}

static Status reshape_deferred(Ddl *d, const RowChange *change)
{
    Status st = OK;
    Reshapes steps = list_reshapes(d, change);

    for (uint32_t i = 0; d->env->exec.deferred && i < steps.count; i++)
        TRY(deferred_keys_reshape(d->ctx, d->env->exec.deferred, d->txn, &steps.data[i]));
done:
    return st;
}

static Status rewrite(Ddl *d, const Table *table, const RowChange *change)
{
    Status st = OK;
    Oid type = change->type;
    Expr **values = scope_new_array(d->scope, Expr *, table->columns_count);
    TableDraft draft;

    if (alter_is_pending(d, table->object.oid))
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "cannot alter type %s because %s uses it",
             ddl_type_name(d, sql_type(type)), ddl_describe(d, &table->object));
    ddl_draft_from(d, table, &draft);
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (!catalog_type_contains(d->catalog, table->columns[i].type.oid, type))
            continue;
        AstNode *call = reshaped(d, change, ddl_ast_column(d, table->columns[i].name));
        TRY(sql_bind_expr(d->ctx, d->scope, d->bind, call, table, sql_type(OID_INVALID),
                          &values[i]));
        alter_forget_statistics(d, &draft, table->columns[i].id);
    }
    ddl_draft_new_relation(d, &draft);
    TRY(ddl_rewrite(d, table, &draft, values));
done:
    return st;
}

static Status bind_expressions(Ddl *d, const Table *table)
{
    Status st = OK;
    Expr *bound;
    bool reads;

    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        if (column->default_sql.len)
            TRY(ddl_bind_stored(d, column->generated == GENERATED_STORED ? table : NULL,
                                column->default_sql, column->type, &bound));
    }
    for (uint32_t i = 0; i < table->checks_count; i++)
        TRY(ddl_bind_stored(d, table, table->checks[i].expr_sql, sql_type(OID_BOOL), &bound));
    for (uint32_t i = 0; i < table->indexes_count; i++)
        TRY(alter_index_reads(d, table, table->indexes[i], table->next_column_id, &reads));
done:
    return st;
}

/* Stored definitions name attributes and spell out values: the change must leave them valid. */
static Status check_definitions(Ddl *d, Oid type, const Object *user)
{
    StoredReferences keys = {0};
    Str text;
    Status st = user->kind == OBJECT_TABLE ? bind_expressions(d, (const Table *)user)
                                           : stored_resolve_view(d->ctx, d->scope, d->bind,
                                                                 (const View *)user, &text, &keys);

    if (st != E_UNDEFINED_COLUMN && st != E_INVALID_TEXT && st != E_CANNOT_COERCE)
        return st;
    char *cause = scope_strdup(d->scope, d->ctx->error.message);
    error_clear(d->ctx);
    error_raise(d->ctx, E_DEPENDENT_OBJECTS,
                "cannot alter type %s because %s depends on its attributes",
                ddl_type_name(d, sql_type(type)), ddl_describe(d, user));
    error_detail(d->ctx, "Its definition would fail: %s.", cause);
    return E_DEPENDENT_OBJECTS;
}

static void each_holder(Users *users, ObjectKind kind, bool (*visit)(void *arg, const Object *))
{
    Ddl *d = users->d;
    const Object *owner = catalog_type_object(d->catalog, users->type);
    ObjectList holders = {0};

    if (owner)
        holders = catalog_possible_holders(d->catalog, d->scope, owner->oid);
    object_list_each(&holders, kind, visit, users);
}

RowChange ddl_row_change_begin(Ddl *d, Oid object)
{
    Oid type = catalog_object_type(catalog_by_oid(d->catalog, object));

    catalog_pin(d->catalog, d->scope);
    return (RowChange){type, catalog_row_type(d->catalog, type)};
}

static bool is_same_attribute(const Column *a, const Column *b)
{
    return str_equal(a->name, b->name) && type_equal(a->type, b->type);
}

Status ddl_row_change_end(Ddl *d, const RowChange *change)
{
    Status st = OK;
    RowType before = change->before, after = catalog_row_type(d->catalog, change->type);
    Users users = {.d = d, .type = change->type};
    uint32_t at = 0;

    while (at < MIN(before.count, after.count) &&
           is_same_attribute(&before.columns[at], &after.columns[at]))
        at++;
    if (at == MAX(before.count, after.count))
        return OK;
    const char *name = ddl_type_name(d, sql_type(change->type));
    if (at < after.count &&
        catalog_type_contains(d->catalog, after.columns[at].type.oid, change->type))
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION,
             "composite type %s cannot be made a member of itself", name);
    bool retyped =
        before.count == after.count && !type_equal(before.columns[at].type, after.columns[at].type);
    TRY(ddl_lock_attributes(d, change->type));
    each_holder(&users, OBJECT_TABLE, add_table);
    for (uint32_t i = 0; i < users.tables.count; i++) {
        TRY(ddl_lock(d, users.tables.data[i], TABLE_ACCESS_EXCLUSIVE));
        const Object *table = catalog_by_oid(d->catalog, users.tables.data[i]);
        if (table == NULL)
            continue;
        if (retyped)
            FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "cannot alter type %s because %s uses it", name,
                 ddl_describe(d, table));
        if (!d->cascading)
            TRY(check_definitions(d, change->type, table));
        ddl_permit(d, table->oid);
        if (before.count != after.count)
            TRY(rewrite(d, (const Table *)table, change));
    }
    if (users.tables.count && before.count != after.count)
        TRY(reshape_deferred(d, change));
    each_holder(&users, OBJECT_VIEW, add_view);
    for (uint32_t i = 0; i < users.views.count && !d->cascading; i++)
        TRY(check_definitions(d, change->type, catalog_by_oid(d->catalog, users.views.data[i])));
done:
    return st;
}
