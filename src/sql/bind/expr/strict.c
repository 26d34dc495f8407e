// SPDX-License-Identifier: Apache-2.0
//
// The checks that only new statements must pass. The binder calls each one where it has bound the
// construct. See strict.h. One thread.
#include "sql/bind/expr/strict.h"

#include "base/map.h"
#include "catalog/types/row_type.h"
#include "sql/bind/query_int.h"
#include "sql/bind/routine/routine.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/plan/effects.h"
#include "sql/stored/stored.h"
#include "types/ops.h"

bool bind_is_strict(const Binder *b)
{
    return !b->stored && !b->view && stored_is_client_text(b->env) && !bind_is_in_lenient_body(b);
}

bool bind_is_in_lenient_body(const Binder *b)
{
    const BindEnv *env = b->env;

    return env->variables && env->variables->is_lenient && !b->stored && !b->view && !env->stored;
}

// --- types without comparison -------------------------------------------------------------------

/* `seen` has the composite types that were searched, as one may be nested many times. */
static bool is_unordered(Binder *b, Oid type, U64Map **seen)
{
    const TypeInfo *info = type_info(type);

    if (type == OID_JSON || (info->ops && info->ops->unordered))
        return true;
    if (info->element)
        return is_unordered(b, info->element, seen);
    if (!type_is_composite(type))
        return false;
    if (*seen == NULL)
        *seen = u64map_new(b->scope);
    if (u64map_get(*seen, type))
        return false;
    u64map_put(*seen, type, b);
    RowType row = catalog_row_type(b->env->catalog, type);

    for (uint32_t i = 0; i < row.count; i++) {
        if (is_unordered(b, row.columns[i].type.oid, seen))
            return true;
    }
    return false;
}

static Status check_comparison(Binder *b, Oid type, int32_t location, const char *kind)
{
    Status st = OK;
    U64Map *seen = NULL;

    if (is_unordered(b, type, &seen) && bind_is_strict(b))
        BIND_FAIL(b, location, E_UNDEFINED_FUNCTION,
                  "could not identify an %s operator for type %s", kind, bind_type_name(b, type));
done:
    return st;
}

Status bind_check_equality(Binder *b, Oid type, int32_t location)
{
    return check_comparison(b, type, location, "equality");
}

Status bind_check_ordering(Binder *b, Oid type, int32_t location)
{
    Status st = check_comparison(b, type, location, "ordering");

    if (st != OK)
        error_hint(b->ctx, "Use an explicit ordering operator or modify the query.");
    return st;
}

// --- set-returning functions --------------------------------------------------------------------

Status bind_check_no_set(Binder *b, const Level *level, Expr *operand, const char *construct)
{
    Status st = OK;

    if (level->sets.count && bind_is_strict(b) && bind_uses_set(level, operand))
        BIND_FAIL(b, bind_start(operand), E_DATATYPE_MISMATCH,
                  "argument of %s must not return a set", construct);
done:
    return st;
}

// --- collations ---------------------------------------------------------------------------------

typedef struct ConflictSearch {
    Binder *b;
    const Expr *found;
} ConflictSearch;

/* Whether the node's arguments must have one collation. The fields of a row keep their own. */
static bool merges_collations(const Expr *expr)
{
    if (expr->kind == EXPR_FUNC)
        return expr->func.info->oid != ROW_FUNC_OID && expr->func.info->oid != NAMED_ROW_FUNC_OID &&
               !expr_is_with_operand(expr);
    if (expr->kind == EXPR_AGG)
        return !expr->agg.info->ordered_set && !agg_picks_by_key(expr->agg.info);
    return expr->kind != EXPR_SUBQUERY;
}

static bool find_conflict(void *arg, Expr *expr)
{
    ConflictSearch *search = arg;
    Binder *b = search->b;

    if (expr->kind == EXPR_COLUMN) { /* it may stand for an aggregate or another call */
        const ColumnInfo *info = bind_column_info(b, expr->column.id);

        if (info->computed && info->source && !info->level->is_finished)
            expr_walk((Expr *)info->source, find_conflict, search);
    } else if (expr->args_count > 1 && merges_collations(expr)) {
        DerivedCollation derived = bind_input_collation(b, expr->args, expr->args_count);

        if (derived.is_explicit && derived.collation == COLLATION_CONFLICT)
            search->found = expr;
    }
    return search->found == NULL;
}

Status bind_refuse_collations(Binder *b, int32_t location)
{
    Status st = OK;

    if (bind_is_strict(b))
        BIND_FAIL(b, location, E_COLLATION_MISMATCH,
                  "collation mismatch between explicit collations");
done:
    return st;
}

Status bind_check_explicit_collations(Binder *b, Expr *expr)
{
    ConflictSearch search = {.b = b};

    expr_walk(expr, find_conflict, &search);
    return search.found ? bind_refuse_collations(b, search.found->location) : OK;
}

// --- assignment ---------------------------------------------------------------------------------

Status bind_assign_stored(Binder *b, const Column *column, Expr **value)
{
    bool stored = b->stored;

    b->stored = true;
    Status st = bind_assign(b, column, *value, value);

    b->stored = stored;
    return st;
}
