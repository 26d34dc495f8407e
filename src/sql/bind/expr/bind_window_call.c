// SPDX-License-Identifier: Apache-2.0
//
// Calls with OVER. Like an aggregate, the call leaves its expression: the level keeps it together
// with the number of its window, the expression gets the column that will hold the result. Windows
// themselves are bound when the clauses before them are (bind_window.c).
#include "sql/bind/expr/strict.h"
#include "sql/bind/query_int.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"

/* The window that OVER means: a name, or a definition of the call's own. */
static Status find_window(Binder *b, Level *level, const AstWindowDef *over, uint32_t *out)
{
    Status st = OK;
    Window window = {.ast = over};

    for (*out = 0; over->name.ptr && *out < level->windows.count; ++*out) {
        if (str_equal(level->windows.data[*out].ast->name, over->name))
            goto done;
    }
    if (over->name.ptr)
        BIND_FAIL(b, over->node.location, E_UNDEFINED_OBJECT, "window \"%.*s\" does not exist",
                  STR_ARGS(over->name));
    for (*out = 0; *out < level->windows.count; ++*out) {
        if (level->windows.data[*out].ast == over) /* QUALIFY has named the call */
            goto done;
    }
    array_push(b->scope, &level->windows, window);
done:
    return st;
}

static Status check_allowed(Binder *b, const Level *level, int32_t location)
{
    Status st = OK;

    if (level->in_window)
        BIND_FAIL(b, location, E_WINDOWING, "window function calls cannot be nested");
    if (level->in_aggregate)
        BIND_FAIL(b, location, E_GROUPING,
                  "aggregate function calls cannot contain window function calls");
    switch (level->clause) {
    case CLAUSE_TARGETS:
    case CLAUSE_QUALIFY:
    case CLAUSE_ORDER:
    case CLAUSE_DISTINCT_ON: break;
    case CLAUSE_FRAME_RANGE:
    case CLAUSE_FRAME_ROWS:
    case CLAUSE_FRAME_GROUPS:
        BIND_FAIL(b, location, E_WINDOWING,
                  "window functions are not allowed in window definitions");
    default:
        BIND_FAIL(b, location, E_WINDOWING, "window functions are not allowed in %s",
                  bind_clause_words(level->clause));
    }
done:
    return st;
}

static Status check_syntax(Binder *b, const AstFuncCall *ast, bool aggregate)
{
    Status st = OK;
    int32_t location = ast->node.location;
    Str name = ast->name.name;

    if (ast->within_group && !aggregate)
        BIND_FAIL(b, location, E_WRONG_OBJECT_TYPE, "window function %.*s cannot have WITHIN GROUP",
                  STR_ARGS(name));
    if (ast->distinct && !aggregate)
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "DISTINCT is not implemented for window functions");
    if (ast->order.count > 0 && !ast->within_group)
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "aggregate ORDER BY is not implemented for window functions");
    if (ast->filter && !aggregate)
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "FILTER is not implemented for non-aggregate window functions");
done:
    return st;
}

// --- pure window functions ---------------------------------------------------------------------

/* lag(value, offset, default): value and default meet in a common type. */
static Status unite_default(Binder *b, const char *name, Expr *call)
{
    Status st = OK;
    Expr *pair[2] = {call->args[0], call->args[2]};
    SqlType type;
    Oid common;

    TRY(bind_common_type(b, pair, 2, name, &common));
    TRY(bind_to_common(b, pair, 2, common, name, &type));
    call->args[0] = pair[0];
    call->args[2] = pair[1];
done:
    return st;
}

static Status choose(Binder *b, const AstFuncCall *ast, Expr *call)
{
    Status st = OK;
    uint32_t count, at = 0;
    const WindowInfo *const *all = window_overloads(ast->name.name, &count);

    while (at < count && all[at]->args_count != call->args_count)
        at++;
    if (at == count)
        TRY(bind_no_overload(b, ast, call, false));
    call->window = all[at];
    call->type = sql_type(all[at]->result);
    if (call->args_count == 3)
        TRY(unite_default(b, all[at]->name, call));
    for (uint32_t i = 0; i < call->args_count; i++) {
        Expr **arg = &call->args[i];
        Oid declared = all[at]->args[i];
        if (declared == OID_ANYELEMENT) {
            TRY(bind_resolve_unknown(b, arg));
            call->type = (*arg)->type;
        } else if (bind_has_cast(b, (*arg)->type.oid, declared, CAST_IMPLICIT)) {
            TRY(bind_coerce(b, *arg, sql_type(declared), CAST_IMPLICIT, (*arg)->location, arg));
        } else {
            TRY(bind_no_overload(b, ast, call, false));
        }
    }
done:
    return st;
}

static Status bind_pure(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;
    Expr *call = expr_new(b->scope, EXPR_WINDOW, sql_type(OID_INVALID), ast->args.count);

    for (uint32_t i = 0; i < ast->args.count; i++)
        TRY(bind_expr(b, level, ast->args.items[i], &call->args[i]));
    TRY(choose(b, ast, call));
    call->ignores_nulls = ast->ignores_nulls;
    call->location = ast->node.location;
    *out = call;
done:
    return st;
}

// --- the call ----------------------------------------------------------------------------------

const char *bind_window_column_name(Binder *b, const Expr *call)
{
    StrBuf buf;

    strbuf_init(&buf);
    expr_print(&buf, call);
    strbuf_append_c(&buf, " OVER (?)");
    char *name = scope_strndup(b->scope, buf.ptr, buf.len);
    strbuf_free(&buf);
    return name;
}

static Expr *place(Binder *b, Level *level, Expr *call, uint32_t window)
{
    ColumnId id = 0;

    for (uint32_t i = 0; i < level->window_calls.count; i++) {
        const WindowEntry *entry = &level->window_calls.data[i];
        if (entry->window == window && expr_equal(entry->call, call) && !expr_is_volatile(call))
            id = entry->id;
    }
    if (id == 0) {
        id = bind_new_column(b, level);
        bind_column_info(b, id)->computed = true;
        WindowEntry entry = {.call = call, .id = id, .window = window};
        bind_column_info(b, entry.id)->source = entry.call;
        bind_column_info(b, entry.id)->domain = bind_domain_of(b, call);
        array_push(b->scope, &level->window_calls, entry);
    }
    Expr *column = expr_column(b->scope, id, call->type, bind_window_column_name(b, call));
    column->location = call->location;
    return bind_collated_result(b, call, column);
}

Status bind_window_call(Binder *b, Level *level, const AstFuncCall *ast, bool is_aggregate,
                        Expr **out)
{
    Status st = OK;
    uint32_t window;
    bool no_sets = level->no_sets;
    Expr *call;

    TRY(check_allowed(b, level, ast->node.location));
    level->in_window = level->no_sets = true;
    st = is_aggregate ? bind_window_aggregate(b, level, ast, &call)
                      : bind_pure(b, level, ast, &call);
    level->in_window = false;
    level->no_sets = no_sets;
    TRY(st);
    TRY(check_syntax(b, ast, is_aggregate));
    if (ast->ignores_nulls && (is_aggregate || call->window->kind < WINDOW_LAG))
        BIND_FAIL(b, ast->node.location, E_WRONG_OBJECT_TYPE,
                  "window function %.*s cannot have IGNORE NULLS", STR_ARGS(ast->name.name));
    /* As with all window aggregates, the values come in the window's order. */
    if (is_aggregate && call->agg.distinct && call->agg.order_count > 0) {
        call->args_count = ast->args.count;
        call->agg.order_count = 0;
    }
    for (uint32_t i = 0; ast->distinct && i < call->args_count; i++)
        TRY(bind_check_equality(b, call->args[i]->type.oid, bind_start(call->args[i])));
    TRY(find_window(b, level, ast->over, &window));
    *out = place(b, level, call, window);
done:
    return st;
}
