// SPDX-License-Identifier: Apache-2.0
//
// The kernels of the functions that the layers above declare: they check the privilege of the
// declaration, and pass each row to its handler. See func.h.
#include "func/datum_kernel.h"

typedef struct SetCursor {
    FuncRows rows;
    uint32_t next;
} SetCursor;

Status func_check_session(FuncCall *call)
{
    if (call->session == NULL || call->session->hooks == NULL)
        return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED, "function %s needs a session",
                           call->func->name);
    return call->session->hooks->check_call(call->session->session, call);
}

static Status call_handler(FuncCall *call, const Datum *arg, Datum *out)
{
    return call->func->handler(call->session->session, call, arg, out);
}

Status func_call_handler(KERNEL_PARAMS)
{
    Status st = func_check_session(call);

    return st == OK ? kernel_each_row(call, args, rows, call_handler, out) : st;
}

Status func_call_set_handler(FuncCall *call, const Datum *args, uint32_t args_count, Batch *out,
                             bool *done)
{
    Status st = OK;
    SetCursor *cursor = call->state;

    if (cursor == NULL) {
        call->state = cursor = scope_new(call->state_scope, SetCursor);
        call->args_count = args_count;
        TRY(func_check_session(call));
        TRY(call->func->set_handler(call->session->session, call, args, &cursor->rows));
    }
    for (; out->rows_count < BATCH_ROWS_MAX && cursor->next < cursor->rows.count; cursor->next++) {
        const Datum *value = &cursor->rows.values[(size_t)cursor->next * out->columns_count];
        for (uint32_t i = 0; i < out->columns_count; i++)
            vector_put_datum(&out->columns[i], call->scope, out->rows_count, BATCH_ROWS_MAX,
                             &value[i]);
        out->rows_count++;
    }
    *done = cursor->next == cursor->rows.count;
done:
    return st;
}
