// SPDX-License-Identifier: Apache-2.0
//
// Assignments of the forms a[i] := x, a := a || x and s := s || x. They change a large array or
// string where it lies, so a loop of them takes linear time. One thread.
#ifndef DBASPOT_EXEC_EVAL_CELL_CHANGE_H
#define DBASPOT_EXEC_EVAL_CELL_CHANGE_H

#include "exec/eval/scalar.h"

typedef struct CellChange CellChange;

/* NULL unless `expr` is such a change of parameter `param`. *operands gets the expressions that the
 * caller evaluates before it applies the change. */
CellChange *cell_change_new(Scope *scope, const Expr *expr, uint32_t param, ExprList *operands);

typedef struct CellTarget {
    ScalarCell *cell; /* has the parameter's value */
    Scope *scope;     /* of the cell's memory */
    bool is_changed;  /* out */
} CellTarget;

/* Either changes the cell, or leaves it alone and puts the value of the expression in *out. The
 * parameters of `env` are not used. */
Status cell_change_apply(const ScalarEnv *env, const CellChange *change, const Datum *operands,
                         CellTarget *target, Datum *out);

#endif
