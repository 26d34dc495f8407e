// SPDX-License-Identifier: Apache-2.0
//
// Fires the triggers of a modification. BEFORE triggers run at once. AFTER events wait in the
// statement's queue, which the statements of foreign-key actions share. The session's thread.
#ifndef DBASPOT_EXEC_TRIGGER_TRIGGER_H
#define DBASPOT_EXEC_TRIGGER_TRIGGER_H

#include "exec/eval/scalar.h"
#include "exec/exec.h"
#include "sql/plan/routine_call.h"

typedef struct TriggerQueue {
    Scope *scope;
    struct TriggerTarget *targets;
    struct AfterEvent *first, *last;
    bool has_early; /* see trigger_queue_run_early */
} TriggerQueue;

/* The triggers of one writer. */
typedef struct Triggers Triggers;

/* Fires the BEFORE STATEMENT triggers, once per relation and event. `rows_only`: the relation is a
 * partition of the statement's target. */
Status triggers_open(Ctx *ctx, const ExecEnv *env, const TriggerSet *set, bool rows_only,
                     Triggers **out);
/* The same ahead of the statement, if it has such triggers. */
Status triggers_fire_early(Ctx *ctx, const ExecEnv *env, const ModifyPlan *plan);
/* Forgets the events of a failed attempt. `before` is a copy of the queue from when it had no rows.
 */
void trigger_queue_rewind(TriggerQueue *queue, const TriggerQueue *before);
/* Batches hold the new row, the old row, or both in that order. */
/* Fires BEFORE ROW or INSTEAD OF triggers on one row and replaces its new values, in `scope`.
 * rows_count becomes 0 if the row is to be skipped. */
Status triggers_before_row(Triggers *triggers, Scope *scope, uint32_t event, Batch *row);
/* Whether that row was inserted, and changed by the copy of a partitioned table's trigger. */
bool triggers_parent_changed_row(const Triggers *triggers);
/* Queues AFTER ROW events and fills the transition tables. */
Status triggers_after_rows(Triggers *triggers, uint32_t event, const Batch *rows);
/* For updated rows that have left their partition and that no other has taken: only the OLD TABLE
 * gets them. REQUIRES: the triggers are those of a partitioned table. */
Status triggers_after_lost_rows(Triggers *triggers, const Batch *rows);
/* Fires the AFTER ROW events that come before the checks and actions of foreign keys: those of
 * triggers whose names sort before "RI_ConstraintTrigger". `queue` may be NULL. */
Status trigger_queue_run_early(TriggerQueue *queue);
/* Fires the AFTER ROW events in order, then the AFTER STATEMENT triggers. */
Status trigger_queue_run(TriggerQueue *queue);

/* Evaluates a WHEN condition on the firing's rows; NULL counts as false. */
Status trigger_test_condition(ScalarEnv env, Scalar *condition, const VariableRefs *refs,
                              const TriggerFiring *firing, bool *out);
/* Runs a trigger function of pg_catalog. The result is in env->scope. */
Status trigger_fire_built_in(const ScalarEnv *env, TriggerFiring *firing);

#endif
