// SPDX-License-Identifier: Apache-2.0
//
// TABLESAMPLE: a condition on the rows' keys, so that the same seed chooses the same rows. There
// are no pages to choose from: SYSTEM takes single rows as well, and SYSTEM_ROWS (of the extension
// tsm_system_rows) takes the first of a random order.
#include "catalog/partition/inheritance.h"
#include "sql/bind/external/bind_external.h"
#include "sql/bind/query_int.h"

static bool counts_rows(Binder *b, const AstTableSample *ast)
{
    return str_is(ast->method.name, "system_rows") &&
           bind_sees_extension(b, "tsm_system_rows", ast->method.schema);
}

static Status check_method(Binder *b, const AstTableSample *ast)
{
    Status st = OK;
    Str method = ast->method.name;
    int32_t location = ast->node.location;

    if (!str_is(method, "bernoulli") && !str_is(method, "system") && !counts_rows(b, ast))
        BIND_FAIL(b, location, E_UNDEFINED_OBJECT, "tablesample method %.*s does not exist",
                  STR_ARGS(method));
    if (ast->args.count != 1)
        BIND_FAIL(b, location, E_INVALID_TABLESAMPLE_ARGUMENT,
                  "tablesample method %.*s requires 1 argument, not %u", STR_ARGS(method),
                  ast->args.count);
done:
    return st;
}

/* REPEATABLE's seed, or one that each statement has anew. */
static Status bind_seed(Binder *b, Level *level, const AstNode *repeatable, Expr **out)
{
    Status st = OK;
    Expr *args[2] = {bind_unknown_literal(b, STR("epoch"), -1)};

    if (repeatable) {
        TRY(bind_expr_in(b, level, CLAUSE_FROM_FUNCTION, repeatable, out));
        TRY(bind_coerce_specific(b, *out, OID_FLOAT8, "REPEATABLE", out));
        goto done;
    }
    TRY(bind_call(b, STR("statement_timestamp"), NULL, 0, -1, &args[1]));
    TRY(bind_call(b, STR("date_part"), args, 2, -1, out));
done:
    return st;
}

static Status take_random_rows(Binder *b, const AstTableSample *ast, Expr *count, Plan **plan)
{
    Status st = OK;
    SortKey *order = scope_new(b->scope, SortKey);

    if (ast->repeatable)
        BIND_FAIL(b, ast->node.location, E_FEATURE_NOT_SUPPORTED,
                  "tablesample method system_rows does not support REPEATABLE");
    TRY(bind_coerce_specific(b, count, OID_INT8, "TABLESAMPLE", &count));
    TRY(bind_call(b, STR("random"), NULL, 0, -1, &order->expr));
    *plan = bind_over(b, PLAN_SORT, *plan);
    (*plan)->sort.keys = order;
    (*plan)->sort.keys_count = 1;
    *plan = bind_over(b, PLAN_LIMIT, *plan);
    (*plan)->limit.limit = count;
done:
    return st;
}

Status bind_sample(Binder *b, Level *level, const AstTableSample *ast, Plan **out)
{
    Status st = OK;
    bool want_keys = level->want_keys;
    uint32_t before = level->items.count;
    Expr *args[3], *condition;

    level->want_keys = true;
    st = bind_from_item(b, level, ast->relation, out);
    level->want_keys = want_keys;
    TRY(st);
    const RangeItem *item = level->items.data[before];
    const Plan *rows = *out;
    while ((rows->kind == PLAN_LIMIT || rows->kind == PLAN_FILTER) && item->table) /* policies */
        rows = rows->children[0];
    if (item->table == NULL ||
        (rows->kind != PLAN_SCAN &&
         !table_spans_relations(b->env->catalog, b->scope, item->table->object.oid)))
        BIND_FAIL(b, ast->relation->location, E_FEATURE_NOT_SUPPORTED,
                  "TABLESAMPLE clause can only be applied to tables and materialized views");
    TRY(check_method(b, ast));
    args[0] = expr_column(b->scope, item->key, sql_type(OID_BYTEA), "ctid");
    TRY(bind_expr_in(b, level, CLAUSE_FROM_FUNCTION, ast->args.items[0], &args[1]));
    if (counts_rows(b, ast))
        return take_random_rows(b, ast, args[1], out);
    TRY(bind_coerce_specific(b, args[1], OID_FLOAT4, "TABLESAMPLE", &args[1]));
    TRY(bind_seed(b, level, ast->repeatable, &args[2]));
    TRY(bind_call(b, STR("dbaspot_sample"), args, 3, ast->node.location, &condition));
    *out = bind_filter(b, *out, condition);
done:
    return st;
}
