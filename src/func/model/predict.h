// SPDX-License-Identifier: Apache-2.0
//
// A bound call of predict() or embed(). The binder makes one for each call; its FuncInfo is the
// expression's. Argument 0 is the model's name, for display. Immutable; any thread.
#ifndef DBASPOT_FUNC_MODEL_PREDICT_H
#define DBASPOT_FUNC_MODEL_PREDICT_H

#include "func/func.h"
#include "func/model/runtime.h"

/* The arguments that feed one input: scalars of its SQL type, or one array of it, or one vector. */
typedef struct PredictInput {
    uint32_t first, count;
    bool is_packed;
} PredictInput;

typedef struct PredictCall {
    FuncInfo info;
    ModelCode model;
    const PredictInput *inputs; /* in the signature's order */
    const OnnxPort *output;
} PredictCall;

/* The FuncKernel. It is strict, and a NULL element of an array gives NULL too. */
Status predict_run(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out);

/* embed.c: the FuncKernel of embed(), whose PredictCall has no `inputs`. */
Status embed_run(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out);
/* After a run of `rows` rows: true, with the error cleared and *rows_max lowered, if it ran out of
   memory and can be tried with fewer. */
bool predict_shrinks(Ctx *ctx, Status st, uint32_t rows, uint32_t *rows_max);

/* predict_output.c: stores the output for `count` rows of the `size` that were run. */
typedef struct PredictRows {
    const uint32_t *at;
    uint32_t count, size;
} PredictRows;
Status predict_store(FuncCall *call, Scope *scratch, const ModelOutput *output, PredictRows rows,
                     Vector *out);

#endif
