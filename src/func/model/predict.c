// SPDX-License-Identifier: Apache-2.0
//
// The kernel of predict(): gathers the rows without NULLs into tensors, and runs the model once for
// as many of them as share a shape and fit in memory. See predict.h.
#include "func/model/predict.h"

#include "func/kernel.h"
#include "types/array.h"
#include "types/contrib/embedding.h"
#include "types/ops.h"

/* A run takes fewer rows when they are wide. */
#define RUN_ELEMENTS_MAX (1 << 21)
/* Columns are transposed a cache line at a time, so that all of them stream from memory at once. */
#define BLOCK_ROWS       16
#define PREFETCH_BYTES   512

typedef struct Gather {
    FuncCall *call;
    const PredictCall *bound;
    const Vector *const *args;
    Scope *scope;
    PredictRows rows;
} Gather;

/* Elements that a row gives to an input; -1 if one is NULL. */
static int64_t row_width(const Vector *const *args, const PredictInput *input, uint32_t row)
{
    const Vector *v = args[input->first];
    ArrayView array;

    if (!input->is_packed)
        return input->count;
    if (v->type.oid == OID_VECTOR)
        return embedding_dimensions(vector_str(v, row));
    array_view(vector_str(v, row), &array);
    return array.validity ? -1 : (int64_t)array.count;
}

// --- tensors ------------------------------------------------------------------------------------

static Status shape_input(const Gather *g, const OnnxPort *port, int64_t width, Tensor *out)
{
    bool is_open;
    int64_t fixed = onnx_port_width(port, &is_open);

    if (is_open ? width == 0 || width % fixed != 0 : width != fixed)
        return error_raise(g->call->ctx, E_DATA_EXCEPTION,
                           "input \"%s\" of model \"%s\" takes %s%lld values, not %lld", port->name,
                           g->bound->model.name, is_open ? "a positive multiple of " : "",
                           (long long)fixed, (long long)width);
    *out = (Tensor){.element = port->element,
                    .rank = port->rank,
                    .shape = {g->rows.size},
                    .count = g->rows.size * (size_t)width};
    for (uint32_t i = 1; i < port->rank; i++)
        out->shape[i] = port->shape[i] < 0 ? width / fixed : port->shape[i];
    return OK;
}

typedef uint32_t Quad __attribute__((vector_size(16), aligned(1)));

/* Four flat columns of four-byte values become the start of each row; `rows` is a multiple of 4. */
static void transpose_quads(const Vector *const *columns, uint32_t first, uint32_t rows,
                            size_t width, uint32_t *to)
{
    const Quad *from[4];

    for (int i = 0; i < 4; i++) {
        from[i] = (const Quad *)((const uint32_t *)columns[i]->values + first);
        __builtin_prefetch((const void *)((uintptr_t)from[i] + PREFETCH_BYTES));
    }
    for (uint32_t i = 0; i < rows / 4; i++, to += 4 * width) {
        Quad low01 = __builtin_shufflevector(from[0][i], from[1][i], 0, 4, 1, 5),
             high01 = __builtin_shufflevector(from[0][i], from[1][i], 2, 6, 3, 7),
             low23 = __builtin_shufflevector(from[2][i], from[3][i], 0, 4, 1, 5),
             high23 = __builtin_shufflevector(from[2][i], from[3][i], 2, 6, 3, 7);
        *(Quad *)to = __builtin_shufflevector(low01, low23, 0, 1, 4, 5);
        *(Quad *)(to + width) = __builtin_shufflevector(low01, low23, 2, 3, 6, 7);
        *(Quad *)(to + 2 * width) = __builtin_shufflevector(high01, high23, 0, 1, 4, 5);
        *(Quad *)(to + 3 * width) = __builtin_shufflevector(high01, high23, 2, 3, 6, 7);
    }
}

#define GATHER_COLUMN(T)                         \
    for (uint32_t i = done; i < rows->size; i++) \
    ((T *)data)[i * (size_t)width + column] = vector_at(&v, T, rows->at[i])

static void gather_columns(const Vector *const *columns, uint32_t width, const PredictRows *rows,
                           void *data)
{
    bool is_dense = width >= 4 && phys_size[columns[0]->phys] == 4 && rows->count == rows->size &&
                    rows->at[rows->size - 1] - rows->at[0] == rows->size - 1;

    for (uint32_t column = 0; column < width; column++)
        is_dense &= columns[column]->form == VECTOR_FLAT;
    uint32_t done = is_dense ? rows->size / 4 * 4 : 0;
    for (uint32_t row = 0; row < done; row += BLOCK_ROWS) {
        for (uint32_t column = 0; column < width; column += 4) {
            uint32_t start = MIN(column, width - 4); /* the last four may overlap those before */
            transpose_quads(columns + start, rows->at[0] + row, MIN(done - row, BLOCK_ROWS), width,
                            (uint32_t *)data + (size_t)row * width + start);
        }
    }
    for (uint32_t column = 0; column < width; column++) {
        const Vector v = *columns[column];
        switch (phys_size[v.phys]) {
        case 1: GATHER_COLUMN(uint8_t); break;
        case 4: GATHER_COLUMN(uint32_t); break;
        default: GATHER_COLUMN(uint64_t); break;
        }
    }
}

static void gather_packed(const Vector *v, size_t row_bytes, const PredictRows *rows, char *data)
{
    ArrayView array;

    for (uint32_t i = 0; i < rows->size; i++) {
        Str value = vector_str(v, rows->at[i]);
        if (v->type.oid != OID_VECTOR) {
            array_view(value, &array);
            value.ptr = (const char *)array.values;
        }
        memcpy(data + i * row_bytes, value.ptr, row_bytes);
    }
}

static Status gather_strings(const Gather *g, const PredictInput *input, size_t width, char **data)
{
    Status st = OK;
    ArrayView array;

    for (uint32_t i = 0; i < g->rows.size; i++) {
        if (input->is_packed)
            array_view(vector_str(g->args[input->first], g->rows.at[i]), &array);
        for (uint32_t k = 0; k < width; k++, data++) {
            Datum text = input->is_packed
                             ? array_get(&array, k)
                             : datum_from_vector(g->args[input->first + k], g->rows.at[i]);
            TRY(scope_alloc_data(g->call->ctx, g->scope, text.string.len + 1, (void **)data));
            memcpy(*data, datum_str(&text).ptr, text.string.len);
            (*data)[text.string.len] = 0;
        }
    }
done:
    return st;
}

/* From bigint, in place. */
static Status narrow_integers(const Gather *g, const OnnxPort *port, Tensor *tensor)
{
    const OnnxElementInfo *element = onnx_element(port->element);

    for (size_t i = 0; i < tensor->count; i++) {
        int64_t value = ((const int64_t *)tensor->data)[i];
        if (value < element->low || value > element->high)
            return error_raise(g->call->ctx, E_NUMERIC_OUT_OF_RANGE,
                               "value %lld is out of range for %s input \"%s\" of model \"%s\"",
                               (long long)value, element->name, port->name, g->bound->model.name);
        memcpy((char *)tensor->data + i * element->bytes, &value, element->bytes);
    }
    return OK;
}

static Status gather_input(const Gather *g, uint32_t at, Tensor *out)
{
    Status st = OK;
    const OnnxPort *port = &g->bound->model.signature.inputs.data[at];
    const PredictInput *input = &g->bound->inputs[at];
    Oid type = onnx_element(port->element)->sql_type;
    size_t bytes = type == OID_TEXT ? sizeof(char *) : phys_size[type_info(type)->phys];
    int64_t width = row_width(g->args, input, g->rows.at[0]);

    TRY(shape_input(g, port, width, out));
    TRY(scope_alloc_data(g->call->ctx, g->scope, out->count * bytes, &out->data));
    if (type == OID_TEXT)
        return gather_strings(g, input, (size_t)width, out->data);
    if (input->is_packed)
        gather_packed(g->args[input->first], (size_t)width * bytes, &g->rows, out->data);
    else
        gather_columns(g->args + input->first, input->count, &g->rows, out->data);
    if (type == OID_INT8 && port->element != ONNX_INT64)
        TRY(narrow_integers(g, port, out));
done:
    return st;
}

// --- runs ---------------------------------------------------------------------------------------

static Status run_rows(Gather *g, Vector *out)
{
    Status st = OK;
    const ModelCode *model = &g->bound->model;
    Tensor *inputs = scope_new_array(g->scope, Tensor, model->signature.inputs.count);
    ModelOutput output;

    if (g->rows.size > g->rows.count) { /* a fixed batch is filled with copies of the last row */
        uint32_t *padded = scope_new_array(g->scope, uint32_t, g->rows.size);
        for (uint32_t i = 0; i < g->rows.size; i++)
            padded[i] = g->rows.at[MIN(i, g->rows.count - 1)];
        g->rows.at = padded;
    }
    for (uint32_t i = 0; i < model->signature.inputs.count; i++)
        TRY(gather_input(g, i, &inputs[i]));
    TRY(runtime_run(g->call->ctx, g->scope, model, inputs, g->bound->output, &output));
    TRY(predict_store(g->call, g->scope, &output, g->rows, out));
done:
    return st;
}

/* How many of the rows, from the first, can run together. */
static uint32_t run_length(const Gather *g, const uint32_t *at, uint32_t count)
{
    const OnnxSignature *signature = &g->bound->model.signature;
    int64_t elements = 0;

    for (uint32_t i = 0; i < signature->inputs.count; i++)
        elements += row_width(g->args, &g->bound->inputs[i], at[0]);
    count = MIN(count, signature->batch_rows ? signature->batch_rows
                                             : (uint32_t)(RUN_ELEMENTS_MAX / (elements + 1) + 1));
    for (uint32_t i = 0; i < signature->inputs.count; i++) {
        const PredictInput *input = &g->bound->inputs[i];
        int64_t width = row_width(g->args, input, at[0]);
        for (uint32_t k = 1; input->is_packed && k < count; k++) {
            if (row_width(g->args, input, at[k]) != width)
                count = k;
        }
    }
    return count;
}

/* The rows that have a result. */
static uint32_t select_rows(const Gather *g, uint32_t rows, Vector *out, uint32_t *at)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < g->bound->model.signature.inputs.count; i++) {
        const PredictInput *input = &g->bound->inputs[i];
        for (uint32_t row = 0; input->is_packed && row < rows; row++) {
            if (kernel_row_valid(out, row) && row_width(g->args, input, row) < 0)
                kernel_set_null(g->call, out, row, rows);
        }
    }
    if (out->validity == NULL) {
        for (uint32_t row = 0; row < rows; row++)
            at[row] = row;
        return rows;
    }
    memset(out->values, 0, (size_t)rows * phys_size[out->phys]);
    for (uint32_t row = 0; row < rows; row++) {
        at[count] = row;
        count += bitmap_get(out->validity, row);
    }
    return count;
}

bool predict_shrinks(Ctx *ctx, Status st, uint32_t rows, uint32_t *rows_max)
{
    if (st != E_OUT_OF_MEMORY || rows < 2)
        return false;
    error_clear(ctx);
    *rows_max = rows / 2;
    return true;
}

/* The state is the number of rows that a run may have. */
static Status prepare(FuncCall *call, const ModelCode *model)
{
    Status st = OK;

    /* The optimiser, which tries conditions on sample rows, has a work limit and cannot be
     * cancelled. */
    TRY(ctx_charge(call->ctx, UINT32_MAX));
    if (call->state)
        return OK;
    TRY(runtime_load(call->ctx, call->state_scope, model)); /* no eviction between batches */
    call->state = scope_new(call->state_scope, uint32_t);
    *(uint32_t *)call->state = BATCH_ROWS_MAX;
done:
    return st;
}

Status predict_run(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    Status st = OK;
    Gather g = {
        call, (const PredictCall *)call->func, args, scope_open(call->scope, "predict"), {0}};
    uint32_t *at = scope_new_array(call->scope, uint32_t, rows + 1);
    uint32_t count = select_rows(&g, rows, out, at), fixed = g.bound->model.signature.batch_rows;

    if (count)
        TRY(prepare(call, &g.bound->model));
    for (uint32_t first = 0, *rows_max = call->state; first < count;) {
        uint32_t length = run_length(&g, at + first, MIN(count - first, *rows_max));
        g.rows = (PredictRows){at + first, length, fixed ? fixed : length};
        scope_reset(g.scope);
        st = run_rows(&g, out);
        if (!fixed && predict_shrinks(call->ctx, st, length, rows_max))
            continue;
        TRY(st);
        first += length;
    }
done:
    scope_close(g.scope);
    return st;
}
