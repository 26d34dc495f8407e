// SPDX-License-Identifier: Apache-2.0
//
// One run of a model: tensors become the runtime's values, and its output a tensor again. Types
// and shapes are read from the output itself, since a model can declare anything. See runtime.h.
#include "func/model/ort_int.h"

typedef struct Run {
    Ctx *ctx;
    Scope *scope;
    const Ort *ort;
    const char *what; /* the start of an error message */
    ARRAY(OrtValue *) values;
} Run;

#define ORT_TRY(run, call) \
    TRY(ort_check((run)->ctx, (run)->ort->call, E_EXTERNAL_ROUTINE, (run)->what))

static void release_values(void *arg)
{
    const Run *run = arg;

    for (uint32_t i = 0; i < run->values.count; i++)
        run->ort->ReleaseValue(run->values.data[i]);
}

static Status add_input(Run *run, const Tensor *tensor)
{
    Status st = OK;
    OrtValue *value = NULL;

    if (tensor->element == ONNX_STRING) {
        ORT_TRY(run, CreateTensorAsOrtValue(run->ort->allocator, tensor->shape, tensor->rank,
                                            ONNX_STRING, &value));
        ORT_TRY(run, FillStringTensor(value, tensor->data, tensor->count));
    } else {
        size_t bytes = tensor->count * onnx_element(tensor->element)->bytes;
        ORT_TRY(run,
                CreateTensorWithDataAsOrtValue(run->ort->memory, tensor->data, bytes, tensor->shape,
                                               tensor->rank, (int)tensor->element, &value));
    }
done:
    if (value)
        array_push(run->scope, &run->values, value);
    return st;
}

static Status read_strings(Run *run, OrtValue *value, Tensor *out)
{
    Status st = OK;
    size_t bytes, *offsets;
    char *text;

    ORT_TRY(run, GetStringTensorDataLength(value, &bytes));
    TRY(scope_alloc_data(run->ctx, run->scope, bytes + 1, (void **)&text));
    TRY(scope_alloc_data(run->ctx, run->scope, (out->count + 1) * sizeof *offsets,
                         (void **)&offsets));
    TRY(scope_alloc_data(run->ctx, run->scope, (out->count + 1) * sizeof(Str), &out->data));
    ORT_TRY(run, GetStringTensorContent(value, text, bytes, offsets, out->count));
    offsets[out->count] = bytes;
    for (size_t i = 0; i < out->count; i++)
        ((Str *)out->data)[i] = str_make(text + offsets[i], offsets[i + 1] - offsets[i]);
done:
    return st;
}

/* Numbers stay in the value; strings are copied. */
static Status read_tensor(Run *run, OrtValue *value, Tensor *out)
{
    Status st = OK;
    OrtShape *shape = NULL;
    size_t rank;
    int element;

    ORT_TRY(run, GetTensorTypeAndShape(value, &shape));
    ORT_TRY(run, GetTensorElementType(shape, &element));
    ORT_TRY(run, GetDimensionsCount(shape, &rank));
    if (rank > ONNX_RANK_MAX || !onnx_element((uint64_t)element))
        FAIL(run->ctx, E_EXTERNAL_ROUTINE, "%s: the output is not of its declared type", run->what);
    *out = (Tensor){.element = (OnnxElement)element, .rank = (uint32_t)rank};
    ORT_TRY(run, GetDimensions(shape, out->shape, rank));
    ORT_TRY(run, GetTensorShapeElementCount(shape, &out->count));
    if (out->element == ONNX_STRING)
        TRY(read_strings(run, value, out));
    else
        ORT_TRY(run, GetTensorMutableData(value, &out->data));
done:
    if (shape)
        run->ort->ReleaseTensorTypeAndShapeInfo(shape);
    return st;
}

/* Copies a map's keys (part 0) or values (part 1) to row `row` of a matrix of `rows`. */
static Status read_map_part(Run *run, OrtValue *map, int part, size_t row, size_t rows,
                            Tensor *matrix)
{
    Status st = OK;
    OrtValue *value = NULL;
    Tensor found;

    ORT_TRY(run, GetValue(map, part, run->ort->allocator, &value));
    TRY(read_tensor(run, value, &found));
    size_t bytes =
        found.count *
        (found.element == ONNX_STRING ? sizeof(Str) : onnx_element(found.element)->bytes);
    if (row == 0) {
        *matrix = (Tensor){
            found.element, 2, {(int64_t)rows, (int64_t)found.count}, rows * found.count, NULL};
        TRY(scope_alloc_data(run->ctx, run->scope, rows * bytes + 1, &matrix->data));
    }
    if (found.element != matrix->element || found.count != (size_t)matrix->shape[1])
        FAIL(run->ctx, E_EXTERNAL_ROUTINE, "%s: the output's maps differ in size", run->what);
    if (bytes)
        memcpy((char *)matrix->data + row * bytes, found.data, bytes);
done:
    if (value)
        run->ort->ReleaseValue(value);
    return st;
}

static Status read_maps(Run *run, OrtValue *sequence, ModelOutput *out)
{
    Status st = OK;
    size_t rows = 0;

    ORT_TRY(run, GetValueCount(sequence, &rows));
    for (size_t row = 0; st == OK && row < rows; row++) {
        OrtValue *map;
        ORT_TRY(run, GetValue(sequence, (int)row, run->ort->allocator, &map));
        st = read_map_part(run, map, 0, row, rows, &out->keys);
        if (st == OK)
            st = read_map_part(run, map, 1, row, rows, &out->values);
        run->ort->ReleaseValue(map);
    }
done:
    return st;
}

Status runtime_run(Ctx *ctx, Scope *scope, const ModelCode *model, const Tensor *inputs,
                   const OnnxPort *output, ModelOutput *out)
{
    Status st = OK;
    const OnnxPorts *ports = &model->signature.inputs;
    const char **names = scope_new_array(scope, const char *, ports->count);
    Run *run = scope_new(scope, Run);
    OrtWatch watch = {.cancel = ctx->cancel};
    OrtValue *result = NULL;
    OrtSession *session;

    *out = (ModelOutput){0};
    *run = (Run){ctx, scope, .what = scope_printf(scope, "model \"%s\" failed", model->name)};
    TRY(ort_session(ctx, scope, model, &run->ort, &session));
    scope_defer(scope, release_values, run);
    for (uint32_t i = 0; i < ports->count; i++) {
        names[i] = ports->data[i].name;
        TRY(add_input(run, &inputs[i]));
    }
    ORT_TRY(run, CreateRunOptions(&watch.run));
    ort_watch(&watch);
    OrtStatus *failure = run->ort->Run(session, watch.run, names, run->values.data, ports->count,
                                       &output->name, 1, &result);
    ort_unwatch(&watch);
    run->ort->ReleaseRunOptions(watch.run);
    TRY(ort_check(ctx, failure, E_EXTERNAL_ROUTINE, run->what));
    array_push(scope, &run->values, result);
    TRY(output->is_map ? read_maps(run, result, out) : read_tensor(run, result, &out->values));
done:
    return st;
}
