// SPDX-License-Identifier: Apache-2.0
//
// Finds conditions that contradict each other, by comparing those on the same plain column two by
// two. Partition pruning calls it, so that such a query reads no partition. See implication.h.
#include "sql/optimise/implication.h"

#include "sql/optimise/optimise_int.h"
#include "types/compare.h"

#define CONJUNCTS_MAX 16u

/* Their operators order values as datum_compare does, under any settings. */
static bool has_plain_order(Oid type)
{
    static const Oid types[] = {OID_INT2, OID_INT4,      OID_INT8,       OID_NUMERIC,
                                OID_DATE, OID_TIMESTAMP, OID_TIMESTAMPTZ};

    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (types[i] == type)
            return true;
    }
    return false;
}

/* COMPARE_NONE unless it compares a column with a constant of the column's type. */
static CompareOp plain_comparison(const Expr *test)
{
    CompareOp op = predicate_compare(test);

    if (op == COMPARE_NONE || test->func.op->oid >= OID_USER_MIN)
        return COMPARE_NONE;
    const Expr *column = test->args[0], *value = test->args[1];
    return column->kind == EXPR_COLUMN && value->kind == EXPR_CONST && !value->constant.is_null &&
                   value->type.oid == column->type.oid && has_plain_order(column->type.oid)
               ? op
               : COMPARE_NONE;
}

/* Whether `low` leaves only NULL, or only values above those that `high` allows. */
static bool excludes(const Expr *low, const Expr *high)
{
    CompareOp below = plain_comparison(high), above = plain_comparison(low);

    if (below == COMPARE_NONE)
        return false;
    ColumnId column = high->args[0]->column.id;
    if (low->kind == EXPR_IS_NULL)
        return !low->test.negated && expr_is_column(low->args[0], column);
    return (above == COMPARE_EQ || above == COMPARE_GT || above == COMPARE_GE) &&
           (below == COMPARE_EQ || below == COMPARE_LT || below == COMPARE_LE) &&
           expr_is_column(low->args[0], column) &&
           type_equal(low->args[1]->type, high->args[1]->type) &&
           datum_compare(&low->args[1]->constant, &high->args[1]->constant) > 0;
}

bool conjuncts_contradict(const ExprList *conjuncts)
{
    uint32_t count = MIN(conjuncts->count, CONJUNCTS_MAX);

    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < count; k++) {
            if (i != k && excludes(conjuncts->data[i], conjuncts->data[k]))
                return true;
        }
    }
    return false;
}
