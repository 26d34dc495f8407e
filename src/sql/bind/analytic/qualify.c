// SPDX-License-Identifier: Apache-2.0
//
// QUALIFY: a condition on the results of window functions. It may use the names of the select list
// where no column of FROM has them. A stored definition gets the entry's expression instead, so
// that a column that is added later cannot take the name over.
#include "sql/ast_walk.h"
#include "sql/bind/analytic/analytic.h"
#include "sql/bind/bind_stored.h"

Status bind_qualify(Binder *b, Level *level, const AstSelect *ast, Expr **out)
{
    Status st = OK;

    level->aliases = &ast->targets;
    TRY(bind_condition(b, level, CLAUSE_QUALIFY, ast->qualify, "QUALIFY", out));
    if (level->window_calls.count == 0)
        BIND_FAIL(b, bind_start(*out), E_WINDOWING,
                  "QUALIFY needs a window function in its condition or in the select list");
    if (ast->locking.count > 0)
        return bind_unsupported(b, bind_start(*out), "row locks with QUALIFY are");
done:
    return st;
}

static Status find_alias(Binder *b, const AstList *targets, const AstColumnRef *ref, AstNode **out)
{
    Status st = OK;
    Str name = ref->path.items[0];

    *out = NULL;
    for (uint32_t i = 0; i < targets->count; i++) {
        const AstTarget *target = (const AstTarget *)targets->items[i];

        if (target->name.ptr == NULL || !str_equal(target->name, name))
            continue;
        if (*out)
            BIND_FAIL(b, ref->node.location, E_AMBIGUOUS_COLUMN, "QUALIFY \"%.*s\" is ambiguous",
                      STR_ARGS(name));
        *out = target->value;
    }
done:
    return st;
}

Status bind_output_alias(Binder *b, Level *level, const AstColumnRef *ref, Expr **out)
{
    Status st = OK;
    const AstList *targets = level->aliases;
    Expr *column;
    AstNode *value;

    *out = NULL;
    if (ref->star || ref->path.count != 1)
        return OK;
    TRY(bind_find_column_here(b, level, ref->path.items[0], ref->node.location, &column));
    if (column)
        return OK;
    TRY(find_alias(b, targets, ref, &value));
    if (value == NULL)
        return OK;
    if (b->env->trace) {
        value = ast_copy(b->scope, value);
        bind_trace_replacement(b, &ref->node, value);
    }
    level->aliases = NULL;
    st = bind_again(b, level, value, out);
    level->aliases = targets;
    TRY(st);
    /* It would be evaluated a second time, and the row would show another value than it passed. */
    if (expr_is_volatile(*out))
        return bind_unsupported(b, ref->node.location, "naming a volatile output in QUALIFY is");
done:
    return st;
}
