// SPDX-License-Identifier: Apache-2.0
//
// A model's output as SQL values: a scalar, an array or a jsonb object for each row.
// See predict.h.
#include "func/model/predict.h"

#include "types/array.h"
#include "types/jsonb.h"

#include <math.h>

/* A string shares the tensor's bytes. */
static Status read_element(Ctx *ctx, const Tensor *tensor, size_t at, Datum *out)
{
    const void *data = tensor->data;

    *out = (Datum){.type = sql_type(onnx_element(tensor->element)->sql_type)};
    switch (tensor->element) {
    case ONNX_FLOAT: out->float32 = ((const float *)data)[at]; break;
    case ONNX_DOUBLE: out->float64 = ((const double *)data)[at]; break;
    case ONNX_BOOL: out->boolean = ((const uint8_t *)data)[at] != 0; break;
    case ONNX_UINT8: out->int64 = ((const uint8_t *)data)[at]; break;
    case ONNX_INT8: out->int64 = (int64_t)((const int8_t *)data)[at]; break;
    case ONNX_UINT16: out->int64 = ((const uint16_t *)data)[at]; break;
    case ONNX_INT16: out->int64 = ((const int16_t *)data)[at]; break;
    case ONNX_UINT32: out->int64 = ((const uint32_t *)data)[at]; break;
    case ONNX_INT32: out->int64 = ((const int32_t *)data)[at]; break;
    case ONNX_INT64: out->int64 = ((const int64_t *)data)[at]; break;
    case ONNX_STRING:
        *out = datum_string(OID_TEXT, ((const Str *)data)[at]);
        return type_check_utf8(ctx, datum_str(out));
    }
    return OK;
}

static Status store_scalars(FuncCall *call, const Tensor *tensor, PredictRows rows, Vector *out)
{
    Status st = OK;
    size_t bytes = phys_size[out->phys];
    Datum value;

    if (tensor->element != ONNX_BOOL && onnx_element(tensor->element)->bytes == bytes &&
        rows.at[rows.count - 1] - rows.at[0] == rows.count - 1) {
        memcpy((char *)out->values + rows.at[0] * bytes, tensor->data, rows.count * bytes);
        return OK;
    }
    for (uint32_t i = 0; i < rows.count; i++) {
        TRY(read_element(call->ctx, tensor, i, &value));
        TRY(value_own(call->ctx, call->scope, out->phys, value.bytes));
        memcpy((char *)out->values + rows.at[i] * bytes, value.bytes, bytes);
    }
done:
    return st;
}

static Status store_arrays(FuncCall *call, Scope *scratch, const Tensor *tensor, PredictRows rows,
                           Vector *out)
{
    Status st = OK;
    size_t width = tensor->count / rows.size;
    SqlType element = sql_type(onnx_element(tensor->element)->sql_type);
    ArrayShape shape = {.dimensions = width > 0, .lengths = {(int32_t)width}, .lower = {1}};
    Datum *elements;

    if (width > ARRAY_ELEMENTS_MAX)
        FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED, "the model's output is too large for an array");
    for (uint32_t i = 1; width && tensor->shape[0] == rows.size && i < tensor->rank; i++) {
        shape.dimensions = (int32_t)i;
        shape.lengths[i - 1] = (int32_t)tensor->shape[i];
        shape.lower[i - 1] = 1;
    }
    TRY(scope_alloc_data(call->ctx, scratch, (width + 1) * sizeof *elements, (void **)&elements));
    for (uint32_t i = 0; i < rows.count; i++) {
        for (size_t k = 0; k < width; k++)
            TRY(read_element(call->ctx, tensor, i * width + k, &elements[k]));
        TRY(array_make(call->ctx, call->scope, element, &shape, elements,
                       &vector_flat(out, StrView)[rows.at[i]]));
    }
done:
    return st;
}

static Str print(StrBuf *text, const Datum *value)
{
    strbuf_clear(text);
    type_output_datum(text, value, NULL);
    return text->len ? strbuf_str(text) : STR("");
}

/* A value that JSON has no number for becomes a string, as in to_jsonb(). */
static Status store_maps(FuncCall *call, Scope *scratch, const ModelOutput *output,
                         PredictRows rows, Vector *out)
{
    Status st = OK;
    size_t width = output->values.count / rows.size;
    JsonbBuilder *builder = jsonb_builder_new(scratch);
    StrBuf text = {0};
    Datum key, value;

    for (uint32_t i = 0; i < rows.count; i++) {
        jsonb_put_open(builder, true);
        for (size_t at = i * width; at < (i + 1) * width; at++) {
            TRY(read_element(call->ctx, &output->keys, at, &key));
            TRY(read_element(call->ctx, &output->values, at, &value));
            jsonb_put_key(builder, str_copy(scratch, print(&text, &key)));
            if (value.type.oid == OID_FLOAT4 && isfinite(value.float32))
                TRY(jsonb_put_text(call->ctx, builder, print(&text, &value)));
            else
                jsonb_put_string(builder, print(&text, &value));
        }
        jsonb_put_close(builder);
        TRY(jsonb_take(call->ctx, builder, call->scope, &vector_flat(out, StrView)[rows.at[i]]));
    }
done:
    strbuf_free(&text);
    return st;
}

Status predict_store(FuncCall *call, Scope *scratch, const ModelOutput *output, PredictRows rows,
                     Vector *out)
{
    const PredictCall *bound = (const PredictCall *)call->func;
    const Tensor *tensor = &output->values;
    /* Some exporters reshape several values a row into one column. */
    bool is_by_row = rows.size == 1 || (tensor->rank && tensor->shape[0] % rows.size == 0);

    if (tensor->element != bound->output->element || !is_by_row ||
        (bound->output->is_map && tensor->shape[0] != rows.size))
        return error_raise(call->ctx, E_DATA_EXCEPTION,
                           "output \"%s\" of model \"%s\" does not have one entry for each row",
                           bound->output->name, bound->model.name);
    if (out->type.oid == OID_JSONB)
        return store_maps(call, scratch, output, rows, out);
    if (type_info(out->type.oid)->element)
        return store_arrays(call, scratch, tensor, rows, out);
    if (tensor->count == rows.size)
        return store_scalars(call, tensor, rows, out);
    error_raise(call->ctx, E_DATA_EXCEPTION,
                "output \"%s\" of model \"%s\" has %zu values a row, but declares one",
                bound->output->name, bound->model.name, tensor->count / rows.size);
    error_hint(call->ctx, "predict_array() returns them all.");
    return E_DATA_EXCEPTION;
}
