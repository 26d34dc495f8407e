// SPDX-License-Identifier: Apache-2.0
//
// ASOF JOIN: bound like any join, and then turned into its own node (plan/asof.h). Also decides
// whether an alias named asof is the keyword. One thread.
#include "sql/ast_walk.h"
#include "sql/bind/analytic/analytic.h"
#include "sql/bind/bind_stored.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/lex/lexer.h"
#include "sql/plan/asof.h"
#include "sql/stored/capture.h"

Status bind_asof_join(Binder *b, const Level *level, const AstJoin *ast, Plan *join)
{
    Status st = OK;
    int32_t location = ast->node.location;
    Expr *culprit;

    if (join->join.dependent)
        return bind_unsupported(b, location, "a LATERAL right side of ASOF JOIN is");
    if (level->locking.count > 0 || level->inherited)
        return bind_unsupported(b, location, "row locks with ASOF JOIN are");
    AsofProblem problem = plan_make_asof(b->scope, join, &culprit);

    location = culprit ? bind_start(culprit) : location;
    if (problem == ASOF_NO_INEQUALITY)
        BIND_FAIL(b, location, E_SYNTAX, "ASOF JOIN needs an inequality between its two sides");
    if (problem == ASOF_SECOND_INEQUALITY)
        BIND_FAIL(b, location, E_SYNTAX, "ASOF JOIN takes only one inequality between its sides");
    if (problem == ASOF_OTHER_CONDITION) {
        st = bind_unsupported(b, location, "this condition of ASOF JOIN is");
        error_hint(b->ctx, "Compare a value of one side with a value of the other.");
    }
done:
    return st;
}

// --- ASOF as an alias --------------------------------------------------------------------------

/* The item that stands right before the word JOIN. */
static AstNode *last_item(AstNode *item)
{
    while (ast_is(item, AST_JOIN) && ((AstJoin *)item)->alias == NULL)
        item = ((AstJoin *)item)->right;
    return item;
}

typedef struct NameSearch {
    Binder *b;
    Str name;
    bool qualifies; /* a column */
    bool is_taken;  /* by an item of FROM or a variable */
} NameSearch;

static bool find_name(void *arg, AstNode **node)
{
    NameSearch *s = arg;
    const AstColumnRef *ref = ast_is(*node, AST_COLUMN_REF) ? (AstColumnRef *)*node : NULL;

    if (ref && ref->path.count == 2 && str_equal(ref->path.items[0], s->name)) {
        s->qualifies = true;
        s->is_taken |= bind_names_variable(s->b, ref);
    }
    s->is_taken |= str_equal(capture_item_name(*node), s->name);
    return true;
}

/* The items within a subquery are not visible outside it. */
static bool find_visible_name(void *arg, AstNode **node)
{
    return find_name(arg, node) && (ast_is(*node, AST_JOIN) || ast_is(*node, AST_TABLE_SAMPLE));
}

static Status reread(Binder *b, Level *level, const AstJoin *ast, const AstJoin **out)
{
    Status st = OK;
    const AstNode *last = last_item(ast->left);
    const AstTableRef *table = ast_is(last, AST_TABLE_REF) ? (const AstTableRef *)last : NULL;
    RangeItem *outer;

    *out = ast;
    if (table == NULL || table->alias == NULL || !str_is(table->alias->name, "asof") ||
        table->alias->columns.count > 0 || ast->asof || ast->on == NULL ||
        (ast->type != AST_JOIN_INNER && ast->type != AST_JOIN_LEFT))
        return OK;
    NameSearch in_condition = {.b = b, .name = table->name.name}, in_sides = in_condition;

    ast_walk(&(AstNode *){ast->on}, find_name, &in_condition);
    ast_walk(&(AstNode *){ast->left}, find_visible_name, &in_sides);
    ast_walk(&(AstNode *){ast->right}, find_visible_name, &in_sides);
    if (!in_condition.qualifies || in_condition.is_taken || in_sides.is_taken)
        return OK;
    TRY(bind_find_item(b, level->up, (Str){0}, table->name.name, ast->on->location, &outer));
    if (outer)
        return OK;
    AstJoin *join = (AstJoin *)ast_copy(b->scope, &ast->node);

    ((AstTableRef *)last_item(join->left))->alias = NULL;
    join->asof = true;
    bind_trace_replacement(b, &ast->node, &join->node);
    *out = join;
done:
    return st;
}

/* Whether the text has ASOF between an item and JOIN, without AS, and qualifies nothing with it. */
static bool has_unused_bare_alias(Str text)
{
    Lexer lexer = {.text = text};
    Token before = {0}, token = lexer_next(&lexer);
    bool found = false;

    while (token.kind != TOKEN_END && token.kind != TOKEN_INVALID) {
        Token next = lexer_next(&lexer);

        if (token_is(token, "asof") && token_is(next, "."))
            return false;
        found |= token_is(token, "asof") && !token_is(before, "as") &&
                 (token_is(next, "join") || token_is(next, "left") || token_is(next, "inner"));
        before = token;
        token = next;
    }
    return found;
}

/* An as-of join that was read as an ordinary one would give other rows without any sign. */
Status bind_reread_asof_alias(Binder *b, Level *level, const AstJoin *ast, const AstJoin **out)
{
    Status st = reread(b, level, ast, out);

    if (st != OK || (*out)->asof || b->stored ||
        (ast->on == NULL && ast->using_columns.count == 0) ||
        !str_is(capture_item_name(last_item(ast->left)), "asof") ||
        !has_unused_bare_alias(b->env->text))
        return st;
    error_raise(b->ctx, E_SYNTAX, "ASOF could be an alias or the kind of the join");
    error_hint(b->ctx,
               "For an as-of join, give the left side an alias. For an alias, write AS asof.");
    return E_SYNTAX;
}
