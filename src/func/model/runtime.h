// SPDX-License-Identifier: Apache-2.0
//
// The adapter of ONNX Runtime. The library is loaded at first use and belongs to the process, as
// does the cache of loaded models. A run uses the calling thread only. Any thread.
#ifndef DBASPOT_FUNC_MODEL_RUNTIME_H
#define DBASPOT_FUNC_MODEL_RUNTIME_H

#include "func/model/onnx.h"
#include "func/model/tokenizer.h"

typedef struct ModelCode {
    const char *name; /* for messages */
    Str content;
    Str digest; /* SHA-256 of the content: the key of the cache */
    OnnxSignature signature;
} ModelCode;

typedef struct Tensor {
    OnnxElement element;
    uint32_t rank;
    int64_t shape[ONNX_RANK_MAX];
    size_t count;
    void *data; /* strings are terminated pointers in an input, and Str in an output */
} Tensor;

/* A sequence of maps comes as two matrices with a row for each map. */
typedef struct ModelOutput {
    Tensor values, keys;
} ModelOutput;

/* Each open node holds the runtime until its scope ends. The first that names a library decides. */
void runtime_attach(Scope *node, Str library, size_t memory_bytes);
/* Keeps the model loaded until `scope` ends. 55000 without the runtime; 22023 if it refuses the
 * model. */
Status runtime_load(Ctx *ctx, Scope *scope, const ModelCode *model);
/* The same for a text model, whose tokenizer is loaded with it. */
Status runtime_load_text(Ctx *ctx, Scope *scope, const ModelCode *model, const Tokenizer **out);
/* `inputs` are in the signature's order. The output lives until `scope` ends. 39000 if the model
   fails, 53200 beyond model_memory. */
Status runtime_run(Ctx *ctx, Scope *scope, const ModelCode *model, const Tensor *inputs,
                   const OnnxPort *output, ModelOutput *out);
/* "cpu" or "cuda" if the model is loaded, else NULL. */
const char *runtime_provider(Str digest);

#endif
