// SPDX-License-Identifier: Apache-2.0
//
// Searches a bound plan, with its subqueries, for the functions and views that are local to a node.
// See node_local.h.
#include "session/route/node_local.h"

#include "catalog/system_views.h"

#define TEXT_BYTES_MAX 1024u

typedef struct Search {
    bool is_local, has_table;
} Search;

bool node_local_is_possible(Str text)
{
    Str word = STR("dbaspot");

    for (size_t at = 0; text.len <= TEXT_BYTES_MAX && at + word.len <= text.len; at++) {
        if ((text.ptr[at] | ' ') == 'd' &&
            str_equal_nocase(str_make(text.ptr + at, word.len), word))
            return true;
    }
    return false;
}

static void search_plan(Search *search, Plan *plan);

static bool search_node(void *arg, Expr *expr)
{
    Search *search = arg;
    const char *name = expr->kind == EXPR_FUNC && expr->func.info ? expr->func.info->name : "";

    if (expr->kind == EXPR_SUBQUERY)
        search_plan(search, expr->subquery.plan);
    search->is_local |= strncmp(name, "dbaspot_rotate_", strlen("dbaspot_rotate_")) == 0 ||
                        strcmp(name, "dbaspot_reencrypt") == 0;
    return true;
}

static void search_expr(void *arg, Expr **expr)
{
    expr_walk(*expr, search_node, arg);
}

static void search_plan(Search *search, Plan *plan)
{
    if (!plan)
        return;
    const char *view = plan->kind == PLAN_VIRTUAL && plan->virtual_table.view
                           ? plan->virtual_table.view->name
                           : "";
    search->is_local |= strcmp(view, "encryption_keys") == 0 || strcmp(view, "tls") == 0 ||
                        strcmp(view, "authentication_rules") == 0 || strcmp(view, "devices") == 0;
    search->has_table |= plan->kind == PLAN_SCAN || plan->kind == PLAN_MODIFY;
    plan_each_expr(plan, search_expr, search);
    search_plan(search, plan->children[0]);
    search_plan(search, plan->children[1]);
}

bool node_local_matches(Session *session UNUSED, const PlannedStatement *plan)
{
    Search search = {0};

    search_plan(&search, plan->plan);
    return search.is_local && !search.has_table;
}
