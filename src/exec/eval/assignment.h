// SPDX-License-Identifier: Apache-2.0
//
// Prepares the plan of an assignment that can change its variable in place, between binding and
// optimisation. The session's thread.
#ifndef DBASPOT_EXEC_EVAL_ASSIGNMENT_H
#define DBASPOT_EXEC_EVAL_ASSIGNMENT_H

#include "exec/eval/cell_change.h"
#include "sql/plan/routine_call.h"

typedef struct SplitAssignment {
    CellChange *change; /* NULL: the statement is as it was bound */
    uint32_t param;     /* that stands for the variable */
    bool is_read;       /* by an operand */
} SplitAssignment;

/* If the bound statement computes a change of the variable or field, makes it compute the operands
 * of that change instead. */
SplitAssignment assignment_split(PlannedStatement *statement, const VariableRefs *refs,
                                 uint32_t slot, Str field);

#endif
