// SPDX-License-Identifier: Apache-2.0
//
// WHERE CURRENT OF compares the row's key with the cursor's. Comparisons of the key's columns are
// added, so that the optimiser finds the row without a scan.
#include "sql/bind/derived/derived.h"
#include "sql/bind/routine/routine.h"

/* Types whose values a key holds exactly. */
static bool is_decodable(SqlType type)
{
    return type.oid == OID_INT2 || type.oid == OID_INT4 || type.oid == OID_INT8 ||
           type.oid == OID_TEXT || type.oid == OID_VARCHAR || type.oid == OID_UUID ||
           type.oid == OID_DATE || type.oid == OID_TIMESTAMP || type.oid == OID_TIMESTAMPTZ;
}

/* In a routine the name may be that of a refcursor variable. */
static Status cursor_name(Binder *b, Str name, Expr **out)
{
    Status st = OK;
    Variables *variables = b->env->variables;
    Level *empty = scope_new(b->scope, Level);

    *out = bind_unknown_literal(b, name, -1);
    if (variables && variables->find(variables, &name, 1).used) {
        AstColumnRef *ref = ast_new(b->scope, AST_COLUMN_REF, AstColumnRef, -1);
        ref->path = (AstNames){.items = scope_new(b->scope, Str), .count = 1};
        ref->path.items[0] = name;
        level_init(empty, NULL);
        TRY(bind_expr_in(b, empty, CLAUSE_WHERE, &ref->node, out));
    }
    TRY(bind_coerce(b, *out, sql_type(OID_TEXT), CAST_EXPLICIT, -1, out));
done:
    return st;
}

static Expr *key_part(Binder *b, const Expr *cursor, const Table *table, int32_t part, SqlType type)
{
    Expr *call = expr_new(b->scope, EXPR_FUNC, type, 3);

    call->func.info = &cursor_key_func;
    call->args[0] = expr_copy(b->scope, cursor);
    call->args[1] =
        expr_const(b->scope, &(Datum){.type = sql_type(OID_OID), .int64 = table->object.oid});
    call->args[2] = bind_int4(b, part);
    return call;
}

Status bind_current_of(Binder *b, const Level *level, const AstCurrentOf *ast, Expr **out)
{
    const RangeItem *item = level->items.data[0];
    const Table *table = item->table;
    const char *sql = "true";
    TargetList values = {0};
    Expr *cursor;
    Status st = cursor_name(b, ast->cursor, &cursor);

    if (st != OK)
        return st;
    if (table == NULL || table->object.kind != OBJECT_TABLE || item->key == 0 || item->scan == NULL)
        return bind_unsupported(b, -1, "WHERE CURRENT OF on this kind of relation is");
    for (int32_t i = -1; i < (int32_t)table->key_columns_count; i++) {
        /* The key of a partitioned table's row is that of a partition, with a prefix. */
        if (i >= 0 && (item->scan->kind != PLAN_SCAN || !is_decodable(table->key_columns[i].type)))
            break;
        PlanColumn column = i < 0 ? (PlanColumn){item->key, sql_type(OID_BYTEA), "ctid"}
                                  : item->scan->columns[table->key_column_at[i]];
        sql = scope_printf(b->scope, "%s AND c%u = c%u", sql, values.count, values.count + 1);
        array_push(b->scope, &values,
                   (Target){.expr = expr_column(b->scope, column.id, column.type, column.name)});
        array_push(b->scope, &values, (Target){.expr = key_part(b, cursor, table, i, column.type)});
    }
    b->runs_routines = true;
    return bind_over_values(b, sql, &values, out);
}

static bool find_key_call(void *found, Expr *expr)
{
    if (expr->kind == EXPR_FUNC && expr->func.info == &cursor_key_func)
        *(Expr **)found = expr;
    return true;
}

const Expr *bind_cursor_check(Binder *b, const AstNode *where, Expr *bound)
{
    Expr *call = NULL;

    if (where == NULL || where->kind != AST_CURRENT_OF)
        return NULL;
    expr_walk(bound, find_key_call, &call);
    ASSERT(call != NULL);
    return expr_copy(b->scope, call);
}
