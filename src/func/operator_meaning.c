// SPDX-License-Identifier: Apache-2.0
//
// The meanings of operator symbols. Some types without an order have operators called = and <,
// which compare areas or lengths within a tolerance; those are no comparisons. See
// operator_meaning.h.
#include "func/operator_meaning.h"

#include "types/ops.h"

static const char *const comparisons[] = {
    [COMPARE_EQ] = "=",  [COMPARE_NE] = "<>", [COMPARE_LT] = "<",
    [COMPARE_LE] = "<=", [COMPARE_GT] = ">",  [COMPARE_GE] = ">="};

static const struct {
    const char *symbol;
    OperatorKind kind;
    bool is_negated;
} others[] = {
    {"+", OPERATOR_ADD, false},      {"-", OPERATOR_SUBTRACT, false},
    {"*", OPERATOR_MULTIPLY, false}, {"/", OPERATOR_DIVIDE, false},
    {"%", OPERATOR_MODULO, false},   {"^@", OPERATOR_STARTS_WITH, false},
    {"@@", OPERATOR_SEARCH, false},  {"&&", OPERATOR_SEARCH, false},
    {"@>", OPERATOR_SEARCH, false},  {"<@", OPERATOR_SEARCH, false},
    {"~~", OPERATOR_LIKE, false},    {"!~~", OPERATOR_LIKE, true},
    {"~~*", OPERATOR_ILIKE, false},  {"!~~*", OPERATOR_ILIKE, true},
    {"~", OPERATOR_REGEX, false},    {"!~", OPERATOR_REGEX, true},
};

OperatorMeaning operator_meaning(const char *symbol, Oid left)
{
    if (left == OID_INVALID)
        return (OperatorMeaning){0};
    const TypeInfo *type = type_info(left);
    bool is_ordered = !(type && type->ops && type->ops->unordered);

    for (CompareOp op = COMPARE_EQ; is_ordered && op <= COMPARE_GE; op++) {
        if (strcmp(symbol, comparisons[op]) == 0)
            return (OperatorMeaning){.compare = op};
    }
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        if (strcmp(symbol, others[i].symbol) == 0)
            return (OperatorMeaning){.kind = others[i].kind, .is_negated = others[i].is_negated};
    }
    return (OperatorMeaning){0};
}

const char *compare_symbol(CompareOp op)
{
    ASSERT(op != COMPARE_NONE);
    return comparisons[op];
}

CompareOp compare_commute(CompareOp op)
{
    switch (op) {
    case COMPARE_LT: return COMPARE_GT;
    case COMPARE_LE: return COMPARE_GE;
    case COMPARE_GT: return COMPARE_LT;
    case COMPARE_GE: return COMPARE_LE;
    default: return op;
    }
}
