// SPDX-License-Identifier: Apache-2.0
//
// GROUP BY ALL: becomes a GROUP BY with the positions of the targets that read the query's rows and
// hold no aggregate. One thread.
#include "sql/bind/analytic/analytic.h"

typedef struct TargetSurvey {
    Binder *b;
    const Level *level;
    bool has_aggregate, has_window;
    bool varies; /* from row to row */
} TargetSurvey;

static bool survey(void *arg, Expr *expr)
{
    TargetSurvey *s = arg;
    const Level *level = s->level;

    s->has_aggregate |= bind_reads_aggregate(level, expr);
    for (uint32_t i = 0; expr->kind == EXPR_SUBQUERY && i < expr->subquery.outer_count; i++)
        s->varies |= bind_column_info(s->b, expr->subquery.outer[i])->level == level;
    if (expr->kind != EXPR_COLUMN)
        return true;
    s->varies |= bind_column_info(s->b, expr->column.id)->level == level;
    for (uint32_t i = 0; i < level->window_calls.count; i++)
        s->has_window |= level->window_calls.data[i].id == expr->column.id;
    for (uint32_t i = 0; i < level->sets.count; i++) {
        if (level->sets.data[i].id == expr->column.id)
            expr_walk(level->sets.data[i].call, survey, s);
    }
    return true;
}

Status bind_group_or_all(Binder *b, const AstSelect *ast, TargetList *targets, Grouping *out)
{
    if (ast->group.count == 0 || !ast_is(ast->group.items[0], AST_STAR))
        return bind_group(b, ast, targets, out);
    AstSelect numbered = {.group.items = scope_new_array(b->scope, AstNode *, targets->count + 1)};

    for (uint32_t i = 0; i < targets->count && !targets->data[i].junk; i++) {
        TargetSurvey s = {.b = b, .level = out->level};

        expr_walk(targets->data[i].expr, survey, &s);
        if (!s.varies || s.has_aggregate || s.has_window)
            continue;
        AstConst *position = ast_new(b->scope, AST_CONST, AstConst, ast->group.items[0]->location);

        position->kind = AST_CONST_INT;
        position->integer = (int32_t)i + 1;
        numbered.group.items[numbered.group.count++] = &position->node;
    }
    return bind_group(b, &numbered, targets, out);
}
