// SPDX-License-Identifier: Apache-2.0
//
// Drives the kernels that are written for one row of Datums; see datum_kernel.h. Each row works in
// a scratch scope, so that a batch holds only its results.
#include "func/datum_kernel.h"

#include "func/padded.h"
#include "types/compare.h"

Status kernel_each_row(FuncCall *call, const Vector *const *args, uint32_t rows, DatumFunc func,
                       Vector *out)
{
    Status st = OK;
    Scope *results = call->scope;
    Datum *values = scope_new_array(results, Datum, call->args_count + 1);

    call->scope = scope_open(results, "row");
    for (uint32_t row = 0; row < rows; row++) {
        if (!kernel_row_valid(out, row))
            continue;
        TRY(kernel_check_cancel(call));
        Datum result = {.type = out->type};
        for (uint32_t k = 0; k < call->args_count; k++)
            values[k] = element_from_vector(args[k], row);
        TRY(func(call, values, &result));
        if (!result.is_null && phys_has_payload(out->phys))
            TRY(value_own(call->ctx, results, out->phys, result.bytes));
        vector_put_datum(out, results, row, rows, &result);
        scope_reset(call->scope);
    }
done:
    scope_close(call->scope);
    call->scope = results;
    return st;
}

Status kernel_push(FuncCall *call, DatumList *list, Datum value)
{
    Status st = OK;
    void *grown;

    if (list->count == list->cap) {
        if (list->cap > ARRAY_ELEMENTS_MAX)
            FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED, "%s has too many values", call->func->name);
        uint32_t cap = MAX(2 * list->cap, 8);
        TRY(ctx_charge(call->ctx, cap));
        TRY(scope_alloc_data(call->ctx, call->scope, cap * sizeof value, &grown));
        if (list->count)
            memcpy(grown, list->data, list->count * sizeof value);
        *list = (DatumList){grown, list->count, cap};
    }
    if (list->count % BATCH_ROWS_MAX == BATCH_ROWS_MAX - 1)
        TRY(kernel_check_cancel(call));
    list->data[list->count++] = value;
done:
    return st;
}

typedef struct SetCursor {
    DatumList values;
    uint32_t next;
} SetCursor;

static Status start_set(FuncCall *call, const Datum *args, uint32_t args_count, DatumSetFunc func)
{
    FuncCall inner = *call;
    SetCursor *cursor = scope_new(call->state_scope, SetCursor);
    Datum *copies = scope_new_array(call->state_scope, Datum, args_count + 1);

    inner.scope = call->state_scope;
    inner.args_count = args_count;
    for (uint32_t k = 0; k < args_count; k++)
        copies[k] = element_from_datum(datum_copy(inner.scope, &args[k]));
    call->state = cursor;
    return func(&inner, copies, &cursor->values);
}

Status kernel_materialize(FuncCall *call, const Datum *args, uint32_t args_count, DatumSetFunc func,
                          Batch *out, bool *finished)
{
    Status st = OK;
    uint32_t width = 1;

    for (const char *c = call->func->column_names; c && *c; c++)
        width += *c == ',';
    if (call->state == NULL)
        TRY(start_set(call, args, args_count, func));
    SetCursor *cursor = call->state;
    for (; cursor->next < cursor->values.count && out->rows_count < BATCH_ROWS_MAX;
         out->rows_count++) {
        for (uint32_t k = 0; k < width; k++) {
            Datum value = datum_copy(call->scope, &cursor->values.data[cursor->next++]);
            vector_put_datum(&out->columns[k], call->scope, out->rows_count, BATCH_ROWS_MAX,
                             &value);
        }
    }
    *finished = cursor->next == cursor->values.count;
done:
    return st;
}

StrBuf *kernel_buffer(FuncCall *call)
{
    StrBuf *buffer = scope_new(call->scope, StrBuf);

    strbuf_init_in(buffer, call->scope);
    return buffer;
}

Status kernel_elements(FuncCall *call, const Datum *array, DatumList *out)
{
    Status st = OK;
    ArrayView view;

    *out = (DatumList){0};
    padded_array_view(datum_str(array), array->type, &view);
    for (uint32_t i = 0; i < view.count && st == OK; i++)
        st = kernel_push(call, out, array_get(&view, i));
    return st;
}

Status kernel_plain_elements(FuncCall *call, const Datum *array, DatumList *out)
{
    Status st = OK;
    ArrayView view;

    array_view(datum_str(array), &view);
    if (array_shape(&view).dimensions > 1)
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "array must be one-dimensional");
    TRY(kernel_elements(call, array, out));
    for (uint32_t i = 0; i < out->count; i++) {
        if (out->data[i].is_null)
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "array must not contain nulls");
    }
done:
    return st;
}

Status kernel_return_array(FuncCall *call, const DatumList *elements, Datum *out)
{
    return array_make_1d(call->ctx, call->scope, array_element_type(out->type), elements->data,
                         elements->count, &out->string);
}

typedef struct Compiled {
    Scope *scope;
    Str source;
    void *result;
} Compiled;

Status kernel_compiled(FuncCall *call, Str source, KernelCompile compile, void **out)
{
    Status st = OK;
    Compiled *cache = call->state;

    if (cache == NULL) {
        cache = call->state = scope_new(call->state_scope, Compiled);
        cache->scope = scope_open(call->state_scope, "compiled argument");
    }
    if (cache->result == NULL || !str_equal(cache->source, source)) {
        cache->result = NULL;
        scope_reset(cache->scope);
        cache->source = str_copy(cache->scope, source);
        TRY(compile(call->ctx, cache->scope, cache->source, out));
        cache->result = *out;
    }
    *out = cache->result;
done:
    return st;
}

/* The comparison operators of any type, by its TypeOps. */
KERNEL_ROWS(func_ordered, {
    int order = vector_compare(args[0], i, args[1], i);
    if (call->func->variant == ORDER_CMP)
        KERNEL_RESULT(int32_t) = (order > 0) - (order < 0);
    else
        KERNEL_RESULT(uint8_t) = (call->func->variant & (order < 0   ? ORDER_LT
                                                         : order > 0 ? ORDER_GT
                                                                     : ORDER_EQ)) != 0;
})

Status kernel_apply(FuncCall *call, FuncKernel kernel, const Datum *arg, uint32_t count, Datum *out)
{
    Vector vectors[FUNC_ARGS_MAX], result;
    const Vector *args[FUNC_ARGS_MAX];
    FuncCall inner = *call;

    for (uint32_t k = 0; k < count; k++) {
        datum_to_vector(&arg[k], call->scope, &vectors[k]);
        args[k] = &vectors[k];
    }
    inner.args_count = count;
    inner.result_type = out->type;
    vector_init_flat(&result, call->scope, out->type, 1);
    Status st = kernel(&inner, args, 1, &result);
    call->state = inner.state;
    if (st == OK)
        *out = datum_from_vector(&result, 0);
    return st;
}

Status kernel_setting(FuncCall *call, const char *name, const char *fallback, Str *out)
{
    const SessionInfo *session = call->session;
    bool found = false;
    Status st = session && session->hooks
                    ? session->hooks->setting_get(session->session, call->ctx, call->scope,
                                                  str_from(name), true, out, &found)
                    : OK;

    if (!found || out->len == 0)
        *out = str_from(fallback);
    return st;
}
