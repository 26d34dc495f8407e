// SPDX-License-Identifier: Apache-2.0
//
// Turns a stored policy condition back into an expression over the catalog as it is now. The stored
// text keeps the names that the table and its columns had when the policy was defined.
#include "commands/security/security_ddl.h"

#include "commands/stored/stored.h"
#include "sql/ast_walk.h"
#include "sql/stored/show.h"
#include "sql/stored/trace.h"

#include <stdlib.h>

typedef struct Renaming {
    Scope *scope;
    const Table *table;
    Str old_name;
    const Plan *scan;
    BindTrace trace;
    uint32_t depth; /* of subqueries */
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

static void rename_reference(const Renaming *r, AstColumnRef *ref)
{
    const NodeTrace *bound = u64map_get(r->trace.nodes, (uintptr_t)ref);
    const Column *column = bound ? own_column(r, bound) : NULL;
    Str *path = scope_new_array(r->scope, Str, 2);

    if (column) {
        path[0] = r->table->object.name;
        path[1] = column->name;
        ref->path = r->depth ? (AstNames){path, 2} : (AstNames){path + 1, 1};
    } else if (ref->path.count && str_equal(ref->path.items[0], r->old_name) &&
               (bound == NULL || bound->expr->kind != EXPR_COLUMN)) {
        ref->path.items[0] = r->table->object.name; /* the whole row, or a system column */
    }
}

static bool rename_node(void *arg, AstNode **node)
{
    Renaming *r = arg;

    if ((*node)->kind == AST_COLUMN_REF)
        rename_reference(r, (AstColumnRef *)*node);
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
    ctx_init(&ctx);
    bool is_shown = stored->query_sql.len &&
                    ddl_policy_condition(&ctx, scope, env, table, stored, &condition) == OK;
    if (is_shown)
        *out = show_condition(scope, env, table, stored_text(scope, condition), pretty);
    ctx_free(&ctx);
    return is_shown;
}
