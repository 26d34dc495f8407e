// SPDX-License-Identifier: Apache-2.0
//
// Some types without an order have operators called = and <, which compare areas or lengths within
// a tolerance. Code that reasons about operators by their names asks here. Any thread.
#ifndef DBASPOT_FUNC_COMPARISON_H
#define DBASPOT_FUNC_COMPARISON_H

#include "func/func.h"
#include "types/ops.h"

/* The operator's name, or "" if that does not have its usual meaning. */
static inline const char *operator_meaning(const OperatorInfo *op)
{
    const TypeInfo *left = type_info(op->left);

    return left && left->ops && left->ops->unordered ? "" : op->name;
}

#endif
