// SPDX-License-Identifier: Apache-2.0
//
// What the optimiser and the executor may assume about a built-in operator. It is looked up once,
// when the table of operators is built. A user's operator has no known meaning. Any thread.
#ifndef DBASPOT_FUNC_OPERATOR_MEANING_H
#define DBASPOT_FUNC_OPERATOR_MEANING_H

#include "types/datum.h"

/* A comparison by the type's order. */
typedef enum CompareOp {
    COMPARE_NONE,
    COMPARE_EQ,
    COMPARE_NE,
    COMPARE_LT,
    COMPARE_LE,
    COMPARE_GT,
    COMPARE_GE
} CompareOp;

/* The rest holds for the usual operand types, which the caller checks: `%` on texts is no modulo.
 */
typedef enum OperatorKind {
    OPERATOR_OTHER,
    OPERATOR_ADD,
    OPERATOR_SUBTRACT,
    OPERATOR_MULTIPLY,
    OPERATOR_DIVIDE,
    OPERATOR_MODULO,
    OPERATOR_SEARCH, /* containment, overlap or a text search */
    OPERATOR_LIKE,
    OPERATOR_ILIKE,
    OPERATOR_REGEX,
    OPERATOR_STARTS_WITH,
    OPERATOR_KINDS
} OperatorKind;

typedef struct OperatorMeaning {
    CompareOp compare;
    OperatorKind kind;
    bool is_negated; /* as NOT LIKE is */
} OperatorMeaning;

/* `left`: the type of the left operand; 0 for a prefix operator. */
OperatorMeaning operator_meaning(const char *symbol, Oid left);
/* REQUIRES: not COMPARE_NONE. */
const char *compare_symbol(CompareOp op);
/* The same with its sides exchanged: a < b is b > a. */
CompareOp compare_commute(CompareOp op);

/* Whether `x op value` limits x from below, or from above. Equality does both. */
static inline bool compare_bounds_below(CompareOp op)
{
    return op == COMPARE_EQ || op == COMPARE_GT || op == COMPARE_GE;
}

static inline bool compare_bounds_above(CompareOp op)
{
    return op == COMPARE_EQ || op == COMPARE_LT || op == COMPARE_LE;
}

#endif
