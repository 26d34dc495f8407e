// SPDX-License-Identifier: Apache-2.0
//
// Privileges that a statement needs: gathered while it is bound, asked for at its end, so that a
// name that does not exist is told first, as in PostgreSQL. A plan that is kept needs no further
// check: GRANT and REVOKE change the catalog's version, SET ROLE makes the session plan again.
#include "sql/bind/query_int.h"

#include "catalog/acl.h"
#include "catalog/external/column_acl.h"
#include "sql/bind/access.h"

#define WHOLE_RELATION (-1)

static void need(Binder *b, Access wanted)
{
    for (uint32_t i = b->accesses.count; i > 0; i--) { /* mostly the last one */
        Access *access = &b->accesses.data[i - 1];
        if (access->relation == wanted.relation && access->role == wanted.role &&
            access->attnum == wanted.attnum) {
            access->privileges |= wanted.privileges;
            return;
        }
    }
    array_push(b->scope, &b->accesses, wanted);
}

void bind_need(Binder *b, Oid relation, uint32_t privileges)
{
    need(b, (Access){relation, b->role, privileges, WHOLE_RELATION});
}

void bind_need_scan(Binder *b, const RangeItem *item)
{
    need(b, (Access){item->table->object.oid, b->role, ACL_SELECT, 0});
    for (uint32_t i = 0; i < item->columns_count; i++) {
        ColumnInfo *info = bind_column_info(b, item->columns[i].expr->column.id);
        Access *read = scope_new(b->scope, Access);
        *read = (Access){item->table->object.oid, b->role, ACL_SELECT,
                         info->table == item->table->object.oid ? info->attnum : WHOLE_RELATION};
        info->read = read;
    }
}

void bind_need_column(Binder *b, const RangeColumn *column, bool is_written)
{
    const ColumnInfo *info =
        column->expr->kind == EXPR_COLUMN ? bind_column_info(b, column->expr->column.id) : NULL;

    if (info && info->read)
        need(b, *info->read);
    if (is_written && column->view)
        bind_need(b, column->view, ACL_SELECT);
    else if (is_written && info && info->table)
        need(b, (Access){info->table, b->role, ACL_SELECT,
                         info->attnum > 0 ? info->attnum : WHOLE_RELATION});
}

void bind_need_targets(Binder *b, const Object *relation, const AstList *targets,
                       uint32_t privilege)
{
    const Table *table = (const Table *)relation;

    if (relation->kind != OBJECT_TABLE || targets == NULL || targets->count == 0) {
        bind_need(b, relation->oid, privilege);
        return;
    }
    for (uint32_t i = 0; i < targets->count; i++) {
        Access access = {relation->oid, b->role, privilege, WHOLE_RELATION};
        for (uint32_t k = 0; ast_is(targets->items[i], AST_TARGET) && k < table->columns_count;
             k++) {
            if (str_equal(table->columns[k].name, ((const AstTarget *)targets->items[i])->name))
                access.attnum = (int)table->columns[k].id + 1;
        }
        need(b, access);
    }
}

static Status denied(Binder *b, const char *kind, Str name)
{
    return error_raise(b->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for %s %.*s", kind,
                       STR_ARGS(name));
}

Status bind_check_schema(Binder *b, const Schema *schema)
{
    if (acl_privileges(b->env->catalog, b->role, &schema->object) & ACL_USAGE)
        return OK;
    return denied(b, "schema", schema->object.name);
}

/* Passwords are for superusers and pg_read_all_data. */
Status bind_check_system_view(Binder *b, const SystemView *view)
{
    if (!view->secret || acl_has_role(b->env->catalog, b->role, ROLE_READ_ALL_DATA))
        return OK;
    return denied(b, "table", str_from(view->name));
}

Status bind_check_access(Binder *b)
{
    Status st = OK;

    for (uint32_t i = 0; i < b->accesses.count; i++) {
        const Access *access = &b->accesses.data[i];
        const Object *object = catalog_by_oid(b->env->catalog, access->relation);
        uint32_t missing =
            object ? access->privileges & ~acl_privileges(b->env->catalog, access->role, object)
                   : 0;
        if (missing && access->attnum != WHOLE_RELATION)
            missing &= ~column_acl_held(b->env->catalog, access->role, access->relation,
                                        access->attnum, false);
        if (missing == 0)
            continue;
        TRY(denied(b,
                   object->kind == OBJECT_VIEW       ? "view"
                   : object->kind == OBJECT_SEQUENCE ? "sequence"
                                                     : "table",
                   object->name));
    }
done:
    return st;
}
