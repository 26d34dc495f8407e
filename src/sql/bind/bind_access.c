// SPDX-License-Identifier: Apache-2.0
//
// Privileges that a statement needs: gathered while it is bound, asked for at its end, so that a
// name that does not exist is told first, as in PostgreSQL. A plan that is kept needs no further
// check: GRANT and REVOKE change the catalog's version, SET ROLE makes the session plan again.
#include "sql/bind/query_int.h"

#include "catalog/acl.h"
#include "catalog/acl/column_acl.h"
#include "catalog/routine/shape.h"
#include "catalog/types/system_column.h"
#include "sql/bind/access.h"
#include "sql/stored/trace.h"

#define WHOLE_RELATION (-1)

static void add_access(Binder *b, Access wanted)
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

bool bind_view_lends_past(const Binder *b, Oid role)
{
    return b->env->planner.reads_past && role != b->env->role && !b->policies && b->view &&
           !b->view->materialized;
}

static void need(Binder *b, Access wanted)
{
    add_access(b, wanted);
    if (!bind_view_lends_past(b, wanted.role))
        return;
    const Object *relation = catalog_by_oid(b->env->catalog, wanted.relation);
    wanted.role = b->env->role;
    if (relation && relation->kind == OBJECT_TABLE)
        add_access(b, wanted);
}

void bind_need(Binder *b, Oid relation, uint32_t privileges)
{
    need(b, (Access){relation, b->role, privileges, WHOLE_RELATION});
}

void bind_need_any_column(Binder *b, Oid relation, uint32_t privileges)
{
    need(b, (Access){relation, b->role, privileges, 0});
}

void bind_need_tableoid(Binder *b, Oid table)
{
    need(b, (Access){table, b->role, ACL_SELECT, TABLEOID_ATTNUM});
}

void bind_need_scan(Binder *b, Oid relation, const RangeItem *item)
{
    bind_need_any_column(b, relation, ACL_SELECT);
    for (uint32_t i = 0; i < item->columns_count + item->later_count; i++) {
        ColumnInfo *info = bind_column_info(b, item->columns[i].expr->column.id);
        Access *read = scope_new(b->scope, Access);
        *read = (Access){relation, b->role, ACL_SELECT,
                         info->table == relation ? info->attnum : WHOLE_RELATION};
        info->read = read;
    }
}

void bind_need_index(Binder *b, const Index *index)
{
    for (uint32_t i = 0; i < index->columns_count; i++) {
        uint32_t column = index->columns[i].column;
        need(b, (Access){index->table, b->role, ACL_SELECT,
                         column == UINT32_MAX || index->predicate_sql.len ? WHOLE_RELATION
                                                                          : (int)column + 1});
    }
}

static bool mark_named(void *b, Expr *expr)
{
    if (expr->kind == EXPR_COLUMN)
        bind_column_info(b, expr->column.id)->is_named = true;
    for (uint32_t i = 0; expr->kind == EXPR_SUBQUERY && i < expr->subquery.outer_count; i++)
        bind_column_info(b, expr->subquery.outer[i])->is_named = true;
    return true;
}

void bind_note_named(Binder *b, Expr *reference)
{
    if (reference->location >= 0 && b->stored_depth == 0)
        expr_walk(reference, mark_named, b);
}

void bind_note_dependency(Binder *b, Oid relation, uint32_t column_id)
{
    if (b->env->named_column && b->view == NULL && b->stored_depth == 0)
        b->env->named_column(b->env->named_arg, relation, column_id);
}

Expr *bind_named_ref(Binder *b, const RangeColumn *column, int32_t location)
{
    const Expr *value = column->origin ? column->origin : column->expr;

    if (b->env->named_column && value->kind == EXPR_COLUMN && !column->view) {
        const ColumnInfo *info = bind_column_info(b, value->column.id);
        if (info->table && info->attnum > 0)
            bind_note_dependency(b, info->table, (uint32_t)info->attnum - 1);
    }
    return bind_range_ref(b, column, location);
}

void bind_need_column(Binder *b, const RangeColumn *column, bool is_written)
{
    const Expr *value = column->origin ? column->origin : column->expr;
    const ColumnInfo *info =
        value->kind == EXPR_COLUMN ? bind_column_info(b, value->column.id) : NULL;

    if (info && info->read)
        need(b, *info->read);
    if (is_written && column->view)
        need(b, (Access){column->view, b->role, ACL_SELECT, column->view_attnum});
    else if (is_written && info && info->table)
        need(b, (Access){info->table, b->role, ACL_SELECT,
                         info->attnum > 0 ? info->attnum : WHOLE_RELATION});
}

/* A view with INSTEAD OF triggers comes as the Table that stands for it. */
static RowShape shape_of_target(Binder *b, const Object *relation)
{
    if (relation->kind == OBJECT_VIEW)
        relation = catalog_by_oid(b->env->catalog, relation->oid);
    return row_shape_of_relation(relation);
}

void bind_need_targets(Binder *b, const Object *relation, const AstList *targets,
                       uint32_t privilege)
{
    RowShape shape = shape_of_target(b, relation);

    if (privilege == ACL_DELETE ||
        (acl_privileges(b->env->catalog, b->role, relation) & privilege)) {
        bind_need(b, relation->oid, privilege);
        return;
    }
    bind_need_any_column(b, relation->oid, privilege);
    for (uint32_t i = 0; i < (targets ? targets->count : shape.count); i++) {
        uint32_t at = i;
        if (targets)
            at = ast_is(targets->items[i], AST_TARGET)
                     ? row_shape_find(&shape, ((const AstTarget *)targets->items[i])->name)
                     : shape.count;
        need(b, (Access){relation->oid, b->role, privilege,
                         at < shape.count ? (int)shape.columns[at].id + 1 : WHOLE_RELATION});
    }
}

AstList bind_inserted_columns(Binder *b, const Object *relation, const AstList *listed,
                              uint32_t given)
{
    if (listed->count)
        return *listed;
    RowShape shape = shape_of_target(b, relation);
    AstList columns = {scope_new_array(b->scope, AstNode *, given + 1), given};
    AstTarget *targets = scope_new_array(b->scope, AstTarget, given + 1);

    for (uint32_t i = 0; i < given; i++) {
        targets[i] = (AstTarget){.node = {.kind = AST_TARGET, .location = -1},
                                 .name = shape.columns[i].name};
        columns.items[i] = &targets[i].node;
    }
    return columns;
}

static Status denied(Binder *b, const char *kind, Str name)
{
    return error_raise(b->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for %s %.*s", kind,
                       STR_ARGS(name));
}

Status bind_check_schema(Binder *b, const Schema *schema)
{
    if (trace_ignores_usage(b->env) ||
        (acl_privileges(b->env->catalog, b->role, &schema->object) & ACL_USAGE))
        return OK;
    return denied(b, "schema", schema->object.name);
}

Status bind_check_system_view(Binder *b, const SystemView *view)
{
    if (system_view_allows(view, b->env->catalog, b->role))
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
    if (st != OK && b->env->planner.reads_past)
        error_hint(b->ctx, "Reading the past through a view needs privileges on its tables.");
    return st;
}
