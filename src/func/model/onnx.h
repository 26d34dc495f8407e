// SPDX-License-Identifier: Apache-2.0
//
// Reads the protobuf encoding of an ONNX model without the runtime: its inputs and outputs, and
// whether it is self-contained. The bytes are untrusted. Any thread.
#ifndef DBASPOT_FUNC_MODEL_ONNX_H
#define DBASPOT_FUNC_MODEL_ONNX_H

#include "base/array.h"
#include "types/type.h"

#define ONNX_RANK_MAX  7
#define ONNX_PORTS_MAX 1600
/* Of one input for one row. */
#define ONNX_WIDTH_MAX (INT64_C(1) << 24)

/* TensorProto.DataType. */
typedef enum OnnxElement {
    ONNX_FLOAT = 1,
    ONNX_UINT8 = 2,
    ONNX_INT8 = 3,
    ONNX_UINT16 = 4,
    ONNX_INT16 = 5,
    ONNX_INT32 = 6,
    ONNX_INT64 = 7,
    ONNX_STRING = 8,
    ONNX_BOOL = 9,
    ONNX_DOUBLE = 11,
    ONNX_UINT32 = 12,
} OnnxElement;

typedef struct OnnxElementInfo {
    const char *name;
    Oid sql_type;
    uint8_t bytes;     /* in a tensor; 0 for strings */
    int64_t low, high; /* of an integer */
} OnnxElementInfo;

/* NULL for a type that has no SQL counterpart. */
const OnnxElementInfo *onnx_element(uint64_t element);

/* An input or output of the graph. Its first dimension counts rows. */
typedef struct OnnxPort {
    const char *name;
    OnnxElement element; /* 0: unsupported, which only an output can be */
    bool is_map;         /* a sequence of one map a row, as ZipMap gives */
    uint32_t rank;
    int64_t shape[ONNX_RANK_MAX]; /* -1: any */
} OnnxPort;

typedef ARRAY(OnnxPort) OnnxPorts;

/* Keys of the model's metadata_props. A model with a tokenizer is a text model. */
#define ONNX_KEY_TOKENIZER  "dbaspot.tokenizer"
#define ONNX_KEY_POOLING    "dbaspot.pooling"
#define ONNX_KEY_NORMALIZE  "dbaspot.normalize"
#define ONNX_KEY_MAX_TOKENS "dbaspot.max_tokens"
#define ONNX_KEY_TRUNCATE   "dbaspot.truncate"
#define ONNX_TOKENS_MIN     8
#define ONNX_TOKENS_MAX     32768

typedef enum OnnxPooling { POOLING_MEAN, POOLING_CLS, POOLING_LAST } OnnxPooling;
typedef enum OnnxTextInput { TEXT_IDS, TEXT_MASK, TEXT_TYPES, TEXT_INPUTS_MAX } OnnxTextInput;

/* How embed() uses a text model. */
typedef struct OnnxText {
    Str tokenizer; /* empty: it is no text model */
    OnnxPooling pooling;
    bool normalizes;
    bool truncates; /* a text with too many tokens is cut, instead of being an error */
    uint32_t tokens_max;
    OnnxTextInput inputs[TEXT_INPUTS_MAX]; /* in the signature's order */
    uint32_t output;                       /* floats for each token, or for the whole text */
} OnnxText;

/* Where the tokenizer cuts. One token beyond the limit shows that a text is too long. */
static inline uint32_t onnx_text_cut(const OnnxText *text)
{
    return text->tokens_max + !text->truncates;
}

typedef struct OnnxSignature {
    OnnxPorts inputs, outputs;
    uint32_t batch_rows; /* that the model demands; 0: any number */
    OnnxText text;
} OnnxSignature;

/* 22023 for a malformed model; 0A000 for external data and for operators that are not built in. */
Status onnx_check(Ctx *ctx, Scope *scope, Str model);
/* 22023 for a malformed model; 0A000 for inputs that rows cannot supply. */
Status onnx_signature(Ctx *ctx, Scope *scope, Str model, OnnxSignature *out);

/* Appends an entry of metadata_props to a model, where it replaces any with that key. */
void onnx_append_metadata(StrBuf *model, const char *key, Str value);

/* The product of the fixed dimensions after the first; *is_open: one of those is not fixed. */
int64_t onnx_port_width(const OnnxPort *port, bool *is_open);
/* What predict() returns for an output; OID_INVALID if it is unsupported. */
Oid onnx_port_type(const OnnxPort *port);
/* "x float[?,4], city string[?,1]" */
const char *onnx_describe(Scope *scope, const OnnxPorts *ports);

#endif
