// SPDX-License-Identifier: Apache-2.0
//
// Turns a stored policy condition back into an expression over the catalog as it is now. The stored
// text keeps the names that the table and its columns had when the policy was defined.
#include "commands/security/security_ddl.h"

#include "catalog/partition/inheritance.h"
#include "commands/stored/stored.h"
#include "sql/ast_walk.h"
#include "sql/stored/capture.h"
#include "sql/stored/show.h"
#include "sql/stored/trace.h"

#include <stdlib.h>

typedef struct Renaming {
    Scope *scope;
    const Table *table;
    Str old_name;
    const Plan *scan;
    BindTrace trace;
    uint32_t depth;    /* of subqueries */
    Str spare_name;    /* for the items of subqueries that go by the table's new name */
    bool is_shadowed;  /* such an item goes by its old name */
    bool names_column; /* the new name is also used for a column */
} Renaming;

/* The table's column that a reference was bound to, or NULL. */
static const Column *own_column(const Renaming *r, const NodeTrace *bound)
{
    for (uint32_t i = 0; bound->expr->kind == EXPR_COLUMN && i < r->table->columns_count; i++) {
        if (r->scan->columns[i].id == bound->expr->column.id)
            return &r->table->columns[i];
    }
    return NULL;
}

/* True for the table's name, if it had another when the policy was defined. */
static bool is_new_name(const Renaming *r, Str name)
{
    return str_equal(name, r->table->object.name) && !str_equal(name, r->old_name);
}

static void rename_reference(const Renaming *r, AstNode **node)
{
    AstColumnRef *ref = (AstColumnRef *)*node;
    const NodeTrace *bound = u64map_get(r->trace.nodes, (uintptr_t)ref);
    const Column *column = bound ? own_column(r, bound) : NULL;
    uint32_t length = ref->path.count + ref->star;
    Str *path = scope_new_array(r->scope, Str, 2);

    if (column) {
        path[0] = r->table->object.name;
        path[1] = column->name;
        ref->path = r->depth ? (AstNames){path, 2} : (AstNames){path + 1, 1};
        return;
    }
    bool is_column = bound && bound->expr->kind == EXPR_COLUMN;

    if (ref->path.count == 0 || (length == 1 && (is_column || !bound || !type_is_row(bound->type))))
        return;
    uint32_t at = length > 2 ? length - 2 : 0;
    bool may_be_hidden = false; /* by a column of a subquery's table */

    if (is_new_name(r, ref->path.items[at])) {
        ref->path = (AstNames){ref->path.items + at, ref->path.count - at};
        ref->path.items[0] = r->spare_name;
    } else if (str_equal(ref->path.items[0], r->old_name) && !is_column && !r->is_shadowed) {
        ref->path.items[0] = r->table->object.name; /* the whole row, or a system column */
        may_be_hidden = r->depth && is_new_name(r, r->table->object.name);
    }
    if (length == 1 && (may_be_hidden || table_column_named(r->table, ref->path.items[0])))
        capture_spell_as_row(r->scope, node);
}

/* Clears the spare name if the condition uses it. */
static bool survey_names(void *arg, AstNode **node)
{
    Renaming *r = arg;
    const AstColumnRef *ref = ast_is(*node, AST_COLUMN_REF) ? (AstColumnRef *)*node : NULL;
    const NodeTrace *bound = ref ? u64map_get(r->trace.nodes, (uintptr_t)ref) : NULL;

    r->names_column |= bound && !ref->star && !type_is_row(bound->type) && !own_column(r, bound) &&
                       is_new_name(r, ref->path.items[ref->path.count - 1]);
    if (str_equal(capture_item_name(*node), r->spare_name))
        r->spare_name = (Str){0};
    return true;
}

static void give_spare_name(const Renaming *r, AstNode *item)
{
    AstAlias **alias = capture_item_alias(item);

    if (*alias == NULL)
        *alias = ast_new(r->scope, AST_ALIAS, AstAlias, -1);
    (*alias)->name = r->spare_name;
    /* The name of a scalar function's item is also that of its column. */
    if (item->kind == AST_RANGE_FUNCTION && r->names_column && (*alias)->columns.count == 0) {
        (*alias)->columns = (AstNames){scope_new(r->scope, Str), 1};
        (*alias)->columns.items[0] = r->table->object.name;
    }
}

static bool has_item(AstNode *item, Str name)
{
    const AstJoin *join = item->kind == AST_JOIN ? (AstJoin *)item : NULL;

    return str_equal(capture_item_name(item), name) ||
           (join && !join->alias && (has_item(join->left, name) || has_item(join->right, name)));
}

static bool rename_node(void *arg, AstNode **node);

/* Returns whether the query still has to be visited. */
static bool enter_query(Renaming *r, AstNode **node)
{
    const AstSelect *select = (AstSelect *)*node;

    for (uint32_t i = 0; !r->is_shadowed && i < select->from.count; i++) {
        if (!has_item(select->from.items[i], r->old_name))
            continue;
        r->is_shadowed = true;
        ast_walk(node, rename_node, r);
        r->is_shadowed = false;
        return false;
    }
    for (uint32_t i = 0; i < select->locking.count; i++) {
        const AstList *tables = &((AstLocking *)select->locking.items[i])->tables;

        for (uint32_t k = 0; k < tables->count; k++) {
            if (is_new_name(r, capture_item_name(tables->items[k])))
                ((AstTableRef *)tables->items[k])->name.name = r->spare_name;
        }
    }
    return true;
}

static bool rename_node(void *arg, AstNode **node)
{
    Renaming *r = arg;

    if ((*node)->kind == AST_COLUMN_REF) {
        rename_reference(r, node);
        return false;
    }
    if ((*node)->kind == AST_SELECT)
        return enter_query(r, node);
    if (is_new_name(r, capture_item_name(*node)))
        give_spare_name(r, *node);
    if ((*node)->kind != AST_SUBLINK)
        return true;
    AstSublink *sublink = (AstSublink *)*node;
    if (sublink->test)
        ast_walk(&sublink->test, rename_node, r);
    r->depth++;
    ast_walk(&sublink->query, rename_node, r);
    r->depth--;
    return false;
}

Status ddl_policy_condition(Ctx *ctx, Scope *scope, const BindEnv *env, const Table *table,
                            const PolicyCondition *condition, AstNode **out)
{
    Status st = OK;
    View view = policy_condition_view(condition, OID_ROLE_POSTGRES);
    Renaming r = {.scope = scope, .table = table};
    BindEnv own = *env;
    PlannedStatement bound;
    AstNode *query;

    stored_trace_init(scope, &r.trace, &own);
    r.trace.nodes = u64map_new(scope);
    own.view = &view;
    own.stored = true;
    own.variables = NULL;
    TRY(stored_parse_query(ctx, scope, condition->query_sql, &query));
    TRY(sql_bind(ctx, scope, &own, query, &bound));
    for (r.scan = bound.plan; r.scan->kind != PLAN_SCAN;)
        r.scan = r.scan->children[0];
    AstSelect *select = (AstSelect *)query;
    r.old_name = ((const AstTableRef *)select->from.items[0])->name.name;
    for (uint32_t n = 1; r.spare_name.ptr == NULL; n++) {
        Str name = table->object.name;

        r.spare_name = str_from(
            scope_printf(scope, "%.*s_%u", name.len < 50 ? (int)name.len : 0, name.ptr, n));
        ast_walk(&query, survey_names, &r);
    }
    ast_walk(&select->where, rename_node, &r);
    ddl_display_names(scope, env, &view, &select->where);
    *out = select->where;
done:
    return st;
}

bool ddl_display_policy(Scope *scope, const BindEnv *env, Str text, bool pretty, Str *out)
{
    size_t prefix = strlen(POLICY_TEXT_PREFIX);
    AstNode *condition;
    char *end;
    Ctx ctx;

    if (text.len < prefix || memcmp(text.ptr, POLICY_TEXT_PREFIX, prefix) != 0)
        return false;
    const Object *object =
        catalog_by_oid(env->catalog, (Oid)strtoul(str_to_c(scope, text) + prefix, &end, 10));
    if (object == NULL || object->kind != OBJECT_ROW_POLICY)
        return false;
    const Policy *policy = (const Policy *)object;
    const Table *table = (const Table *)catalog_by_oid(env->catalog, policy->head.parent);
    const PolicyCondition *stored =
        strncmp(end, " CHECK", strlen(" CHECK")) == 0 ? &policy->check : &policy->visible;
    env = ddl_display_env(scope, env);
    ctx_init(&ctx);
    bool is_shown = stored->query_sql.len &&
                    ddl_policy_condition(&ctx, scope, env, table, stored, &condition) == OK;
    if (is_shown)
        *out = show_condition(scope, env, table, stored_text(scope, condition), pretty);
    ctx_free(&ctx);
    return is_shown;
}
