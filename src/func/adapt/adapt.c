// SPDX-License-Identifier: Apache-2.0
//
// The kernels that call a wrapped function.
// See adapt.h.
#include "func/adapt/adapt.h"

#include "func/datum_kernel.h"
#include "types/record.h"

typedef struct Adapter {
    FuncInfo info;
    const FuncInfo *inner;
    uint32_t width;
    RowField *fields;
} Adapter;

static Adapter *adapter_new(Scope *scope, const FuncInfo *func)
{
    Adapter *adapter = scope_new(scope, Adapter);

    *adapter = (Adapter){.info = *func, .inner = func};
    return adapter;
}

static Status pack_rows(FuncCall *call, const Datum *args, uint32_t args_count, Batch *out,
                        bool *finished)
{
    Status st = OK;
    const Adapter *adapter = (const Adapter *)call->func;
    uint32_t width = adapter->width;
    Scope *scope = scope_open(call->scope, "columns");
    /* It starts as full as `out`, so that its new rows fit there. */
    Batch rows = {out->rows_count, width, scope_new_array(scope, Vector, width)};
    Datum *fields = scope_new_array(scope, Datum, width);
    FuncCall inner = *call;

    for (uint32_t k = 0; k < width; k++)
        vector_init_flat(&rows.columns[k], scope, sql_type(adapter->inner->columns[k]),
                         BATCH_ROWS_MAX);
    inner.func = adapter->inner;
    TRY(inner.func->set(&inner, args, args_count, &rows, finished));
    call->state = inner.state;
    for (; out->rows_count < rows.rows_count; out->rows_count++) {
        Datum record = {.type = sql_type(OID_RECORD)};
        for (uint32_t k = 0; k < width; k++)
            fields[k] = element_from_vector(&rows.columns[k], out->rows_count);
        TRY(record_make_named(call->ctx, call->scope, fields, adapter->fields, width,
                              &record.string));
        vector_put_datum(&out->columns[0], call->scope, out->rows_count, BATCH_ROWS_MAX, &record);
    }
done:
    scope_close(scope);
    return st;
}

const FuncInfo *func_as_record_set(Scope *scope, const FuncInfo *func, uint32_t width,
                                   const Str *names)
{
    Adapter *adapter = adapter_new(scope, func);

    adapter->info.set = pack_rows;
    adapter->info.columns = NULL;
    adapter->info.column_names = NULL;
    adapter->width = width;
    adapter->fields = scope_new_array(scope, RowField, width);
    for (uint32_t k = 0; k < width; k++)
        adapter->fields[k].name = names[k];
    return &adapter->info;
}

static Status spread_row(FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    uint32_t fixed = call->args_count - 1;
    FuncCall inner = *call;
    DatumList rest = {0};
    void *vectors, *args;
    Vector result;

    inner.func = ((const Adapter *)call->func)->inner;
    if (!arg[fixed].is_null)
        TRY(kernel_elements(call, &arg[fixed], &rest));
    else if (inner.func->known != KNOWN_FORMAT) /* which takes NULL for no values */
        return kernel_return_null(out);
    inner.args_count = fixed + rest.count;
    TRY(scope_alloc_data(call->ctx, call->scope, (inner.args_count + 1) * sizeof(Vector),
                         &vectors));
    TRY(scope_alloc_data(call->ctx, call->scope, (inner.args_count + 1) * sizeof(Vector *), &args));
    for (uint32_t k = 0; k < inner.args_count; k++) {
        datum_to_vector(k < fixed ? &arg[k] : &rest.data[k - fixed], call->scope,
                        (Vector *)vectors + k);
        ((const Vector **)args)[k] = (Vector *)vectors + k;
    }
    vector_init_flat(&result, call->scope, out->type, 1);
    TRY(inner.func->kernel(&inner, args, 1, &result));
    *out = datum_from_vector(&result, 0);
done:
    return st;
}

static Status spread(KERNEL_PARAMS)
{
    return kernel_each_row(call, args, rows, spread_row, out);
}

const FuncInfo *func_with_spread_array(Scope *scope, const FuncInfo *func)
{
    Adapter *adapter = adapter_new(scope, func);

    adapter->info.kernel = spread;
    return &adapter->info;
}
