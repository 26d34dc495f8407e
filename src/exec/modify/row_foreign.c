// SPDX-License-Identifier: Apache-2.0
//
// Converts between a modification's batch and a ForeignChange. The batch's key column has the
// remote row's id. See row_foreign.h.
#include "exec/modify/row_foreign.h"

#include "foreign/write.h"
#include "sql/plan/routine_call.h"

Status row_foreign_write(RowWriter *writer, Batch *row)
{
    Status st = OK;
    const ModifyPlan *plan = writer->plan;
    const ExecEnv *env = writer->worker->query->env;
    Scope *scope = writer->worker->batch;
    uint32_t count = plan->table->columns_count;
    Datum *values = scope_new_array(scope, Datum, count + 1);
    ForeignChange change = {.values = plan->kind == MODIFY_DELETE ? NULL : values,
                            .assigned = plan->kind == MODIFY_UPDATE ? plan->assigned : NULL,
                            .io = env->io};
    Datum key;

    ASSERT(row->rows_count == 1);
    for (uint32_t i = 0; change.values && i < count; i++)
        values[i] = datum_from_vector(&row->columns[i], 0);
    if (plan->kind != MODIFY_INSERT) {
        key = datum_from_vector(&row->columns[plan->kind == MODIFY_UPDATE ? 2 * count : count], 0);
        change.row_id = datum_str(&key);
    }
    if (change.values && (plan->has_returning || plan->checks_count))
        change.stored = scope_new_array(scope, Datum, count + 1);
    TRY(foreign_write(writer->worker->ctx, scope, env->session, plan->triggers->foreign, &change));
    row->rows_count = change.is_done;
    if (!change.is_done || !change.stored)
        return OK;
    row->columns = memcpy(scope_new_array(scope, Vector, row->columns_count + 1), row->columns,
                          row->columns_count * sizeof(Vector));
    for (uint32_t i = 0; i < count; i++)
        datum_to_vector(&change.stored[i], scope, &row->columns[i]);
done:
    return st;
}
