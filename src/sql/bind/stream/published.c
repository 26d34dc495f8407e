// SPDX-License-Identifier: Apache-2.0
//
// Binds the publications of a modified table into its plan.
// See sql/plan/published.h.
#include "sql/bind/stream/published.h"

#include "sql/bind/expr/expr_int.h"
#include "sql/bind/query_int.h"
#include "sql/plan/published.h"

typedef struct FilterCheck {
    const ModifyPlan *modify;
    bool is_covered;
} FilterCheck;

static bool check_column(void *arg, Expr *expr)
{
    FilterCheck *check = arg;
    const ModifyPlan *modify = check->modify;

    for (uint32_t i = 0; expr->kind == EXPR_COLUMN && i < modify->table->columns_count; i++)
        check->is_covered &=
            modify->new_columns[i] != expr->column.id || modify->published->is_identity[i];
    return true;
}

static Status add_membership(Binder *b, Level *level, ModifyPlan *modify,
                             const Publishing *membership)
{
    Status st = OK;
    Published *published = modify->published;
    uint8_t kinds = membership->publication->kinds;
    FilterCheck check = {modify, true};
    Expr *filter;

    for (uint32_t i = 0; i < modify->table->columns_count; i++) {
        if (published->is_identity[i] &&
            !membership_has_column(membership, &modify->table->columns[i]))
            published->bad_list_kinds |= kinds;
    }
    if (!membership->member || membership->member->filter_sql.len == 0)
        goto done;
    TRY(bind_stored_expr(b, level, CLAUSE_CHECK, membership->member->filter_sql, &filter));
    TRY(bind_coerce_bool(b, filter, "PUBLICATION WHERE", &filter));
    array_push(b->scope, &published->filters, filter);
    expr_walk(filter, check_column, &check);
    published->bad_filter_kinds |= check.is_covered ? 0 : kinds;
done:
    return st;
}

Status bind_published(Binder *b, Level *level, ModifyPlan *modify)
{
    Status st = OK;

    modify->published = published_new(b->env->catalog, b->scope, modify->table);
    for (uint32_t i = 0; st == OK && modify->published && i < modify->published->memberships.count;
         i++)
        st = add_membership(b, level, modify, &modify->published->memberships.data[i]);
    return st;
}
