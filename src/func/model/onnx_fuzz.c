// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as an ONNX model. A signature that is accepted has inputs that rows can supply, and a
// model that passes the check fails it once an initializer with external data is merged into it.
#include "func/model/onnx.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_inputs(Scope *scope, const OnnxSignature *signature)
{
    bool is_open;

    for (uint32_t i = 0; i < signature->inputs.count; i++) {
        const OnnxPort *port = &signature->inputs.data[i];
        ASSERT(onnx_port_type(port) && port->rank >= 1 && port->rank <= ONNX_RANK_MAX);
        ASSERT(onnx_port_width(port, &is_open) <= ONNX_WIDTH_MAX);
    }
    ASSERT(*onnx_describe(scope, &signature->outputs));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str input = {(const char *)data, size};
    OnnxSignature signature;
    StrBuf merged = {0};
    Ctx ctx;

    ctx_init(&ctx);
    if (onnx_signature(&ctx, scope, input, &signature) == OK)
        check_inputs(scope, &signature);
    error_clear(&ctx);
    if (onnx_check(&ctx, scope, input) == OK) {
        strbuf_append_str(&merged, input);
        strbuf_append_str(&merged, STR("\x3a\x04\x2a\x02\x70\x01"));
        ASSERT(onnx_check(&ctx, scope, strbuf_str(&merged)) == E_FEATURE_NOT_SUPPORTED);
    }
    strbuf_free(&merged);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
