// SPDX-License-Identifier: Apache-2.0
//
// The kernel of embed(): tokenizes, runs the model and pools its output. Only texts with the same
// number of tokens run together. So nothing is padded, and a text's vector does not depend on the
// other rows. See predict.h.
#include "func/model/predict.h"

#include "base/sort.h"
#include "func/kernel.h"
#include "types/contrib/embedding.h"
#include "types/ops.h"

#include <math.h>

/* More tokens a run are no faster on one thread. */
#define RUN_TOKENS_MAX      1024u
/* Tokenizing cannot be cancelled, so text far beyond the limit of tokens is cut off first. */
#define BYTES_PER_TOKEN_MAX 64

typedef struct EmbedState {
    const Tokenizer *tokenizer;
    TextToken *tokens; /* room for one text's */
    uint32_t run_tokens;
    /* A constant argument comes again with each batch. */
    StrBuf last_text, last_vector;
} EmbedState;

typedef struct Text {
    uint32_t row, count;
    TextToken *tokens;
} Text;

static Status prepare(FuncCall *call, const ModelCode *model)
{
    Status st = OK;

    TRY(ctx_charge(call->ctx, UINT32_MAX)); /* as in predict.c */
    if (call->state)
        return OK;
    EmbedState *state = scope_new(call->state_scope, EmbedState);
    TRY(runtime_load_text(call->ctx, call->state_scope, model, &state->tokenizer));
    state->tokens =
        scope_new_array(call->state_scope, TextToken, onnx_text_cut(&model->signature.text));
    state->run_tokens = model->signature.batch_rows == 1 ? 1 : RUN_TOKENS_MAX;
    strbuf_init_in(&state->last_text, call->state_scope);
    strbuf_init_in(&state->last_vector, call->state_scope);
    call->state = state;
done:
    return st;
}

static Status tokenize(FuncCall *call, Scope *scope, const ModelCode *model, Str text, Text *out)
{
    Status st = OK;
    EmbedState *state = call->state;
    const OnnxText *options = &model->signature.text;
    size_t bytes = MIN(text.len, (size_t)options->tokens_max * BYTES_PER_TOKEN_MAX);
    char message[TOKENIZER_MESSAGE_BYTES];

    while (bytes > 0 && bytes < text.len && (text.ptr[bytes] & 0xc0) == 0x80)
        bytes--;
    TRY(ctx_check_cancel(call->ctx));
    out->count = onnx_text_cut(options);
    if (!tokenizer_encode(state->tokenizer, bytes ? text.ptr : "", bytes, state->tokens,
                          &out->count, message, sizeof message))
        FAIL(call->ctx, E_EXTERNAL_ROUTINE, "model \"%s\" failed: %s", model->name, message);
    if (!options->truncates && (out->count > options->tokens_max || bytes < text.len)) {
        st = error_raise(call->ctx, E_STRING_TOO_LONG,
                         "text is too long for model \"%s\", which takes %u tokens", model->name,
                         options->tokens_max);
        error_hint(call->ctx, "Split the text, or add the model with --truncate.");
        goto done;
    }
    if (out->count == 0)
        FAIL(call->ctx, E_DATA_EXCEPTION, "model \"%s\" finds no token in the text", model->name);
    TRY(scope_alloc_data(call->ctx, scope, out->count * sizeof(TextToken), (void **)&out->tokens));
    memcpy(out->tokens, state->tokens, out->count * sizeof(TextToken));
done:
    return st;
}

static int compare_lengths(const void *a, const void *b)
{
    const Text *x = a, *y = b;

    return (x->count > y->count) - (x->count < y->count);
}

/* `states` has a row of floats for each token. */
static void pool(const OnnxText *options, const float *states, size_t tokens, size_t dimensions,
                 float *out)
{
    size_t first = options->pooling == POOLING_LAST ? tokens - 1 : 0;
    size_t count = options->pooling == POOLING_MEAN ? tokens : 1;
    double squares = 0;

    for (size_t i = 0; i < dimensions; i++) {
        double sum = 0;
        for (size_t token = first; token < first + count; token++)
            sum += states[token * dimensions + i];
        out[i] = (float)(sum / (double)count);
        squares += (double)out[i] * out[i];
    }
    for (size_t i = 0; options->normalizes && squares > 0 && i < dimensions; i++)
        out[i] = (float)(out[i] / sqrt(squares));
}

static Status store(FuncCall *call, const Tensor *states, const Text *texts, uint32_t count,
                    Vector *out)
{
    Status st = OK;
    const ModelCode *model = &((const PredictCall *)call->func)->model;
    size_t tokens = states->rank == 3 ? texts->count : 1;

    if (states->element != ONNX_FLOAT || states->rank < 2 || states->rank > 3 ||
        states->shape[0] != count || (states->rank == 3 && states->shape[1] != texts->count))
        FAIL(call->ctx, E_EXTERNAL_ROUTINE,
             "model \"%s\" did not return floats for each token or text", model->name);
    size_t dimensions = (size_t)states->shape[states->rank - 1];
    for (size_t i = 0; i < count; i++) {
        Datum vector = {.type = call->result_type};
        float *elements;
        TRY(embedding_new(call->ctx, call->scope, OID_VECTOR, (int64_t)dimensions, &elements));
        pool(&model->signature.text, (const float *)states->data + i * tokens * dimensions, tokens,
             dimensions, elements);
        TRY(embedding_finish(call->ctx, elements, (uint32_t)dimensions, &vector));
        vector_flat(out, StrView)[texts[i].row] = vector.string;
    }
done:
    return st;
}

/* The texts have the same number of tokens. */
static Status run_texts(FuncCall *call, Scope *parent, const Text *texts, uint32_t count,
                        Vector *out)
{
    Status st = OK;
    const PredictCall *bound = (const PredictCall *)call->func;
    const OnnxSignature *signature = &bound->model.signature;
    Scope *scope = scope_open(parent, "run");
    Tensor inputs[TEXT_INPUTS_MAX];
    size_t length = texts->count;
    ModelOutput output;

    for (uint32_t i = 0; i < signature->inputs.count; i++) {
        OnnxTextInput role = signature->text.inputs[i];
        int64_t *data;
        TRY(scope_alloc_data(call->ctx, scope, count * length * sizeof *data, (void **)&data));
        inputs[i] = (Tensor){ONNX_INT64, 2, {count, (int64_t)length}, count * length, data};
        for (size_t at = 0; at < count * length; at++) {
            TextToken token = texts[at / length].tokens[at % length];
            data[at] = role == TEXT_IDS ? token.id : role == TEXT_TYPES ? token.type : 1;
        }
    }
    TRY(runtime_run(call->ctx, scope, &bound->model, inputs, bound->output, &output));
    TRY(store(call, &output.values, texts, count, out));
done:
    scope_close(scope);
    return st;
}

static Status run_all(FuncCall *call, Scope *scope, Text *texts, uint32_t count, Vector *out)
{
    Status st = OK;
    EmbedState *state = call->state;

    TRY(sort_array(call->ctx, texts, count, sizeof *texts, compare_lengths));
    for (uint32_t first = 0; first < count;) {
        uint32_t length = texts[first].count, together = 1, fewer;
        while (first + together < count && texts[first + together].count == length &&
               (together + 1) * length <= state->run_tokens)
            together++;
        st = run_texts(call, scope, texts + first, together, out);
        if (predict_shrinks(call->ctx, st, together, &fewer)) {
            state->run_tokens = fewer * length;
            continue;
        }
        TRY(st);
        first += together;
    }
done:
    return st;
}

Status embed_run(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    Status st = OK;
    const ModelCode *model = &((const PredictCall *)call->func)->model;
    Scope *scope = scope_open(call->scope, "embed");
    Text *texts = scope_new_array(scope, Text, rows + 1);
    StrView *vectors = memset(out->values, 0, rows * sizeof *vectors);
    bool is_single = rows == 1 && kernel_row_valid(out, 0);
    uint32_t count = 0;

    TRY(prepare(call, model));
    EmbedState *state = call->state;
    if (is_single && state->last_vector.len &&
        str_equal(strbuf_str(&state->last_text), vector_str(args[1], 0))) {
        Str vector = str_copy(call->scope, strbuf_str(&state->last_vector));
        vectors[0] = strview_make(vector.ptr, vector.len);
        goto done;
    }
    for (uint32_t row = 0; row < rows; row++) {
        if (!kernel_row_valid(out, row))
            continue;
        texts[count].row = row;
        TRY(tokenize(call, scope, model, vector_str(args[1], row), &texts[count++]));
    }
    TRY(run_all(call, scope, texts, count, out));
    if (is_single && args[1]->form == VECTOR_CONST) {
        strbuf_clear(&state->last_text);
        strbuf_append_str(&state->last_text, vector_str(args[1], 0));
        strbuf_clear(&state->last_vector);
        strbuf_append_str(&state->last_vector, strview_str(&vectors[0]));
    }
done:
    scope_close(scope);
    return st;
}
